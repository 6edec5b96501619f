/* Writes the newest volume of the history (writer.h). A "volume" is a file with log entries and an
 * index. The index has one "row" for each change of a key. An entry's "outcome" records which keys
 * it changed; if there is one, it is stored just before the entry.
 *
 * 1. writer_begin writes and syncs the header.
 * 2. writer_add indexes each entry in memory, and buffers it, so that an idle node's cold disk can
 *    sleep. The Raft log keeps the entries that are not durable here. An entry with a large command
 *    is split (split_entry.h); all others are stored as the log has them.
 * 3. A full buffer or writer_sync writes the entries. They bypass the page cache, since old values
 *    are seldom read.
 * 4. writer_finish appends the index (a tree of rows and a filter of keys) and the trailer through
 *    the page cache, and syncs.
 *
 * After a restart, writer_resume indexes the valid entries again, and truncates the rest. It sets
 * `has_cut` if the rest is damage rather than a torn write.
 */
#include "history/journal/writer.h"

#include "base/array.h"
#include "base/damage_site.h"
#include "base/file.h"
#include "base/number.h"
#include "history/journal/filter.h"
#include "log/format.h"
#include "state/command/compression.h"
#include "state/command/outcome.h"
#include "state/command/packed_put.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BUFFER_BYTES   (1u << 20)
#define KEYS_BYTES_MAX (8u << 20)
#define SECTOR_BYTES   512

static_assert(COMMAND_PACK_OPS_MAX < SPLIT_ENTRY_CHANGES_MIN, "no entry is both packed and split");

int writer_open(struct writer *writer, int folder, uint8_t command_type, uint64_t bytes_max)
{
    *writer = (struct writer){.folder = folder,
                              .command_type = command_type,
                              .bytes_max = bytes_max,
                              .volume = {.fd = -1},
                              .direct_fd = -1,
                              .decompressor = command_decompressor_new()};
    return writer->decompressor != NULL ? 0 : -ENOMEM;
}

static void volume_forget(struct writer *writer)
{
    file_release(&writer->volume.fd);
    file_release(&writer->direct_fd);
    writer->volume = (struct volume){.fd = -1, .unsaved = writer->buffer};
    writer->used = 0;
    writer->carriers = (struct packed_entry_dictionary_carriers){0};
    rows_clear(&writer->rows);
    if (writer->rows.keys_capacity > KEYS_BYTES_MAX) {
        rows_free(&writer->rows);
        writer->rows = (struct rows){0};
    }
}

void writer_close(struct writer *writer)
{
    volume_forget(writer);
    free(writer->buffer);
    rows_free(&writer->rows);
    free(writer->outline.bytes);
    command_decompressor_free(writer->decompressor);
    tiers_dictionary_release(writer->dictionary);
    packed_entry_packer_close(&writer->packing);
}

void writer_dictionary_set(struct writer *writer, const struct tiers_dictionary *dictionary)
{
    tiers_dictionary_retain(dictionary);
    tiers_dictionary_release(writer->dictionary);
    writer->dictionary = dictionary;
}

static int buffer_reserve(struct writer *writer, size_t bytes)
{
    const size_t wanted = log_round_up(writer->used + bytes, BLOCK_BYTES);
    if (wanted <= writer->capacity) {
        return 0;
    }
    if (!array_grow_aligned(&writer->buffer, &writer->capacity, writer->used,
                            number_max(wanted, 2 * writer->capacity))) {
        return -ENOMEM;
    }
    writer->volume.unsaved = writer->buffer;
    return 0;
}

/* Writes the buffer's full blocks, and with `all` the partial last block, too. That block is
 * written again later. A crash that tears this second write does no harm, because the earlier bytes
 * are the same. */
