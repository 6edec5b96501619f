/* Opens the packs of the cold tier for tests that search files. It does without the engine, which may be at fault. */
#ifndef TIERKV_TESTS_PACKS_H
#define TIERKV_TESTS_PACKS_H

#include <stddef.h>

/* Moves *at to the next pack that begins there or later in a segment file, and returns its size; 0 if there is none. */
size_t packs_find(const void *bytes, size_t n, size_t *at);

/* Returns the decompressed values of all packs in these bytes, back to back. The bytes are a segment file or the
 * stream of a checkpoint. Skips a pack that cannot be decompressed. The caller frees the result. */
unsigned char *packs_unfold(const void *bytes, size_t n, size_t *ret_n);

/* Whether the bytes have the piece, either as they are or within a pack. */
bool packs_or_bytes_have(const void *bytes, size_t n, const void *piece, size_t piece_len);

#endif
