/* Maintains and queries the summary of deletes (ends.h).
 *
 * Adding the deletes of a volume has four steps:
 * 1. Load the file. Start empty if it is damaged, or if its revisions do not connect with the
 *    volume's.
 * 2. Append an item for each delete, sort the items by key, and join those that overlap.
 * 3. While the summary is too large, merge neighbouring items into one key range.
 * 4. Replace the file atomically.
 *
 * A query gets no answer if it touches a merged range that has a later delete.
 */
#include "cluster/history/ends.h"

#include "base/array.h"
#include "base/damage_site.h"
#include "base/file.h"
#include "base/key.h"
#include "base/number.h"
#include "cluster/history/folder.h"
#include "cluster/history/history.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <xxhash.h>

#define MAGIC       "tierkv-ends 1\n"
#define MAGIC_BYTES (sizeof(MAGIC) - 1)
#define FRAME_BYTES (MAGIC_BYTES + 3 * sizeof(uint64_t))

/* The summary may take the history's size limit divided by SHARE, but at least BYTES_MIN. */
#define SHARE     128
#define BYTES_MIN (32u << 10)
/* A merge joins at least 1/MERGED_PARTS of the total weight, and at least MERGED_MIN items. So a
 * smaller prefix is never merged by itself. */
#define MERGED_PARTS 16
#define MERGED_MIN   32
/* The weight of a key that was deleted alone. Keys that were deleted together weigh 1 each, because
 * one import is no sign of a busy prefix. */
#define LONE_WEIGHT 4
#define LISTED      3

struct bound {
    const unsigned char *key;
    size_t len;
};

/* An item of the summary: one deleted key, or a range of keys. */
struct end {
    struct bound first, last;
    uint64_t deletes[LISTED]; /* Revisions of the last deletes, the newest first; 0: unused */
    uint64_t unlisted;        /* The highest revision of all other deletes */
};

struct ends {
    uint64_t after, upto;
    struct end *ends;
    size_t n, capacity;
    unsigned char *file; /* The loaded file, into which the keys point */
};

static int bounds_compare(struct bound a, struct bound b)
{
    return key_compare(a.key, a.len, b.key, b.len);
}

static bool is_range(const struct end *end)
{
    return end->first.key != end->last.key;
}

static uint64_t newest_of(const struct end *end)
{
    return end->deletes[0] > end->unlisted ? end->deletes[0] : end->unlisted;
}

static void delete_note(struct end *end, uint64_t revision)
{
    for (size_t i = 0; i < LISTED; i++) {
        const uint64_t listed = end->deletes[i];
        if (revision >= listed) {
            end->deletes[i] = revision;
            revision = revision > listed ? listed : 0;
        }
    }
    end->unlisted = revision > end->unlisted ? revision : end->unlisted;
}

static int end_append(struct ends *ends, struct end end)
{
    if (!array_reserve(&ends->ends, &ends->capacity, ends->n + 1)) {
        return -ENOMEM;
    }
    ends->ends[ends->n++] = end;
    return 0;
}

static void ends_free(struct ends *ends)
{
    free(ends->ends);
    free(ends->file);
}

/* ---- The file ---- */

static struct bound bound_get(struct bytes_reader *in)
{
    const size_t len = (size_t)bytes_get_varint(in);
    in->failed = in->failed || len > TIERS_LONG_KEY_BYTES_MAX;
    return (struct bound){bytes_take(in, len), len};
}

static bool is_sound(const unsigned char *file, size_t n)
{
    const size_t checked = n - sizeof(uint64_t);
    return n >= FRAME_BYTES && memcmp(file, MAGIC, MAGIC_BYTES) == 0 &&
           little_endian_get(file + checked, 8) == XXH3_64bits(file, checked);
}

/* Decodes the file, without the deletes after `upto_max`. A damaged file is no error, but leaves
 * `upto` 0. */
