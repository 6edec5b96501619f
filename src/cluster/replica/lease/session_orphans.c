/* Rewrites "orphans": keys whose record still names an ended session as the holder of their lock.
 * See session_orphans.h.
 *
 * The state has an internal record, a "row", for each orphan. A pass goes through all these rows,
 * batch by batch. If a pass finds any orphan, another pass follows.
 */
#include "cluster/replica/lease/session_orphans.h"

#include "base/container.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/stage.h"

#include "state/command/codec.h"
#include "state/machine/session.h"
#include "tiers/repair.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define BATCH_KEYS_MAX 256
/* A batch ends once the values that it found in memory reach this total size. Reads from disk are
 * limited by the engine's reader instead. */
#define BATCH_BYTES_MAX (4u << 20)
#define PASS_AGAIN_MS   1000

struct orphan {
    struct tiers_read read;
    unsigned char row[STORE_ROW_KEY_BYTES];
    unsigned char key[TIERS_LONG_KEY_BYTES_MAX];
    size_t key_len;
};

struct session_orphans_work {
    struct tiers_reader *reader;
    /* The orphans of the current batch. The extra element tells where the next batch begins. */
    struct orphan batch[BATCH_KEYS_MAX + 1];
    size_t n, n_reading, bytes;
    bool goes_on; /* The pass has more rows, from `next` on */
    unsigned char next[STORE_ROW_KEY_BYTES];
    uint64_t proposed; /* Log index of the last rewrite that was proposed */
};

/* Proposes a transaction that writes the key again with the same value, flags, lease and expiry,
 * provided that the key has not changed. */
static void key_propose(struct replica *replica, const struct tiers_record *record)
{
    struct session_orphans_work *work = replica->orphans->work;
    const struct tiers_meta *meta = tiers_record_meta(record);
    const struct command_op ops[] = {
        {.type = COMMAND_OP_GUARD,
         .options = COMMAND_GUARD(COMMAND_MOD_REVISION, COMMAND_EQUAL),
         .key = tiers_record_key(record),
         .key_len = record->key_len,
         .flags = meta->mod_revision},
        {.type = COMMAND_OP_PUT,
         .options = COMMAND_KEEP_FLAGS | COMMAND_KEEP_LEASE | COMMAND_KEEP_EXPIRY,
         .key = tiers_record_key(record),
         .key_len = record->key_len,
         .value = tiers_record_value(record),
         .value_len = record->value_len}};
    const size_t bytes = command_size(COMMAND_TXN, ops, 2);
    void *command = NULL;
    if (bytes > 0) {
        command = malloc(bytes);
    }
    if (command != NULL) {
        command_encode(COMMAND_TXN, ops, 2, clock_wall_ms(), command);
    }
    work->bytes += record->value_len;
    work->proposed = write_own(replica, command, bytes);
}

/* Callback for a finished read of an orphan. Proposes the rewrite if the ended session is still the
 * key's holder. A client may have written the key during the read, and the key then has no holder
 * or a live one. */
static void key_read(struct tiers_read *read, int status, const struct tiers_record *record)
{
    struct replica *replica = read->owner;
    const struct orphan *orphan = container_of(read, struct orphan, read);
    assert(replica->orphans->work->n_reading > 0);
    replica->orphans->work->n_reading--;
    if (status != 0) {
        return;
    }
    if (leadership_is_established(replica) && record->has_claims &&
        tiers_record_claims(record)->holder == command_id_decode(orphan->row + 1)) {
        key_propose(replica, record);
    }
    tiers_record_release(record);
}

