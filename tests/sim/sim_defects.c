/* Plants defects into the tested code, of the kinds that the simulation has to find. The linker
 * uses these functions instead of the real ones. */
#include "base/cluster_version_table.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/lease/leases.h"
#include "cluster/replica/quota/verdict.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/transfer/download.h"
#include "cluster/replica/write/batch.h"
#include "core/kv/call.h"
#include "core/watch/erased.h"
#include "record/record.h"
#include "sim/sim_client.h"
#include "sim/sim_release.h"
#include "state/command/codec.h"
#include "state/machine/saved_results.h"
#include "tiers/repair.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

int read_really(struct driver *driver, struct driver_witness witness, driver_read_done done,
                void *owner) __asm__("__real_driver_read_witnessed");
int read_maybe(struct driver *driver, struct driver_witness witness, driver_read_done done,
               void *owner) __asm__("__wrap_driver_read_witnessed");
int confirm_really(struct driver *driver, driver_read_done done,
                   void *owner) __asm__("__real_driver_confirm");
int confirm_maybe(struct driver *driver, driver_read_done done,
                  void *owner) __asm__("__wrap_driver_confirm");
int submit_really(struct driver *driver, enum raft_entry_type type, struct raft_buffer payload,
                  raft_index *ret_index) __asm__("__real_driver_submit");
int submit_and_tell(struct driver *driver, enum raft_entry_type type, struct raft_buffer payload,
                    raft_index *ret_index) __asm__("__wrap_driver_submit");

int apply_really(struct state *state, uint64_t index, const void *entry, size_t bytes,
                 struct state_result *results, size_t n_results,
                 struct state_effects *ret_effects) __asm__("__real_state_apply_entry");
int apply_maybe(struct state *state, uint64_t index, const void *entry, size_t bytes,
                struct state_result *results, size_t n_results,
                struct state_effects *ret_effects) __asm__("__wrap_state_apply_entry");
int empty_really(struct state *state, uint64_t index) __asm__("__real_state_apply_empty");
int empty_or_again(struct state *state, uint64_t index) __asm__("__wrap_state_apply_empty");

/* Only one node makes the mistake, and only sometimes. */
#define WRONG_PLACE  1
#define WRONG_ONE_OF 50

static bool goes_wrong(enum sim_defect defect)
{
    return sim_world->story->defect == defect && sim_node_current->place == WRONG_PLACE &&
           !sim_node_current->crashing && random_below(&sim_world->random, WRONG_ONE_OF) == 0;
}

/* The last entry that this node applied. It is applied again in place of the next entry without
 * commands. Such entries are rare, so that this mistake happens each time. */
static void *last_entry;
static size_t last_bytes;
static bool applies; /* A node applies an entry. The checks decode entries, too */

int apply_maybe(struct state *state, uint64_t index, const void *entry, size_t bytes,
                struct state_result *results, size_t n_results, struct state_effects *ret_effects)
{
    if (n_results == 0 && goes_wrong(SIM_DEFECT_ENTRY_SKIPPED)) {
        *ret_effects = (struct state_effects){0};
        return empty_really(state, index);
    }
    if (sim_world->story->defect == SIM_DEFECT_ENTRY_TWICE &&
        sim_node_current->place == WRONG_PLACE) {
        last_entry = realloc(last_entry, bytes);
        assert(last_entry != NULL);
        memcpy(last_entry, entry, bytes);
        last_bytes = bytes;
    }
    sim_release_check(sim_node_current, entry, bytes);
    applies = true;
    const int rv = apply_really(state, index, entry, bytes, results, n_results, ret_effects);
    applies = false;
    return rv;
}

int empty_or_again(struct state *state, uint64_t index)
{
    struct state_effects effects;

    if (last_entry == NULL) {
        return empty_really(state, index);
    }
    return apply_really(state, index, last_entry, last_bytes, NULL, 0, &effects);
}

/* ---- Transactions and locks ---- */

void next_really(struct command_view *view,
                 struct command_op *ret_op) __asm__("__real_command_view_next");
void next_maybe(struct command_view *view,
                struct command_op *ret_op) __asm__("__wrap_command_view_next");
const struct state_result *find_really(const struct saved_results *requests,
                                       const void *id) __asm__("__real_saved_results_find");
const struct state_result *find_maybe(const struct saved_results *requests,
                                      const void *id) __asm__("__wrap_saved_results_find");
int look_really(struct store *store, const void *key, size_t key_len,
                struct store_key *ret_key) __asm__("__real_store_look");
int look_maybe(struct store *store, const void *key, size_t key_len,
               struct store_key *ret_key) __asm__("__wrap_store_look");
