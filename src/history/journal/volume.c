/* Opens volumes and reads their entries. volume.h has the format.
 *
 * Loading an entry reads ahead, verifies the checksums of the entry and its outcome, and
 * decompresses and decodes them. Any mismatch gives -EBADMSG. volume_entry_hole_skip can then scan
 * for the next valid entry. Of a split entry, the head and one piece can be read and verified alone.
 *
 * history.h defines the terms.
 */
#include "history/journal/volume.h"

#include "base/array.h"
#include "base/damage_site.h"
#include "base/file.h"
#include "base/number.h"
#include "log/format.h"
#include "state/command/compression.h"
#include "state/command/packed_put.h"

#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define MAGIC   UINT64_C(0x454d554c4f564b54) /* "TKVOLUME" */
#define VERSION 1

/* The size of the first read for an entry. */
#define ENTRY_BYTES (64u << 10)
/* The size of the read that tells whether an entry is split. Most heads fit into it. */
#define PROBE_BYTES (2u << 10)
/* How many blocks at the end of a damaged volume are searched for its index. */
#define INDEX_SEARCH_BLOCKS 16

/* ---- Reading and writing the trailer, a volume's last block ---- */

/* The number of fields in the last block. fields_of gives their order. */
enum { FIELDS = 15 };

static void fields_of(struct volume *volume, uint64_t *ret_fields[FIELDS])
{
    uint64_t *fields[FIELDS] = {
        &volume->index,         &volume->last_index,  &volume->tree.revision,
        &volume->last_revision, &volume->first_ms,    &volume->last_ms,
        &volume->entries_end,   &volume->tree.leaves, &volume->tree.leaves_end,
        &volume->tree.root,     &volume->tree.height, &volume->filter,
        &volume->filter_blocks, &volume->bytes,       &volume->number,
    };
    memcpy(ret_fields, fields, sizeof(fields));
}

int volume_seal(const struct volume *volume, struct block_writer *writer)
{
    uint64_t contents[BLOCK_BYTES / sizeof(uint64_t)] = {htole64(MAGIC), htole64(VERSION)};
    struct volume copy = *volume;
    uint64_t *fields[FIELDS];
    copy.bytes = (writer->next + 1) * BLOCK_BYTES;
    fields_of(&copy, fields);
    for (size_t i = 0; i < FIELDS; i++) {
        contents[2 + i] = htole64(*fields[i]);
    }
    int error = block_put(writer, contents);
    if (error != 0) {
        return error;
    }
    error = block_flush(writer);
    if (error != 0) {
        return error;
    }
    return file_sync_data(writer->fd) == 0 ? 0 : -errno;
}

static int trailer_read(int fd, uint64_t number, uint64_t *ret_contents)
{
    struct stat status;
    if (fstat(fd, &status) != 0) {
        return -errno;
    }
    const uint64_t blocks = (uint64_t)status.st_size / BLOCK_BYTES;
    if (blocks == 0) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    const int error = block_read(fd, number, blocks - 1, ret_contents);
    if (error != 0) {
        return error;
    }
    if (ret_contents[0] != htole64(MAGIC) || ret_contents[1] != htole64(VERSION)) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    return 0;
}

int volume_open(int folder, uint64_t number, struct volume *ret_volume)
{
    uint64_t contents[BLOCK_BYTES / sizeof(uint64_t)] = {0};
    int fd = file_open(folder, volume_name(number).text, O_RDONLY, 0);
    if (fd < 0) {
        return -errno;
    }
    const int error = trailer_read(fd, number, contents);
    if (error != 0) {
        close(fd);
        return error;
    }
    uint64_t *fields[FIELDS];
    *ret_volume = (struct volume){.fd = fd};
    fields_of(ret_volume, fields);
    for (size_t i = 0; i < FIELDS; i++) {
        *fields[i] = le64toh(contents[2 + i]);
    }
    ret_volume->unsaved_offset = UINT64_MAX;
    return 0;
}

