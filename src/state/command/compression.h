/* Compresses whole log entries. The log of each node and the messages to peers become several times
 * smaller. So do the costs per byte, such as checksums.
 *
 * A compressed entry (integers little-endian):
 *
 *   u32       magic "TKVZ"
 *   u32       size of the entry inside
 *   u32       size of the zstd frame
 *   u32       zero
 *             zstd frame, then zeros up to a multiple of 8 bytes
 *
 * The entry inside has the format of command.h, and is not compressed again.
 *
 * Each object belongs to one thread: the Raft loop. Results lie in the object's own memory, which
 * grows to about 1 MiB. They are valid until its next call or until it is freed. */
#ifndef TIERKV_STATE_COMMAND_COMPRESSION_H
#define TIERKV_STATE_COMMAND_COMPRESSION_H

#include <stddef.h>

/* Smaller entries fit into one block of the disk anyway. Larger ones would delay the loop. */
#define COMMAND_COMPRESS_BYTES_MIN 4096u
#define COMMAND_COMPRESS_BYTES_MAX (1u << 20)

struct command_compressor;
struct command_decompressor;

/* NULL: out of memory. Both `free` functions accept NULL. */
struct command_compressor *command_compressor_new(void);
void command_compressor_free(struct command_compressor *compressor);
struct command_decompressor *command_decompressor_new(void);
void command_decompressor_free(struct command_decompressor *decompressor);

/* Returns the size of the compressed entry. 0: use the original entry. It is too small or too
 * large, it would not shrink by a quarter, or memory is short. After entries that did not shrink,
 * the next ones are not tried for a while. */
size_t command_entry_compress(struct command_compressor *compressor, const void *entry,
                              size_t bytes, const void **ret_compressed);
/* Ends such a while. */
void command_compressor_resume(struct command_compressor *compressor);

/* The size of the entry inside, as its header says, or `bytes` if the entry is not compressed.
 * Pure. */
size_t command_entry_bytes(const void *entry, size_t bytes);

/* Returns the entry inside, or the same entry, unchecked, if it is not compressed. 0.
 * TIERS_CORRUPT: the bytes are not exactly one compressed entry. TIERS_NO_MEMORY. */
int command_entry_decompress(struct command_decompressor *decompressor, const void *entry,
                             size_t bytes, const void **ret_entry, size_t *ret_bytes);
/* The same, into memory that the caller frees. NULL: it fails, or the entry is not compressed. */
void *command_entry_expand(struct command_decompressor *decompressor, const void *entry,
                           size_t bytes);

#endif
