/* See sim_world.h. Orders the events, and runs the story from beginning to end. */
#include "sim/sim_world.h"

#include "runtime/log.h"
#include "sim/sim_client.h"
#include "sim/sim_damage.h"
#include "sim/sim_erasure.h"
#include "sim/sim_failover.h"
#include "sim/sim_kv.h"
#include "sim/sim_leases.h"
#include "sim/sim_link.h"
#include "sim/sim_members.h"
#include "sim/sim_model.h"
#include "sim/sim_quota.h"
#include "sim/sim_release.h"
#include "sim/sim_scene.h"
#include "sim/sim_storage.h"
#include "sim/sim_txn.h"
#include "sim/sim_watch.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>
#include <xxhash.h>

#define BEGIN_MS        1000
#define ELECTION_MS     300
#define HEARTBEAT_MS    50
#define NODES_LEAST     3
#define NODES_MOST      5
#define NODES_OUTSIDE   2
#define FORM_MS_MAX     60000
#define END_MS_MAX      120000
#define SUCCEED_MS_MAX  3000 /* A hanging or short disk is noticed after one second */
#define DISTURB_MS_MAX  700
#define RESTLESS_MS_MAX 120
#define BOUNCE_ONE_OF   4
#define EVENTS_MAX      20000000

struct sim_world *sim_world;

void sim_event(const char *what, uint64_t a, uint64_t b, uint64_t c)
{
    struct sim_result *result = sim_world->result;
    uint64_t words[] = {sim_world->now_ms, a, b, c};

    result->hash = XXH3_64bits_withSeed(words, sizeof(words), result->hash);
    result->hash = XXH3_64bits_withSeed(what, strlen(what), result->hash);
    result->events++;
    if (sim_world->story->trace) {
        printf("%8" PRIu64 " %-22s %" PRIu64 " %" PRIu64 " %" PRIu64 "\n", sim_world->now_ms, what,
               a, b, c);
    }
    if (result->events > EVENTS_MAX) {
        sim_fail("the story does not end");
    }
}

const char *const sim_count_names[SIM_COUNTS_N] = {
#define X(name, text) [SIM_COUNT_##name] = text,
    SIM_COUNTS(X)
#undef X
};

void sim_count(enum sim_count count)
{
    sim_world->result->counts[count]++;
}

void sim_fail(const char *format, ...)
{
    char sentence[900];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(sentence, sizeof(sentence), format, arguments);
    va_end(arguments);
    snprintf(sim_world->result->failure, sizeof(sim_world->result->failure),
             "at %" PRIu64 " ms: %s", sim_world->now_ms, sentence);
    temp_folder_remove(sim_world->folder);
    fflush(NULL);
    _exit(1);
}

bool sim_story_has(const struct sim_story *story, enum sim_part part)
{
    switch (story->defect) {
    case SIM_DEFECT_NONE:
        /* Bits of the seed: half of the stories have a part, and a quarter the trial. */
        return part == SIM_PART_TRIAL ? (story->seed >> part & 3) == 1
                                      : (story->seed >> part & 1) == 1;
    case SIM_DEFECT_IN_FLIGHT_NOT_COUNTED:
        return part == SIM_PART_QUOTAS;
    case SIM_DEFECT_ERASED_WATCHED:
    case SIM_DEFECT_PURGE_OF_ONE_KEY:
        return part == SIM_PART_ERASURES;
    case SIM_DEFECT_RENEWAL_UNCONFIRMED:
    case SIM_DEFECT_LEASES_NOT_EXTENDED:
    case SIM_DEFECT_READ_BY_TRUST:
    case SIM_DEFECT_END_IS_PROOF:
    case SIM_DEFECT_REFUSAL_IGNORED:
        return part == SIM_PART_TRIAL;
    default:
        return false;
    }
}

/* ---- Time ---- */

static void message_observed(void *context, const struct sim_message *message)
{
    struct sim_world *world = context;

    sim_event("message", message->from * SIM_ENDPOINTS_MAX + message->to, message->serial,
              (uint64_t)message->message.type);
    if (world->voters_bounce && message->message.type == RAFT_REQUEST_VOTE_RESULT &&
        !message->message.request_vote_result.pre_vote &&
        random_below(&world->random, BOUNCE_ONE_OF) == 0) {
        world->bounce[message->from] = true;
    }
}