static int ends_decode(struct ends *ends, const unsigned char *file, size_t n, uint64_t upto_max)
{
    const size_t checked = n - sizeof(uint64_t);
    if (!is_sound(file, n)) {
        return 0;
    }
    struct bytes_reader in = bytes_reader_of(file + MAGIC_BYTES, checked - MAGIC_BYTES);
    const uint64_t after = bytes_get(&in, 8), upto = number_least(bytes_get(&in, 8), upto_max);
    int error = 0;
    while (error == 0 && !in.failed && bytes_left(&in) > 0) {
        struct end end = {.first = bound_get(&in)};
        end.last = bound_get(&in);
        end.last = end.last.len > 0 ? end.last : end.first;
        for (size_t i = 0; i < LISTED; i++) {
            const uint64_t revision = bytes_get_varint(&in);
            delete_note(&end, revision <= upto ? revision : 0);
        }
        end.unlisted = number_least(bytes_get_varint(&in), upto);
        if (newest_of(&end) > 0) {
            error = end_append(ends, end);
        }
    }
    ends->after = after;
    ends->upto = in.failed || after >= upto ? 0 : upto;
    return error;
}

int ends_export(const struct past *past, unsigned char **ret_bytes, size_t *ret_n)
{
    const size_t size = (size_t)number_least(past->ends_bytes, ENDS_BYTES_MAX) + 1;
    *ret_bytes = NULL;
    *ret_n = 0;
    if (past->ends_bytes == 0) {
        return 0;
    }
    if ((*ret_bytes = malloc(size)) == NULL) {
        return -ENOMEM;
    }
    const ssize_t n = file_load(past->archive.folder, HISTORY_ENDS_NAME, *ret_bytes, size);
    *ret_n = n > 0 ? (size_t)n : 0;
    return n >= 0 || errno == ENOENT ? 0 : -errno;
}

/* Loads the summary into a zeroed struct, which the caller frees even after a failure. `upto` stays
 * 0 if there is no summary. */
static int ends_load(const struct past *past, struct ends *ends)
{
    size_t n;
    const int error = ends_export(past, &ends->file, &n);
    if (error != 0) {
        return error;
    }
    return ends_decode(ends, ends->file, n, UINT64_MAX);
}

static size_t bytes_of(const struct ends *ends)
{
    size_t bytes = FRAME_BYTES;
    for (size_t i = 0; i < ends->n; i++) {
        const struct end *end = &ends->ends[i];
        const size_t last_len = is_range(end) ? end->last.len : 0;
        bytes += varint_size(end->first.len) + end->first.len + varint_size(last_len) + last_len +
                 varint_size(end->unlisted);
        for (size_t k = 0; k < LISTED; k++) {
            bytes += varint_size(end->deletes[k]);
        }
    }
    return bytes;
}

static void bound_put(struct bytes_writer *out, struct bound bound)
{
    bytes_put_varint(out, bound.len);
    bytes_put_string(out, bound.key, bound.len);
}

static int ends_store(const char *directory, const struct ends *ends)
{
    char path[PATH_MAX];
    const size_t n = bytes_of(ends);
    unsigned char *bytes = malloc(n);
    if (bytes == NULL) {
        return -ENOMEM;
    }
    struct bytes_writer out = bytes_writer_of(bytes, n);
    bytes_put_string(&out, MAGIC, MAGIC_BYTES);
    bytes_put(&out, ends->after, 8);
    bytes_put(&out, ends->upto, 8);
    for (size_t i = 0; i < ends->n; i++) {
        const struct end *end = &ends->ends[i];
        bound_put(&out, end->first);
        bound_put(&out, (struct bound){end->last.key, is_range(end) ? end->last.len : 0});
        for (size_t k = 0; k < LISTED; k++) {
            bytes_put_varint(&out, end->deletes[k]);
        }
        bytes_put_varint(&out, end->unlisted);
    }
    bytes_put(&out, XXH3_64bits(bytes, n - sizeof(uint64_t)), 8);
    snprintf(path, sizeof(path), "%s/" HISTORY_ENDS_NAME, directory);
    const int error = file_replace(path, bytes, n) == 0 ? 0 : -errno;
    free(bytes);
    return error;
}

