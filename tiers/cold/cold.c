/* The write path of the cold tier: see cold.h.
 *
 * 1. A record gets the next offset of the *active* segment, the one file that is open for appends.
 * 2. The record or its pack is encoded (cold/append.c) into one of a few large buffers
 *    (cold/write.c). Full buffers are written while the next one fills.
 * 3. cold_sync pads the partial buffer to a whole block, waits for the writes and calls fsync. The
 *    next record then begins with the next block, so that synced bytes are never written again.
 *
 * A failed write invalidates all records since the last sync. Every further append and sync returns
 * the same error, until cold_abandon drops those records.
 *
 * After a failed fsync nobody knows what is on the disk: appends, syncs and scans return
 * TIERS_STOPPED from then on. But if the program monitors the disk (tiers_cold_watch), a failed
 * fsync only invalidates the records. cold_abandon then closes their file to further appends, so
 * that the fsync is never repeated.
 *
 * Runs on the engine's background thread, the mover, except for the functions that cold.h allows on
 * any thread.
 */
#include "cold/cold.h"

#include "base/file.h"
#include "cold/internal.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A segment's compression dictionary may take up to 1/32 of the segment's size. */
#define DICTIONARY_SHARE 32

/* cold_open searches this many of the newest segments for a compression dictionary to reuse. */
#define DICTIONARY_LOOKS_MAX 16

const char *cold_error_text(const struct cold *cold)
{
    return cold->error_text;
}

int cold_segment_open(const struct cold *cold, uint64_t id, int *ret_fd)
{
    const int fd = cold_files_descriptor(&cold->files, id, O_RDONLY);
    if (fd < 0) {
        return errno == ENOENT ? TIERS_STALE : uring_status(errno);
    }
    *ret_fd = fd;
    return 0;
}

bool cold_segment_is_prepared(struct cold *cold, uint64_t id)
{
    uint32_t dictionary = 0;
    return !atomic_load_explicit(&cold->health.watched, memory_order_relaxed) ||
           (cold_files_is_open(&cold->files, id, &dictionary) &&
            (dictionary == 0 || cold_dictionaries_has(&cold->dictionaries, dictionary)));
}

static void segment_prepare(struct cold *cold, uint64_t id)
{
    struct cold_file *file = NULL;
    struct cold_dictionary *dictionary = NULL;
    uint64_t bytes = 0;
    if (cold_files_acquire(&cold->files, id, &file, &bytes) != 0) {
        return;
    }
    if (!cold_segment_is_prepared(cold, id)) {
        int status = cold_dictionaries_get(&cold->dictionaries, &cold->files, file, 0, &dictionary);
        if (status != TIERS_IO && status != TIERS_NO_MEMORY) {
            cold_files_dictionary_note(&cold->files, file, status == 0 ? dictionary->id : 0);
        }
        cold_dictionary_release(dictionary);
    }
    cold_files_release(&cold->files, file);
}

int cold_segment_prepare(struct cold *cold, uint64_t id)
{
    struct cold_health *health = &cold->health;
    if (cold_segment_is_prepared(cold, id)) {
        return 0;
    }
    bool refused = atomic_fetch_add(&health->n_preparing, 1) > 0 && atomic_load(&health->suspended);
    if (!refused) {
        segment_prepare(cold, id);
    }
    atomic_fetch_sub(&health->n_preparing, 1);
    return refused ? TIERS_IO : 0;
}

uint64_t cold_bytes(const struct cold *cold)
{
    return atomic_load(&cold->files.bytes);
}

uint64_t cold_segments(const struct cold *cold)
{
    return atomic_load(&cold->files.count);
}

uint64_t cold_dropped_bytes(const struct cold *cold)
{
    return atomic_load(&cold->files.dropped_bytes);
}

const char *cold_io_uring_refusal(const struct cold *cold)
{
    return uring_threads_reason(cold->threads);
}

uint64_t cold_appended_bytes(const struct cold *cold)
{
    return cold->appended_bytes;
}

/* ---- Opening and closing the cold tier ---- */

/* Makes the dictionary of the newest segment that has one the current dictionary. Failures are
 * ignored, since the cold tier also works without a dictionary. */
static void dictionary_find(struct cold *cold)
{
    const struct cold_files *files = &cold->files;
    for (size_t i = files->n; i > 0 && files->n - i < DICTIONARY_LOOKS_MAX; i--) {
        if (cold_dictionaries_of_segment(cold, files->items[i - 1]->id, 0, &cold->dictionary) ==
            0) {
            return;
        }
    }
}