/* Time advances with each step, so that no moment can last forever. */
static void world_advance(struct sim_world *world)
{
    const uint64_t at[] = {
        sim_clients_due_ms(world->clients), sim_members_due_ms(world->members),
        sim_leases_due_ms(world->leases),   sim_txns_due_ms(world->txns),
        sim_kvs_due_ms(world->kvs),         sim_calls_due_ms(world->calls),
        sim_quotas_due_ms(world->quotas),   sim_erasures_due_ms(world->erasures)};
    uint64_t due_ms = world->clients_wait ? world->now_ms + HEARTBEAT_MS : world->disturb_due_ms;

    for (size_t i = 0; i < sizeof(at) / sizeof(*at) && !world->clients_wait; i++) {
        due_ms = at[i] < due_ms ? at[i] : due_ms;
    }
    for (size_t i = 0; i < world->n; i++) {
        uint64_t node_ms = sim_node_due_ms(world->nodes[i]);
        due_ms = node_ms < due_ms ? node_ms : due_ms;
    }
    assert(due_ms != SIM_NEVER);
    world->now_ms = due_ms > world->now_ms ? due_ms : world->now_ms + 1;
}

static void parts_turn(struct sim_world *world)
{
    sim_storage_turn(world->storage);
    sim_damage_turn(world->damage);
    sim_clients_turn(world->clients);
    sim_members_turn(world->members);
    sim_leases_turn(world->leases);
    sim_txns_turn(world->txns);
    sim_kvs_turn(world->kvs);
    sim_quotas_turn(world->quotas);
    sim_erasures_turn(world->erasures);
    sim_calls_turn(world->calls);
    sim_watches_turn(world->watches);
}

void sim_world_step(struct sim_world *world)
{
    world_advance(world);
    if (world->disturb_due_ms <= world->now_ms) {
        sim_disturb(world);
        world->disturb_due_ms =
            world->now_ms + 1 + random_below(&world->random, world->disturb_ms_max);
    }
    sim_disturb_bounce(world);
    for (size_t i = 0; i < world->n; i++) {
        sim_checks_leadership(world->checks, world->nodes[i]);
    }
    if (world->clients_wait) {
        sim_members_turn(world->members);
    } else {
        parts_turn(world);
    }
    for (size_t i = 0; i < world->n; i++) {
        if (sim_node_due_ms(world->nodes[i]) <= world->now_ms) {
            sim_node_turn(world->nodes[i]);
        }
    }
    sim_clients_collect(world->clients);
}

struct sim_node *sim_world_leader(const struct sim_world *world)
{
    /* If several nodes believe that they lead, the choice alternates. */
    for (size_t i = 0; i < world->n; i++) {
        struct sim_node *node = world->nodes[(world->now_ms + i) % world->n];
        if (sim_node_is_leader(node)) {
            return node;
        }
    }
    return NULL;
}

/* ---- The story ---- */

/* Whether the leader's configuration contains exactly the intended members. */
static bool are_members(const struct sim_world *world)
{
    struct replica_status status;
    const struct sim_node *leader = sim_world_leader(world);
    size_t founded = 0, joined = 0;

    if (leader == NULL) {
        return false;
    }
    sim_node_status(leader, &status);
    for (size_t i = 0; i < status.n_members; i++) {
        joined += status.members[i].role != REPLICA_MEMBER_SPARE;
    }
    for (size_t i = 0; i < world->n; i++) {
        founded += world->nodes[i]->founded;
    }
    return founded == joined && status.n_members == joined;
}

/* Forms the cluster in the usual way: one node begins, the others join. */
static void cluster_form(struct sim_world *world, size_t n)
{
    sim_node_start(world->nodes[0], true);
    for (size_t i = 1; i < n; i++) {
        sim_node_start(world->nodes[i], false);
    }
    while (!sim_members_idle(world->members) || !are_members(world)) {
        if (world->now_ms > FORM_MS_MAX) {
            sim_fail("no cluster of %zu has formed", n);
        }
        sim_world_step(world);
    }
}

static bool agree(const struct sim_world *world)
{
    struct tiers_position position;

    for (size_t i = 0; i < world->n; i++) {
        if (!world->nodes[i]->founded) {
            continue;
        }
        if (!world->nodes[i]->running) {
            return false;
        }
        tiers_position_applied(world->nodes[i]->tiers, &position);
        if (position.index != sim_checks_committed(world->checks)) {
            return false;
        }
    }
    return are_members(world);
}

static bool can_write(const struct sim_node *node)
{
    return !node->disk.stalled && !node->log_disk_low;
}

/* The disks of the leader and of some other voters hang or run short. A majority is not affected. */
static void disks_break(struct sim_world *world, const struct sim_node *leader, bool hang)
{
    size_t voters = 0, broken = 0;

    for (size_t i = 0; i < world->n; i++) {
        voters += sim_members_votes(world, world->nodes[i]);
    }
    for (size_t i = 0; i < world->n; i++) {
        struct sim_node *node = world->nodes[(leader->place + i) % world->n];
        if (!sim_members_votes(world, node) || broken >= (voters - 1) / 2) {
            continue;
        }
        node->disk.stalled = hang;
        node->log_disk_low = !hang;
        broken++;
    }
}