int volume_header_read(int folder, const char *name, uint64_t number, uint64_t *ret_index)
{
    unsigned char first[VOLUME_FIRST + 1];
    struct log_segment_header segment_header;
    const ssize_t n = file_load(folder, name, first, sizeof(first));
    if (n < 0) {
        return -errno;
    }
    if (log_segment_header_decode(number, first, (size_t)n, &segment_header) != 0) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    *ret_index = segment_header.index;
    return 0;
}

/* Looks for a valid index block near the file's end; a volume that was never finished has none.
 * Returns 0, -EBADMSG if there is none, or the error of a read. */
static int find_index_block(int fd, uint64_t number, uint64_t blocks)
{
    unsigned char block[BLOCK_BYTES];
    int result = -EBADMSG;
    for (uint64_t i = 1; i < blocks && i <= INDEX_SEARCH_BLOCKS && result != 0; i++) {
        const int error = block_read(fd, number, blocks - i, block);
        result = error != -EBADMSG ? error : result;
    }
    return result;
}

/* Describes a volume whose trailer is damaged, from its own header and from the next volume. */
static int damaged_describe(int fd, uint64_t number, const struct volume *next,
                            struct volume *ret_volume)
{
    unsigned char first[VOLUME_FIRST];
    struct log_segment_header segment_header;
    const off_t bytes = lseek(fd, 0, SEEK_END);
    if (bytes < 0) {
        return -errno;
    }
    const ssize_t n = file_read(fd, first, sizeof(first), 0);
    if (n < 0) {
        return -errno;
    }
    const int error = find_index_block(fd, number, (uint64_t)bytes / BLOCK_BYTES);
    if (error != 0) {
        return error;
    }
    if (number + 1 != next->number) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (n != sizeof(first) ||
        log_segment_header_decode(number, first, sizeof(first), &segment_header) != 0 ||
        segment_header.bytes < sizeof(uint64_t)) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (segment_header.index > next->index) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    /* Leave the positions of the index tree and the Bloom filter at 0. They then point at the
     * file's header, which is no valid index block, so every search reports damage. */
    *ret_volume =
        (struct volume){.number = number,
                        .fd = fd,
                        .index = segment_header.index,
                        .last_index = next->index,
                        .last_revision = next->tree.revision,
                        .last_ms = UINT64_MAX,
                        .entries_end = (uint64_t)bytes,
                        .bytes = (uint64_t)bytes,
                        .tree.revision = bytes_little_endian_get(segment_header.contents, 8),
                        .filter_blocks = 1,
                        .unsaved_offset = UINT64_MAX,
                        .rewrite = VOLUME_QUEUED,
                        .health = VOLUME_DAMAGED};
    return 0;
}

int volume_open_damaged(int folder, uint64_t number, const struct volume *next,
                        struct volume *ret_volume)
{
    const int fd = file_open(folder, volume_name(number).text, O_RDONLY, 0);
    if (fd < 0) {
        return -errno;
    }
    const int error = damaged_describe(fd, number, next, ret_volume);
    if (error != 0) {
        close(fd);
    }
    return error;
}

/* ---- Reading and verifying entries ---- */

/* Reads bytes of entries: from the file, and from the writer's buffer if they are not written yet.
 */
static int volume_read(const struct volume *volume, uint64_t offset, unsigned char *buffer,
                       size_t bytes, size_t *ret_n)
{
    uint64_t left = volume->entries_end - offset;
    bytes = left < bytes ? (size_t)left : bytes;
    *ret_n = 0;
    if (offset < volume->unsaved_offset) {
        uint64_t saved = volume->unsaved_offset - offset;
        size_t part = saved < bytes ? (size_t)saved : bytes;
        const ssize_t n = file_read(volume->fd, buffer, part, offset);
        *ret_n = n > 0 ? (size_t)n : 0;
        if (*ret_n < part) {
            return n < 0 ? -errno : 0;
        }
        offset += part;
    }
    if (*ret_n < bytes) {
        memcpy(buffer + *ret_n, volume->unsaved + (offset - volume->unsaved_offset),
               bytes - *ret_n);
        *ret_n = bytes;
    }
    return 0;
}

