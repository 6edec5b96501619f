/* Applies committed log entries to the engine. Runs only on the Raft loop. state_private.h
 * explains the terms.
 *
 * For each entry:
 *
 * 1. Decompress and validate the whole entry, so that a damaged entry changes nothing.
 * 2. Begin a *group* in the engine: a set of changes that become durable together.
 * 3. Apply each command. A command that repeats a request id gets the saved result instead.
 * 4. End the group, report the entry's effects, and publish the catalog of services.
 *
 * An error in step 3 is fatal. The group then stays open, and an open group never becomes durable.
 *
 * The result depends only on the state and the entry: not on a clock, on random numbers, or on the
 * tier of a key. A command that changes nothing takes no revision. The exception is cluster version
 * 0, where every write takes a revision, because nodes of release 0.1 apply the same entries.
 */
#include "base/cluster_version_table.h"
#include "state/command/request.h"
#include "state/grants/stamp.h"
#include "state/machine/dictionary_row.h"
#include "state/machine/erasure_rows.h"
#include "state/machine/lease.h"
#include "state/machine/outdated_leases.h"
#include "state/machine/state_private.h"
#include "state/machine/txn.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* Number of revisions that a reset skips if its command does not name the last revision to skip.
 * The commands of release 0.2 never name it. */
#define RESET_BUMP 1000000

/* ---- Applying one command ---- */

/* Prefetches the keys of the command's next operations. `i` is the index of the first of them. */
static void prefetch_ops(const struct state *state, struct command_view command, size_t i)
{
    struct tiers_key keys[TIERS_PREFETCH_MAX];
    size_t n = 0;
    for (; n < TIERS_PREFETCH_MAX && i + n < command.n_ops; n++) {
        struct command_op op;
        command_view_next(&command, &op);
        keys[n] = (struct tiers_key){.bytes = op.key, .len = op.key_len};
    }
    tiers_prefetch(state->store.tiers, TIERS_SPACE_USER, keys, n);
}

/* Prefetches one key for each small write among the entry's next commands. `i` is the index of the
 * first of these commands. */
static void prefetch_commands(const struct state *state, struct command_entry_view entry, size_t i)
{
    struct tiers_key keys[TIERS_PREFETCH_MAX];
    size_t n = 0;
    for (size_t end = i + TIERS_PREFETCH_MAX; i < entry.count && i < end; i++) {
        struct command_view command;
        command_entry_view_next(&entry, &command);
        if ((command.type != COMMAND_WRITE && command.type != COMMAND_TXN) || command.n_ops > 4) {
            continue;
        }
        const struct command_op op = command_last_op(command);
        keys[n++] = (struct tiers_key){.bytes = op.key, .len = op.key_len};
    }
    tiers_prefetch(state->store.tiers, TIERS_SPACE_USER, keys, n);
}

static int apply_write(struct state *state, struct command_view *command)
{
    struct store *store = &state->store;
    if (state->cluster_version < CLUSTER_VERSION_OF_IDLE_WRITES) {
        (void)store_revision(store);
    }
    for (size_t i = 0; i < command->n_ops; i++) {
        struct command_op op;
        if (command->n_ops > 1 && i % TIERS_PREFETCH_MAX == 0) {
            prefetch_ops(state, *command, i);
        }
        command_view_next(command, &op);
        int error;
        if (op.type == COMMAND_OP_PUT) {
            error = txn_put(store, &op);
        } else {
            error = store_discard(store, op.key, op.key_len);
        }
        if (error != 0) {
            return error;
        }
    }
    return 0;
}

/* Applies LEASE_SET, LEASE_LEFT or LEASE_END. */
static int apply_lease(struct state *state, struct command_view command, int *ret_status)
{
    struct state_lease lease = {0};
    int error = 0;
    for (struct command_op op; error == 0 && command_view_take(&command, &op);) {
        if (op.type == COMMAND_OP_REQUEST) {
            continue;
        }
        if (command.type == COMMAND_LEASE_SET) {
            error = lease_set(&state->store, &op, &lease, ret_status);
        } else if (command.type == COMMAND_LEASE_LEFT) {
            error = lease_left(&state->store, &op, &lease, ret_status);
        } else {
            error = lease_end(&state->store, command_id_decode(op.key), &lease, ret_status);
        }
        if (error != 0) {
            return error;
        }
        error = catalog_rows_lease_changed(&state->names, &lease, *ret_status);
    }
    return error;
}

