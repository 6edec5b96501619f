/* See list.h. Runs on the loop's thread.
 *
 * A list is read page by page (list_page.h), all at the revision of the first one. It ends when it has
 * `limit` members or some megabytes. The answer then has a cursor, which says everything about the
 * rest.
 *
 * With a delimiter, all keys that have it behind the prefix count as one: the part up to it. The list
 * reads a few of them, and goes on behind the last one there can be.
 *
 * Each page lies within a part of the range that the caller may read. Other keys are never looked at, so
 * that nothing in the answer depends on them. A cursor only says where to go on.
 *
 * Failures: see list_page.c. 403 if the caller may read no key with the prefix. 503 if there is no room for
 * the answer. */
#include "api/native/list.h"

#include "api/native/change.h"
#include "api/native/keys.h"
#include "api/native/list_cursor.h"
#include "api/native/list_page.h"
#include "api/native/permit.h"
#include "api/native/value_answer.h"
#include "http/respond.h"
#include "watch/ranges.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LIMIT_DEFAULT 1000
#define LIMIT_MAX     10000
/* Keys and values of one answer. A single key may exceed it. */
#define BYTES_MAX (4u << 20)
/* Keys read at a time with a delimiter, since most of them may count as one. */
#define KEYS_AT_ONCE        1000
#define KEYS_AT_ONCE_VALUES 100

/* ---- The query ---- */

struct list_query {
    struct uri_query usual;
    struct parameter_text prefix, next, delimiter;
    uint64_t limit, revision;
    bool values;
    bool all; /* Of a DELETE */
};

enum { GIVEN_MAX_STALE = 2, GIVEN_PREFIX = 4, GIVEN_NEXT = 8, GIVEN_LIMIT = 16, GIVEN_VALUES = 32 };

#define MEMBER(name) offsetof(struct list_query, name)

static bool query_read_by(const struct parameter_list *parameters, h2o_req_t *req,
                          struct loop *loop, struct list_query *query, uint64_t *ret_given)
{
    size_t at = req->query_at == SIZE_MAX ? req->path.len : req->query_at + 1;
    char error_text[URI_ERROR_BYTES];

    memset(query, 0, sizeof(*query));
    query->values = true;
    if (!parameters_parse(parameters, req->path.base + at, req->path.len - at, query,
                          sizeof(*query), ret_given, error_text)) {
        respond_error(req, loop, 400, "invalid_query", error_text, OUTCOME_NOT_APPLIED);
        return false;
    }
    return true;
}

static bool query_parse(h2o_req_t *req, struct loop *loop, struct list_query *query,
                        uint64_t *ret_given)
{
    static const struct parameter list[] = {
        {.name = "level", .kind = PARAMETER_LEVEL, .at = MEMBER(usual.level)},
        {.name = "max_stale",
         .kind = PARAMETER_DURATION,
         .at = MEMBER(usual.stale_ms_max),
         .max = UINT64_MAX},
        {"prefix", PARAMETER_TEXT, MEMBER(prefix), 0, TIERS_KEY_BYTES_MAX, NULL},
        {"next", PARAMETER_TEXT, MEMBER(next), 1, PARAMETER_TEXT_BYTES, NULL},
        {"limit", PARAMETER_NUMBER, MEMBER(limit), 1, LIMIT_MAX, "a number from 1 to 10000"},
        {.name = "values", .kind = PARAMETER_FLAG, .at = MEMBER(values)},
        {"delimiter", PARAMETER_TEXT, MEMBER(delimiter), 1, LIST_DELIMITER_BYTES_MAX, NULL},
        {"revision", PARAMETER_NUMBER, MEMBER(revision), 1, UINT64_MAX - 1, "a revision"},
    };
    static const struct parameter_list parameters = {
        "prefix, next, limit, values, delimiter, revision, level and max_stale", list,
        sizeof(list) / sizeof(list[0])};

    if (!query_read_by(&parameters, req, loop, query, ret_given)) {
        return false;
    }
    if (!(*ret_given & GIVEN_PREFIX) == !(*ret_given & GIVEN_NEXT)) {
        respond_error(req, loop, 400, "invalid_query",
                      *ret_given & GIVEN_NEXT
                          ? "next knows its prefix: send /key?next=CURSOR without prefix"
                          : "name a prefix: /key?prefix=P. An empty one stands for all keys",
                      OUTCOME_NONE);
        return false;
    }
    query->usual.stale_bounded = (*ret_given & GIVEN_MAX_STALE) != 0;
    return true;
}

