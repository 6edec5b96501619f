/* See replaced.h. */
#include "cluster/history/replaced.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#define PREFETCH_BYTES 448
/* A list also holds this much of durable versions, which spares the engine keeping them. */
#define HELD_BYTES_MAX (12u << 20)

struct replaced {
    struct replaced *next;
    uint64_t index, revision, until;
    const struct tiers_record *record; /* NULL only if it is durable */
    bool is_durable;
    size_t key_len;
    unsigned char key[];
};

/* ---- Lists ---- */

static size_t bytes_of(size_t key_len, const struct tiers_record *record, bool is_durable)
{
    return sizeof(struct replaced) + key_len + (is_durable || record == NULL ? 0 : record->charge);
}

/* `sign` is 1 or -1. */
static void version_count(struct replaced_list *list, const struct replaced *version, int sign)
{
    list->bytes += (size_t)sign * bytes_of(version->key_len, version->record, version->is_durable);
    if (version->is_durable && version->record != NULL) {
        list->held_bytes += (size_t)sign * version->record->charge;
    }
}

static void append(struct replaced_list *list, struct replaced *version)
{
    *(list->first != NULL ? &list->last->next : &list->first) = version;
    list->last = version;
    version->next = NULL;
    version_count(list, version, 1);
}

static void lost_add(struct replaced_list *list, uint64_t n, uint64_t revision, uint64_t until)
{
    if (list->lost.n == 0 || revision < list->lost.revision_min) {
        list->lost.revision_min = revision;
    }
    list->lost.until_max = until;
    list->lost.n += n;
}

bool replaced_add(struct replaced_list *list, struct tiers *tiers, uint64_t index,
                  const struct tiers_record *by, uint64_t revision,
                  const struct tiers_record *record, bool is_durable)
{
    if (is_durable && record != NULL && list->held_bytes + record->charge > HELD_BYTES_MAX) {
        record = NULL;
    }
    const bool fits = list->bytes + bytes_of(by->key_len, record, is_durable) <= REPLACED_BYTES_MAX;
    if ((record == NULL || !fits) && tiers != NULL && tiers_keep(tiers)) {
        return true;
    }
    struct replaced *version = fits ? malloc(sizeof(*version) + by->key_len) : NULL;
    if (version == NULL) {
        lost_add(list, 1, revision, tiers_record_meta(by)->mod_revision);
        return false;
    }
    *version = (struct replaced){.index = index,
                                 .revision = revision,
                                 .until = tiers_record_meta(by)->mod_revision,
                                 .record = record,
                                 .is_durable = is_durable,
                                 .key_len = by->key_len};
    memcpy(version->key, tiers_record_key(by), by->key_len);
    if (record != NULL) {
        tiers_record_retain(record);
    }
    append(list, version);
    return true;
}

void replaced_move(struct replaced_list *from, struct replaced_list *to, uint64_t index_max)
{
    if (from->lost.n > 0) {
        lost_add(to, from->lost.n, from->lost.revision_min, from->lost.until_max);
        from->lost.n = 0;
    }
    while (from->first != NULL && from->first->index <= index_max) {
        struct replaced *version = from->first;
        from->first = version->next;
        version_count(from, version, -1);
        append(to, version);
    }
}

void replaced_move_back(struct replaced_list *from, struct replaced_list *to)
{
    replaced_move(from, to, UINT64_MAX);
    *from = *to;
    *to = (struct replaced_list){0};
}

void replaced_clear(struct replaced_list *list)
{
    for (struct replaced *version = list->first, *next; version != NULL; version = next) {
        next = version->next;
        if (next != NULL) { /* They have left this processor's cache */
            __builtin_prefetch(next->next);
            __builtin_prefetch(next->record, 1);
        }
        if (version->record != NULL) {
            tiers_record_release(version->record);
        }
        free(version);
    }
    *list = (struct replaced_list){0};
}

/* ---- Saving ---- */