/* Executes a command that apply_once has found not to be a repetition. */
static int apply_new(struct state *state, const struct command_view *command,
                     struct state_result *ret_result)
{
    if (command->type == COMMAND_TXN) {
        return txn_apply(&state->store, *command, ret_result);
    }
    if (command->type == COMMAND_ERASE) {
        ret_result->present = ++state->erasures;
        return erasure_rows_add(&state->store, state->erasures, state->cluster_version, *command,
                                &state->hooks);
    }
    if (command->type != COMMAND_LEASE_SET && store_entry_is_full(&state->store)) {
        ret_result->status = STATE_POSTPONED;
        return 0;
    }
    switch (command->type) {
    case COMMAND_CATALOG:
        return catalog_rows_apply(&state->names, *command, ret_result);
    case COMMAND_RULE:
        return rule_rows_apply(&state->rules, *command, state->cluster_version, ret_result);
    case COMMAND_GRANT:
        return access_apply(&state->access, *command, state->cluster_version, ret_result);
    default:
        return apply_lease(state, *command, &ret_result->status);
    }
}

/* Adds details to a successful result before it is saved, so that a client's retry can get the same
 * response: whether the command changed anything, and the stamp of changed users or roles. An
 * erasure and a rule keep the number that they have put into `present`. */
static void marks_add(const struct state *state, enum command_type type,
                      struct state_result *result)
{
    result->marks = COMMAND_KEPT | (state->store.taken ? COMMAND_CHANGED : 0);
    if (type == COMMAND_GRANT) {
        result->grants_stamp = grants_stamp_encode(grants_stamp_of(state->access.grants));
    } else if (type != COMMAND_ERASE && type != COMMAND_RULE) {
        result->present = 0;
    }
}

/* Applies a command that may carry a request id. If the id is known, returns the saved result.
 * Otherwise executes the command, and saves its result under the id. */
static int apply_once(struct state *state, const struct command_view *command,
                      struct state_result *ret_result)
{
    assert(!state->store.taken);
    const struct command_op first = command_first_op(*command);
    const bool has_id = first.type == COMMAND_OP_REQUEST;
    if (has_id) {
        bool is_new = true;
        const int error = deduplication_check(&state->deduplication, &state->store, state->index,
                                              command, ret_result, &is_new);
        if (error != 0 || !is_new) {
            state->is_repeated = true;
            return error;
        }
    }
    const int error = apply_new(state, command, ret_result);
    ret_result->revision = state->store.revision;
    if (error != 0 || !has_id || ret_result->status == STATE_POSTPONED) {
        return error;
    }
    if (ret_result->status == 0 && first.flags == 0 && state->deduplication.is_strict) {
        marks_add(state, command->type, ret_result);
    }
    return deduplication_save(&state->deduplication, state->index, command, ret_result);
}

/* Skips revisions at a reset of the cluster. The reset loses writes that only the other members
 * had, but clients may know their revisions. If those revisions were reused, a watch could miss
 * changes, and an old ETag could match. */
static void reset_bump_revision(struct state *state)
{
    const bool bumps = state->cluster_version >= CLUSTER_VERSION_OF_RESET_BUMP;
    const uint64_t fixed = bumps ? state->store.revision + RESET_BUMP : 0;
    tiers_revision_skip(state->store.tiers, state->skipped_last != 0 ? state->skipped_last : fixed);
    state->effects.changes_lost = true;
}

static int cluster_change(void *context, const char *key, const void *value, size_t bytes)
{
    struct state *state = context;
    struct store *store = &state->store;
    state->members_changed = true;
    /* Count each changed row as a new command, so that it takes its own revision. */
    store_command(store);
    (void)store_revision(store);
    int error;
    if (value != NULL) {
        error = store_row_put(store, key, strlen(key), value, bytes);
    } else {
        error = store_row_delete(store, key, strlen(key));
    }
    if (strcmp(key, CLUSTER_KEY_BEFORE) == 0) {
        reset_bump_revision(state);
    } else if (strcmp(key, CLUSTER_KEY) == 0) {
        catalog_registry_forget(state->names.registry, store->revision);
    }
    return error;
}

