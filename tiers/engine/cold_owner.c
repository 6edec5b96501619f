/* Checks that a cold directory belongs to the index in the warm directory, before the engine
 * deletes or truncates any cold segment (cold_owner.h).
 *
 * 1. If the warm and the cold directory have the same *mark*, they belong to one store. A mark is a
 *    file with one line: MARK_MAGIC, and a random number twice in hexadecimal. A damaged mark
 *    counts as absent.
 * 2. Without matching marks, the records of one segment are compared with the index.
 * 3. In both cases, the newest segments must have no record that is newer than the index.
 *
 * A mismatch is TIERS_CORRUPT. The check changes no file.
 */
#include "engine/cold_owner.h"

#include "base/error_text.h"
#include "base/file.h"
#include "cold/header.h"
#include "record/record.h"
#include "uring/uring.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>
#include <unistd.h>

#define MARK_MAGIC "tiers-store 1"
#define MARK_BYTES 64
/* A segment belongs to the index once this many of its records are where the index expects them. */
#define MATCHES_ENOUGH 16384

/* ---- The marks: files that pair a warm and a cold directory ---- */

static struct file_path mark_path(const char *directory)
{
    return file_path_of("%s/" COLD_OWNER_MARK_NAME, directory);
}

/* Returns the number in the directory's mark, or 0 if the mark is missing or damaged. */
static uint64_t mark_read(const char *directory)
{
    char text[MARK_BYTES];
    uint64_t number, again;
    const bool read = file_load(AT_FDCWD, mark_path(directory).text, text, sizeof(text)) > 0 &&
                      sscanf(text, MARK_MAGIC " %16" SCNx64 " %16" SCNx64, &number, &again) == 2;
    return read && number == again ? number : 0;
}

static bool mark_write(const char *directory, uint64_t number)
{
    char text[MARK_BYTES];
    const int n =
        snprintf(text, sizeof(text), MARK_MAGIC " %016" PRIx64 " %016" PRIx64 "\n", number, number);
    const struct file_path path = mark_path(directory);
    return file_store(path.text, text, (size_t)n) == 0 && file_parent_sync(path.text) == 0;
}

bool cold_owner_marks_differ(const char *warm_dir, const char *cold_dir)
{
    const uint64_t warm = mark_read(warm_dir), cold = mark_read(cold_dir);
    return warm != 0 && cold != 0 && warm != cold;
}

void cold_owner_mark(const char *warm_dir, const char *cold_dir)
{
    uint64_t number = mark_read(warm_dir);
    if (number == 0 && (getrandom(&number, sizeof(number), 0) != sizeof(number) ||
                        !mark_write(warm_dir, number))) {
        return;
    }
    if (mark_read(cold_dir) != number) {
        (void)mark_write(cold_dir, number);
    }
}

int cold_owner_lock(const char *cold_dir, int *ret_lock_fd, char *error_text,
                    size_t error_text_size)
{
    const int fd = file_open(AT_FDCWD, cold_dir, O_RDONLY | O_DIRECTORY, 0);
    if (fd < 0) {
        return uring_status(
            error_text_errno(error_text, error_text_size, "cannot open %s", cold_dir));
    }
    /* Ignore errors other than EWOULDBLOCK: they mean that the file system cannot lock directories.
     */
    if (flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        close(fd);
        error_text_print(error_text, error_text_size, "another store uses %s", cold_dir);
        return TIERS_LOCKED;
    }
    *ret_lock_fd = fd;
    return 0;
}

/* ---- Comparing records with the index ---- */

/* The result of comparing the records of one segment with the index. */
struct tally {
    uint64_t records;
    uint64_t held;                 /* Records whose version the index has, at any location */
    uint64_t placed, placed_bytes; /* Number and size of the records to which the index points */
    bool contradicted; /* The index points to a record, but expects a different value there */
    bool damaged;
    bool hidden; /* Damage in the index has made the look-up of some record's key fail */
};

static bool points_to(const struct warm_item *item, const struct cold_item *record)
{
    return item->cold && item->location.segment == record->location.segment &&
           item->location.offset == record->location.offset;
}

