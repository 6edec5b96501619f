/* Overwrites one block of a file on a thread, so that the caller never waits for the disk. Only the newest contents
 * wait. Failures are ignored: the log works without receipts. */
#ifndef TIERKV_CLUSTER_LOG_RECEIPT_WRITER_H
#define TIERKV_CLUSTER_LOG_RECEIPT_WRITER_H

#include <stddef.h>
#include <stdint.h>

struct receipt_writer;

/* Borrows `folder` and `name`. It never makes the file. NULL: no memory or no thread. */
struct receipt_writer *receipt_writer_new(int folder, const char *name, uint64_t offset);
/* First writes the contents that wait. `writer` may be NULL. */
void receipt_writer_free(struct receipt_writer *writer);
/* Copies at most LOG_BLOCK_BYTES. They reach the page cache at once, and are synced when no others follow for a second. */
void receipt_writer_give(struct receipt_writer *writer, const void *bytes, size_t n);

#endif
