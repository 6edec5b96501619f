/* The steps that the files fetch*.c share. They all work on call->fetch. */
#ifndef TIERKV_CORE_KV_FETCH_FETCH_PAGE_H
#define TIERKV_CORE_KV_FETCH_FETCH_PAGE_H

#include "core/kv/call.h"

/* Page sizes. A page's memory is charged to the request's budget before the page is read. A retry
 * after a failed rebase uses the _MAX sizes, because a result that fits in one page needs no
 * history. */
#define FETCH_PAGE_KEYS      4096
#define FETCH_PAGE_BYTES     (1u << 20)
#define FETCH_PAGE_KEYS_MAX  10000
#define FETCH_PAGE_BYTES_MAX (4u << 20)
/* Smaller page size for lists with a separator. In such a list, all keys that are equal up to the
 * separator form one "folder" row, so most keys of a page may be read in vain. */
#define FETCH_FOLDED_KEYS_MAX 256

/* Ends the fetch, and continues with fetch->then. */
enum kv_step fetch_end(struct kv_call *call, bool is_lost);

/* Requests the first page of fetch->rest, and continues with `taken`. */
enum kv_step fetch_page_ask(struct kv_call *call, size_t keys_max, size_t bytes_max, bool values,
                            kv_resume *taken);
/* Accounts for the page that was just read: records its revision and its number of rows, and
 * advances fetch->rest past it. *ret_page receives the key range that the page covers. Returns
 * KV_STEP_AGAIN on success. */
enum kv_step fetch_page_advance(struct kv_call *call, struct kv_span *ret_page);
/* Copies the rows that were read to fetch->page. Returns false if out of memory. */
bool fetch_page_keep(struct kv_call *call);

/* Prepares call->rebase for `span`, between the result's revision and the last page's revision.
 * After rebase_begin(), the call continues with `then`. */
void fetch_rebase_set(struct kv_call *call, enum rebase_way way, const struct kv_span *span,
                      kv_resume *then);
/* If the rebase has shortened the page, moves the start of fetch->rest back, so that the dropped
 * keys are read again. */
void fetch_rest_resume(struct kv_call *call);

/* Appends a copy of `row` to fetch->rows. The keys of one folder collapse into one row, whose
 * mod_revision is 0. Returns false if out of memory. */
bool fetch_row_add(struct kv_call *call, struct kv_row row);

#endif