struct archive_change replaced_change(const struct tiers_kept *version,
                                      const struct tiers_record *record)
{
    struct archive_change change = {
        .key = version->key,
        .key_len = version->key_len,
        .revision = version->revision,
        .until = version->until,
        .entry.op = {.type = COMMAND_OP_PUT, .expires_ms = COMMAND_ERASED},
        .is_lost = record == NULL};
    if (record != NULL) {
        const struct tiers_meta *meta = tiers_record_meta(record);
        change.entry.op.value = tiers_record_value(record);
        change.entry.op.value_len = record->value_len;
        change.entry.op.flags = change.entry.put.flags = meta->flags;
        change.entry.op.expires_ms = meta->expires_ms;
        change.entry.put.created = meta->create_revision;
        change.entry.put.version = meta->version;
        if (record->has_claims) {
            change.entry.put.claims = *tiers_record_claims(record);
        }
    }
    return change;
}

int replaced_keep_quiet(struct past *past, const struct archive_change *version, uint64_t now_ms)
{
    const struct quiet_sequel sequel = {.last = version->until, .n = 1};
    return version->is_lost ? 0 : quiet_keep(&past->quiet, version, &sequel, now_ms);
}

struct saving {
    struct past *past;
    uint64_t now_ms;
    struct tiers_kept version;
    int error;
};

/* The engine has another version if it could not wait for the history. */
static void version_save(void *context, size_t i, int status, const struct tiers_record *record)
{
    struct saving *saving = context;
    (void)i;
    if (status != 0 && status != TIERS_CORRUPT) {
        past_lose(saving->past, saving->version.until, 1);
        return;
    }
    const struct archive_change version = replaced_change(&saving->version, record);
    const int error = past_keep_replaced(saving->past, &version);
    saving->error =
        error == 0 ? replaced_keep_quiet(saving->past, &version, saving->now_ms) : error;
}

/* Another thread has made the list, and the records are old: neither is in this processor's cache. */
static void next_prefetch(const struct replaced *next)
{
    const struct tiers_record *record = next != NULL ? next->record : NULL;
    if (next != NULL) {
        __builtin_prefetch(next->next);
    }
    for (size_t at = 0; record != NULL && at < PREFETCH_BYTES; at += 64) {
        __builtin_prefetch((const void *)((uintptr_t)record + at));
    }
}

int replaced_save(const struct replaced_list *list, struct past *past, uint64_t now_ms,
                  _Atomic uint64_t *n_read)
{
    const struct archive *archive = &past->archive;
    /* More would take the room that a delete is to make. */
    const uint64_t bytes_max =
        list->first != NULL ? shelf_bytes(&past->replaced) + archive_room(archive).bytes / 2 : 0;
    struct saving saving = {.past = past, .now_ms = now_ms};
    for (const struct replaced *version = list->first; version != NULL && saving.error == 0;
         version = version->next) {
        next_prefetch(version->next);
        if (version->index <= archive->writer.place.index ||
            version->revision > archive_begin(archive)) {
            continue;
        }
        saving.version = (struct tiers_kept){.key = version->key,
                                             .key_len = version->key_len,
                                             .revision = version->revision,
                                             .until = version->until};
        if (shelf_bytes(&past->replaced) > bytes_max ||
            (version->record == NULL && !past_has_room(past, version->key, version->key_len))) {
            past_lose(past, version->until, 1);
        } else if (version->record != NULL) {
            version_save(&saving, 0, 0, version->record);
        } else {
            (void)tiers_kept_read(past->tiers, &saving.version, 1, version_save, &saving);
            atomic_fetch_add(n_read, 1);
        }
    }
    if (list->lost.n > 0 && list->lost.revision_min <= archive_begin(archive) &&
        list->lost.until_max > archive->writer.place.revision) {
        past_lose(past, list->lost.until_max, list->lost.n);
    }
    return saving.error == 0 ? past_sync(past) : saving.error;
}
