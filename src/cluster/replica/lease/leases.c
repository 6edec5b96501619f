/* The leader's timers for leases and for keys with a TTL. leases.h explains the design.
 *
 * The leases are in a hash table with open addressing. A "turn" is one of the periodic calls of
 * leases_turn(). Each turn compares the time with the earliest deadline, and scans the table only
 * if a lease may have expired.
 *
 * A "note" is a COMMAND_LEASE_LEFT in the log. It records the remaining time of a lease for the
 * next leader.
 */
#include "cluster/replica/lease/leases.h"

#include "base/array.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/lease/timekeeper.h"
#include "cluster/replica/operation_private.h"
#include "cluster/replica/operation_return.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/deletion.h"
#include "cluster/replica/write/pacer.h"
#include "cluster/replica/write/stage.h"

#include "state/command/codec.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define CAPACITY_MIN 64
/* Only leases with a TTL longer than this have their remaining time written to the Raft log. */
#define NOTED_TTL_MS  120000
#define NOTE_EVERY_MS 60000
/* A new leader writes the remaining times to the Raft log after this short delay. With a longer
 * delay, long leases would never expire if leaders change often. */
#define NOTE_FIRST_MS 5000
#define NOTE_LESS_MS  1000 /* A remaining time is logged only if it has shrunk by this much */
#define ENDS_AT_ONCE  1024
/* If the proposed end of a lease is not applied within this time, it is proposed again. */
#define END_AGAIN_MS 1000
/* One turn advances leases.clock_ms by at most this much, so that a pause of the process does not
 * count. */
#define TURN_MS_MAX (UINT64_C(2) * REPLICA_HOUSEKEEPING_MS)

/* ---- The hash table ---- */

static size_t home_slot(const struct leases *leases, uint64_t id)
{
    return (size_t)((id * UINT64_C(0x9E3779B97F4A7C15)) >> 32) & (leases->capacity - 1);
}

/* Returns the lease's entry, or the free slot where it would be inserted. */
static struct leases_entry *entry_find(const struct leases *leases, uint64_t id)
{
    size_t i = home_slot(leases, id);
    while (leases->entries[i].id != 0 && leases->entries[i].id != id) {
        i = (i + 1) & (leases->capacity - 1);
    }
    return &leases->entries[i];
}

static int table_make(struct leases *leases, size_t capacity)
{
    struct leases_entry *before = leases->entries;
    size_t n = leases->capacity;
    struct leases_entry *entries = calloc(capacity, sizeof(*entries));
    if (entries == NULL) {
        return TIERS_NO_MEMORY;
    }
    leases->entries = entries;
    leases->capacity = capacity;
    assert(before != NULL || n == 0);
    for (size_t i = 0; i < n; i++) {
        if (before[i].id != 0) {
            *entry_find(leases, before[i].id) = before[i];
        }
    }
    free(before);
    return 0;
}

static int entry_add(struct leases *leases, const struct leases_entry *entry)
{
    if (2 * (leases->n + 1) > leases->capacity && table_make(leases, 2 * leases->capacity) != 0) {
        return TIERS_NO_MEMORY;
    }
    struct leases_entry *place = entry_find(leases, entry->id);
    leases->n += place->id == 0;
    *place = *entry;
    if (entry->ends_ms < leases->first_ms) {
        leases->first_ms = entry->ends_ms;
    }
    return 0;
}

static void entry_remove(struct leases *leases, struct leases_entry *entry)
{
    size_t mask = leases->capacity - 1;
    size_t gap = (size_t)(entry - leases->entries);
    leases->n--;
    for (size_t i = (gap + 1) & mask; leases->entries[i].id != 0; i = (i + 1) & mask) {
        /* Move an entry into the gap, unless the slot that it hashes to lies after the gap. */
        if (((i - home_slot(leases, leases->entries[i].id)) & mask) >= ((i - gap) & mask)) {
            leases->entries[gap] = leases->entries[i];
            gap = i;
        }
    }
    leases->entries[gap] = (struct leases_entry){0};
}

/* ---- Proposing commands about leases to the Raft log ---- */

static raft_index command_propose(struct replica *replica, enum command_type type,
                                  const struct command_op *ops, size_t n)
{
    size_t bytes = command_size(type, ops, n);
    void *command = malloc(bytes);
    assert(bytes > 0);
    if (command != NULL) {
        command_encode(type, ops, n, clock_wall_ms(), command);
    }
    return write_own(replica, command, bytes);
}