static int memory_reserve(struct volume_entry_reader *reader, size_t bytes)
{
    if (bytes > reader->capacity && !array_resize(&reader->memory, bytes)) {
        return -ENOMEM;
    }
    reader->capacity = number_max(reader->capacity, bytes);
    return 0;
}

/* Decodes an entry, and the outcome that may precede it. Returns false if they are incomplete or
 * damaged. *ret_needed is then the number of bytes, counted from `bytes`, that another attempt
 * needs. It is 0 if they are damaged, or if even the first header is incomplete. */
static bool entry_decode(const struct volume *volume, const unsigned char *bytes, size_t n,
                         struct log_entry *ret_outcome, struct log_group *ret_entry,
                         size_t *ret_needed)
{
    struct log_group group;
    if (!log_group_decode(volume->number, bytes, n, &group, ret_needed)) {
        return false;
    }
    *ret_outcome = (struct log_entry){0};
    if (group.entry.type == VOLUME_OUTCOME) {
        size_t at = log_group_bytes(group.entry.bytes);
        *ret_outcome = group.entry;
        if (!log_group_decode(volume->number, bytes + at, n - at, &group, ret_needed)) {
            size_t needed = n - at < LOG_HEADER_BYTES ? LOG_HEADER_BYTES : *ret_needed;
            *ret_needed = needed != 0 ? at + needed : 0;
            return false;
        }
    }
    *ret_entry = group;
    return true;
}

/* Reads and verifies the entry at `position`. Reuses the bytes that the previous read has fetched
 * ahead. */
static int entry_read(struct volume_entry_reader *reader, const struct volume *volume,
                      uint64_t position, struct log_entry *ret_outcome, struct log_group *ret_entry)
{
    const uint64_t ahead = position - reader->memory_position;
    size_t needed = 0, n = reader->volume == volume->number && ahead < reader->memory_bytes
                               ? reader->memory_bytes - ahead
                               : 0;
    reader->volume = 0;
    if (n > 0) {
        if (entry_decode(volume, reader->memory + ahead, n, ret_outcome, ret_entry, &needed)) {
            return 0;
        }
        n = needed > n && position + needed <= volume->entries_end ? n : 0;
        memmove(reader->memory, reader->memory + ahead, n);
    }
    for (size_t wanted = n + ENTRY_BYTES;;) {
        size_t more;
        if (position >= volume->entries_end) {
            return DAMAGE_FOUND(-EBADMSG);
        }
        int error = memory_reserve(reader, wanted);
        if (error != 0) {
            return error;
        }
        error = volume_read(volume, position + n, reader->memory + n, wanted - n, &more);
        if (error != 0) {
            return error;
        }
        n += more;
        if (entry_decode(volume, reader->memory, n, ret_outcome, ret_entry, &needed)) {
            reader->memory_position = position;
            reader->memory_bytes = n;
            return 0;
        }
        if (needed <= wanted) {
            return DAMAGE_FOUND(-EBADMSG);
        }
        if (needed > volume->entries_end - position) {
            return DAMAGE_FOUND(-EBADMSG);
        }
        wanted = needed;
    }
}

/* Gives the reader the dictionary `id`, from the entry at `position`. */
static int dictionary_read(struct volume_entry_reader *reader, const struct volume *volume,
                           uint64_t position, uint64_t id)
{
    struct volume_entry_reader other = {0};
    struct log_entry outcome;
    struct log_group group;
    int error = entry_read(&other, volume, position, &outcome, &group);
    if (error == 0) {
        error = packed_entry_unpacker_learn(&reader->unpacking, &group.entry, id);
    }
    reader->has_read_error |= error == -EIO;
    free(other.memory);
    return error;
}

/* Gives the reader a dictionary from either of the two entries that hold it, unless it has it
 * already. */
static int dictionary_find(struct volume_entry_reader *reader, const struct volume *volume,
                           const struct packed_entry_dictionary_places *places)
{
    if (packed_entry_unpacker_use(&reader->unpacking, places->id)) {
        return 0;
    }
    const int error = dictionary_read(reader, volume, places->positions[0], places->id);
    if (volume_is_damage(error) && places->positions[1] != 0) {
        return dictionary_read(reader, volume, places->positions[1], places->id);
    }
    return error;
}