static int save(struct writer *writer, bool all)
{
    struct volume *volume = &writer->volume;
    size_t whole = writer->used / BLOCK_BYTES * BLOCK_BYTES;
    size_t bytes = all ? log_round_up(writer->used, BLOCK_BYTES) : whole;
    assert(bytes <= writer->capacity && volume->unsaved_offset % BLOCK_BYTES == 0);
    if (bytes == 0) {
        return 0;
    }
    memset(writer->buffer + writer->used, 0, bytes > writer->used ? bytes - writer->used : 0);
    if (file_write(writer->direct_fd, writer->buffer, bytes, volume->unsaved_offset) != 0) {
        return -errno;
    }
    writer->used -= whole;
    memmove(writer->buffer, writer->buffer + whole, writer->used);
    volume->unsaved_offset += whole;
    return 0;
}

/* ---- Indexing and appending entries ---- */

/* Updates the cluster's id if the command sets it. The id tells which cluster a history belongs to.
 */
static void track_cluster_id(struct history_place *place, const struct outline_item *item)
{
    uint64_t id = item->type != COMMAND_WRITE ? command_id_decode(item->key) : 0;
    if (item->type == COMMAND_CLUSTER_INIT && place->cluster_id == 0) {
        place->cluster_id = id;
    } else if (item->type == COMMAND_CLUSTER_RESET && place->cluster_id != id) {
        place->cluster_id_before = place->cluster_id;
        place->cluster_id = id;
    }
}

/* Adds a row for each key of an entry that has only plain puts. Each command takes the next
 * revision. */
static int index_puts(struct rows *rows, const struct outline *outline, uint64_t before,
                      uint64_t position)
{
    int error = 0;
    for (const struct outline_item *item = NULL;
         error == 0 && (item = outline_next(outline, item)) != NULL;) {
        struct tree_row row = {.key = item->key,
                               .key_len = item->key_len,
                               .revision = before + item->command + 1,
                               .position = position,
                               .command = 2 * (uint64_t)item->command};
        error = rows_add(rows, &row);
    }
    return error;
}

static int index_outcome(struct rows *rows, struct outcome_reader outcome, uint64_t position)
{
    struct outcome_change change;
    int error = 0;
    while (error == 0 && (error = outcome_next(&outcome, &change)) == 0) {
        struct tree_row row = {.key = change.key,
                               .key_len = change.key_len,
                               .revision = change.revision,
                               .position = position,
                               .command = 2 * (uint64_t)change.command + change.deleted};
        error = rows_add(rows, &row);
    }
    if (error == TIERS_NOT_FOUND) {
        return 0;
    }
    return error == -ENOMEM || error == TIERS_NO_MEMORY ? -ENOMEM : DAMAGE_FOUND(-EBADMSG);
}

int writer_entry_rows(const struct volume_entry_reader *reader, uint64_t before, struct rows *rows)
{
    if (outcome_is_needed(reader->entry)) {
        if (reader->is_puts) {
            return DAMAGE_FOUND(-EBADMSG);
        }
        return index_outcome(rows, reader->outcome, reader->position);
    }
    struct outline_buffer buffer = {0};
    const struct outline *outline = outline_make(&buffer, reader->entry);
    int error = -ENOMEM;
    if (outline != NULL) {
        error = index_puts(rows, outline, before, reader->position);
    }
    free(buffer.bytes);
    return error;
}

int writer_entry_decode(struct writer *writer, const struct log_entry *entry,
                        struct command_entry_view *ret_view)
{
    const void *plain;
    size_t bytes;
    const struct log_entry inner = packed_entry_inner(entry);
    const int error =
        command_entry_decompress(writer->decompressor, inner.payload, inner.bytes, &plain, &bytes);
    if (error != 0) {
        return volume_error(error);
    }
    return volume_error(command_entry_decode(plain, bytes, ret_view));
}

/* Makes the entry's outline, unless *outline is set. */
static int outline_complete(struct writer *writer, const struct log_entry *entry,
                            const struct outline **outline)
{
    struct command_entry_view view;
    if (*outline != NULL) {
        return 0;
    }
    const int error = writer_entry_decode(writer, entry, &view);
    if (error != 0) {
        return error;
    }
    *outline = outline_make(&writer->outline, view);
    return *outline != NULL ? 0 : -ENOMEM;
}

/* Adds the rows for the entry at `position`, and updates the revision and the volume's times.
 * `outline` and `outcome` may be NULL. */
