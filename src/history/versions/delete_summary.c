/* Maintains and queries the summary of deletes (delete_summary.h): a file that tells which keys
 * were deleted by changes that the history no longer keeps.
 *
 * Adding the deletes of a volume has four steps:
 * 1. Load the file. Start empty if it is damaged, or if its revisions do not connect with the
 *    volume's.
 * 2. Sort the deletes by key, insert an item for each, and join the items that overlap.
 * 3. While the summary is too large, merge neighbouring items into one key range.
 * 4. Replace the file atomically.
 *
 * A merged range no longer tells which of its keys were deleted. So a query for the deletes after
 * some revision gets no answer if its keys overlap a range with a delete after that revision.
 *
 * history.h defines the terms.
 */
#include "history/versions/delete_summary.h"

#include "base/array.h"
#include "base/damage_site.h"
#include "base/file.h"
#include "base/key.h"
#include "base/number.h"
#include "history/folder.h"
#include "history/history.h"
#include "history/step.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <xxhash.h>

#define MAGIC       "tierkv-ends 1\n"
#define MAGIC_BYTES (sizeof(MAGIC) - 1)
#define FRAME_BYTES (MAGIC_BYTES + 3 * sizeof(uint64_t))

/* The summary may take the history's size limit divided by SHARE, but at least BYTES_MIN. */
#define SHARE     128
#define BYTES_MIN (32u << 10)
/* One merge joins at least MERGED_MIN items (fewer in a tiny summary), and at least 1/MERGED_PARTS
 * of the items' total weight (see LONE_WEIGHT). So a prefix with fewer deletes is never merged by
 * itself. */
#define MERGED_PARTS 16
#define MERGED_MIN   32
/* An item's weight says how much it suggests a prefix with frequent deletes. This is the weight of
 * a key that was deleted alone. Further keys that were deleted in the same revision weigh 1 each,
 * because one bulk change is no sign of frequent deletes. */
#define LONE_WEIGHT 4
#define LISTED      3

struct bound {
    const unsigned char *key;
    size_t len;
};

/* An item of the summary: one deleted key, or a range of keys. */
struct summary_item {
    struct bound first, last;
    uint64_t deletes[LISTED]; /* Revisions of the last deletes, the newest first; 0: unused */
    uint64_t unlisted;        /* The highest revision of all other deletes */
};

struct delete_summary {
    uint64_t after, upto;
    struct summary_item *items;
    size_t n, capacity;
    unsigned char *file; /* The loaded file, into which the keys point */
};

static int bounds_compare(struct bound a, struct bound b)
{
    return key_compare(a.key, a.len, b.key, b.len);
}

static bool is_range(const struct summary_item *end)
{
    return end->first.key != end->last.key;
}

static uint64_t newest_of(const struct summary_item *end)
{
    return end->deletes[0] > end->unlisted ? end->deletes[0] : end->unlisted;
}

static void delete_note(struct summary_item *end, uint64_t revision)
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

static int append_item(struct delete_summary *summary, struct summary_item end)
{
    if (!array_reserve(&summary->items, &summary->capacity, summary->n + 1)) {
        return -ENOMEM;
    }
    summary->items[summary->n++] = end;
    return 0;
}

static void delete_summary_free(struct delete_summary *summary)
{
    free(summary->items);
    free(summary->file);
}

/* ---- Reading and writing the summary's file ---- */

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
           bytes_little_endian_get(file + checked, 8) == XXH3_64bits(file, checked);
}

/* Decodes the file, without the deletes after `upto_max`. A damaged file is no error, but leaves
 * `upto` 0. */
static int delete_summary_decode(struct delete_summary *summary, const unsigned char *file,
                                 size_t n, uint64_t upto_max)
{
    const size_t checked = n - sizeof(uint64_t);
    if (!is_sound(file, n)) {
        return 0;
    }
    struct bytes_reader in = bytes_reader_of(file + MAGIC_BYTES, checked - MAGIC_BYTES);
    const uint64_t after = bytes_get(&in, 8), upto = number_min(bytes_get(&in, 8), upto_max);
    int error = 0;
    while (error == 0 && !in.failed && bytes_left(&in) > 0) {
        struct summary_item end = {.first = bound_get(&in)};
        end.last = bound_get(&in);
        end.last = end.last.len > 0 ? end.last : end.first;
        for (size_t i = 0; i < LISTED; i++) {
            const uint64_t revision = bytes_get_varint(&in);
            delete_note(&end, revision <= upto ? revision : 0);
        }
        end.unlisted = number_min(bytes_get_varint(&in), upto);
        if (newest_of(&end) > 0) {
            error = append_item(summary, end);
        }
    }
    summary->after = after;
    summary->upto = in.failed || after >= upto ? 0 : upto;
    return error;
}

