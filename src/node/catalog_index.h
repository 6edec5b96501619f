/* An index of the service catalog for DNS queries, so that a query costs as much as its answer,
 * however many instances its service has. One thread uses an index. */
#ifndef TIERKV_NODE_CATALOG_INDEX_H
#define TIERKV_NODE_CATALOG_INDEX_H

#include "front/dns/names.h"
#include "state/catalog/query.h"

/* A zeroed struct is the index of an empty catalog. */
struct dns_index {
    struct naming_catalog catalog;
    void *groups; /* A tree of <search.h> */
};

/* Makes this the index of `catalog`, and takes ownership of that catalog. The cost follows the
 * number of items that differ from the previous one. If memory runs out, empties the index and
 * returns false. */
bool dns_index_update(struct dns_index *index, struct naming_catalog catalog);
void dns_index_free(struct dns_index *index);

/* Looks up a question as dns_names.find does, among the names that `filter` shows. `filter` may be
 * NULL. The returned strings are valid until the index changes. */
int dns_index_find(const struct dns_index *index, const struct dns_question *question,
                   const struct naming_filter *filter, struct dns_instance *ret_instances);

#endif
