/* Reads the files of a log that another thread writes. The writing thread supplies the location of
 * the entries, by log_locate. Only one thread may use a reader. */
#ifndef TIERKV_LOG_READER_H
#define TIERKV_LOG_READER_H

#include "log/log.h"

struct log_reader;

/* Creates a reader for the log in `directory`, which must exist. Returns 0 or a negative errno
 * number. */
[[nodiscard]] int log_reader_open(const char *directory, struct log_reader **ret_reader);
/* Closes and frees the reader, which may be NULL. */
void log_reader_close(struct log_reader *reader);

/* Reads entries like log_read. `index` must be between place->first and place->last. *place
 * advances, so that the next call needs no search. The payloads are valid until the next call.
 * Returns -EBADMSG if the entry is damaged or no longer exists. */
[[nodiscard]] int log_reader_read(struct log_reader *reader, struct log_place *place,
                                  uint64_t index, size_t bytes_max, size_t n_max,
                                  struct log_entry *ret_entries, size_t *ret_n);
/* Verifies the header of a segment. Returns -EBADMSG if it is damaged, and -ENOENT if the file is
 * missing. */
[[nodiscard]] int log_reader_header_check(struct log_reader *reader, uint64_t segment);

#endif
