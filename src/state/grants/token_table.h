/* The table of all tokens in a snapshot of users (grants.tokens). The functions have no side effects
 * except allocation. */
#ifndef TIERKV_STATE_GRANTS_TOKEN_TABLE_H
#define TIERKV_STATE_GRANTS_TOKEN_TABLE_H

#include "state/grants/grants.h"

/* Sets the fields about tokens in `draft`, from those of `before` and the users that differ.
 * Returns false if memory runs out. */
bool token_table_derive(struct grants *draft, const struct grants *before);

#endif
