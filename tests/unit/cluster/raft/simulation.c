/* See simulation.h. */
#include "unit/cluster/raft/simulation.h"

#include "sim/sim_counts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MANIFEST "manifest"
/* Half of it is the size of a segment. */
#define LOG_CACHE_BYTES (2u << 20)
#define WAIT_MS_MAX     20000

/* ---- What the borrowed parts need ---- */

void sim_count(enum sim_count count)
{
}

/* ---- Callbacks of the driver ---- */

static uint64_t now_ms(void *context)
{
    return ((struct sim_node *)context)->sim->now_ms;
}

static void set_timer(void *context, uint64_t at_ms)
{
    ((struct sim_node *)context)->timer_ms = at_ms;
}

static uint64_t digest_of(raft_term term, enum raft_entry_type type,
                          const struct raft_buffer *payload)
{
    uint64_t digest = (uint64_t)term * 31 + (uint64_t)type + 1;
    const unsigned char *bytes = payload->base;
    for (size_t i = 0; i < payload->len; i++) {
        digest = (digest ^ bytes[i]) * UINT64_C(0x100000001b3);
    }
    return digest | 1;
}

static int apply(void *context, raft_index index, raft_term term, enum raft_entry_type type,
                 const struct raft_buffer *payload)
{
    struct sim_node *node = context;
    struct sim *sim = node->sim;
    uint64_t digest = digest_of(term, type, payload);
    assert_true(index < SIM_ENTRIES_MAX);
    assert_true(index == node->applied + 1);
    if (sim->applied[index] == 0) {
        sim->applied[index] = digest;
    }
    assert_true(sim->applied[index] == digest);
    node->applied = index;
    if (index > sim->committed) {
        sim->committed = index;
    }
    return 0;
}

static bool apply_ready(void *context)
{
    return !((struct sim_node *)context)->apply_paused;
}

static bool may_stand(void *context)
{
    return !((struct sim_node *)context)->may_not_stand;
}

static bool log_takes(void *context, size_t held_bytes, const struct raft_buffer *payload,
                      bool former)
{
    const struct sim_node *node = context;
    return !node->log_full && (!node->disk_full || former) &&
           (node->held_bytes_max == 0 || held_bytes <= node->held_bytes_max);
}

static int vote_store(void *context, raft_term term, raft_id vote)
{
    return backend_vote_store(&((struct sim_node *)context)->backend, term, vote);
}

static raft_index stored_first(void *context)
{
    const struct sim_node *node = context;
    raft_index first = log_first(node->backend.log);
    return first > node->first_kept ? first : node->first_kept;
}

static int stored_read(void *context, raft_index index, size_t bytes_max, unsigned n_max,
                       struct raft_entry *entries, unsigned *ret_n, void **ret_base)
{
    struct sim_node *node = context;
    assert_true(index >= stored_first(node));
    return node->disk_unreadable
               ? RAFT_CORRUPT
               : backend_read(&node->backend, index, bytes_max, n_max, entries, ret_n, ret_base);
}

static bool manifest_fits(void *context, const void *manifest, size_t bytes, raft_index index,
                          char *error_text, size_t error_text_size)
{
    return true;
}

static void state_changed(void *context)
{
    const struct sim_node *node = context;
    const struct raft *raft = &node->driver.raft;
    if (raft->state != RAFT_LEADER) {
        return;
    }
    assert_true(raft->current_term < SIM_ENTRIES_MAX);
    raft_id *leader = &node->sim->leaders[raft->current_term];
    assert_true(*leader == 0 || *leader == node->id);
    *leader = node->id;
}

static void snapshot_offered(void *context, raft_index index)
{
    ((struct sim_node *)context)->offered++;
}

static void peer_too_far_behind(void *context, raft_id id, raft_index first_index)
{
    ((struct sim_node *)context)->reported_behind++;
}

static void failed(void *context, const char *reason)
{
    fail_msg("node %llu failed: %s", ((struct sim_node *)context)->id, reason);
}

