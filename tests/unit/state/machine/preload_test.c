/* A preloaded entry is applied without waiting for the SSD. Counts the page faults of this thread. */
#include "unit/state/machine/node_fixture.h"

#include "engine/engine.h"
#include "lib/wait.h"
#include "state/catalog/catalog_txn.h"
#include "state/grants/change.h"
#include "unit/tiers/evict.h"

#include <sys/resource.h>

#define KEYS    1200 /* They take at least 400 pages, and their rows 20 */
#define LEASE   7
#define ENDS_MS 5000
#define ROLES   600
/* For the pages that say where the trees begin. */
#define FAULTS_MAX 6

static char keys[KEYS][16];
static struct command_op ops[KEYS];

static long faults(void)
{
    struct rusage usage;
    assert_int_equal(getrusage(RUSAGE_THREAD, &usage), 0);
    return usage.ru_majflt;
}

static struct node *node_evict(struct node *node)
{
    char path[sizeof(node->warm) + 16];
    node_close(node);
    node_open(node, "a");
    snprintf(path, sizeof(path), "%s/data.mdb", node->warm);
    if (!evict_possible(path)) {
        node_close(node);
        skip();
    }
    return node;
}

/* A node whose keys are on the disk alone. Each has a lease and an end. */
static struct node *node_evicted(void)
{
    static char value[1200];
    struct node *node = node_new();
    uint64_t noise = 1;
    for (size_t i = 0; i + 1 < sizeof(value); i++) {
        noise = noise * 6364136223846793005u + 1;
        value[i] = (char)(noise >> 56 | 1);
    }
    assert_int_equal(
        apply_one(node, COMMAND_LEASE_SET, lease_op(COMMAND_OP_PUT, LEASE, 60000)).status, 0);
    for (size_t i = 0; i < KEYS; i++) {
        snprintf(keys[i], sizeof(keys[i]), "key/%04zu", i);
        ops[i] = leased(put(keys[i], value), LEASE);
        ops[i].expires_ms = ENDS_MS;
    }
    assert_int_equal(apply(node, COMMAND_TXN, ops, KEYS).status, 0);
    return node_evict(node);
}

static void apply_without_waiting(struct node *node, enum command_type type, size_t n_ops)
{
    struct command_entry_writer writer;
    struct state_result result;
    const size_t bytes = command_size(type, ops, n_ops);
    const size_t entry_bytes = command_entry_begin_size() + command_entry_item_size(bytes);
    void *command = malloc(entry_bytes), *entry = malloc(entry_bytes);
    assert_true(bytes > 0 && command != NULL && entry != NULL);
    command_encode(type, ops, n_ops, 1000, command);
    command_entry_begin(&writer, entry);
    command_entry_add(&writer, command, bytes);
    command_entry_end(&writer);

    const long before = faults();
    (void)state_preload_entry(node->state, ++node->index, entry, entry_bytes);
    REPEAT_UNTIL(state_preload_run(node->state));
    assert_int_equal(
        state_apply_entry(node->state, node->index, entry, entry_bytes, &result, 1, &effects), 0);
    assert_in_range(faults() - before, 0, FAULTS_MAX);
    assert_int_equal(result.status, 0);
    assert_int_equal(effects.n_changes, type == COMMAND_CATALOG ? 0 : KEYS);
    free(result.counts);
    free(command);
    free(entry);
    node_close(node);
}

IN_FOLDER(puts_find_their_keys_and_rows)
{
    struct node *node = node_evicted();
    for (size_t i = 0; i < KEYS; i++) {
        ops[i] = put(keys[i], "new");
    }
    apply_without_waiting(node, COMMAND_WRITE, KEYS);
}

IN_FOLDER(a_range_finds_its_keys_and_rows)
{
    struct node *node = node_evicted();
    ops[0] = range(COMMAND_OP_DELETE_RANGE, "key/", "key0");
    apply_without_waiting(node, COMMAND_TXN, 1);
}

IN_FOLDER(the_end_of_a_lease_finds_its_keys_and_rows)
{
    struct node *node = node_evicted();
    ops[0] = lease_op(COMMAND_OP_DELETE, LEASE, 0);
    apply_without_waiting(node, COMMAND_LEASE_END, 1);
}

static unsigned n_announcements;

/* During the second announcement, the engine stops assuming that its index is in memory. */
static void announce_late(void *context, struct tiers_preload *preload)
{
    struct tiers *tiers = context;
    if (++n_announcements == 2) {
        residency_miss(&tiers->residency);
        assert_true(tiers_preload_range(preload, TIERS_SPACE_USER, "key/", 4, "key0", 4, KEYS));
    }
}

IN_FOLDER(ranges_are_not_announced_again_while_they_are_read)
{
    struct node *node = node_evicted();
    atomic_store(&node->tiers->residency.assumed, true);
    REPEAT_UNTIL(state_ranges_preload(node->state, STATE_READER_LOCKS, announce_late, node->tiers));
    assert_in_range(n_announcements, 1, 2);
    node_close(node);
}

/* Makes ops[i] a step for the node "n", or for one of its services, or for check number `port` of that. */
static void step_set(size_t i, const unsigned char *verb, enum catalog_kind kind, uint64_t port)
{
    static unsigned char bytes[KEYS][512];
    char id[24], service[24], details[400];
    snprintf(service, sizeof(service), "%zu", i);
    snprintf(id, sizeof(id), "%zu", kind == CATALOG_CHECK ? i + KEYS * (size_t)port : i);
    snprintf(details, sizeof(details), "{\"a\":\"%0380d\"}", 0);
    const struct catalog_item item = {.kind = kind,
                                      .node = "n",
                                      .id = id,
                                      .name = "web",
                                      .details = details,
                                      .port = port,
                                      .service = kind == CATALOG_CHECK ? service : NULL,
                                      .ttl_ms = kind == CATALOG_CHECK ? 60000 : 0};
    catalog_item_encode(&item, bytes[i]);
    ops[i] = (struct command_op){.type = COMMAND_OP_PUT,
                                 .key = verb,
                                 .key_len = 1,
                                 .value = bytes[i],
                                 .value_len = catalog_item_size(&item)};
}

