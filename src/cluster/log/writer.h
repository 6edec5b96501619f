/* One synced write at a time: through io_uring, or on a thread where the system refuses that. */
#ifndef TIERKV_CLUSTER_LOG_WRITER_H
#define TIERKV_CLUSTER_LOG_WRITER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct log_writer;

/* NULL: no memory, or neither io_uring nor a thread. `event_fd` becomes readable when a write is
 * done. */
struct log_writer *log_writer_new(int event_fd);
/* Waits for a write under way. */
void log_writer_free(struct log_writer *writer);

/* The file syncs each write (O_DSYNC). File and buffer are borrowed until the write is done. 0 or
 * a negative errno number. */
int log_writer_begin(struct log_writer *writer, int fd, uint64_t offset, const void *buffer,
                     size_t bytes);
/* 0, or a negative errno number. -EINPROGRESS: the write is not done, and with `wait` that is not
 * returned. */
int log_writer_result(struct log_writer *writer, bool wait);

#endif
