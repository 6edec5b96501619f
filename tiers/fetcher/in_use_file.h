/* The *list of keys in use*: a file that names the user keys which clients read from memory,
 * although their values are cold. It lies in the directory of the warm index. in_use_save.h writes
 * it, and refetch.h reads it after a start.
 *
 * The list is only advice, and the engine works without it. It has no values and no locations, so
 * nothing in it can become wrong: a reader looks each key up in the index.
 *
 * Format, with little-endian integers: "TKVUSED", u8 version, u64 number of keys, and blocks up to
 * the end of the file. A block is u32 size of its entries, u64 XXH3-64 of them, and the entries. An
 * entry is u16 length of the key (1 to TIERS_LONG_KEY_BYTES_MAX), and the key. The number of keys
 * has no checksum, so it serves as an estimate only.
 *
 * A damaged block ends the list. A file of another version counts as missing. One thread at a time
 * may use a writer or a reader.
 */
#ifndef TIERS_FETCHER_IN_USE_FILE_H
#define TIERS_FETCHER_IN_USE_FILE_H

#include "tiers/tiers.h"

#define IN_USE_FILE_NAME         "in_use"
#define IN_USE_FILE_VERSION      1
#define IN_USE_FILE_HEADER_BYTES 16

struct in_use_writer;
struct in_use_reader;

/* Begins a new list for `directory`. Creates no file before it has keys to write. Returns NULL if
 * out of memory, or if the path is too long. */
struct in_use_writer *in_use_writer_new(const char *directory);
/* Frees `writer`, which may be NULL. Unless its list was published, the old list stays. */
void in_use_writer_free(struct in_use_writer *writer);
/* Copies a key into the writer's buffer, without I/O. After in_use_writer_drain the buffer has room
 * for at least 15 keys of any length. A key that does not fit is left out. */
void in_use_writer_add(struct in_use_writer *writer, const void *key, size_t key_len);
/* Writes the buffer if it is half full. After a failure, in_use_writer_publish fails too. */
void in_use_writer_drain(struct in_use_writer *writer);
/* Returns the size of the list so far. */
uint64_t in_use_writer_bytes(const struct in_use_writer *writer);
/* Replaces the old list atomically. An empty list removes the file. Returns false if the old list
 * stays. Only in_use_writer_bytes and in_use_writer_free may follow. */
bool in_use_writer_publish(struct in_use_writer *writer);

/* Opens the list in `directory`. The reader keeps this list, even if a writer replaces the file.
 * Returns NULL if there is no usable list, or no memory. */
struct in_use_reader *in_use_reader_open(const char *directory);
/* Opens a second reader of the same list, at `position`. Returns NULL on failure. */
struct in_use_reader *in_use_reader_copy(const struct in_use_reader *reader, uint64_t position);
/* Closes `reader`, which may be NULL. */
void in_use_reader_close(struct in_use_reader *reader);
/* Returns the number of keys that the file claims to have. */
uint64_t in_use_reader_keys(const struct in_use_reader *reader);
/* Gets the next key, which is valid until the next call. Returns false at the end of the list. */
bool in_use_reader_next(struct in_use_reader *reader, struct tiers_key *ret_key);
/* Returns a position from which reading yields all remaining keys. It is the start of a block, so
 * some earlier keys may come again. */
uint64_t in_use_reader_position(const struct in_use_reader *reader);
void in_use_reader_seek(struct in_use_reader *reader, uint64_t position);

#endif