/* An empty prefix could be a variable that was not set. */
static bool delete_query_parse(h2o_req_t *req, struct loop *loop, struct list_query *query)
{
    static const struct parameter list[] = {
        {"prefix", PARAMETER_TEXT, MEMBER(prefix), 0, TIERS_KEY_BYTES_MAX, NULL},
        {.name = "all", .kind = PARAMETER_FLAG, .at = MEMBER(all)},
    };
    static const struct parameter_list parameters = {"prefix and all", list, 2};
    uint64_t given;

    if (!query_read_by(&parameters, req, loop, query, &given)) {
        return false;
    }
    if ((given & 1) != 0 && (query->prefix.n > 0 || query->all)) {
        return true;
    }
    respond_error(req, loop, 400, "invalid_query",
                  given & 1 ? "an empty prefix means all keys: add all=true to delete them"
                            : "name a prefix: /key?prefix=P",
                  OUTCOME_NOT_APPLIED);
    return false;
}

/* False: the request was answered. */
static bool cursor_of(h2o_req_t *req, struct loop *loop, const struct list_query *query,
                      uint64_t given, struct list_cursor *cursor)
{
    if (!(given & GIVEN_NEXT)) {
        *cursor = (struct list_cursor){.revision = query->revision,
                                       .limit = LIMIT_DEFAULT,
                                       .values = true,
                                       .prefix_len = query->prefix.n,
                                       .from_len = query->prefix.n,
                                       .delimiter_len = query->delimiter.n};
        memcpy(cursor->from, query->prefix.bytes, query->prefix.n);
        memcpy(cursor->delimiter, query->delimiter.bytes, query->delimiter.n);
    } else if (!list_cursor_read(&query->next, cursor)) {
        respond_error(req, loop, 400, "invalid_query",
                      "next must be the one of the answer before, unchanged", OUTCOME_NONE);
        return false;
    }
    cursor->limit = given & GIVEN_LIMIT ? query->limit : cursor->limit;
    cursor->values = given & GIVEN_VALUES ? query->values : cursor->values;
    return true;
}

/* ---- The list ---- */

/* Lives in the request's pool. */
struct list {
    struct list_page page; /* First: request->own points to it */
    struct list_cursor cursor;
    unsigned char to[TIERS_KEY_BYTES_MAX + 1]; /* The end of the prefix */
    size_t to_len;
    struct text out, prefixes;
    size_t n, n_keys, n_prefixes;
    size_t bytes;
    /* The last part up to a delimiter */
    size_t common_len;
    unsigned char common[TIERS_KEY_BYTES_MAX];
};

static void list_disposed(void *pointer)
{
    struct list *list = pointer;

    list_page_close(&list->page);
    free(list->out.bytes);
    free(list->prefixes.bytes);
}

/* The length of a key up to its first delimiter behind the prefix, included. 0: it has none. */
static size_t common_length(const struct list_cursor *cursor, const char *key, size_t key_len)
{
    const char *found;

    if (cursor->delimiter_len == 0) {
        return 0;
    }
    found = memmem(key + cursor->prefix_len, key_len - cursor->prefix_len, cursor->delimiter,
                   cursor->delimiter_len);
    return found != NULL ? (size_t)(found - key) + cursor->delimiter_len : 0;
}

/* As a text, or as {"key_base64":…} if it is not UTF-8. */
static void prefix_add(struct list *list, const char *key, size_t n)
{
    static const char name[] = "\"key\":";
    struct text text = {0};

    row_write(&text, &(struct row){.key = key, .key_len = n});
    text_add_string(&list->prefixes, list->n_prefixes++ > 0 ? "," : "");
    if (text.failed) {
        list->prefixes.failed = true;
    } else if (memcmp(text.bytes, name, sizeof(name) - 1) == 0) {
        text_add(&list->prefixes, text.bytes + sizeof(name) - 1, text.n - sizeof(name) + 1);
    } else {
        text_add_string(&list->prefixes, "{");
        text_add(&list->prefixes, text.bytes, text.n);
        text_add_string(&list->prefixes, "}");
    }
    free(text.bytes);
}

/* False: the list is full, and the next page begins with this row. */
static bool row_take(struct list *list, const struct list_row *row)
{
    const char *key = list->page.keys.bytes + row->key;
    size_t common_len = common_length(&list->cursor, key, row->key_len);

    if (common_len > 0 && common_len == list->common_len &&
        memcmp(key, list->common, common_len) == 0) {
        return true;
    }
    if (list->n == list->cursor.limit) {
        return false;
    }
    list->n++;
    list->common_len = common_len;
    if (common_len > 0) {
        memcpy(list->common, key, common_len);
        prefix_add(list, key, common_len);
        list->bytes += common_len;
        return true;
    }
    text_add_string(&list->out, list->n_keys++ > 0 ? "," : "");
    text_add(&list->out, list->page.texts.bytes + row->text, row->text_len);
    list->bytes += row->text_len;
    return true;
}

