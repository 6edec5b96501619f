/* An index of the service catalog for DNS queries, so that a query costs as much as its answer,
 * however many instances its service has. One thread uses an index. */
#ifndef TIERKV_NODE_DNS_CATALOG_H
#define TIERKV_NODE_DNS_CATALOG_H

#include "front/dns/names.h"
#include "state/catalog/query.h"

/* A zeroed struct is the index of an empty catalog. */
struct dns_catalog {
    struct catalog catalog;
    void *groups; /* A tree of <search.h> */
};

/* Makes this the index of `catalog`, and takes ownership of that catalog. The cost follows the
 * number of items that differ from the previous one. If memory runs out, empties the index and
 * returns false. */
bool dns_catalog_update(struct dns_catalog *index, struct catalog catalog);
void dns_catalog_free(struct dns_catalog *index);

/* Looks up a question as dns_names.find does, among the names that `filter` shows. `filter` may be
 * NULL. The returned strings are valid until the index changes. */
int dns_catalog_find(const struct dns_catalog *index, const struct dns_question *question,
                     const struct catalog_filter *filter, struct dns_instance *ret_instances);

#endif
