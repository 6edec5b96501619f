/* See tiers/salvage.h. The caller's thread.
 *
 * First each run is read alone, to find its *holes*: the keys between the neighbours of a damaged block. The name of
 * that block may be damaged itself, so it bounds nothing. Then up to three passes go through the newest entries of
 * all keys. The first tells whether the holes hide anything, the second reports, and the third writes. */
#include "tiers/salvage.h"

#include "base/array.h"
#include "base/error_text.h"
#include "base/file.h"
#include "base/key.h"
#include "base/number.h"
#include "record/record.h"
#include "warm/copy.h"
#include "warm/item.h"
#include "warm/private.h"
#include "warm/source.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define FOLDER "salvage"
/* Each takes 8 KiB, and each key is compared with all of them. */
#define HOLES_MAX 1024

struct hole {
    size_t run; /* Its place in the list */
    struct warm_name after, before;
};

struct salvage {
    const struct tiers_salvage_options *options;
    struct warm_copy *copy;
    struct warm_view *view;
    struct tiers_position position;
    struct warm_source sources[1 + WARM_RUNS_MAX]; /* The rows, then the runs */
    struct hole *holes;
    size_t n_holes, holes_capacity;
    bool is_damaged, holes_hide_keys, lacks_kept, lacks_vital;
    bool reports, has_user_keys_stored;
    struct warm_fill *fill; /* NULL: the pass writes nothing */
    uint64_t state_hash;    /* Of the pass */
    uint64_t n_unknown;     /* Keys of the pass whose digest is unknown */
};

/* Goes to the next entry, or with `begins` to the first, and passes damaged blocks. */
static int source_step(struct warm_source *source, struct warm_view *view, bool begins,
                       bool *ret_has_passed)
{
    static const unsigned char first = TIERS_SPACE_USER;
    MDB_val key = warm_val(&first, 1);
    int error =
        begins ? warm_source_enter(source, view, &key, true) : warm_source_next(source, view);
    *ret_has_passed = error == TIERS_CORRUPT;
    while (error == TIERS_CORRUPT && source->name.bytes[0] != WARM_SOURCE_ROWS) {
        const MDB_val last = warm_name_key(&source->name);
        key = warm_key_plain(&source->block_name);
        if (key.mv_size >= WARM_NAME_BYTES_MAX || warm_val_compare(&key, &last) <= 0) {
            break;
        }
        error = warm_source_enter(source, view, &key, true);
    }
    return error;
}

/* ---- Holes ---- */

static int hole_add(struct salvage *salvage, struct hole *hole, const struct warm_source *source)
{
    if (salvage->n_holes == HOLES_MAX) {
        return TIERS_CORRUPT;
    }
    if (!array_reserve(&salvage->holes, &salvage->holes_capacity, salvage->n_holes + 1)) {
        return TIERS_NO_MEMORY;
    }
    hole->before = source->name;
    if (source->is_done) {
        warm_name_set(&hole->before, (enum tiers_space)(WARM_SPACE_KEPT + 1), NULL, 0);
    }
    salvage->holes[salvage->n_holes++] = *hole;
    salvage->is_damaged = true;
    salvage->lacks_kept |= hole->before.bytes[1] >= WARM_SPACE_KEPT;
    return 0;
}

static int holes_find(struct salvage *salvage, size_t place)
{
    const struct warm_run *run = &salvage->view->runs->runs[place];
    struct warm_source *source = &salvage->sources[0];
    struct hole hole = {.run = place};
    const size_t n_holes = salvage->n_holes;
    warm_name_set(&hole.after, TIERS_SPACE_USER, NULL, 0);
    warm_source_begin(source, run->id);
    for (uint64_t entries = 0;; entries++) {
        struct warm_item item;
        bool has_passed;
        int error = source_step(source, salvage->view, entries == 0, &has_passed);
        error = error == 0 && has_passed ? hole_add(salvage, &hole, source) : error;
        if (error || source->is_done) {
            return error == 0 && salvage->n_holes == n_holes && entries != run->entries
                       ? TIERS_CORRUPT
                       : error;
        }
        warm_name_key_set(&hole.after, &source->entry.key);
        /* Also garbage, which no pass meets. */
        salvage->is_damaged |=
            !source->entry.is_elsewhere &&
            warm_find_item(salvage->view, &source->entry, &item) == TIERS_CORRUPT;
    }
}

/* Whether a hole in a newer run may hide a later version. */
static bool is_doubtful(const struct salvage *salvage, size_t source, const MDB_val *key)
{
    for (size_t i = 0; i < salvage->n_holes; i++) {
        const struct hole *hole = &salvage->holes[i];
        const MDB_val after = warm_name_key(&hole->after), before = warm_name_key(&hole->before);
        if (hole->run >= source && warm_val_compare(key, &after) > 0 &&
            warm_val_compare(key, &before) < 0) {
            return true;
        }
    }
    return false;
}