/* Ends the leases of the old cluster, and with them its locks. A command can end only a limited
 * number of keys. Further leases are marked as ending, and the leader finishes them. */
static int reset_end_leases(struct state *state)
{
    struct store_keys ids = {0};
    int error = outdated_leases_find(&state->store, &ids);
    for (struct tiers_key key = {0}; error == 0 && store_keys_next(&ids, &key);) {
        struct state_lease lease;
        int status;
        const uint64_t id = command_id_decode(key.bytes);
        error = lease_end(&state->store, id, &lease, &status);
        if (error == 0) {
            error = catalog_rows_lease_changed(&state->names, &lease, status);
        }
    }
    store_keys_free(&ids);
    return error;
}

/* Applies a command that changes the members or the cluster's id. A reset also ends the leases and
 * the session tokens of the old cluster, which may have ended them in writes that are lost. */
static int apply_cluster(struct state *state, const struct command_view *command, int *ret_status)
{
    const uint64_t id_before = state->cluster.id;
    state->skipped_last = command_first_op(*command).flags;
    state->cluster.members_max = state_members_max(state);
    int error = cluster_apply(&state->cluster, command, cluster_change, state, ret_status);
    if (error == 0) {
        error = catalog_rows_members_changed(&state->names, &state->cluster.members);
    }
    state_sole_member_update(state);
    if (error != 0 || command->type != COMMAND_CLUSTER_RESET || state->cluster.id == id_before ||
        state->cluster_version < CLUSTER_VERSION_OF_NEW_BEGINNING) {
        return error;
    }
    error = reset_end_leases(state);
    if (error != 0) {
        return error;
    }
    return access_sessions_end(&state->access, state->cluster.id);
}

static int apply_cluster_version(struct state *state, const struct command_view *command)
{
    const struct command_op op = command_first_op(*command);
    uint64_t cluster_version = command_id_decode(op.key);
    if (cluster_version <= state->cluster_version) {
        return 0;
    }
    if (cluster_version > CLUSTER_VERSION_NOW) {
        return TIERS_VERSION;
    }
    state->cluster_version = cluster_version;
    state_features_enable(state);
    state->members_changed = true;
    return store_row_put(&state->store, STATE_CLUSTER_VERSION_KEY,
                         strlen(STATE_CLUSTER_VERSION_KEY), op.key, op.key_len);
}

static int compacted_set(struct state *state, uint64_t revision)
{
    unsigned char value[COMMAND_ID_BYTES];
    command_id_encode(revision, value);
    state->compacted = revision;
    state_compacted_report(state);
    return store_row_put(&state->store, STATE_COMPACTED_KEY, strlen(STATE_COMPACTED_KEY), value,
                         sizeof(value));
}

static int apply_compact(struct state *state, const struct command_view *command, int *ret_status)
{
    uint64_t revision = command_id_decode(command_first_op(*command).key);
    if (revision <= state->compacted || revision > state->store.revision) {
        *ret_status = STATE_REFUSED;
        return 0;
    }
    return compacted_set(state, revision);
}

/* Applies one step of an import from another store. Marks all revisions below import->floor as
 * compacted, that is, no longer readable. Otherwise etcd clients that know revisions of the other
 * store could get this cluster's unrelated changes for them.
 *
 * Setting changes_lost tells watchers that the list of changes is incomplete. They then query the
 * history of earlier versions, and learn of the compaction.
 */
static int apply_import(struct state *state, const struct command_view *command,
                        struct state_result *ret_result)
{
    const struct state_import *import = &state->import;
    const bool was_running = import->is_running;
    const int error =
        import_apply(&state->import, &state->copies, &state->store, *command, ret_result);
    state->import_changed = import->is_running != was_running;
    state->effects.is_muted = import->is_running;
    state->effects.changes_lost |= state->store.taken;
    if (error != 0) {
        return error;
    }
    if (import->floor > state->compacted) {
        return compacted_set(state, import->floor);
    }
    return 0;
}

static bool writes_keys(enum command_type type)
{
    return type == COMMAND_WRITE || type == COMMAND_TXN || type == COMMAND_ERASE;
}

/* Returns the enum state_status with which a command of this type is refused without being tried,
 * or 0.
 *
 * Earlier versions of keys are not recorded during an import from another store. This recording can
 * pause or resume only between log entries. So after a command that begins or ends an import, the
 * entry's remaining changes of keys are postponed to a later entry.
 */
