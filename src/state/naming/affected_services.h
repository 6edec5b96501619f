/* Lists the services that a change of the catalog affects. A change of a node, or of the node's own
 * checks, affects all services on that node. The functions are pure. */
#ifndef TIERKV_STATE_NAMING_AFFECTED_SERVICES_H
#define TIERKV_STATE_NAMING_AFFECTED_SERVICES_H

#include "state/naming/catalog_txn.h"

/* Callback for the name of each affected service; a name may come more than once. Returns false to
 * end the search. */
typedef bool (*naming_reach_visit)(void *context, const char *service);

/* Calls `visit` for the services that one item affects. `item` may be NULL. Returns false if
 * `visit` ended the search. */
bool naming_reach_of_item(const struct naming_catalog *catalog, const struct naming_item *item,
                          naming_reach_visit visit, void *context);
/* Like naming_reach_of_item, for all changes of the transaction so far. */
bool naming_reach_of_txn(const struct catalog_txn *txn, naming_reach_visit visit, void *context);

#endif
