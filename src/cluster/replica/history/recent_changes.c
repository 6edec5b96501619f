/* Keeps the latest changes of keys in memory, and answers queries from them: see recent_changes.h.
 *
 * Changes are numbered from 0, and stored in three ring buffers. Each change has a "note" with its
 * revision in the first ring, and its key in the second. The newest changes also have their
 * "versions", the new and the replaced record, in the third.
 *
 * A query finds its first note by binary search, and then takes whole revisions. It ends at a size
 * limit, or at a revision whose versions have been dropped.
 */
#include "cluster/replica/history/recent_changes.h"

#include "base/array.h"
#include "base/key.h"
#include "base/number.h"
#include "base/prefetch.h"
#include "history/query/changes.h"
#include "tiers/frames.h"
#include "tiers/replaced.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* From this size on, the records of a change count as large. */
#define LARGE_BYTES (16u << 10)
/* A watcher's query ends after scanning this many notes. Many watchers may ask at once, and must
 * not hold up writes. */
#define WATCHER_NOTES_MAX 4096
/* This many old records are prefetched together before they are dropped, so that their TLB misses
 * overlap. They are no longer in the processor's cache. */
#define DROP_AHEAD 16

struct note {
    uint64_t revision;
    uint32_t key_at;
    uint16_t key_len;
    bool is_unordered;
};

struct versions {
    const struct tiers_record *record; /* The new version. NULL: the slot is empty */
    const struct tiers_record *former; /* The replaced version; NULL if it was not in memory */
    struct tiers_former before;        /* Metadata of the replaced version, if `existed` */
    bool existed, is_large;
};

/* The memory used by one size class of records: small or large. */
struct share {
    uint64_t first; /* No change before this number holds records of this class */
    size_t bytes;
};

struct recent_changes {
    struct tiers *tiers;
    uint64_t begin;      /* All changes after this revision have a note */
    uint64_t first, end; /* The changes in [first, end) have a note */
    /* For the rings `notes` and `versions`: the number of the change at which the ring last wrapped
     * around to slot 0. */
    uint64_t notes_lap, versions_lap;
    struct note *notes;
    struct versions *versions;
    unsigned char *keys;
    size_t notes_max, versions_max, keys_bytes, keys_end, share_bytes_max;
    struct share shares[2];            /* Indexed by is_large */
    const struct tiers_record *former; /* The version that the next added change replaces */
};

/* Returns `number % n`. `lap` is a multiple of `n`; a number within `n` of it needs no slow
 * division. */
static size_t ring_place(uint64_t number, uint64_t lap, size_t n)
{
    const size_t place = number - lap + (number < lap ? n : 0);
    return place < n ? place : number % n;
}

static struct note *note_at(const struct recent_changes *recent, uint64_t number)
{
    return &recent->notes[ring_place(number, recent->notes_lap, recent->notes_max)];
}

static struct versions *versions_at(const struct recent_changes *recent, uint64_t number)
{
    return &recent->versions[ring_place(number, recent->versions_lap, recent->versions_max)];
}

/* ---- Storing changes ---- */

struct recent_changes *recent_changes_new(struct tiers *tiers, size_t bytes_max)
{
    struct recent_changes *recent = malloc(sizeof(*recent));
    struct tiers_position applied;
    if (recent == NULL) {
        return NULL;
    }
    tiers_position_applied(tiers, &applied);
    *recent = (struct recent_changes){.tiers = tiers,
                                      .begin = applied.revision,
                                      .notes_max = bytes_max / 8 / sizeof(struct note) + 1,
                                      .versions_max = bytes_max / 8 / sizeof(struct versions) + 1,
                                      .keys_bytes = bytes_max / 4 + TIERS_LONG_KEY_BYTES_MAX,
                                      .share_bytes_max = bytes_max / 4};
    recent->notes = malloc(recent->notes_max * sizeof(struct note));
    recent->versions = calloc(recent->versions_max, sizeof(struct versions));
    recent->keys = malloc(recent->keys_bytes);
    if (recent->notes == NULL || recent->versions == NULL || recent->keys == NULL) {
        recent_changes_free(recent);
        return NULL;
    }
    return recent;
}

void recent_changes_free(struct recent_changes *recent)
{
    if (recent != NULL) {
        recent_changes_erase(recent);
        recent_changes_replace(recent, NULL);
        free(recent->notes);
        free(recent->versions);
        free(recent->keys);
        free(recent);
    }
}

