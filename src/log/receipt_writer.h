/* Writes the log's receipt, the record of the last durable entry. A thread overwrites one block of
 * a file, so that the caller never waits for the disk. A newer receipt replaces a receipt that is
 * not written yet. Failures are ignored: the log works without receipts. */
#ifndef TIERKV_LOG_RECEIPT_WRITER_H
#define TIERKV_LOG_RECEIPT_WRITER_H

#include <stddef.h>
#include <stdint.h>

struct receipt_writer;

/* Starts a writer for the block at `offset` of the file `name`. It borrows `folder` and `name`, and
 * never creates the file. Returns NULL if there is no memory or no thread. */
struct receipt_writer *receipt_writer_new(int folder, const char *name, uint64_t offset);
/* Writes the pending receipt, stops the thread, and frees the writer, which may be NULL. */
void receipt_writer_free(struct receipt_writer *writer);
/* Hands a copy of a receipt, at most LOG_BLOCK_BYTES long, to the thread. The thread writes it to
 * the page cache at once, and syncs it if no other receipt follows for a second. */
void receipt_writer_give(struct receipt_writer *writer, const void *bytes, size_t n);

#endif
