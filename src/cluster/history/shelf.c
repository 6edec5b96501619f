/* Stores single versions of keys in a series of volumes. shelf.h has the format.
 *
 * 1. shelf_add encodes a version as a command, and buffers it in an entry.
 * 2. A full entry is compressed, unless its values look random, and appended to the series. Only
 *    then can its versions be found.
 * 3. shelf_sync makes the entries durable.
 *
 * Versions are deleted only with their whole volume. A version that cannot be decoded gives
 * -EBADMSG.
 */
#include "cluster/history/shelf.h"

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

/* Versions are compressed together up to this size. A look-up reads all of them. */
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

#define FACTS_BYTES_MAX                                                                            \
    (14 * VARINT_BYTES_MAX + COMMAND_NOTE_BYTES_MAX + COMMAND_AUTHOR_BYTES_MAX +                   \
     COMMAND_ADDRESS_BYTES + COMMAND_USER_BYTES_MAX)

/* ---- The folder ---- */

static int archive_make(struct shelf *shelf)
{
    assert(!shelf->is_open);
    shelf->is_open = true;
    return archive_open(&shelf->archive, &shelf->options);
}

int shelf_open(struct shelf *shelf, const struct archive_options *options, const char *name)
{
    if (asprintf(&shelf->directory, "%s/%s", options->directory, name) < 0) {
        shelf->directory = NULL;
        return -ENOMEM;
    }
    shelf->options = *options;
    shelf->options.is_shelf = true;
    shelf->options.directory = shelf->directory;
    if (access(shelf->directory, F_OK) == 0) {
        return archive_make(shelf);
    }
    return errno == ENOENT ? 0 : -errno;
}

void shelf_close(struct shelf *shelf)
{
    if (shelf->is_open) {
        archive_close(&shelf->archive);
    }
    command_compressor_free(shelf->compressor);
    free(shelf->entry);
    free(shelf->directory);
    *shelf = (struct shelf){0};
}

/* Restarts the store with sequence numbers so high that `other` will not reach them. */
int shelf_follow(struct shelf *shelf, const struct shelf *other)
{
    assert(shelf != other);
    const struct history_place place = {.revision =
                                            other->archive.writer.place.revision + UINT32_MAX};
    if (!shelf->is_open) {
        const int error = archive_make(shelf);
        if (error != 0) {
            return error;
        }
    }
    return archive_restart(&shelf->archive, &place);
}

bool shelf_follows(const struct shelf *shelf, const struct shelf *other)
{
    return shelf->archive.writer.place.revision > other->archive.writer.place.revision;
}

/* ---- Adding ---- */

static void text_put(struct bytes_writer *out, const void *text, size_t n)
{
    bytes_put_varint(out, n);
    bytes_put_string(out, text, n);
}

