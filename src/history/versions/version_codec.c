/* Encodes and decodes single versions of keys. version_codec.h has the format. */
#include "history/versions/version_codec.h"

#include "base/array.h"
#include "history/journal/volume_series.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#define NUMBERS(X)                                                                                 \
    X(entry.time_ms)                                                                               \
    X(entry.put.created)                                                                           \
    X(entry.put.version)                                                                           \
    X(entry.put.claims.lease)                                                                      \
    X(entry.put.claims.holder)                                                                     \
    X(entry.put.claims.lock_index)                                                                 \
    X(entry.put.claims.lock_token)

/* ---- The metadata of a version ---- */

static void text_put(struct bytes_writer *out, const void *text, size_t n)
{
    bytes_put_varint(out, n);
    bytes_put_string(out, text, n);
}

size_t version_metadata_encode(const struct volume_series_change *version,
                               unsigned char ret_bytes[VERSION_METADATA_BYTES_MAX])
{
    const struct command_signature *signature = &version->entry.signature;
    struct bytes_writer out = bytes_writer_of(ret_bytes, VERSION_METADATA_BYTES_MAX);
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
    return (size_t)(out.at - ret_bytes);
}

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

bool version_metadata_decode(const struct command_op *metadata,
                             struct volume_series_change *version)
{
    struct bytes_reader in = bytes_reader_of(metadata->value, metadata->value_len);
    struct volume_entry_change *entry = &version->entry;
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

/* ---- Collecting versions in an entry ---- */

size_t version_entry_bytes(const struct version_entry *entry)
{
    return entry->writer.next != NULL ? (size_t)(entry->writer.next - entry->bytes) : 0;
}

/* Makes room for `more` bytes, and begins the entry if it is empty. Returns false without
 * memory. */
static bool entry_reserve(struct version_entry *entry, size_t more)
{
    const size_t used = version_entry_bytes(entry);
    if (!array_reserve(&entry->bytes, &entry->capacity, command_entry_begin_size() + used + more)) {
        return false;
    }
    if (used == 0) {
        command_entry_begin(&entry->writer, entry->bytes);
    } else { /* The memory may have moved */
        entry->writer.base = entry->bytes;
        entry->writer.next = entry->bytes + used;
    }
    return true;
}

int version_entry_add(struct version_entry *entry, const struct command_op puts[2], uint64_t stamp)
{
    const size_t bytes = command_size(COMMAND_WRITE, puts, 2);
    if (bytes == 0) {
        return -EINVAL;
    }
    if (!array_reserve(&entry->command, &entry->command_capacity, bytes) ||
        !entry_reserve(entry, command_entry_item_size(bytes))) {
        return -ENOMEM;
    }
    command_encode(COMMAND_WRITE, puts, 2, stamp, entry->command);
    command_entry_add(&entry->writer, entry->command, bytes);
    return 0;
}

size_t version_entry_end(struct version_entry *entry)
{
    const size_t bytes = version_entry_bytes(entry);
    assert(bytes > 0);
    command_entry_end(&entry->writer);
    entry->writer.next = NULL;
    return bytes;
}

void version_entry_free(struct version_entry *entry)
{
    free(entry->bytes);
    free(entry->command);
    *entry = (struct version_entry){0};
}