static int index_entry(struct writer *writer, const struct log_entry *entry,
                       const struct outline *outline, const void *outcome, size_t outcome_bytes,
                       uint64_t position)
{
    struct volume *volume = &writer->volume;
    struct rows *rows = &writer->rows;
    int error = outline_complete(writer, entry, &outline);
    if (error != 0) {
        return error;
    }
    if (outline->needs_outcome && outcome == NULL) {
        return -ENODATA;
    }
    if (volume->first_ms == 0 || (outline->first_ms != 0 && outline->first_ms < volume->first_ms)) {
        volume->first_ms = outline->first_ms;
    }
    volume->last_ms = number_max(volume->last_ms, outline->last_ms);
    if (!outline->needs_outcome) {
        error = index_puts(rows, outline, writer->place.revision, position);
        writer->place.revision += outline->n_commands;
        return error;
    }
    for (const struct outline_item *item = NULL; (item = outline_next(outline, item)) != NULL;) {
        track_cluster_id(&writer->place, item);
    }
    struct outcome_reader changes;
    const size_t first = rows->n;
    error = outcome_open(outcome, outcome_bytes, &changes);
    if (error != 0) {
        error = volume_error(error);
    } else if ((error = index_outcome(rows, changes, position)) == 0) {
        writer->place.revision = changes.revision;
    }
    volume->is_plain &= !outline->has_names;
    for (size_t i = first; i < rows->n && volume->is_plain; i++) {
        volume->is_plain = rows->rows[i].command % 2 == 0;
    }
    return error;
}

/* Appends bytes to the buffer, and writes it whenever it is full. So the buffer never grows to the
 * size of the largest entry. */
static int bytes_add(struct writer *writer, const void *bytes, size_t n)
{
    int error = 0;
    for (size_t at = 0; at < n && error == 0;) {
        const size_t piece = n - at < BUFFER_BYTES ? n - at : BUFFER_BYTES;
        error = buffer_reserve(writer, piece);
        if (error != 0) {
            return error;
        }
        memcpy(writer->buffer + writer->used, (const unsigned char *)bytes + at, piece);
        writer->used += piece;
        at += piece;
        if (writer->used >= BUFFER_BYTES) {
            error = save(writer, false);
        }
    }
    return error;
}

static int group_add(struct writer *writer, uint64_t index, const struct log_entry *entry)
{
    static const uint64_t zeros;
    const struct log_group group = {.index = index, .write_first = writer->synced, .entry = *entry};
    const size_t bytes = log_group_bytes(entry->bytes);
    unsigned char header[LOG_HEADER_BYTES];
    log_group_header_encode(writer->volume.number, &group, header);
    writer->volume.entries_end += bytes;
    int error = bytes_add(writer, header, sizeof(header));
    if (error != 0) {
        return error;
    }
    error = bytes_add(writer, entry->payload, entry->bytes);
    if (error != 0) {
        return error;
    }
    return bytes_add(writer, &zeros, bytes - sizeof(header) - entry->bytes);
}

/* Whether one command has made enough of the rows from `first` on for its entry to be split. */
static bool has_large_command(const struct rows *rows, size_t first)
{
    for (size_t last = first + SPLIT_ENTRY_CHANGES_MIN - 1; last < rows->n; first++, last++) {
        if (rows->rows[first].command / 2 == rows->rows[last].command / 2) {
            return true;
        }
    }
    return false;
}

/* Appends an entry and its outcome, which may have no payload. With `splits`, tries to make them one
 * split entry. */
static int groups_add(struct writer *writer, uint64_t index, const struct log_entry *entry,
                      const struct log_entry *outcome, bool splits)
{
    struct log_entry stored = *entry;
    void *split = NULL;
    int error = 0;
    if (splits && outcome->payload != NULL &&
        command_entry_bytes(entry->payload, entry->bytes) >= SPLIT_ENTRY_BYTES_MIN) {
        struct split_entry_whole whole = {.outcome = outcome->payload,
                                          .outcome_bytes = outcome->bytes};
        const void *plain;
        error = command_entry_decompress(writer->decompressor, entry->payload, entry->bytes, &plain,
                                         &whole.entry_bytes);
        if (error != 0) {
            return volume_error(error);
        }
        whole.entry = plain;
        error = split_entry_make(&whole, writer->volume.number, &split, &stored.bytes);
    }
    if (split != NULL) {
        stored.payload = split;
    } else if (error == 0 && outcome->payload != NULL) {
        error = group_add(writer, index, outcome);
    }
    if (error == 0) {
        error = group_add(writer, index, &stored);
    }
    free(split);
    return error;
}

