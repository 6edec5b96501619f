/* Streams backups of a running node to clients.
 *
 * A "snapshot" is one backup: a checkpoint of the storage engine, with a thread of its own. A
 * "stream" is one request that downloads it. The snapshot's thread does these steps:
 *
 * - Open the checkpoint. Wait up to WAIT_MS_MAX if a repair, or the purge of erased values, must
 *   finish first.
 * - Compress the checkpoint, and hand it to the stream one piece at a time.
 * - If the stream closes, wait for another stream that resumes the download. The checkpoint yields
 *   the same bytes each time, so the thread skips the parts that the client already has.
 * - Close the checkpoint after a timeout, or when it blocks other work.
 *
 * Damage or a lack of SSD space ends a backup permanently. The cause is kept for the request that
 * tries to resume it.
 *
 * One mutex protects all snapshots and streams. It is not held during disk I/O or compression.
 */
#include "core/storage/backups.h"

#include "base/clock.h"
#include "base/thread.h"
#include "core/storage/last_backup.h"
#include "core/storage/salvage.h"
#include "runtime/events.h"
#include "runtime/log.h"
#include "state/backup/packer.h"
#include "state/damage/salvage.h"
#include "tiers/checkpoint.h"
#include "tiers/purge.h"
#include "tiers/room.h"
#include "tiers/tiers.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <unistd.h>

/* How long a snapshot is kept after its last byte was sent, in case the client has not received
 * everything. */
#define COMPLETE_KEEP_MS 10000
#define LOOK_MS          100
/* How long a new backup waits until erased values are removed from the files, or until damaged
 * values are repaired. */
#define WAIT_MS_MAX 3000
/* How many permanently failed backups are remembered, and for how long. */
#define ENDINGS_MAX   8
#define ENDING_MS_MAX 600000
#define TEXT_BYTES    256
#define NAMES_BYTES   150
#define ENDED         "the node stops, or a new backup needs the place"
/* Error code of piece_give() when the stream is gone. It differs from all TIERS_ codes. */
#define SINK_LEFT -1000

struct failure {
    enum backup_piece kind;
    char text[TEXT_BYTES];
};

struct backup_stream {
    struct backups *backups;
    /* NULL once this stream has failed, or another stream has taken over. */
    struct snapshot *snapshot;
    int event_fd;
    /* A backup consists of numbered parts of BACKUP_PART_BYTES before compression. This is the
     * first part to send. */
    uint32_t part;
    bool goes_on; /* The client resumes a download, and already has the header */
    uint64_t revision;
    enum { STREAM_NEW, STREAM_WRITING, STREAM_WRITTEN, STREAM_FAILED } phase;
    unsigned char *ready; /* The next piece to send; NULL if it is not ready yet */
    size_t ready_bytes;
    unsigned char *taken; /* The piece that backup_stream_next() returned last */
    struct failure failure;
};

struct snapshot {
    struct backups *backups;
    struct snapshot *next;
    struct backup_head head;
    struct salvage_losses losses;
    bool skips_hidden;
    struct tiers_checkpoint *checkpoint; /* Used only by the snapshot's thread */
    struct backup_stream *stream;        /* The current download; NULL if there is none */
    uint64_t began_ms, left_ms;          /* left_ms is when the last stream closed */
    /* Serial number of the last erasure before the backup was requested. An erasure permanently
     * removes earlier versions of keys. */
    uint64_t erasure;
    /* Incremented for each stream that attaches, so it identifies the current stream. */
    uint64_t n_passes;
    bool complete; /* The latest stream was given all bytes */
    bool closing, ended;
    struct thread thread;
    pthread_cond_t changed;
};

struct backups {
    struct backups_options options;
    pthread_mutex_t mutex;
    struct snapshot *snapshots;
    struct ending {
        uint64_t id, ended_ms;
        struct failure failure;
    } endings[ENDINGS_MAX]; /* Ring buffer of recent permanent failures */
    size_t n_endings;
    _Atomic uint64_t last_s;    /* See backups_last_s() */
    pthread_mutex_t last_mutex; /* Held while last_s is stored, and never with `mutex` */
};

