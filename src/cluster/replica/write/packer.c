/* Trains and proposes the cluster's dictionary, and packs writes with it: see packer.h.
 *
 * A dictionary contains pieces of its samples. So it is proposed only if the log has no erasure
 * after the one that its samples are free of. Otherwise it is dropped, and the engine samples again.
 * Nothing here can fail a write: without frames it takes the plain path.
 */
#include "cluster/replica/write/packer.h"

#include "base/clock.h"
#include "cluster/replica/health/health.h"
#include "cluster/replica/history/eraser.h"
#include "cluster/replica/lease/timekeeper.h"
#include "cluster/replica/replica_private.h"
#include "runtime/log.h"
#include "state/command/packed_put.h"

#include <stdlib.h>

static void shared_retain(void *shared)
{
    tiers_shared_retain(shared);
}

static void shared_release(void *shared)
{
    tiers_shared_release(shared);
}

void packer_open(struct packer *packer)
{
    static const struct published_kind kind = {shared_retain, shared_release};
    published_open(&packer->published, &kind, NULL);
}

static void training_end(struct packer *packer)
{
    thread_join(&packer->thread);
    tiers_shared_release(packer->rival);
    free(packer->trained);
    packer->rival = NULL;
    packer->trained = NULL;
    atomic_store(&packer->is_trained, false);
}

void packer_close(struct packer *packer)
{
    training_end(packer);
    published_close(&packer->published);
}

static bool is_settled(struct replica *replica)
{
    struct packer *packer = replica->packer;
    struct raft *raft = &replica->driver.raft;
    if (packer->term != raft->current_term) {
        packer->term = raft->current_term;
        packer->settles_index = raft_last_index(raft);
    }
    return replica->driver.applied >= packer->settles_index;
}

/* Call this after is_settled, if the log's next entry may change the dictionary. */
static void unsettle(struct replica *replica)
{
    replica->packer->settles_index = raft_last_index(&replica->driver.raft) + 1;
}

/* ---- Packing writes ---- */

void replica_pack(struct replica *replica, struct replica_operation *write)
{
    struct published *published = &replica->packer->published;
    free(write->frames);
    write->frames = NULL;
    if (write->deletes || write->is_dry || write->command_bytes < TIERS_FRAME_VALUE_BYTES_MIN ||
        atomic_load(&published->present) == NULL) {
        return;
    }
    struct tiers_shared *shared = published_exchange(published, NULL);
    if (shared != NULL) {
        write->frames = command_frames_make(shared, write->command, write->command_bytes);
    }
    tiers_shared_release(shared);
}

size_t packer_entry_prepare(struct replica *replica, struct replica_operation *first, size_t n)
{
    const struct tiers_dictionary *dictionary = NULL;
    if (is_settled(replica)) {
        dictionary = tiers_shared_dictionary(state_dictionary(replica->state));
    }
    struct replica_operation *write = first;
    for (size_t i = 0; i < n; i++, write = queue_next(write)) {
        const struct command_view command = command_view_of(write->command, write->command_bytes);
        if (command.type == COMMAND_ERASE) {
            unsettle(replica);
        }
        if (command.type == COMMAND_ERASE || command.n_ops > COMMAND_PACK_OPS_MAX) {
            dictionary = NULL;
        }
    }
    size_t bytes = command_entry_begin_size();
    write = first;
    for (size_t i = 0; i < n; i++, write = queue_next(write)) {
        if (write->frames != NULL &&
            (dictionary == NULL || write->frames->dictionary_id != dictionary->id)) {
            free(write->frames);
            write->frames = NULL;
        }
        const size_t saved_bytes = write->frames != NULL ? write->frames->saved_bytes : 0;
        bytes += command_entry_item_size(write->command_bytes - saved_bytes);
    }
    return bytes;
}

/* ---- Training and proposing a dictionary ---- */

static void train(void *context)
{
    struct replica *replica = context;
    struct packer *packer = replica->packer;
    (void)tiers_samples_train(packer->samples, packer->rival, &packer->trained,
                              &packer->trained_bytes);
    atomic_store(&packer->is_trained, true);
}

static void training_begin(struct replica *replica)
{
    struct packer *packer = replica->packer;
    packer->samples = tiers_samples_take(replica->tiers, &packer->erasure);
    if (packer->samples == NULL) {
        return;
    }
    packer->rival = state_dictionary(replica->state);
    tiers_shared_retain(packer->rival);
    if (thread_start(&packer->thread, "dictionary", train, replica) != 0) {
        tiers_samples_free(packer->samples);
        training_end(packer);
    }
}

/* Returns an entry with the trained dictionary as its only command. Its base is NULL if space or
 * memory is short. */
static struct raft_buffer entry_make(struct replica *replica)
{
    const struct command_op op = {.type = COMMAND_OP_PUT,
                                  .key = "D",
                                  .key_len = 1,
                                  .value = replica->packer->trained,
                                  .value_len = replica->packer->trained_bytes};
    const size_t bytes = command_size(COMMAND_DICTIONARY, &op, 1);
    struct raft_buffer entry = {.len = command_entry_begin_size() + command_entry_item_size(bytes)};
    if (!health_reserve(replica, entry.len, false) ||
        (entry.base = raft_malloc(entry.len)) == NULL) {
        return entry;
    }
    struct timekeeper_time time = timekeeper_now(replica);
    struct command_entry_writer writer;
    command_entry_begin(&writer, entry.base);
    void *command = command_entry_reserve(&writer, bytes);
    command_encode(COMMAND_DICTIONARY, &op, 1, clock_wall_ms(), command);
    timekeeper_stamp(replica->timekeeper, &time, command, bytes);
    command_entry_end(&writer);
    return entry;
}

/* Submits the dictionary past the queue of writes, so that no erasure can come before it. Returns
 * false if it should be tried again. */
static bool propose(struct replica *replica)
{
    if (!is_settled(replica) || !timekeeper_is_ready(replica) ||
        driver_transferring(&replica->driver)) {
        return false;
    }
    if (replica->packer->erasure != replica->eraser->last) {
        return true;
    }
    const struct raft_buffer entry = entry_make(replica);
    if (entry.base == NULL) {
        return false;
    }
    unsettle(replica);
    if (driver_submit(&replica->driver, RAFT_COMMAND, entry, NULL) != 0) {
        raft_free(entry.base);
        return false;
    }
    log_info("dictionary shared", LOG_U64("index", replica->packer->settles_index));
    return true;
}

void packer_turn(struct replica *replica)
{
    struct packer *packer = replica->packer;
    const bool leads = driver_is_leader(&replica->driver);
    struct tiers_shared *wanted =
        leads && replica->options.log_compression ? state_dictionary(replica->state) : NULL;
    if (wanted != atomic_load(&packer->published.present)) {
        published_set(&packer->published, wanted);
    }
    if (atomic_load(&packer->is_trained)) {
        if (!leads || packer->trained == NULL || propose(replica)) {
            training_end(packer);
        }
    } else if (leads && !packer->thread.started) {
        training_begin(replica);
    }
}
