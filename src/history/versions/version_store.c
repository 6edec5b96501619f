/* Stores single versions of keys in a series of volumes. version_codec.h has the format.
 *
 * 1. version_store_add encodes a version as a command, and buffers it in an entry. A value that is
 *    already compressed stays so (packed_entry.h).
 * 2. A full entry is compressed, unless its values look random, and appended to the series. Only
 *    then can its versions be found.
 * 3. version_store_sync makes the entries durable.
 *
 * The versions of an entry are compressed together, so such a version has no frame of its own. To
 * move it to another store, the history must pick it out, and compress it with its new neighbours.
 * Storing it plain would save little processor time, and shorten the history's reach a lot.
 *
 * Versions are deleted only with their whole volume. A version that cannot be decoded gives
 * -EBADMSG.
 *
 * history.h defines the terms.
 */
#include "history/versions/version_store.h"

#include "base/damage_site.h"
#include "base/entropy.h"
#include "history/step.h"
#include "state/command/compression.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Versions are compressed together up to this plain size. A look-up of one version reads all
 * versions that were compressed with it. */
#define ENTRY_BYTES (64u << 10)
/* The approximate size of a version's command, without its keys, metadata and value. */
#define COMMAND_BYTES 72
/* Small values are sampled: only one value in this many bytes is tested for entropy. */
#define PROBE_BYTES 2048

/* ---- Opening and closing the store's folder ---- */

static int open_series(struct version_store *store)
{
    assert(!store->is_open);
    store->is_open = true;
    return volume_series_open(&store->series, &store->options);
}

int version_store_open(struct version_store *store, const struct volume_series_options *options,
                       const char *name)
{
    if (asprintf(&store->directory, "%s/%s", options->directory, name) < 0) {
        store->directory = NULL;
        return -ENOMEM;
    }
    store->options = *options;
    store->options.is_version_store = true;
    store->options.directory = store->directory;
    if (access(store->directory, F_OK) == 0) {
        return open_series(store);
    }
    return errno == ENOENT ? 0 : -errno;
}

void version_store_close(struct version_store *store)
{
    if (store->is_open) {
        volume_series_close(&store->series);
    }
    command_compressor_free(store->compressor);
    version_entry_free(&store->entry);
    packed_entry_packer_close(&store->packing);
    free(store->directory);
    *store = (struct version_store){0};
}

/* Restarts the store with sequence numbers so high that `other` will not reach them. */
int version_store_follow(struct version_store *store, const struct version_store *other)
{
    assert(store != other);
    const struct history_place place = {.revision =
                                            other->series.writer.place.revision + UINT32_MAX};
    if (!store->is_open) {
        const int error = open_series(store);
        if (error != 0) {
            return error;
        }
    }
    return volume_series_restart(&store->series, &place);
}

bool version_store_follows(const struct version_store *store, const struct version_store *other)
{
    return store->series.writer.place.revision > other->series.writer.place.revision;
}

/* ---- Adding versions ---- */

/* Replaces the entry's payload by its compressed form, if that is worthwhile. */
static void entry_compress(struct version_store *store, struct log_entry *entry)
{
    if (store->random_bytes >= entry->bytes / 8 * 5) {
        return;
    }
    if (store->compressor == NULL) {
        store->compressor = command_compressor_new();
    }
    if (store->compressor == NULL) {
        return;
    }
    command_compressor_accept_less(store->compressor);
    if (store->is_dense) {
        command_compressor_resume(store->compressor);
    }
    const void *compressed;
    const size_t bytes =
        command_entry_compress(store->compressor, entry->payload, entry->bytes, &compressed);
    if (bytes > 0) {
        entry->payload = compressed;
        entry->bytes = bytes;
    }
}

/* Appends the buffered entry to the series. Creates the folder on first use. */
int version_store_flush(struct version_store *store)
{
    if (version_entry_bytes(&store->entry) == 0) {
        return 0;
    }
    if (!store->is_open) {
        const int error = open_series(store);
        if (error != 0) {
            return error;
        }
    }
    struct writer *writer = &store->series.writer;
    struct log_entry entry = {.type = store->options.command_type,
                              .payload = store->entry.bytes,
                              .bytes = version_entry_end(&store->entry)};
    entry_compress(store, &entry);
    store->random_bytes = store->plain_bytes = 0;
    const int error = packed_entry_packer_end(&store->packing, &writer->carriers,
                                              writer->volume.entries_end, &entry);
    if (error != 0) {
        return error;
    }
    const struct command_entry_view view = {.count = store->entry.writer.count,
                                            .next =
                                                store->entry.bytes + command_entry_begin_size()};
    return volume_series_add_outlined(&store->series, writer->place.index + 1, &entry,
                                      outline_make(&writer->outline, view), NULL, 0);
}

