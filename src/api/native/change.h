/* The write of one key: its conditions, its time to live, its lease, a rollback. Runs on the loop's thread. */
#ifndef TIERKV_API_NATIVE_CHANGE_H
#define TIERKV_API_NATIVE_CHANGE_H

#include "front/http/write.h"

struct runner;

#define CHANGE_GIVEN_FLAGS 1 /* In write_query.given: the first parameter of a PUT */

/* It points into the request's pool. */
struct change {
    struct kv_bytes key;
    struct write_query query;
    struct kv_write write; /* With `locked`, that is its last guard */
};

/* Checks the caller's rights on the keys, but not on the lease. Returns false if something is not allowed. The
 * request is then answered. */
bool change_read(const struct write_request *write, struct change *ret_change);
/* Unix time from which on a key with that time to live is over. */
uint64_t change_expires_ms(uint64_t ttl_ms);
/* Answers a PUT or a DELETE of a key, now or later. Its bytes lie in the request's pool. */
void change_submit(h2o_req_t *req, struct loop *loop, const struct change *change,
                   struct kv_change op);
/* The 200 of a write, and its 412. `present` is the revision of the key; 0: it is absent. */
void change_answer(h2o_req_t *req, struct loop *loop, uint64_t revision);
void change_refuse(h2o_req_t *req, struct loop *loop, bool is_lock_lost, uint64_t present);
/* As native_call_failed(). A retry that damage stops gets the revision of its first try: see kv/recall.h. */
bool change_failed(struct runner *runner, bool is_write);

#endif
