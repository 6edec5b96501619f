/* The file of the access trace: a regular file, a pipe or a terminal. It gets whole lines only.
 *
 * An existing trace with the same sampling rate is continued. A file with any other content is
 * refused and left alone. If the file is renamed, removed or emptied, a new trace begins. Lines are
 * lost while the file is at its size limit or writes fail; the log tells why. Nothing is synced.
 * One thread at a time.
 */
#ifndef TIERKV_RUNTIME_ACCESS_TRACE_FILE_H
#define TIERKV_RUNTIME_ACCESS_TRACE_FILE_H

#include "runtime/access_trace/ring.h"
#include "runtime/access_trace/trace.h"

struct access_file;

/* Opens the file and writes the trace's header. Returns NULL, or a constant string with the cause
 * of a failure. */
const char *access_file_open(const struct access_trace_options *options, uint32_t hash_id,
                             struct access_file **ret_file);
/* Closes the file without writing the buffered lines. `file` may be NULL. */
void access_file_close(struct access_file *file);

/* Remembers the store's size figures, which are written as a comment line before the next accesses.
 * Does not block. */
void access_file_describe(struct access_file *file, struct access_store store);

/* access_file_add() buffers the line for one access to a key. access_file_flush() writes the
 * buffered lines, and then notes in the trace that `n_lost` more accesses could not be recorded.
 * The caller has already added `n_lost` to the metric of lost accesses. Both functions may wait for
 * the disk or the pipe. */
void access_file_add(struct access_file *file, const struct access_event *event);
void access_file_flush(struct access_file *file, uint64_t n_lost);

#endif