static void loss_report(struct salvage *salvage, const struct tiers_loss *loss)
{
    if (salvage->reports) {
        salvage->lacks_vital |= loss->is_vital;
        salvage->options->on_loss(salvage->options->context, loss);
    }
}

static struct tiers_key bound_in(const struct warm_name *name, enum tiers_space space)
{
    return (struct tiers_key){name->bytes + 2, name->bytes[1] == space ? name->len - 2 : 0};
}

static void hole_report(struct salvage *salvage, const struct hole *hole, enum tiers_space space)
{
    struct tiers_loss loss = {.space = space,
                              .is_range = true,
                              .key = bound_in(&hole->after, space),
                              .before = bound_in(&hole->before, space)};
    if (space < hole->after.bytes[1] || space > hole->before.bytes[1]) {
        return;
    }
    if (space == TIERS_SPACE_SYSTEM) {
        const enum tiers_salvage_role role = salvage->options->role(
            loss.key.bytes, key_shared(loss.key.bytes, loss.before.bytes,
                                       number_least(loss.key.len, loss.before.len)));
        loss.is_vital = role == TIERS_SALVAGE_VITAL || role == TIERS_SALVAGE_REPLACED;
    }
    loss_report(salvage, &loss);
}

/* ---- Keys ---- */

static int item_keep(struct salvage *salvage, enum tiers_space space, const MDB_val *key,
                     const struct warm_item *item)
{
    struct warm_write *write = NULL;
    salvage->state_hash += space != WARM_SPACE_KEPT ? item->digest : 0;
    if (salvage->fill == NULL) {
        return 0;
    }
    const int error = warm_fill_write(salvage->fill, key->mv_size + warm_item_size(item), &write);
    return error ? error : warm_put(write, space, key->mv_data, key->mv_size, item);
}

/* A user key gets the digest of an empty value and the length 1, so that no copy ever fits. */
static struct warm_item item_new(const struct salvage *salvage, enum tiers_space space,
                                 const MDB_val *key, const void *value, size_t value_len)
{
    const uint64_t revision = salvage->position.revision;
    struct warm_item item = {
        .meta = {.create_revision = revision, .mod_revision = revision, .version = 1},
        .value = value,
        .value_len = space == TIERS_SPACE_USER ? 1 : (uint32_t)value_len};
    item.digest = record_digest(space, key->mv_data, key->mv_size, value, value_len, &item.meta,
                                &item.claims);
    if (space == TIERS_SPACE_USER) {
        warm_item_lose(&item);
    }
    return item;
}

static int key_give_up(struct salvage *salvage, enum tiers_space space, const MDB_val *key)
{
    const struct tiers_salvage_options *options = salvage->options;
    unsigned char value[TIERS_STAND_IN_BYTES_MAX] = {0};
    salvage->is_damaged = true;
    if (space == WARM_SPACE_KEPT) {
        salvage->lacks_kept = true;
        return 0;
    }
    const enum tiers_salvage_role role = space == TIERS_SPACE_USER
                                             ? TIERS_SALVAGE_REPLACED
                                             : options->role(key->mv_data, key->mv_size);
    loss_report(salvage, &(struct tiers_loss){.space = space,
                                              .is_vital = role == TIERS_SALVAGE_VITAL,
                                              .key = {key->mv_data, key->mv_size}});
    if (role != TIERS_SALVAGE_REPLACED || salvage->fill == NULL) {
        return 0;
    }
    const size_t n =
        space == TIERS_SPACE_USER
            ? 0
            : options->stand_in(key->mv_data, key->mv_size, salvage->position.revision, value);
    const struct warm_item item = item_new(salvage, space, key, value, n);
    return item_keep(salvage, space, key, &item);
}

/* TIERS_NOT_FOUND: the new index lacks this user key, or has given it up. */
static int referred_find(struct salvage *salvage, const MDB_val *key)
{
    struct warm_write *write = NULL;
    struct warm_item item;
    if (key->mv_size > TIERS_LONG_KEY_BYTES_MAX) {
        return TIERS_NOT_FOUND;
    }
    int error = warm_fill_write(salvage->fill, 0, &write);
    if (error == 0 && !salvage->has_user_keys_stored) { /* A look-up sees only complete blocks */
        error = warm_append_end(write, &write->appender);
        salvage->has_user_keys_stored = true;
    }
    error =
        error ? error : warm_write_get(write, TIERS_SPACE_USER, key->mv_data, key->mv_size, &item);
    return error == 0 && item.digest == item_new(salvage, TIERS_SPACE_USER, key, "", 0).digest
               ? TIERS_NOT_FOUND
               : error;
}

