#include "fake_replica.h"

#include "base/cluster_version_table.h"
#include "cluster/replica/operation_private.h"
#include "state/command/member.h"
#include "state/machine/state.h"
#include "state/rules/rules.h"

#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define HELD_SECONDS_MAX 60

struct replica {
    struct tiers *tiers;
    struct state *state;
    struct inbox *questions; /* Stays empty */
    _Atomic bool is_leaving;
    pthread_mutex_t mutex; /* Everything below */
    pthread_cond_t changed;
    struct replica_status view;
    uint64_t version;
    uint64_t index;
    int admitted, status;
    void (*find)(struct replica_history *history);
    bool holding, release_when_viewed;
    struct replica_operation *held; /* Newest first */
    size_t n_held;
};

/* Of a const pointer, as replica.h has it. */
static struct replica *lock(const struct replica *replica)
{
    struct replica *mutable = (struct replica *)(uintptr_t)replica;
    pthread_mutex_lock(&mutable->mutex);
    return mutable;
}

static void unlock(struct replica *replica)
{
    pthread_mutex_unlock(&replica->mutex);
}

static struct state_result apply(struct replica *replica, const void *command, size_t command_bytes)
{
    size_t bytes = command_entry_begin_size() + command_entry_item_size(command_bytes);
    void *entry = malloc(bytes);
    struct command_entry_writer writer;
    struct state_result result = {0};
    struct state_effects effects;
    struct tiers_position applied;

    assert(entry != NULL);
    /* A test may have written to the tiers itself. */
    tiers_position_applied(replica->tiers, &applied);
    replica->index = applied.index > replica->index ? applied.index : replica->index;
    command_entry_begin(&writer, entry);
    command_entry_add(&writer, command, command_bytes);
    command_entry_end(&writer);
    int error =
        state_apply_entry(replica->state, ++replica->index, entry, bytes, &result, 1, &effects);
    assert(error == 0);
    free(entry);
    return result;
}

struct replica *fake_replica_new(struct tiers *tiers)
{
    struct replica *replica = calloc(1, sizeof(*replica));
    assert(replica != NULL);
    replica->questions = inbox_new();
    pthread_mutex_init(&replica->mutex, NULL);
    pthread_cond_init(&replica->changed, NULL);
    replica->tiers = tiers;
    int error = state_open(tiers, &replica->state);
    assert(error == 0);
    replica->view.term = 7;
    replica->view.caught_up = true;
    replica->view.n_members = 1;
    snprintf(replica->view.members[0].name, sizeof(replica->view.members[0].name), "n0");
    replica->view.members[0].raft_id = 1;
    fake_replica_become(replica, REPLICA_LEADER, "127.0.0.1:1");
    if (state_cluster_version(replica->state) == 0) {
        size_t bytes;
        void *level = command_cluster_version(CLUSTER_VERSION_NOW, 1, &bytes);
        (void)apply(replica, level, bytes);
        free(level);
    }
    return replica;
}

void fake_replica_free(struct replica *replica)
{
    assert(replica->n_held == 0);
    state_close(replica->state);
    pthread_mutex_destroy(&replica->mutex);
    pthread_cond_destroy(&replica->changed);
    inbox_free(replica->questions);
    free(replica);
}

void fake_replica_become(struct replica *replica, enum replica_role role, const char *leader)
{
    lock(replica);
    replica->view.role = role;
    replica->view.leader_id = *leader == '\0' ? 0 : 1;
    replica->view.last_contact_ms = role == REPLICA_LEADER ? 0 : 40;
    snprintf(replica->view.leader_http_address, sizeof(replica->view.leader_http_address), "%s",
             leader);
    replica->version++;
    unlock(replica);
}

void fake_replica_age(struct replica *replica, uint64_t ms)
{
    lock(replica);
    replica->view.last_contact_ms = ms;
    unlock(replica);
}

void fake_replica_answer(struct replica *replica, int admitted, int status)
{
    lock(replica);
    replica->admitted = admitted;
    replica->status = status;
    unlock(replica);
}

void fake_replica_history(struct replica *replica, void (*find)(struct replica_history *history))
{
    lock(replica);
    replica->find = find;
    unlock(replica);
}

static void finish(struct replica *replica, struct replica_operation *operation)
{
    operation->status = replica->status;
    if (operation->status == 0 && operation->type == REPLICA_WRITE) {
        struct state_result result = apply(replica, operation->command, operation->command_bytes);
        operation->status = operation_result(operation, &result);
    }
    if (operation->status == 0 && operation->type == REPLICA_CHANGES) {
        struct tiers_position applied;
        tiers_position_applied(replica->tiers, &applied);
        operation->changes->upto = applied.revision;
    }
    if (operation->status == 0 && operation->type == REPLICA_HISTORY) {
        replica->find(operation->history);
    }
    if (operation->type == REPLICA_TRANSFER) {
        operation->change->leader_id = replica->view.leader_id;
    }
    inbox_put_chain(operation->reply, &operation->item, &operation->item);
}

