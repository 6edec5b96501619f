/* Clients that ask what those of etcd and Consul do, of any node, through the core in src/core/kv: transactions of both
 * kinds, ranges, and waits. They ask at the same moments and for the same few keys, so that they contend.
 *
 * sim_kv_checks.c judges each answer by the model (sim_model.h):
 *
 * - A page is exactly the store at its revision. Unless the read is stale, that revision is no older than the
 *   request.
 * - The results and the changes of a transaction are exactly those that its operations have at its revision.
 * - A wait misses no change after the client's revision, and ends early only for such a change. */
#ifndef TIERKV_TESTS_SIM_KV_H
#define TIERKV_TESTS_SIM_KV_H

#include "api/consul/txn_plan.h"
#include "sim/sim_call.h"

struct sim_kvs *sim_kvs_new(struct sim_world *world);
void sim_kvs_free(struct sim_kvs *kvs);

/* Clients begin no new requests from now on. */
void sim_kvs_rest(struct sim_kvs *kvs);
/* Whether no request is in progress. */
bool sim_kvs_idle(const struct sim_kvs *kvs);

uint64_t sim_kvs_due_ms(const struct sim_kvs *kvs);
void sim_kvs_turn(struct sim_kvs *kvs);

/* ---- For sim_kv_checks.c ---- */

/* These clients write the keys with this prefix, and read all from there on. */
#define SIM_KV_PREFIX "kv/"

enum sim_kv_kind { SIM_KV_GET, SIM_KV_RANGE, SIM_KV_BRANCH, SIM_KV_CONSUL };

struct sim_kv_request {
    enum sim_kv_kind kind;
    uint64_t least; /* The answer must be at least as new */
    struct kv_range range;
    struct kv_list list;
    struct kv_wait wait; /* until_ms 0: it does not wait */
    struct kv_branch branch;
    struct txn_state consul;
};

/* For kv_list.encode. */
void sim_kv_row_write(struct text *text, const struct kv_row *row, bool is_first);
void sim_kv_check(const struct sim_kv_request *request, const struct sim_call *run);

#endif
