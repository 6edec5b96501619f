/* Reads what a client wants of a write beside its key and value: conditions, a time to live, a lease,
 * who asks. Runs on the loop's thread. */
#ifndef TIERKV_API_NATIVE_CHANGE_H
#define TIERKV_API_NATIVE_CHANGE_H

#include "front/loop.h"
#include "front/request.h"
#include "http/parameters.h"
#include "kv/write.h"

/* The parameters of PUT, PATCH and DELETE /key/K. */
struct change_query {
    struct uri_query usual; /* Those of reads are accepted, and have no effect */
    uint64_t ttl_ms, lease, flags, from, token;
    bool dry_run, keep;
    bool has_flags;
    struct parameter_text locked; /* A key */
};

/* It points into the request's pool. */
struct change {
    struct change_query query;
    struct kv_write write; /* With `locked`, that is its last guard */
};

/* Reads the query and the header fields, and sets everything but the change itself. Checks the caller's
 * rights on the keys, but not on the lease. Returns false if something is not allowed. The request is then
 * answered. */
bool change_read(h2o_req_t *req, struct loop *loop, const char *key, size_t key_len,
                 struct change *ret_change);
/* Reads only who asks, why, and the request's id, from the headers. */
bool change_read_origin(h2o_req_t *req, struct loop *loop, struct kv_origin *ret_origin);
/* Unix time from which on a key with that time to live is over. */
uint64_t change_expires_ms(uint64_t ttl_ms);
/* Answers a PUT or a DELETE of a key, now or later. Its bytes lie in the request's pool. */
void change_submit(h2o_req_t *req, struct loop *loop, const struct change *change,
                   struct kv_change op);
/* Answers a write with its revision, or with why it has failed. For a request whose `own` is NULL. */
void change_replied(struct request *request, const struct replica_operation *operation);
/* Its 200, and its 412. `present` is the revision of the key; 0: it is absent. */
void change_answer(h2o_req_t *req, struct loop *loop, uint64_t revision);
void change_refuse(h2o_req_t *req, struct loop *loop, bool is_lock_lost, uint64_t present);

#endif