static void end_propose(struct replica *replica, uint64_t lease)
{
    unsigned char id[COMMAND_ID_BYTES];
    command_id_encode(lease, id);
    struct command_op op = {.type = COMMAND_OP_DELETE, .key = id, .key_len = sizeof(id)};
    command_propose(replica, COMMAND_LEASE_END, &op, 1);
}

/* Counts the replica's own commands of one type that wait for the pacer. Passes each to `visit`,
 * unless that is NULL. */
static size_t paced_visit(struct replica *replica, enum command_type type,
                          void (*visit)(struct replica *, const struct replica_operation *))
{
    size_t n = 0;
    for (size_t list = 0; list < PACER_LISTS; list++) {
        for (const struct replica_operation *write = replica->pacer->lists[list].first;
             write != NULL; write = queue_next(write)) {
            if (!operation_is_own(write) || *(const unsigned char *)write->command != type) {
                continue;
            }
            n++;
            if (visit != NULL) {
                visit(replica, write);
            }
        }
    }
    return n;
}

/* A COMMAND_LEASE_LEFT being built, with the remaining times of several leases. */
struct notes {
    size_t n;
    struct command_op ops[COMMAND_OPS_MAX];
    unsigned char ids[COMMAND_OPS_MAX][COMMAND_ID_BYTES];
};

static void note_add(struct notes *notes, struct leases_entry *entry, uint64_t left_ms)
{
    size_t i = notes->n++;
    entry->noted_ms = left_ms;
    command_id_encode(entry->id, notes->ids[i]);
    notes->ops[i] = (struct command_op){.type = COMMAND_OP_PUT,
                                        .key = notes->ids[i],
                                        .key_len = COMMAND_ID_BYTES,
                                        .flags = left_ms};
}

/* ---- Loading and expiring leases ---- */

/* Returns the deadline of a lease that is to last `ms` from now. leases.clock_ms may lag by
 * one turn, so that is added. */
static uint64_t deadline_after(const struct replica *replica, uint64_t ms)
{
    return replica->leases->clock_ms + TURN_MS_MAX + ms;
}

static int entry_load(void *context, const struct state_lease *lease)
{
    struct replica *replica = context;
    return entry_add(
        replica->leases,
        &(struct leases_entry){.id = lease->id,
                               .ttl_ms = lease->ttl_ms,
                               .ends_ms = deadline_after(
                                   replica, lease->left_ms + replica->options.election_timeout_ms),
                               .noted_ms = lease->left_ms,
                               .ending = lease->left_ms == STATE_LEASE_ENDS,
                               .has_ended = lease->left_ms == STATE_LEASE_ENDS});
}

/* Loads the leases from the state into the table, once this node leads and has applied the entries
 * of earlier leaders. Returns whether the table is loaded. */
static bool load_leases(struct replica *replica)
{
    struct leases *leases = replica->leases;
    if (leases->entries != NULL || !leadership_is_established(replica)) {
        return leases->entries != NULL;
    }
    leases->is_reading = !state_leases_preload(replica->state, 0, 0);
    if (leases->is_reading) {
        return false;
    }
    leases->first_ms = UINT64_MAX;
    leases->note_ms = leases->clock_ms + NOTE_FIRST_MS;
    leases->expiring = 0;
    if (table_make(leases, CAPACITY_MIN) != 0 ||
        state_leases(replica->state, entry_load, replica) != 0) {
        leases_forget(replica, REPLICA_NO_MEMORY);
        return false;
    }
    return true;
}

/* Proposes the end of expired leases, and recomputes the earliest deadline. Together with the ends
 * that still wait for the pacer, these are at most ENDS_AT_ONCE. */
static void expire_leases(struct replica *replica)
{
    struct leases *leases = replica->leases;
    uint64_t now = leases->clock_ms;
    size_t n = paced_visit(replica, COMMAND_LEASE_END, leases_postponed);
    leases->first_ms = UINT64_MAX;
    for (size_t i = 0; i < leases->capacity; i++) {
        struct leases_entry *entry = &leases->entries[i];
        if (entry->id != 0 && entry->ends_ms <= now && n < ENDS_AT_ONCE) {
            n++;
            end_propose(replica, entry->id);
            entry->ending = true;
            entry->ends_ms = now + END_AGAIN_MS;
        }
        if (entry->id != 0 && entry->ends_ms < leases->first_ms) {
            leases->first_ms = entry->ends_ms;
        }
    }
}

