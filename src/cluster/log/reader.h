/* Reads the files of a log that another thread writes. That thread says where entries lie:
 * log_locate. One thread uses a reader. */
#ifndef TIERKV_CLUSTER_LOG_READER_H
#define TIERKV_CLUSTER_LOG_READER_H

#include "cluster/log/log.h"

struct log_reader;

/* `directory` is that of the log, and exists. 0 or a negative errno number. */
int log_reader_open(const char *directory, struct log_reader **ret_reader);
/* `reader` may be NULL. */
void log_reader_close(struct log_reader *reader);

/* Like log_read, for an entry between place->first and place->last. *place moves on, so that the next
 * entries are found at once. The payloads are valid until the next call.
 * -EBADMSG: damaged, or no longer there. */
int log_reader_read(struct log_reader *reader, struct log_place *place, uint64_t index,
                    size_t bytes_max, size_t n_max, struct log_entry *ret_entries, size_t *ret_n);
/* -EBADMSG: the header of the segment is damaged. -ENOENT: its file is missing. */
int log_reader_origin_check(struct log_reader *reader, uint64_t segment);

#endif
