/* Defects put into a tierkvd of the tests' own, tierkvd_broken, to show that the judges of
 * histories find them. The linker puts these functions in the place of the driver's; BROKEN in the
 * environment says which defect it has. Nothing of this is in tierkvd. */
#include "cluster/replica/health/status_report.h"
#include "cluster/replica/operation_return.h"
#include "cluster/replica/quota/quotas.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/batch.h"
#include "state/command/codec.h"
#include "state/machine/saved_results.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

/* Of watch/hub.h, whose other names meet those of the replica. */
struct hub;
struct range_set;
struct watcher;
struct watcher_type;

int read_really(struct driver *driver, struct driver_witness witness, driver_read_done done,
                void *owner) __asm__("__real_driver_read_witnessed");
int read_maybe(struct driver *driver, struct driver_witness witness, driver_read_done done,
               void *owner) __asm__("__wrap_driver_read_witnessed");
int submit_really(struct driver *driver, enum raft_entry_type type, struct raft_buffer payload,
                  raft_index *ret_index) __asm__("__real_driver_submit");
int submit_and_tell(struct driver *driver, enum raft_entry_type type, struct raft_buffer payload,
                    raft_index *ret_index) __asm__("__wrap_driver_submit");

const struct state_result *find_really(const struct saved_results *requests,
                                       const void *id) __asm__("__real_saved_results_find");
const struct state_result *find_maybe(const struct saved_results *requests,
                                      const void *id) __asm__("__wrap_saved_results_find");
void next_really(struct command_view *view,
                 struct command_op *ret_op) __asm__("__real_command_view_next");
void next_maybe(struct command_view *view,
                struct command_op *ret_op) __asm__("__wrap_command_view_next");
bool add_really(struct hub *hub, struct watcher *watcher, const struct watcher_type *type,
                const struct range_set *keys, uint64_t after) __asm__("__real_watcher_add_set");
bool add_maybe(struct hub *hub, struct watcher *watcher, const struct watcher_type *type,
               const struct range_set *keys, uint64_t after) __asm__("__wrap_watcher_add_set");
int time_really(clockid_t clock, struct timespec *ret_time) __asm__("__real_clock_gettime");
int time_maybe(clockid_t clock, struct timespec *ret_time) __asm__("__wrap_clock_gettime");
bool ready_really(struct tiers *tiers) __asm__("__real_tiers_apply_ready");
bool ready_maybe(struct tiers *tiers) __asm__("__wrap_tiers_apply_ready");
bool knock_really(const char *raft_address, const struct preamble *preamble,
                  int wait_ms) __asm__("__real_peer_probe_is_admitted");
bool knock_maybe(const char *raft_address, const struct preamble *preamble,
                 int wait_ms) __asm__("__wrap_peer_probe_is_admitted");
const char *lmdb_really(int *major, int *minor, int *patch) __asm__("__real_mdb_version");
const char *lmdb_maybe(int *major, int *minor, int *patch) __asm__("__wrap_mdb_version");

static atomic_bool is_ahead;

static bool is_broken(const char *how)
{
    const char *broken = getenv("BROKEN");

    return broken != NULL && strcmp(broken, how) == 0;
}

/* A leader answers consistent reads without asking whether it still is one. A new one first catches up, or
 * its read index would stop a follower that is ahead (health/agreement.h). */
int read_maybe(struct driver *driver, struct driver_witness witness, driver_read_done done,
               void *owner)
{
    if (!is_broken("read without a quorum") || !driver_is_leader(driver) ||
        driver->applied < driver->election_index) {
        return read_really(driver, witness, done, owner);
    }
    done(owner, 0, driver->applied);
    return 0;
}

/* Of the entry that was just submitted, which must not have been applied at once. */
static void batch_acknowledge(struct replica *replica)
{
    struct write_batch *batch = replica->batcher->batches;

    while (batch != NULL && batch->next != NULL) {
        batch = batch->next;
    }
    for (size_t i = 0; batch != NULL && i < batch->n; i++) {
        batch->operations[i]->index = batch->index;
        queue_leave(&replica->queue, batch->operations[i], OPERATION_IN_LOG);
        quotas_settle(replica->quotas, batch->operations[i], false);
        operation_return(replica, batch->operations[i], 0);
    }
    if (batch != NULL) {
        batch->n = 0;
    }
}

/* A leader acknowledges what only it has. */
int submit_and_tell(struct driver *driver, enum raft_entry_type type, struct raft_buffer payload,
                    raft_index *ret_index)
{
    int rv = submit_really(driver, type, payload, ret_index);
    struct replica *replica = driver->context;

    /* Not the very first write, for which there is no room for results yet. */
    if (rv == 0 && type == RAFT_COMMAND && replica->batcher->results != NULL &&
        is_broken("answer before commit")) {
        batch_acknowledge(replica);
    }
    return rv;
}

/* A change that is sent again is carried out again. */
const struct state_result *find_maybe(const struct saved_results *requests, const void *id)
{
    return is_broken("request forgotten") ? NULL : find_really(requests, id);
}

static bool puts_key(const struct command_op *op, const char *key)
{
    return op->type == COMMAND_OP_PUT && op->key_len == strlen(key) &&
           memcmp(op->key, key, op->key_len) == 0;
}

/* Defects that a test sets off by writing a key. */
static void key_obey(struct command_op *op)
{
    if ((puts_key(op, "ahead") || puts_key(op, "right")) && is_broken("clock steps at a key")) {
        is_ahead = puts_key(op, "ahead");
    } else if (puts_key(op, "misread") && is_broken("misreads a key, and stalls")) {
        op->value_len /= 2;
    }
}

int time_maybe(clockid_t clock, struct timespec *ret_time)
{
    const int rv = time_really(clock, ret_time);
    if (clock == CLOCK_REALTIME && is_ahead) {
        ret_time->tv_sec += (time_t)2 * 86400;
    }
    return rv;
}

/* A node applies only one entry after its first mark. */
bool ready_maybe(struct tiers *tiers)
{
    struct tiers_position position;
    tiers_position_applied(tiers, &position);
    return (position.index < STATUS_REPORT_MARK_ENTRIES + 1 ||
            !is_broken("misreads a key, and stalls")) &&
           ready_really(tiers);
}

/* Any token will do: the guard compares something that always holds. */
void next_maybe(struct command_view *view, struct command_op *ret_op)
{
    next_really(view, ret_op);
    key_obey(ret_op);
    if (ret_op->type == COMMAND_OP_GUARD &&
        ret_op->options == COMMAND_GUARD(COMMAND_LOCK_TOKEN, COMMAND_EQUAL) &&
        is_broken("token ignored")) {
        ret_op->options = COMMAND_GUARD(COMMAND_VERSION, COMMAND_LESS);
        ret_op->flags = UINT64_MAX;
    }
}

/* A recovery takes no slow stranger for a member that hangs. */
bool knock_maybe(const char *raft_address, const struct preamble *preamble, int wait_ms)
{
    return knock_really(raft_address, preamble, is_broken("waits for strangers") ? 60000 : wait_ms);
}

/* A client that comes again misses the next change. */
bool add_maybe(struct hub *hub, struct watcher *watcher, const struct watcher_type *type,
               const struct range_set *keys, uint64_t after)
{
    return add_really(hub, watcher, type, keys, after + is_broken("watch goes on too late"));
}

/* The library has a version that the engine does not know. */
const char *lmdb_maybe(int *major, int *minor, int *patch)
{
    const char *text = lmdb_really(major, minor, patch);
    if (is_broken("has a later LMDB")) {
        *major = 1;
        *minor = 0;
        *patch = 0;
    }
    return text;
}
