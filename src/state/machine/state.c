/* Opens the state machine, and answers questions about it between log entries. Opening loads the
 * parts of the state that are kept in memory: members, users, rules and services. apply.c changes
 * them. state_private.h explains the terms.
 */
#include "state/machine/state.h"

#include "base/cluster_version_table.h"
#include "state/machine/dictionary_row.h"
#include "state/machine/erasure_rows.h"
#include "state/machine/lease.h"
#include "state/machine/reconcile.h"
#include "state/machine/state_private.h"
#include "tiers/frames.h"
#include "tiers/repair.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* ---- Open and close ---- */

/* Scan callback at start-up: loads one of the cluster's own rows, whose keys begin with a
 * lower-case letter. */
static int row_load(void *context, const struct tiers_row *row)
{
    struct state *state = context;
    bool is_cluster_version = store_row_is(row, STATE_CLUSTER_VERSION_KEY);
    if (is_cluster_version || store_row_is(row, STATE_COMPACTED_KEY)) {
        if (row->value_len != COMMAND_ID_BYTES || row->value == NULL) {
            return TIERS_CORRUPT;
        }
        uint64_t number = command_id_decode(row->value);
        *(is_cluster_version ? &state->cluster_version : &state->compacted) = number;
        return is_cluster_version && number > CLUSTER_VERSION_NOW ? TIERS_VERSION : 0;
    }
    if (store_row_is(row, RECONCILE_SALVAGED_KEY)) {
        state->salvaged =
            row->value_len == COMMAND_ID_BYTES ? command_id_decode(row->value) : UINT64_MAX;
        return 0;
    }
    if (store_row_is(row, IMPORT_KEY)) {
        return import_load(&state->import, row);
    }
    if (store_row_is(row, FINISHED_COPIES_KEY)) {
        return finished_copies_load(&state->copies, row);
    }
    if (store_row_is(row, DICTIONARY_ROW_KEY)) {
        return dictionary_row_load(&state->store, row);
    }
    if (store_load(&state->store, row)) {
        return 0;
    }
    return cluster_load(&state->cluster, row->key, row->key_len, row->value, row->value_len);
}

void state_features_enable(struct state *state)
{
    state->store.has_limits = state->cluster_version >= CLUSTER_VERSION_OF_LIMITS;
    state->store.ends_are_final = state->cluster_version >= CLUSTER_VERSION_OF_FINAL_ENDS;
    state->store.keeps_format_flags = state->cluster_version >= CLUSTER_VERSION_OF_FORMAT_FLAGS;
    state->store.limits_dns = state->cluster_version >= CLUSTER_VERSION_OF_DNS_LIMIT;
    state->store.renews_outputs = state->cluster_version >= CLUSTER_VERSION_OF_CHECK_NOTES;
    state->deduplication.is_strict = state->cluster_version >= CLUSTER_VERSION_OF_STRICT_IDS;
    state->effects.with_expiry = state->cluster_version >= CLUSTER_VERSION_OF_KEEP_EXPIRY;
    if (state->cluster_version >= CLUSTER_VERSION_OF_FRAMES) {
        tiers_shared_use(state->store.tiers, state->store.dictionary);
    }
}

void state_sole_member_update(struct state *state)
{
    state->store.is_only_state = state->cluster.members.n == 1;
    tiers_index_allow_overwrites(state->store.tiers, state->store.is_only_state);
}

static void erasure_count(void *context, const struct state_erasure *erasure)
{
    ((struct state *)context)->erasures = erasure->serial;
}

/* Loads the parts of the state that are kept in memory. If a salvage has dropped unreadable rows,
 * first makes the remaining rows consistent. `index` is the log index of the last applied entry. */
static int load_state(struct state *state, uint64_t index)
{
    int error = TIERS_NO_MEMORY;
    if (state->decompressor != NULL) {
        error =
            tiers_scan(state->store.tiers, TIERS_SPACE_SYSTEM, "a", 1, NULL, 0, row_load, state);
    }
    state_features_enable(state);
    state_sole_member_update(state);
    if (error != 0) {
        return error;
    }
    if (state->salvaged == UINT64_MAX) {
        state->salvaged = index;
        error = reconcile_run(&state->store, index);
        if (error != 0) {
            return error;
        }
    }
    for (size_t i = 0; i < STATE_PRELOADS; i++) {
        error = preload_open(&state->preloads[i], &state->store);
        if (error != 0) {
            return error;
        }
    }
    error = deduplication_load(&state->deduplication, &state->store);
    if (error != 0) {
        return error;
    }
    error = state_erasures(state, erasure_count, state);
    if (error != 0) {
        return error;
    }
    error = access_open(&state->access, &state->store);
    if (error != 0) {
        return error;
    }
    error = rule_rows_open(&state->rules, &state->store);
    if (error != 0) {
        return error;
    }
    return catalog_rows_open(&state->names, &state->store, &state->hooks, &state->cluster.members);
}

