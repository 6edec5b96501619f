/* Carries out one asynchronous, synced write at a time. It uses io_uring, or a thread where
 * io_uring is not available. */
#ifndef TIERKV_LOG_WRITER_H
#define TIERKV_LOG_WRITER_H

#include <stddef.h>
#include <stdint.h>

struct log_writer;

/* Creates a writer. `event_fd` becomes readable when a write is done. Returns NULL if there is no
 * memory, or neither io_uring nor a thread. */
struct log_writer *log_writer_new(int event_fd);
/* Waits for the running write, and frees the writer, which may be NULL. */
void log_writer_free(struct log_writer *writer);

/* Begins a write. `fd` must be open with O_DSYNC. The file and the buffer are borrowed until the
 * write is done. Returns 0 or a negative errno number. */
[[nodiscard]] int log_writer_begin(struct log_writer *writer, int fd, uint64_t offset,
                                   const void *buffer, size_t bytes);
/* Returns the write's result: 0 or a negative errno number. If the write is still running, it
 * blocks if `wait` is set, and otherwise returns -EINPROGRESS. */
[[nodiscard]] int log_writer_result(struct log_writer *writer, bool wait);

#endif