/* Finds the item that points to the record, or else the key's present one. A replaced version that
 * the engine keeps (tiers/kept.h) has a live record too. */
static int item_find(struct warm_read *read, const struct cold_item *record,
                     struct warm_item *ret_item)
{
    if (record->space == TIERS_SPACE_USER &&
        warm_get(read, WARM_SPACE_KEPT, record->key, record->key_len, ret_item) == 0 &&
        points_to(ret_item, record)) {
        return 0;
    }
    return warm_get(read, record->space, record->key, record->key_len, ret_item);
}

/* Looks up the record's key in the index, and adds the outcome to `tally`. */
static int record_compare(struct warm_read *read, const struct cold_item *record,
                          struct tally *tally)
{
    struct warm_item item;
    const int error = item_find(read, record, &item);
    tally->records++;
    if (error != 0) {
        tally->hidden |= error == TIERS_CORRUPT;
        return error == TIERS_NOT_FOUND || error == TIERS_CORRUPT ? 0 : error;
    }
    const bool same =
        record_digest_fits(item.digest, record->space, record->key, record->key_len, record->value,
                           record->value_len, &item.meta, &item.claims);
    tally->held += same && item.meta.mod_revision == record->meta.mod_revision;
    if (points_to(&item, record)) {
        tally->placed++;
        tally->placed_bytes += cold_share(&record->location, record->value_len);
        tally->contradicted |= !same;
    }
    return 0;
}

static int segment_compare(struct cold *cold, struct warm_read *read, uint64_t id,
                           struct tally *ret_tally)
{
    struct cold_scan *scan = NULL;
    struct tally tally = {0};
    int error = cold_scan_open(cold, id, &scan);
    while (error == 0 && tally.placed < MATCHES_ENOUGH && !tally.contradicted) {
        struct cold_item record;
        error = cold_scan_next(scan, &record);
        if (error == 0) {
            error = record_compare(read, &record, &tally);
        } else if (error == TIERS_CORRUPT) {
            tally.damaged = true;
            error = 0;
        }
    }
    cold_scan_close(scan);
    *ret_tally = tally;
    return error == TIERS_NOT_FOUND ? 0 : error;
}

/* Decides from a segment with live records whether the directory belongs to the index. The live
 * records must be where the index expects them. Some may be missing if the segment or the index is
 * damaged. */
static int check_live_segment(struct cold *cold, struct warm_read *read,
                              const struct warm_segment *segment, bool *ret_is_own)
{
    struct tally tally;
    const int error = segment_compare(cold, read, segment->id, &tally);
    *ret_is_own = !tally.contradicted &&
                  (tally.placed == MATCHES_ENOUGH || tally.placed_bytes == segment->live_bytes ||
                   ((tally.damaged || tally.hidden) && (tally.placed > 0 || tally.records == 0)));
    /* Accept a segment that is missing or has a newer format. cold_open reports these cases later.
     */
    *ret_is_own |= error == TIERS_STALE || error == TIERS_VERSION;
    if (error == 0 && !*ret_is_own && tally.hidden) {
        return TIERS_CORRUPT;
    }
    return error == TIERS_STALE || error == TIERS_VERSION ? 0 : error;
}

/* Decides whether the directory belongs to an index that has no cold values. Segments that the
 * index does not list must look like the remains of one write batch after a crash: copies of values
 * that the index still has. */
static int check_unknown_segments(struct cold *cold, struct warm_read *read,
                                  const struct warm_segment *segments, size_t n, bool is_marked,
                                  bool *ret_is_own)
{
    struct tally tally = {0};
    int error = 0;
    size_t i = 0;
    for (uint64_t id = cold_segment_after(cold, 0); id != 0 && error == 0 && tally.records == 0;
         id = cold_segment_after(cold, id)) {
        while (i < n && segments[i].id < id) {
            i++;
        }
        if (i == n || segments[i].id != id) {
            error = segment_compare(cold, read, id, &tally);
        }
    }
    *ret_is_own = tally.records == 0 ||
                  (tally.held > 0 && !is_marked && cold_segments(cold) <= n + COLD_TOUCHED_MAX);
    return error == 0 && !*ret_is_own && tally.hidden ? TIERS_CORRUPT : error;
}