int state_open(struct tiers *tiers, struct state **ret_state)
{
    struct state *state = calloc(1, sizeof(*state));
    if (state == NULL) {
        return TIERS_NO_MEMORY;
    }
    state->decompressor = command_decompressor_new();
    struct tiers_position position;
    tiers_position_applied(tiers, &position);
    state->store = (struct store){.tiers = tiers, .revision = position.revision};
    const int error = load_state(state, position.index);
    if (error != 0) {
        state_close(state);
        return error;
    }
    *ret_state = state;
    return 0;
}

void state_close(struct state *state)
{
    for (size_t i = 0; i < STATE_PRELOADS; i++) {
        preload_close(&state->preloads[i]);
    }
    effects_free(&state->effects);
    access_close(&state->access);
    rule_rows_close(&state->rules);
    catalog_rows_close(&state->names);
    deduplication_free(&state->deduplication);
    replay_doubts_clear(&state->store.doubts);
    tiers_shared_release(state->store.dictionary);
    command_decompressor_free(state->decompressor);
    free(state);
}

void state_compacted_report(const struct state *state)
{
    if (state->hooks.compacted != NULL) {
        state->hooks.compacted(state->hooks.context, state->compacted);
    }
}

void state_hooks_set(struct state *state, const struct state_hooks *hooks)
{
    state->hooks = *hooks;
    effects_want(&state->effects, state->store.tiers, hooks);
    state_compacted_report(state);
}

int state_erasures(struct state *state, state_erasure_visit visit, void *context)
{
    assert(!state->is_applying);
    return erasure_rows_each(&state->store, visit, context);
}

struct catalog_registry *state_catalog(const struct state *state)
{
    return state->names.registry;
}

struct grants_registry *state_grants(const struct state *state)
{
    return state->access.registry;
}

const struct rules *state_rules(const struct state *state)
{
    return state->rules.rules;
}

struct published *state_rules_published(struct state *state)
{
    return &state->rules.published;
}

uint64_t state_policy_version(const struct state *state)
{
    return state->access.grants->version + state->rules.rules->version;
}

unsigned state_cluster_version(const struct state *state)
{
    return (unsigned)state->cluster_version;
}

const struct state_clock *state_clock(const struct state *state)
{
    return &state->store.clock;
}

const struct state_import *state_import(const struct state *state)
{
    return &state->import;
}

const struct state_copies *state_copies(const struct state *state)
{
    return &state->copies;
}

struct tiers_shared *state_dictionary(const struct state *state)
{
    return state->store.dictionary;
}

size_t state_members_max(const struct state *state)
{
    return state->cluster_version < CLUSTER_VERSION_OF_MANY_MEMBERS ? 16 : STATE_MEMBERS_MAX;
}

const struct command_member *state_members(const struct state *state, size_t *ret_n)
{
    *ret_n = state->cluster.members.n;
    return state->cluster.members.rows;
}

const struct command_member *state_member_find(const struct state *state, uint64_t raft_id)
{
    return member_table_find(&state->cluster.members, raft_id);
}

uint64_t state_cluster_id(const struct state *state)
{
    return state->cluster.id;
}

uint64_t state_cluster_id_before(const struct state *state)
{
    return state->cluster.id_before;
}

bool state_revision_is_lost(struct state *state, uint64_t revision, uint64_t *ret_oldest)
{
    assert(!state->is_applying);
    struct tiers *tiers = state->store.tiers;
    struct tiers_meta before, now;
    if (state->cluster.id_before == 0 ||
        tiers_lookup_meta(tiers, TIERS_SPACE_SYSTEM, CLUSTER_KEY_BEFORE, strlen(CLUSTER_KEY_BEFORE),
                          &before) != 0 ||
        tiers_lookup_meta(tiers, TIERS_SPACE_SYSTEM, CLUSTER_KEY, strlen(CLUSTER_KEY), &now) != 0 ||
        revision < before.mod_revision || revision + 1 >= now.mod_revision) {
        return false;
    }
    *ret_oldest = now.mod_revision;
    return true;
}

void state_replay_set(struct state *state, bool replays)
{
    if (state->store.replays && !replays) {
        replay_doubts_clear(&state->store.doubts);
    }
    state->store.replays = replays;
}

void state_salvage_follow(struct state *state)
{
    state->store.doubts.follows_salvage = true;
    state->store.doubts.salvage_revision = state->store.revision;
}

uint64_t state_salvaged(const struct state *state)
{
    return state->salvaged;
}

/* ---- Decoding log entries, and preloading what they need ---- */

int state_entry_decode(struct state *state, const void *entry, size_t bytes,
                       struct command_entry_view *ret_view)
{
    state->decoded_entry = NULL;
    int error = command_entry_decompress(state->decompressor, entry, bytes, &entry, &bytes);
    if (error != 0) {
        return error;
    }
    return command_entry_decode(entry, bytes, ret_view);
}

bool state_preload_run(struct state *state)
{
    assert(!state->is_applying);
    return preload_run(&state->preloads[STATE_PRELOAD_ENTRIES]);
}

