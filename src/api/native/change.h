/* Parses and executes the write of one key, with its conditions, TTL and lease. A write with
 * ?from=N is a rollback: it restores the key's value of revision N. Runs on the loop's thread. */
#ifndef TIERKV_API_NATIVE_CHANGE_H
#define TIERKV_API_NATIVE_CHANGE_H

#include "front/http/write.h"

struct runner;

/* write_query.given has one bit for each query parameter that the request contains. This is the bit
 * for ?flags=, which is first in the list of parameters that a PUT accepts. */
#define CHANGE_GIVEN_FLAGS 1

/* A parsed request to write one key. Its pointers point into the request's memory pool. */
struct change {
    struct kv_bytes key;
    struct write_query query;
    /* The write's author and conditions ("guards"). With ?locked=, the last guard checks the lock's
     * fencing token. */
    struct kv_write write;
};

/* Parses the key and the conditions of a write. Checks the caller's rights on the keys, but not on
 * the lease. If the request is invalid or forbidden, sends an error response and returns false. */
bool change_read(const struct write_request *write, struct change *ret_change);
/* Returns the Unix time at which a key expires if it gets this TTL now. Returns 0 if `ttl_ms` is 0.
 */
uint64_t change_expires_ms(uint64_t ttl_ms);
/* Executes a PUT or DELETE of a key, and sends the response now or later. The key and value of `op`
 * must live as long as the request's memory pool. */
void change_submit(h2o_req_t *req, struct loop *loop, const struct change *change,
                   struct kv_change op);
/* change_answer() sends the 200 response to a write. change_refuse() sends the 412 for a failed
 * condition; `present` is the key's current revision, or 0 if the key is absent. */
void change_answer(h2o_req_t *req, struct loop *loop, uint64_t revision);
void change_refuse(h2o_req_t *req, struct loop *loop, bool is_lock_lost, uint64_t present);
/* If the call has failed, sends a response and returns true, like native_call_failed(). But if a
 * retried request fails on damaged data after its first attempt succeeded, the response is 200 with
 * the first attempt's revision: see kv/saved_result.h. */
bool change_failed(struct runner *runner, bool is_write);

#endif