int ends_import(const char *directory, const unsigned char *bytes, size_t n, uint64_t upto)
{
    struct ends ends = {0};
    if (n > ENDS_BYTES_MAX) {
        return 0;
    }
    int error = ends_decode(&ends, bytes, n, upto);
    if (error == 0 && ends.upto > 0) {
        error = ends_store(directory, &ends);
    }
    ends_free(&ends);
    return error;
}

int ends_open(struct past *past)
{
    struct stat status;
    if (fstatat(past->archive.folder, HISTORY_ENDS_NAME, &status, 0) != 0) {
        return errno == ENOENT ? 0 : -errno;
    }
    past->ends_bytes = (uint64_t)status.st_size;
    return 0;
}

int ends_check(const struct past *past)
{
    unsigned char *file;
    size_t n;
    int error = ends_export(past, &file, &n);
    if (error == 0 && past->ends_bytes > 0 && !is_sound(file, n)) {
        error = DAMAGE_FOUND(-EBADMSG);
    }
    free(file);
    return error;
}

int ends_remove(struct past *past)
{
    const int folder = past->archive.folder;
    if (past->ends_bytes == 0) {
        return 0;
    }
    const int error = inventory_withdraw(past->archive.options.inventory);
    if (error != 0) {
        return error;
    }
    if ((file_unlink(folder, HISTORY_ENDS_NAME) != 0 && errno != ENOENT) ||
        file_sync(folder) != 0) {
        return -errno;
    }
    past->ends_bytes = 0;
    return 0;
}

/* ---- Adding ---- */

static int ends_compare(const void *a, const void *b)
{
    return bounds_compare(((const struct end *)a)->first, ((const struct end *)b)->first);
}

/* Merges `other` into the first item. `other` must not begin before that item. */
static void end_absorb(struct end *end, const struct end *other)
{
    end->last = bounds_compare(other->last, end->last) > 0 ? other->last : end->last;
    end->unlisted = other->unlisted > end->unlisted ? other->unlisted : end->unlisted;
    for (size_t i = 0; i < LISTED; i++) {
        delete_note(end, other->deletes[i]);
    }
}

static void overlaps_unite(struct ends *ends)
{
    size_t n = 0;
    if (ends->n > 1) {
        qsort(ends->ends, ends->n, sizeof(*ends->ends), ends_compare);
    }
    for (size_t i = 0; i < ends->n; i++) {
        if (n > 0 && bounds_compare(ends->ends[i].first, ends->ends[n - 1].last) <= 0) {
            end_absorb(&ends->ends[n - 1], &ends->ends[i]);
        } else {
            ends->ends[n++] = ends->ends[i];
        }
    }
    ends->n = n;
}

static size_t weight_of(const struct ends *ends, size_t i)
{
    return i > 0 && newest_of(&ends->ends[i - 1]) == newest_of(&ends->ends[i]) ? 1 : LONE_WEIGHT;
}

/* Merges one run of neighbouring items into a range. Among the runs with enough weight, chooses the
 * one whose keys have the longest common prefix. */
static void densest_merge(struct ends *ends)
{
    assert(ends->n > 1);
    struct end *all = ends->ends;
    const size_t n_min = (size_t)number_least(MERGED_MIN, ends->n / 2 + 1);
    size_t total = 0, weight = 0, best_first = 0, best_end = 0, best_shared = 0;
    for (size_t i = 0; i < ends->n; i++) {
        total += weight_of(ends, i);
    }
    for (size_t first = 0, end = 0; first < ends->n; weight -= weight_of(ends, first++)) {
        while (end < ends->n && (weight < total / MERGED_PARTS || end - first < n_min)) {
            weight += weight_of(ends, end++);
        }
        if (weight < total / MERGED_PARTS || end - first < n_min) {
            break;
        }
        const struct bound from = all[first].first, to = all[end - 1].last;
        const size_t shared = key_shared(from.key, to.key, (size_t)number_least(from.len, to.len));
        if (best_end == 0 || shared > best_shared) {
            best_first = first;
            best_end = end;
            best_shared = shared;
        }
    }
    assert(best_end > best_first + 1);
    for (size_t i = best_first + 1; i < best_end; i++) {
        end_absorb(&all[best_first], &all[i]);
    }
    memmove(all + best_first + 1, all + best_end, (ends->n - best_end) * sizeof(*all));
    ends->n -= best_end - best_first - 1;
}

