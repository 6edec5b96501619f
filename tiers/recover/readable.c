/* Works out which keys of a damaged index survive a salvage. See recover/readable.h.
 *
 * The index consists of *runs*: sorted sequences of entries, stored in blocks. An entry holds a key
 * and its *item*: the metadata, and the value or its location. The *state hash* is the stored sum
 * of the items' digests.
 *
 * A *hole* is the range of keys that damaged blocks of one run may have held. A *pass* visits the
 * newest entry of every key, in key order. *Kept versions* are replaced versions of keys, which
 * have a key space of their own and do not count for the state hash.
 *
 * 1. Read each run alone to find its holes. A hole lies between the nearest readable keys. The name
 *    (LMDB key) of the damaged block, which has its last key, ends the hole earlier, unless that
 *    name may be damaged too.
 * 2. If there are holes, make a pass that ignores them. If the digests add up to the state hash,
 *    the holes hide no current key.
 * 3. Report the remaining holes, and make a pass that reports each lost key. A key is lost if its
 *    item is damaged, or if a hole in a newer run may hide a later version.
 * 4. On request, make further passes that give (*emit*) the items to the caller.
 *
 * The result is TIERS_CORRUPT if there are too many holes, if a vital system key is lost, or if
 * keys are wrong or missing and nothing tells which.
 */
#include "recover/readable.h"

#include "base/array.h"
#include "base/damage_site.h"
#include "base/key.h"
#include "record/record.h"
#include "warm/block/item.h"
#include "warm/find.h"
#include "warm/lmdb/gaps.h"
#include "warm/private.h"
#include "warm/source.h"

#include <assert.h>
#include <stdlib.h>

/* The limit on holes. Each hole takes 8 KiB, and each key is compared with all holes. */
#define HOLES_MAX 1024

struct hole {
    size_t run; /* The index of the hole's run in the list of runs */
    struct warm_name after, before;
};

struct readable {
    const struct tiers_salvage_options *options;
    struct warm_copy *copy;
    struct warm_view *view;
    struct tiers_position position;
    /* The iterators that a pass merges. sources[0] reads keys that are still stored in the old
     * format of one LMDB row per key. One iterator for each run follows, oldest run first. */
    struct warm_source sources[1 + WARM_RUNS_MAX];
    struct hole *holes;
    size_t n_holes, holes_capacity;
    bool is_damaged, holes_hide_keys, lacks_kept, lacks_vital;
    bool is_inexact, is_reporting;
    readable_keep keep; /* Receives the items. NULL in the passes that only look for losses */
    void *context;
    /* The salvage adds one system key, `options->mark`, to the index. This field holds that key
     * until the current pass has emitted it, and is empty otherwise. */
    struct warm_name mark;
    uint64_t state_hash;        /* The sum of the digests in the current pass */
    uint64_t n_unknown_digests; /* The number of keys in the current pass whose digest is unknown */
};

/* Moves the source to its next entry, or with `begins` to its first. Afterwards `has_passed` tells
 * whether this step has skipped a damaged block. */
static int source_step(struct warm_source *source, struct warm_view *view, bool begins)
{
    static const unsigned char first = TIERS_SPACE_USER;
    const MDB_val key = warm_val(&first, 1);
    source->has_passed = false;
    if (begins) {
        return warm_source_enter(source, view, &key, true);
    }
    return warm_source_next(source, view);
}

/* ---- Finding and reporting the key ranges of damaged blocks (holes) ---- */

/* Shortens the hole, so that it ends right after the name (the last key) of its last damaged block.
 * Leaves the hole unchanged if a name in it cannot be trusted. */
static void narrow_hole(struct warm_view *view, uint8_t run, struct hole *hole)
{
    const MDB_val before = warm_name_key(&hole->before);
    struct warm_name last = hole->after;
    last.bytes[0] = run;
    for (;;) {
        const MDB_val passed = warm_name_key(&last);
        MDB_val name = warm_val(last.bytes, last.len), data;
        const int error = warm_find_block(view, true, &name, &data);
        const MDB_val key = warm_key_plain(&name);
        if (error == TIERS_NOT_FOUND || (error == 0 && warm_val_compare(&key, &before) >= 0)) {
            break;
        }
        if (error || name.mv_size >= WARM_NAME_BYTES_MAX || warm_val_compare(&key, &passed) <= 0 ||
            !warm_gap_name_is_sound(&name, &data)) {
            return;
        }
        warm_name_key_set(&last, &key);
    }
    const MDB_val after = warm_name_key(&hole->after), end = warm_name_key(&last);
    if (warm_val_compare(&end, &after) > 0) {
        last.bytes[last.len++] = 0;
        hole->before = last;
    }
}

