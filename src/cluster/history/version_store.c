/* Stores single versions of keys in a series of volumes. version_store.h has the format.
 *
 * 1. version_store_add encodes a version as a command, and buffers it in an entry.
 * 2. A full entry is compressed, unless its values look random, and appended to the series. Only
 *    then can its versions be found.
 * 3. version_store_sync makes the entries durable.
 *
 * Versions are deleted only with their whole volume. A version that cannot be decoded gives
 * -EBADMSG.
 *
 * A volume is one file of the history: log entries, and an index of their keys.
 */
#include "cluster/history/version_store.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/damage_site.h"
#include "base/entropy.h"
#include "state/command/compression.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Versions are compressed together up to this size. A look-up of one version reads all versions
 * that were compressed with it. */
#define ENTRY_BYTES (32u << 10)
/* Small values are sampled: only one value in this many bytes is tested for entropy. */
#define PROBE_BYTES 2048

#define NUMBERS(X)                                                                                 \
    X(entry.time_ms)                                                                               \
    X(entry.put.created)                                                                           \
    X(entry.put.version)                                                                           \
    X(entry.put.claims.lease)                                                                      \
    X(entry.put.claims.holder)                                                                     \
    X(entry.put.claims.lock_index)                                                                 \
    X(entry.put.claims.lock_token)

#define METADATA_BYTES_MAX                                                                         \
    (14 * VARINT_BYTES_MAX + COMMAND_NOTE_BYTES_MAX + COMMAND_AUTHOR_BYTES_MAX +                   \
     COMMAND_ADDRESS_BYTES + COMMAND_USER_BYTES_MAX)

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
    free(store->entry);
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

static void text_put(struct bytes_writer *out, const void *text, size_t n)
{
    bytes_put_varint(out, n);
    bytes_put_string(out, text, n);
}

static size_t encode_metadata(const struct stored_change *version,
                              unsigned char bytes[METADATA_BYTES_MAX])
{
    const struct command_signature *signature = &version->entry.signature;
    struct bytes_writer out = bytes_writer_of(bytes, METADATA_BYTES_MAX);
    bytes_put_varint(&out, version->revision);
    bytes_put_varint(&out, version->until);
    bytes_put_varint(&out, version->entry.op.type == COMMAND_OP_DELETE);
#define X(member) bytes_put_varint(&out, version->member);
    NUMBERS(X)
#undef X
    text_put(&out, version->entry.author, version->entry.author_len);
    text_put(&out, signature->address, signature->address != NULL ? COMMAND_ADDRESS_BYTES : 0);
    text_put(&out, signature->user, signature->user_len);
    if (version->entry.note_len > 0) {
        text_put(&out, version->entry.note, version->entry.note_len);
    }
    return (size_t)(out.at - bytes);
}

static size_t entry_bytes(const struct version_store *store)
{
    return store->writer.next != NULL ? (size_t)(store->writer.next - store->entry) : 0;
}

/* Compresses the buffered entry if that is worthwhile, and appends it to the series. Creates the
 * folder on first use. */
static int entry_end(struct version_store *store)
{
    struct log_entry entry = {
        .type = store->options.command_type, .payload = store->entry, .bytes = entry_bytes(store)};
    const void *compressed;
    if (entry.bytes == 0) {
        return 0;
    }
    command_entry_end(&store->writer);
    store->writer.next = NULL;
    if (store->compressor == NULL) {
        store->compressor = command_compressor_new();
    }
    if (store->compressor != NULL && store->is_dense) {
        command_compressor_resume(store->compressor);
    }
    size_t bytes = 0;
    if (store->compressor != NULL && store->random_bytes < entry.bytes / 8 * 5) {
        bytes = command_entry_compress(store->compressor, entry.payload, entry.bytes, &compressed);
    }
    store->random_bytes = 0;
    if (bytes > 0) {
        entry.payload = compressed;
        entry.bytes = bytes;
    }
    if (!store->is_open) {
        const int error = open_series(store);
        if (error != 0) {
            return error;
        }
    }
    struct writer *writer = &store->series.writer;
    const struct command_entry_view view = {.count = store->writer.count,
                                            .next = store->entry + command_entry_begin_size()};
    return volume_series_add_outlined(&store->series, writer->place.index + 1, &entry,
                                      outline_make(&writer->outline, view), NULL, 0);
}

int version_store_add(struct version_store *store, const struct stored_change *version,
                      uint64_t stamp, unsigned rank)
{
    unsigned char metadata[METADATA_BYTES_MAX];
    const struct command_op *op = &version->entry.op;
    if ((op->expires_ms == COMMAND_ERASED && !version->is_lost) ||
        (op->type != COMMAND_OP_DELETE && erasures_wait(store->options.erasures) &&
         version->until <=
             erasures_revision(store->options.erasures, version->key, version->key_len))) {
        return 0;
    }
    struct command_op ops[2] = {
        {.value = metadata, .value_len = encode_metadata(version, metadata), .flags = rank},
        {.value = op->value,
         .value_len = op->value_len,
         .flags = op->flags,
         .expires_ms = op->expires_ms}};
    for (size_t i = 0; i < 2; i++) {
        ops[i].type = COMMAND_OP_PUT;
        ops[i].key = version->key;
        ops[i].key_len = version->key_len;
    }
    const size_t bytes = command_size(COMMAND_WRITE, ops, 2);
    const size_t item_bytes = command_entry_item_size(bytes);
    if (entry_bytes(store) + item_bytes > ENTRY_BYTES) {
        const int error = entry_end(store);
        if (error != 0) {
            return error;
        }
    }
    if (entry_bytes(store) == 0) {
        const size_t room =
            command_entry_begin_size() + (item_bytes > ENTRY_BYTES ? item_bytes : ENTRY_BYTES);
        if (!array_reserve(&store->entry, &store->capacity, room)) {
            return -ENOMEM;
        }
    }
    void *command = malloc(bytes);
    if (command == NULL) {
        return -ENOMEM;
    }
    if (entry_bytes(store) == 0) {
        command_entry_begin(&store->writer, store->entry);
    }
    command_encode(COMMAND_WRITE, ops, 2, stamp, command);
    command_entry_add(&store->writer, command, bytes);
    free(command);
    store->unprobed_bytes += op->value_len;
    if (store->is_dense || store->writer.count == 1 || store->unprobed_bytes >= PROBE_BYTES) {
        store->is_random = entropy_is_high(op->value, op->value_len);
        store->unprobed_bytes = 0;
    }
    store->random_bytes += store->is_random ? op->value_len : 0;
    return 0;
}