static size_t versions_bytes(const struct versions *versions)
{
    return (size_t)versions->record->charge +
           (versions->former != NULL ? versions->former->charge : 0);
}

static void versions_drop(struct recent_changes *recent, struct versions *versions)
{
    recent->shares[versions->is_large].bytes -= versions_bytes(versions);
    tiers_record_release(versions->record);
    if (versions->former != NULL) {
        tiers_record_release(versions->former);
    }
    versions->record = NULL;
}

static void drops_prefetch(const struct recent_changes *recent, uint64_t first)
{
    for (uint64_t number = first; number < first + DROP_AHEAD; number++) {
        const struct versions *soon = versions_at(recent, number);
        prefetch_bytes(versions_at(recent, number + DROP_AHEAD), sizeof(*soon));
        if (soon->record != NULL) {
            /* Prefetch only filled slots: a prefetch of NULL would miss the TLB each time. */
            prefetch_line(soon->record);
            prefetch_line(soon->former != NULL ? soon->former : soon->record);
        }
    }
}

static void share_trim(struct recent_changes *recent, bool is_large, size_t bytes_max)
{
    struct share *share = &recent->shares[is_large];
    if (recent->end - share->first > recent->versions_max) {
        share->first = recent->end - recent->versions_max;
    }
    while (share->bytes > bytes_max) {
        assert(share->first < recent->end);
        struct versions *versions = versions_at(recent, share->first++);
        if (share->first % DROP_AHEAD == 0) {
            drops_prefetch(recent, share->first);
        }
        if (versions->record != NULL && versions->is_large == is_large) {
            versions_drop(recent, versions);
        }
    }
}

void recent_changes_erase(struct recent_changes *recent)
{
    share_trim(recent, false, 0);
    share_trim(recent, true, 0);
}

void recent_changes_forget(struct recent_changes *recent, uint64_t revision)
{
    recent_changes_erase(recent);
    recent->first = recent->end;
    recent->begin = revision;
}

void recent_changes_replace(struct recent_changes *recent, const struct tiers_record *former)
{
    if (recent->former != NULL) {
        tiers_record_release(recent->former);
    }
    if (former != NULL) {
        tiers_record_retain(former);
    }
    recent->former = former;
}

/* Drops the oldest notes until there is room for one more. Returns the offset for its key in
 * `keys`. A key never wraps around the end of the ring. */
static size_t room_make(struct recent_changes *recent, size_t key_len)
{
    const bool wraps = recent->keys_end + key_len > recent->keys_bytes;
    const size_t at = wraps ? 0 : recent->keys_end;
    for (; recent->first < recent->end; recent->first++) {
        const struct note *oldest = note_at(recent, recent->first);
        const bool is_ahead = oldest->key_at >= recent->keys_end;
        const bool is_in_way = wraps ? is_ahead || oldest->key_at < key_len
                                     : is_ahead && oldest->key_at < at + key_len;
        if (!is_in_way && recent->end - recent->first < recent->notes_max) {
            break;
        }
        recent->begin = oldest->revision;
    }
    recent->keys_end = at + key_len;
    return at;
}

void recent_changes_add(struct recent_changes *recent, const struct tiers_record *record,
                        bool is_unordered)
{
    const size_t key_at = room_make(recent, record->key_len);
    struct versions *versions = versions_at(recent, recent->end);
    memcpy(recent->keys + key_at, tiers_record_key(record), record->key_len);
    *note_at(recent, recent->end++) = (struct note){
        tiers_record_meta(record)->mod_revision, (uint32_t)key_at, record->key_len, is_unordered};
    if (recent->end - recent->notes_lap == recent->notes_max) {
        recent->notes_lap = recent->end;
    }
    if (recent->end - recent->versions_lap == recent->versions_max) {
        recent->versions_lap = recent->end;
    }
    prefetch_bytes(versions_at(recent, recent->end + 2), sizeof(*versions));
    prefetch_line(note_at(recent, recent->end + DROP_AHEAD));
    prefetch_line(recent->keys +
                  number_min(recent->keys_end + PREFETCH_LINE_BYTES, recent->keys_bytes));

    if (versions->record != NULL) {
        versions_drop(recent, versions);
    }
    tiers_record_retain(record);
    versions->record = record;
    versions->former = recent->former;
    recent->former = NULL;
    versions->existed = tiers_apply_former(recent->tiers, &versions->before);
    const size_t bytes = versions_bytes(versions);
    versions->is_large = bytes >= LARGE_BYTES;
    if ((recent->shares[versions->is_large].bytes += bytes) > recent->share_bytes_max) {
        share_trim(recent, versions->is_large, recent->share_bytes_max);
    }
}

