/* Collects other members' entries for the repair of a volume (patches.h). They are verified, and
 * kept in memory in the format of a volume, so that the usual reader can load them.
 *
 * history.h defines the terms.
 */
#include "history/upkeep/patches.h"

#include "base/array.h"
#include "base/damage_site.h"
#include "history/copy/copy_format.h"
#include "log/format.h"

#include <assert.h>
#include <stdlib.h>

#define BYTES_MAX (64u << 20)
/* The number of the volume in memory. No file has this number, so a reader's cache cannot confuse
 * them. */
#define VOLUME_NUMBER UINT64_MAX

void patches_clear(struct patches *patches)
{
    free(patches->bytes);
    free(patches->items);
    *patches = (struct patches){0};
}

void patches_want(struct patches *patches, uint64_t after, uint64_t upto)
{
    assert(patches->state == PATCHES_IDLE);
    assert(patches->holes.n <= HISTORY_HOLES_MAX);
    struct history_holes *holes = &patches->holes;
    if (holes->n < HISTORY_HOLES_MAX) {
        holes->holes[holes->n++].after = after;
    }
    holes->holes[holes->n - 1].upto = upto;
}

static int group_add(struct patches *patches, uint8_t type, const void *payload, size_t bytes)
{
    const struct log_group group = {.entry = {.type = type, .payload = payload, .bytes = bytes}};
    const size_t at = (size_t)patches->volume.entries_end, end = at + log_group_bytes(bytes);
    if (!array_reserve(&patches->bytes, &patches->bytes_capacity, end)) {
        return -ENOMEM;
    }
    log_group_encode(VOLUME_NUMBER, &group, patches->bytes + at);
    patches->volume = (struct volume){
        .number = VOLUME_NUMBER, .fd = -1, .entries_end = end, .unsaved = patches->bytes};
    return 0;
}

/* Appends an entry and its outcome to the volume in memory, and loads them into the reader. */
static int entry_store(struct patches *patches, struct volume_series *journal,
                       struct bytes_reader *in, uint64_t outcome_bytes, uint64_t bytes)
{
    const uint64_t position = patches->volume.entries_end;
    const void *outcome = bytes_take(in, outcome_bytes), *entry = bytes_take(in, bytes);
    int error;
    if (in->failed) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (position >= BYTES_MAX) {
        return -ENOSPC;
    }
    if (outcome_bytes > 0) {
        error = group_add(patches, VOLUME_OUTCOME, outcome, outcome_bytes);
        if (error != 0) {
            return error;
        }
    }
    error = group_add(patches, journal->options.command_type, entry, bytes);
    if (error != 0) {
        return error;
    }
    return volume_entry_load(&journal->reader, &patches->volume, position);
}

/* Stores and verifies one entry that follows *revision, and advances *revision past it. */
static int entry_take(struct patches *patches, struct volume_series *journal,
                      struct bytes_reader *in, uint64_t outcome_bytes, uint64_t bytes,
                      uint64_t *revision)
{
    struct volume_entry_reader *reader = &journal->reader;
    struct patch patch = {.before = *revision, .position = patches->volume.entries_end};
    const int error = entry_store(patches, journal, in, outcome_bytes, bytes);
    reader->volume = 0;
    if (error != 0) {
        return error;
    }
    patch.after = *revision = volume_entry_revision(reader, patch.before);
    if (patch.after <= patch.before) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (outcome_bytes > 0 && reader->outcome.revision != patch.after) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (!array_reserve(&patches->items, &patches->capacity, patches->n + 1)) {
        return -ENOMEM;
    }
    patches->items[patches->n++] = patch;
    return 0;
}

int patches_take(struct patches *patches, struct volume_series *journal, const void *bytes,
                 size_t n)
{
    struct bytes_reader in = bytes_reader_of(bytes, n);
    uint64_t revision = UINT64_MAX;
    if (n > 0 && bytes_get(&in, 8) != COPY_MAGIC) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (n > 0 && !copy_version_is_known(bytes_get(&in, 1))) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    int error = 0;
    while (error == 0 && bytes_left(&in) > 0) {
        const uint64_t kind = bytes_get(&in, 1);
        const uint64_t first = bytes_get_varint(&in), second = bytes_get_varint(&in);
        if (kind == COPY_RUN && !in.failed) {
            revision = first;
        } else if (kind == COPY_ENTRY) {
            error = entry_take(patches, journal, &in, first, second, &revision);
        } else {
            error = DAMAGE_FOUND(-EBADMSG);
        }
    }
    return error;
}

static int patches_compare(const void *a, const void *b)
{
    const struct patch *x = a, *y = b;
    return (x->before > y->before) - (x->before < y->before);
}

void patches_end(struct patches *patches)
{
    if (patches->n > 1) {
        qsort(patches->items, patches->n, sizeof(*patches->items), patches_compare);
    }
    patches->state = PATCHES_READY;
}

static bool begins_before(const void *patch, const void *revision)
{
    return ((const struct patch *)patch)->before < *(const uint64_t *)revision;
}

const struct patch *patches_from(const struct patches *patches, uint64_t revision)
{
    const size_t i = array_count_before(patches->items, patches->n, begins_before, &revision);
    return i < patches->n ? &patches->items[i] : NULL;
}