/* Records a hole that begins at `hole->after`. It ends at the source's current key at the latest.
 */
static int add_hole(struct readable *readable, struct hole *hole, const struct warm_source *source)
{
    assert(hole->run < readable->view->runs->n);
    assert(readable->n_holes <= HOLES_MAX);
    if (readable->n_holes == HOLES_MAX) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (!array_reserve(&readable->holes, &readable->holes_capacity, readable->n_holes + 1)) {
        return TIERS_NO_MEMORY;
    }
    hole->before = source->name;
    if (source->is_done) {
        warm_name_set(&hole->before, (enum tiers_space)(WARM_SPACE_KEPT + 1), NULL, 0);
    }
    narrow_hole(readable->view, readable->view->runs->runs[hole->run].id, hole);
    readable->holes[readable->n_holes++] = *hole;
    readable->is_damaged = true;
    readable->lacks_kept |= hole->before.bytes[1] >= WARM_SPACE_KEPT;
    return 0;
}

/* Reads the run with the index `run_index`, and records its holes. Returns TIERS_CORRUPT if the run
 * has no hole, but a wrong number of entries. */
static int find_holes(struct readable *readable, size_t run_index)
{
    assert(run_index < readable->view->runs->n);
    assert(readable->view->skips_damage);
    const struct warm_run *run = &readable->view->runs->runs[run_index];
    struct warm_source *source = &readable->sources[0];
    struct hole hole = {.run = run_index};
    const size_t n_holes = readable->n_holes;
    warm_name_set(&hole.after, TIERS_SPACE_USER, NULL, 0);
    warm_source_begin(source, run->id);
    for (uint64_t entries = 0;; entries++) {
        struct warm_item item;
        int error = source_step(source, readable->view, entries == 0);
        if (error != 0) {
            return error;
        }
        if (source->has_passed) {
            error = add_hole(readable, &hole, source);
            if (error != 0) {
                return error;
            }
        }
        if (source->is_done) {
            if (readable->n_holes == n_holes && entries != run->entries) {
                return DAMAGE_FOUND(TIERS_CORRUPT);
            }
            return 0;
        }
        warm_name_key_set(&hole.after, &source->entry.key);
        /* Check the item here, because the passes never visit entries that a newer run has
         * replaced. */
        readable->is_damaged |=
            !source->entry.is_elsewhere &&
            warm_find_item(readable->view, &source->entry, &item) == TIERS_CORRUPT;
    }
}

/* Whether the run may contain the key, according to its Bloom filter, which predates the damage.
 * Always true for a run that a merge is writing, because its filter may change between passes. */
static bool run_may_have(const struct warm_runs *runs, size_t run_index, const MDB_val *key)
{
    assert(run_index < runs->n);
    return warm_runs_is_target(runs, run_index) ||
           (warm_runs_select(runs, key) >> run_index & 1) != 0;
}

/* Whether a hole in a run that is newer than `source` may hide a later version of the key. */
static bool may_be_outdated(const struct readable *readable, size_t source, const MDB_val *key)
{
    assert(source <= readable->view->runs->n);
    for (size_t i = 0; i < readable->n_holes; i++) {
        const struct hole *hole = &readable->holes[i];
        const MDB_val after = warm_name_key(&hole->after), before = warm_name_key(&hole->before);
        if (hole->run >= source && warm_val_compare(key, &after) > 0 &&
            warm_val_compare(key, &before) < 0 &&
            run_may_have(readable->view->runs, hole->run, key)) {
            return true;
        }
    }
    return false;
}

static void report_loss(struct readable *readable, const struct tiers_loss *loss)
{
    if (readable->is_reporting) {
        readable->lacks_vital |= loss->is_vital;
        readable->options->on_loss(readable->options->context, loss);
    }
}

/* Returns the key of a hole's bound, or an empty key (no bound) if the bound lies in another key
 * space. */
static struct tiers_key bound_in(const struct warm_name *name, enum tiers_space space)
{
    return (struct tiers_key){name->bytes + 2, name->bytes[1] == space ? name->len - 2 : 0};
}