/* Begins the answer, unless a page has done that. */
static void head_add(struct list *list)
{
    if (list->out.n == 0) {
        char head[64];
        snprintf(head, sizeof(head), "{\"revision\":%" PRIu64 ",\"keys\":[", list->page.revision);
        text_add_string(&list->out, head);
    }
}

static void list_answer(struct list *list, bool more)
{
    struct request *request = list->page.request;
    struct loop *loop = request->loop;
    char next[LIST_CURSOR_TEXT_BYTES];
    bool head = request->head;
    h2o_req_t *req;

    head_add(list);
    text_add_string(&list->out, "]");
    if (list->cursor.delimiter_len > 0) {
        text_add_string(&list->out, ",\"prefixes\":[");
        if (list->n_prefixes > 0) {
            text_add(&list->out, list->prefixes.bytes, list->prefixes.n);
        }
        text_add_string(&list->out, "]");
    }
    if (more) {
        list->cursor.revision = list->page.revision;
        text_add_string(&list->out, ",\"next\":\"");
        text_add(&list->out, next, list_cursor_write(&list->cursor, next));
        text_add_string(&list->out, "\"");
    }
    text_add_string(&list->out, "}\n");
    if (list->out.failed || list->prefixes.failed) {
        respond_replica_error(request, REPLICA_NO_MEMORY, false);
        return;
    }
    req = request_take(request);
    if (head || value_answer_admit(req, loop, list->out.n)) {
        respond_begin(req, loop, 200);
        h2o_add_header(&req->pool, &req->res.headers, H2O_TOKEN_CONTENT_TYPE, NULL,
                       H2O_STRLIT("application/json"));
        respond_body(req, list->out.bytes, list->out.n, head);
    }
}

/* The first part behind the cursor that the caller may read. False: there is none. */
static bool part_next(const struct list *list, struct permit_part *ret_part)
{
    return permit_part(list->page.loop, list->page.request->caller,
                       scope_keys(list->cursor.from, list->cursor.from_len, list->to, list->to_len),
                       ret_part);
}

/* Answers a list of which the caller may read no more. */
static void list_end(struct list *list)
{
    struct list_page *page = &list->page;
    const struct scope prefix =
        scope_keys(list->cursor.from, list->cursor.prefix_len, list->to, list->to_len);
    struct permit_part part;

    if (!permit_part(page->loop, page->request->caller, prefix, &part) &&
        !permit_request(page->request, RIGHT_READ, prefix)) {
        return;
    }
    if (page->revision == 0) {
        struct tiers_position applied;
        tiers_position_applied(page->loop->server->options.tiers, &applied);
        page->revision = applied.revision;
    }
    list_answer(list, false);
}

static void page_ask(struct list *list)
{
    const struct list_cursor *cursor = &list->cursor;
    struct list_page *page = &list->page;
    size_t at_once = cursor->values ? KEYS_AT_ONCE_VALUES : KEYS_AT_ONCE;

    if (!part_next(list, &page->part)) {
        list_end(list);
        return;
    }
    page->keys_max = cursor->delimiter_len > 0 ? at_once : cursor->limit - list->n;
    page->bytes_max = BYTES_MAX - list->bytes;
    list_page_read(page);
}

/* Where the list goes on behind this page. False: nowhere. */
static bool cursor_advance(struct list *list)
{
    const struct list_page *page = &list->page;
    struct list_cursor *cursor = &list->cursor;
    unsigned char behind[TIERS_KEY_BYTES_MAX + 1];
    const unsigned char *from = page->end;
    size_t from_len = page->end_len;

    if (from_len > 0 && list->common_len > 0) {
        const size_t n = range_prefix_end(list->common, list->common_len, behind);
        if (n == 0 || grants_compare(behind, n, from, from_len) > 0) {
            from = behind;
            from_len = n;
        }
    }
    /* Without the prefix it has left the range. */
    if (from_len == 0 || from_len < cursor->prefix_len ||
        memcmp(from, cursor->from, cursor->prefix_len) != 0) {
        return false;
    }
    memcpy(cursor->from, from, from_len);
    cursor->from_len = from_len;
    struct permit_part part;
    return part_next(list, &part);
}