/* ---- Answering queries ---- */

/* The net change of one key in one revision. A revision may change a key several times, so this has
 * the first and the last change. */
struct net_change {
    const struct versions *first, *last;
    size_t number; /* Position of the change within the revision */
};

struct search {
    const struct recent_changes *recent;
    struct history_changes *changes;
    size_t capacity, bytes;
    struct net_change *collected; /* The matching changes of the current revision */
    size_t n_collected, collected_capacity;
};

static int keys_compare(const struct net_change *a, const struct net_change *b)
{
    const struct tiers_record *x = a->last->record, *y = b->last->record;
    return key_compare(tiers_record_key(x), x->key_len, tiers_record_key(y), y->key_len);
}

static int numbers_compare(const struct net_change *a, const struct net_change *b)
{
    return (a->number > b->number) - (a->number < b->number);
}

static int by_key(const void *a, const void *b)
{
    const int order = keys_compare(a, b);
    return order != 0 ? order : numbers_compare(a, b);
}

static int by_number(const void *a, const void *b)
{
    return numbers_compare(a, b);
}

/* Merges the collected changes of the same key into one. They end up sorted by key if
 * `is_unordered`, and otherwise in their original order. */
static void merge_same_keys(struct search *search, bool is_unordered)
{
    struct net_change *net = search->collected;
    size_t n = 1;
    qsort(net, search->n_collected, sizeof(*net), by_key);
    for (size_t i = 1; i < search->n_collected; i++) {
        if (keys_compare(&net[n - 1], &net[i]) == 0) {
            net[i].first = net[--n].first;
        }
        net[n++] = net[i];
    }
    search->n_collected = n;
    if (!is_unordered) {
        qsort(net, n, sizeof(*net), by_number);
    }
}

/* Collects the changes in the queried key range, from the revision that begins at change *number.
 * Advances *number past that revision. Returns false if their versions were dropped, or if out of
 * memory. */
static bool collect_revision(struct search *search, uint64_t *number)
{
    const struct recent_changes *recent = search->recent;
    const struct history_changes *changes = search->changes;
    const struct note *first = note_at(recent, *number), *note;
    search->n_collected = 0;
    for (; *number < recent->end && (note = note_at(recent, *number))->revision == first->revision;
         ++*number) {
        const unsigned char *key = recent->keys + note->key_at;
        if (key_compare(key, note->key_len, changes->from, changes->from_len) < 0 ||
            (changes->to_len > 0 &&
             key_compare(key, note->key_len, changes->to, changes->to_len) >= 0)) {
            continue;
        }
        const struct versions *versions = versions_at(recent, *number);
        if (recent->end - *number > recent->versions_max || versions->record == NULL ||
            !array_reserve(&search->collected, &search->collected_capacity,
                           search->n_collected + 1)) {
            return false;
        }
        search->collected[search->n_collected] =
            (struct net_change){versions, versions, search->n_collected};
        search->n_collected++;
    }
    if (search->n_collected > 1) {
        merge_same_keys(search, first->is_unordered);
    }
    return true;
}

static bool includes_previous(const struct history_changes *changes, const struct net_change *net)
{
    const struct tiers_meta *meta = tiers_record_meta(net->last->record);
    const bool is_new =
        !net->last->record->tombstone && meta->create_revision == meta->mod_revision;
    return net->first->existed &&
           (changes->detail != HISTORY_EXISTENCE || (changes->with_previous && !is_new));
}

/* Returns the record with the previous value, or NULL if the query does not want that value or it
 * is not in memory. */
static const struct tiers_record *former_of(const struct history_changes *changes,
                                            const struct net_change *net)
{
    return changes->with_previous || changes->detail == HISTORY_VALUES ? net->first->former : NULL;
}

/* Returns how many bytes the collected changes add to the result, or SIZE_MAX if a required
 * previous value is not in memory. */
static size_t collected_bytes(const struct search *search)
{
    size_t bytes = 0;
    for (const struct net_change *net = search->collected;
         net < search->collected + search->n_collected; net++) {
        const struct tiers_record *record = net->last->record;
        const struct tiers_record *former = former_of(search->changes, net);
        const size_t least = sizeof(struct history_change) + record->key_len;
        bytes += least + record->value_len;
        if (includes_previous(search->changes, net)) {
            if (former == NULL && search->changes->with_previous) {
                return SIZE_MAX;
            }
            bytes += least + (former != NULL ? former->value_len : 0);
        }
    }
    return bytes;
}