/* Proposes a command that records the remaining times of long leases for the next leader. */
static void propose_remaining_times(struct replica *replica)
{
    struct leases *leases = replica->leases;
    uint64_t now = leases->clock_ms;
    struct notes *notes = malloc(sizeof(*notes));
    if (notes == NULL) {
        return;
    }
    notes->n = 0;
    for (size_t i = 0; i < leases->capacity && notes->n < COMMAND_OPS_MAX; i++) {
        struct leases_entry *entry = &leases->entries[i];
        /* Skip a lease with at most STATE_LEASE_ENDS ms left. The state machine reads such a
         * remaining time as "the lease is ending" or "has ended". */
        if (entry->ends_ms <= now + STATE_LEASE_ENDS) {
            continue;
        }
        uint64_t left_ms = entry->ends_ms - now;
        if (entry->ttl_ms > NOTED_TTL_MS && !entry->ending &&
            left_ms + NOTE_LESS_MS <= entry->noted_ms) {
            note_add(notes, entry, left_ms);
        }
    }
    /* If the command is full, the next turn continues with the remaining leases. */
    leases->note_ms = notes->n < COMMAND_OPS_MAX ? now + NOTE_EVERY_MS : now;
    if (notes->n > 0) {
        command_propose(replica, COMMAND_LEASE_LEFT, notes->ops, notes->n);
    }
    free(notes);
}

/* ---- Keys with their own TTL ---- */

struct expired {
    size_t n, used;
    struct command_op ops[COMMAND_OPS_MAX];
    /* Copies of the keys in `ops`. Keys that do not fit wait for a later turn. */
    unsigned char keys[COMMAND_OPS_MAX * TIERS_KEY_BYTES_MAX];
};

static int expired_add(void *context, const void *key, size_t key_len, uint64_t mod_revision,
                       uint64_t expires_ms)
{
    struct expired *expired = context;
    if (key_len > sizeof(expired->keys) - expired->used) {
        return 1;
    }
    unsigned char *copy = expired->keys + expired->used;
    memcpy(copy, key, key_len);
    expired->used += key_len;
    expired->ops[expired->n++] = (struct command_op){.type = COMMAND_OP_DELETE,
                                                     .key = copy,
                                                     .key_len = key_len,
                                                     .flags = mod_revision,
                                                     .expires_ms = expires_ms};
    return 0;
}

/* Proposes a COMMAND_EXPIRE for a batch of keys whose TTL has passed. Only one such command is in
 * flight at a time. */
static void keys_expire(struct replica *replica)
{
    struct leases *leases = replica->leases;
    if (!timekeeper_is_ready(replica)) {
        return;
    }
    uint64_t now_ms = timekeeper_now(replica).time_ms;
    if (replica->driver.applied < leases->expiring ||
        paced_visit(replica, COMMAND_EXPIRE, NULL) > 0 ||
        now_ms < state_expires_first_ms(replica->state)) {
        return;
    }
    leases->is_preloading = !state_expiring_preload(replica->state, &now_ms, COMMAND_OPS_MAX);
    if (leases->is_preloading) {
        return;
    }
    struct expired *expired = malloc(sizeof(*expired));
    if (expired == NULL) {
        return;
    }
    expired->n = expired->used = 0;
    int error = state_expiring(replica->state, now_ms, COMMAND_OPS_MAX, expired_add, expired);
    if (error >= 0 && expired->n > 0) {
        leases->expiring = command_propose(replica, COMMAND_EXPIRE, expired->ops, expired->n);
    }
    free(expired);
}

void leases_expire_named(struct replica *replica, const struct replica_operation *write)
{
    struct command_view command = command_view_of(write->command, write->command_bytes);
    if (command.type != COMMAND_TXN || !timekeeper_is_ready(replica)) {
        return;
    }
    struct command_op *ops = malloc(command.n_ops * sizeof(*ops));
    if (ops == NULL) {
        return;
    }
    const uint64_t now_ms = timekeeper_now(replica).time_ms;
    size_t n = 0;
    /* So few keys do not wait for the pacer. The others follow when the write is postponed again. */
    for (size_t i = 0; i < command.n_ops && n < DELETION_FEW_KEYS; i++) {
        struct command_op op;
        struct tiers_meta meta;
        command_view_next(&command, &op);
        const bool names_key =
            op.type == COMMAND_OP_GUARD || op.type == COMMAND_OP_DELETE || command_op_puts(&op);
        if (names_key &&
            tiers_lookup_meta(replica->tiers, TIERS_SPACE_USER, op.key, op.key_len, &meta) == 0 &&
            meta.expires_ms != 0 && meta.expires_ms <= now_ms) {
            ops[n++] = (struct command_op){.type = COMMAND_OP_DELETE,
                                           .key = op.key,
                                           .key_len = op.key_len,
                                           .flags = meta.mod_revision,
                                           .expires_ms = meta.expires_ms};
        }
    }
    if (n > 0) {
        command_propose(replica, COMMAND_EXPIRE, ops, n);
    }
    free(ops);
}