/* Finds the dictionaries of the packed entry `stored`. In a version store, also decompresses its
 * values unless the reader leaves them packed. reader->entry has its commands, and then those with
 * the plain values. */
static int entry_unpack(struct volume_entry_reader *reader, const struct volume *volume,
                        const struct log_entry *stored)
{
    struct packed_entry_unpacker *unpacking = &reader->unpacking;
    unpacking->n_needed = packed_entry_needs(stored, unpacking->needed);
    int error = 0;
    for (size_t i = 0; i < unpacking->n_needed && error == 0; i++) {
        error = dictionary_find(reader, volume, &unpacking->needed[i]);
    }
    if (error == 0 && packed_entry_has_puts(stored)) {
        reader->dictionary = unpacking->known[0];
        return 0;
    }
    if (error != 0 || reader->leaves_packed) {
        return error;
    }
    error = packed_entry_unpacker_expand(unpacking, reader->entry, &reader->plain,
                                         &reader->plain_bytes);
    if (error != 0) {
        return error;
    }
    return command_entry_decode(reader->plain, reader->plain_bytes, &reader->entry) == 0
               ? 0
               : DAMAGE_FOUND(-EBADMSG);
}

/* Sets reader->plain and reader->entry from an entry as the file has it. */
static int entry_expand(struct volume_entry_reader *reader, const struct volume *volume,
                        const struct log_entry *stored)
{
    const struct log_entry inner = packed_entry_inner(stored);
    int error = command_entry_decompress(reader->decompressor, inner.payload, inner.bytes,
                                         &reader->plain, &reader->plain_bytes);
    if (error == 0) {
        error = command_entry_decode(reader->plain, reader->plain_bytes, &reader->entry);
    }
    if (error != 0) {
        return volume_error(error);
    }
    reader->dictionary = NULL;
    reader->is_packed = inner.payload != stored->payload;
    if (reader->is_packed) {
        return entry_unpack(reader, volume, stored);
    }
    return 0;
}

/* Replaces a split entry by the entry and the outcome that it holds. */
static int entry_join(struct volume_entry_reader *reader, struct log_entry *entry,
                      struct log_entry *ret_outcome)
{
    struct split_entry_whole whole;
    const int error = split_entry_join(&reader->split, entry->payload, entry->bytes, &whole);
    if (error != 0) {
        return error;
    }
    entry->payload = whole.entry;
    entry->bytes = whole.entry_bytes;
    *ret_outcome = (struct log_entry){
        .type = VOLUME_OUTCOME, .payload = whole.outcome, .bytes = whole.outcome_bytes};
    return 0;
}

int volume_entry_load(struct volume_entry_reader *reader, const struct volume *volume,
                      uint64_t position)
{
    if (reader->volume == volume->number && reader->position == position &&
        reader->head_bytes == 0) {
        return 0;
    }
    reader->head_bytes = 0;
    struct log_entry outcome;
    struct log_group group;
    int error = entry_read(reader, volume, position, &outcome, &group);
    if (error != 0) {
        reader->has_read_error |= error == -EIO;
        return error;
    }
    struct log_entry stored = group.entry;
    const uint64_t end = position + log_group_bytes(stored.bytes) +
                         (outcome.type == VOLUME_OUTCOME ? log_group_bytes(outcome.bytes) : 0);
    reader->is_split = split_entry_head_bytes(stored.payload, stored.bytes) > 0;
    if (reader->is_split && (error = entry_join(reader, &stored, &outcome)) != 0) {
        return error;
    }
    error = entry_expand(reader, volume, &stored);
    reader->outcome = (struct outcome_reader){0};
    reader->is_puts = true;
    reader->n_marks = 0;
    reader->n_loads++;
    if (error != 0) {
        return error;
    }
    if (outcome.bytes > 0) {
        reader->is_puts = !outcome_is_needed(reader->entry);
        error = outcome_open(outcome.payload, outcome.bytes, &reader->outcome);
        if (error != 0) {
            return volume_error(error);
        }
    }
    reader->volume = volume->number;
    reader->position = position;
    reader->entry_bytes = reader->plain_bytes + outcome.bytes;
    reader->stored_bytes = group.entry.bytes;
    reader->index = group.index;
    reader->end = end;
    reader->stored = stored;
    reader->stored_outcome = outcome.bytes > 0 ? outcome : (struct log_entry){0};
    return 0;
}