/* ---- Handing pieces to a stream ---- */

/* Makes the stream's eventfd readable. The caller holds the mutex. */
static void stream_wake(const struct backup_stream *stream)
{
    (void)eventfd_write(stream->event_fd, 1); /* Fails only if the eventfd is already readable */
}

/* Fails the stream with this error, and detaches it from its snapshot. The caller holds the mutex.
 */
static void stream_fail(struct backup_stream *stream, enum backup_piece kind, const char *text)
{
    stream->failure.kind = kind;
    snprintf(stream->failure.text, sizeof(stream->failure.text), "%s", text);
    stream->phase = STREAM_FAILED;
    stream->snapshot->left_ms = clock_now_ms();
    stream->snapshot->stream = NULL;
    stream->snapshot = NULL;
    stream_wake(stream);
}

/* The state of one pass over the checkpoint, for one stream. */
struct pass {
    struct snapshot *snapshot;
    uint64_t number;
    struct backup_packer packer;
    /* The backup's header is still to be sent. It is delayed until the first data, so that an early
     * failure can still get a proper error response. */
    bool lacks_head;
    uint64_t n_lost, n_named;
    /* The keys of the first values that are damaged and could not be repaired ("lost"), for
     * messages. */
    char names[NAMES_BYTES];
    /* If an internal record of the server is lost, the name of its kind; otherwise NULL. */
    const char *lost_record;
};

/* Returns whether the stream for which this pass began is still attached. The caller holds the
 * mutex. */
static bool is_served(const struct pass *pass)
{
    return pass->snapshot->stream != NULL && pass->snapshot->n_passes == pass->number;
}

/* Waits until the stream has taken the previous piece, and hands it `bytes`. Always takes ownership
 * of `bytes`. Returns SINK_LEFT if the stream is gone or too slow, or TIERS_NO_SPACE if writes need
 * the SSD space that the checkpoint holds. */
static int piece_give(void *context, unsigned char *bytes, size_t n)
{
    const struct pass *pass = context;
    struct snapshot *snapshot = pass->snapshot;
    struct backups *backups = snapshot->backups;
    const uint64_t until_ms = clock_now_ms() + BACKUPS_PART_MS_MAX;
    bool is_in_the_way = false;
    pthread_mutex_lock(&backups->mutex);
    while (is_served(pass) && snapshot->stream->ready != NULL && !snapshot->closing &&
           !is_in_the_way && clock_now_ms() < until_ms) {
        const struct timespec deadline = clock_deadline(LOOK_MS);
        is_in_the_way =
            pthread_cond_timedwait(&snapshot->changed, &backups->mutex, &deadline) == ETIMEDOUT &&
            tiers_checkpoint_is_in_the_way(snapshot->checkpoint);
    }
    int error = is_in_the_way ? TIERS_NO_SPACE : SINK_LEFT;
    if (is_served(pass) && snapshot->stream->ready == NULL) {
        snapshot->stream->ready = bytes;
        snapshot->stream->ready_bytes = n;
        stream_wake(snapshot->stream);
        bytes = NULL;
        error = 0;
    } else if (is_served(pass) && !is_in_the_way) {
        stream_fail(snapshot->stream, BACKUP_PIECE_FAILED,
                    snapshot->closing ? ENDED : "the client is too slow");
    }
    pthread_mutex_unlock(&backups->mutex);
    free(bytes);
    return error;
}

static int head_give(const struct backup_head *head, struct pass *pass)
{
    unsigned char *bytes = malloc(BACKUP_HEAD_BYTES);
    if (bytes == NULL) {
        return BACKUP_PACKER_NO_MEMORY;
    }
    backup_head_encode(head, bytes);
    return piece_give(pass, bytes, BACKUP_HEAD_BYTES);
}

/* ---- A snapshot's thread: opening the checkpoint and sending it ---- */

static int bytes_put(void *context, const void *bytes, size_t n)
{
    struct pass *pass = context;
    if (pass->lacks_head) {
        const int error = head_give(&pass->snapshot->head, pass);
        pass->lacks_head = false;
        if (error != 0) {
            return error;
        }
    }
    return backup_packer_put(&pass->packer, bytes, n);
}

