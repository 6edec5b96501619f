/* Runs a joiner without a replica. The linker sends the joiner's calls of the replica here. */
#ifndef TIERKV_TESTS_UNIT_NODE_JOINING_JOINER_FIXTURE_H
#define TIERKV_TESTS_UNIT_NODE_JOINING_JOINER_FIXTURE_H

#include "lib/test.h"
#include "node/joining/joiner.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#define OWN_RAFT_ID 5

/* What the replica tells the joiner, and what it is told. */
struct replica {
    void (*status_fill)(void *context, struct replica_status *status);
    void *context;
    const char *name;     /* NULL stands for "n5" */
    uint64_t incarnation; /* 0 stands for 3 */
    bool was_member;
    atomic_uint refusals; /* The joiner has found the cluster too old */
    atomic_uint removals; /* The joiner has concluded that the node was removed */
};

#define WRAPPED(type, name, ...)                                                                   \
    type name##_faked(__VA_ARGS__) __asm__("__wrap_" #name);                                       \
    type name##_faked(__VA_ARGS__)

WRAPPED(void, replica_status, const struct replica *replica, struct replica_status *ret_status)
{
    *ret_status = (struct replica_status){0};
    replica->status_fill(replica->context, ret_status);
}

WRAPPED(const char *, replica_name, const struct replica *replica)
{
    return replica->name != NULL ? replica->name : "n5";
}

WRAPPED(uint64_t, replica_raft_id, const struct replica *replica)
{
    return OWN_RAFT_ID;
}

WRAPPED(uint64_t, replica_incarnation, const struct replica *replica)
{
    return replica->incarnation != 0 ? replica->incarnation : 3;
}

WRAPPED(bool, replica_was_member, const struct replica *replica)
{
    return replica->was_member;
}

WRAPPED(void, replica_join_refused, struct replica *replica, const char *reason)
{
    replica->refusals += strstr(reason, "too old") != NULL;
}

WRAPPED(void, replica_removed, struct replica *replica, bool is_removed)
{
    replica->removals += is_removed;
}

WRAPPED(void, replica_wrong_data_found, struct replica *replica, const char *reason)
{
    fail_msg("%s", reason);
}

/* Starts the only joiner, for a node with this setting `join`. It asks those nodes first. */
static inline struct joiner *joiner_begin(struct replica *replica, const char *join)
{
    static char none[1], setting[128];
    static struct config config = {.initial_cluster = none, .join = setting};
    static struct joining joining = {.node_client.token_file = "",
                                     .config = &config,
                                     .http_address = "127.0.0.1:3",
                                     .raft_address = "127.0.0.1:4",
                                     .etcd_address = ""};
    struct joiner *joiner;
    snprintf(setting, sizeof(setting), "%s", join);
    joining.replica = replica;
    snprintf(joining.endpoints, sizeof(joining.endpoints), "%s", join);
    assert_int_equal(joiner_start(&joining, &joiner), 0);
    return joiner;
}

#endif