/* Counts the bytes of a plain value, just added, that will not compress. */
static void randomness_note(struct version_store *store, const struct command_op *put)
{
    store->unprobed_bytes += put->value_len;
    if (store->is_dense || store->entry.writer.count == 1 || store->unprobed_bytes >= PROBE_BYTES) {
        store->is_random = entropy_is_high(put->value, put->value_len);
        store->unprobed_bytes = 0;
    }
    store->random_bytes += store->is_random ? put->value_len : 0;
}

static bool is_erased(const struct version_store *store, const struct volume_series_change *version)
{
    const struct erasures *erasures = store->options.erasures;
    if (version->entry.op.expires_ms == COMMAND_ERASED && !version->is_lost) {
        return true;
    }
    return version->entry.op.type != COMMAND_OP_DELETE && erasures_wait(erasures) &&
           version->until <= erasures_revision(erasures, version->key, version->key_len);
}

int version_store_add(struct version_store *store, const struct volume_series_change *version,
                      uint64_t stamp, unsigned rank)
{
    if (is_erased(store, version)) {
        return 0;
    }
    unsigned char metadata[VERSION_METADATA_BYTES_MAX];
    const struct command_op *op = &version->entry.op;
    struct command_op puts[2] = {
        {.value = metadata, .value_len = version_metadata_encode(version, metadata), .flags = rank},
        {.value = op->value,
         .value_len = op->value_len,
         .flags = op->flags,
         .expires_ms = op->expires_ms}};
    for (size_t i = 0; i < 2; i++) {
        puts[i].type = COMMAND_OP_PUT;
        puts[i].key = version->key;
        puts[i].key_len = version->key_len;
    }
    const size_t plain_bytes =
        COMMAND_BYTES + 2 * version->key_len + puts[0].value_len + op->value_len;
    int error = 0;
    if (store->plain_bytes + plain_bytes > ENTRY_BYTES ||
        packed_entry_packer_is_full(&store->packing)) {
        error = version_store_flush(store);
    }
    if (error == 0 && version->packed != NULL) {
        error = packed_entry_packer_add(&store->packing, version->packed, puts);
    }
    if (error == 0) {
        error = version_entry_add(&store->entry, puts, stamp);
    }
    if (error != 0) {
        return error;
    }
    store->plain_bytes += plain_bytes;
    if (version->packed == NULL) {
        randomness_note(store, op);
    }
    return 0;
}

/* Whether the volume that is being written has versions. */
static bool has_begun(const struct version_store *store)
{
    return store->is_open && store->series.writer.rows.n > 0;
}

int version_store_sync(struct version_store *store, bool finish)
{
    const struct writer *writer = &store->series.writer;
    const int error = version_store_flush(store);
    if (store->entry.capacity > 2 * ENTRY_BYTES) { /* A large value has grown the buffers */
        version_entry_free(&store->entry);
        packed_entry_packer_close(&store->packing);
    }
    if (error != 0 || !has_begun(store)) {
        return error;
    }
    if (finish) {
        return volume_series_finish(&store->series);
    }
    if (writer->synced < writer->place.index) {
        return volume_series_sync(&store->series);
    }
    return 0;
}

/* ---- Deleting old volumes ---- */

static int oldest_remove(struct version_store *store)
{
    struct volume_series *series = &store->series;
    if (series->n_volumes > 0) {
        return volume_series_remove_oldest(series, 1);
    }
    const struct history_place place = series->writer.place;
    return volume_series_restart(series, &place);
}

/* Returns the first volume with a version after the sequence number `place`, or else the volume
 * being written. */
static const struct volume *volume_after(struct version_store *store, uint64_t place)
{
    return volume_series_at(&store->series, volume_series_find(&store->series, place + 1));
}

int version_store_expire_step(struct version_store *store, uint64_t stamp_max, uint64_t until_ms)
{
    int result = version_store_flush(store);
    while (result == 0 && version_store_bytes(store) > 0 &&
           volume_after(store, 0)->last_ms <= stamp_max) {
        result = oldest_remove(store);
        if (result == 0 && step_is_over(until_ms)) {
            result = STEP_PAUSED;
        }
    }
    return result;
}

int version_store_expire(struct version_store *store, uint64_t stamp_max)
{
    return version_store_expire_step(store, stamp_max, STEP_UNLIMITED);
}