static int commands_add(struct writer *writer, uint64_t index, struct log_entry entry,
                        const struct outline *outline, const struct log_entry *outcome,
                        bool may_split)
{
    const uint64_t position = writer->volume.entries_end;
    const size_t first = writer->rows.n;
    int error = outline_complete(writer, &entry, &outline);
    if (error != 0) {
        return error;
    }
    const bool is_packed = outline->dictionary != 0;
    if (is_packed && (writer->dictionary == NULL ||
                      command_dictionary_number(writer->dictionary) != outline->dictionary)) {
        return -ENODATA;
    }
    error = index_entry(writer, &entry, outline, outcome->payload, outcome->bytes, position);
    if (error == 0 && is_packed) {
        error = packed_entry_packer_wrap(&writer->packing, writer->dictionary, &writer->carriers,
                                         position, &entry);
    }
    if (error != 0) {
        return error;
    }
    const bool splits = may_split && !is_packed && has_large_command(&writer->rows, first);
    return groups_add(writer, index, &entry, outcome, splits);
}

static int entry_add(struct writer *writer, uint64_t index, const struct log_entry *entry,
                     const struct outline *outline, const void *outcome, size_t outcome_bytes,
                     bool may_split)
{
    assert(writer->volume.fd >= 0 && index == writer->place.index + 1);
    struct volume *volume = &writer->volume;
    if (entry->type == writer->command_type) {
        const struct log_entry before = {
            .type = VOLUME_OUTCOME, .payload = outcome, .bytes = outcome_bytes};
        const int error = commands_add(writer, index, *entry, outline, &before, may_split);
        if (error != 0) {
            return error;
        }
        assert(volume->entries_end == volume->unsaved_offset + writer->used);
        volume->last_revision = writer->place.revision;
    }
    writer->place.index = volume->last_index = index;
    return 0;
}

int writer_add(struct writer *writer, uint64_t index, const struct log_entry *entry,
               const struct outline *outline, const void *outcome, size_t outcome_bytes)
{
    const bool may_split = writer->may_split != NULL && atomic_load(writer->may_split);
    return entry_add(writer, index, entry, outline, outcome, outcome_bytes, may_split);
}

int writer_add_loaded(struct writer *writer, uint64_t index, const struct log_entry *entry,
                      const struct volume_entry_reader *reader)
{
    struct log_entry inner = *entry;
    if (reader->dictionary != NULL) {
        writer_dictionary_set(writer, reader->dictionary);
        inner = packed_entry_inner(entry);
    }
    writer->place.index = index - 1;
    return entry_add(writer, index, &inner, outline_make(&writer->outline, reader->entry),
                     reader->stored_outcome.payload, reader->stored_outcome.bytes,
                     reader->is_split);
}

int writer_add_lost(struct writer *writer, const struct row_list *rows, uint64_t revision)
{
    static const unsigned char zeros[LOG_HEADER_BYTES];
    int error = 0;
    for (size_t i = 0; i < rows->n && error == 0; i++) {
        struct tree_row row = rows->rows[i].row;
        row.position = writer->volume.entries_end;
        error = rows_add(&writer->rows, &row);
    }
    writer->volume.is_plain = false;
    writer->volume.entries_end += sizeof(zeros);
    writer->place.revision = writer->volume.last_revision = revision;
    if (error != 0) {
        return error;
    }
    return bytes_add(writer, zeros, sizeof(zeros));
}

bool writer_is_full(const struct writer *writer)
{
    return writer->rows.n >= WRITER_ROWS_MAX || writer->rows.keys_used >= KEYS_BYTES_MAX ||
           writer->volume.entries_end >= writer->bytes_max;
}