int delete_really(struct store *store, const void *key, size_t key_len,
                  bool *ret_existed) __asm__("__real_store_delete");
int delete_maybe(struct store *store, const void *key, size_t key_len,
                 bool *ret_existed) __asm__("__wrap_store_delete");

void *raise_really(uint64_t version, uint64_t time_ms,
                   size_t *ret_bytes) __asm__("__real_command_cluster_version");
void *raise_maybe(uint64_t version, uint64_t time_ms,
                  size_t *ret_bytes) __asm__("__wrap_command_cluster_version");

void *raise_maybe(uint64_t version, uint64_t time_ms, size_t *ret_bytes)
{
    const bool is_hasty = sim_world->story->defect == SIM_DEFECT_VERSION_IGNORED;
    return raise_really(is_hasty ? CLUSTER_VERSION_NOW : version, time_ms, ret_bytes);
}

void next_maybe(struct command_view *view, struct command_op *ret_op)
{
    next_really(view, ret_op);
    if (applies && ret_op->type == COMMAND_OP_GUARD &&
        sim_world->story->defect == SIM_DEFECT_GUARD_IGNORED) {
        ret_op->options = COMMAND_GUARD(COMMAND_VERSION, COMMAND_LESS);
        ret_op->flags = UINT64_MAX;
    }
}

const struct state_result *find_maybe(const struct saved_results *requests, const void *id)
{
    return sim_world->story->defect == SIM_DEFECT_REQUEST_FORGOTTEN ? NULL
                                                                    : find_really(requests, id);
}

int look_maybe(struct store *store, const void *key, size_t key_len, struct store_key *ret_key)
{
    int error = look_really(store, key, key_len, ret_key);
    if (sim_world->story->defect == SIM_DEFECT_LOCK_GRANTED_TWICE) {
        ret_key->claims.holder = 0;
    }
    return error;
}

int delete_maybe(struct store *store, const void *key, size_t key_len, bool *ret_existed)
{
    int error = delete_really(store, key, key_len, ret_existed);
    if (error == 0 && !*ret_existed && goes_wrong(SIM_DEFECT_DELETE_OF_NOTHING)) {
        (void)store_revision(store);
    }
    return error;
}

/* ---- The core ---- */

enum kv_step rebase_really(struct kv_call *call) __asm__("__real_rebase_begin");
enum kv_step rebase_maybe(struct kv_call *call) __asm__("__wrap_rebase_begin");
void guard_really(struct kv_call *call, struct kv_read *read) __asm__("__real_kv_txn_guard_read");
void guard_maybe(struct kv_call *call, struct kv_read *read) __asm__("__wrap_kv_txn_guard_read");
enum kv_step step_really(struct kv_call *call) __asm__("__real_kv_next");
enum kv_step step_maybe(struct kv_call *call) __asm__("__wrap_kv_next");

enum kv_step rebase_maybe(struct kv_call *call)
{
    const enum sim_defect defect = sim_world->story->defect;

    if ((defect == SIM_DEFECT_PAGES_NOT_REBASED && call->listing != NULL && call->fetch.at == 0) ||
        (defect == SIM_DEFECT_RESULTS_NOT_REBASED && call->txn.is_committed)) {
        call->rebase.upto = call->rebase.after;
    }
    return rebase_really(call);
}

void guard_maybe(struct kv_call *call, struct kv_read *read)
{
    if (sim_world->story->defect != SIM_DEFECT_READ_NOT_GUARDED) {
        guard_really(call, read);
    }
}

enum kv_step step_maybe(struct kv_call *call)
{
    const enum kv_step step = step_really(call);

    if (step == KV_STEP_WATCH && sim_world->story->defect == SIM_DEFECT_WAIT_FROM_NOW &&
        call->watch.after < kv_applied(call)) {
        call->watch.after = kv_applied(call);
    }
    return step;
}

/* ---- Quotas and erasures ---- */

struct quota_verdict verdict_really(struct ledger *ledger, const struct command_view *command,
                                    const struct verdict_sizes *sizes,
                                    uint64_t now_ns) __asm__("__real_verdict_find");
struct quota_verdict verdict_maybe(struct ledger *ledger, const struct command_view *command,
                                   const struct verdict_sizes *sizes,
                                   uint64_t now_ns) __asm__("__wrap_verdict_find");
bool touches_really(struct erased *erased, const struct range_keys *keys,
                    uint64_t after) __asm__("__real_erased_touches");
bool touches_maybe(struct erased *erased, const struct range_keys *keys,
                   uint64_t after) __asm__("__wrap_erased_touches");
int purge_really(struct tiers *tiers, uint64_t serial, uint64_t revision, const void *from,
                 size_t from_len, const void *to, size_t to_len) __asm__("__real_tiers_purge_at");
