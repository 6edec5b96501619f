/* Writes log lines to standard error. That may be a pipe that nobody reads, or a file on a disk
 * that hangs. So a thread of its own writes the lines, and no other thread waits.
 *
 * Until log_writer_start() the caller of log_writer_put() writes the lines itself. Only log.c uses
 * this.
 */
#ifndef TIERKV_RUNTIME_LOG_WRITER_H
#define TIERKV_RUNTIME_LOG_WRITER_H

#include <stddef.h>
#include <stdint.h>

#define LOG_WRITER_LINE_BYTES_MAX 4096

/* Starts the writing thread. That thread calls `tell_dropped` when it has emptied its queue, if
 * lines were dropped because the queue was full. Returns 0 or an errno. */
int log_writer_start(void (*tell_dropped)(uint64_t n_lines));
/* Queues one line, which must end with a newline. Any thread may call this. Once the writing thread
 * runs, this never waits for I/O: if the queue is full, the line is dropped and counted. */
void log_writer_put(const char *line, size_t length);
/* Writes the line directly on the calling thread, bypassing the queue and its lock. */
void log_writer_put_at_once(const char *line, size_t length);
/* Number of lines dropped so far. */
uint64_t log_writer_dropped(void);
/* Waits until all lines are written, for at most `ms_max`. */
void log_writer_flush(unsigned ms_max);

#endif