static int node_send(void *context, const struct raft_message *message, driver_sent done,
                     void *owner)
{
    return ((struct sim_node *)context)->send(context, message, done, owner);
}

int sim_send(void *context, const struct raft_message *message, driver_sent done, void *owner)
{
    return sim_network_send(&((struct sim_node *)context)->endpoint, message, done, owner);
}

const struct driver_callbacks sim_callbacks = {
    .send = node_send,
    .now_ms = now_ms,
    .clock_ms = now_ms,
    .set_timer = set_timer,
    .apply = apply,
    .apply_ready = apply_ready,
    .may_stand = may_stand,
    .log_takes = log_takes,
    .vote_store = vote_store,
    .stored_first = stored_first,
    .stored_read = stored_read,
    .manifest_fits = manifest_fits,
    .state_changed = state_changed,
    .snapshot_offered = snapshot_offered,
    .peer_too_far_behind = peer_too_far_behind,
    .failed = failed,
};

/* ---- Nodes ---- */

struct sim_node *sim_node_of(struct raft_io *io)
{
    return (struct sim_node *)(void *)((char *)io - offsetof(struct sim_node, backend.io));
}

static int snapshot_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *put,
                        const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb done)
{
    struct sim_node *node = sim_node_of(io);
    node->first_kept = snapshot->index > trailing ? snapshot->index + 1 - trailing : 1;
    return node->io.snapshot_put(io, trailing, put, snapshot, done);
}

static void receive(void *context, struct raft_message *message)
{
    driver_receive(&((struct sim_node *)context)->driver, message);
}

void sim_start(struct sim_node *node)
{
    struct sim *sim = node->sim;
    unsigned seed = node->seed != 0 ? node->seed : (unsigned)random_next(&sim->random);
    struct driver_options options = {.id = node->id,
                                     .address = node->address,
                                     .election_timeout_ms = SIM_ELECTION_MS,
                                     .heartbeat_ms = SIM_HEARTBEAT_MS,
                                     .seed = seed,
                                     .applied = node->applied};
    char error_text[256] = "";
    if (backend_open(&node->backend, &sim->loop, node->address, NULL, node->applied,
                     LOG_CACHE_BYTES, error_text, sizeof(error_text)) != 0) {
        fail_msg("%s", error_text);
    }
    if (node->id <= sim->founders.n && backend_is_new(&node->backend)) {
        assert_int_equal(backend_configure(&node->backend, &sim->founders), 0);
    }
    options.lost = (struct driver_position){node->backend.lost.index, node->backend.lost.term};
    node->io = node->backend.io;
    node->backend.io.snapshot_put = snapshot_put;
    node->send = sim_send;
    assert_int_equal(driver_init(&node->driver, &node->backend.io, &options, &sim_callbacks, node),
                     0);
    node->running = node->endpoint.up = true;
    if (driver_start(&node->driver, error_text, sizeof(error_text)) != 0) {
        fail_msg("%s", error_text);
    }
}

void sim_crash(struct sim_node *node)
{
    driver_stop(&node->driver);
    log_disk_files_crash(node->disk);
    sim_network_crash(&node->sim->network, node->id - 1);
    backend_close(&node->backend);
    uv_run(&node->sim->loop, UV_RUN_NOWAIT);
    driver_close(&node->driver);
    node->running = false;
    node->timer_ms = 0;
}

struct sim *sim_open(void **state, size_t n, size_t voters)
{
    struct sim *sim = calloc(1, sizeof(*sim));
    assert_non_null(sim);
    *state = sim;
    random_init(&sim->random, random_seed());
    sim->n = n;
    sim->now_ms = 1000;
    assert_int_equal(uv_loop_init(&sim->loop), 0);
    sim_network_open(&sim->network, &sim->now_ms, &sim->random);
    raft_configuration_init(&sim->founders);
    for (size_t i = 0; i < n; i++) {
        struct sim_node *node = &sim->nodes[i];
        node->sim = sim;
        node->id = node->endpoint.id = i + 1;
        node->address = node->endpoint.address;
        snprintf(node->endpoint.address, sizeof(node->endpoint.address), "node%zu:1", i + 1);
        node->endpoint.receive = receive;
        node->endpoint.context = node;
        sim_network_join(&sim->network, &node->endpoint);
        node->disk = log_disk_files_new(node->address, &sim->random);
        if (i < voters) {
            assert_int_equal(
                raft_configuration_add(&sim->founders, node->id, node->address, RAFT_VOTER), 0);
        }
    }
    for (size_t i = 0; i < n; i++) {
        sim_start(&sim->nodes[i]);
    }
    return sim;
}