/* Callback for each lost value in the checkpoint. Counts the value, and appends its key to
 * pass->names if it fits. The first key is always added, truncated if necessary. */
static int lost_note(void *context, const struct tiers_damaged *lost)
{
    struct pass *pass = context;
    size_t at = strlen(pass->names);
    if (lost->space != TIERS_SPACE_USER) {
        pass->lost_record = salvage_row_kind(lost->key, lost->key_len);
        /* The lost value belongs to an internal record of the server. Such a loss fails even a
         * backup that may skip lost values, because a restored node could not remove the record.
         * The next snapshot will omit the record. */
        return pass->snapshot->head.may_lack_values ? TIERS_CORRUPT : 0;
    }
    if (pass->n_lost++ > 0 && at + lost->key_len + 2 >= NAMES_BYTES) {
        return 0;
    }
    at += (size_t)snprintf(pass->names + at, NAMES_BYTES - at, "%s", at > 0 ? ", " : "");
    for (size_t i = 0; i < lost->key_len && at < NAMES_BYTES; i++) {
        const unsigned char byte = lost->key[i];
        at += (size_t)snprintf(pass->names + at, NAMES_BYTES - at,
                               byte >= ' ' && byte <= '~' ? "%c" : "%%%02X", byte);
    }
    pass->n_named++;
    return 0;
}

/* Compresses the checkpoint and sends it to the stream, starting at `part`. Returns 0, SINK_LEFT,
 * BACKUP_PACKER_NO_MEMORY or a TIERS_ code. */
static int state_write(struct pass *pass, uint32_t part)
{
    const struct snapshot *snapshot = pass->snapshot;
    int error = backup_packer_open(&pass->packer, snapshot->head.id, part, piece_give, pass);
    if (error != 0) {
        goto done;
    }
    tiers_checkpoint_observe_lost(snapshot->checkpoint, lost_note, pass);
    error = tiers_checkpoint_write_again(snapshot->checkpoint, (uint64_t)part * BACKUP_PART_BYTES,
                                         bytes_put, pass);
    if (error != 0) {
        goto done;
    }
    error = backup_packer_end(&pass->packer);
done:
    backup_packer_close(&pass->packer);
    return error;
}

/* If repairs are waiting for an answer from another member, describes that in `text` and returns
 * true. */
static bool describe_waiting_repairs(struct tiers *tiers, char text[TEXT_BYTES])
{
    char awaited[TIERS_AWAITED_BYTES];
    const size_t n = tiers_repair_waiting(tiers, awaited);
    if (n > 0) {
        snprintf(text, TEXT_BYTES,
                 "the repair of %zu damaged value%s waits for an answer from %s; "
                 "remove a member that is gone for good",
                 n, n > 1 ? "s" : "", awaited);
    }
    return n > 0;
}