/* Builds a change with the key of `named`, the value of `valued`, which may be NULL, and the
 * metadata of `version`. After a failure, the result's key is NULL. */
static struct history_change change_make(const struct tiers_record *named,
                                         const struct tiers_record *valued,
                                         const struct tiers_former *version)
{
    unsigned char *memory = malloc(named->key_len + (valued != NULL ? valued->value_len : 0));
    if (memory != NULL) {
        memcpy(memory, tiers_record_key(named), named->key_len);
    }
    const void *value = NULL;
    if (memory != NULL && valued != NULL) {
        value = memory + named->key_len;
        if (tiers_record_copy_value(valued, memory + named->key_len) != 0) {
            free(memory);
            return (struct history_change){0};
        }
    }
    return (struct history_change){.key = memory,
                                   .key_len = named->key_len,
                                   .value = value,
                                   .value_len = version->value_len,
                                   .revision = version->meta.mod_revision,
                                   .created = version->meta.create_revision,
                                   .version = version->meta.version,
                                   .flags = version->meta.flags,
                                   .expires_ms = version->meta.expires_ms,
                                   .claims = version->claims};
}

/* Appends a change to the result, with its previous version if the query wants that. Returns false
 * if out of memory. */
static bool add_to_result(struct search *search, const struct net_change *net)
{
    struct history_changes *changes = search->changes;
    const struct tiers_record *record = net->last->record;
    if (!array_reserve(&changes->changes, &search->capacity, changes->n + 1)) {
        return false;
    }
    struct history_change *change = &changes->changes[changes->n++];
    struct tiers_former version = {.meta = *tiers_record_meta(record),
                                   .value_len = record->value_len};
    if (record->has_claims) {
        version.claims = *tiers_record_claims(record);
    }
    *change = change_make(record, record, &version);
    change->deleted = record->tombstone;
    change->existed = net->first->existed;
    change->number = (size_t)(net - search->collected);
    if (change->key == NULL || !includes_previous(changes, net)) {
        return change->key != NULL;
    }
    if ((change->previous = malloc(sizeof(*change->previous))) == NULL) {
        return false;
    }
    *change->previous = change_make(record, former_of(changes, net), &net->first->before);
    return change->previous->key != NULL;
}

/* Returns the number of the first change after `revision`. */
static uint64_t number_after(const struct recent_changes *recent, uint64_t revision)
{
    uint64_t low = recent->first;
    for (uint64_t high = recent->end; low < high;) {
        const uint64_t middle = low + (high - low) / 2;
        if (note_at(recent, middle)->revision <= revision) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Adds whole revisions to the result, until a limit is reached or versions are missing. Returns
 * false if they are missing for the first matching revision, or if out of memory. */
static bool search_run(struct search *search, uint64_t applied)
{
    const struct recent_changes *recent = search->recent;
    struct history_changes *changes = search->changes;
    const uint64_t first = number_after(recent, changes->after);
    for (uint64_t number = first; number < recent->end;) {
        const uint64_t revision = note_at(recent, number)->revision;
        if ((changes->n > 0 && search->bytes >= changes->bytes_max) ||
            (changes->is_for_watcher && number - first >= WATCHER_NOTES_MAX)) {
            return true;
        }
        const size_t bytes = collect_revision(search, &number) ? collected_bytes(search) : SIZE_MAX;
        if (bytes == SIZE_MAX) {
            return changes->n > 0;
        }
        search->bytes += bytes;
        if (changes->held_bytes_max != 0 && search->bytes > changes->held_bytes_max) {
            changes->lacked_bytes = changes->n == 0 ? bytes : 0;
            changes->upto = changes->n == 0 ? revision : changes->upto;
            return true;
        }
        for (size_t i = 0; i < search->n_collected; i++) {
            if (!add_to_result(search, &search->collected[i])) {
                return false;
            }
        }
        changes->upto = revision;
    }
    changes->upto = applied;
    return true;
}

bool recent_changes_find(const struct recent_changes *recent, struct history_changes *changes,
                         uint64_t applied)
{
    struct search search = {.recent = recent, .changes = changes};
    if (changes->after < recent->begin ||
        (changes->kind != HISTORY_ALL_CHANGES && changes->kind != HISTORY_PAGE)) {
        return false;
    }
    changes->upto = changes->after;
    const bool has_answer = search_run(&search, applied);
    free(search.collected);
    if (!has_answer) {
        history_changes_free(changes);
    }
    return has_answer;
}
