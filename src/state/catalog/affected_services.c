/* Lists the services that a change of the catalog affects. */
#include "state/catalog/affected_services.h"

bool affected_services_of_item(const struct catalog *catalog, const struct catalog_item *item,
                               affected_services_visit visit, void *context)
{
    if (item == NULL || item->kind == CATALOG_SESSION_CHECK) {
        return true;
    }
    if (item->kind == CATALOG_SERVICE) {
        return visit(context, item->name);
    }
    struct catalog_cursor cursor;
    catalog_seek(catalog, CATALOG_SERVICES, item->node,
                 item->kind == CATALOG_CHECK && *item->service != '\0' ? item->service : NULL,
                 &cursor);
    for (const struct catalog_item *service; (service = catalog_next(&cursor)) != NULL;) {
        if (!visit(context, service->name)) {
            return false;
        }
    }
    return true;
}

/* Visits the services that the old and the new item of each change affect. Searching only the
 * current catalog is enough: a removed or renamed service has its own element in the list of
 * changes. */
bool affected_services_of_txn(const struct catalog_txn *txn, affected_services_visit visit,
                              void *context)
{
    for (size_t i = 0; i < txn->n_changes; i++) {
        if (!affected_services_of_item(&txn->catalog, txn->changes[i].before, visit, context) ||
            !affected_services_of_item(&txn->catalog, txn->changes[i].after, visit, context)) {
            return false;
        }
    }
    return true;
}
