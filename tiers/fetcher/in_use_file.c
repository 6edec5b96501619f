/* Writes and reads the list of keys in use, block by block. in_use_file.h has the format.
 *
 * A writer fills a draft, syncs it, and renames it. So a crash or a power cut leaves the old list
 * or the new one. A failure removes the draft.
 */
#include "fetcher/in_use_file.h"

#include "base/bytes.h"
#include "base/file.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

#define MAGIC      "TKVUSED"
#define VERSION_AT 7
#define KEYS_AT    8

#define BLOCK_HEAD_BYTES  12
#define CHECKSUM_AT       4
#define ENTRIES_BYTES_MAX (64u << 10)
#define ENTRY_HEAD_BYTES  2

/* A large draft goes to the disk in steps of this size, so that its sync delays no other sync. */
#define WRITE_BACK_BYTES (1u << 20)

/* ---- Writing ---- */

struct in_use_writer {
    char path[PATH_MAX], draft_path[PATH_MAX];
    int fd; /* The draft, or -1 if there is none */
    bool has_failed;
    uint64_t n_keys;
    uint64_t end; /* File offset of the next block */
    size_t entries_bytes;
    unsigned char block[BLOCK_HEAD_BYTES + ENTRIES_BYTES_MAX];
};

static bool path_make(char ret_path[static PATH_MAX], const char *directory, const char *name)
{
    return snprintf(ret_path, PATH_MAX, "%s/%s", directory, name) < PATH_MAX;
}

struct in_use_writer *in_use_writer_new(const char *directory)
{
    struct in_use_writer *writer = calloc(1, sizeof(*writer));
    if (writer == NULL || !path_make(writer->path, directory, IN_USE_FILE_NAME) ||
        !path_make(writer->draft_path, directory, IN_USE_FILE_NAME ".new")) {
        free(writer);
        return NULL;
    }
    writer->fd = -1;
    writer->end = IN_USE_FILE_HEADER_BYTES;
    return writer;
}

void in_use_writer_free(struct in_use_writer *writer)
{
    if (writer != NULL && writer->fd >= 0) {
        close(writer->fd);
        (void)file_unlink(AT_FDCWD, writer->draft_path);
    }
    free(writer);
}

void in_use_writer_add(struct in_use_writer *writer, const void *key, size_t key_len)
{
    if (ENTRY_HEAD_BYTES + key_len > ENTRIES_BYTES_MAX - writer->entries_bytes) {
        return;
    }
    unsigned char *entry = writer->block + BLOCK_HEAD_BYTES + writer->entries_bytes;
    bytes_little_endian_put(entry, key_len, ENTRY_HEAD_BYTES);
    memcpy(entry + ENTRY_HEAD_BYTES, key, key_len);
    writer->entries_bytes += ENTRY_HEAD_BYTES + key_len;
    writer->n_keys++;
}

