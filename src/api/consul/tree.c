/* See tree.h. Changes are appended to the rows that were read. Sorting then leaves each key's newest version. */
#include "api/consul/tree.h"

#include "api/consul/answer.h"
#include "api/consul/entry.h"
#include "front/caller.h"
#include "grants/registry.h"

#include <stdlib.h>
#include <string.h>

#define PAGE_KEYS_MAX  10000
#define PAGE_BYTES_MAX (4u << 20)
#define ATTEMPTS_MAX   3
#define DELETED        SIZE_MAX /* As value_len of a row */

static void pages_begin(struct tree *tree);
static void page_read(struct tree *tree);
static void changes_ask(struct tree *tree, uint64_t after);

/* ---- Rows ---- */

size_t tree_name_length(const struct tree *tree, const struct tiers_row *row)
{
    size_t prefix_len = tree->keys.from_len;
    const char *key = row->key;
    const char *at = tree->separator.len > 0 ? memmem(key + prefix_len, row->key_len - prefix_len,
                                                      tree->separator.base, tree->separator.len)
                                             : NULL;

    return at == NULL ? row->key_len : (size_t)(at - key) + tree->separator.len;
}

bool tree_name_repeats(const struct tree *tree, const struct tiers_row *before,
                       const struct tiers_row *row)
{
    return tree->separator.len > 0 && h2o_memis(before->key, tree_name_length(tree, before),
                                                row->key, tree_name_length(tree, row));
}

/* False: the request was answered. */
static bool row_add(struct tree *tree, struct tiers_row row)
{
    size_t value_len = tree->values && row.value_len != DELETED ? row.value_len : 0;

    tree->bytes += sizeof(row) + row.key_len + value_len;
    if (tree->bytes > TREE_BYTES_MAX) {
        answer_too_large(request_take(tree->request), tree->loop);
        return false;
    }
    if (tree->n == tree->capacity) {
        size_t capacity = 2 * tree->capacity + 16;
        struct tiers_row *grown = realloc(tree->rows, capacity * sizeof(*grown));
        if (grown == NULL) {
            answer_tiers_error(request_take(tree->request), tree->loop, TIERS_NO_MEMORY);
            return false;
        }
        tree->rows = grown;
        tree->capacity = capacity;
    }
    row.key = h2o_strdup(&tree->pool, row.key, row.key_len).base;
    row.value = value_len > 0 ? h2o_strdup(&tree->pool, row.value, value_len).base : NULL;
    tree->rows[tree->n++] = row;
    return true;
}

void tree_clear(struct tree *tree)
{
    h2o_mem_clear_pool(&tree->pool);
    free(tree->rows);
    tree->rows = NULL;
    tree->n = tree->capacity = tree->bytes = 0;
}

static bool sight_holds(const struct tree *tree)
{
    struct sight now = tree->sight;

    now.grants = loop_grants(tree->loop);
    return now.grants == tree->sight.grants ||
           sight_fingerprint(&now) == sight_fingerprint(&tree->sight);
}

/* Rows may have been written after the caller's right on them has ended. */
static void tree_finish(struct tree *tree, bool is_exact)
{
    if (!sight_holds(tree)) {
        pages_begin(tree);
        return;
    }
    tree->is_exact = is_exact;
    tree->revision = is_exact ? tree->last_revision : tree->revision;
    tree->done(tree->request);
}

/* ---- What has changed between the pages ---- */

static int rows_compare(const void *left, const void *right)
{
    const struct tiers_row *a = left, *b = right;
    int order = entry_keys_compare(a->key, a->key_len, b->key, b->key_len);

    return order != 0 ? order
                      : (a->meta.mod_revision > b->meta.mod_revision) -
                            (a->meta.mod_revision < b->meta.mod_revision);
}

static void rows_merge(struct tree *tree)
{
    size_t n = 0;

    qsort(tree->rows, tree->n, sizeof(*tree->rows), rows_compare);
    for (size_t i = 0; i < tree->n; i++) {
        struct tiers_row row = tree->rows[i];
        uint64_t created = row.meta.mod_revision; /* The history may not know */
        if (n > 0 &&
            h2o_memis(tree->rows[n - 1].key, tree->rows[n - 1].key_len, row.key, row.key_len)) {
            created = tree->rows[--n].meta.create_revision;
        }
        if (row.value_len != DELETED) {
            row.meta.create_revision =
                row.meta.create_revision != 0 ? row.meta.create_revision : created;
            tree->rows[n++] = row;
        }
    }
    tree->n = n;
}

static int row_keys_compare(const void *left, const void *right)
{
    const struct tiers_row *a = left, *b = right;

    return entry_keys_compare(a->key, a->key_len, b->key, b->key_len);
}

/* Whether the key stands for others with its name, which were not kept. */
static bool stands_for_others(const struct tree *tree, const struct tiers_row *row)
{
    size_t prefix_len = tree->keys.from_len;

    return tree->separator.len > 0 &&
           memmem((const char *)row->key + prefix_len, row->key_len - prefix_len,
                  tree->separator.base, tree->separator.len) != NULL &&
           bsearch(row, tree->rows, tree->n_read, sizeof(*row), row_keys_compare) != NULL;
}

/* Keeps the pages as they were read. */
static void changes_give_up(struct tree *tree)
{
    tree->n = tree->n_read;
    tree_finish(tree, false);
}