int volume_entry_ops_visit(struct command_entry_view entry,
                           int (*visit)(void *context, const struct command_view *command,
                                        const struct command_op *op),
                           void *context)
{
    int result = 0;
    for (size_t i = 0; i < entry.count && result == 0; i++) {
        struct command_view command;
        command_entry_view_next(&entry, &command);
        for (size_t k = 0; k < command.n_ops && result == 0; k++) {
            struct command_op op;
            command_view_next(&command, &op);
            result = visit(context, &command, &op);
        }
    }
    return result;
}

int volume_entry_unpack(struct volume_entry_reader *reader)
{
    if (reader->dictionary == NULL) {
        return 0;
    }
    const size_t bytes = command_entry_unpacked_bytes(reader->entry);
    if (!array_reserve(&reader->unpacked, &reader->unpacked_capacity, bytes)) {
        return -ENOMEM;
    }
    const int error = command_entry_unpack(reader->entry, reader->dictionary, reader->unpacked);
    if (error != 0) {
        return volume_error(error);
    }
    reader->dictionary = NULL;
    reader->plain = reader->unpacked;
    reader->plain_bytes = bytes;
    /* Without the dictionary, writer_add_loaded could not store the packed form again. */
    reader->stored.payload = reader->plain;
    reader->stored.bytes = bytes;
    reader->n_marks = 0;
    return volume_error(command_entry_decode(reader->plain, bytes, &reader->entry));
}

/* ---- Reading one piece of a split entry ---- */

/* Reads `bytes` at `offset` of the volume to the offset `at` of reader->memory. */
static int part_read(struct volume_entry_reader *reader, const struct volume *volume,
                     uint64_t offset, size_t bytes, size_t at)
{
    size_t n;
    if (offset > volume->entries_end || bytes > volume->entries_end - offset) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    int error = memory_reserve(reader, at + bytes);
    if (error != 0) {
        return error;
    }
    error = volume_read(volume, offset, reader->memory + at, bytes, &n);
    reader->has_read_error |= error == -EIO;
    return error == 0 && n < bytes ? DAMAGE_FOUND(-EBADMSG) : error;
}

/* Loads the head of the entry at `position`. Returns -ENOENT if it has none that is sound. */
static int head_load(struct volume_entry_reader *reader, const struct volume *volume,
                     uint64_t position)
{
    reader->volume = 0;
    if (position + LOG_HEADER_BYTES >= volume->entries_end) {
        return -ENOENT;
    }
    const size_t left = volume->entries_end - position, n = number_min(PROBE_BYTES, left);
    int error = part_read(reader, volume, position, n, 0);
    if (error != 0) {
        return error;
    }
    const size_t bytes =
        split_entry_head_bytes(reader->memory + LOG_HEADER_BYTES, n - LOG_HEADER_BYTES);
    const size_t end = LOG_HEADER_BYTES + bytes;
    if (bytes == 0 || end > left) {
        return -ENOENT;
    }
    if (end > n && (error = part_read(reader, volume, position + n, end - n, n)) != 0) {
        return error;
    }
    if (!split_entry_head_is_sound(reader->memory + LOG_HEADER_BYTES, bytes, volume->number)) {
        return -ENOENT;
    }
    struct log_group group;
    (void)log_group_decode(volume->number, reader->memory, end, &group, &reader->unread_bytes);
    reader->volume = volume->number;
    reader->position = position;
    reader->head_bytes = end;
    reader->memory_bytes = 0;
    reader->split.is_open = false;
    return 0;
}

/* Whether the last read has fetched the beginning of the entry at `position`, and that is not split.
 */
