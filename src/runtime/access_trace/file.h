/* The file of the access trace: a regular file, a pipe or a terminal. It gets whole lines only.
 *
 * An earlier trace with the same sample goes on. Any other content is left alone. A file that was renamed,
 * removed or emptied is followed by a new one. Lines are lost while the file is at its limit or writes
 * fail; the log tells why. Nothing is synced. One thread at a time. */
#ifndef TIERKV_RUNTIME_ACCESS_TRACE_FILE_H
#define TIERKV_RUNTIME_ACCESS_TRACE_FILE_H

#include "runtime/access_trace/ring.h"
#include "runtime/access_trace/trace.h"

struct access_file;

/* Writes the head. Returns NULL, or the cause of a failure: a constant text. */
const char *access_file_open(const struct access_trace_options *options, uint32_t hash_id,
                             struct access_file **ret_file);
/* Does not flush. `file` may be NULL. */
void access_file_close(struct access_file *file);

/* Keeps the shape for a note before the next accesses. Does not wait. */
void access_file_describe(struct access_file *file, struct access_store store);

/* Both may wait for the disk or the pipe. A flush writes all that was added, and then notes that `n_lost`
 * more accesses were lost. The caller has counted those in the metric. */
void access_file_add(struct access_file *file, const struct access_event *event);
void access_file_flush(struct access_file *file, uint64_t n_lost);

#endif