/* Decides from the records whether the directory belongs to the index. Uses the newest segment with
 * live records, because replicas may begin with the same records, and differ most in their newest
 * segments. */
static int check_records(struct warm *warm, struct cold *cold, const struct warm_segment *segments,
                         size_t n, bool is_marked, bool *ret_is_own)
{
    struct warm_read *read = NULL;
    int error = warm_snapshot_open(warm, &read);
    if (error != 0) {
        return error;
    }
    size_t live = n;
    while (live > 0 && segments[live - 1].live_bytes == 0) {
        live--;
    }
    if (live > 0) {
        error = check_live_segment(cold, read, &segments[live - 1], ret_is_own);
    } else {
        error = check_unknown_segments(cold, read, segments, n, is_marked, ret_is_own);
    }
    warm_read_close(read);
    return error;
}

/* ---- Detecting an index that is older than the segments ---- */

/* Returns true if the segment has an intact record newer than `revision`. A segment that cannot be
 * read proves nothing, and gives false. */
static bool segment_is_ahead(struct cold *cold, uint64_t id, uint64_t revision)
{
    struct cold_scan *scan = NULL;
    bool is_ahead = false;
    int status = cold_scan_open(cold, id, &scan);
    while (status == 0 && !is_ahead) {
        struct cold_item record;
        status = cold_scan_peek(scan, &record);
        if (status == 0 && record.meta.mod_revision > revision) {
            status = cold_scan_read(scan, &record);
            is_ahead = status == 0;
        }
    }
    cold_scan_close(scan);
    return is_ahead;
}

/* Returns true if the cold directory has records newer than the index. A crash cannot cause that,
 * because a value reaches the index before it moves to the cold tier. Checks only the newest two
 * segments, and only if opening would delete or truncate something. */
static bool is_ahead(struct warm *warm, struct cold *cold, const struct warm_segment *segments,
                     size_t n)
{
    struct tiers_position position;
    uint64_t known_bytes = 0, newest = 0, before = 0;
    for (size_t i = 0; i < n; i++) {
        known_bytes += segments[i].bytes;
    }
    for (uint64_t id = n > 0 ? segments[n - 1].id - 1 : 0;
         (id = cold_segment_after(cold, id)) != 0;) {
        before = newest;
        newest = id;
    }
    warm_position(warm, &position);
    return cold_bytes(cold) != known_bytes && (segment_is_ahead(cold, newest, position.revision) ||
                                               segment_is_ahead(cold, before, position.revision));
}

int cold_owner_check(struct warm *warm, const char *warm_dir, const struct cold_options *cold,
                     const struct warm_segment *segments, size_t n, bool *ret_is_mismatch,
                     char *error_text, size_t error_text_size)
{
    const uint64_t mark = mark_read(cold->directory);
    bool is_own = mark != 0 && mark == mark_read(warm_dir);
    struct cold_options options = *cold;
    struct cold *found = NULL;
    options.as_found = true;
    int error = cold_open(&options, NULL, 0, 0, &found, error_text, error_text_size);
    if (error != 0) {
        return error;
    }
    if (!is_own) {
        error = check_records(warm, found, segments, n, mark != 0, &is_own);
    }
    if (error != 0) {
        error_text_print(error_text, error_text_size, "cannot compare %s with its index: %s %s",
                         cold->directory, tiers_strerror(error), cold_error_text(found));
    } else if (!is_own) {
        error_text_print(error_text, error_text_size,
                         "%s belongs to another store: its segments do not match the index in %s. "
                         "Nothing was changed; check the path and what is mounted there",
                         cold->directory, warm_dir);
        *ret_is_mismatch = true;
        error = TIERS_CORRUPT;
    } else if (is_ahead(warm, found, segments, n)) {
        error_text_print(
            error_text, error_text_size,
            "%s has newer values than the index in %s, which is an older copy or a replica's. "
            "Nothing was changed; use both directories from the same time",
            cold->directory, warm_dir);
        *ret_is_mismatch = true;
        error = TIERS_CORRUPT;
    }
    cold_close(found);
    return error;
}
