/* Compresses whole log entries. The log of each node and the messages to peers become several times
 * smaller. So do the costs per byte, such as checksums.
 *
 * A compressed entry (integers little-endian):
 *
 *   u32       magic: "TKVL" for LZ4; or "TKVZ" for zstd, which is only read
 *   u32       size of the entry inside
 *   u32       size of the frame
 *   u32       zero
 *             the frame (for LZ4: one block), then zeros up to a multiple of 8 bytes
 *
 * The entry inside has the format of command.h, and is not compressed again.
 *
 * Each object belongs to one thread: the Raft loop. Results lie in the object's own memory, which
 * grows to about 1 MiB. They are valid until its next call or until it is freed. */
#ifndef TIERKV_STATE_COMMAND_COMPRESSION_H
#define TIERKV_STATE_COMMAND_COMPRESSION_H

#include <stddef.h>

/* Only entries between these sizes are compressed. Smaller entries fit into one disk block anyway,
 * and larger ones would delay the Raft loop. */
#define COMMAND_COMPRESS_BYTES_MIN 4096u
#define COMMAND_COMPRESS_BYTES_MAX (1u << 20)

struct command_compressor;
struct command_decompressor;

/* The `new` functions return NULL if memory runs out. The `free` functions accept NULL. */
struct command_compressor *command_compressor_new(void);
void command_compressor_free(struct command_compressor *compressor);
struct command_decompressor *command_decompressor_new(void);
void command_decompressor_free(struct command_decompressor *decompressor);

/* Compresses an entry, and returns the compressed size. Returns 0 if the caller should use the
 * original: the entry is too small or too large, would not shrink by a quarter, or memory is short.
 * After entries that did not shrink, the compressor backs off, and skips the next entries. */
size_t command_entry_compress(struct command_compressor *compressor, const void *entry,
                              size_t bytes, const void **ret_compressed);
/* Makes the compressor accept entries that shrink by only an eighth, for a caller to whom space
 * matters more than time. */
void command_compressor_accept_less(struct command_compressor *compressor);
/* Ends the back-off, so that command_entry_compress tries the next entry. */
void command_compressor_resume(struct command_compressor *compressor);

/* Returns the uncompressed size of an entry according to its header, or `bytes` if the entry is not
 * compressed. Has no side effects. */
size_t command_entry_bytes(const void *entry, size_t bytes);

/* Decompresses an entry. An uncompressed entry is passed through unchecked. Returns 0,
 * TIERS_NO_MEMORY, or TIERS_CORRUPT if the bytes are not exactly one compressed entry. */
int command_entry_decompress(struct command_decompressor *decompressor, const void *entry,
                             size_t bytes, const void **ret_entry, size_t *ret_bytes);
/* Decompresses an entry into new memory, which the caller frees. Returns NULL on failure, or if the
 * entry is not compressed. */
void *command_entry_expand(struct command_decompressor *decompressor, const void *entry,
                           size_t bytes);

#endif