/* ---- Answering renewals of leases, and queries about them ---- */

/* Returns the lease's entry, or NULL if the lease is unknown or its end is applied. */
static struct leases_entry *find_live_entry(const struct leases *leases, uint64_t id)
{
    struct leases_entry *entry = entry_find(leases, id);
    return entry->id != 0 && !entry->has_ended ? entry : NULL;
}

bool leases_renew(struct replica *replica, uint64_t id)
{
    const struct leases *leases = replica->leases;
    struct leases_entry *entry = leases->entries != NULL ? find_live_entry(leases, id) : NULL;
    if (entry == NULL || entry->ending) {
        return false;
    }
    entry->ends_ms = deadline_after(replica, entry->ttl_ms);
    return true;
}

bool leases_last(const struct replica *replica, uint64_t id)
{
    return replica->leases->entries == NULL || entry_find(replica->leases, id)->id != 0;
}

/* Completes a lease operation. On success it carries the applied log index, which tells a node that
 * forwarded the request how far it must apply the log. */
static void lease_return(struct replica *replica, struct replica_operation *operation, int status)
{
    operation->index = status == 0 ? replica->driver.applied : 0;
    operation_return(replica, operation, status);
}

/* Gives a lease its full TTL again. If a shorter remaining time was logged, proposes the full TTL,
 * and delays the response until that command is applied. The renewal of an expired lease fails when
 * the end is applied. */
static void answer_renewal(struct replica *replica, struct replica_operation *operation)
{
    struct leases *leases = replica->leases;
    struct replica_lease *lease = operation->lease;
    struct leases_entry *entry = find_live_entry(leases, lease->id);
    if (entry == NULL) {
        lease_return(replica, operation, REPLICA_NO_LEASE);
        return;
    }
    if (!leases_renew(replica, lease->id)) {
        queue_push(&replica->queue, &leases->renewing, operation, OPERATION_WAITS_FOR_LEASES);
        return;
    }
    lease->ttl_ms = lease->left_ms = entry->ttl_ms;
    if (entry->noted_ms == entry->ttl_ms) {
        lease_return(replica, operation, 0);
        return;
    }
    queue_push(&replica->queue, &leases->renewing, operation, OPERATION_WAITS_FOR_LEASES);
    unsigned char id[COMMAND_ID_BYTES];
    command_id_encode(entry->id, id);
    struct command_op op = {
        .type = COMMAND_OP_PUT, .key = id, .key_len = sizeof(id), .flags = entry->ttl_ms};
    command_propose(replica, COMMAND_LEASE_LEFT, &op, 1);
}

/* Completes the waiting renewals of the lease `id` with `status`. An id of 0 selects all leases. */
static void renewals_return(struct replica *replica, uint64_t id, int status)
{
    struct replica_queue *renewing = &replica->leases->renewing;
    for (size_t n = renewing->n; n > 0; n--) {
        struct replica_operation *operation = queue_pop(&replica->queue, renewing);
        if (id == 0 || operation->lease->id == id) {
            lease_return(replica, operation, status);
        } else {
            queue_push(&replica->queue, renewing, operation, OPERATION_WAITS_FOR_LEASES);
        }
    }
}

static int key_add(void *context, const void *key, size_t key_len)
{
    struct replica_lease *lease = context;
    if (lease->n_keys == REPLICA_LEASE_KEYS_MAX) {
        lease->more_keys = true;
        return 1;
    }
    if (!array_resize(&lease->keys, lease->n_keys + 1)) {
        return TIERS_NO_MEMORY;
    }
    void *copy = malloc(key_len);
    if (copy == NULL) {
        return TIERS_NO_MEMORY;
    }
    memcpy(copy, key, key_len);
    lease->keys[lease->n_keys++] = (struct tiers_key){.bytes = copy, .len = key_len};
    return 0;
}

