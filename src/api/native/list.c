/* Lists or counts the keys of a prefix with kv_range(), or deletes them. Runs on the loop's thread.
 *
 * A page of a list ends after `limit` entries or about BYTES_MAX. The response then has a cursor,
 * which fully describes the rest of the list. A cursor grants no access: each page is checked
 * against the rights of the client that requests it.
 */
#include "api/native/list.h"

#include "api/native/call.h"
#include "api/native/keys.h"
#include "api/native/list_search.h"
#include "api/native/value_answer.h"
#include "base/utf8.h"
#include "core/watch/ranges.h"
#include "document/json/text.h"
#include "document/json/writer.h"
#include "front/http/endpoint.h"
#include "front/http/respond.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#define LIMIT_DEFAULT 1000
#define LIMIT_MAX     10000
/* A page ends after about this many bytes of keys and values. A single large value may exceed it.
 */
#define BYTES_MAX (4u << 20)

/* ---- Parsing the query parameters and the cursor ---- */

enum { GIVEN_PREFIX = 4, GIVEN_NEXT = 8, GIVEN_LIMIT = 16, GIVEN_VALUES = 32 };

static bool is_search(const struct list_query *query)
{
    return query->contains.n > 0 || query->in.n > 0;
}

/* Returns why `start` or `count` does not fit the other parameters, or NULL if they fit. */
static const char *misfit_find(const struct list_query *query, uint64_t given)
{
    const struct parameter_text *start = &query->start, *prefix = &query->prefix;

    if ((start->n > 0 || query->count) && (is_search(query) || (given & GIVEN_NEXT) != 0)) {
        return "start and count go with neither next, contains nor in";
    }
    if (start->n > 0 &&
        (start->n < prefix->n || memcmp(start->bytes, prefix->bytes, prefix->n) != 0)) {
        return "start is a whole key, and must begin with the prefix";
    }
    if (query->count &&
        ((given & (GIVEN_LIMIT | GIVEN_VALUES)) != 0 || query->delimiter.n > 0 || query->details)) {
        return "count lists no keys, and goes with neither limit, values, delimiter nor details";
    }
    return NULL;
}

static bool query_parse(h2o_req_t *req, struct loop *loop, struct list_query *query,
                        uint64_t *ret_given)
{
    static const struct parameter list[] = {
        LIST_LEVEL,
        LIST_MAX_STALE,
        LIST_PREFIX,
        LIST_NEXT,
        {"limit", PARAMETER_NUMBER, LIST_MEMBER(limit), 1, LIMIT_MAX, "a number from 1 to 10000"},
        {.name = "values", .kind = PARAMETER_FLAG, .at = LIST_MEMBER(values)},
        {"delimiter", PARAMETER_TEXT, LIST_MEMBER(delimiter), 1, LIST_DELIMITER_BYTES_MAX, NULL},
        {"revision", PARAMETER_NUMBER, LIST_MEMBER(revision), 1, UINT64_MAX - 1, "a revision"},
        LIST_PEEK,
        {"contains", PARAMETER_TEXT, LIST_MEMBER(contains), 1, TIERS_CONTAINS_BYTES_MAX, NULL},
        {"in", PARAMETER_TEXT, LIST_MEMBER(in), 1, 64, NULL},
        {.name = "details", .kind = PARAMETER_FLAG, .at = LIST_MEMBER(details)},
        {"start", PARAMETER_TEXT, LIST_MEMBER(start), 1, TIERS_LONG_KEY_BYTES_MAX, NULL},
        {.name = "count", .kind = PARAMETER_FLAG, .at = LIST_MEMBER(count)},
    };
    static const struct parameter_list parameters = {
        "prefix, start, next, count, limit, values, delimiter, revision, details, contains, in, "
        "peek, "
        "level and max_stale",
        list, sizeof(list) / sizeof(list[0])};

    if (!list_query_read(&parameters, req, loop, query, ret_given)) {
        return false;
    }
    const bool has_cursor = (*ret_given & GIVEN_NEXT) != 0 && !is_search(query);
    if (((*ret_given & GIVEN_PREFIX) != 0) == has_cursor) {
        return endpoint_refuse(
            req, loop, 400, "invalid_query", "%s",
            has_cursor ? "next knows its prefix: send /key?next=CURSOR without prefix"
                       : "name a prefix: /key?prefix=P. An empty one stands for all keys");
    }
    const char *misfit = misfit_find(query, *ret_given);
    if (misfit != NULL) {
        return endpoint_refuse(req, loop, 400, "invalid_query", "%s", misfit);
    }
    return true;
}

/* Whether the query names no other revision or delimiter than the cursor has. */
static bool cursor_agrees(const struct list_cursor *cursor, const struct list_query *query)
{
    return (query->revision == 0 || query->revision == cursor->revision) &&
           (query->delimiter.n == 0 || h2o_memis(query->delimiter.bytes, query->delimiter.n,
                                                 cursor->delimiter, cursor->delimiter_len));
}