/* The caller's rights may have changed while the page was read. */
static bool page_is_permitted(const struct list *list)
{
    const struct permit_part *read = &list->page.part;
    struct permit_part part;

    return part_next(list, &part) &&
           h2o_memis(part.from, part.from_len, read->from, read->from_len) &&
           h2o_memis(part.to, part.to_len, read->to, read->to_len);
}

static void page_done(struct list_page *page)
{
    struct list *list = (struct list *)page;

    if (!page_is_permitted(list)) {
        page_ask(list);
        return;
    }
    head_add(list);
    for (size_t i = 0; i < page->n; i++) {
        const struct list_row *row = &page->rows[i];
        if (!row_take(list, row)) {
            memcpy(list->cursor.from, page->keys.bytes + row->key, row->key_len);
            list->cursor.from_len = row->key_len;
            list_answer(list, true);
            return;
        }
    }
    if (!cursor_advance(list)) {
        list_answer(list, false);
    } else if (list->n == list->cursor.limit || list->bytes >= BYTES_MAX) {
        list_answer(list, true);
    } else {
        page_ask(list);
    }
}

static void confirmed(struct request *request, const struct replica_operation *operation)
{
    if (operation->status != 0) {
        respond_replica_error(request, operation->status, false);
    } else {
        page_ask(request->own);
    }
}

static void list_get(h2o_req_t *req, struct loop *loop)
{
    struct list_query query;
    struct list_cursor cursor;
    struct request *request;
    uint64_t given;

    if (!query_parse(req, loop, &query, &given) || !cursor_of(req, loop, &query, given, &cursor) ||
        !key_is_answered_here(req, loop, &query.usual)) {
        return;
    }
    request = request_new(req, loop);
    if (request == NULL) {
        return;
    }
    struct list *list = h2o_mem_alloc_shared(&req->pool, sizeof(*list), list_disposed);
    memset(list, 0, sizeof(*list));
    list->cursor = cursor;
    list->page.request = request;
    list->page.loop = loop;
    list->page.values = cursor.values;
    list->page.revision = cursor.revision;
    list->page.done = page_done;
    list->to_len = range_prefix_end(cursor.from, cursor.prefix_len, list->to);
    request->own = list;
    request->head = h2o_memis(req->method.base, req->method.len, H2O_STRLIT("HEAD"));
    if (query.usual.level == URI_LEVEL_CONSISTENT) {
        request_submit_consistent(request, confirmed);
    } else {
        page_ask(list);
    }
}

/* ---- Deleting a range ---- */

static void deleted(struct request *request, const struct replica_operation *operation)
{
    struct loop *loop = request->loop;
    char text[96];
    int n;

    if (operation->status != 0) {
        respond_replica_error(request, operation->status, true);
        return;
    }
    n = snprintf(text, sizeof(text), "{\"revision\":%" PRIu64 ",\"deleted\":%" PRIu32 "}\n",
                 operation->revision, operation->counts[request->fence]);
    respond_json(request_take(request), loop, 200, text, (size_t)n);
}

static void list_delete(h2o_req_t *req, struct loop *loop)
{
    struct list_query query;
    struct change change = {.fence = SIZE_MAX};
    unsigned char end[TIERS_KEY_BYTES_MAX + 1];
    struct request *request;

    if (!delete_query_parse(req, loop, &query) ||
        !caller_may(req, loop, RIGHT_WRITE,
                    permit_scope_prefix(query.prefix.bytes, query.prefix.n, end)) ||
        conditions_are_refused(req, loop) || !change_read_fields(req, loop, &change)) {
        return;
    }
    request = request_new(req, loop);
    if (request == NULL) {
        return;
    }
    request->fence = change.n;
    change.ops[change.n++] = (struct command_op){
        .type = COMMAND_OP_DELETE_RANGE,
        .key = query.prefix.n > 0 ? query.prefix.bytes : "", /* The lowest key is a zero byte */
        .key_len = query.prefix.n > 0 ? query.prefix.n : 1,
        .value = end,
        .value_len = range_prefix_end(query.prefix.bytes, query.prefix.n, end)};
    request_submit(request, replica_command_new(COMMAND_TXN, change.ops, change.n), deleted);
}

/* ---- The endpoint ---- */

bool list_is_asked(const h2o_req_t *req)
{
    return method_is(req, "GET") || method_is(req, "HEAD") || method_is(req, "DELETE");
}

void list_endpoint(h2o_req_t *req, struct loop *loop)
{
    if (method_is(req, "DELETE")) {
        list_delete(req, loop);
    } else {
        list_get(req, loop);
    }
}