static int text_copy(void *context, const struct state_lease *found)
{
    struct replica_lease *lease = context;
    lease->text = malloc(found->text_len + 1);
    if (lease->text == NULL) {
        return TIERS_NO_MEMORY;
    }
    memcpy(lease->text, found->text, found->text_len);
    lease->text[found->text_len] = '\0';
    lease->text_len = found->text_len;
    return 0;
}

/* Translates the result of reading a lease into an operation's status. A positive result only means
 * that the list of keys was cut short. */
static int status_of_read(int error)
{
    if (error >= 0) {
        return 0;
    }
    switch (error) {
    case TIERS_NO_MEMORY:
        return REPLICA_NO_MEMORY;
    case TIERS_CORRUPT:
        return REPLICA_DAMAGED;
    case TIERS_BUSY:
        return REPLICA_BUSY;
    case TIERS_IO:
    case TIERS_ACCESS:
        return REPLICA_COLD_DISK;
    default:
        return REPLICA_STOPPED;
    }
}

/* Answers a REPLICA_LEASE_GET with the lease's TTL, remaining time, text and keys. */
static void answer_get(struct replica *replica, struct replica_operation *operation)
{
    struct replica_lease *lease = operation->lease;
    const struct leases_entry *entry = find_live_entry(replica->leases, lease->id);
    if (entry == NULL) {
        lease_return(replica, operation, REPLICA_NO_LEASE);
        return;
    }
    uint64_t now = replica->leases->clock_ms;
    uint64_t left_ms = !entry->ending && entry->ends_ms > now ? entry->ends_ms - now : 0;
    lease->ttl_ms = entry->ttl_ms;
    lease->left_ms = left_ms < entry->ttl_ms ? left_ms : entry->ttl_ms;
    int error = state_lease_find(replica->state, lease->id, text_copy, lease);
    if (error == 0) {
        error = state_lease_keys(replica->state, lease->id, key_add, lease);
    }
    lease_return(replica, operation, status_of_read(error));
}

/* Answers the queued lease operations in order, until one has to wait for the SSD. */
static void questions_answer(struct replica *replica)
{
    struct leases *leases = replica->leases;
    while (leases->questions.n > 0 && leases->entries != NULL) {
        const bool renews = leases->questions.first->type == REPLICA_LEASE_RENEW;
        const uint64_t id = leases->questions.first->lease->id;
        leases->is_reading = !renews && find_live_entry(leases, id) != NULL &&
                             !state_leases_preload(replica->state, id, REPLICA_LEASE_KEYS_MAX + 1);
        if (leases->is_reading) {
            return;
        }
        struct replica_operation *operation = queue_pop(&replica->queue, &leases->questions);
        if (renews) {
            answer_renewal(replica, operation);
        } else {
            answer_get(replica, operation);
        }
    }
}

/* Answers a lease operation, or queues it until its data is in memory. A renewal needs only the
 * hash table, so it bypasses the queue once the table is loaded. */
static void question_answer(struct replica *replica, struct replica_operation *operation)
{
    struct leases *leases = replica->leases;
    if (operation->type == REPLICA_LEASE_RENEW && leases->entries != NULL) {
        answer_renewal(replica, operation);
        return;
    }
    queue_push(&replica->queue, &leases->questions, operation, OPERATION_WAITS_FOR_LEASES);
    questions_answer(replica);
}

static void question_confirmed(void *owner, int status, raft_index)
{
    struct replica_operation *operation = owner;
    struct replica *replica = operation->replica_;
    if (status == 0 && (load_leases(replica) || replica->leases->is_reading)) {
        question_answer(replica, operation);
    } else {
        operation_return(replica, operation, replica_not_leader_status(replica));
    }
}

/* Starts a renewal of a lease, or a query about one. Before the answer, a majority must confirm
 * that this node still leads, because another leader may have granted or revoked the lease. If the
 * lease is not found, the operation also waits until the committed entries are applied. */
void leases_take(struct replica *replica, struct replica_operation *operation)
{
    const uint64_t id = operation->lease->id;
    const bool lasts = load_leases(replica) && find_live_entry(replica->leases, id) != NULL;
    if (operation->type == REPLICA_LEASE_RENEW) {
        /* Renew at once, so that the lease does not expire during the wait for the majority. */
        (void)leases_renew(replica, id);
    }
    operation->replica_ = replica;
    int rv;
    if (lasts) {
        rv = driver_confirm(&replica->driver, question_confirmed, operation);
    } else {
        rv = driver_read(&replica->driver, question_confirmed, operation);
    }
    if (rv != 0) {
        operation_return(replica, operation,
                         rv == RAFT_NOMEM ? REPLICA_NO_MEMORY : replica_not_leader_status(replica));
    }
}