int version_store_remove_upto(struct version_store *store, uint64_t place)
{
    int error = 0;
    while (error == 0 && version_store_bytes(store) > 0 &&
           volume_after(store, 0)->last_revision <= place) {
        error = oldest_remove(store);
    }
    return error;
}

uint64_t version_store_bytes(const struct version_store *store)
{
    const bool has_files = has_begun(store) || (store->is_open && store->series.n_volumes > 0);
    return version_entry_bytes(&store->entry) +
           (has_files ? volume_series_bytes(&store->series) : 0);
}

/* ---- Finding and decoding versions ---- */

bool version_store_is_erased(const struct command_op *metadata, uint64_t revision)
{
    struct volume_series_change version = {0};
    return !version_metadata_decode(metadata, &version) ||
           (version.entry.op.type != COMMAND_OP_DELETE && version.until <= revision);
}

bool version_store_item_read(const struct volume_series_change *found,
                             struct version_store_item *ret_item)
{
    struct command_view command = found->entry.command;
    struct command_op metadata;
    command_view_next(&command, &metadata);
    *ret_item = (struct version_store_item){
        .version = {.key = found->key, .key_len = found->key_len, .entry.op = found->entry.op},
        .stamp = command.time_ms,
        .rank = (unsigned)metadata.flags,
        .bytes = 2 * found->key_len + metadata.value_len + found->entry.op.value_len};
    return version_metadata_decode(&metadata, &ret_item->version);
}

struct search {
    uint64_t before, place;
    volume_series_change_visitor visit;
    void *context;
};

static int command_visit(void *context, const struct volume_series_change *found)
{
    struct search *search = context;
    struct version_store_item item;
    if (!version_store_item_read(found, &item)) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (item.version.revision >= search->before) {
        return 0;
    }
    search->place = found->revision + 1;
    const int error = search->visit(search->context, &item.version);
    return error < 0 ? error : 1;
}

int version_store_find(struct version_store *store, const void *key, size_t key_len,
                       uint64_t before, uint64_t *place, volume_series_change_visitor visit,
                       void *context)
{
    struct search search = {.before = before, .visit = visit, .context = context};
    int error = 0;
    if (store->is_open && *place > 0) {
        error =
            volume_series_versions(&store->series, key, key_len, *place, command_visit, &search);
    }
    *place = search.place;
    return error;
}

struct walk {
    const struct volume_entry_reader *reader;
    uint64_t place;
    int (*visit)(void *context, const struct version_store_item *item);
    void *context;
};

/* If the found version is packed, describes its value in *ret_packed, and makes `version` refer to
 * that. */
static int packed_attach(const struct volume_entry_reader *reader,
                         const struct volume_series_change *found,
                         struct volume_series_change *version, struct tiers_packed *ret_packed)
{
    struct command_view command = found->entry.command;
    struct command_op puts[2] = {[1] = found->entry.op};
    command_view_next(&command, &puts[0]);
    const int error = packed_entry_unpacker_peek(&reader->unpacking, puts, ret_packed);
    if (error != 0 || ret_packed->frame == NULL) {
        return error;
    }
    version->packed = ret_packed;
    version->entry.op.value = NULL;
    version->entry.op.value_len = ret_packed->value_len;
    return 0;
}

static int walk_visit(void *context, const struct volume_series_change *found)
{
    struct walk *walk = context;
    struct version_store_item item;
    if (!version_store_item_read(found, &item)) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    struct tiers_packed packed;
    const int error = packed_attach(walk->reader, found, &item.version, &packed);
    if (error != 0) {
        return error;
    }
    item.bytes = VERSION_STORE_ITEM_BYTES + found->key_len +
                 item.bytes * walk->reader->stored_bytes / walk->reader->entry_bytes;
    walk->place = found->revision;
    return walk->visit(walk->context, &item);
}

int version_store_walk(struct version_store *store, uint64_t *place,
                       int (*visit)(void *context, const struct version_store_item *item),
                       void *context)
{
    struct volume_entry_reader *reader = &store->series.reader;
    struct walk walk = {reader, *place, visit, context};
    /* A dictionary may contain pieces of erased values. So it must not move on to a volume that the
     * erasure has passed already. */
    volume_entry_reader_leave_packed(reader, !erasures_wait(store->options.erasures));
    int error;
    while ((error = volume_series_changes(&store->series, "", 0, NULL, 0, walk.place, walk_visit,
                                          &walk)) == -EBADMSG) {
        walk.place = volume_after(store, walk.place)->last_revision;
    }
    volume_entry_reader_leave_packed(reader, false);
    *place = walk.place;
    return error;
}
