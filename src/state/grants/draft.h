/* Makes a new struct grants from rows. Pure except for memory. */
#ifndef TIERKV_STATE_GRANTS_DRAFT_H
#define TIERKV_STATE_GRANTS_DRAFT_H

#include "state/grants/grants.h"

/* Also the first byte of a row's key. The name follows. */
enum grants_kind { GRANTS_ROW_ROLE = 'r', GRANTS_ROW_SWITCH = 's', GRANTS_ROW_USER = 'u' };

enum grants_error { GRANTS_NO_MEMORY = -1, GRANTS_DAMAGED = -2 };

/* A copy that only the caller knows, and may change until grants_draft_end(). NULL: out of memory. */
struct grants *grants_draft(const struct grants *grants);
/* Sets a row, or removes it if `row` is NULL. 0 or a GRANTS_ code: then the draft is as before. */
int grants_draft_set(struct grants *draft, enum grants_kind kind, const char *name, const char *row,
                     size_t row_bytes);
/* 0 or GRANTS_NO_MEMORY. The caller releases the draft in either case. */
int grants_draft_end(struct grants *draft);

/* Calls `visit` for each row that differs; `row` is NULL if it is gone. Returns the first result that is
 * not 0. */
typedef int (*grants_row_visit)(void *context, enum grants_kind kind, const char *name,
                                const char *row);
int grants_differences(const struct grants *before, const struct grants *after,
                       grants_row_visit visit, void *context);

#endif