static int system_take(struct salvage *salvage, const MDB_val *key, const struct warm_item *item)
{
    const void *value = NULL;
    int error = item->cold ? 0
                           : warm_value_checked(warm_copy_read(salvage->copy), TIERS_SPACE_SYSTEM,
                                                key->mv_data, key->mv_size, item, &value);
    if (error == TIERS_CORRUPT) {
        salvage->state_hash += salvage->fill == NULL ? item->digest : 0;
        return key_give_up(salvage, TIERS_SPACE_SYSTEM, key);
    }
    if (error == 0 && value != NULL && salvage->fill != NULL &&
        salvage->options->role(key->mv_data, key->mv_size) == TIERS_SALVAGE_REFERS) {
        const MDB_val referred = warm_val(value, item->value_len);
        error = referred_find(salvage, &referred);
    }
    return error == 0                 ? item_keep(salvage, TIERS_SPACE_SYSTEM, key, item)
           : error == TIERS_NOT_FOUND ? 0
                                      : error;
}

static int entry_take(struct salvage *salvage, size_t source)
{
    const struct warm_entry *entry = &salvage->sources[source].entry;
    const enum tiers_space space = warm_key_space(&entry->key);
    const MDB_val key = warm_key_plain(&entry->key);
    struct warm_item item;
    const int error = warm_find_item(salvage->view, entry, &item);
    /* Nothing but its item vouches for the key of a row. */
    if ((error == TIERS_CORRUPT && !entry->is_row) ||
        (error == 0 && is_doubtful(salvage, source, &entry->key))) {
        salvage->n_unknown += space != WARM_SPACE_KEPT;
        return key_give_up(salvage, space, &key);
    }
    if (error) {
        return error == TIERS_NOT_FOUND ? 0 : error;
    }
    return space == TIERS_SPACE_SYSTEM ? system_take(salvage, &key, &item)
                                       : item_keep(salvage, space, &key, &item);
}

static int keys_pass(struct salvage *salvage)
{
    const struct warm_runs *runs = salvage->view->runs;
    struct warm_source *sources = salvage->sources;
    bool has_passed;
    int error = 0;
    salvage->state_hash = salvage->n_unknown = 0;
    for (size_t i = 0; i <= runs->n && error == 0; i++) {
        warm_source_begin(&sources[i], i == 0 ? WARM_SOURCE_ROWS : runs->runs[i - 1].id);
        if (i > 0 || runs->totals.rows > 0) {
            error = source_step(&sources[i], salvage->view, true, &has_passed);
        }
    }
    for (uint64_t least; error == 0 && (least = warm_sources_least(sources, 1 + runs->n)) != 0;) {
        error = entry_take(salvage, (size_t)(63 - __builtin_clzll(least)));
        for (; least != 0 && error == 0; least &= least - 1) {
            error =
                source_step(&sources[__builtin_ctzll(least)], salvage->view, false, &has_passed);
        }
    }
    return error;
}

static bool adds_up(const struct salvage *salvage)
{
    return salvage->n_unknown == 0 && salvage->state_hash == salvage->position.state_hash;
}

/* If the keys add up without the holes, these had only garbage, or kept versions. */
static int holes_weigh(struct salvage *salvage)
{
    const size_t n_holes = salvage->n_holes;
    salvage->n_holes = 0;
    const int error = keys_pass(salvage);
    const bool are_harmless = adds_up(salvage);
    for (size_t i = 0; i < n_holes; i++) {
        struct hole *hole = &salvage->holes[i];
        if (are_harmless && hole->after.bytes[1] < WARM_SPACE_KEPT) {
            warm_name_set(&hole->after, WARM_SPACE_KEPT, NULL, 0);
        }
        if (!are_harmless || hole->before.bytes[1] >= WARM_SPACE_KEPT) {
            memmove(&salvage->holes[salvage->n_holes++], hole, sizeof(*hole));
        }
    }
    salvage->holes_hide_keys = !are_harmless;
    return error;
}

static int losses_report(struct salvage *salvage)
{
    int error = 0;
    for (size_t i = 0; i < salvage->view->runs->n && error == 0; i++) {
        error = holes_find(salvage, i);
    }
    error = error == 0 && salvage->n_holes > 0 ? holes_weigh(salvage) : error;
    salvage->reports = true;
    for (size_t i = 0; i < salvage->n_holes && error == 0; i++) {
        hole_report(salvage, &salvage->holes[i], TIERS_SPACE_USER);
        hole_report(salvage, &salvage->holes[i], TIERS_SPACE_SYSTEM);
    }
    error = error ? error : keys_pass(salvage);
    salvage->reports = false;
    /* Keys are wrong or missing, and nothing tells which. */
    return error == 0 && !salvage->holes_hide_keys && salvage->n_unknown == 0 && !adds_up(salvage)
               ? TIERS_CORRUPT
               : error;
}

