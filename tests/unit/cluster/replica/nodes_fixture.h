/* Replicas in one process: threads, real backends in temporary folders, loopback connections. */
#ifndef TIERKV_TESTS_RAFT_NODES_FIXTURE_H
#define TIERKV_TESTS_RAFT_NODES_FIXTURE_H

#include "lib/test.h"

#include "cluster/replica/replica.h"
#include "lib/port.h"
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/wait.h"
#include "runtime/log.h"
#include "tierkv/version.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define VOTERS 3
#define NODES  5 /* The voters, and others to join them */
/* Longer than a busy machine lets a thread wait: most tests take it that their leader stays. */
#define ELECTION_TIMEOUT_MS 3000
/* For tests that wait until several timeouts have passed. */
#define HASTY_TIMEOUT_MS 1500

#define NODES_TEST(name) TEST_WITH(name, setup, teardown)
#define HASTY_TEST(name) TEST_WITH(name, setup_hasty, teardown)

struct node {
    struct tiers *tiers;
    _Atomic(struct replica *) replica;
    pthread_mutex_t callback_mutex; /* The mover's callbacks must not meet the replica's end */
    struct replica *callback_replica;
    struct inbox *reply;
    char raft_address[64];
    char http_address[64];
    char name[16];
    char directory[TEMP_FOLDER_PATH_BYTES + 16];
    /* State transfer: the place in use is directory/state<N>. */
    _Atomic unsigned place;
    _Atomic bool state_received;
    _Atomic unsigned begun; /* Transfers */
    uint64_t transfer_bytes_per_second_max;
    uint64_t transfer_log_bytes_max, log_retained_bytes, log_cache_bytes;
    uint64_t flush_interval_ms; /* 0: short */
    uint32_t election_timeout_ms;
    bool force_new_cluster;
    unsigned initial_voters;
    const char *version;                                     /* The release that the node reports */
    void (*options_adjust)(struct replica_options *options); /* May be NULL */
    const struct fixture *fixture;
};

struct fixture {
    char directory[TEMP_FOLDER_PATH_BYTES];
    struct node nodes[NODES];
};

static inline void callbacks_lead_to(struct node *node, struct replica *replica)
{
    pthread_mutex_lock(&node->callback_mutex);
    node->callback_replica = replica;
    pthread_mutex_unlock(&node->callback_mutex);
}

static inline void on_durable(void *context, uint64_t index)
{
    struct node *node = context;
    pthread_mutex_lock(&node->callback_mutex);
    if (node->callback_replica != NULL) {
        replica_on_durable(node->callback_replica, index);
    }
    pthread_mutex_unlock(&node->callback_mutex);
}

static inline void on_ready(void *context)
{
    struct node *node = context;
    pthread_mutex_lock(&node->callback_mutex);
    if (node->callback_replica != NULL) {
        replica_on_tiers_ready(node->callback_replica);
    }
    pthread_mutex_unlock(&node->callback_mutex);
}

static inline void on_failed(void *context, const char *reason)
{
    fprintf(stderr, "replica failed: %s\n", reason);
}

static inline void place_of(const struct node *node, unsigned place, char *ret_path, size_t size)
{
    snprintf(ret_path, size, "%s/state%u", node->directory, place);
}

static inline int on_state_begin(void *context, struct replica_state_paths *ret_paths, char *text,
                                 size_t text_size)
{
    struct node *node = context;
    char place[TEMP_FOLDER_PATH_BYTES + 32];
    place_of(node, node->place + 1, place, sizeof(place));
    if (access(place, F_OK) == 0) {
        temp_folder_remove(place); /* Of a transfer that broke off */
    }
    mkdir(place, 0700);
    snprintf(ret_paths->warm, sizeof(ret_paths->warm), "%s/warm", place);
    snprintf(ret_paths->cold, sizeof(ret_paths->cold), "%s/cold", place);
    snprintf(ret_paths->manifest, sizeof(ret_paths->manifest), "%s/manifest", place);
    node->begun++;
    return 0;
}

static inline int on_state_commit(void *context, char *text, size_t text_size)
{
    struct node *node = context;
    node->place++;
    return 0;
}

/* Finds the fixture's nodes that run. */
static inline bool on_neighbour_ask(void *context, const char *http_address,
                                    struct replica_neighbour *ret_neighbour)
{
    const struct node *node = context;
    for (int i = 0; i < NODES; i++) {
        const struct node *other = &node->fixture->nodes[i];
        if (other->replica != NULL && strcmp(other->http_address, http_address) == 0) {
            struct replica_status status;
            replica_status(other->replica, &status);
            *ret_neighbour =
                (struct replica_neighbour){.incarnation = replica_incarnation(other->replica),
                                           .cluster_id = status.cluster_id};
            memcpy(ret_neighbour->raft_address, other->raft_address, sizeof(other->raft_address));
            return true;
        }
    }
    return false;
}