int writer_sync(struct writer *writer)
{
    int error = save(writer, true);
    if (error == 0 && file_sync_data(writer->volume.fd) != 0) {
        error = -errno;
    }
    writer->synced = error == 0 ? writer->place.index : writer->synced;
    return error;
}

/* ---- Beginning and resuming volumes ---- */

static int volume_attach(struct writer *writer, uint64_t number, int flags)
{
    const struct file_path usual = volume_name(number);
    const char *name = writer->draft != NULL ? writer->draft : usual.text;
    volume_forget(writer);
    int fd = file_open(writer->folder, name, O_RDWR | flags, 0600);
    if (fd < 0) {
        return -errno;
    }
    writer->volume =
        (struct volume){.number = number, .fd = fd, .is_plain = true, .unsaved = writer->buffer};
    writer->direct_fd = file_open_direct(writer->folder, name, O_WRONLY, BLOCK_BYTES);
    if (writer->direct_fd < 0) {
        return -errno;
    }
    return flags == 0 || file_sync(writer->folder) == 0 ? 0 : -errno;
}

#define HEADER_WORDS 3 /* The header holds the revision, the cluster id, and the previous id */

int writer_begin(struct writer *writer, uint64_t number)
{
    const struct history_place *place = &writer->place;
    const uint64_t words[HEADER_WORDS] = {htole64(place->revision), htole64(place->cluster_id),
                                          htole64(place->cluster_id_before)};
    struct log_segment_header segment_header = {
        .index = place->index, .contents = words, .bytes = sizeof(words)};
    int error = volume_attach(writer, number, O_CREAT | O_TRUNC);
    if (error == 0) {
        error = buffer_reserve(writer, log_segment_header_bytes(segment_header.bytes));
    }
    if (error == 0) {
        log_segment_header_encode(number, &segment_header, writer->buffer);
        writer->used = log_segment_header_bytes(segment_header.bytes);
    }
    struct volume *volume = &writer->volume;
    assert(error != 0 || writer->used == VOLUME_FIRST);
    volume->entries_end = writer->used;
    volume->index = volume->last_index = place->index;
    volume->tree.revision = volume->last_revision = place->revision;
    if (error != 0) {
        return error;
    }
    return writer_sync(writer);
}

int writer_restart(struct writer *writer, uint64_t number, const struct history_place *place)
{
    writer->place = *place;
    return writer_begin(writer, number);
}

static int load_header(struct writer *writer, const struct log_segment_header *segment_header)
{
    uint64_t words[HEADER_WORDS];
    if (segment_header->bytes != sizeof(words)) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    memcpy(words, segment_header->contents, sizeof(words));
    writer->place = (struct history_place){.index = segment_header->index,
                                           .revision = le64toh(words[0]),
                                           .cluster_id = le64toh(words[1]),
                                           .cluster_id_before = le64toh(words[2])};
    writer->volume.index = segment_header->index;
    writer->volume.tree.revision = writer->place.revision;
    return 0;
}

/* Like index_entry, for a split entry. */
static int index_split(struct writer *writer, struct log_entry entry, uint64_t position)
{
    struct split_entry_reader reader = {0};
    struct split_entry_whole whole;
    int error = split_entry_join(&reader, entry.payload, entry.bytes, &whole);
    if (error == 0) {
        entry.payload = whole.entry;
        entry.bytes = whole.entry_bytes;
        error = index_entry(writer, &entry, NULL, whole.outcome, whole.outcome_bytes, position);
    }
    split_entry_reader_close(&reader);
    return error;
}

/* Indexes the valid entries in `bytes` from *at on, and advances *at past them. `bytes` begins at
 * the offset entries_end of the volume. */