/* Appends the buffered entries to the draft as one block. Returns false on failure. */
static bool block_write(struct in_use_writer *writer)
{
    if (writer->fd < 0) {
        writer->fd = file_open(AT_FDCWD, writer->draft_path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    }
    if (writer->fd < 0) {
        return false;
    }
    const uint64_t begin = writer->end;
    const size_t n_bytes = BLOCK_HEAD_BYTES + writer->entries_bytes;
    bytes_little_endian_put(writer->block, writer->entries_bytes, CHECKSUM_AT);
    bytes_little_endian_put(writer->block + CHECKSUM_AT,
                            XXH3_64bits(writer->block + BLOCK_HEAD_BYTES, writer->entries_bytes),
                            8);
    if (file_write(writer->fd, writer->block, n_bytes, begin) != 0) {
        return false;
    }
    writer->end += n_bytes;
    if (begin / WRITE_BACK_BYTES == writer->end / WRITE_BACK_BYTES) {
        return true;
    }
    return file_write_back(writer->fd) == 0;
}

static void buffer_empty(struct in_use_writer *writer)
{
    if (writer->entries_bytes > 0 && !writer->has_failed) {
        writer->has_failed = !block_write(writer);
    }
    writer->entries_bytes = 0;
}

void in_use_writer_drain(struct in_use_writer *writer)
{
    if (writer->entries_bytes >= ENTRIES_BYTES_MAX / 2) {
        buffer_empty(writer);
    }
}

uint64_t in_use_writer_bytes(const struct in_use_writer *writer)
{
    return writer->end + writer->entries_bytes;
}

bool in_use_writer_publish(struct in_use_writer *writer)
{
    if (writer->n_keys == 0) {
        return file_exists(writer->path, NULL, 0) == 0 || file_unlink(AT_FDCWD, writer->path) == 0;
    }
    buffer_empty(writer);
    if (writer->has_failed) {
        return false;
    }
    unsigned char header[IN_USE_FILE_HEADER_BYTES] = MAGIC;
    header[VERSION_AT] = IN_USE_FILE_VERSION;
    bytes_little_endian_put(header + KEYS_AT, writer->n_keys, 8);
    if (file_write(writer->fd, header, sizeof(header), 0) != 0) {
        return false;
    }
    if (file_sync_data(writer->fd) != 0) {
        return false;
    }
    if (file_rename(AT_FDCWD, writer->draft_path, writer->path) != 0) {
        return false;
    }
    file_release(&writer->fd);
    return true;
}

/* ---- Reading ---- */

struct in_use_reader {
    int fd;
    uint64_t n_keys;
    uint64_t block_at, next_block_at; /* File offsets */
    size_t entries_bytes, entry_at;
    unsigned char entries[ENTRIES_BYTES_MAX];
};

/* Makes a reader that owns `fd`. Returns NULL if `fd` is negative or there is no memory. */
static struct in_use_reader *reader_new(int fd, uint64_t position)
{
    if (fd < 0) {
        return NULL;
    }
    struct in_use_reader *reader = calloc(1, sizeof(*reader));
    if (reader == NULL) {
        close(fd);
        return NULL;
    }
    reader->fd = fd;
    in_use_reader_seek(reader, position);
    return reader;
}

struct in_use_reader *in_use_reader_open(const char *directory)
{
    const struct file_path path = file_path_of("%s/" IN_USE_FILE_NAME, directory);
    struct in_use_reader *reader =
        reader_new(file_open(AT_FDCWD, path.text, O_RDONLY, 0), IN_USE_FILE_HEADER_BYTES);
    if (reader == NULL) {
        return NULL;
    }
    unsigned char header[IN_USE_FILE_HEADER_BYTES];
    if (file_read(reader->fd, header, sizeof(header), 0) != (ssize_t)sizeof(header) ||
        memcmp(header, MAGIC, VERSION_AT) != 0 || header[VERSION_AT] != IN_USE_FILE_VERSION) {
        in_use_reader_close(reader);
        return NULL;
    }
    reader->n_keys = bytes_little_endian_get(header + KEYS_AT, 8);
    return reader;
}

struct in_use_reader *in_use_reader_copy(const struct in_use_reader *reader, uint64_t position)
{
    struct in_use_reader *copy = reader_new(fcntl(reader->fd, F_DUPFD_CLOEXEC, 0), position);
    if (copy != NULL) {
        copy->n_keys = reader->n_keys;
    }
    return copy;
}

void in_use_reader_close(struct in_use_reader *reader)
{
    if (reader != NULL) {
        close(reader->fd);
        free(reader);
    }
}

uint64_t in_use_reader_keys(const struct in_use_reader *reader)
{
    return reader->n_keys;
}

/* Loads and verifies the next block. Returns false at the end of the file, and at damage. */
static bool block_read(struct in_use_reader *reader)
{
    unsigned char head[BLOCK_HEAD_BYTES];
    in_use_reader_seek(reader, reader->next_block_at);
    if (file_read(reader->fd, head, sizeof(head), reader->block_at) != (ssize_t)sizeof(head)) {
        return false;
    }
    const uint64_t entries_at = reader->block_at + BLOCK_HEAD_BYTES;
    const size_t n_bytes = bytes_little_endian_get(head, CHECKSUM_AT);
    if (n_bytes > ENTRIES_BYTES_MAX ||
        file_read(reader->fd, reader->entries, n_bytes, entries_at) != (ssize_t)n_bytes ||
        XXH3_64bits(reader->entries, n_bytes) != bytes_little_endian_get(head + CHECKSUM_AT, 8)) {
        return false;
    }
    reader->entries_bytes = n_bytes;
    reader->next_block_at = entries_at + n_bytes;
    return true;
}

bool in_use_reader_next(struct in_use_reader *reader, struct tiers_key *ret_key)
{
    if (reader->entry_at == reader->entries_bytes && !block_read(reader)) {
        return false;
    }
    const unsigned char *entry = reader->entries + reader->entry_at;
    const size_t left_bytes = reader->entries_bytes - reader->entry_at;
    if (left_bytes <= ENTRY_HEAD_BYTES) {
        return false;
    }
    const size_t key_len = bytes_little_endian_get(entry, ENTRY_HEAD_BYTES);
    if (key_len < 1 || key_len > TIERS_LONG_KEY_BYTES_MAX ||
        key_len > left_bytes - ENTRY_HEAD_BYTES) {
        return false;
    }
    reader->entry_at += ENTRY_HEAD_BYTES + key_len;
    *ret_key = (struct tiers_key){entry + ENTRY_HEAD_BYTES, key_len};
    return true;
}

uint64_t in_use_reader_position(const struct in_use_reader *reader)
{
    return reader->entry_at < reader->entries_bytes ? reader->block_at : reader->next_block_at;
}

void in_use_reader_seek(struct in_use_reader *reader, uint64_t position)
{
    reader->block_at = reader->next_block_at = position;
    reader->entry_at = reader->entries_bytes = 0;
}