/* Fills `cursor` for this page: from the query for a first page, or by decoding ?next=. The query
 * may override some options of a decoded cursor. If ?next= is invalid, sends 400 and returns false.
 */
static bool cursor_of(h2o_req_t *req, struct loop *loop, const struct list_query *query,
                      uint64_t given, struct list_cursor *cursor)
{
    if (!(given & GIVEN_NEXT)) {
        const struct parameter_text *from = query->start.n > 0 ? &query->start : &query->prefix;
        *cursor = (struct list_cursor){.revision = query->revision,
                                       .limit = LIMIT_DEFAULT,
                                       .values = true,
                                       .prefix_len = query->prefix.n,
                                       .from = from->bytes,
                                       .from_len = from->n,
                                       .delimiter_len = query->delimiter.n};
        memcpy(cursor->delimiter, query->delimiter.bytes, query->delimiter.n);
    } else if (!list_cursor_read(&query->next, h2o_mem_alloc_pool(&req->pool, query->next.n),
                                 cursor)) {
        return endpoint_refuse(req, loop, 400, "invalid_query", "%s", LIST_NEXT_WRONG);
    } else if (!cursor_agrees(cursor, query)) {
        return endpoint_refuse(
            req, loop, 400, "invalid_query",
            "next continues with the revision and delimiter of the first page: leave them out");
    }
    cursor->limit = given & GIVEN_LIMIT ? query->limit : cursor->limit;
    cursor->values = given & GIVEN_VALUES ? query->values : cursor->values;
    cursor->details |= query->details;
    return true;
}

/* ---- Reading and sending one page of a list ---- */

/* The state of one list request. It is allocated in the request's memory pool. */
struct list {
    struct runner runner;
    struct list_cursor cursor;
    bool counts;       /* The response has only the number of keys */
    bool lacks_values; /* A HEAD asks for values, which are not read */
};

/* Writes one entry of a list as JSON. A row with mod_revision 0 is a common prefix, which stands
 * for all keys that ?delimiter= has grouped. Such rows come last, in the array "prefixes". Each is
 * a string, or {"key_base64":…} if it is not UTF-8. */
static void member_write(struct text *text, const struct kv_row *row, bool is_first,
                         bool with_value, bool with_details)
{
    const bool is_folded = row->mod_revision == 0;

    if (is_first && is_folded) {
        text_add_string(text, "],\"prefixes\":[");
    } else if (!is_first && text->n == 0) {
        /* This entry is not the first of the list, but it is the first in a new output buffer. Add
         * the comma here, because the JSON writer adds none at the start of a buffer. */
        text_add_string(text, ",");
    }
    if (is_folded && utf8_prefix(row->key.at, row->key.n) == row->key.n) {
        json_put_stringn(text, NULL, row->key.at, row->key.n);
    } else {
        json_object_begin(text, NULL);
        row_write(text, row, with_value && !is_folded);
        if (with_details && !is_folded) {
            row_details_write(text, row);
        }
        json_object_end(text);
    }
}

static void key_write(struct text *text, const struct kv_row *row, bool is_first)
{
    member_write(text, row, is_first, false, false);
}

static void value_write(struct text *text, const struct kv_row *row, bool is_first)
{
    member_write(text, row, is_first, true, false);
}

static void key_details_write(struct text *text, const struct kv_row *row, bool is_first)
{
    member_write(text, row, is_first, false, true);
}

static void value_details_write(struct text *text, const struct kv_row *row, bool is_first)
{
    member_write(text, row, is_first, true, true);
}

typedef void row_encoder(struct text *text, const struct kv_row *row, bool is_first);

static row_encoder *encoder_of(const struct list_cursor *cursor)
{
    if (cursor->details) {
        return cursor->values ? value_details_write : key_details_write;
    }
    return cursor->values ? value_write : key_write;
}

