/* Carries replaced versions from the applier to the history's files (replaced.h).
 *
 * 1. The applier appends each version to a list, with a reference to its record, or to its
 *    compressed form if the SSD has given that.
 * 2. The history's thread takes the versions of the entries that it is about to add.
 * 3. It stores those that are older than the journal, and syncs them.
 *
 * A version that finds no memory or disk space is counted as lost. The applier's write never fails
 * for that.
 *
 * history.h defines the terms.
 */
#include "history/versions/replaced.h"

#include "base/number.h"
#include "tiers/frames.h"

#include <assert.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#define PREFETCH_VERSIONS  16
#define PREFETCH_BYTES_MAX 1280
/* A list holds up to this many bytes of already flushed records, so that the engine need not keep
 * them. */
#define HELD_BYTES_MAX (12u << 20)
/* Each further chunk for the same log entry is half as large again, up to about this size. */
#define CHUNK_BYTES_MAX 4000
/* Storing about this many bytes of versions takes one step of the history's thread. */
#define BATCH_BYTES (8u << 20)

struct replaced {
    uint64_t revision, until;
    /* At most one of these two is set. Both may be NULL only if the engine has flushed the
     * version. */
    const struct tiers_record *record;
    const struct tiers_packed *packed;
    size_t key_len;
    unsigned char key[];
};

/* Versions that one entry has replaced, one behind the other. */
struct replaced_chunk {
    struct replaced_chunk *next;
    uint64_t index;
    size_t bytes, held_bytes; /* This chunk's share of the list's `bytes` and `held_bytes` */
    size_t used, capacity;
    unsigned char versions[];
};

/* ---- Building and traversing lists of replaced versions ---- */

static size_t size_of(size_t key_len)
{
    return sizeof(struct replaced) + (key_len + 7) / 8 * 8;
}

/* Returns the memory of the record or packed version that `version` references. */
static size_t charge_of(const struct replaced *version)
{
    if (version->packed != NULL) {
        return sizeof(*version->packed) + version->packed->frame_len;
    }
    return version->record != NULL ? version->record->charge : 0;
}

static void append(struct replaced_list *list, struct replaced_chunk *chunk)
{
    *(list->first != NULL ? &list->last->next : &list->first) = chunk;
    list->last = chunk;
    chunk->next = NULL;
    list->bytes += chunk->bytes;
    list->held_bytes += chunk->held_bytes;
}

/* Makes room in the last chunk. False: out of memory. */
static bool chunk_reserve(struct replaced_list *list, uint64_t index, size_t size)
{
    const struct replaced_chunk *last =
        list->first != NULL && list->last->index == index ? list->last : NULL;
    if (last != NULL && last->used + size <= last->capacity) {
        return true;
    }
    const size_t wanted = last != NULL ? number_min(last->used / 2 * 3, CHUNK_BYTES_MAX) : 0;
    const size_t capacity = (wanted / size + 1) * size;
    struct replaced_chunk *chunk = malloc(sizeof(*chunk) + capacity);
    if (chunk != NULL) {
        *chunk =
            (struct replaced_chunk){.index = index, .bytes = sizeof(*chunk), .capacity = capacity};
        append(list, chunk);
    }
    return chunk != NULL;
}

/* An iterator over a list. Initialize it with the first chunk. */
struct cursor {
    const struct replaced_chunk *chunk;
    size_t at;
};

/* Returns the next version, or NULL at the end. */
static const struct replaced *cursor_next(struct cursor *cursor)
{
    if (cursor->chunk != NULL && cursor->at == cursor->chunk->used) {
        *cursor = (struct cursor){.chunk = cursor->chunk->next};
    }
    if (cursor->chunk == NULL) {
        return NULL;
    }
    const struct replaced *version = (const void *)(cursor->chunk->versions + cursor->at);
    __builtin_prefetch((const void *)((uintptr_t)cursor->chunk->next + cursor->at));
    cursor->at += size_of(version->key_len);
    return version;
}

/* Prefetches the headers, or the whole records, of the next versions. The records are old and in no
 * CPU cache, so a second cursor runs ahead. */
static void cursor_prefetch(struct cursor *ahead, size_t n_versions, bool is_whole)
{
    for (const struct replaced *version;
         n_versions-- > 0 && (version = cursor_next(ahead)) != NULL;) {
        const uintptr_t start =
            version->record != NULL ? (uintptr_t)version->record : (uintptr_t)version->packed;
        size_t bytes = start != 0;
        if (is_whole) {
            bytes = number_min(charge_of(version), PREFETCH_BYTES_MAX);
        }
        for (size_t at = 0; at < bytes; at += 64) {
            __builtin_prefetch((const void *)(start + at));
        }
    }
}

