/* What an item of the catalog may cost in a node's index for DNS queries (node/dns_catalog.h). The
 * charge decides when commands are refused, so it must never change. No I/O. */
#ifndef TIERKV_STATE_CATALOG_DNS_CHARGE_H
#define TIERKV_STATE_CATALOG_DNS_CHARGE_H

#include "state/catalog/item.h"

/* Returns the bytes that the index takes at most for a copied or decoded item, or 0 for NULL. */
uint64_t dns_charge_of(const struct catalog_item *item);

#endif