static int entries_resume(struct writer *writer, const unsigned char *bytes, size_t n, size_t *at)
{
    assert(writer->volume.fd >= 0);
    uint64_t number = writer->volume.number;
    const void *outcome = NULL;
    size_t outcome_bytes = 0, next = *at, needed;
    struct log_group group;
    int error = 0;
    while (error == 0 && log_group_decode(number, bytes + next, n - next, &group, &needed) &&
           group.index > writer->place.index) {
        next += log_group_bytes(group.entry.bytes);
        if (group.entry.type == VOLUME_OUTCOME) {
            outcome = group.entry.payload;
            outcome_bytes = group.entry.bytes;
            continue;
        }
        const uint64_t position = writer->volume.entries_end + *at;
        if (split_entry_head_bytes(group.entry.payload, group.entry.bytes) > 0) {
            error = index_split(writer, group.entry, position);
        } else {
            error = index_entry(writer, &group.entry, NULL, outcome, outcome_bytes, position);
        }
        outcome = NULL;
        writer->place.index = group.index;
        *at = next;
    }
    return error;
}

/* Whether any sector between the two offsets holds only zeros, and so was never written. */
static bool has_blank_sector(const unsigned char *bytes, size_t from, size_t to)
{
    static const unsigned char zeros[SECTOR_BYTES];
    for (size_t end; from < to; from = end) {
        end = log_round_up(from + 1, SECTOR_BYTES);
        if (memcmp(bytes + from, zeros, end - from) == 0) {
            return true;
        }
    }
    return false;
}

/* Whether the valid entries end at `at` because of damage rather than a torn write. That is so if
 * the bad entry was written in full, or if a later entry shows that it had been synced. An entry's
 * write_first is the last index synced before it; earlier releases put the entry's own index there.
 */
static bool ends_at_damage(const struct writer *writer, const unsigned char *bytes, size_t n,
                           size_t at)
{
    const uint64_t number = writer->volume.number;
    struct log_group group;
    size_t needed;
    n -= n % SECTOR_BYTES;
    while (at < n && log_group_decode(number, bytes + at, n - at, &group, &needed)) {
        at += log_group_bytes(group.entry.bytes); /* Skip the bad entry's valid outcome */
    }
    if (at + LOG_HEADER_BYTES <= n &&
        !log_group_decode(number, bytes + at, LOG_HEADER_BYTES, &group, &needed) && needed > 0 &&
        needed <= n - at && !has_blank_sector(bytes, at, at + needed)) {
        return DAMAGE_FOUND(true);
    }
    for (; at < n; at += 8) {
        if (log_group_decode(number, bytes + at, n - at, &group, &needed) &&
            group.write_first < group.index && group.write_first > writer->place.index) {
            return DAMAGE_FOUND(true);
        }
    }
    return false;
}

/* Reads the whole volume into memory, which the caller frees. Its entries exceed bytes_max by at
 * most one entry. */
static int volume_load(const struct writer *writer, unsigned char **ret_bytes, size_t *ret_n)
{
    off_t end = lseek(writer->volume.fd, 0, SEEK_END);
    *ret_bytes = NULL;
    if (end <= 0) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    *ret_bytes = malloc((size_t)end);
    if (*ret_bytes == NULL) {
        return -ENOMEM;
    }
    const ssize_t n = file_read(writer->volume.fd, *ret_bytes, (size_t)end, 0);
    *ret_n = n > 0 ? (size_t)n : 0;
    return n < 0 ? -errno : 0;
}

int writer_read(struct writer *writer, uint64_t number)
{
    struct volume *volume = &writer->volume;
    unsigned char *bytes = NULL;
    size_t n = 0, at = 0;
    struct log_segment_header segment_header;
    writer->has_cut = false;
    int error = volume_attach(writer, number, 0);
    if (error != 0) {
        goto done;
    }
    error = volume_load(writer, &bytes, &n);
    if (error != 0) {
        goto done;
    }
    if (log_segment_header_decode(number, bytes, n, &segment_header) != 0) {
        error = DAMAGE_FOUND(-EBADMSG);
        goto done;
    }
    error = load_header(writer, &segment_header);
    if (error != 0) {
        goto done;
    }
    at = log_segment_header_bytes(segment_header.bytes);
    error = entries_resume(writer, bytes, n, &at);
    if (error != 0) {
        goto done;
    }
    writer->has_cut = ends_at_damage(writer, bytes, n, at);
    if (writer->has_cut) {
        writer->cut_site = damage_site_take();
    }
    error = buffer_reserve(writer, BLOCK_BYTES);
    if (error != 0) {
        goto done;
    }
    writer->used = at % BLOCK_BYTES;
    volume->unsaved_offset = at - writer->used;
    memcpy(writer->buffer, bytes + volume->unsaved_offset, writer->used);
done:
    free(bytes);
    volume->last_index = writer->place.index;
    volume->last_revision = writer->place.revision;
    volume->entries_end = at;
    return error;
}