/* Translates an error of state_write() into the kind of failure and the message for the client. */
static struct failure failure_of(const struct pass *pass, int error)
{
    struct failure failure = {.kind = BACKUP_PIECE_FAILED};
    const bool needs_all = !pass->snapshot->head.may_lack_values;
    if (error == TIERS_BUSY && tiers_checkpoint_needs_other_form(pass->snapshot->checkpoint)) {
        return (struct failure){BACKUP_PIECE_REPAIRS,
                                "some cold values must be sent in another form, which the next "
                                "backup does"};
    }
    /* In these cases a new backup may succeed. Either the repair finishes, or the next snapshot
     * knows about the damage from the start and skips it. */
    if (error == TIERS_BUSY ||
        (error == TIERS_CORRUPT && !needs_all && !pass->snapshot->skips_hidden)) {
        failure = (struct failure){BACKUP_PIECE_REPAIRS,
                                   "the backup has met damage, which the node now repairs"};
        (void)describe_waiting_repairs(pass->snapshot->backups->options.tiers, failure.text);
        return failure;
    }
    if (error == TIERS_NO_SPACE) {
        return (struct failure){BACKUP_PIECE_IN_THE_WAY,
                                "the backup was given up, since it would fill the SSD and writes "
                                "need the room: use a faster link, a quieter time or a larger SSD"};
    }
    if (error == TIERS_CORRUPT && pass->lost_record != NULL && needs_all) {
        failure.kind = BACKUP_PIECE_DAMAGED;
        snprintf(
            failure.text, sizeof(failure.text),
            "no good copy of a damaged record of the node's own (%s): --skip-damaged backs up all "
            "the rest, and a single node needs a restart with --salvage=preview",
            pass->lost_record);
    } else if (error == TIERS_CORRUPT && pass->n_lost > 0 && needs_all) {
        failure.kind = BACKUP_PIECE_DAMAGED;
        snprintf(failure.text, sizeof(failure.text),
                 "no good copy of %" PRIu64
                 " damaged %s: %s%s; --skip-damaged backs up all the rest",
                 pass->n_lost, pass->n_lost > 1 ? "values" : "value", pass->names,
                 pass->n_named < pass->n_lost ? " and more" : "");
    } else if (error == TIERS_CORRUPT) {
        failure.kind = BACKUP_PIECE_DAMAGED;
        snprintf(failure.text, sizeof(failure.text),
                 "the index of this node is damaged. %s. In a cluster, try again later, or back up "
                 "another member with --stale",
                 needs_all ? "On a single node, --skip-damaged backs up all the rest"
                           : "Its log and --salvage=preview tell why no part can be saved");
    } else {
        snprintf(failure.text, sizeof(failure.text), "%s",
                 error == BACKUP_PACKER_NO_MEMORY ? tiers_strerror(TIERS_NO_MEMORY)
                 : error == TIERS_IO              ? "a disk of this node cannot be read"
                                                  : tiers_strerror(error));
    }
    return failure;
}

static bool needs_salvage(struct tiers *tiers)
{
    struct tiers_stats stats;
    tiers_stats(tiers, &stats);
    struct tiers_damaged *lost = calloc(stats.lost_values + 1, sizeof(*lost));
    bool is_needed = tiers_index_is_damaged(tiers);
    if (lost == NULL) {
        return is_needed;
    }
    for (size_t i = tiers_repair_lost(tiers, lost, stats.lost_values); i > 0; i--) {
        is_needed |= lost[i - 1].space != TIERS_SPACE_USER;
    }
    free(lost);
    return is_needed;
}

/* Flushes the engine, and opens a checkpoint without the versions that were erased before the
 * request. Returns TIERS_BUSY while a repair waits for another member. */
static int snapshot_checkpoint_open(struct snapshot *snapshot)
{
    struct tiers *tiers = snapshot->backups->options.tiers;
    const bool is_purged = tiers_purged(tiers) >= snapshot->erasure;
    if (tiers_repair_waiting(tiers, NULL) > 0) {
        return TIERS_BUSY;
    }
    if (!is_purged) {
        return tiers_checkpoint_open_purged(tiers, &snapshot->checkpoint);
    }
    const int error = tiers_flush(tiers);
    if (error != 0) {
        return error;
    }
    return tiers_checkpoint_open(tiers, &snapshot->checkpoint);
}

/* Opens the engine's checkpoint, and fills in the backup's header. The checkpoint includes every
 * write that was acknowledged before the request. */
static int snapshot_take(struct snapshot *snapshot)
{
    struct tiers *tiers = snapshot->backups->options.tiers;
    struct tiers_stats stats;
    struct tiers_position position;
    int error = snapshot_checkpoint_open(snapshot);
    if (error != 0) {
        return error;
    }
    if (snapshot->head.may_lack_values) {
        tiers_checkpoint_allow_lost(snapshot->checkpoint);
    }
    snapshot->skips_hidden = snapshot->head.may_lack_values && needs_salvage(tiers);
    if (snapshot->skips_hidden) {
        if ((error = salvage_checkpoint(snapshot->checkpoint, &snapshot->losses)) != 0) {
            tiers_checkpoint_close(snapshot->checkpoint);
            snapshot->checkpoint = NULL;
            return error;
        }
        snapshot->head.lacks_hidden = snapshot->losses.ranges + snapshot->losses.records > 0;
    }
    tiers_checkpoint_position(snapshot->checkpoint, &position);
    tiers_stats(tiers, &stats);
    snapshot->head.index = position.index;
    snapshot->head.revision = position.revision;
    snapshot->head.time_ms = clock_wall_ms();
    snapshot->head.expected_bytes = stats.warm_used_bytes + stats.cold_bytes;
    return 0;
}

