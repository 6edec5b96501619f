/* Filters, sorts and limits the rows of a range request, and says what must be read for it. No I/O.
 */
#ifndef TIERKV_CORE_KV_SELECT_H
#define TIERKV_CORE_KV_SELECT_H

#include "core/kv/request.h"

/* Returns whether the values must be read, for the response or for sorting. */
bool select_values(const struct kv_range *request);
/* Returns whether the request has a filter on revisions. */
bool select_is_filtered(const struct kv_range *request);
/* Returns whether the response is in ascending key order. */
bool select_keeps_order(const struct kv_range *request);
/* Returns how many rows from the start of the range the response can need; SIZE_MAX for all. Later
 * keys only need to be counted. */
size_t select_keep(const struct kv_range *request);
/* Returns whether the request is a "search": a limit or filter drops rows, and the remaining rows
 * may be anywhere in the range. */
bool select_is_search(const struct kv_range *request);
/* Returns whether select_keys() may write to the rows that it is given. */
bool select_changes_rows(const struct kv_range *request);
/* Returns whether the row passes the request's revision filters. */
bool select_passes(const struct kv_range *request, const struct kv_row *row);
/* Filters and sorts the rows in place, for a search with a limit. Returns how many of them are
 * within the limit. */
size_t select_best(const struct kv_range *request, struct kv_rows *kvs);
/* Filters, sorts and limits `kvs` in place, and stores the result in *ret_answer. `kvs` must be
 * sorted by key. `count` is the number of all keys in the range. `is_cut` says that further
 * matching rows exist which are not in `kvs`. */
void select_keys(const struct kv_range *request, struct kv_rows kvs, uint64_t count, bool is_cut,
                 struct kv_result *ret_answer);

#endif