static void list_answer(struct runner *runner)
{
    struct list_cursor *cursor = &container_of(runner, struct list, runner)->cursor;
    const struct kv_call *call = &runner->call;
    const struct kv_page *page = &call->page;
    char before[64], after[LIST_CURSOR_TEXT_BYTES + 64];

    if (call->error == KV_COMPACTED && call->wants_secret) {
        value_answer_compacted(request_take(runner->request), runner->loop, call->oldest,
                               "a secret key has changed since revision %" PRIu64
                               ", and its earlier value needs the right admin: list the keys anew",
                               cursor->revision);
        return;
    }
    if (call->error == KV_COMPACTED || call->error == KV_ANSWER_TOO_LARGE) {
        const uint64_t oldest = call->oldest != 0 ? call->oldest : call->revision;
        value_answer_compacted(request_take(runner->request), runner->loop, oldest,
                               "the keys as of revision %" PRIu64
                               " are gone: list them anew. The history has all from %" PRIu64 " on",
                               cursor->revision != 0 ? cursor->revision : call->revision, oldest);
        return;
    }
    if (native_call_failed(runner, false)) {
        return;
    }
    if (container_of(runner, struct list, runner)->counts) {
        endpoint_print(request_take(runner->request), runner->loop, 200,
                       "{\"revision\":%" PRIu64 ",\"keys\":[],\"count\":%" PRIu64 "}\n",
                       page->revision, page->count);
        return;
    }
    if (container_of(runner, struct list, runner)->lacks_values) {
        native_call_answer_headers(runner);
        return;
    }
    const char *begin =
        stpcpy(json_number_write(stpcpy(before, "{\"revision\":"), page->revision), ",\"keys\":[");
    char *end =
        stpcpy(after, cursor->delimiter_len > 0 && !page->has_folded ? "],\"prefixes\":[]" : "]");
    if (page->more) {
        /* Make the following pages read the same revision as this page. That is impossible while
         * data is being imported from another store, because no earlier versions are kept then. In
         * that case each page shows the current state. */
        if (!replica_is_importing(call->replica)) {
            cursor->revision = page->revision;
        }
        cursor->peeks = call->peeks;
        cursor->from_len = page->next.n;
        cursor->from = page->next.at;
        end = stpcpy(end, ",\"next\":\"");
        end = stpcpy(end + list_cursor_write(cursor, end), "\"");
    }
    end = stpcpy(end, "}\n");
    native_call_answer(runner, h2o_iovec_init(before, (size_t)(begin - before)),
                       blob_retain(page->blob), h2o_iovec_init(after, (size_t)(end - after)));
}

void list_endpoint(h2o_req_t *req, struct loop *loop)
{
    struct list_query query;
    struct list_cursor read;
    struct list *list;
    uint64_t given;

    if (!query_parse(req, loop, &query, &given)) {
        return;
    }
    if (is_search(&query)) {
        query.values &= (given & GIVEN_VALUES) != 0;
        list_search(req, loop, &query);
        return;
    }
    if (!cursor_of(req, loop, &query, given, &read) ||
        (list = native_call_new(req, loop, &query.usual, RUNNER_OWNER_BYTES(list), list_answer)) ==
            NULL) {
        return;
    }
    list->lacks_values = read.values && endpoint_method_is(req, "HEAD");
    read.values &= !list->lacks_values;
    const struct list_cursor *cursor = memcpy(&list->cursor, &read, sizeof(read));
    const char *from = cursor->from;
    list->runner.call.peeks |= cursor->peeks;
    /* With ?details, do not count this list as a read of its keys: that would change the tiers and
     * read counts that it reports. */
    list->runner.call.peeks |= cursor->details;
    list->counts = query.count;
    kv_range(&list->runner.call,
             &(struct kv_range){.key = {from, cursor->prefix_len},
                                .is_prefix = true,
                                .limit = (int64_t)cursor->limit,
                                .revision = cursor->revision < INT64_MAX ? (int64_t)cursor->revision
                                                                         : INT64_MAX,
                                .keys_only = !cursor->values,
                                .count_only = query.count},
             &(struct kv_list){.encode = encoder_of(cursor),
                               .details = cursor->details,
                               .from = {from, cursor->from_len},
                               .separator = {cursor->delimiter, cursor->delimiter_len},
                               .folds_last = true,
                               .bytes_enough = BYTES_MAX,
                               .bytes_max = SIZE_MAX,
                               .counts = query.count,
                               .skips_hidden = !query.count,
                               .relists = true});
    runner_run(&list->runner);
}

/* ---- Deleting a range ---- */

static void deleted(struct runner *runner)
{
    if (!native_call_failed(runner, true)) {
        endpoint_print(request_take(runner->request), runner->loop, 200,
                       "{\"revision\":%" PRIu64 ",\"deleted\":%" PRIu64 "}\n",
                       runner->call.revision, runner->call.written.deleted);
    }
}

/* Serves DELETE /key?prefix=P. An empty prefix also needs all=true, because it could come from an
 * unset variable in a script. */
void list_delete_endpoint(const struct write_request *write)
{
    const struct parameter_text prefix = write->query.prefix;
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX + 1];
    struct runner *runner;

    if (prefix.bytes == NULL || (prefix.n == 0 && !write->query.all)) {
        respond_error(write->req, write->loop, 400, "invalid_query",
                      prefix.bytes != NULL
                          ? "an empty prefix means all keys: add all=true to delete them"
                          : "name a prefix: /key?prefix=P",
                      RESPOND_OUTCOME_NOT_APPLIED);
    } else if ((runner = native_call_new(write->req, write->loop, NULL, sizeof(*runner),
                                         deleted)) != NULL) {
        const struct kv_change change = {
            .type = KV_CHANGE_DELETE_RANGE,
            .key = {prefix.bytes, prefix.n},
            .value = {(const char *)end, range_prefix_end(prefix.bytes, prefix.n, end)}};
        kv_write(&runner->call, &(struct kv_write){.origin = write->origin}, &change, 1);
        runner_run(runner);
    }
}
