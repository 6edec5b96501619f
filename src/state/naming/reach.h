/* Which services a change concerns. A node and its own checks concern all services on it. Pure. */
#ifndef TIERKV_STATE_NAMING_REACH_H
#define TIERKV_STATE_NAMING_REACH_H

#include "state/naming/catalog_txn.h"

/* Gets the name of a service, perhaps more than once. Returns false to end the search. */
typedef bool (*naming_reach_visit)(void *context, const char *service);

/* These return false if `visit` has. `item` may be NULL. */
bool naming_reach_of_item(const struct naming_catalog *catalog, const struct naming_item *item,
                          naming_reach_visit visit, void *context);
/* Of all changes so far. */
bool naming_reach_of_txn(const struct catalog_txn *txn, naming_reach_visit visit, void *context);

#endif