static bool is_read_ahead(const struct volume_entry_reader *reader, const struct volume *volume,
                          uint64_t position)
{
    const uint64_t payload = position + LOG_HEADER_BYTES - reader->memory_position;
    return reader->volume == volume->number && position >= reader->memory_position &&
           payload < reader->memory_bytes &&
           split_entry_head_bytes(reader->memory + payload, reader->memory_bytes - payload) == 0;
}

int volume_entry_piece_read(struct volume_entry_reader *reader, const struct volume *volume,
                            const struct tree_row *row, struct split_entry_change *ret_change)
{
    const bool is_same = reader->volume == volume->number && reader->position == row->position;
    if (is_same ? reader->head_bytes == 0 : is_read_ahead(reader, volume, row->position)) {
        return -ENOENT;
    }
    int error = 0;
    if (!is_same && (error = head_load(reader, volume, row->position)) != 0) {
        return error;
    }
    if (split_entry_change_find(&reader->split, row, ret_change)) {
        return 0;
    }
    /* A caller that does not ask in key order may need the same pieces again and again. */
    struct split_entry_piece piece;
    if (!split_entry_piece_find(reader->memory + LOG_HEADER_BYTES,
                                reader->head_bytes - LOG_HEADER_BYTES, row, &piece) ||
        piece.stored_bytes > reader->unread_bytes) {
        return -ENOENT;
    }
    reader->unread_bytes -= piece.stored_bytes;
    reader->entry_bytes = piece.plain_bytes;
    reader->n_loads++;
    error = part_read(reader, volume, row->position + LOG_HEADER_BYTES + piece.offset,
                      piece.stored_bytes, reader->head_bytes);
    if (error != 0) {
        return error;
    }
    error = split_entry_piece_open(&reader->split, &piece, reader->memory + reader->head_bytes);
    if (error != 0) {
        return error;
    }
    return split_entry_change_find(&reader->split, row, ret_change) ? 0 : -ENOENT;
}

/* ---- Passing over damage ---- */

static uint64_t revision_before(const struct volume_entry_reader *reader)
{
    struct outcome_reader outcome = reader->outcome;
    struct outcome_change first;
    if (reader->is_puts) {
        return outcome.revision - reader->entry.count;
    }
    return outcome_next(&outcome, &first) == 0 ? first.revision - 1 : reader->outcome.revision;
}

/* Finds the next valid entry after a damaged one, by trying each offset that is a multiple of 8.
 * Unless `is_version_store` is set, accepts only an entry with an outcome, because nothing else
 * tells the entry's revision. */
int volume_entry_hole_skip(struct volume_entry_reader *reader, const struct volume *volume,
                           bool is_version_store, uint64_t *position, uint64_t *ret_revision)
{
    unsigned char bytes[BLOCK_BYTES + LOG_HEADER_BYTES];
    for (uint64_t at = *position + 8; at < volume->entries_end; at += BLOCK_BYTES) {
        size_t n, needed;
        struct log_group group;
        reader->has_read_error |= volume_read(volume, at, bytes, sizeof(bytes), &n) != 0;
        for (size_t i = 0; i < n && i < BLOCK_BYTES; i += 8) {
            if (!log_group_decode(volume->number, bytes + i, n - i, &group, &needed) &&
                needed == 0) {
                continue;
            }
            const int error = volume_entry_load(reader, volume, at + i);
            if (volume_is_damage(error) ||
                (error == 0 && !is_version_store && reader->stored_outcome.bytes == 0)) {
                continue;
            }
            *position = at + i;
            *ret_revision = 0;
            if (error == 0 && !is_version_store) {
                *ret_revision = revision_before(reader);
            }
            return error;
        }
    }
    *position = volume->entries_end;
    *ret_revision = is_version_store ? 0 : volume->last_revision;
    return 0;
}

void volume_entry_reader_close(struct volume_entry_reader *reader)
{
    command_decompressor_free(reader->decompressor);
    packed_entry_unpacker_close(&reader->unpacking);
    split_entry_reader_close(&reader->split);
    free(reader->unpacked);
    free(reader->memory);
    free(reader->marks);
    free(reader->keys);
    free(reader->slots);
}