int cold_open(const struct cold_options *options, const struct cold_known *known, size_t n_known,
              uint64_t next_id, struct cold **ret_cold, char *error_text, size_t error_text_size)
{
    char unwanted[1];
    if (error_text == NULL) {
        error_text = unwanted;
        error_text_size = sizeof(unwanted);
    }
    if (options->segment_bytes == 0 || options->read_depth == 0 ||
        options->read_depth > URING_DEPTH_MAX || options->read_queue > COLD_READ_QUEUE_MAX) {
        snprintf(error_text, error_text_size,
                 "the cold tier needs a segment size, and a read depth of 1 to %d",
                 URING_DEPTH_MAX);
        return TIERS_INVALID;
    }
    struct cold *cold = calloc(1, sizeof(*cold));
    if (cold == NULL) {
        snprintf(error_text, error_text_size, "out of memory for the cold tier");
        return TIERS_NO_MEMORY;
    }
    cold->segment_bytes = options->segment_bytes;
    cold->read_depth = options->read_depth;
    cold->read_queue = options->read_queue;
    cold->read_bytes_max = options->read_bytes != 0 ? options->read_bytes : UINT64_MAX;
    cold->active_fd = -1;
    cold->next_id = next_id == 0 ? 1 : next_id;
    for (size_t i = 0; i < n_known; i++) {
        if (cold->next_id <= known[i].id) {
            cold->next_id = known[i].id + 1;
        }
    }

    cold->threads = uring_threads_new(URING_THREADS_IDLE_MS);
    if (cold->threads == NULL) {
        snprintf(error_text, error_text_size, "out of memory for the cold tier");
        free(cold);
        return TIERS_NO_MEMORY;
    }
    cold_dictionaries_open(&cold->dictionaries);
    int status = cold_write_open(cold, error_text, error_text_size);
    if (status == 0) {
        status =
            cold_files_open(&cold->files, options, known, n_known, error_text, error_text_size);
    }
    if (status != 0) {
        cold_write_close(cold);
        uring_threads_free(cold->threads);
        cold_dictionaries_close(&cold->dictionaries);
        free(cold);
        return status;
    }
    cold_health_open(&cold->health);
    dictionary_find(cold);
    *ret_cold = cold;
    return 0;
}

void cold_read_bytes_set(struct cold *cold, uint64_t bytes)
{
    cold->read_bytes_max = bytes;
}

void cold_close(struct cold *cold)
{
    cold_abandon(cold);
    cold_write_close(cold);
    uring_threads_free(cold->threads);
    cold_files_close(&cold->files);
    cold_health_close(&cold->health);
    cold_dictionary_release(cold->dictionary);
    cold_dictionaries_close(&cold->dictionaries);
    free(cold);
}

/* ---- Creating, syncing and closing the segment that takes appends ---- */

static int fsync_descriptor(struct cold *cold, int fd, const char *what)
{
    cold->run_op = (struct uring_op){.kind = URING_FSYNC, .fd = fd};
    int result = uring_run(cold->ring, &cold->run_op);
    cold_health_written(&cold->health, result < 0 ? -result : 0);
    if (result >= 0) {
        return 0;
    }
    cold->stopped = cold->run_op.under_way || !atomic_load(&cold->health.watched);
    cold->failure = cold_fail(cold, TIERS_IO, "fsync of %s in %s failed: %s", what,
                              cold->files.directory, strerror(-result));
    return cold->failure;
}

static bool active_touched(const struct cold *cold)
{
    return cold->n_touched > 0 && cold->touched[cold->n_touched - 1].file == cold->active;
}

/* Makes the active segment durable up to its end, if it has grown. */
static int active_sync(struct cold *cold)
{
    if (!active_touched(cold)) {
        return 0;
    }
    int status = cold_write_flush(cold);
    if (status != 0) {
        return status;
    }
    status = cold_write_drain(cold);
    if (status != 0) {
        return status;
    }
    status = fsync_descriptor(cold, cold->active_fd, "a cold segment");
    if (status != 0) {
        return status;
    }
    cold->touched[cold->n_touched - 1].bytes = cold_write_end(cold);
    return 0;
}

/* Truncates the active segment to `bytes` and closes it, so that it gets no more appends. The
 * caller has made sure that no write to it is under way. */
static void active_close(struct cold *cold, uint64_t bytes)
{
    /* Frees preallocated blocks. If this fails, the next open does it. */
    (void)file_truncate(cold->active_fd, bytes);
    file_release(&cold->active_fd);
    cold->active = NULL;
    cold_dictionary_release(cold->active_dictionary);
    cold->active_dictionary = NULL;
}

