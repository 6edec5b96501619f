/* Random commands of the service catalog on two states. One of them is loaded from its rows again
 * and again. */
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/test.h"

#include "state/catalog/catalog_txn.h"
#include "state/catalog/registry.h"
#include "state/command/codec.h"
#include "state/machine/state.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAMES    4
#define SESSIONS 3
#define QUERIES  (CATALOG_OF_SESSIONS * NAMES * 2)

/* For nodes, services and checks alike. A member has the first one, too. */
static const char *const rows[NAMES] = {"a", "b", "B", "consul"};
static struct random numbers;
static struct tiers *engines[2];
static struct state *states[2];
static struct catalog catalog; /* After the last command */
static uint64_t revision, fingerprints[QUERIES];

static struct catalog_query query_of(size_t i)
{
    const enum catalog_subject subject = i / 2 / NAMES;
    return (struct catalog_query){.subject = subject,
                                  .name =
                                      subject >= CATALOG_OF_INSTANCES ? rows[i / 2 % NAMES] : "",
                                  .node_meta = {"k\0v", i % 2 * 2}};
}

/* Both states give the same answers, and none changes without a new stamp of its topic. */
static void answers_check(void)
{
    struct catalog_registry *registry = state_catalog(states[0]);
    struct catalog other;
    const uint64_t before = revision;
    catalog_free(&catalog);
    revision = catalog_registry_read(registry, &catalog);
    assert_int_equal(catalog_registry_read(state_catalog(states[1]), &other), revision);
    assert_int_equal(other.bytes, catalog.bytes);
    for (size_t i = 0; i < QUERIES; i++) {
        const struct catalog_query query = query_of(i);
        const uint64_t fingerprint = catalog_fingerprint(&catalog, &query);
        assert_int_equal(catalog_fingerprint(&other, &query), fingerprint);
        assert_true(fingerprint == fingerprints[i] ||
                    catalog_registry_stamp(registry, catalog_topic(query.subject, query.name)) >
                        before);
        fingerprints[i] = fingerprint;
    }
    catalog_free(&other);
}

/* Also checks that a timer has its check. */
static int lease_count(void *context, const struct state_lease *lease)
{
    const struct catalog_item *item = catalog_find_lease(&catalog, lease->id);
    assert_true(!catalog_is_timer(lease->id) ||
                (item != NULL && catalog_timer_ms(item) == lease->ttl_ms));
    *(size_t *)context += catalog_is_timer(lease->id);
    return 0;
}

static void leases_check(void)
{
    struct catalog_cursor cursor;
    size_t n_timers = 0;
    assert_int_equal(state_leases(states[0], lease_count, &n_timers), 0);
    catalog_seek(&catalog, CATALOG_CHECKS, NULL, NULL, &cursor);
    for (const struct catalog_item *check; (check = catalog_next(&cursor)) != NULL;) {
        n_timers -= catalog_timer_ms(check) != 0;
        assert_true(*check->service == '\0' ||
                    catalog_find(&catalog, CATALOG_SERVICES, check->node, check->service) != NULL);
    }
    assert_int_equal(n_timers, 0);
    catalog_seek(&catalog, CATALOG_SESSION_CHECKS, NULL, NULL, &cursor);
    for (const struct catalog_item *session_check;
         (session_check = catalog_next(&cursor)) != NULL;) {
        const struct catalog_item *check =
            catalog_find(&catalog, CATALOG_CHECKS, session_check->node, session_check->id);
        assert_true(check != NULL && check->status != CATALOG_CRITICAL);
        assert_int_equal(state_lease_find(states[0], session_check->lease, lease_count, &n_timers),
                         0);
    }
}

/* Frees the command. Returns its status. */
static int command_apply(void *command, size_t bytes)
{
    unsigned char entry[2048];
    struct command_entry_writer writer;
    struct state_result result;
    struct state_effects effects;
    struct tiers_position positions[2];
    command_entry_begin(&writer, entry);
    command_entry_add(&writer, command, bytes);
    command_entry_end(&writer);
    free(command);
    for (size_t i = 0; i < 2; i++) {
        tiers_position_applied(engines[i], &positions[i]);
        assert_int_equal(state_apply_entry(states[i], positions[i].index + 1, entry,
                                           (size_t)(writer.next - entry), &result, 1, &effects),
                         0);
        tiers_position_applied(engines[i], &positions[i]);
    }
    assert_memory_equal(&positions[0], &positions[1], sizeof(positions[0]));
    assert_true(result.status == 0 || effects.revision == revision);
    answers_check();
    leases_check();
    return result.status;
}

static int ops_apply(enum command_type type, const struct command_op *ops, size_t n)
{
    const size_t bytes = command_size(type, ops, n);
    void *command = malloc(bytes);
    command_encode(type, ops, n, 1, command);
    return command_apply(command, bytes);
}

static void id_apply(enum command_type type, uint64_t id)
{
    unsigned char key[COMMAND_ID_BYTES];
    const bool puts = type == COMMAND_LEASE_SET || type == COMMAND_CLUSTER_VERSION;
    command_id_encode(id, key);
    const struct command_op op = {.type = puts ? COMMAND_OP_PUT : COMMAND_OP_DELETE,
                                  .key = key,
                                  .key_len = sizeof(key),
                                  .flags = type == COMMAND_LEASE_SET ? 1000 : 0};
    ops_apply(type, &op, 1);
}

