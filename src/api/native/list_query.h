/* The query parameters that lists, searches and other scans of keys have in common. Runs on the
 * loop's thread.
 *
 * A scan walks through the keys of a prefix page by page, to search them, find locks, or sum up
 * their sizes.
 */
#ifndef TIERKV_API_NATIVE_LIST_QUERY_H
#define TIERKV_API_NATIVE_LIST_QUERY_H

#include "api/native/list_cursor.h"
#include "core/kv/scan.h"
#include "front/loop/loop.h"

struct list_query {
    struct uri_query usual;
    struct parameter_text key, prefix, except, next, delimiter, contains, author, at, in, start;
    uint64_t limit, revision, lease;
    bool values, details, count;
};

#define LIST_MEMBER(name) offsetof(struct list_query, name)

/* clang-format off */
#define LIST_LEVEL     {.name = "level", .kind = PARAMETER_LEVEL, .at = LIST_MEMBER(usual.level)}
#define LIST_MAX_STALE {"max_stale", PARAMETER_DURATION, LIST_MEMBER(usual.stale_ms_max), 0, UINT64_MAX, NULL}
#define LIST_PREFIX    {"prefix", PARAMETER_TEXT, LIST_MEMBER(prefix), 0, TIERS_LONG_KEY_BYTES_MAX, NULL}
#define LIST_NEXT      {"next", PARAMETER_TEXT, LIST_MEMBER(next), 1, LIST_CURSOR_TEXT_BYTES, NULL}
#define LIST_PEEK      {.name = "peek", .kind = PARAMETER_FLAG, .at = LIST_MEMBER(usual.peek)}
/* clang-format on */

/* The default and the maximum number of results in one page of a scan. */
#define LIST_SCAN_LIMIT_DEFAULT 100
#define LIST_SCAN_LIMIT_MAX     1000

#define LIST_NEXT_WRONG "next must be the one of the answer before, unchanged"

/* Parses the request's query string into `query`, whose strings are allocated in the request's
 * memory pool. Bit i of *ret_given tells whether parameter i was given; `ret_given` may be NULL. If
 * the query is invalid, sends 400 and returns false. */
bool list_query_read(const struct parameter_list *parameters, h2o_req_t *req, struct loop *loop,
                     struct list_query *query, uint64_t *ret_given);

/* Sets the scan's `prefix`, `from` and `limit` from the query. `buffer` has query->next.n
 * bytes for the decoded cursor. Returns false if the cursor is invalid; the caller then reports
 * LIST_NEXT_WRONG. */
bool list_query_scan(const struct list_query *query, char *buffer, struct kv_scan *scan);
/* Writes the cursor for the following page as the JSON field "next", unless the scan has reached
 * its end. */
void list_next_write(struct text *text, const struct kv_scan *scan);

#endif