/* Whether the volume that is being written has versions. */
static bool has_begun(const struct version_store *store)
{
    return store->is_open && store->series.writer.rows.n > 0;
}

int version_store_flush(struct version_store *store)
{
    return entry_end(store);
}

int version_store_sync(struct version_store *store, bool finish)
{
    const struct writer *writer = &store->series.writer;
    const int error = entry_end(store);
    free(store->entry); /* Free the buffer, which a large value may have grown */
    store->entry = NULL;
    store->capacity = 0;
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
static const struct volume *volume_after(const struct version_store *store, uint64_t place)
{
    const struct volume_series *series = &store->series;
    for (size_t i = 0; i < series->n_volumes; i++) {
        if (series->volumes[i].last_revision > place) {
            return &series->volumes[i];
        }
    }
    return &series->writer.volume;
}

int version_store_expire(struct version_store *store, uint64_t stamp_max)
{
    int error = entry_end(store);
    while (error == 0 && version_store_bytes(store) > 0 &&
           volume_after(store, 0)->last_ms <= stamp_max) {
        error = oldest_remove(store);
    }
    return error;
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
    return entry_bytes(store) + (has_files ? volume_series_bytes(&store->series) : 0);
}

/* ---- Finding and decoding versions ---- */

/* Decodes a string after its length, and returns NULL if it is empty. Fails the reader if it is
 * longer than `most`. */
static const void *text_get(struct bytes_reader *in, size_t most, size_t *ret_n)
{
    *ret_n = (size_t)bytes_get_varint_lax(in);
    in->failed = in->failed || *ret_n > most;
    if (*ret_n == 0) {
        return NULL;
    }
    return bytes_take(in, *ret_n);
}

static bool decode_metadata(const struct command_op *metadata, struct stored_change *version)
{
    struct bytes_reader in = bytes_reader_of(metadata->value, metadata->value_len);
    struct entry_change *entry = &version->entry;
    size_t address_len;
    version->revision = bytes_get_varint_lax(&in);
    version->until = bytes_get_varint_lax(&in);
    entry->op.type = bytes_get_varint_lax(&in) != 0 ? COMMAND_OP_DELETE : COMMAND_OP_PUT;
#define X(member) version->member = bytes_get_varint_lax(&in);
    NUMBERS(X)
#undef X
    entry->put.flags = entry->op.flags;
    entry->author = text_get(&in, COMMAND_AUTHOR_BYTES_MAX, &entry->author_len);
    entry->signature.address = text_get(&in, COMMAND_ADDRESS_BYTES, &address_len);
    entry->signature.user = text_get(&in, COMMAND_USER_BYTES_MAX, &entry->signature.user_len);
    entry->note = text_get(&in, COMMAND_NOTE_BYTES_MAX, &entry->note_len);
    return !in.failed && bytes_left(&in) == 0 && address_len % COMMAND_ADDRESS_BYTES == 0;
}

bool version_store_is_erased(const struct command_op *metadata, uint64_t revision)
{
    struct stored_change version = {0};
    return !decode_metadata(metadata, &version) ||
           (version.entry.op.type != COMMAND_OP_DELETE && version.until <= revision);
}

bool version_store_item_read(const struct stored_change *found, struct version_store_item *ret_item)
{
    struct command_view command = found->entry.command;
    struct command_op metadata;
    command_view_next(&command, &metadata);
    *ret_item = (struct version_store_item){
        .version = {.key = found->key, .key_len = found->key_len, .entry.op = found->entry.op},
        .stamp = command.time_ms,
        .rank = (unsigned)metadata.flags,
        .bytes = 2 * found->key_len + metadata.value_len + found->entry.op.value_len};
    return decode_metadata(&metadata, &ret_item->version);
}

struct search {
    uint64_t before, place;
    change_visitor visit;
    void *context;
};

static int command_visit(void *context, const struct stored_change *found)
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
                       uint64_t before, uint64_t *place, change_visitor visit, void *context)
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
    const struct entry_reader *reader;
    uint64_t place;
    int (*visit)(void *context, const struct version_store_item *item);
    void *context;
};

static int walk_visit(void *context, const struct stored_change *found)
{
    struct walk *walk = context;
    struct version_store_item item;
    if (!version_store_item_read(found, &item)) {
        return DAMAGE_FOUND(-EBADMSG);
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
    struct walk walk = {&store->series.reader, *place, visit, context};
    int error;
    while ((error = volume_series_changes(&store->series, "", 0, NULL, 0, walk.place, walk_visit,
                                          &walk)) == -EBADMSG) {
        walk.place = volume_after(store, walk.place)->last_revision;
    }
    *place = walk.place;
    return error;
}