static bool is_outdated(const struct snapshot *snapshot)
{
    return tiers_purge_last(snapshot->backups->options.tiers) > snapshot->erasure;
}

static void snapshot_end(struct snapshot *snapshot)
{
    snapshot->closing = true;
    pthread_cond_signal(&snapshot->changed);
}

/* Ends all snapshots that nobody is downloading. While a snapshot is open, the engine cannot
 * rewrite a damaged file of the cold tier, or finish removing erased values from its files. The
 * caller holds the mutex. */
static void end_idle_snapshots(struct backups *backups)
{
    for (struct snapshot *each = backups->snapshots; each != NULL; each = each->next) {
        if (each->stream == NULL) {
            snapshot_end(each);
        }
    }
}

static const char *wait_reason(struct tiers *tiers, int error)
{
    return error == TIERS_BUSY ? "a damaged file of this node's cold tier has yet to be rewritten"
           : tiers_purge_is_stuck(tiers)
               ? "erased versions cannot leave this node's files, since a disk fails "
                 "or is full: see its log, or back up another member with --stale"
               : "erased versions have yet to leave this node's files";
}

/* Calls snapshot_take(), and retries while a repair or a purge is pending. Returns TIERS_BUSY after
 * WAIT_MS_MAX, or if the stream is gone. The caller holds the mutex, which is released during each
 * attempt and wait. */
static int snapshot_await(struct snapshot *snapshot)
{
    struct backups *backups = snapshot->backups;
    struct tiers *tiers = backups->options.tiers;
    /* Serial number of the last erasure whose data was gone from the files at the last attempt. */
    uint64_t purged = 0;
    int error = TIERS_BUSY;
    while (snapshot->stream != NULL && !snapshot->closing) {
        if (clock_now_ms() - snapshot->began_ms >= WAIT_MS_MAX) {
            /* If a repair waits for another member, report a failure instead of "try again",
             * because that member may never answer. */
            char text[TEXT_BYTES];
            if (describe_waiting_repairs(tiers, text)) {
                stream_fail(snapshot->stream, BACKUP_PIECE_FAILED, text);
            } else {
                stream_fail(snapshot->stream, BACKUP_PIECE_WAITS, wait_reason(tiers, error));
            }
            break;
        }
        if (error == TIERS_BUSY || purged != tiers_purged(tiers)) {
            purged = tiers_purged(tiers);
            pthread_mutex_unlock(&backups->mutex);
            error = snapshot_take(snapshot);
            pthread_mutex_lock(&backups->mutex);
            if (error != TIERS_BUSY && error != TIERS_PENDING) {
                return error;
            }
            end_idle_snapshots(backups);
        }
        const struct timespec deadline = clock_deadline(LOOK_MS);
        pthread_cond_timedwait(&snapshot->changed, &backups->mutex, &deadline);
    }
    return TIERS_BUSY;
}

/* Waits for a new stream to serve. Returns false if the snapshot should end instead. The caller
 * holds the mutex. */
static bool stream_wait(struct snapshot *snapshot)
{
    struct backups *backups = snapshot->backups;
    for (;;) {
        uint64_t now = clock_now_ms();
        uint64_t keep = snapshot->complete ? COMPLETE_KEEP_MS : backups->options.keep_ms;
        if (snapshot->closing || now - snapshot->began_ms >= BACKUPS_MS_MAX ||
            (snapshot->stream == NULL &&
             (now - snapshot->left_ms >= keep || is_outdated(snapshot) ||
              tiers_room_is_short(backups->options.tiers) ||
              tiers_checkpoint_is_in_the_way(snapshot->checkpoint)))) {
            return false;
        }
        if (snapshot->stream != NULL && snapshot->stream->phase == STREAM_NEW) {
            return true;
        }
        struct timespec deadline = clock_deadline(LOOK_MS);
        pthread_cond_timedwait(&snapshot->changed, &backups->mutex, &deadline);
    }
}