int delete_summary_export(const struct period *period, unsigned char **ret_bytes, size_t *ret_n)
{
    const size_t size =
        (size_t)number_min(period->delete_summary_bytes, DELETE_SUMMARY_BYTES_MAX) + 1;
    *ret_bytes = NULL;
    *ret_n = 0;
    if (period->delete_summary_bytes == 0) {
        return 0;
    }
    if ((*ret_bytes = malloc(size)) == NULL) {
        return -ENOMEM;
    }
    const ssize_t n =
        file_load(period->journal.folder, HISTORY_DELETE_SUMMARY_NAME, *ret_bytes, size);
    *ret_n = n > 0 ? (size_t)n : 0;
    return n >= 0 || errno == ENOENT ? 0 : -errno;
}

/* Loads the summary into a zeroed struct, which the caller frees even after a failure. `upto` stays
 * 0 if there is no summary. */
static int delete_summary_load(const struct period *period, struct delete_summary *summary)
{
    size_t n;
    const int error = delete_summary_export(period, &summary->file, &n);
    if (error != 0) {
        return error;
    }
    return delete_summary_decode(summary, summary->file, n, UINT64_MAX);
}

static size_t bytes_of(const struct delete_summary *summary)
{
    size_t bytes = FRAME_BYTES;
    for (size_t i = 0; i < summary->n; i++) {
        const struct summary_item *end = &summary->items[i];
        const size_t last_len = is_range(end) ? end->last.len : 0;
        bytes += bytes_varint_size(end->first.len) + end->first.len + bytes_varint_size(last_len) +
                 last_len + bytes_varint_size(end->unlisted);
        for (size_t k = 0; k < LISTED; k++) {
            bytes += bytes_varint_size(end->deletes[k]);
        }
    }
    return bytes;
}

static void bound_put(struct bytes_writer *out, struct bound bound)
{
    bytes_put_varint(out, bound.len);
    bytes_put_string(out, bound.key, bound.len);
}

/* Encodes the summary, and replaces its file atomically. */
static int delete_summary_store(const char *directory, const struct delete_summary *summary)
{
    const size_t n = bytes_of(summary);
    unsigned char *bytes = malloc(n);
    if (bytes == NULL) {
        return -ENOMEM;
    }
    struct bytes_writer out = bytes_writer_of(bytes, n);
    bytes_put_string(&out, MAGIC, MAGIC_BYTES);
    bytes_put(&out, summary->after, 8);
    bytes_put(&out, summary->upto, 8);
    for (size_t i = 0; i < summary->n; i++) {
        const struct summary_item *end = &summary->items[i];
        bound_put(&out, end->first);
        bound_put(&out, (struct bound){end->last.key, is_range(end) ? end->last.len : 0});
        for (size_t k = 0; k < LISTED; k++) {
            bytes_put_varint(&out, end->deletes[k]);
        }
        bytes_put_varint(&out, end->unlisted);
    }
    bytes_put(&out, XXH3_64bits(bytes, n - sizeof(uint64_t)), 8);
    const struct file_path path = file_path_of("%s/" HISTORY_DELETE_SUMMARY_NAME, directory);
    const int error = file_replace(path.text, bytes, n) == 0 ? 0 : -errno;
    free(bytes);
    return error;
}

int delete_summary_import(const char *directory, const unsigned char *bytes, size_t n,
                          uint64_t upto)
{
    struct delete_summary summary = {0};
    if (n > DELETE_SUMMARY_BYTES_MAX) {
        return 0;
    }
    int error = delete_summary_decode(&summary, bytes, n, upto);
    if (error == 0 && summary.upto > 0) {
        error = delete_summary_store(directory, &summary);
    }
    delete_summary_free(&summary);
    return error;
}

int delete_summary_open(struct period *period)
{
    struct stat status;
    if (fstatat(period->journal.folder, HISTORY_DELETE_SUMMARY_NAME, &status, 0) != 0) {
        return errno == ENOENT ? 0 : -errno;
    }
    period->delete_summary_bytes = (uint64_t)status.st_size;
    return 0;
}

int delete_summary_check(const struct period *period)
{
    unsigned char *file;
    size_t n;
    int error = delete_summary_export(period, &file, &n);
    if (error == 0 && period->delete_summary_bytes > 0 && !is_sound(file, n)) {
        error = DAMAGE_FOUND(-EBADMSG);
    }
    free(file);
    return error;
}