/* ---- Hooks for the Raft loop and the state machine ---- */

void leases_changed(struct replica *replica, const struct state_lease *lease)
{
    struct leases *leases = replica->leases;
    if (leases->entries == NULL) {
        return;
    }
    struct leases_entry *entry = entry_find(leases, lease->id);
    if (lease->left_ms == 0) {
        if (entry->id != 0) {
            entry_remove(leases, entry);
        }
        renewals_return(replica, lease->id, REPLICA_NO_LEASE);
    } else if (lease->left_ms == STATE_LEASE_ENDS) {
        if (entry->id != 0) {
            entry->ending = entry->has_ended = true;
            entry->ends_ms = leases->first_ms = leases->clock_ms;
        }
        renewals_return(replica, lease->id, REPLICA_NO_LEASE);
    } else if (entry->id == 0) {
        struct leases_entry added = {.id = lease->id,
                                     .ttl_ms = lease->ttl_ms,
                                     .ends_ms = deadline_after(replica, lease->ttl_ms),
                                     .noted_ms = lease->ttl_ms};
        if (entry_add(leases, &added) != 0) {
            /* If memory runs out, drop the table. The next turn loads all leases again. */
            leases_forget(replica, REPLICA_NO_MEMORY);
        }
    } else if (lease->left_ms == entry->ttl_ms && !entry->ending) {
        entry->noted_ms = entry->ttl_ms;
        renewals_return(replica, lease->id, 0);
    }
}

/* Returns the slot of the lease that the write ends, which is free if the lease is gone. Returns
 * NULL for any other write, and if no timers are loaded. */
static struct leases_entry *entry_ended_by(const struct leases *leases,
                                           const struct replica_operation *write)
{
    struct command_view command;
    struct command_op op = {0};
    if (leases->entries == NULL ||
        command_decode(write->command, write->command_bytes, &command) != 0 ||
        command.type != COMMAND_LEASE_END) {
        return NULL;
    }
    for (size_t i = 0; i < command.n_ops; i++) {
        /* The last operation of the command names the lease. */
        command_view_next(&command, &op);
    }
    return entry_find(leases, command_id_decode(op.key));
}

void leases_postponed(struct replica *replica, const struct replica_operation *write)
{
    struct leases_entry *entry = entry_ended_by(replica->leases, write);
    if (entry != NULL && entry->ending) {
        entry->ends_ms = replica->leases->clock_ms + END_AGAIN_MS;
    }
}

bool leases_end_is_outdated(const struct replica *replica, const struct replica_operation *write)
{
    if (!operation_is_own(write) || *(const unsigned char *)write->command != COMMAND_LEASE_END) {
        return false;
    }
    const struct leases_entry *entry = entry_ended_by(replica->leases, write);
    return entry == NULL || !entry->ending;
}

void leases_forget(struct replica *replica, int status)
{
    struct leases *leases = replica->leases;
    free(leases->entries);
    leases->entries = NULL;
    leases->n = leases->capacity = 0;
    leases->is_preloading = leases->is_reading = false;
    while (leases->questions.n > 0) {
        lease_return(replica, queue_pop(&replica->queue, &leases->questions), status);
    }
    renewals_return(replica, 0, status);
}

void leases_turn(struct replica *replica)
{
    struct leases *leases = replica->leases;
    uint64_t now = replica_now_ms(replica);
    uint64_t since_ms = now - leases->turned_ms;
    leases->turned_ms = now;
    if (!state_import(replica->state)->is_running) {
        /* Stop the leases' clock while an import from another store runs. During the import,
         * clients still renew their leases at that other store. */
        leases->clock_ms += since_ms < TURN_MS_MAX ? since_ms : TURN_MS_MAX;
    }
    if (!load_leases(replica)) {
        return;
    }
    questions_answer(replica);
    if (leases->clock_ms >= leases->first_ms) {
        expire_leases(replica);
    }
    if (leases->clock_ms >= leases->note_ms) {
        propose_remaining_times(replica);
    }
    keys_expire(replica);
}
