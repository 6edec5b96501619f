/* Reads what a client wants of a write beside its key and value: conditions, a time to live, a lease,
 * who asks. Runs on the loop's thread. */
#ifndef TIERKV_API_NATIVE_CHANGE_H
#define TIERKV_API_NATIVE_CHANGE_H

#include "front/loop.h"
#include "front/request.h"
#include "http/parameters.h"

/* The parameters of PUT and DELETE /key/K. */
struct change_query {
    struct uri_query usual; /* Those of reads are accepted, and have no effect */
    uint64_t ttl_ms, lease, flags, from, token;
    bool dry_run;
    struct parameter_text locked; /* A key */
};

#define CHANGE_OPS_MAX 8

/* The operations of a write. They point into the request's pool. */
struct change {
    struct change_query query;
    struct command_op ops[CHANGE_OPS_MAX];
    size_t n;
    size_t fence;  /* The guard of `locked`; SIZE_MAX: there is none */
    bool is_plain; /* COMMAND_WRITE can express it */
};

/* Reads the query and the header fields, and sets everything but the change itself. Checks the caller's
 * rights on the keys, but not on the lease. Returns false if something is not allowed. The request is then
 * answered. */
bool change_read(h2o_req_t *req, struct loop *loop, const char *key, size_t key_len,
                 struct change *ret_change);
/* Reads only who asks and the request's id, from the header fields. */
bool change_read_fields(h2o_req_t *req, struct loop *loop, struct change *ret_change);
/* Unix time from which on a key with that time to live is over. */
uint64_t change_expires_ms(uint64_t ttl_ms);
/* The operation that carries out this put or delete. NULL: out of memory. */
struct replica_operation *change_operation(struct change *change, const struct command_op *op);
/* Answers a write with its revision, or with why it has failed. request->fence as in struct change. */
void change_replied(struct request *request, const struct replica_operation *operation);

#endif
