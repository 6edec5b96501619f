/* Builds a new snapshot of all users and roles (struct grants). A *draft* is a snapshot that can
 * still be modified. A *row* is the stored JSON of one user, role or issuer, or of the switch that
 * enables access control. The functions have no side effects except allocation. */
#ifndef TIERKV_STATE_GRANTS_DRAFT_H
#define TIERKV_STATE_GRANTS_DRAFT_H

#include "state/grants/grants.h"

/* The kind of a row. A row's key is this byte, followed by the name. */
enum grants_kind {
    GRANTS_ROW_ISSUER = 'i',
    GRANTS_ROW_ROLE = 'r',
    GRANTS_ROW_SWITCH = 's',
    GRANTS_ROW_USER = 'u'
};

enum grants_error { GRANTS_NO_MEMORY = -1, GRANTS_DAMAGED = -2 };

/* Returns a private copy of `grants`, which the caller may modify until grants_draft_end(). Returns
 * NULL if memory runs out. */
struct grants *grants_draft(const struct grants *grants);
/* Sets a row, or removes it if `row` is NULL. Returns 0 or an enum grants_error. After an error the
 * draft is unchanged. */
int grants_draft_set(struct grants *draft, enum grants_kind kind, const char *name, const char *row,
                     size_t row_bytes);
/* Finishes a draft of `before` by making its table of tokens. Returns 0 or GRANTS_NO_MEMORY. The
 * caller releases the draft in either case. */
int grants_draft_end(struct grants *draft, const struct grants *before);

/* grants_differences calls `visit` for each row that differs between two snapshots. `row` is NULL
 * for a removed row. The first non-zero result of `visit` stops the walk, and is returned. */
typedef int (*grants_row_visit)(void *context, enum grants_kind kind, const char *name,
                                const char *row);
int grants_differences(const struct grants *before, const struct grants *after,
                       grants_row_visit visit, void *context);

#endif