int delete_summary_remove(struct period *period)
{
    const int folder = period->journal.folder;
    if (period->delete_summary_bytes == 0) {
        return 0;
    }
    const int error = inventory_withdraw(period->journal.options.inventory);
    if (error != 0) {
        return error;
    }
    if ((file_unlink(folder, HISTORY_DELETE_SUMMARY_NAME) != 0 && errno != ENOENT) ||
        file_sync(folder) != 0) {
        return -errno;
    }
    period->delete_summary_bytes = 0;
    return 0;
}

/* ---- Adding a volume's deletes to the summary ---- */

/* Merges `other` into the first item. `other` must not begin before that item. */
static void merge_item(struct summary_item *end, const struct summary_item *other)
{
    end->last = bounds_compare(other->last, end->last) > 0 ? other->last : end->last;
    end->unlisted = other->unlisted > end->unlisted ? other->unlisted : end->unlisted;
    for (size_t i = 0; i < LISTED; i++) {
        delete_note(end, other->deletes[i]);
    }
}

/* Appends an item that begins no earlier than the last one, or joins the two if they overlap. */
static int unite_item(struct delete_summary *summary, const struct summary_item *item)
{
    if (summary->n > 0 && bounds_compare(item->first, summary->items[summary->n - 1].last) <= 0) {
        merge_item(&summary->items[summary->n - 1], item);
        return 0;
    }
    return append_item(summary, *item);
}

/* Fills an empty summary from n sorted items and from the deletes, in key order. */
static int items_unite(struct delete_summary *summary, const struct summary_item *items, size_t n,
                       const struct rows *deletes)
{
    size_t n_deletes, n_keys, i = 0;
    uint32_t *order = rows_order(deletes, &n_deletes, &n_keys);
    if (order == NULL) {
        return -ENOMEM;
    }
    int error = 0;
    for (size_t k = 0; k < n_deletes && error == 0; k++) {
        const struct row *row = &deletes->rows[order[k]];
        const struct bound key = {deletes->keys + row->key, row->key_len};
        while (error == 0 && i < n && bounds_compare(items[i].first, key) <= 0) {
            error = unite_item(summary, &items[i++]);
        }
        if (error == 0) {
            error = unite_item(summary, &(struct summary_item){
                                            .first = key, .last = key, .deletes = {row->revision}});
        }
    }
    while (error == 0 && i < n) {
        error = unite_item(summary, &items[i++]);
    }
    free(order);
    return error;
}

static size_t weight_of(const struct delete_summary *summary, size_t i)
{
    return i > 0 && newest_of(&summary->items[i - 1]) == newest_of(&summary->items[i])
               ? 1
               : LONE_WEIGHT;
}

/* Merges one run of neighbouring items into a range. Among the runs with enough weight, chooses the
 * one whose keys have the longest common prefix. */
static void densest_merge(struct delete_summary *summary)
{
    assert(summary->n > 1);
    struct summary_item *all = summary->items;
    const size_t n_min = (size_t)number_min(MERGED_MIN, summary->n / 2 + 1);
    size_t total = 0, weight = 0, best_first = 0, best_end = 0, best_shared = 0;
    for (size_t i = 0; i < summary->n; i++) {
        total += weight_of(summary, i);
    }
    for (size_t first = 0, end = 0; first < summary->n; weight -= weight_of(summary, first++)) {
        while (end < summary->n && (weight < total / MERGED_PARTS || end - first < n_min)) {
            weight += weight_of(summary, end++);
        }
        if (weight < total / MERGED_PARTS || end - first < n_min) {
            break;
        }
        const struct bound from = all[first].first, to = all[end - 1].last;
        const size_t shared = key_shared(from.key, to.key, (size_t)number_min(from.len, to.len));
        if (best_end == 0 || shared > best_shared) {
            best_first = first;
            best_end = end;
            best_shared = shared;
        }
    }
    assert(best_end > best_first + 1);
    for (size_t i = best_first + 1; i < best_end; i++) {
        merge_item(&all[best_first], &all[i]);
    }
    memmove(all + best_first + 1, all + best_end, (summary->n - best_end) * sizeof(*all));
    summary->n -= best_end - best_first - 1;
}