/* Reports the part of the hole that lies in `space` as a lost range, if there is such a part. */
static void report_hole(struct readable *readable, const struct hole *hole, enum tiers_space space)
{
    assert(readable->is_reporting);
    assert(space == TIERS_SPACE_USER || space == TIERS_SPACE_SYSTEM);
    struct tiers_loss loss = {.space = space,
                              .is_range = true,
                              .key = bound_in(&hole->after, space),
                              .before = bound_in(&hole->before, space)};
    if (space < hole->after.bytes[1] || space > hole->before.bytes[1] ||
        key_compare(loss.before.bytes, loss.before.len, "", 1) == 0) {
        /* A range that ends before "\0", the lowest possible key, is empty. */
        return;
    }
    const struct tiers_salvage_options *options = readable->options;
    loss.is_vital = space == TIERS_SPACE_SYSTEM &&
                    (options->range_is_spare == NULL || !options->range_is_spare(&loss));
    report_loss(readable, &loss);
}

/* ---- Passes: deciding for each key whether it survives ---- */

/* Adds the item's digest to the hash of the pass, and gives the item to the callback, if there is
 * one. */
static int emit_item(struct readable *readable, enum tiers_space space, const MDB_val *key,
                     const struct warm_item *item)
{
    readable->state_hash += space != WARM_SPACE_KEPT ? item->digest : 0;
    if (readable->keep == NULL) {
        return 0;
    }
    return readable->keep(readable->context, space, key, item);
}

/* Makes an item with new metadata, for a lost or added key. For a user key, the item marks the
 * value as lost. Its length is 1 but its digest is that of an empty value, so that no repair ever
 * finds a matching copy. */
static struct warm_item make_substitute(const struct readable *readable, enum tiers_space space,
                                        const MDB_val *key, const void *value, size_t value_len)
{
    const uint64_t revision = readable->position.revision;
    struct warm_item item = {
        .meta = {.create_revision = revision, .mod_revision = revision, .version = 1},
        .value = value,
        .value_len = space == TIERS_SPACE_USER ? 1 : (uint32_t)value_len};
    item.digest = record_digest(space, key->mv_data, key->mv_size, value, value_len, &item.meta,
                                &item.claims);
    if (space == TIERS_SPACE_USER) {
        warm_item_lose(&item);
    }
    item.is_substitute = true;
    return item;
}

/* Reports a key as lost. Emits a substitute item for a user key, and for a system key that must
 * exist. A lost kept version is not reported; it sets `lacks_kept`. */
static int give_up_key(struct readable *readable, enum tiers_space space, const MDB_val *key)
{
    const struct tiers_salvage_options *options = readable->options;
    unsigned char value[TIERS_STAND_IN_BYTES_MAX] = {0};
    readable->is_damaged = true;
    if (space == WARM_SPACE_KEPT) {
        readable->lacks_kept = true;
        return 0;
    }
    const enum tiers_salvage_role role = space == TIERS_SPACE_USER
                                             ? TIERS_SALVAGE_REPLACED
                                             : options->role(key->mv_data, key->mv_size);
    report_loss(readable, &(struct tiers_loss){.space = space,
                                               .is_vital = role == TIERS_SALVAGE_VITAL,
                                               .key = {key->mv_data, key->mv_size}});
    if (role != TIERS_SALVAGE_REPLACED || readable->keep == NULL) {
        return 0;
    }
    size_t n = 0;
    if (space != TIERS_SPACE_USER) {
        n = options->stand_in(key->mv_data, key->mv_size, readable->position.revision, value);
    }
    const struct warm_item item = make_substitute(readable, space, key, value, n);
    return emit_item(readable, space, key, &item);
}

int readable_get(struct readable *readable, enum tiers_space space, const MDB_val *key,
                 struct warm_item *ret_item)
{
    const struct warm_runs *runs = readable->view->runs;
    struct warm_name name;
    struct warm_entry entry;
    if (key->mv_size > TIERS_LONG_KEY_BYTES_MAX) {
        return TIERS_NOT_FOUND;
    }
    warm_name_set(&name, space, key->mv_data, key->mv_size);
    int error = warm_find_entry(readable->view, &name, &entry);
    size_t source = error == 0 && !entry.is_row ? runs->n : 0;
    while (source > 0 && runs->runs[source - 1].id != name.bytes[0]) {
        source--;
    }
    const MDB_val key_with_space = warm_name_key(&name);
    if (error == 0) {
        error = warm_find_item(readable->view, &entry, ret_item);
    }
    if (error == TIERS_CORRUPT ||
        (error == 0 && may_be_outdated(readable, source, &key_with_space))) {
        return TIERS_NOT_FOUND;
    }
    return error;
}

/* Emits a system key after checking its value. Gives the key up if the value is damaged, and omits
 * it if it refers to a user key that is absent or lost. */