/* A leader that cannot write must soon hand over to a voter that can. */
static void succession(struct sim_world *world)
{
    uint64_t end_ms = world->now_ms + END_MS_MAX;
    bool hang = random_below(&world->random, 2) == 0;
    const struct sim_node *successor, *leader;

    while ((leader = sim_world_leader(world)) == NULL) {
        if (world->now_ms >= end_ms) {
            sim_fail("nobody leads, although nothing is broken any more");
        }
        sim_world_step(world);
    }
    sim_event("leader cannot write", leader->place, hang, 0);
    disks_break(world, leader, hang);
    end_ms = world->now_ms + SUCCEED_MS_MAX;
    while ((successor = sim_world_leader(world)) == NULL || !can_write(successor)) {
        if (world->now_ms >= end_ms) {
            sim_fail("the disk of the leader, %s, %s, but no voter that can write has come to lead",
                     leader->name, hang ? "hangs" : "is short");
        }
        sim_world_step(world);
    }
    sim_count(hang ? SIM_COUNT_SUCCESSIONS_HANG : SIM_COUNT_SUCCESSIONS_SHORT);
    sim_disturb_heal(world);
}

/* From now on nothing breaks. The cluster must soon recover by itself. */
static void recover(struct sim_world *world)
{
    uint64_t end_ms;

    world->disturb_due_ms = SIM_NEVER;
    sim_disturb_heal(world);
    sim_members_change(world->members, false);
    for (end_ms = world->now_ms + world->story->duration_ms / 4; world->now_ms < end_ms;) {
        sim_world_step(world);
    }
    for (end_ms = world->now_ms + END_MS_MAX; !sim_members_idle(world->members);) {
        if (world->now_ms >= end_ms) {
            sim_fail("the members are not those that were asked for, although nothing is broken "
                     "any more");
        }
        sim_world_step(world);
    }
    for (end_ms = world->now_ms + END_MS_MAX; sim_storage_victim(world->storage) != NULL;) {
        if (world->now_ms >= end_ms) {
            sim_fail("%s does not recover from its damage, although nothing is broken any more",
                     sim_storage_victim(world->storage)->name);
        }
        sim_world_step(world);
    }
    succession(world);
    sim_leases_rest(world->leases);
    sim_txns_rest(world->txns);
    sim_kvs_rest(world->kvs);
    sim_quotas_rest(world->quotas);
    sim_erasures_rest(world->erasures);
    if (sim_story_has(world->story, SIM_PART_TRIAL)) {
        sim_failover_try(world);
    }
    sim_clients_rest(world->clients);
    sim_watches_rest(world->watches);
    for (end_ms = world->now_ms + END_MS_MAX; world->now_ms < end_ms;) {
        sim_world_step(world);
        /* The damage is checked last, because that reads each value that was ever hit. */
        if (sim_clients_idle(world->clients) && sim_leases_idle(world->leases) &&
            sim_txns_idle(world->txns) && sim_kvs_idle(world->kvs) &&
            sim_watches_idle(world->watches) && sim_erasures_idle(world->erasures) &&
            agree(world) && sim_quotas_idle(world->quotas) &&
            sim_erasures_left(world->erasures) == NULL && sim_damage_left(world->damage) == NULL) {
            return;
        }
    }
    if (agree(world) && !sim_quotas_idle(world->quotas)) {
        sim_fail("a write under a quota gets no decision, although nothing is broken any more");
    }
    if (agree(world) && sim_erasures_left(world->erasures) != NULL) {
        sim_fail("%s does not finish an erasure, although nothing is broken any more",
                 sim_erasures_left(world->erasures)->name);
    }
    if (agree(world) && sim_damage_left(world->damage) != NULL) {
        sim_fail("%s has not repaired its values, although nothing is broken any more",
                 sim_damage_left(world->damage)->name);
    }
    sim_fail("the nodes do not agree, although nothing is broken any more");
}

/* *ret_n becomes the number of nodes that form the cluster. */
static void world_open(struct sim_world *world, const struct sim_story *story,
                       struct sim_result *result, size_t *ret_n)
{
    size_t n;