int sim_close(void **state)
{
    struct sim *sim = *state;
    if (sim == NULL) {
        return 0;
    }
    *state = NULL;
    for (size_t i = 0; i < sim->n; i++) {
        if (sim->nodes[i].running) {
            sim_crash(&sim->nodes[i]);
        }
        log_disk_files_free(sim->nodes[i].disk);
    }
    sim_network_close(&sim->network);
    raft_configuration_close(&sim->founders);
    assert_int_equal(uv_loop_close(&sim->loop), 0);
    free(sim);
    return 0;
}

static void node_turn(struct sim_node *node)
{
    if (!node->disk_stalled && random_below(&node->sim->random, 2) == 0) {
        log_disk_files_complete(node->disk);
    }
    log_reap(node->backend.log, false);
    sim_network_deliver(&node->sim->network, node->id - 1);
    if (node->timer_ms != 0 && node->timer_ms <= node->sim->now_ms) {
        node->timer_ms = 0;
        driver_timeout(&node->driver);
    }
    driver_flush(&node->driver);
    driver_resume(&node->driver);
}

void sim_turn(struct sim *sim)
{
    sim->now_ms++;
    for (size_t i = 0; i < sim->n; i++) {
        if (sim->nodes[i].running) {
            node_turn(&sim->nodes[i]);
        }
    }
}

void sim_run(struct sim *sim, uint64_t ms)
{
    for (uint64_t end = sim->now_ms + ms; sim->now_ms < end;) {
        sim_turn(sim);
    }
}

/* ---- What tests do and ask ---- */

void sim_cut_off(struct sim *sim, const struct sim_node *node, bool off)
{
    sim_network_cut_off(&sim->network, node->id - 1, off);
}

struct sim_node *sim_leader(struct sim *sim)
{
    struct sim_node *leader = NULL;
    for (size_t i = 0; i < sim->n; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (node->running && driver_is_leader(&node->driver) &&
            node->driver.applied >= node->driver.election_index &&
            (leader == NULL || node->driver.raft.current_term > leader->driver.raft.current_term)) {
            leader = node;
        }
    }
    return leader;
}

struct sim_node *sim_wait_for_leader(struct sim *sim)
{
    struct sim_node *leader = NULL;
    for (int i = 0; i < WAIT_MS_MAX && (leader = sim_leader(sim)) == NULL; i++) {
        sim_turn(sim);
    }
    assert_non_null(leader);
    return leader;
}

struct sim_node *sim_other_than(struct sim *sim, const struct sim_node *node)
{
    return node == &sim->nodes[0] ? &sim->nodes[1] : &sim->nodes[0];
}

int sim_write(struct sim_node *node, size_t bytes, raft_index *ret_index)
{
    struct raft_buffer payload = {.len = bytes, .base = raft_calloc(1, bytes)};
    assert_non_null(payload.base);
    *(uint64_t *)payload.base = ++node->sim->value;
    int rv = driver_submit(&node->driver, RAFT_COMMAND, payload, ret_index);
    if (rv != 0) {
        raft_free(payload.base);
    }
    return rv;
}

raft_index sim_write_many(struct sim_node *node, int n, size_t bytes, uint64_t pause_ms)
{
    raft_index index = 0;
    for (int i = 0; i < n; i++) {
        assert_int_equal(sim_write(node, bytes, &index), 0);
        sim_run(node->sim, pause_ms);
    }
    return index;
}