void fake_replica_hold(struct replica *replica)
{
    lock(replica);
    replica->holding = true;
    unlock(replica);
}

void fake_replica_wait_held(struct replica *replica, size_t n)
{
    struct timespec deadline;
    int error = 0;

    clock_gettime(CLOCK_REALTIME, &deadline);
    deadline.tv_sec += HELD_SECONDS_MAX;
    lock(replica);
    while (replica->n_held < n && error == 0) {
        error = pthread_cond_timedwait(&replica->changed, &replica->mutex, &deadline);
    }
    unlock(replica);
    assert(error == 0);
}

size_t fake_replica_held(struct replica *replica)
{
    lock(replica);
    size_t n = replica->n_held;
    unlock(replica);
    return n;
}

static void release(struct replica *replica)
{
    while (replica->held != NULL) {
        struct replica_operation *operation = replica->held;
        replica->held = (struct replica_operation *)operation->item.next;
        finish(replica, operation);
    }
    replica->n_held = 0;
    replica->holding = replica->release_when_viewed = false;
}

void fake_replica_release(struct replica *replica)
{
    lock(replica);
    release(replica);
    unlock(replica);
}

void fake_replica_step(struct replica *replica)
{
    lock(replica);
    release(replica);
    replica->holding = true;
    unlock(replica);
}

void fake_replica_release_when_viewed(struct replica *replica)
{
    lock(replica);
    replica->release_when_viewed = true;
    unlock(replica);
}

/* ---- What replica.h promises ---- */

int replica_admit(struct replica *replica, const struct replica_operation *operation)
{
    lock(replica);
    int admitted = replica->admitted;
    unlock(replica);
    return admitted;
}

void replica_pack([[maybe_unused]] struct replica *replica,
                  [[maybe_unused]] struct replica_operation *write)
{
}

void replica_send(struct replica *replica, struct replica_operation *first,
                  struct replica_operation *last)
{
    lock(replica);
    last->item.next = NULL;
    for (struct replica_operation *operation = first, *next; operation != NULL; operation = next) {
        next = (struct replica_operation *)operation->item.next;
        if (!replica->holding) {
            finish(replica, operation);
            continue;
        }
        operation->item.next = (struct inbox_item *)replica->held;
        replica->held = operation;
        replica->n_held++;
    }
    pthread_cond_broadcast(&replica->changed);
    unlock(replica);
}

struct inbox *replica_questions(const struct replica *replica)
{
    return replica->questions;
}

bool replica_was_member(const struct replica *replica)
{
    (void)replica;
    return true;
}

void fake_replica_leave(struct replica *replica, bool is_leaving)
{
    replica->is_leaving = is_leaving;
}

bool replica_is_leaving(const struct replica *replica)
{
    return replica->is_leaving;
}

bool replica_has_wrong_data(const struct replica *replica)
{
    return false;
}

void replica_watch(struct replica *replica, bool watch)
{
}

uint64_t replica_status_version(const struct replica *replica)
{
    struct replica *locked = lock(replica);
    uint64_t version = locked->version;
    unlock(locked);
    return version;
}

void replica_status(const struct replica *replica, struct replica_status *ret_status)
{
    struct replica *locked = lock(replica);
    if (locked->release_when_viewed) {
        release(locked);
    }
    *ret_status = locked->view;
    ret_status->version = locked->version;
    ret_status->leads = locked->view.role == REPLICA_LEADER;
    ret_status->state_age_ms =
        ret_status->leads || ret_status->leader_id != 0 || ret_status->last_contact_ms > 0
            ? ret_status->last_contact_ms
            : UINT64_MAX;
    unlock(locked);
}

void replica_quotas(struct replica *replica, struct replica_quotas *ret_quotas)
{
    *ret_quotas = (struct replica_quotas){.rules = rules_empty()};
}

bool replica_is_leader(const struct replica *replica)
{
    struct replica *locked = lock(replica);
    bool leader = locked->view.role == REPLICA_LEADER;
    unlock(locked);
    return leader;
}

bool replica_has_read_lease(const struct replica *replica)
{
    return replica_is_leader(replica);
}

bool replica_is_importing(const struct replica *replica)
{
    (void)replica;
    return false;
}

void replica_copies(struct replica *replica, replica_copy_visit visit, void *context)
{
    (void)replica;
    (void)visit;
    (void)context;
}

uint64_t replica_kept_revision(const struct replica *replica)
{
    (void)replica;
    return 0;
}

const char *replica_role_name(enum replica_role role)
{
    return role == REPLICA_LEADER ? "leader" : "follower";
}

uint64_t replica_incarnation(const struct replica *replica)
{
    return 1;
}

uint64_t replica_raft_id(const struct replica *replica)
{
    return 1;
}