static void changes_taken(struct request *request, const struct replica_operation *operation)
{
    struct tree *tree = request->own;
    const struct history_changes *changes = operation->changes;

    request->own = tree->own;
    if (operation->status != 0 || changes->oldest > changes->after + 1 ||
        changes->upto == changes->after) {
        changes_give_up(tree);
        return;
    }
    for (size_t i = 0; i < changes->n && changes->changes[i].revision <= tree->last_revision; i++) {
        const struct history_change *change = &changes->changes[i];
        const struct tiers_row row = {.key = change->key,
                                      .key_len = change->key_len,
                                      .value = change->value,
                                      .value_len = change->deleted ? DELETED : change->value_len,
                                      .meta = {.create_revision = change->created,
                                               .mod_revision = change->revision,
                                               .flags = change->flags},
                                      .claims = change->claims};
        if (authorize(tree->sight.grants, tree->sight.identity, RIGHT_READ,
                      scope_key(row.key, row.key_len)) != VERDICT_ALLOWED) {
            continue;
        }
        if (change->deleted && stands_for_others(tree, &row)) {
            (++tree->attempts < ATTEMPTS_MAX ? pages_begin : changes_give_up)(tree);
            return;
        }
        if (!row_add(tree, row)) {
            return;
        }
    }
    if (changes->upto < tree->last_revision) {
        changes_ask(tree, changes->upto);
        return;
    }
    if (tree->n > tree->n_read) {
        rows_merge(tree);
    }
    tree_finish(tree, true);
}

static void changes_ask(struct tree *tree, uint64_t after)
{
    const struct range_keys *keys = &tree->keys;

    tree->own = tree->request->own;
    tree->request->own = tree;
    request_submit(tree->request,
                   replica_changes_new(keys->from, keys->from_len, keys->to, keys->to_len, after,
                                       PAGE_BYTES_MAX),
                   changes_taken);
}

/* ---- Pages ---- */

/* The next page begins behind the last key, or behind all that have its name, or with the next part. False:
 * there is none. */
static bool next_find(struct tree *tree, const struct tiers_range *range)
{
    if (!range->more || range->n == 0) {
        return sight_part_next(&tree->sight, &tree->part);
    }
    const struct tiers_row *last = &range->rows[range->n - 1];
    const size_t length = tree_name_length(tree, last);
    unsigned char from[TIERS_KEY_BYTES_MAX + 1];
    const size_t from_len = length < last->key_len
                                ? range_prefix_end(last->key, length, from)
                                : range_key_end(last->key, length, TIERS_KEY_BYTES_MAX, from);
    return from_len > 0 && sight_part_from(&tree->sight, from, from_len, &tree->part);
}

static void page_done(struct tiers_range *range, int status)
{
    struct tree *tree = range->owner;
    size_t before = tree->bytes;

    tree->reading = false;
    if (!tree->request->waits) {
        return; /* Its time was over */
    }
    if (status != 0) {
        answer_tiers_error(request_take(tree->request), tree->loop, status);
        return;
    }
    tree->last_revision = range->position.revision;
    tree->revision = tree->has_page ? tree->revision : tree->last_revision;
    tree->has_page = true;
    for (size_t i = 0; i < range->n; i++) {
        const struct tiers_row *row = &range->rows[i];
        if ((tree->n == 0 || !tree_name_repeats(tree, &tree->rows[tree->n - 1], row)) &&
            !row_add(tree, *row)) {
            return;
        }
    }
    tree->n_read = tree->n;
    if (!answer_has_room(tree->loop, tree->bytes - before)) {
        answer_busy(request_take(tree->request), tree->loop);
    } else if (next_find(tree, range)) {
        page_read(tree);
    } else if (tree->revision != tree->last_revision) {
        changes_ask(tree, tree->revision);
    } else {
        tree_finish(tree, true);
    }
}

static void page_read(struct tree *tree)
{
    tree->range = (struct tiers_range){.space = TIERS_SPACE_USER,
                                       .from = tree->part.from,
                                       .from_len = tree->part.from_len,
                                       .to = tree->part.to,
                                       .to_len = tree->part.to_len,
                                       .keys_max = PAGE_KEYS_MAX,
                                       .bytes_max = PAGE_BYTES_MAX,
                                       .values = tree->values,
                                       .done = page_done,
                                       .owner = tree};
    int status = tiers_reader_range(tree->loop->reader, &tree->range);
    tree->reading = status == 0;
    if (status != 0) {
        answer_tiers_error(request_take(tree->request), tree->loop, status);
    }
}

static void pages_begin(struct tree *tree)
{
    tree_clear(tree);
    tree->has_page = false;
    tree->sight.grants = grants_registry_renew(tree->loop->server->options.grants, &tree->grants);
    if (!sight_part_first(&tree->sight, &tree->part)) {
        /* An empty range still tells the revision. */
        tree->part = (struct sight_part){.from_len = 1, .to_len = 1};
    }
    page_read(tree);
}

void tree_read(struct tree *tree, struct request *request)
{
    tree->request = request;
    pages_begin(tree);
}

static void tree_disposed(void *pointer)
{
    struct tree *tree = pointer;

    if (tree->reading) {
        tiers_reader_range_cancel(tree->loop->reader, &tree->range);
    }
    tree_clear(tree);
    grants_release(tree->grants);
}

struct tree *tree_new(h2o_req_t *req, struct loop *loop, h2o_iovec_t prefix)
{
    struct tree *tree = h2o_mem_alloc_shared(&req->pool, sizeof(*tree), tree_disposed);

    *tree = (struct tree){
        .loop = loop,
        .keys = {.from = (unsigned char *)prefix.base, .from_len = prefix.len, .to = tree->end}};
    tree->keys.to_len = range_prefix_end(prefix.base, prefix.len, tree->end);
    tree->sight =
        (struct sight){.identity = &caller_of(req)->identity, .all = sight_scope(&tree->keys)};
    h2o_mem_init_pool(&tree->pool);
    return tree;
}
