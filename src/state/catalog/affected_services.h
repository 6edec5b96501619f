/* Lists the services that a change of the catalog affects. A change of a node, or of the node's own
 * checks, affects all services on that node. The functions are pure. */
#ifndef TIERKV_STATE_CATALOG_AFFECTED_SERVICES_H
#define TIERKV_STATE_CATALOG_AFFECTED_SERVICES_H

#include "state/catalog/catalog_txn.h"

/* Callback for the name of each affected service; a name may come more than once. Returns false to
 * end the search. */
typedef bool (*affected_services_visit)(void *context, const char *service);

/* Calls `visit` for the services that one item affects. `item` may be NULL. Returns false if
 * `visit` ended the search. */
bool affected_services_of_item(const struct catalog *catalog, const struct catalog_item *item,
                               affected_services_visit visit, void *context);
/* Like affected_services_of_item, for all changes of the transaction so far. */
bool affected_services_of_txn(const struct catalog_txn *txn, affected_services_visit visit,
                              void *context);

#endif