/* Runs steps 1 and 2 of this file's head. */
static int deletes_insert(struct delete_summary *summary, const struct period *period,
                          const struct volume *volume, const struct rows *deletes)
{
    const uint64_t after = volume->tree.revision;
    int error = delete_summary_load(period, summary);
    if (error != 0) {
        return error;
    }
    if (summary->upto == 0 || summary->upto < after || summary->after > after) {
        summary->after = summary->upto = after;
        summary->n = 0;
    }
    summary->upto = number_max(summary->upto, volume->last_revision);
    struct summary_item *loaded = summary->items;
    const size_t n_loaded = summary->n;
    summary->items = NULL;
    summary->n = summary->capacity = 0;
    error = items_unite(summary, loaded, n_loaded, deletes);
    free(loaded);
    return error;
}

/* Runs steps 3 and 4 of this file's head. */
static int reduce_and_store(struct delete_summary *summary, struct period *period,
                            uint64_t until_ms)
{
    const uint64_t share =
        number_min(period->journal.options.bytes_max / SHARE, DELETE_SUMMARY_BYTES_MAX);
    while (summary->n > 1 && bytes_of(summary) > number_max(share, BYTES_MIN)) {
        densest_merge(summary);
        if (step_is_over(until_ms)) {
            return STEP_PAUSED;
        }
    }
    period->delete_summary_bytes = bytes_of(summary);
    return delete_summary_store(period->journal.options.directory, summary);
}

int delete_summary_add(struct period *period, const struct volume *volume,
                       const struct rows *deletes, struct delete_summary **draft, uint64_t until_ms)
{
    int result = 0;
    if (*draft == NULL) {
        *draft = calloc(1, sizeof(**draft));
        if (*draft == NULL) {
            return -ENOMEM;
        }
        result = deletes_insert(*draft, period, volume, deletes);
    }
    if (result == 0) {
        result = reduce_and_store(*draft, period, until_ms);
    }
    if (result != STEP_PAUSED) {
        delete_summary_abandon(*draft);
        *draft = NULL;
    }
    return result;
}

void delete_summary_abandon(struct delete_summary *draft)
{
    if (draft != NULL) {
        delete_summary_free(draft);
        free(draft);
    }
}

/* ---- Answering queries for deleted keys ---- */

static bool is_asked(const struct summary_item *end, const struct history_changes *changes)
{
    return newest_of(end) > changes->after &&
           bounds_compare(end->last, (struct bound){changes->from, changes->from_len}) >= 0 &&
           (changes->to_len == 0 ||
            bounds_compare(end->first, (struct bound){changes->to, changes->to_len}) < 0);
}

static bool can_answer(const struct delete_summary *summary, const struct history_changes *changes)
{
    bool can = summary->after <= changes->after && changes->after < summary->upto;
    for (size_t i = 0; i < summary->n && can; i++) {
        can = !is_range(&summary->items[i]) || !is_asked(&summary->items[i], changes);
    }
    return can;
}

/* Returns the revision of the item's first delete after `after`, or 0 if that is not known. */
static uint64_t first_after(const struct summary_item *end, uint64_t after)
{
    uint64_t first = 0;
    for (size_t i = 0; i < LISTED && end->deletes[i] > after && end->unlisted <= after; i++) {
        first = end->deletes[i];
    }
    return first;
}

static int answer_make(const struct delete_summary *summary, struct history_changes *changes)
{
    size_t capacity = 0;
    for (size_t i = 0; i < summary->n; i++) {
        const struct summary_item *end = &summary->items[i];
        const struct volume_series_change change = {.key = end->first.key,
                                                    .key_len = end->first.len,
                                                    .revision = first_after(end, changes->after),
                                                    .entry.op.type = COMMAND_OP_DELETE};
        if (is_asked(end, changes) && history_changes_add(changes, &capacity, &change) != 0) {
            return -ENOMEM;
        }
    }
    return 0;
}

int delete_summary_find(const struct period *period, struct history_changes *changes,
                        uint64_t revision)
{
    int error = 0;
    changes->upto = changes->after;
    changes->oldest = period_oldest(period);
    for (; period != NULL && error == 0 && changes->upto == changes->after;
         period = period->older) {
        struct delete_summary summary = {0};
        error = delete_summary_load(period, &summary);
        if (summary.upto > 0 && summary.upto >= volume_series_begin(&period->journal) &&
            period->journal.n_volumes == 0 && period->journal.writer.rows.n == 0) {
            summary.upto =
                period_reach(period) > summary.upto ? period_reach(period) : summary.upto;
        }
        if (error == 0 && can_answer(&summary, changes)) {
            changes->upto = number_min(summary.upto, revision);
            error = answer_make(&summary, changes);
        }
        delete_summary_free(&summary);
    }
    return error;
}