static void lost_add(struct replaced_list *list, uint64_t n, uint64_t revision, uint64_t until)
{
    if (list->lost.n == 0 || revision < list->lost.revision_min) {
        list->lost.revision_min = revision;
    }
    list->lost.until_max = until;
    list->lost.n += n;
}

/* Implements replaced_add and replaced_add_packed. `given` has the version's revision, and its
 * record or packed form if there is one. */
static bool version_add(struct replaced_list *list, struct tiers *tiers, uint64_t index,
                        const struct tiers_record *by, struct replaced *given, bool is_durable)
{
    if (is_durable && list->held_bytes + charge_of(given) > HELD_BYTES_MAX) {
        given->record = NULL;
        given->packed = NULL;
    }
    given->until = tiers_record_meta(by)->mod_revision;
    given->key_len = by->key_len;
    const size_t size = size_of(by->key_len), charge = charge_of(given);
    const size_t held_bytes = is_durable ? charge : 0, bytes = size + charge - held_bytes;
    const bool fits = list->bytes + bytes <= REPLACED_BYTES_MAX;
    if ((charge == 0 || !fits) && tiers != NULL && tiers_keep(tiers)) {
        return true;
    }
    if (!fits || !chunk_reserve(list, index, size)) {
        lost_add(list, 1, given->revision, given->until);
        return false;
    }
    struct replaced_chunk *chunk = list->last;
    struct replaced *version = (void *)(chunk->versions + chunk->used);
    *version = *given;
    memcpy(version->key, tiers_record_key(by), by->key_len);
    if (given->record != NULL) {
        tiers_record_retain(given->record);
    }
    if (given->packed != NULL) {
        tiers_packed_retain(given->packed);
    }
    chunk->used += size;
    chunk->bytes += bytes;
    chunk->held_bytes += held_bytes;
    list->bytes += bytes;
    list->held_bytes += held_bytes;
    return true;
}

bool replaced_add(struct replaced_list *list, struct tiers *tiers, uint64_t index,
                  const struct tiers_record *by, uint64_t revision,
                  const struct tiers_record *record, bool is_durable)
{
    struct replaced given = {.revision = revision, .record = record};
    return version_add(list, tiers, index, by, &given, is_durable);
}

bool replaced_add_packed(struct replaced_list *list, struct tiers *tiers, uint64_t index,
                         const struct tiers_record *by, const struct tiers_packed *packed)
{
    struct replaced given = {.revision = packed->meta.mod_revision, .packed = packed};
    return version_add(list, tiers, index, by, &given, true);
}

void replaced_move(struct replaced_list *from, struct replaced_list *to, uint64_t index_max)
{
    assert(from != to);
    if (from->lost.n > 0) {
        lost_add(to, from->lost.n, from->lost.revision_min, from->lost.until_max);
        from->lost.n = 0;
    }
    while (from->first != NULL && from->first->index <= index_max) {
        struct replaced_chunk *chunk = from->first;
        from->first = chunk->next;
        from->bytes -= chunk->bytes;
        from->held_bytes -= chunk->held_bytes;
        append(to, chunk);
    }
}

uint64_t replaced_batch_end(const struct replaced_list *list, uint64_t first, uint64_t last)
{
    if (list->first == NULL || list->first->index > first) {
        return first;
    }
    size_t bytes = 0;
    for (const struct replaced_chunk *chunk = list->first; chunk != NULL && chunk->index < last;
         chunk = chunk->next) {
        bytes += chunk->bytes + chunk->held_bytes;
        if (bytes >= BATCH_BYTES) {
            return number_max(chunk->index, first);
        }
    }
    return last;
}

void replaced_move_back(struct replaced_list *from, struct replaced_list *to)
{
    replaced_move(from, to, UINT64_MAX);
    *from = *to;
    *to = (struct replaced_list){0};
}

void replaced_clear(struct replaced_list *list)
{
    struct cursor cursor = {.chunk = list->first}, ahead = cursor;
    cursor_prefetch(&ahead, PREFETCH_VERSIONS, false);
    for (const struct replaced *version; (version = cursor_next(&cursor)) != NULL;) {
        cursor_prefetch(&ahead, 1, false);
        if (version->record != NULL) {
            tiers_record_release(version->record);
        }
        tiers_packed_release(version->packed);
    }
    for (struct replaced_chunk *chunk = list->first, *next; chunk != NULL; chunk = next) {
        next = chunk->next;
        free(chunk);
    }
    *list = (struct replaced_list){0};
}

/* ---- Writing the listed versions to the history's files ---- */

/* Returns the history's form of a version, without its value. */
static struct volume_series_change change_of(const struct tiers_kept *version,
                                             const struct tiers_meta *meta, size_t value_len)
{
    return (struct volume_series_change){.key = version->key,
                                         .key_len = version->key_len,
                                         .revision = version->revision,
                                         .until = version->until,
                                         .entry.op = {.type = COMMAND_OP_PUT,
                                                      .value_len = value_len,
                                                      .flags = meta->flags,
                                                      .expires_ms = meta->expires_ms},
                                         .entry.put = {.created = meta->create_revision,
                                                       .version = meta->version,
                                                       .flags = meta->flags}};
}

