/* Encodes the results of catalog queries as Consul's JSON. Does no I/O, and is safe on any thread.
 */
#ifndef TIERKV_API_CONSUL_CATALOG_RENDER_H
#define TIERKV_API_CONSUL_CATALOG_RENDER_H

#include "runtime/blob.h"
#include "state/catalog/query.h"

#define RENDER_BYTES_MAX (64u << 20)

/* The layout of a response. In the sketches of JSON below, [x] is an array of x. */
enum render_shape {
    RENDER_NODES,          /* An array of nodes */
    RENDER_NODE,           /* {"Node":node,"Services":{id:service}}, or null */
    RENDER_NODE_WITH_LIST, /* {"Node":node,"Services":[service]}, or null */
    RENDER_NAMES,          /* An object that maps each service name to the array of its tags */
    /* An array of objects, each with the fields of a service and of the node on which it runs. */
    RENDER_INSTANCES,
    RENDER_HEALTH,         /* [{"Node":node,"Service":service,"Checks":[check]}] */
    RENDER_CHECKS,         /* An array of health checks */
    RENDER_CHECKS_BY_ID,   /* An object that maps check ids to health checks */
    RENDER_SERVICES_BY_ID, /* An object that maps service ids to services */
    RENDER_SERVICE,        /* One service with its ContentHash; no output if not found */
    RENDER_VERDICT,        /* {"AggregatedStatus":status,"Service":service,"Checks":[check]} */
    RENDER_VERDICTS,       /* An array of RENDER_VERDICT objects */
};

/* Runs the query, and returns its result as JSON. The caller frees the bytes. A result longer than
 * RENDER_BYTES_MAX is truncated, and must not be sent. */
struct text render_answer(const struct catalog *catalog, const struct catalog_query *query,
                          enum render_shape shape, const char *datacenter);
/* Like render_answer(), but returns the JSON as a reference-counted blob, and sets *ret_bytes to
 * its size. The blob is charged to the memory budget through `account`. Returns NULL if the size
 * exceeds the free budget or RENDER_BYTES_MAX. NULL with a size of 0 means that an allocation has
 * failed. */
struct blob *render_blob(const struct catalog *catalog, const struct catalog_query *query,
                         enum render_shape shape, const char *datacenter,
                         struct budget_account *account, size_t *ret_bytes);
/* Returns a service instance's aggregated status: "maintenance", or else the name of the worst
 * status of its checks. */
const char *render_verdict(const struct catalog *catalog, const struct catalog_match *match);
const char *render_status_name(uint64_t status);
/* Parses "passing", "warning" or "critical" into an enum catalog_status. Returns false for any other
 * name. */
bool render_status_read(const char *name, uint64_t *ret_status);

#endif
