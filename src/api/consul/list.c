/* GET /v1/kv/PREFIX?recurse and ?keys: see kv.h.
 *
 * If a tree is not exact, its index is that of its first page. A client that waits for more then sees whatever it
 * has missed. */
#include "api/consul/answer.h"
#include "api/consul/entry.h"
#include "api/consul/kv.h"
#include "api/consul/poll.h"
#include "api/consul/tree.h"

struct list {
    struct poll poll; /* First */
    struct tree *tree;
};

static void rows_write(const struct tree *tree, struct text *json)
{
    text_add_string(json, "[");
    for (size_t i = 0; i < tree->n; i++) {
        const struct tiers_row *row = &tree->rows[i];
        if (i > 0 && tree_name_repeats(tree, row - 1, row)) {
            continue;
        }
        text_add_string(json, i > 0 ? "," : "");
        if (tree->values) {
            entry_write(json, row);
        } else {
            entry_write_key(json, row->key, tree_name_length(tree, row));
        }
    }
    text_add_string(json, "]");
}

static void list_answer(struct request *request)
{
    if (!poll_may(request)) {
        return;
    }
    const struct list *list = request->own;
    struct tree *tree = list->tree;
    struct loop *loop = request->loop;
    h2o_req_t *req = request_take(request);
    struct text json = {0};

    answer_add_index(req, loop, poll_index(&list->poll, tree->revision));
    if (!caller_has(loop, caller_of(req), RIGHT_READ, list->poll.scope)) {
        answer_add_filtered(req);
    }
    if (tree->n == 0 && (tree->values || tree->keys.from_len > 0)) {
        answer_text(req, loop, 404, "");
        return;
    }
    rows_write(tree, &json);
    tree_clear(tree);
    answer_json(req, loop, &json);
}

static void list_read(struct request *request)
{
    const struct list *list = request->own;

    tree_read(list->tree, request);
}

void kv_list(h2o_req_t *req, struct loop *loop, h2o_iovec_t prefix)
{
    struct list *list = h2o_mem_alloc_pool(&req->pool, sizeof(*list));
    struct tree *tree = tree_new(req, loop, prefix);

    tree->done = list_answer;
    tree->values = !query_has(req, "keys");
    if (!tree->values) { /* Old clients spell it wrong */
        tree->separator = query_value(req, query_has(req, "separator") ? "separator" : "seperator");
    }
    *list = (struct list){
        .poll = {.keys = tree->keys, .scope = sight_scope(&tree->keys), .read = list_read},
        .tree = tree};
    poll_begin(req, loop, &list->poll);
}