static inline void on_state_received(void *context)
{
    ((struct node *)context)->state_received = true;
}

static inline void tiers_start(struct node *node)
{
    struct tiers_options tiers;
    char place[TEMP_FOLDER_PATH_BYTES + 32];
    char warm[TEMP_FOLDER_PATH_BYTES + 64], cold[TEMP_FOLDER_PATH_BYTES + 64], error[512];

    place_of(node, node->place, place, sizeof(place));
    snprintf(warm, sizeof(warm), "%s/warm", place);
    snprintf(cold, sizeof(cold), "%s/cold", place);
    mkdir(node->directory, 0700);
    mkdir(place, 0700);
    tiers_options_init(&tiers);
    tiers.warm_dir = warm;
    tiers.cold_dir = cold;
    tiers.hot_bytes = 8 << 20;
    tiers.warm_bytes = 64 << 20;
    tiers.warm_map_bytes = 1ull << 30;
    tiers.flush_interval_ms = node->flush_interval_ms != 0 ? node->flush_interval_ms : 50;
    tiers.context = node;
    tiers.on_durable = on_durable;
    tiers.on_ready = on_ready;
    if (tiers_open(&tiers, &node->tiers, error, sizeof(error)) != 0) {
        fail_msg("tiers: %s", error);
    }
}

/* 0, or -1 with the reason; the tiers are closed again then. */
static inline int node_try_start(struct node *node, bool bootstrap, char *error, size_t error_size)
{
    char raft[TEMP_FOLDER_PATH_BYTES + 32], identity[TEMP_FOLDER_PATH_BYTES + 32];
    char place[TEMP_FOLDER_PATH_BYTES + 32], manifest[TEMP_FOLDER_PATH_BYTES + 64];
    struct replica *replica = NULL;

    tiers_start(node);
    snprintf(raft, sizeof(raft), "%s/raft", node->directory);
    snprintf(identity, sizeof(identity), "%s/node", node->directory);
    mkdir(raft, 0700);
    place_of(node, node->place, place, sizeof(place));
    snprintf(manifest, sizeof(manifest), "%s/manifest", place);
    node->state_received = false;
    struct replica_options options = {.directory = raft,
                                      .identity_path = identity,
                                      .name = node->name,
                                      .raft_address = node->raft_address,
                                      .raft_listen = node->raft_address,
                                      .http_address = node->http_address,
                                      .version = node->version,
                                      .bootstrap = bootstrap,
                                      .initial_voters = node->initial_voters,
                                      .force_new_cluster = node->force_new_cluster,
                                      .neighbour_ask = on_neighbour_ask,
                                      .election_timeout_ms = node->election_timeout_ms,
                                      .heartbeat_ms = 50,
                                      .operations_max = 1024,
                                      .operations_bytes_max = 16 << 20,
                                      .entry_bytes_max = 1 << 20,
                                      .entries_in_flight_max = 8,
                                      .log_compression = true,
                                      .log_cache_bytes = node->log_cache_bytes,
                                      .transfer_bytes_per_second_max =
                                          node->transfer_bytes_per_second_max,
                                      .log_retained_bytes = node->log_retained_bytes,
                                      .transfer_log_bytes_max = node->transfer_log_bytes_max,
                                      .tiers = node->tiers,
                                      .manifest_path = manifest,
                                      .state_begin = on_state_begin,
                                      .state_commit = on_state_commit,
                                      .state_received = on_state_received,
                                      .on_failed = on_failed,
                                      .context = node};
    if (node->options_adjust != NULL) {
        node->options_adjust(&options);
    }
    if (replica_start(&options, &replica, error, error_size) != 0) {
        assert_int_equal(tiers_close(node->tiers), 0);
        return -1;
    }
    node->replica = replica;
    callbacks_lead_to(node, replica);
    return 0;
}

static inline void node_start(struct node *node, bool bootstrap)
{
    char error[512];
    if (node_try_start(node, bootstrap, error, sizeof(error)) != 0) {
        fail_msg("replica: %s", error);
    }
}

static inline void node_stop(struct node *node)
{
    struct replica *replica = node->replica;
    if (replica == NULL) {
        return;
    }
    callbacks_lead_to(node, NULL);
    replica_stop(replica);
    node->replica = NULL;
    assert_int_equal(tiers_close(node->tiers), 0);
}

