/* This node downloads a new state from another node. That sender may have lost some values, and
 * sends only a "marker" for each: the key, its metadata and a hash (digest). This node's old state
 * may still have these values. This file copies them into the new state. See last_copies.h.
 *
 * 1. During the download, append each marker to an unlinked temporary file. So the markers take no
 *    memory, and the sender need not wait for this node's reads.
 * 2. After the download, look up each marker's key in the old state.
 * 3. If the digest matches, give the value to an engine that is opened on the new state, as a
 *    repair.
 * 4. Wait until that engine's background thread, the mover, has stored all these values.
 *
 * Failure: the download fails if the old state cannot be read, or if a value cannot be stored.
 */
#include "cluster/replica/transfer/last_copies.h"

#include "base/file.h"
#include "runtime/log.h"
#include "tiers/cold_disk.h"
#include "tiers/testing.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MARKER_HEAD_BYTES offsetof(struct tiers_damaged, key)
#define HOT_BYTES         (1u << 20)
#define WARM_BYTES        (1ull << 40) /* So large that no value is demoted to the cold tier */
#define STORE_PAUSE_MS    5
#define STORE_PAUSES_MAX  12000

struct side {
    /* The engine that this file has opened. NULL before that, or if `reader` belongs to the node's
     * running engine. */
    struct tiers *opened;
    struct tiers_reader *reader;
};

struct carrying {
    struct download *download;
    const struct replica_state_paths *paths;
    struct side from, to;
    uint64_t n_supplied;
};

static bool refuse(struct download *download, const struct tiers_damaged *marker, const char *why)
{
    return download_fail(download,
                         "it has lost a value of revision %llu, and this node may have the last "
                         "copy, but cannot read its own state (%s). `tierkv health` names the key: "
                         "write or delete it to give that value up",
                         (unsigned long long)marker->revision, why);
}

static bool markers_fail(struct download *download)
{
    return download_fail(download, "its lost values cannot be listed in %s: %s",
                         download->options->directory, strerror(errno));
}

static FILE *open_unlinked_file(const char *directory)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/markers.XXXXXX", directory);
    const int fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0) {
        return NULL;
    }
    FILE *file = NULL;
    if (file_unlink(AT_FDCWD, path) == 0) {
        file = fdopen(fd, "w+");
    }
    if (file == NULL) {
        close(fd);
    }
    return file;
}

bool last_copies_note(struct download *download, const struct tiers_damaged *marker)
{
    if (download->options->tiers == NULL && download->closed_warm == NULL) {
        return refuse(download, marker, "the index is too damaged");
    }
    if (download->markers == NULL) {
        download->markers = open_unlinked_file(download->options->directory);
    }
    if (download->markers == NULL ||
        fwrite(marker, MARKER_HEAD_BYTES + marker->key_len, 1, download->markers) != 1) {
        return markers_fail(download);
    }
    return true;
}

/* Returns the options for opening a state briefly. The engine then skips its integrity checks of
 * keys and stored values. */
static struct tiers_options options_of(const char *warm, const char *cold)
{
    return (struct tiers_options){.warm_dir = warm,
                                  .cold_dir = cold,
                                  .hot_bytes = HOT_BYTES,
                                  .warm_bytes = WARM_BYTES,
                                  .curve_off = true,
                                  .warm_check_bytes_max = 1,
                                  .repairs = true};
}

static void side_close(const struct side *side)
{
    if (side->reader != NULL) {
        tiers_reader_close(side->reader);
    }
    if (side->opened != NULL) {
        /* Errors are ignored: this engine has applied no log entry that a failed close could lose.
         */
        (void)tiers_close(side->opened);
    }
}

/* Opens a reader on the old state, and first the state itself if the node has closed it. */
static int open_old_state(struct carrying *carrying)
{
    struct download *download = carrying->download;
    struct tiers *tiers = download->options->tiers;
    int error = 0;
    if (tiers == NULL) {
        /* Open the engine without its background thread, which would rewrite the damaged files, or
         * stop at their damage. */
        const struct tiers_options options =
            options_of(download->closed_warm, download->closed_cold);
        error = tiers_simulation_open(&options, &tiers, NULL, 0);
        carrying->from.opened = tiers;
    }
    if (error == TIERS_CORRUPT) {
        /* Mark the old state as unreadable, so that later downloads fail at their first marker. */
        download->closed_warm = NULL;
    }
    if (error != 0) {
        return error;
    }
    return tiers_reader_open(tiers, &carrying->from.reader);
}

static int open_new_state(struct carrying *carrying)
{
    struct tiers_options options = options_of(carrying->paths->warm, carrying->paths->cold);
    options.warm_map_bytes = carrying->download->options->warm_map_bytes;
    const int error = tiers_open(&options, &carrying->to.opened, NULL, 0);
    if (error != 0) {
        return error;
    }
    return tiers_reader_open(carrying->to.opened, &carrying->to.reader);
}

/* Gives `copy` to the new state's engine as the repair of the marker's value. Returns 0 or a TIERS_
 * code. TIERS_BUSY means that earlier copies are not stored yet, so the caller should retry. */
