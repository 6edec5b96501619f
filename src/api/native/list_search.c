/* Serves GET /key?prefix=P&contains=T: searches keys or values with kv_scan(), and sends the
 * matches as JSON. Runs on the loop's thread. */
#include "api/native/list_search.h"

#include "api/native/call.h"
#include "api/native/row.h"
#include "document/json/writer.h"
#include "front/http/respond.h"
#include "front/loop/caller.h"

/* The state of one search. It is allocated in the request's memory pool. */
struct search {
    struct runner runner;
    struct kv_scan scan;
    bool details;
};

static void search_answer(struct runner *runner)
{
    const struct search *search = container_of(runner, struct search, runner);
    const struct kv_found *found = &search->scan.found;
    struct text text = {0};

    if (native_call_failed(runner, false)) {
        return;
    }
    json_put_u64(&text, "revision", runner->call.revision);
    json_array_begin(&text, "keys");
    for (size_t i = 0; i < found->rows.n; i++) {
        const struct kv_row *row = &found->rows.rows[i];
        json_object_begin(&text, NULL);
        row_write(&text, row, false);
        if (search->details) {
            row_details_write(&text, row);
        }
        if (search->scan.kind == KV_SCAN_VALUES &&
            rules_is_secret(loop_rules(runner->loop), row->key.at, row->key.n)) {
            json_put_bool(&text, "secret", true);
        } else if (search->scan.kind == KV_SCAN_VALUES) {
            json_put_stringn(&text, "excerpt", row->value.at, row->value.n);
        }
        json_object_end(&text);
    }
    json_array_end(&text);
    json_put_u64(&text, "examined", found->examined);
    list_next_write(&text, &search->scan);
    native_call_answer(runner, h2o_iovec_init("{", 1), kv_call_blob(&runner->call, &text),
                       h2o_iovec_init("}\n", 2));
}

/* Fills `scan` from the query. Returns an error message if the query is invalid, or else NULL. */
static const char *scan_from_query(h2o_req_t *req, const struct list_query *query,
                                   struct kv_scan *scan)
{
    const bool in_values = h2o_memis(query->in.bytes, query->in.n, H2O_STRLIT("values"));

    *scan = (struct kv_scan){.kind = in_values ? KV_SCAN_VALUES : KV_SCAN_KEYS,
                             .contains = {query->contains.bytes, query->contains.n}};
    if (query->contains.n == 0) {
        return "in belongs to a search: add contains=TEXT";
    }
    if (query->in.n > 0 && !in_values &&
        !h2o_memis(query->in.bytes, query->in.n, H2O_STRLIT("keys"))) {
        return "in must be keys or values";
    }
    if (query->delimiter.n > 0 || query->revision != 0 || query->values) {
        return "contains cannot be combined with delimiter, revision or values=true";
    }
    if (query->limit > LIST_SCAN_LIMIT_MAX) {
        return "with contains, limit must be a number from 1 to 1000";
    }
    if (!list_query_scan(query, h2o_mem_alloc_pool(&req->pool, query->next.n + 1), scan)) {
        return LIST_NEXT_WRONG;
    }
    return NULL;
}

void list_search(h2o_req_t *req, struct loop *loop, const struct list_query *query)
{
    struct kv_scan scan;
    const char *wrong = scan_from_query(req, query, &scan);

    if (wrong != NULL) {
        respond_error(req, loop, 400, "invalid_query", wrong, RESPOND_OUTCOME_NONE);
        return;
    }
    struct search *search =
        native_call_new(req, loop, &query->usual, RUNNER_OWNER_BYTES(search), search_answer);
    if (search == NULL) {
        return;
    }
    if (!runner_scan_admit(&search->runner)) {
        respond_unavailable(request_take(search->runner.request), loop, "busy", RUNNER_SCANS_BUSY,
                            RESPOND_OUTCOME_NONE);
        return;
    }
    search->scan = scan;
    search->details = query->details;
    kv_scan(&search->runner.call, &search->scan);
    runner_run(&search->runner);
}