static int visit_system_key(struct readable *readable, const MDB_val *key,
                            const struct warm_item *item)
{
    const void *value = NULL;
    int error = 0;
    if (!item->cold) {
        error = warm_value_checked(warm_copy_read(readable->copy), TIERS_SPACE_SYSTEM, key->mv_data,
                                   key->mv_size, item, &value);
    }
    if (error == TIERS_CORRUPT) {
        readable->state_hash += readable->keep == NULL ? item->digest : 0;
        return give_up_key(readable, TIERS_SPACE_SYSTEM, key);
    }
    if (error == 0 && value != NULL && readable->keep != NULL &&
        readable->options->role(key->mv_data, key->mv_size) == TIERS_SALVAGE_REFERS) {
        const MDB_val referred = warm_val(value, item->value_len);
        struct warm_item found;
        error = readable_get(readable, TIERS_SPACE_USER, &referred, &found);
    }
    if (error != 0) {
        return error == TIERS_NOT_FOUND ? 0 : error;
    }
    return emit_item(readable, TIERS_SPACE_SYSTEM, key, item);
}

/* Handles the current entry of a source, which is the newest of its key. Emits the key, gives it
 * up, or skips it if it is deleted. */
static int visit_entry(struct readable *readable, size_t source)
{
    assert(source <= readable->view->runs->n);
    assert(!readable->sources[source].is_done);
    const struct warm_entry *entry = &readable->sources[source].entry;
    const enum tiers_space space = warm_key_space(&entry->key);
    const MDB_val key = warm_key_plain(&entry->key);
    struct warm_item item;
    const int error = warm_find_item(readable->view, entry, &item);
    /* `is_row` marks the old format of one LMDB row per key. Damage in such a row fails the whole
     * pass. Only the item's checksum covers the row's key, so the key itself may be wrong, and it
     * is unknown which key was lost. */
    if ((error == TIERS_CORRUPT && !entry->is_row) ||
        (error == 0 && may_be_outdated(readable, source, &entry->key))) {
        readable->n_unknown_digests += space != WARM_SPACE_KEPT;
        return give_up_key(readable, space, &key);
    }
    if (error) {
        return error == TIERS_NOT_FOUND ? 0 : error;
    }
    if (space == TIERS_SPACE_SYSTEM) {
        return visit_system_key(readable, &key, &item);
    }
    return emit_item(readable, space, &key, &item);
}

/* Emits the key `options->mark` once the pass reaches its place in key order. `next` is the next
 * key of the pass, or NULL at the end. Sets `*ret_replaces` if `next` is that same key. */
static int emit_mark(struct readable *readable, const MDB_val *next, bool *ret_replaces)
{
    if (readable->mark.len == 0) {
        return 0;
    }
    const MDB_val mark = warm_name_key(&readable->mark), key = warm_key_plain(&mark);
    const int order = next != NULL ? warm_val_compare(&mark, next) : -1;
    if (order > 0) {
        return 0;
    }
    const struct warm_item item = make_substitute(readable, TIERS_SPACE_SYSTEM, &key, "", 0);
    readable->mark.len = 0;
    *ret_replaces = order == 0;
    return emit_item(readable, TIERS_SPACE_SYSTEM, &key, &item);
}

/* Makes one pass: merges all sources in key order, and handles the newest entry of each key. */
static int visit_all_keys(struct readable *readable)
{
    assert(readable->keep == NULL || !readable->is_reporting);
    const struct warm_runs *runs = readable->view->runs;
    struct warm_source *sources = readable->sources;
    readable->state_hash = readable->n_unknown_digests = 0;
    for (size_t i = 0; i <= runs->n; i++) {
        warm_source_begin(&sources[i], i == 0 ? WARM_SOURCE_ROWS : runs->runs[i - 1].id);
        if (i > 0 || runs->totals.rows > 0) {
            const int error = source_step(&sources[i], readable->view, true);
            if (error != 0) {
                return error;
            }
        }
    }
    /* `least` has a bit for each source that is at the lowest key. */
    for (uint64_t least; (least = warm_sources_least(sources, 1 + runs->n)) != 0;) {
        const size_t newest = (size_t)(63 - __builtin_clzll(least));
        bool is_replaced = false;
        int error = emit_mark(readable, &sources[newest].entry.key, &is_replaced);
        if (error != 0) {
            return error;
        }
        if (!is_replaced) {
            error = visit_entry(readable, newest);
            if (error != 0) {
                return error;
            }
        }
        for (; least != 0; least &= least - 1) {
            error = source_step(&sources[__builtin_ctzll(least)], readable->view, false);
            if (error != 0) {
                return error;
            }
        }
    }
    return emit_mark(readable, NULL, &(bool){false});
}