static int copy_supply(struct carrying *carrying, const struct tiers_damaged *marker,
                       const struct tiers_record *copy)
{
    struct tiers *tiers = carrying->to.opened;
    struct tiers_damaged taken;
    const struct tiers_record *record;
    /* Read the key, which makes the engine put it on its list of damaged values. */
    int error = tiers_reader_get_wait(carrying->to.reader, marker->space, marker->key,
                                      marker->key_len, &record);
    if (error == 0) {
        tiers_record_release(record);
    }
    if (error != TIERS_CORRUPT) {
        return error;
    }
    while (tiers_repair_take(tiers, &taken) == 0) {
        if (taken.digest == marker->digest) {
            carrying->n_supplied++;
            return tiers_repair_put(tiers, &taken, tiers_record_value(copy), copy->value_len);
        }
        tiers_repair_fail(tiers, &taken);
    }
    return TIERS_BUSY;
}

static bool mover_await(const struct carrying *carrying, unsigned n_pauses)
{
    return n_pauses < STORE_PAUSES_MAX && thread_pause(&carrying->download->thread, STORE_PAUSE_MS);
}

static bool store_fail(const struct carrying *carrying, int error)
{
    return download_fail(carrying->download,
                         "the values that only this node has cannot be stored in %s: %s",
                         carrying->paths->warm, tiers_strerror(error));
}

static bool copy_store(struct carrying *carrying, const struct tiers_damaged *marker,
                       const struct tiers_record *copy)
{
    int error;
    if (carrying->to.reader == NULL) {
        error = open_new_state(carrying);
        if (error != 0) {
            return store_fail(carrying, error);
        }
    }
    unsigned n_pauses = 0;
    do {
        error = copy_supply(carrying, marker, copy);
    } while (error == TIERS_BUSY && mover_await(carrying, n_pauses++));
    if (error != 0) {
        return store_fail(carrying, error);
    }
    return true;
}

/* Looks for the marker's value in the old state, and stores a good copy in the new state. Also
 * succeeds if the old state has no good copy. Returns false if it cannot tell, or cannot store the
 * copy. */
static bool marker_replace(struct carrying *carrying, const struct tiers_damaged *marker)
{
    const struct tiers_record *copy;
    int error;
    if (carrying->from.reader == NULL) {
        error = open_old_state(carrying);
        if (error != 0) {
            return refuse(carrying->download, marker, tiers_strerror(error));
        }
    }
    struct tiers *tiers =
        carrying->from.opened != NULL ? carrying->from.opened : carrying->download->options->tiers;
    /* Check both before and after the read whether the value's file in the cold tier is missing. A
     * missing file may reappear during the read. */
    const bool was_away = tiers_cold_is_away(tiers, marker);
    error = tiers_reader_get_wait(carrying->from.reader, marker->space, marker->key,
                                  marker->key_len, &copy);
    if (error == TIERS_CORRUPT && (was_away || tiers_cold_is_away(tiers, marker))) {
        return refuse(carrying->download, marker, "a cold segment is missing or too short");
    }
    if (error == TIERS_NOT_FOUND || error == TIERS_CORRUPT) {
        return true;
    }
    if (error != 0) {
        return refuse(carrying->download, marker, tiers_strerror(error));
    }
    bool ok = true;
    if (tiers_record_digest(copy) == marker->digest) {
        ok = copy_store(carrying, marker, copy);
    }
    tiers_record_release(copy);
    return ok;
}

static bool markers_replace(struct carrying *carrying)
{
    struct download *download = carrying->download;
    FILE *file = download->markers;
    struct tiers_damaged marker;
    const long bytes = ftell(file);
    if (bytes < 0 || fseek(file, 0, SEEK_SET) != 0) {
        return markers_fail(download);
    }
    for (size_t at = 0; at < (size_t)bytes; at += MARKER_HEAD_BYTES + marker.key_len) {
        if (fread(&marker, MARKER_HEAD_BYTES, 1, file) != 1 ||
            marker.key_len > sizeof(marker.key) ||
            fread(marker.key, 1, marker.key_len, file) != marker.key_len) {
            return markers_fail(download);
        }
        if (download->thread.stopping || !marker_replace(carrying, &marker)) {
            return false;
        }
    }
    return true;
}

static bool copies_await(const struct carrying *carrying)
{
    struct tiers_stats stats;
    unsigned n_pauses = 0;
    do {
        tiers_stats(carrying->to.opened, &stats);
    } while (stats.repaired_values < carrying->n_supplied && mover_await(carrying, n_pauses++));
    if (stats.repaired_values < carrying->n_supplied) {
        return store_fail(carrying, TIERS_IO);
    }
    log_info("the new state got values that its sender has lost",
             LOG_U64("values", carrying->n_supplied));
    return true;
}

bool last_copies_carry(struct download *download, const struct replica_state_paths *paths)
{
    if (download->markers == NULL) {
        return true;
    }
    struct carrying carrying = {.download = download, .paths = paths};
    bool ok = markers_replace(&carrying);
    if (ok && carrying.n_supplied > 0) {
        ok = copies_await(&carrying);
    }
    side_close(&carrying.to);
    side_close(&carrying.from);
    return ok;
}