static int orphan_add(void *context, const struct tiers_row *row)
{
    struct session_orphans *orphans = context;
    if (row->key_len != STORE_ROW_KEY_BYTES || row->value == NULL ||
        row->value_len > TIERS_LONG_KEY_BYTES_MAX) {
        return TIERS_CORRUPT;
    }
    if (orphans->work == NULL && (orphans->work = calloc(1, sizeof(*orphans->work))) == NULL) {
        return TIERS_NO_MEMORY;
    }
    struct orphan *orphan = &orphans->work->batch[orphans->work->n++];
    memcpy(orphan->row, row->key, row->key_len);
    memcpy(orphan->key, row->value, row->value_len);
    orphan->key_len = row->value_len;
    return orphans->work->n > BATCH_KEYS_MAX;
}

/* Starts reading the keys of the batch, up to the limits, and records where the next batch begins.
 */
static void batch_read(struct replica *replica, struct session_orphans_work *work)
{
    assert(work->n_reading == 0 && work->n <= BATCH_KEYS_MAX + 1);
    size_t i = 0;
    for (work->bytes = 0; i < work->n && i < BATCH_KEYS_MAX && work->bytes < BATCH_BYTES_MAX; i++) {
        struct orphan *orphan = &work->batch[i];
        const struct tiers_record *record = NULL;
        orphan->read = (struct tiers_read){.done = key_read, .owner = replica};
        work->n_reading++;
        int status = tiers_reader_peek(work->reader, TIERS_SPACE_USER, orphan->key, orphan->key_len,
                                       &orphan->read, &record);
        if (status != TIERS_PENDING) {
            key_read(&orphan->read, status, record);
        }
    }
    work->goes_on = i < work->n;
    if (work->goes_on) {
        memcpy(work->next, work->batch[i].row, sizeof(work->next));
    }
}

static void rows_announce(void *from, struct tiers_preload *preload)
{
    session_orphan_rows_announce(preload, from, BATCH_KEYS_MAX + 1);
}

/* Collects a batch of orphans from the row `from` on, and starts reading their keys. A NULL `from`
 * starts a new pass. Does nothing until the rows are in memory. */
static void batch_begin(struct replica *replica, unsigned char *from)
{
    struct session_orphans *orphans = replica->orphans;
    if (!state_ranges_preload(replica->state, STATE_READER_ORPHANS, rows_announce, from)) {
        return;
    }
    int found = session_orphan_rows(replica->tiers, from, orphan_add, orphans);
    struct session_orphans_work *work = orphans->work;
    bool has_keys = work != NULL && work->n > 0;
    if (from == NULL) {
        orphans->due_ms =
            has_keys || found < 0 ? replica_now_ms(replica) + PASS_AGAIN_MS : UINT64_MAX;
    }
    if (work == NULL) {
        return;
    }
    work->goes_on = false;
    if (has_keys &&
        (work->reader != NULL || tiers_reader_open(replica->tiers, &work->reader) == 0)) {
        tiers_reader_await_repairs(work->reader);
        batch_read(replica, work);
    }
    work->n = 0;
}

void session_orphans_wake(struct session_orphans *orphans)
{
    orphans->due_ms = 0;
}

void session_orphans_turn(struct replica *replica)
{
    struct session_orphans *orphans = replica->orphans;
    struct session_orphans_work *work = orphans->work;
    bool leads = leadership_is_established(replica);
    if (work != NULL) {
        for (size_t before = SIZE_MAX; work->n_reading > 0 && work->n_reading < before;) {
            before = work->n_reading;
            tiers_reader_complete(work->reader);
        }
        work->proposed = leads ? work->proposed : 0;
        if (work->n_reading > 0 || replica->driver.applied < work->proposed) {
            return;
        }
    }
    if (leads && work != NULL && work->goes_on) {
        batch_begin(replica, work->next);
    } else if (leads && orphans->due_ms != UINT64_MAX &&
               replica_now_ms(replica) >= orphans->due_ms) {
        batch_begin(replica, NULL);
    }
}

void session_orphans_close(struct session_orphans *orphans)
{
    if (orphans->work != NULL && orphans->work->reader != NULL) {
        tiers_reader_close(orphans->work->reader);
    }
    free(orphans->work);
    orphans->work = NULL;
}