    world->story = story;
    world->result = result;
    world->now_ms = BEGIN_MS;
    random_init(&world->random, story->seed);
    temp_folder_make(world->folder);
    world->disturb_due_ms = SIM_NEVER;
    sim_network_open(&world->network, &world->now_ms, &world->random);
    world->links = sim_links_new(world);
    world->election_ms = ELECTION_MS;
    world->heartbeat_ms = HEARTBEAT_MS;
    world->adapts_patience = story->seed % 2 == 0;
    world->network.observe = message_observed;
    world->network.context = world;
    world->mood = (enum sim_mood)(1 + random_below(&world->random, SIM_MOODS));
    if (story->mood != SIM_MOOD_ANY) {
        world->mood = story->mood;
    }
    world->disturb_ms_max = world->mood == SIM_MOOD_CALM ? DISTURB_MS_MAX : RESTLESS_MS_MAX;
    world->checks = sim_checks_new(world);
    *ret_n = n =
        random_below(&world->random, 3) == 0 && !sim_scene_exists(story) ? NODES_MOST : NODES_LEAST;
    world->n = NODES_OUTSIDE + n;
    world->clients = sim_clients_new(world);
    world->members = sim_members_new(world);
    world->leases = sim_leases_new(world);
    world->model = sim_model_new();
    world->txns = sim_txns_new(world);
    world->damage = sim_damage_new(world);
    world->storage = sim_storage_new(world);
    world->calls = sim_calls_new(world);
    world->kvs = sim_kvs_new(world);
    world->quotas = sim_quotas_new(world);
    world->erasures = sim_erasures_new(world);
    world->watches = sim_watches_new(world);
    for (size_t i = 0; i < world->n; i++) {
        world->nodes[i] = calloc(1, sizeof(*world->nodes[i]));
        assert(world->nodes[i] != NULL);
        sim_node_init(world->nodes[i], world, i);
        sim_checks_watch_disk(world->checks, world->nodes[i]);
        world->nodes[i]->disk.forgets_entries = story->defect == SIM_DEFECT_ENTRIES_NOT_SYNCED;
        world->nodes[i]->disk.forgets_vote = story->defect == SIM_DEFECT_VOTE_NOT_STORED;
    }
}

static void world_close(struct sim_world *world)
{
    for (size_t i = 0; i < world->n; i++) {
        sim_node_free(world->nodes[i]);
    }
    sim_clients_free(world->clients);
    sim_members_free(world->members);
    sim_leases_free(world->leases);
    sim_txns_free(world->txns);
    sim_kvs_free(world->kvs);
    sim_quotas_free(world->quotas);
    sim_erasures_free(world->erasures);
    sim_failover_free(world->failover);
    sim_damage_free(world->damage);
    sim_storage_free(world->storage);
    sim_calls_free(world->calls);
    sim_watches_free(world->watches);
    sim_model_free(world->model);
    for (size_t i = 0; i < world->n; i++) {
        free(world->nodes[i]);
    }
    sim_links_free(world->links);
    sim_network_close(&world->network);
    sim_checks_free(world->checks);
    temp_folder_remove(world->folder);
}

void sim_story_tell(const struct sim_story *story, struct sim_result *result)
{
    struct sim_world *world = calloc(1, sizeof(*world));
    uint64_t end_ms;
    size_t n;

    assert(world != NULL);
    sim_world = world;
    log_configure(LOG_LEVEL_INFO, LOG_FORMAT_LOGFMT);
    world_open(world, story, result, &n);
    if (sim_scene_exists(story)) {
        sim_scene_play(world);
    } else {
        sim_release_mix(world, n);
        cluster_form(world, n);
    }
    sim_members_change(world->members, random_below(&world->random, 3) > 0);
    world->disturb_due_ms = world->now_ms;
    for (end_ms = world->now_ms + story->duration_ms; world->now_ms < end_ms;) {
        sim_world_step(world);
    }
    recover(world);
    sim_quotas_end(world->quotas);
    sim_erasures_end(world->erasures);
    sim_checks_end(world->checks);
    for (size_t i = 0; i < world->n; i++) {
        struct tiers_stats stats;
        if (!world->nodes[i]->running) {
            continue;
        }
        tiers_stats(world->nodes[i]->tiers, &stats);
        result->counts[SIM_COUNT_DEMOTED] += stats.cold_keys;
    }
    world_close(world);
    free(world);
    result->done = true;
}

bool sim_story_run(const struct sim_story *story, struct sim_result *ret_result)
{
    struct sim_result *shared =
        mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    int status = 0;

    assert(shared != MAP_FAILED);
    fflush(NULL);
    pid_t child = fork();
    assert(child >= 0);
    if (child == 0) {
        sim_story_tell(story, shared);
        fflush(NULL);
        _exit(0);
    }
    pid_t waited = waitpid(child, &status, 0);
    assert(waited == child);
    (void)waited;
    if (!shared->done && shared->failure[0] == '\0') {
        snprintf(shared->failure, sizeof(shared->failure), "the process ended with %s %d",
                 WIFSIGNALED(status) ? "signal" : "status",
                 WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
    }
    *ret_result = *shared;
    munmap(shared, sizeof(*shared));
    return ret_result->done && status == 0;
}