static int command_refusal(const struct state *state, enum command_type type)
{
    if ((type > COMMAND_CLUSTER_VERSION && state->cluster_version < CLUSTER_VERSION_OF_TXN) ||
        (type == COMMAND_ERASE && state->cluster_version < CLUSTER_VERSION_OF_ERASE) ||
        (type == COMMAND_IMPORT && state->cluster_version < CLUSTER_VERSION_OF_IMPORT) ||
        (type == COMMAND_DICTIONARY && state->cluster_version < CLUSTER_VERSION_OF_FRAMES) ||
        (type == COMMAND_RULE && state->cluster_version < CLUSTER_VERSION_OF_RULES)) {
        return STATE_TOO_EARLY;
    }
    if (state->import_changed &&
        (writes_keys(type) || type == COMMAND_IMPORT || type == COMMAND_LEASE_END)) {
        return STATE_POSTPONED;
    }
    return state->import.is_running && (writes_keys(type) || type == COMMAND_COMPACT)
               ? STATE_IMPORTING
               : 0;
}

/* A correction of the time of day up to this size does not count as a step. */
#define CLOCK_STEP_MS 1000

static int apply_clock(struct state *state, const struct command_view *command)
{
    const struct command_op op = command_first_op(*command);
    const struct state_clock *last = &state->store.clock;
    struct state_clock clock = {.time_ms = op.flags,
                                .unix_ahead_ms = (int64_t)(command->time_ms - op.flags),
                                .machine = command_id_decode(op.key),
                                .machine_ms = op.expires_ms,
                                .stepped_ms = last->stepped_ms};
    const int64_t step_ms =
        (int64_t)((uint64_t)clock.unix_ahead_ms - (uint64_t)last->unix_ahead_ms);
    if (state->cluster_version >= CLUSTER_VERSION_OF_CLOCK_STEPS && last->time_ms != 0 &&
        (step_ms > CLOCK_STEP_MS || step_ms < -CLOCK_STEP_MS)) {
        clock.stepped_ms = clock.time_ms;
    }
    return store_clock_put(&state->store, &clock);
}

static int apply_command(struct state *state, struct command_view *command,
                         struct state_result *ret_result)
{
    *ret_result = (struct state_result){0};
    state->is_repeated = false;
    store_command(&state->store);
    state->store.time_ms = store_time(&state->store, command->time_ms);
    ret_result->status = command_refusal(state, command->type);
    if (ret_result->status != 0) {
        ret_result->revision = state->store.revision;
        return 0;
    }
    int error = 0;
    switch (command->type) {
    case COMMAND_WRITE:
        error = apply_write(state, command);
        break;
    case COMMAND_ERASE:
    case COMMAND_GRANT:
    case COMMAND_RULE:
    case COMMAND_CATALOG:
    case COMMAND_LEASE_SET:
    case COMMAND_LEASE_END:
    case COMMAND_TXN:
        /* Return directly, because a repeated command keeps the revision of its saved result. */
        return apply_once(state, command, ret_result);
    case COMMAND_LEASE_LEFT:
        error = apply_lease(state, *command, &ret_result->status);
        break;
    case COMMAND_EXPIRE:
        error = lease_expire(&state->store, command);
        break;
    case COMMAND_COMPACT:
        error = apply_compact(state, command, &ret_result->status);
        break;
    case COMMAND_IMPORT:
        error = apply_import(state, command, ret_result);
        break;
    case COMMAND_CLOCK:
        error = apply_clock(state, command);
        break;
    case COMMAND_DICTIONARY:
        error = dictionary_row_set(&state->store, command, &ret_result->status);
        break;
    case COMMAND_CLUSTER_VERSION:
        error = apply_cluster_version(state, command);
        break;
    case COMMAND_MEMBER_SET:
    case COMMAND_MEMBER_REMOVE:
    case COMMAND_CLUSTER_INIT:
    case COMMAND_CLUSTER_RESET:
        error = apply_cluster(state, command, &ret_result->status);
        break;
    }
    ret_result->revision = state->store.revision;
    return error;
}

/* ---- Applying whole log entries ---- */