static size_t facts_write(const struct archive_change *version,
                          unsigned char bytes[FACTS_BYTES_MAX])
{
    const struct command_signature *signature = &version->entry.signature;
    struct bytes_writer out = bytes_writer_of(bytes, FACTS_BYTES_MAX);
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

static size_t entry_bytes(const struct shelf *shelf)
{
    return shelf->writer.next != NULL ? (size_t)(shelf->writer.next - shelf->entry) : 0;
}

/* Compresses the buffered entry if that is worthwhile, and appends it to the series. Creates the
 * folder on first use. */
static int entry_end(struct shelf *shelf)
{
    struct log_entry entry = {
        .type = shelf->options.command_type, .payload = shelf->entry, .bytes = entry_bytes(shelf)};
    const void *compressed;
    if (entry.bytes == 0) {
        return 0;
    }
    command_entry_end(&shelf->writer);
    shelf->writer.next = NULL;
    if (shelf->compressor == NULL) {
        shelf->compressor = command_compressor_new();
    }
    if (shelf->compressor != NULL && shelf->is_dense) {
        command_compressor_resume(shelf->compressor);
    }
    size_t bytes = 0;
    if (shelf->compressor != NULL && shelf->random_bytes < entry.bytes / 8 * 5) {
        bytes = command_entry_compress(shelf->compressor, entry.payload, entry.bytes, &compressed);
    }
    shelf->random_bytes = 0;
    if (bytes > 0) {
        entry.payload = compressed;
        entry.bytes = bytes;
    }
    if (!shelf->is_open) {
        const int error = archive_make(shelf);
        if (error != 0) {
            return error;
        }
    }
    struct writer *writer = &shelf->archive.writer;
    const struct command_entry_view view = {.count = shelf->writer.count,
                                            .next = shelf->entry + command_entry_begin_size()};
    return archive_add_outlined(&shelf->archive, writer->place.index + 1, &entry,
                                outline_make(&writer->outline, view), NULL, 0);
}

int shelf_add(struct shelf *shelf, const struct archive_change *version, uint64_t stamp,
              unsigned rank)
{
    unsigned char facts[FACTS_BYTES_MAX];
    const struct command_op *op = &version->entry.op;
    if ((op->expires_ms == COMMAND_ERASED && !version->is_lost) ||
        (op->type != COMMAND_OP_DELETE && erasures_wait(shelf->options.erasures) &&
         version->until <=
             erasures_revision(shelf->options.erasures, version->key, version->key_len))) {
        return 0;
    }
    struct command_op ops[2] = {
        {.value = facts, .value_len = facts_write(version, facts), .flags = rank},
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
    if (entry_bytes(shelf) + item_bytes > ENTRY_BYTES) {
        const int error = entry_end(shelf);
        if (error != 0) {
            return error;
        }
    }
    if (entry_bytes(shelf) == 0) {
        const size_t room =
            command_entry_begin_size() + (item_bytes > ENTRY_BYTES ? item_bytes : ENTRY_BYTES);
        if (!array_reserve(&shelf->entry, &shelf->capacity, room)) {
            return -ENOMEM;
        }
    }
    void *command = malloc(bytes);
    if (command == NULL) {
        return -ENOMEM;
    }
    if (entry_bytes(shelf) == 0) {
        command_entry_begin(&shelf->writer, shelf->entry);
    }
    command_encode(COMMAND_WRITE, ops, 2, stamp, command);
    command_entry_add(&shelf->writer, command, bytes);
    free(command);
    shelf->unprobed_bytes += op->value_len;
    if (shelf->is_dense || shelf->writer.count == 1 || shelf->unprobed_bytes >= PROBE_BYTES) {
        shelf->is_random = entropy_is_high(op->value, op->value_len);
        shelf->unprobed_bytes = 0;
    }
    shelf->random_bytes += shelf->is_random ? op->value_len : 0;
    return 0;
}

/* Whether the volume that is being written has versions. */
static bool has_begun(const struct shelf *shelf)
{
    return shelf->is_open && shelf->archive.writer.rows.n > 0;
}

int shelf_settle(struct shelf *shelf)
{
    return entry_end(shelf);
}

int shelf_sync(struct shelf *shelf, bool finish)
{
    const struct writer *writer = &shelf->archive.writer;
    const int error = entry_end(shelf);
    free(shelf->entry); /* Free the buffer, which a large value may have grown */
    shelf->entry = NULL;
    shelf->capacity = 0;
    if (error != 0 || !has_begun(shelf)) {
        return error;
    }
    if (finish) {
        return archive_finish(&shelf->archive);
    }
    if (writer->synced < writer->place.index) {
        return archive_sync(&shelf->archive);
    }
    return 0;
}

/* ---- Removing ---- */

static int oldest_remove(struct shelf *shelf)
{
    struct archive *archive = &shelf->archive;
    if (archive->n_volumes > 0) {
        return archive_remove_oldest(archive, 1);
    }
    const struct history_place place = archive->writer.place;
    return archive_restart(archive, &place);
}

/* Returns the first volume with a version after the sequence number `place`, or else the volume
 * being written. */
static const struct volume *volume_after(const struct shelf *shelf, uint64_t place)
{
    const struct archive *archive = &shelf->archive;
    for (size_t i = 0; i < archive->n_volumes; i++) {
        if (archive->volumes[i].last_revision > place) {
            return &archive->volumes[i];
        }
    }
    return &archive->writer.volume;
}

int shelf_expire(struct shelf *shelf, uint64_t stamp_max)
{
    int error = entry_end(shelf);
    while (error == 0 && shelf_bytes(shelf) > 0 && volume_after(shelf, 0)->last_ms <= stamp_max) {
        error = oldest_remove(shelf);
    }
    return error;
}

int shelf_remove_upto(struct shelf *shelf, uint64_t place)
{
    int error = 0;
    while (error == 0 && shelf_bytes(shelf) > 0 && volume_after(shelf, 0)->last_revision <= place) {
        error = oldest_remove(shelf);
    }
    return error;
}

uint64_t shelf_bytes(const struct shelf *shelf)
{
    const bool has_files = has_begun(shelf) || (shelf->is_open && shelf->archive.n_volumes > 0);
    return entry_bytes(shelf) + (has_files ? archive_bytes(&shelf->archive) : 0);
}

/* ---- Finding ---- */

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

static bool facts_read(const struct command_op *facts, struct archive_change *version)
{
    struct bytes_reader in = bytes_reader_of(facts->value, facts->value_len);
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

bool shelf_is_erased(const struct command_op *facts, uint64_t revision)
{
    struct archive_change version = {0};
    return !facts_read(facts, &version) ||
           (version.entry.op.type != COMMAND_OP_DELETE && version.until <= revision);
}

bool shelf_item_read(const struct archive_change *found, struct shelf_item *ret_item)
{
    struct command_view command = found->entry.command;
    struct command_op facts;
    command_view_next(&command, &facts);
    *ret_item = (struct shelf_item){
        .version = {.key = found->key, .key_len = found->key_len, .entry.op = found->entry.op},
        .stamp = command.time_ms,
        .rank = (unsigned)facts.flags,
        .bytes = 2 * found->key_len + facts.value_len + found->entry.op.value_len};
    return facts_read(&facts, &ret_item->version);
}

struct search {
    uint64_t before, place;
    archive_visit visit;
    void *context;
};

static int command_visit(void *context, const struct archive_change *found)
{
    struct search *search = context;
    struct shelf_item item;
    if (!shelf_item_read(found, &item)) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (item.version.revision >= search->before) {
        return 0;
    }
    search->place = found->revision + 1;
    const int error = search->visit(search->context, &item.version);
    return error < 0 ? error : 1;
}

int shelf_find(struct shelf *shelf, const void *key, size_t key_len, uint64_t before,
               uint64_t *place, archive_visit visit, void *context)
{
    struct search search = {.before = before, .visit = visit, .context = context};
    int error = 0;
    if (shelf->is_open && *place > 0) {
        error = archive_versions(&shelf->archive, key, key_len, *place, command_visit, &search);
    }
    *place = search.place;
    return error;
}

struct walk {
    const struct entry_reader *reader;
    uint64_t place;
    int (*visit)(void *context, const struct shelf_item *item);
    void *context;
};

static int walk_visit(void *context, const struct archive_change *found)
{
    struct walk *walk = context;
    struct shelf_item item;
    if (!shelf_item_read(found, &item)) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    item.bytes = SHELF_ITEM_BYTES + found->key_len +
                 item.bytes * walk->reader->stored_bytes / walk->reader->entry_bytes;
    walk->place = found->revision;
    return walk->visit(walk->context, &item);
}

int shelf_walk(struct shelf *shelf, uint64_t *place,
               int (*visit)(void *context, const struct shelf_item *item), void *context)
{
    struct walk walk = {&shelf->archive.reader, *place, visit, context};
    int error;
    while ((error = archive_changes(&shelf->archive, "", 0, NULL, 0, walk.place, walk_visit,
                                    &walk)) == -EBADMSG) {
        walk.place = volume_after(shelf, walk.place)->last_revision;
    }
    *place = walk.place;
    return error;
}