static void success_note(struct backups *backups)
{
    pthread_mutex_lock(&backups->last_mutex);
    backups->last_s = clock_wall_ms() / 1000;
    last_backup_store(backups->options.data_directory, backups->last_s);
    pthread_mutex_unlock(&backups->last_mutex);
}

/* Sends the backup to the current stream, and reports the outcome. The caller holds the mutex,
 * which is released while the data is sent. */
static void stream_serve(struct snapshot *snapshot)
{
    struct backups *backups = snapshot->backups;
    struct pass pass = {.snapshot = snapshot,
                        .number = snapshot->n_passes,
                        .lacks_head = !snapshot->stream->goes_on};
    uint32_t part = snapshot->stream->part;
    snapshot->stream->phase = STREAM_WRITING;
    snapshot->stream->revision = snapshot->head.revision;
    pthread_mutex_unlock(&backups->mutex);
    const int error = state_write(&pass, part);
    const struct failure failure = failure_of(&pass, error);
    if (error != 0 && error != SINK_LEFT) {
        events_add("backup", "A backup failed: %s", failure.text);
        log_warning("backup interrupted", LOG_TEXT("cause", failure.text));
    } else if (error == 0 && pass.n_lost > 0) {
        log_warning("backup lacks lost values", LOG_U64("values", pass.n_lost),
                    LOG_TEXT("first", pass.names));
    }
    if (error == 0) {
        success_note(backups);
    }
    pthread_mutex_lock(&backups->mutex);
    if (failure.kind != BACKUP_PIECE_FAILED) {
        backups->endings[backups->n_endings++ % ENDINGS_MAX] =
            (struct ending){snapshot->head.id, clock_now_ms(), failure};
        snapshot->closing = true;
    }
    if (error != 0 && (is_served(&pass) || (snapshot->closing && snapshot->stream != NULL))) {
        stream_fail(snapshot->stream, failure.kind, error == SINK_LEFT ? ENDED : failure.text);
    } else if (is_served(&pass)) {
        snapshot->complete = true;
        snapshot->stream->phase = STREAM_WRITTEN;
        stream_wake(snapshot->stream);
        events_add("backup", "A backup of revision %" PRIu64 " was sent", snapshot->head.revision);
        log_info("backup sent", LOG_U64("revision", snapshot->head.revision));
    }
}

static void snapshot_run(void *argument)
{
    struct snapshot *snapshot = argument;
    struct backups *backups = snapshot->backups;
    pthread_mutex_lock(&backups->mutex);
    const int error = snapshot_await(snapshot);
    while (error == 0 && stream_wait(snapshot)) {
        stream_serve(snapshot);
    }
    if (snapshot->stream != NULL) {
        const bool has_failed = error != 0 && error != TIERS_BUSY;
        stream_fail(snapshot->stream, BACKUP_PIECE_FAILED,
                    has_failed ? tiers_strerror(error) : ENDED);
    }
    snapshot->closing = true;
    pthread_mutex_unlock(&backups->mutex);
    if (snapshot->checkpoint != NULL) {
        tiers_checkpoint_close(snapshot->checkpoint);
    }
    pthread_mutex_lock(&backups->mutex);
    snapshot->ended = true;
    pthread_mutex_unlock(&backups->mutex);
}

/* ---- Creating and freeing snapshots ---- */

static void snapshot_free(struct snapshot *snapshot)
{
    thread_join(&snapshot->thread);
    pthread_cond_destroy(&snapshot->changed);
    free(snapshot);
}

/* Frees the snapshots whose threads have finished. The caller holds the mutex. */
static void ended_remove(struct backups *backups)
{
    struct snapshot **link = &backups->snapshots;
    while (*link != NULL) {
        struct snapshot *snapshot = *link;
        if (!snapshot->ended) {
            link = &snapshot->next;
            continue;
        }
        *link = snapshot->next;
        snapshot_free(snapshot);
    }
}