int writer_resume(struct writer *writer, uint64_t number)
{
    int error = writer_read(writer, number);
    if (error != 0) {
        return error;
    }
    /* Cut off a torn entry or an incomplete index. Then sync, because the entries just read may not
     * be durable yet. */
    if (file_truncate(writer->volume.fd, writer->volume.entries_end) != 0) {
        return -errno;
    }
    return writer_sync(writer);
}

void writer_exchange(struct writer *writer, struct writer *other)
{
    const struct writer were[2] = {*writer, *other};
    struct writer *both[2] = {writer, other};
    for (size_t i = 0; i < 2; i++) {
        *both[i] = were[1 - i];
        both[i]->folder = were[i].folder;
        both[i]->bytes_max = were[i].bytes_max;
        both[i]->draft = were[i].draft;
        both[i]->may_split = were[i].may_split;
    }
}

/* ---- Writing the index, which finishes a volume ---- */

struct order {
    const struct rows *rows;
    const uint32_t *numbers;
    size_t n;
};

/* Supplies row `i` in key order to tree_write. Rows that are adjacent in key order are scattered in
 * memory, so later ones are prefetched. */
static void row_of(void *context, size_t i, struct tree_row *ret_row)
{
    const struct order *order = context;
    const struct rows *rows = order->rows;
    if (i + 16 < order->n) {
        rows_prefetch(rows, order->numbers[i + 8], order->numbers[i + 16]);
    }
    rows_get(rows, order->numbers[i], ret_row);
}

static int filter_put(const struct rows *rows, size_t n_keys, struct block_writer *blocks)
{
    struct filter filter;
    if (!filter_open(&filter, n_keys)) {
        return -ENOMEM;
    }
    for (size_t i = 0; i < rows->n; i++) {
        const struct row *row = &rows->rows[i];
        filter_add(&filter, filter_hash(rows->keys + row->key, row->key_len));
    }
    int error = filter_write(&filter, blocks);
    free(filter.blocks);
    return error;
}

static int write_index(struct writer *writer, struct block_writer *blocks)
{
    struct volume *volume = &writer->volume;
    size_t n_keys;
    struct order order = {.rows = &writer->rows};
    uint32_t *numbers = rows_order(&writer->rows, &order.n, &n_keys);
    order.numbers = numbers;
    int error = -ENOMEM;
    if (numbers != NULL) {
        error = tree_write(&volume->tree, blocks, row_of, &order, order.n);
    }
    free(numbers);
    volume->filter = blocks->next;
    if (error == 0) {
        error = filter_put(&writer->rows, n_keys, blocks);
    }
    volume->filter_blocks = blocks->next - volume->filter;
    return error;
}

int writer_finish(struct writer *writer, struct volume *ret_volume)
{
    assert(writer->volume.fd >= 0);
    struct volume *volume = &writer->volume;
    struct block_writer blocks = {.fd = volume->fd,
                                  .volume = volume->number,
                                  .next =
                                      log_round_up(volume->entries_end, BLOCK_BYTES) / BLOCK_BYTES};
    int error = save(writer, true);
    if (error != 0) {
        return error;
    }
    error = write_index(writer, &blocks);
    if (error == 0) {
        error = volume_seal(volume, &blocks);
    }
    free(blocks.buffer);
    if (error != 0) {
        return error;
    }
    volume->bytes = blocks.next * BLOCK_BYTES;
    volume->unsaved_offset = UINT64_MAX;
    writer->synced = writer->place.index;
    *ret_volume = *volume;
    volume->fd = -1;
    volume_forget(writer);
    return 0;
}