static uint64_t below(uint64_t bound)
{
    return random_below(&numbers, bound);
}

static struct command_op step_choose(unsigned char ret_bytes[static 128])
{
    const struct catalog_item item = {.kind = below(4),
                                      .node = rows[below(NAMES)],
                                      .id = rows[below(NAMES)],
                                      .name = rows[below(NAMES)],
                                      .address = rows[below(NAMES)],
                                      .service = below(3) == 0 ? "" : rows[below(NAMES)],
                                      .meta = {"k\0v", below(2) * 2},
                                      .flags = below(2),
                                      .status = below(3),
                                      .ttl_ms = below(3) * 10,
                                      .deregister_ms = below(3) * 60,
                                      .lease = 1 + below(SESSIONS)};
    ret_bytes[0] = below(2) == 0 ? CATALOG_SET : below(CATALOG_TRIM + 1);
    catalog_item_encode(&item, ret_bytes + 1);
    return (struct command_op){.type = COMMAND_OP_PUT,
                               .key = ret_bytes,
                               .key_len = 1,
                               .value = ret_bytes + 1,
                               .value_len = catalog_item_size(&item)};
}

static void disturb(void)
{
    static const struct command_member member = {
        .raft_id = 1, .name = "a", .http_address = "[::1]:1", .raft_address = "[::1]:2"};
    const struct catalog_item *check =
        catalog_find(&catalog, CATALOG_CHECKS, rows[below(NAMES)], rows[below(NAMES)]);
    size_t bytes;
    if (check != NULL && check->lease != 0) {
        id_apply(COMMAND_LEASE_END, check->lease);
    }
    id_apply(below(4) == 0 ? COMMAND_LEASE_END : COMMAND_LEASE_SET, 1 + below(SESSIONS));
    void *command = below(4) == 0 ? command_member_remove(1, 1, &bytes)
                                  : command_member_set(&member, 1, &bytes);
    command_apply(command, bytes);
    state_close(states[1]);
    assert_int_equal(state_open(engines[1], &states[1]), 0);
}

static void engine_open(size_t i)
{
    char warm[TEMP_FOLDER_PATH_BYTES + 32], cold[sizeof(warm)], error_text[256];
    struct tiers_options options;
    tiers_options_init(&options);
    snprintf(warm, sizeof(warm), "%s/warm%zu", temp_folder, i);
    snprintf(cold, sizeof(cold), "%s/cold%zu", temp_folder, i);
    options.warm_dir = warm;
    options.cold_dir = cold;
    options.warm_map_bytes = 256 << 20;
    assert_int_equal(tiers_open(&options, &engines[i], error_text, sizeof(error_text)), 0);
    assert_int_equal(state_open(engines[i], &states[i]), 0);
}

/* A member of release 0.2 refuses the same entry. */
static void probed_checks_wait_for_the_cluster_version(void)
{
    const struct catalog_item node = {.kind = CATALOG_NODE, .node = "probed"};
    unsigned char bytes[128] = {CATALOG_PROBE};
    catalog_item_encode(&node, bytes + 1);
    const struct command_op step = {.type = COMMAND_OP_PUT,
                                    .key = bytes,
                                    .key_len = 1,
                                    .value = bytes + 1,
                                    .value_len = catalog_item_size(&node)};
    assert_int_equal(ops_apply(COMMAND_CATALOG, &step, 1), STATE_REFUSED);
    id_apply(COMMAND_CLUSTER_VERSION, 2);
    assert_int_equal(ops_apply(COMMAND_CATALOG, &step, 1), 0);
}

IN_FOLDER(rows_timers_and_topics_follow_every_change)
{
    unsigned char bytes[2][128];
    numbers = random_new();
    engine_open(0);
    engine_open(1);
    const struct command_op early = step_choose(bytes[0]);
    assert_int_equal(ops_apply(COMMAND_CATALOG, &early, 1), STATE_TOO_EARLY);
    id_apply(COMMAND_CLUSTER_VERSION, 1);
    const uint64_t rounds = environment_number("TIERKV_ROUNDS", 1500);
    uint64_t accepted = 0;
    for (uint64_t i = 1; i <= rounds; i++) {
        const uint64_t id[2] = {random_hash(i), i};
        const struct command_op ops[] = {
            {.type = COMMAND_OP_REQUEST, .key = id, .key_len = sizeof(id)},
            step_choose(bytes[0]),
            step_choose(bytes[1])};
        const size_t n = 2 + below(2);
        const int status = ops_apply(COMMAND_CATALOG, ops, n);
        accepted += status == 0;
        if (i % 10 == 0) { /* Raft may commit a command twice */
            disturb();
            const uint64_t before = revision;
            assert_int_equal(ops_apply(COMMAND_CATALOG, ops, n), status);
            assert_int_equal(revision, before);
        }
    }
    assert_in_range(accepted, rounds / 5, rounds - rounds / 5);
    probed_checks_wait_for_the_cluster_version();
    catalog_free(&catalog);
    for (size_t i = 0; i < 2; i++) {
        state_close(states[i]);
        assert_int_equal(tiers_close(engines[i]), 0);
    }
}