/* Returns whether another snapshot may start. At the limit, first ends the snapshot that has been
 * idle for longest, if there is one. The caller holds the mutex. */
static bool room_make(struct backups *backups)
{
    struct snapshot *idle = NULL;
    size_t n = 0;
    for (struct snapshot *snapshot = backups->snapshots; snapshot != NULL;
         snapshot = snapshot->next) {
        n += snapshot->closing ? 0 : 1;
        if (!snapshot->closing && snapshot->stream == NULL &&
            (idle == NULL || snapshot->left_ms < idle->left_ms)) {
            idle = snapshot;
        }
    }
    if (n >= BACKUPS_MAX && idle != NULL) {
        snapshot_end(idle);
        n--;
    }
    return n < BACKUPS_MAX;
}

/* Creates a snapshot and starts its thread. Returns 0, BACKUPS_BUSY or BACKUPS_NO_MEMORY. The
 * caller holds the mutex. */
static int snapshot_begin(struct backups *backups, const struct backup_request *request,
                          struct snapshot **ret_snapshot)
{
    if (!room_make(backups)) {
        return BACKUPS_BUSY;
    }
    struct snapshot *snapshot = calloc(1, sizeof(*snapshot));
    if (snapshot == NULL) {
        return BACKUPS_NO_MEMORY;
    }
    struct backup_head *head = &snapshot->head;
    snapshot->backups = backups;
    snapshot->began_ms = snapshot->left_ms = clock_now_ms();
    snapshot->erasure = tiers_purge_last(backups->options.tiers);
    if (getrandom(&head->id, sizeof(head->id), 0) < 0) {
        head->id = clock_now_ns();
    }
    head->id |= 1;
    head->cluster_id = request->cluster_id;
    head->may_lack_values = request->skips_damaged;
    snprintf(head->version, sizeof(head->version), "%s", backups->options.version);
    snprintf(head->node, sizeof(head->node), "%s", backups->options.node);
    clock_condition_init(&snapshot->changed);
    /* The new thread first locks the mutex, so it cannot run before the caller has attached the
     * stream. */
    if (thread_start(&snapshot->thread, "backup", snapshot_run, snapshot) != 0) {
        pthread_cond_destroy(&snapshot->changed);
        free(snapshot);
        return BACKUPS_NO_MEMORY;
    }
    snapshot->next = backups->snapshots;
    backups->snapshots = snapshot;
    *ret_snapshot = snapshot;
    return 0;
}

struct backups *backups_open(const struct backups_options *options)
{
    struct backups *backups = calloc(1, sizeof(*backups));
    if (backups != NULL) {
        backups->options = *options;
        backups->last_s = last_backup_load_s(options->data_directory);
        pthread_mutex_init(&backups->mutex, NULL);
        pthread_mutex_init(&backups->last_mutex, NULL);
    }
    return backups;
}

void backups_close(struct backups *backups)
{
    if (backups == NULL) {
        return;
    }
    pthread_mutex_lock(&backups->mutex);
    for (struct snapshot *snapshot = backups->snapshots; snapshot != NULL;
         snapshot = snapshot->next) {
        snapshot_end(snapshot);
    }
    pthread_mutex_unlock(&backups->mutex);
    while (backups->snapshots != NULL) {
        struct snapshot *snapshot = backups->snapshots;
        backups->snapshots = snapshot->next;
        snapshot_free(snapshot);
    }
    pthread_mutex_destroy(&backups->mutex);
    pthread_mutex_destroy(&backups->last_mutex);
    free(backups);
}

uint64_t backups_last_s(const struct backups *backups)
{
    return backups->last_s;
}

/* ---- Opening, reading and closing a download ---- */

/* Returns the snapshot with this id if it can still be resumed, or else NULL. The caller holds the
 * mutex. */
static struct snapshot *snapshot_find(const struct backups *backups, uint64_t id)
{
    struct snapshot *snapshot = backups->snapshots;
    while (snapshot != NULL &&
           (snapshot->head.id != id || snapshot->closing || is_outdated(snapshot))) {
        snapshot = snapshot->next;
    }
    return snapshot;
}