int ends_add(struct past *past, const struct volume *volume, const struct rows *deletes)
{
    const uint64_t share = number_least(past->archive.options.bytes_max / SHARE, ENDS_BYTES_MAX);
    const uint64_t after = volume->tree.revision;
    struct ends ends = {0};
    int error = ends_load(past, &ends);
    if (ends.upto == 0 || ends.upto < after || ends.after > after) {
        ends.after = ends.upto = after;
        ends.n = 0;
    }
    ends.upto = volume->last_revision > ends.upto ? volume->last_revision : ends.upto;
    for (size_t i = 0; i < deletes->n && error == 0; i++) {
        const struct row *row = &deletes->rows[i];
        const struct bound key = {deletes->keys + row->key, row->key_len};
        error =
            end_append(&ends, (struct end){.first = key, .last = key, .deletes = {row->revision}});
    }
    if (error == 0) {
        overlaps_unite(&ends);
        while (ends.n > 1 && bytes_of(&ends) > (share > BYTES_MIN ? share : BYTES_MIN)) {
            densest_merge(&ends);
        }
        past->ends_bytes = bytes_of(&ends);
        error = ends_store(past->archive.options.directory, &ends);
    }
    ends_free(&ends);
    return error;
}

/* ---- Finding ---- */

static bool is_asked(const struct end *end, const struct history_changes *changes)
{
    return newest_of(end) > changes->after &&
           bounds_compare(end->last, (struct bound){changes->from, changes->from_len}) >= 0 &&
           (changes->to_len == 0 ||
            bounds_compare(end->first, (struct bound){changes->to, changes->to_len}) < 0);
}

static bool can_answer(const struct ends *ends, const struct history_changes *changes)
{
    bool can = ends->after <= changes->after && changes->after < ends->upto;
    for (size_t i = 0; i < ends->n && can; i++) {
        can = !is_range(&ends->ends[i]) || !is_asked(&ends->ends[i], changes);
    }
    return can;
}

/* Returns the revision of the item's first delete after `after`, or 0 if that is not known. */
static uint64_t first_after(const struct end *end, uint64_t after)
{
    uint64_t first = 0;
    for (size_t i = 0; i < LISTED && end->deletes[i] > after && end->unlisted <= after; i++) {
        first = end->deletes[i];
    }
    return first;
}

static int answer_make(const struct ends *ends, struct history_changes *changes)
{
    size_t capacity = 0;
    for (size_t i = 0; i < ends->n; i++) {
        const struct end *end = &ends->ends[i];
        const struct archive_change change = {.key = end->first.key,
                                              .key_len = end->first.len,
                                              .revision = first_after(end, changes->after),
                                              .entry.op.type = COMMAND_OP_DELETE};
        if (!is_asked(end, changes)) {
            continue;
        }
        if (!array_reserve(&changes->changes, &capacity, changes->n + 1) ||
            history_change_copy(&change, &changes->changes[changes->n]) != 0) {
            return -ENOMEM;
        }
        changes->n++;
    }
    return 0;
}

int ends_find(const struct past *past, struct history_changes *changes, uint64_t revision)
{
    int error = 0;
    changes->upto = changes->after;
    changes->oldest = past_oldest(past);
    for (; past != NULL && error == 0 && changes->upto == changes->after; past = past->older) {
        struct ends ends = {0};
        error = ends_load(past, &ends);
        if (ends.upto > 0 && ends.upto >= archive_begin(&past->archive) &&
            past->archive.n_volumes == 0 && past->archive.writer.rows.n == 0) {
            ends.upto = past_reach(past) > ends.upto ? past_reach(past) : ends.upto;
        }
        if (error == 0 && can_answer(&ends, changes)) {
            changes->upto = number_least(ends.upto, revision);
            error = answer_make(&ends, changes);
        }
        ends_free(&ends);
    }
    return error;
}