int purge_maybe(struct tiers *tiers, uint64_t serial, uint64_t revision, const void *from,
                size_t from_len, const void *to, size_t to_len) __asm__("__wrap_tiers_purge_at");

struct quota_verdict verdict_maybe(struct ledger *ledger, const struct command_view *command,
                                   const struct verdict_sizes *sizes, uint64_t now_ns)
{
    struct quota_verdict verdict = verdict_really(ledger, command, sizes, now_ns);

    if (verdict.kind == VERDICT_WAITS_FOR_WRITES &&
        sim_world->story->defect == SIM_DEFECT_IN_FLIGHT_NOT_COUNTED) {
        verdict.kind = VERDICT_FITS;
    }
    return verdict;
}

bool touches_maybe(struct erased *erased, const struct range_keys *keys, uint64_t after)
{
    return sim_world->story->defect != SIM_DEFECT_ERASED_WATCHED &&
           touches_really(erased, keys, after);
}

int purge_maybe(struct tiers *tiers, uint64_t serial, uint64_t revision, const void *from,
                size_t from_len, const void *to, size_t to_len)
{
    char end[SIM_KEY_BYTES] = {0};

    if (sim_world->story->defect != SIM_DEFECT_PURGE_OF_ONE_KEY) {
        return purge_really(tiers, serial, revision, from, from_len, to, to_len);
    }
    assert(from_len < sizeof(end));
    return purge_really(tiers, serial, revision, from, from_len, memcpy(end, from, from_len),
                        from_len + 1);
}

/* ---- Leases ---- */

void leases_really(struct replica *replica) __asm__("__real_leases_turn");
void leases_maybe(struct replica *replica) __asm__("__wrap_leases_turn");

/* Only the time that a new leader adds lies beyond the end of a lease that is renewed now. */
void leases_maybe(struct replica *replica)
{
    struct leases *leases = replica->leases;

    leases_really(replica);
    if (sim_world->story->defect != SIM_DEFECT_LEASES_NOT_EXTENDED || leases->entries == NULL) {
        return;
    }
    for (struct leases_entry *at = leases->entries; at < leases->entries + leases->capacity; at++) {
        if (at->id != 0 && !at->ending &&
            at->ends_ms > leases->clock_ms + at->ttl_ms + 2 * REPLICA_HOUSEKEEPING_MS) {
            at->ends_ms = leases->clock_ms + at->ttl_ms;
            leases->first_ms = 0;
        }
    }
}

/* ---- Repairs ---- */

int copy_really(struct tiers *tiers, const struct tiers_damaged *damaged, const void *value,
                size_t value_len) __asm__("__real_tiers_repair_put");
int copy_counted(struct tiers *tiers, const struct tiers_damaged *damaged, const void *value,
                 size_t value_len) __asm__("__wrap_tiers_repair_put");
int record_really(enum tiers_space space, const void *key, size_t key_len, const void *value,
                  size_t value_len, const struct tiers_meta *meta,
                  const struct tiers_claims *claims, uint64_t digest,
                  struct tiers_record **ret_record) __asm__("__real_record_checked_new");
int record_maybe(enum tiers_space space, const void *key, size_t key_len, const void *value,
                 size_t value_len, const struct tiers_meta *meta, const struct tiers_claims *claims,
                 uint64_t digest,
                 struct tiers_record **ret_record) __asm__("__wrap_record_checked_new");

static bool repairs;

int copy_counted(struct tiers *tiers, const struct tiers_damaged *damaged, const void *value,
                 size_t value_len)
{
    repairs = true;
    const int error = copy_really(tiers, damaged, value, value_len);
    repairs = false;
    if (error != 0) {
        sim_fail("%s was sent a copy that does not fit its digest", sim_node_current->name);
    }
    sim_count(SIM_COUNT_COPIES_TAKEN);
    return 0;
}

int record_maybe(enum tiers_space space, const void *key, size_t key_len, const void *value,
                 size_t value_len, const struct tiers_meta *meta, const struct tiers_claims *claims,
                 uint64_t digest, struct tiers_record **ret_record)
{
    const int error =
        record_really(space, key, key_len, value, value_len, meta, claims, digest, ret_record);

    if (repairs && error == 0 && sim_world->story->defect == SIM_DEFECT_COPY_NOT_VERIFIED) {
        (*ret_record)->bytes[key_len] ^= 1;
    }
    return error;
}

/* ---- Faults of storage ---- */

bool download_really(struct download *download) __asm__("__real_download_begin");
bool download_maybe(struct download *download) __asm__("__wrap_download_begin");
enum damage_finding finding_really(enum tiers_finding finding,
                                   uint64_t unreadable_ms) __asm__("__real_damage_finding_of");