static void touched_add(struct cold *cold, struct cold_file *file)
{
    assert(cold->n_touched < COLD_TOUCHED_MAX);
    cold->touched[cold->n_touched++] = (struct cold_touched){.file = file};
}

static bool dictionary_fits(const struct cold *cold)
{
    return cold->dictionary != NULL &&
           cold->segment_bytes / DICTIONARY_SHARE >= cold->dictionary->n_bytes;
}

/* Creates a segment file, and makes it the active segment. It gets the current dictionary if that
 * is small enough. */
static int active_create(struct cold *cold)
{
    uint64_t id = cold->next_id++;
    int status = cold_files_create(&cold->files, id, &cold->active, &cold->active_fd);
    if (status != 0) {
        cold_health_written(&cold->health, status == TIERS_IO       ? EIO
                                           : status == TIERS_ACCESS ? EACCES
                                                                    : ENOSPC);
        return cold_fail(cold, status, "cannot create cold segment %016" PRIx64 " in %s", id,
                         cold->files.directory);
    }
    cold->directory_changed = true;
    touched_add(cold, cold->active);
    if (dictionary_fits(cold)) {
        cold_dictionary_retain(cold->dictionary);
        cold->active_dictionary = cold->dictionary;
    }
    cold->active_has_packs = cold->writes_packs;
    cold_write_begin(cold);
    return 0;
}

int cold_active_prepare(struct cold *cold)
{
    bool full =
        cold->active != NULL && (cold_write_end(cold) >= cold->segment_bytes ||
                                 cold->active_has_packs != cold->writes_packs ||
                                 (cold->active_dictionary == NULL && dictionary_fits(cold)));
    bool ready = cold->active != NULL && !full;
    if (ready && active_touched(cold)) {
        return 0;
    }
    if (cold->n_touched == COLD_TOUCHED_MAX) {
        return TIERS_BUSY;
    }
    if (ready) {
        touched_add(cold, cold->active);
        return 0;
    }
    if (full) {
        int status = active_sync(cold);
        if (status != 0) {
            return status;
        }
        active_close(cold, cold_write_end(cold));
    }
    return active_create(cold);
}

/* ---- Syncing or discarding the appended records ---- */

void cold_flush(struct cold *cold)
{
    if (cold->stopped || cold->failure != 0 || !active_touched(cold)) {
        return;
    }
    if (cold_pack_append(cold) == 0) {
        (void)cold_write_flush(cold);
    }
}

int cold_sync(struct cold *cold, struct cold_known *touched, size_t *n)
{
    if (cold->stopped) {
        return TIERS_STOPPED;
    }
    if (cold->failure != 0) {
        return cold->failure;
    }
    if (cold->n_touched > *n) {
        return TIERS_INVALID;
    }

    int status = cold_pack_append(cold);
    if (status != 0) {
        return status;
    }
    status = active_sync(cold);
    if (status == 0 && cold->directory_changed) {
        status = fsync_descriptor(cold, cold->files.directory_fd, "the directory");
    }
    if (status != 0) {
        return status;
    }
    cold->directory_changed = false;
    assert(cold_pack_count(cold->pack) == 0);

    for (size_t i = 0; i < cold->n_touched; i++) {
        const struct cold_touched *grown = &cold->touched[i];
        cold_files_publish(&cold->files, grown->file, grown->bytes);
        touched[i] = (struct cold_known){.id = grown->file->id, .bytes = grown->bytes};
    }
    *n = cold->n_touched;
    cold->n_touched = 0;
    if (cold->active != NULL && cold_write_end(cold) >= cold->segment_bytes) {
        active_close(cold, cold_write_end(cold));
    }
    return 0;
}

void cold_sweep(struct cold *cold)
{
    cold_files_sweep(&cold->files);
}

void cold_rest(struct cold *cold)
{
    if (!cold->stopped && cold->failure == 0) {
        cold_write_rest(cold);
    }
}

void cold_abandon(struct cold *cold)
{
    cold_packing_cancel(cold);
    (void)cold_write_drain(cold);
    if (cold->active != NULL) {
        active_close(cold, cold->active->bytes);
    }
    for (size_t i = 0; i < cold->n_touched; i++) {
        const struct cold_file *file = cold->touched[i].file;
        if (file->bytes == 0) {
            (void)cold_files_delete(&cold->files, file->id);
        } else {
            cold_files_cut(&cold->files, file);
        }
    }
    cold->n_touched = 0;
    if (!cold->stopped) {
        cold->failure = 0;
    }
}

/* ---- Closing, listing and deleting segments ---- */