/* Checks the members' JSON texts, which the codec does not read. */
static int check_members(struct command_entry_view entry)
{
    for (struct command_view command; command_entry_view_take(&entry, &command);) {
        if (command.type != COMMAND_MEMBER_SET) {
            continue;
        }
        const struct command_op op = command_first_op(command);
        struct command_member member;
        int error =
            command_member_decode(command_id_decode(op.key), op.value, op.value_len, &member);
        if (error != 0) {
            return error;
        }
    }
    return 0;
}

static void group_end(struct state *state, uint64_t index)
{
    tiers_apply_end(state->store.tiers);
    if (index == state->preloaded && preload_run(&state->preloads[STATE_PRELOAD_ENTRIES])) {
        preload_clear(&state->preloads[STATE_PRELOAD_ENTRIES]);
    }
}

/* Applies all commands of a log entry. The caller has called tiers_apply_begin(), so their changes
 * become durable together. */
static int apply_commands(struct state *state, struct command_entry_view view,
                          struct state_result *results, size_t n_results)
{
    int error = 0;
    for (size_t i = 0; i < view.count && error == 0; i++) {
        struct command_view command;
        if (view.count > 1 && i % TIERS_PREFETCH_MAX == 0) {
            prefetch_commands(state, view, i);
        }
        command_entry_view_next(&view, &command);
        effects_command(&state->effects, i, command.type,
                        store_time(&state->store, command.time_ms));
        const struct command_view whole = command;
        struct state_result result;
        error = apply_command(state, &command, &result);
        if (state->hooks.carried_out != NULL && error == 0 && result.status == 0 &&
            !state->is_repeated) {
            state->hooks.carried_out(state->hooks.context, state->index, (uint32_t)i, &whole,
                                     result.revision);
        }
        /* A postponed command is proposed again, so it must not have taken a revision. */
        assert(error != 0 || result.status != STATE_POSTPONED || !state->store.taken);
        effects_order(&state->effects);
        if (state->store.n_deleted > 1) {
            state->tombstone_bytes += state->store.tombstone_bytes;
        }
        if (error == 0 && results != NULL && i < n_results) {
            results[i] = result;
        } else {
            free(result.counts);
        }
    }
    if (error != 0) {
        return error;
    }
    return deduplication_end(&state->deduplication, &state->store, state->index);
}

int state_apply_entry(struct state *state, uint64_t index, const void *entry, size_t bytes,
                      struct state_result *results, size_t n_results,
                      struct state_effects *ret_effects)
{
    assert(!state->is_applying);
    struct command_entry_view view = state->decoded;
    const bool is_decoded =
        entry != NULL && entry == state->decoded_entry && index == state->preloaded;
    if (!is_decoded) {
        const int error = state_entry_decode(state, entry, bytes, &view);
        if (error != 0) {
            return error;
        }
    }
    int error = check_members(view);
    if (error != 0) {
        return error;
    }

    state->members_changed = state->import_changed = false;
    state->index = index;
    state->tombstone_bytes = 0;
    store_entry(&state->store);
    catalog_rows_begin(&state->names, index);
    effects_begin(&state->effects, view);
    state->effects.is_muted = state->effects.changes_lost = state->import.is_running;
    if (state->effects.needed && state->hooks.outcome_due != NULL) {
        state->hooks.outcome_due(state->hooks.context, index);
    }
    tiers_apply_begin(state->store.tiers, index);
    state->is_applying = true;
    error = apply_commands(state, view, results, n_results);
    state->is_applying = false;
    if (error != 0) {
        return error;
    }
    group_end(state, index);
    state->effects.changes_lost |= state->store.entry_is_doubtful;
    effects_end(&state->effects, state->store.revision, ret_effects);
    ret_effects->tombstone_bytes = state->tombstone_bytes;
    ret_effects->members_changed = state->members_changed;
    ret_effects->import_changed = state->import_changed;
    ret_effects->is_unknown = state->store.entry_is_doubtful;
    return catalog_rows_publish(&state->names);
}

void state_effects_release(struct state *state)
{
    assert(!state->is_applying);
    effects_release(&state->effects);
}

int state_apply_empty(struct state *state, uint64_t index)
{
    assert(!state->is_applying);
    tiers_apply_begin(state->store.tiers, index);
    group_end(state, index);
    return 0;
}