uint64_t state_preloaded(const struct state *state)
{
    return state->preloaded;
}

bool state_preload_entry(struct state *state, uint64_t index, const void *entry, size_t bytes)
{
    assert(!state->is_applying);
    state->preloaded = index;
    state->decoded_entry = NULL;
    if (entry == NULL || state_entry_decode(state, entry, bytes, &state->decoded) != 0) {
        return false;
    }
    state->decoded_entry = entry;
    return preload_entry(&state->preloads[STATE_PRELOAD_ENTRIES], &state->names, index,
                         state->decoded);
}

uint64_t state_preload_progress(const struct state *state)
{
    uint64_t progress = 0;
    for (size_t i = 0; i < STATE_PRELOADS; i++) {
        progress += tiers_preload_progress(state->preloads[i].engine);
    }
    return progress;
}

bool state_is_repetition(struct state *state, const struct command_view *command)
{
    return deduplication_has(&state->deduplication, command);
}

bool state_ranges_preload(struct state *state, enum state_reader reader,
                          void (*announce)(void *context, struct tiers_preload *preload),
                          void *context)
{
    struct preload *preload = &state->preloads[reader];
    /* Call `announce`, which names the key ranges to preload, up to twice. If the engine currently
     * assumes that the index is in memory, the first call preloads nothing, and only tests that
     * assumption. If the test ends the assumption, the second call preloads the ranges. */
    for (int i = 0; i < 2 && !preload->has_ranges; i++) {
        preload->has_ranges = tiers_preload_is_needed(preload->engine);
        announce(context, preload->engine);
    }
    /* The assumption may also have ended during the second call. Then reads are about to begin,
     * and nothing may be announced until they have ended. */
    preload->has_ranges = true;
    if (!preload_run(preload)) {
        return false;
    }
    preload_clear(preload);
    return true;
}

bool state_entry_member(struct state *state, const void *entry, size_t bytes, uint64_t raft_id,
                        struct command_member *ret_member)
{
    assert(!state->is_applying);
    struct command_entry_view view;
    bool found = false;
    if (state_entry_decode(state, entry, bytes, &view) != 0) {
        return false;
    }
    for (struct command_view command; command_entry_view_take(&view, &command);) {
        if (command.type != COMMAND_MEMBER_SET) {
            continue;
        }
        const struct command_op op = command_first_op(command);
        if (command_id_decode(op.key) == raft_id &&
            command_member_decode(raft_id, op.value, op.value_len, ret_member) == 0) {
            found = true;
        }
    }
    return found;
}

/* ---- Looking up leases, and the keys that are due to expire ---- */

int state_leases(struct state *state, state_lease_visit visit, void *context)
{
    assert(!state->is_applying);
    return lease_each(&state->store, visit, context);
}

int state_lease_find(struct state *state, uint64_t lease, state_lease_visit visit, void *context)
{
    assert(!state->is_applying);
    unsigned char text[COMMAND_LEASE_TEXT_MAX];
    struct state_lease found;
    int error = lease_get(&state->store, lease, &found, text);
    if (error != 0) {
        return error;
    }
    return visit(context, &found);
}

int state_lease_keys(struct state *state, uint64_t lease, state_key_visit visit, void *context)
{
    assert(!state->is_applying);
    return lease_keys(&state->store, lease, visit, context);
}

uint64_t state_expires_first_ms(const struct state *state)
{
    return state->store.expires_first_ms;
}

bool state_leases_preload(struct state *state, uint64_t lease, size_t keys_max)
{
    struct preload *leases = &state->preloads[STATE_PRELOAD_LEASES];
    if (preload_run(leases) && (!leases->has_ranges || state->leases_id != lease)) {
        preload_clear(leases);
        preload_leases(leases, lease, keys_max);
        state->leases_id = lease;
    }
    if (state->leases_id != lease || !preload_run(leases)) {
        return false;
    }
    preload_clear(leases);
    return true;
}

bool state_expiring_preload(struct state *state, uint64_t *until_ms, size_t n_max)
{
    assert(!state->is_applying);
    if (state->expiring_until_ms == 0) {
        state->expiring_until_ms = *until_ms;
        preload_expiring(&state->preloads[STATE_PRELOAD_EXPIRING], *until_ms, n_max);
    }
    *until_ms = *until_ms < state->expiring_until_ms ? *until_ms : state->expiring_until_ms;
    return preload_run(&state->preloads[STATE_PRELOAD_EXPIRING]);
}

int state_expiring(struct state *state, uint64_t until_ms, size_t n_max, state_expiring_visit visit,
                   void *context)
{
    assert(!state->is_applying);
    int error = lease_expiring(&state->store, until_ms, n_max, visit, context);
    if (preload_run(&state->preloads[STATE_PRELOAD_EXPIRING])) {
        preload_clear(&state->preloads[STATE_PRELOAD_EXPIRING]);
        state->expiring_until_ms = 0;
    }
    return error;
}