/* Whether the digests of the last pass are all known, and add up to the stored state hash. */
static bool matches_state_hash(const struct readable *readable)
{
    return readable->n_unknown_digests == 0 &&
           readable->state_hash == readable->position.state_hash;
}

/* Makes a pass that ignores the holes. If the digests still add up to the state hash, the holes
 * hide no current key. They may still hide kept versions, which that hash does not cover. So each
 * hole is then reduced to its part in the key space of the kept versions. */
static int drop_harmless_holes(struct readable *readable)
{
    assert(readable->n_holes > 0);
    assert(!readable->is_reporting);
    const size_t n_holes = readable->n_holes;
    readable->n_holes = 0;
    const int error = visit_all_keys(readable);
    const bool are_harmless = matches_state_hash(readable);
    for (size_t i = 0; i < n_holes; i++) {
        struct hole *hole = &readable->holes[i];
        if (are_harmless && hole->after.bytes[1] < WARM_SPACE_KEPT) {
            warm_name_set(&hole->after, WARM_SPACE_KEPT, NULL, 0);
        }
        if (!are_harmless || hole->before.bytes[1] >= WARM_SPACE_KEPT) {
            memmove(&readable->holes[readable->n_holes++], hole, sizeof(*hole));
        }
    }
    readable->holes_hide_keys = !are_harmless;
    return error;
}

/* Finds the holes, and reports all lost ranges and keys: steps 1 to 3 in the head of this file. */
static int report_losses(struct readable *readable)
{
    assert(readable->n_holes == 0 && readable->keep == NULL);
    for (size_t i = 0; i < readable->view->runs->n; i++) {
        const int error = find_holes(readable, i);
        if (error != 0) {
            return error;
        }
    }
    if (readable->n_holes > 0) {
        const int error = drop_harmless_holes(readable);
        if (error != 0) {
            return error;
        }
    }
    readable->is_reporting = true;
    for (size_t i = 0; i < readable->n_holes; i++) {
        report_hole(readable, &readable->holes[i], TIERS_SPACE_USER);
        report_hole(readable, &readable->holes[i], TIERS_SPACE_SYSTEM);
    }
    const int error = visit_all_keys(readable);
    readable->is_reporting = false;
    if (error != 0) {
        return error;
    }
    /* If no known loss explains a wrong hash, then keys are wrong or missing, and nothing tells
     * which. */
    if (!readable->holes_hide_keys && readable->n_unknown_digests == 0 && !readable->is_inexact &&
        !matches_state_hash(readable)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return 0;
}

int readable_open(struct warm_copy *copy, const struct tiers_salvage_options *options,
                  struct readable **ret_readable, bool *ret_lacks_vital)
{
    struct readable *readable = calloc(1, sizeof(*readable));
    if (readable == NULL) {
        return TIERS_NO_MEMORY;
    }
    readable->options = options;
    readable->copy = copy;
    readable->view = warm_read_view(warm_copy_read(copy));
    readable->view->skips_damage = true;
    readable->is_inexact = warm_is_inexact(readable->view->warm);
    readable->is_damaged = readable->view->warm->has_damaged_pages || readable->is_inexact;
    warm_copy_position(copy, &readable->position);
    int error = report_losses(readable);
    readable->is_damaged |= readable->view->duplicates_differ;
    if (error == 0 && readable->lacks_vital) {
        error = DAMAGE_FOUND(TIERS_CORRUPT);
    } else if (error == 0 && !readable->is_damaged) {
        error = TIERS_NOT_FOUND;
    }
    *ret_lacks_vital = readable->lacks_vital;
    if (error) {
        readable->view->skips_damage = false;
        readable_close(readable);
        return error;
    }
    *ret_readable = readable;
    return 0;
}

void readable_close(struct readable *readable)
{
    if (readable != NULL) {
        free(readable->holes);
        free(readable);
    }
}

int readable_pass(struct readable *readable, readable_keep keep, void *context,
                  uint64_t *ret_state_hash)
{
    assert(keep != NULL);
    assert(readable->is_damaged && !readable->lacks_vital);
    readable->keep = keep;
    readable->context = context;
    if (readable->options->mark != NULL) {
        warm_name_set(&readable->mark, TIERS_SPACE_SYSTEM, readable->options->mark,
                      strlen(readable->options->mark));
    }
    const int error = visit_all_keys(readable);
    *ret_state_hash = readable->state_hash;
    return error;
}

bool readable_lacks_kept(const struct readable *readable)
{
    return readable->lacks_kept;
}
