/* Remembers which log entries have deleted many keys, until their tombstones are flushed. The
 * memory of those that are not flushed is the "debt".
 *
 * All members apply the same entries. So the leader's list also tells the debt of a follower, from
 * the index up to which that follower has flushed.
 *
 * These functions do no I/O, read no clock, and cannot fail.
 */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_FLUSH_DEBT_H
#define TIERKV_CLUSTER_REPLICA_WRITE_FLUSH_DEBT_H

#include <stddef.h>
#include <stdint.h>

/* If the list is full, it forgets its oldest mark. */
#define FLUSH_DEBT_MARKS 128

/* The deletes of one entry, or of several that have deleted little. */
struct flush_debt_mark {
    uint64_t index, time_ms; /* The last of these entries, and when it was applied */
    uint64_t bytes;
};

/* Starts zeroed. */
struct flush_debt {
    struct flush_debt_mark marks[FLUSH_DEBT_MARKS]; /* Oldest first */
    size_t n;
    uint64_t forgotten_index; /* The index of the last mark that was forgotten */
};

/* Adds the deletes of an entry. They join the newest mark if that has less than `mark_bytes_min`.
 */
void flush_debt_add(struct flush_debt *debt, struct flush_debt_mark added, uint64_t mark_bytes_min);
/* Returns the debt of a node that has flushed the entries up to `index`. */
uint64_t flush_debt_bytes(const struct flush_debt *debt, uint64_t index);
/* Whether such a node lacks a mark that is forgotten, or that was made before `time_ms`. */
bool flush_debt_is_older(const struct flush_debt *debt, uint64_t index, uint64_t time_ms);

#endif