int sim_add(struct sim_node *leader, size_t place, int role)
{
    return driver_server_add(&leader->driver, place + 1, leader->sim->nodes[place].address, role);
}

int sim_snapshot(struct sim_node *node, raft_index index, unsigned trailing, raft_index wanted)
{
    return driver_snapshot(&node->driver, index, trailing, wanted, MANIFEST, sizeof(MANIFEST));
}

void sim_wait_until_applied(struct sim *sim, const struct sim_node *node, raft_index index)
{
    for (int i = 0; i < WAIT_MS_MAX && node->applied < index; i++) {
        sim_turn(sim);
    }
    assert_true(node->applied >= index);
}

void sim_write_everywhere(struct sim *sim, struct sim_node *leader)
{
    raft_index index;
    assert_int_equal(sim_write(leader, 8, &index), 0);
    for (size_t i = 0; i < sim->n; i++) {
        sim_wait_until_applied(sim, &sim->nodes[i], index);
    }
}

static const struct sim_node *lagging(const struct sim *sim)
{
    for (size_t i = 0; i < sim->n; i++) {
        if (sim->nodes[i].running && sim->nodes[i].applied != sim->committed) {
            return &sim->nodes[i];
        }
    }
    return NULL;
}

void sim_wait_for_agreement(struct sim *sim)
{
    for (int i = 0; i < WAIT_MS_MAX && lagging(sim) != NULL; i++) {
        sim_turn(sim);
    }
    const struct sim_node *node = lagging(sim);
    if (node != NULL) {
        const struct driver *driver = &node->driver;
        fail_msg("node %llu is not at index %llu: %s term %llu log %llu to %llu stored %llu commit "
                 "%llu applied %llu",
                 node->id, sim->committed, raft_state_name(driver->raft.state),
                 driver->raft.current_term, driver->log.first, driver->log.last,
                 driver->raft.last_stored, driver->raft.commit_index, driver->applied);
    }
}

/* ---- A follower that is told by hand ---- */

struct raft_buffer sim_payload(const struct sim *sim, const struct sim_given *given)
{
    struct raft_buffer payload = {.len = 8};
    if (given->type != RAFT_CHANGE) {
        payload.base = raft_calloc(1, payload.len);
        assert_non_null(payload.base);
        return payload;
    }
    struct raft_configuration configuration;
    raft_configuration_init(&configuration);
    for (size_t i = 0; i < given->n_servers; i++) {
        assert_int_equal(raft_configuration_add(&configuration, i + 1, sim->nodes[i].address,
                                                i < 3 ? RAFT_VOTER : RAFT_SPARE),
                         0);
    }
    assert_int_equal(raft_configuration_encode(&configuration, &payload), 0);
    raft_configuration_close(&configuration);
    return payload;
}

void sim_receive(struct sim_node *node, raft_term term, raft_index prev_index, raft_term prev_term,
                 raft_index commit, const struct sim_given *given, unsigned n)
{
    struct raft_entry entries[8];
    struct raft_message copy, message = {.type = RAFT_APPEND_ENTRIES,
                                         .append_entries = {.term = term,
                                                            .prev_log_index = prev_index,
                                                            .prev_log_term = prev_term,
                                                            .leader_commit = commit,
                                                            .entries = entries,
                                                            .n_entries = n}};
    assert_true(n <= 8);
    for (unsigned i = 0; i < n; i++) {
        entries[i] = (struct raft_entry){
            .term = given[i].term, .type = given[i].type, .buf = sim_payload(node->sim, &given[i])};
    }
    sim_message_copy(&message, &copy);
    copy.server_id = 1;
    copy.server_address = node->sim->nodes[0].address;
    driver_receive(&node->driver, &copy);
    for (unsigned i = 0; i < n; i++) {
        raft_free(entries[i].buf.base);
    }
}

void sim_settle(struct sim_node *node)
{
    backend_settle(&node->backend);
    driver_flush(&node->driver);
    driver_resume(&node->driver);
}
