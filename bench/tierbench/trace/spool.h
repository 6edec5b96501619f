/* An array of bytes that may be larger than memory. Its beginning is in memory, and the rest in a
 * temporary file without a name. Several threads may read at once, while none writes. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_SPOOL_H
#define TIERKV_BENCH_TIERBENCH_TRACE_SPOOL_H

#include <stddef.h>
#include <stdint.h>

struct spool;

/* Creates a spool that keeps its first `memory_bytes` in memory. Returns NULL if out of memory. */
struct spool *spool_new(size_t memory_bytes);
/* Frees the spool, which may be NULL. */
void spool_free(struct spool *spool);

/* Writes at any offset. Returns 0 or a negative errno. */
int spool_write(struct spool *spool, uint64_t offset, const void *data, size_t bytes);

/* Returns bytes that were written: in place if they are in memory, else copied to `buffer`.
 * Returns NULL with errno if the file cannot be read. */
const void *spool_read(const struct spool *spool, uint64_t offset, size_t bytes, void *buffer);

/* The folder for the files: TMPDIR, or else /var/tmp, since /tmp is often memory. */
const char *spool_folder(void);

#endif
