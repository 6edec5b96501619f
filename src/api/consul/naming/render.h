/* Writes the answers of queries as Consul's JSON. No I/O; any thread. */
#ifndef TIERKV_API_CONSUL_NAMING_RENDER_H
#define TIERKV_API_CONSUL_NAMING_RENDER_H

#include "runtime/blob.h"
#include "state/naming/query.h"

#define RENDER_BYTES_MAX (64u << 20)

enum render_shape {
    RENDER_NODES,          /* [node] */
    RENDER_NODE,           /* {"Node":node,"Services":{id:service}}, or null */
    RENDER_NODE_WITH_LIST, /* {"Node":node,"Services":[service]}, or null */
    RENDER_NAMES,          /* {name:[tag]} */
    RENDER_INSTANCES,      /* [node and service in one object] */
    RENDER_HEALTH,         /* [{"Node":node,"Service":service,"Checks":[check]}] */
    RENDER_CHECKS,         /* [check] */
    RENDER_CHECKS_BY_ID,   /* {id:check} */
    RENDER_SERVICES_BY_ID, /* {id:service} */
    RENDER_SERVICE,        /* service with its ContentHash, or nothing */
    RENDER_VERDICT,        /* {"AggregatedStatus":status,"Service":service,"Checks":[check]} */
    RENDER_VERDICTS,       /* A list of those */
};

/* The caller frees the bytes. A text of more than RENDER_BYTES_MAX is not complete. */
struct text render_answer(const struct naming_catalog *catalog, const struct naming_query *query,
                          enum render_shape shape, const char *datacenter);
/* The same as a complete blob, whose size is *ret_bytes. NULL: the account has no room for that size, or it exceeds
 * RENDER_BYTES_MAX. With a size of 0 the system is out of memory. */
struct blob *render_blob(const struct naming_catalog *catalog, const struct naming_query *query,
                         enum render_shape shape, const char *datacenter, struct account *account,
                         size_t *ret_bytes);
/* The name of the instance's worst status, or "maintenance". */
const char *render_verdict(const struct naming_catalog *catalog, const struct naming_match *match);
const char *render_status_name(uint64_t status);
/* The enum naming_status with this name. False: there is none. */
bool render_status_read(const char *name, uint64_t *ret_status);

#endif