/* ---- The new index ---- */

static int rest_copy(struct salvage *salvage)
{
    struct warm *warm = salvage->view->warm;
    struct warm_segment *segments = NULL;
    struct warm_write *write = NULL;
    size_t n = 0;
    int error = warm_segments(warm, &segments, &n);
    error = error ? error : warm_fill_write(salvage->fill, 0, &write);
    for (size_t i = 0; i < n && error == 0; i++) {
        error = warm_segment_put(write, segments[i].id, segments[i].bytes);
    }
    free(segments);
    if (error == 0) {
        warm_kept_lose(write, warm->kept.lost_until);
        warm_kept_lose(
            write, salvage->lacks_kept && warm->kept.n > write->kept.n ? warm->kept.until_max : 0);
        write->kept.until_max = warm->kept.until_max;
        write->format = number_most(write->format, warm->format);
    }
    return error;
}

static int index_write(struct salvage *salvage)
{
    struct warm_copy_row row;
    int error = warm_copy_table(salvage->copy, WARM_COPY_DICTIONARIES);
    while (error == 0 && (error = warm_copy_next(salvage->copy, &row)) == 0) {
        error = warm_fill_row(salvage->fill, WARM_COPY_DICTIONARIES, &row);
    }
    error = error == TIERS_NOT_FOUND ? keys_pass(salvage) : error;
    error = error ? error : rest_copy(salvage);
    struct tiers_position position = salvage->position;
    position.state_hash = salvage->state_hash;
    return error ? error : warm_fill_end(salvage->fill, &position);
}

static void folder_remove(int fd, const char *path)
{
    (void)file_unlink(fd, FOLDER "/data.mdb");
    (void)file_unlink(fd, FOLDER "/lock.mdb");
    (void)file_unlink(fd, FOLDER "/LOCK");
    (void)file_folder_remove(path);
}

static int index_replace(struct salvage *salvage, char *error_text, size_t error_text_size)
{
    char path[WARM_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/" FOLDER, salvage->options->warm_dir);
    const int fd = file_folder_open(salvage->options->warm_dir);
    folder_remove(fd, path); /* Of an earlier try */
    int error = fd < 0 || file_folder_make(fd, FOLDER, 0700) != 0 ? warm_error(errno) : 0;
    error = error ? error
                  : warm_fill_open(path, warm_copy_needs(salvage->copy), &salvage->fill, error_text,
                                   error_text_size);
    if (error == 0) {
        error = index_write(salvage);
        warm_fill_close(salvage->fill);
    }
    if (error == 0 &&
        (file_rename(fd, FOLDER "/data.mdb", "data.mdb") != 0 || file_sync(fd) != 0)) {
        error = warm_error(errno);
    }
    folder_remove(fd, path);
    if (fd >= 0) {
        (void)close(fd);
    }
    return error;
}

static int index_salvage(struct salvage *salvage, char *error_text, size_t error_text_size)
{
    salvage->view = warm_read_view(warm_copy_read(salvage->copy));
    salvage->view->trusts_gaps = true;
    warm_copy_position(salvage->copy, &salvage->position);
    salvage->is_damaged = salvage->view->warm->has_damaged_pages;
    const int error = losses_report(salvage);
    return error                          ? error
           : salvage->lacks_vital         ? TIERS_CORRUPT
           : !salvage->is_damaged         ? TIERS_NOT_FOUND
           : salvage->options->is_preview ? 0
                                          : index_replace(salvage, error_text, error_text_size);
}

int tiers_salvage(const struct tiers_salvage_options *options, char *error_text,
                  size_t error_text_size)
{
    struct warm *warm = NULL;
    int error = warm_open_damaged(options->warm_dir, &warm, error_text, error_text_size);
    if (error) {
        return error;
    }
    struct salvage *salvage = calloc(1, sizeof(*salvage));
    error = salvage != NULL ? warm_copy_open(warm, &salvage->copy) : TIERS_NO_MEMORY;
    const char *cause = NULL;
    if (error == 0) {
        salvage->options = options;
        error = index_salvage(salvage, error_text, error_text_size);
        cause = salvage->lacks_vital ? "it lacks a record that the state needs" : NULL;
        warm_copy_close(salvage->copy);
        free(salvage->holes);
    }
    if (error != 0 && error != TIERS_NOT_FOUND) {
        error_text_print(error_text, error_text_size, "cannot salvage %s/data.mdb: %s",
                         options->warm_dir, cause != NULL ? cause : tiers_strerror(error));
    }
    free(salvage);
    warm_close(warm);
    return error;
}