static void services_set(uint64_t port)
{
    static const unsigned char verb = CATALOG_SET;
    for (size_t i = 0; i < KEYS; i++) {
        step_set(i, &verb, i == 0 ? CATALOG_NODE : CATALOG_SERVICE, port);
    }
}

static struct node *services_evicted(void)
{
    struct node *node = node_new();
    services_set(80);
    assert_int_equal(apply(node, COMMAND_CATALOG, ops, KEYS).status, 0);
    return node_evict(node);
}

IN_FOLDER(registrations_find_their_rows)
{
    struct node *node = services_evicted();
    services_set(81);
    apply_without_waiting(node, COMMAND_CATALOG, KEYS);
}

IN_FOLDER(a_node_that_goes_finds_the_rows_of_its_services)
{
    static const unsigned char verb = CATALOG_REMOVE;
    struct node *node = services_evicted();
    step_set(0, &verb, CATALOG_NODE, 0);
    apply_without_waiting(node, COMMAND_CATALOG, 1);
}

IN_FOLDER(a_node_that_goes_finds_the_timers_of_its_checks)
{
    static const unsigned char set = CATALOG_SET, verb = CATALOG_REMOVE;
    struct node *node = services_evicted();
    /* So many that they are not read ahead with their neighbours. */
    for (uint64_t check = 0; check < 16; check++) {
        for (size_t i = 1; i < KEYS; i++) {
            step_set(i, &set, CATALOG_CHECK, check);
        }
        assert_int_equal(apply(node, COMMAND_CATALOG, ops, KEYS).status, 0);
    }
    step_set(0, &verb, CATALOG_NODE, 0);
    apply_without_waiting(node_evict(node), COMMAND_CATALOG, 1);
}

/* Preloads and applies one entry, which has the change for each of `n` roles. Returns
 * whether the preload has done without a range. */
static bool roles_change(struct node *node, struct grants_change change, size_t n)
{
    static unsigned char entry[2 << 20], command[4096];
    static struct state_result results[ROLES];
    struct command_entry_writer writer;
    size_t entry_bytes = command_entry_begin_size();
    command_entry_begin(&writer, entry);
    for (size_t i = 0; i < n; i++) {
        char name[32];
        snprintf(name, sizeof(name), "role%zu", i);
        change.name = name;
        char *text = grants_change_encode(&change);
        const struct command_op op = put("G", text);
        const size_t bytes = command_size(COMMAND_GRANT, &op, 1);
        assert_in_range(bytes, 1, sizeof(command));
        command_encode(COMMAND_GRANT, &op, 1, 1000, command);
        command_entry_add(&writer, command, bytes);
        entry_bytes += command_entry_item_size(bytes);
        free(text);
    }
    command_entry_end(&writer);

    const bool takes_more = state_preload_entry(node->state, ++node->index, entry, entry_bytes);
    REPEAT_UNTIL(state_preload_run(node->state));
    assert_int_equal(
        state_apply_entry(node->state, node->index, entry, entry_bytes, results, n, &effects), 0);
    assert_int_equal(results[n - 1].status, 0);
    return takes_more;
}

IN_FOLDER(a_change_of_a_role_finds_its_row_without_reading_the_others)
{
    static unsigned char from[400];
    const struct grant grant = {
        .rights = GRANTS_RIGHT_READ, .from = from, .from_len = sizeof(from)};
    const struct grants_change set = {.verb = GRANTS_ROLE_SET, .grants = &grant, .n_grants = 1};
    struct node *node = node_new();
    (void)roles_change(node, set, ROLES);
    node_evict(node);
    const long before = faults();
    assert_true(roles_change(node, set, ROLES));
    assert_in_range(faults() - before, 0, FAULTS_MAX);
    node_close(node);
}

IN_FOLDER(the_removal_of_a_role_preloads_all_users)
{
    struct node *node = node_new();
    (void)roles_change(node, (struct grants_change){.verb = GRANTS_ROLE_ADD}, 1);
    node_evict(node);
    assert_false(roles_change(node, (struct grants_change){.verb = GRANTS_ROLE_REMOVE}, 1));
    node_close(node);
}

static int expiring_count(void *context, const void *key, size_t key_len, uint64_t mod_revision,
                          uint64_t expires_ms)
{
    return count_key(context, key, key_len);
}

IN_FOLDER(the_leader_finds_the_keys_that_have_ended)
{
    struct node *node = node_evicted();
    uint64_t until_ms = ENDS_MS;
    unsigned n = 0;
    const long before = faults();
    REPEAT_UNTIL(state_expiring_preload(node->state, &until_ms, KEYS));
    assert_int_equal(state_expiring(node->state, until_ms, KEYS, expiring_count, &n), 0);
    assert_in_range(faults() - before, 0, FAULTS_MAX);
    assert_int_equal(n, KEYS);
    node_close(node);
}

IN_FOLDER(the_leader_finds_the_keys_of_a_lease)
{
    struct node *node = node_evicted();
    unsigned n = 0;
    const long before = faults();
    REPEAT_UNTIL(state_leases_preload(node->state, LEASE, KEYS));
    assert_int_equal(state_lease_keys(node->state, LEASE, count_key, &n), 0);
    assert_in_range(faults() - before, 0, FAULTS_MAX);
    assert_int_equal(n, KEYS);
    node_close(node);
}