enum damage_finding finding_maybe(enum tiers_finding finding,
                                  uint64_t unreadable_ms) __asm__("__wrap_damage_finding_of");
bool elect_really(const struct driver *driver,
                  struct driver_position last) __asm__("__real_driver_may_elect");
bool elect_maybe(const struct driver *driver,
                 struct driver_position last) __asm__("__wrap_driver_may_elect");
bool dissents_really(struct driver *driver,
                     const struct raft_message *message) __asm__("__real_driver_dissents");
bool dissents_maybe(struct driver *driver,
                    const struct raft_message *message) __asm__("__wrap_driver_dissents");
bool allows_really(struct replica *replica, uint64_t index,
                   uint64_t fingerprint) __asm__("__real_agreement_allows_read");
bool allows_maybe(struct replica *replica, uint64_t index,
                  uint64_t fingerprint) __asm__("__wrap_agreement_allows_read");

bool elect_maybe(const struct driver *driver, struct driver_position last)
{
    return sim_world->story->defect == SIM_DEFECT_DAMAGED_IS_TORN || elect_really(driver, last);
}

bool dissents_maybe(struct driver *driver, const struct raft_message *message)
{
    return sim_world->story->defect != SIM_DEFECT_STATE_NOT_COMPARED &&
           dissents_really(driver, message);
}

bool allows_maybe(struct replica *replica, uint64_t index, uint64_t fingerprint)
{
    return sim_world->story->defect == SIM_DEFECT_STATE_NOT_COMPARED ||
           allows_really(replica, index, fingerprint);
}

enum damage_finding finding_maybe(enum tiers_finding finding, uint64_t unreadable_ms)
{
    const enum damage_finding real = finding_really(finding, unreadable_ms);

    return real == DAMAGE_FINDING_READ_ERROR &&
                   sim_world->story->defect == SIM_DEFECT_UNREADABLE_IS_DAMAGED
               ? DAMAGE_FINDING_DAMAGED_STATE
               : real;
}

static bool lists(const struct raft_configuration *members, raft_id id)
{
    for (unsigned i = 0; i < members->n; i++) {
        if (members->servers[i].id == id) {
            return true;
        }
    }
    return false;
}

bool download_maybe(struct download *download)
{
    if (!download_really(download)) {
        return false;
    }
    if (sim_node_current->rebuild == NULL ||
        lists(&download->manifest.configuration, download->preamble.source)) {
        return true;
    }
    sim_count(SIM_COUNT_STATES_BEFORE_JOIN);
    return sim_world->story->defect != SIM_DEFECT_EARLY_STATE_REFUSED ||
           download_fail(download, "its state does not list this node as a member");
}

/* ---- Answers ---- */

static void read_ignored(void *owner, int status, raft_index index)
{
}

int read_maybe(struct driver *driver, struct driver_witness witness, driver_read_done done,
               void *owner)
{
    if (sim_world->story->defect != SIM_DEFECT_READ_WITHOUT_QUORUM || !driver_is_leader(driver)) {
        return read_really(driver, witness, done, owner);
    }
    /* Changes of the members need the round. */
    (void)read_really(driver, witness, read_ignored, NULL);
    done(owner, 0, driver->applied);
    return 0;
}

/* Acknowledges the writes in the entry that was just submitted. */
static void batch_acknowledge(const struct replica *replica)
{
    const struct write_batch *batch = replica->batcher->batches;

    while (batch != NULL && batch->next != NULL) {
        batch = batch->next;
    }
    for (size_t i = 0; batch != NULL && i < batch->n; i++) {
        sim_clients_acknowledge_early(sim_world->clients, batch->operations[i]);
    }
}

int submit_and_tell(struct driver *driver, enum raft_entry_type type, struct raft_buffer payload,
                    raft_index *ret_index)
{
    int rv = submit_really(driver, type, payload, ret_index);

    if (rv == 0 && type == RAFT_COMMAND &&
        sim_world->story->defect == SIM_DEFECT_ANSWER_BEFORE_COMMIT) {
        batch_acknowledge(driver->context);
    }
    return rv;
}

int confirm_maybe(struct driver *driver, driver_read_done done, void *owner)
{
    const enum sim_defect defect = sim_world->story->defect;
    if ((defect == SIM_DEFECT_RENEWAL_UNCONFIRMED || defect == SIM_DEFECT_LEASES_NOT_EXTENDED) &&
        leadership_is_trusted(sim_node_current->replica)) {
        done(owner, 0, driver->applied);
        return 0;
    }
    return confirm_really(driver, done, owner);
}