struct volume_series_change replaced_change(const struct tiers_kept *version,
                                            const struct tiers_record *record)
{
    if (record == NULL) {
        struct volume_series_change lost =
            change_of(version, &(struct tiers_meta){.expires_ms = COMMAND_ERASED}, 0);
        lost.is_lost = true;
        return lost;
    }
    struct volume_series_change change =
        change_of(version, tiers_record_meta(record), record->value_len);
    change.entry.op.value = tiers_record_value(record);
    if (record->has_claims) {
        change.entry.put.claims = *tiers_record_claims(record);
    }
    return change;
}

int replaced_keep_quiet(struct period *period, const struct volume_series_change *version,
                        uint64_t now_ms)
{
    const struct quiet_successors successors = {.last = version->until, .n = 1};
    if (version->is_lost) {
        return 0;
    }
    return quiet_keep(&period->quiet, version, &successors, now_ms);
}

struct saving {
    struct period *period;
    uint64_t now_ms;
    struct tiers_kept version;
    int error;
};

static void change_save(struct saving *saving, const struct volume_series_change *version)
{
    saving->error = period_keep_replaced(saving->period, version);
    if (saving->error == 0) {
        saving->error = replaced_keep_quiet(saving->period, version, saving->now_ms);
    }
}

static void packed_save(struct saving *saving, const struct tiers_packed *packed)
{
    struct volume_series_change version =
        change_of(&saving->version, &packed->meta, packed->value_len);
    version.entry.put.claims = packed->claims;
    version.packed = packed;
    change_save(saving, &version);
}

/* Stores one version, or counts it as lost if it was not read. The engine may have overwritten it,
 * if a flush could not wait for the history. */
static void version_save(void *context, size_t, int status, const struct tiers_record *record)
{
    struct saving *saving = context;
    if (status != 0 && status != TIERS_CORRUPT) {
        period_count_lost(saving->period, saving->version.until, 1);
        return;
    }
    const struct volume_series_change version = replaced_change(&saving->version, record);
    change_save(saving, &version);
}

int replaced_save(const struct replaced_list *list, struct period *period, uint64_t now_ms,
                  _Atomic uint64_t *n_read)
{
    const struct volume_series *series = &period->journal;
    /* Use at most half of the free disk space, so that a delete still frees room. */
    uint64_t bytes_max = 0;
    if (list->first != NULL) {
        bytes_max =
            version_store_bytes(&period->replaced) + volume_series_disk_room(series).bytes / 2;
    }
    struct saving saving = {.period = period, .now_ms = now_ms};
    struct cursor cursor = {.chunk = list->first}, ahead = cursor, far = cursor;
    size_t n = 0;
    cursor_prefetch(&far, PREFETCH_VERSIONS, false);
    cursor_prefetch(&ahead, 2, true);
    for (const struct replaced *version;
         saving.error == 0 && (version = cursor_next(&cursor)) != NULL;) {
        if (n++ % PREFETCH_VERSIONS == 0) {
            /* Prefetch several records at once, so that their TLB misses overlap. */
            cursor_prefetch(&far, PREFETCH_VERSIONS, false);
        }
        cursor_prefetch(&ahead, 1, true);
        if (cursor.chunk->index <= series->writer.place.index ||
            version->revision > period_journal_after(period)) {
            continue;
        }
        saving.version = (struct tiers_kept){.key = version->key,
                                             .key_len = version->key_len,
                                             .revision = version->revision,
                                             .until = version->until};
        if (version_store_bytes(&period->replaced) > bytes_max ||
            (charge_of(version) == 0 && !period_has_room(period, version->key, version->key_len))) {
            period_count_lost(period, version->until, 1);
        } else if (version->packed != NULL) {
            packed_save(&saving, version->packed);
        } else if (version->record != NULL && version->record->is_packed) {
            const struct tiers_packed packed = tiers_record_version(version->record);
            packed_save(&saving, &packed);
        } else if (version->record != NULL) {
            version_save(&saving, 0, 0, version->record);
        } else {
            (void)tiers_kept_read(period->tiers, &saving.version, 1, version_save, &saving);
            atomic_fetch_add(n_read, 1);
        }
    }
    if (list->lost.n > 0 && list->lost.revision_min <= period_journal_after(period) &&
        list->lost.until_max > series->writer.place.revision) {
        period_count_lost(period, list->lost.until_max, list->lost.n);
    }
    if (saving.error != 0) {
        return saving.error;
    }
    return period_sync(period);
}