static inline void nodes_stop(struct fixture *fixture)
{
    for (int i = 0; i < NODES; i++) {
        node_stop(&fixture->nodes[i]);
    }
}

static inline void address_choose(char ret_address[64])
{
    snprintf(ret_address, 64, "127.0.0.1:%d", port_free());
}

static inline int setup(void **state)
{
    signal(SIGPIPE, SIG_IGN); /* As main does */
    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_LOGFMT);
    struct fixture *fixture = calloc(1, sizeof(*fixture));
    char directory[TEMP_FOLDER_PATH_BYTES];
    assert_non_null(fixture);
    temp_folder_make(directory);
    memcpy(fixture->directory, directory, sizeof(directory));
    for (int i = 0; i < NODES; i++) {
        struct node *node = &fixture->nodes[i];
        snprintf(node->name, sizeof(node->name), "node%d", i + 1);
        snprintf(node->directory, sizeof(node->directory), "%s/node%d", directory, i + 1);
        address_choose(node->raft_address);
        address_choose(node->http_address);
        pthread_mutex_init(&node->callback_mutex, NULL);
        node->fixture = fixture;
        node->version = TIERKV_VERSION;
        node->election_timeout_ms = ELECTION_TIMEOUT_MS;
        node->transfer_log_bytes_max = 64 << 20;
        node->log_cache_bytes = 1 << 20;
        node->reply = inbox_new();
        assert_non_null(node->reply);
    }
    *state = fixture;
    return 0;
}

static inline int setup_hasty(void **state)
{
    setup(state);
    struct fixture *fixture = *state;
    for (int i = 0; i < NODES; i++) {
        fixture->nodes[i].election_timeout_ms = HASTY_TIMEOUT_MS;
    }
    return 0;
}

static inline int teardown(void **state)
{
    struct fixture *fixture = *state;
    nodes_stop(fixture);
    for (int i = 0; i < NODES; i++) {
        inbox_free(fixture->nodes[i].reply);
        pthread_mutex_destroy(&fixture->nodes[i].callback_mutex);
    }
    temp_folder_remove(fixture->directory);
    free(fixture);
    return 0;
}

/* Submits and waits; the status. The caller frees the operation. */
static inline int submit(struct node *node, struct replica_operation *operation)
{
    struct pollfd poll_fd = {.fd = inbox_fd(node->reply), .events = POLLIN};
    operation->reply = node->reply;
    int rv = replica_submit(node->replica, operation);
    if (rv != 0) {
        return rv;
    }
    for (;;) {
        struct inbox_item *item = inbox_take(node->reply);
        if (item != NULL) {
            assert_ptr_equal(item, operation);
            assert_null(item->next);
            return operation->status;
        }
        assert_int_equal(poll(&poll_fd, 1, WAIT_MS_MAX), 1);
    }
}

static inline int put(struct node *node, const char *key, const char *value)
{
    struct replica_put one = {key, strlen(key), value, strlen(value)};
    struct replica_operation *operation = replica_put_new(&one, 1);
    int rv = submit(node, operation);
    replica_operation_free(operation);
    return rv;
}

static inline int read_index(struct node *node)
{
    struct replica_operation *operation = replica_read_index_new();
    int rv = submit(node, operation);
    replica_operation_free(operation);
    return rv;
}

/* Its result; change->detail has the reason. */
static inline int change_as(struct node *node, enum replica_operation_type type,
                            struct replica_change *change)
{
    struct replica_operation *operation = replica_change_new(type, change);
    assert_non_null(operation);
    int rv = submit(node, operation);
    replica_operation_free(operation);
    return rv;
}

static inline int join_as(struct node *leader, const struct replica_join *request)
{
    struct replica_change change = {.join = *request};
    return change_as(leader, REPLICA_JOIN, &change);
}

static inline struct replica_join join_request(const struct node *node)
{
    struct replica_join request = {.incarnation = replica_incarnation(node->replica)};
    snprintf(request.version, sizeof(request.version), "%s", node->version);
    snprintf(request.name, sizeof(request.name), "%s", node->name);
    snprintf(request.http_address, sizeof(request.http_address), "%s", node->http_address);
    snprintf(request.raft_address, sizeof(request.raft_address), "%s", node->raft_address);
    return request;
}

static inline int join(struct node *leader, struct node *node)
{
    struct replica_join request = join_request(node);
    return join_as(leader, &request);
}

static inline struct node *find_leader(struct fixture *fixture)
{
    for (int i = 0; i < NODES; i++) {
        if (fixture->nodes[i].replica != NULL && replica_is_leader(fixture->nodes[i].replica)) {
            return &fixture->nodes[i];
        }
    }
    return NULL;
}