void cold_seal(struct cold *cold)
{
    if (cold->active != NULL && !active_touched(cold)) {
        active_close(cold, cold->active->bytes);
    }
}

void cold_segment_shorten(struct cold *cold, uint64_t id, uint64_t bytes)
{
    assert(!cold_segment_active(cold, id) && bytes > 0 && bytes % COLD_BLOCK_BYTES == 0);
    cold_files_shorten(&cold->files, id, bytes);
}

bool cold_segment_active(const struct cold *cold, uint64_t id)
{
    return cold->active != NULL && cold->active->id == id;
}

bool cold_segment_predates_packs(struct cold *cold, uint64_t id)
{
    alignas(COLD_BLOCK_BYTES) unsigned char block[COLD_BLOCK_BYTES];
    struct cold_file *file = NULL;
    struct cold_header header;
    uint64_t bytes = 0;
    if (cold_files_acquire(&cold->files, id, &file, &bytes) != 0) {
        return false;
    }
    const int status = cold_files_read(&cold->files, file, block, sizeof(block), 0);
    cold_files_release(&cold->files, file);
    return status == 0 && cold_header_read(id, block, &header) == 0 && !header.has_packs;
}

uint64_t cold_segment_after(struct cold *cold, uint64_t id)
{
    return cold_files_after(&cold->files, id, cold->active != NULL ? cold->active->id : 0);
}

uint64_t cold_segment_durable_after(struct cold *cold, uint64_t id)
{
    return cold_files_after(&cold->files, id, 0);
}

uint64_t cold_segment_next_id(const struct cold *cold)
{
    return cold->next_id;
}

int cold_tidy(struct cold *cold)
{
    return cold_files_tidy(&cold->files, cold->active, cold->error_text, sizeof(cold->error_text));
}

static void touched_remove(struct cold *cold, uint64_t id)
{
    for (size_t i = 0; i < cold->n_touched; i++) {
        if (cold->touched[i].file->id != id) {
            continue;
        }
        cold->n_touched--;
        memmove(cold->touched + i, cold->touched + i + 1,
                (cold->n_touched - i) * sizeof(*cold->touched));
        return;
    }
}

void cold_segment_delete(struct cold *cold, uint64_t id)
{
    if (cold_segment_active(cold, id)) {
        (void)cold_write_drain(cold);
        active_close(cold, cold->active->bytes);
    }
    touched_remove(cold, id);
    if (cold_files_delete(&cold->files, id) && !cold->stopped) {
        (void)fsync_descriptor(cold, cold->files.directory_fd, "the directory");
    }
}

/* ---- Training and replacing the compression dictionary ---- */

bool cold_dictionary_due(const struct cold *cold)
{
    return cold_samples_ready(cold->samples) &&
           cold->segment_bytes / DICTIONARY_SHARE >= COLD_DICTIONARY_BYTES_MAX;
}

int cold_dictionary_train(struct cold *cold, unsigned *ret_saved_percent)
{
    struct cold_dictionary *dictionary = NULL;
    int status =
        cold_samples_train(cold->samples, cold->dictionary, &dictionary, ret_saved_percent);
    if (status != 0) {
        return status;
    }
    cold_dictionary_use(cold, dictionary);
    cold_dictionary_release(dictionary);
    return 0;
}

void cold_dictionary_use(struct cold *cold, struct cold_dictionary *dictionary)
{
    cold_dictionaries_put(&cold->dictionaries, dictionary);
    cold_dictionary_retain(dictionary);
    cold_dictionary_release(cold->dictionary);
    cold->dictionary = dictionary;
}

const struct cold_dictionary *cold_dictionary_current(const struct cold *cold)
{
    return cold->dictionary;
}

void cold_dictionary_drop(struct cold *cold)
{
    cold_dictionary_release(cold->dictionary);
    cold->dictionary = NULL;
    cold_samples_drop(cold->samples, true);
}

void cold_samples_forget(struct cold *cold)
{
    cold_samples_drop(cold->samples, false);
}

int cold_segment_dictionary(struct cold *cold, uint64_t id, uint64_t *ret_checksum)
{
    struct cold_dictionary *dictionary = NULL;
    const int status = cold_dictionaries_of_segment(cold, id, 0, &dictionary);
    if (status == 0) {
        *ret_checksum = dictionary->checksum;
        cold_dictionary_release(dictionary);
    } else if (status != TIERS_NOT_FOUND) {
        cold_note(cold, "cannot read the header of cold segment %016" PRIx64 " in %s: %s", id,
                  cold->files.directory, tiers_strerror(status));
    }
    return status;
}
