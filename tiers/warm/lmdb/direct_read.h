/* Reads pages of the warm index without the page cache, for warm_pages_fetch (warm/warm.h).
 * Look-ups then use these *copies* instead of LMDB's memory map. The copies belong to one thread.
 */
#ifndef TIERS_WARM_LMDB_DIRECT_READ_H
#define TIERS_WARM_LMDB_DIRECT_READ_H

#include "warm/table.h"

struct warm_direct_pages;

/* Returns the O_DIRECT descriptor that all threads share, and opens it at the first call. Returns
 * -1 if the file system has no direct reads. */
[[nodiscard]] int direct_descriptor(struct warm *warm);
/* Frees the copies and the AIO context. This blocks in the kernel for some tens of milliseconds.
 * NULL is ignored. */
void direct_pages_free(struct warm_direct_pages *direct);
/* Reads the pages at these addresses of the map, and replaces the view's previous copies. Returns
 * false if no read could be started. */
bool direct_pages_read(struct warm_view *view, void *const pages[], size_t n);
/* Redirects `data` from the map into a copy, if one copy contains all of it and was read in the
 * transaction `id`. */
void direct_pages_use(const struct warm_direct_pages *direct, size_t id, MDB_val *data);

#endif