static inline struct node *wait_for_leader(struct fixture *fixture)
{
    struct node *leader;
    WAIT_UNTIL((leader = find_leader(fixture)) != NULL);
    return leader;
}

/* Starts the first node of a cluster, and returns it. */
static inline struct node *node_lead(struct fixture *fixture, struct node *node)
{
    node_start(node, true);
    return wait_for_leader(fixture);
}

static inline bool is_leader_lost(int status)
{
    return status == REPLICA_UNKNOWN || status == REPLICA_NOT_LEADER || status == REPLICA_NO_LEADER;
}

/* A join that outlives a change of leader. */
static inline void join_settled(struct fixture *fixture, struct node *node)
{
    int rv;
    WAIT_UNTIL(!is_leader_lost(rv = join(wait_for_leader(fixture), node)));
    assert_int_equal(rv, 0);
}

/* A write that outlives a change of leader: it may be committed twice, to the same effect. */
static inline void put_settled(struct fixture *fixture, const char *key, const char *value)
{
    uint64_t end = clock_now_ms() + WAIT_MS_MAX;
    int rv;
    do {
        rv = put(wait_for_leader(fixture), key, value);
    } while (is_leader_lost(rv) && clock_now_ms() < end);
    assert_int_equal(rv, 0);
}

/* Whether all have applied the same index. */
static inline bool nodes_agree(const struct fixture *fixture)
{
    struct tiers_position first = {0}, other;
    bool have = false;
    for (int i = 0; i < NODES; i++) {
        if (fixture->nodes[i].replica == NULL) {
            continue;
        }
        tiers_position_applied(fixture->nodes[i].tiers, &other);
        if (have && other.index != first.index) {
            return false;
        }
        assert_true(!have || other.state_hash == first.state_hash);
        assert_true(!have || other.revision == first.revision);
        first = other;
        have = true;
    }
    return true;
}

static inline void wait_for_agreement(const struct fixture *fixture)
{
    WAIT_UNTIL(nodes_agree(fixture));
}

/* Returns the leader. */
static inline struct node *three_nodes(struct fixture *fixture)
{
    node_lead(fixture, &fixture->nodes[0]);
    for (int i = 1; i < VOTERS; i++) {
        node_start(&fixture->nodes[i], false);
        join_settled(fixture, &fixture->nodes[i]);
    }
    return wait_for_leader(fixture);
}

/* Retries a change where the leader is, as a client does that follows redirects. */
static inline int change_on_leader(struct fixture *fixture, enum replica_operation_type type,
                                   struct replica_change *change)
{
    uint64_t end = clock_now_ms() + WAIT_MS_MAX;
    int rv;

    do {
        rv = change_as(wait_for_leader(fixture), type, change);
        if (rv == REPLICA_NOT_LEADER || rv == REPLICA_NO_LEADER) {
            usleep(2000);
        }
    } while ((rv == REPLICA_NOT_LEADER || rv == REPLICA_NO_LEADER) && clock_now_ms() < end);
    return rv;
}

static inline int remove_member(struct fixture *fixture, const char *name, bool force,
                                struct replica_change *ret_change)
{
    struct replica_change change = {.force = force};

    snprintf(change.name, sizeof(change.name), "%s", name);
    int rv = change_on_leader(fixture, REPLICA_REMOVE, &change);
    if (ret_change != NULL) {
        *ret_change = change;
    }
    return rv;
}

static inline struct node *a_follower(struct fixture *fixture, const struct node *leader)
{
    return leader == &fixture->nodes[1] ? &fixture->nodes[2] : &fixture->nodes[1];
}

/* The voter that is neither of them. */
static inline struct node *other_voter(struct fixture *fixture, const struct node *one,
                                       const struct node *other)
{
    struct node *node = fixture->nodes;
    while (node == one || node == other) {
        node++;
    }
    return node;
}

static inline struct replica_status status_of(const struct node *node)
{
    struct replica_status status;
    replica_status(node->replica, &status);
    return status;
}

static inline bool is_listed(const struct node *at, const char *name)
{
    struct replica_status status = status_of(at);
    for (size_t i = 0; i < status.n_members; i++) {
        if (strcmp(status.members[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

static inline void expect_voters(const struct node *at, size_t n)
{
    struct replica_status status = status_of(at);
    size_t voters = 0;
    for (size_t i = 0; i < status.n_members; i++) {
        voters += status.members[i].role == REPLICA_MEMBER_VOTER;
    }
    assert_int_equal(voters, n);
    assert_int_equal(status.n_members, n);
}

#endif