/* If backup `id` has recently failed permanently, fails the stream with the same cause and returns
 * true. The cause is reported only once, so that a later request can start a new backup. The caller
 * holds the mutex. */
static bool report_saved_failure(struct backup_stream *stream, uint64_t id)
{
    for (size_t i = 0; i < ENDINGS_MAX; i++) {
        struct ending *ending = &stream->backups->endings[i];
        if (ending->id == id && clock_now_ms() - ending->ended_ms < ENDING_MS_MAX) {
            ending->id = 0;
            stream->failure = ending->failure;
            stream->phase = STREAM_FAILED;
            stream_wake(stream);
            return true;
        }
    }
    return false;
}

int backup_stream_open(struct backups *backups, const struct backup_request *request,
                       struct backup_stream **ret_stream)
{
    struct backup_stream *stream = calloc(1, sizeof(*stream));
    if (stream == NULL || (stream->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) < 0) {
        free(stream);
        return BACKUPS_NO_MEMORY;
    }
    const uint64_t id = request->id;
    stream->backups = backups;
    stream->part = request->part;
    stream->goes_on = id != 0;
    int error = 0;
    pthread_mutex_lock(&backups->mutex);
    ended_remove(backups);
    if (id == 0) {
        error = snapshot_begin(backups, request, &stream->snapshot);
    } else if ((stream->snapshot = snapshot_find(backups, id)) == NULL) {
        error = report_saved_failure(stream, id) ? 0 : BACKUPS_GONE;
    } else if (stream->snapshot->stream != NULL) {
        stream_fail(stream->snapshot->stream, BACKUP_PIECE_FAILED,
                    "another request goes on with this backup");
    }
    if (stream->snapshot != NULL) {
        stream->snapshot->stream = stream;
        stream->snapshot->n_passes++;
        stream->snapshot->complete = false;
        pthread_cond_signal(&stream->snapshot->changed);
    }
    pthread_mutex_unlock(&backups->mutex);
    if (error == 0) {
        *ret_stream = stream;
    } else {
        close(stream->event_fd);
        free(stream);
    }
    return error;
}

void backup_stream_close(struct backup_stream *stream)
{
    struct backups *backups = stream->backups;
    pthread_mutex_lock(&backups->mutex);
    if (stream->snapshot != NULL) {
        stream->snapshot->left_ms = clock_now_ms();
        stream->snapshot->stream = NULL;
        pthread_cond_signal(&stream->snapshot->changed);
    }
    pthread_mutex_unlock(&backups->mutex);
    close(stream->event_fd);
    free(stream->ready);
    free(stream->taken);
    free(stream);
}

enum backup_piece backup_stream_next(struct backup_stream *stream, const void **ret_bytes,
                                     size_t *ret_n)
{
    struct backups *backups = stream->backups;
    enum backup_piece piece = BACKUP_PIECE_LATER;
    eventfd_t events;
    pthread_mutex_lock(&backups->mutex);
    /* The read only resets the eventfd, and fails harmlessly if it was not set. */
    /* NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): the eventfd is nonblocking */
    (void)eventfd_read(stream->event_fd, &events);
    free(stream->taken);
    stream->taken = stream->ready;
    stream->ready = NULL;
    if (stream->taken != NULL) {
        *ret_bytes = stream->taken;
        *ret_n = stream->ready_bytes;
        piece = BACKUP_PIECE_READY;
        if (stream->snapshot != NULL) {
            pthread_cond_signal(&stream->snapshot->changed);
        }
    } else if (stream->phase == STREAM_WRITTEN) {
        piece = BACKUP_PIECE_END;
    } else if (stream->phase == STREAM_FAILED) {
        piece = stream->failure.kind;
    }
    pthread_mutex_unlock(&backups->mutex);
    return piece;
}

int backup_stream_fd(const struct backup_stream *stream)
{
    return stream->event_fd;
}

uint64_t backup_stream_revision(const struct backup_stream *stream)
{
    return stream->revision;
}

const char *backup_stream_error(const struct backup_stream *stream)
{
    return stream->failure.text;
}
