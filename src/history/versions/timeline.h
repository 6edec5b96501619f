/* The timeline: the times of the entries that have left the journal. With it, a time names its exact
 * revision for as long as rarely changed keys keep their versions.
 *
 * It is stored as the versions of one key among theirs (quiet.h), and shares their limits and their
 * copies. Each value describes a run of entries, in varints: the revision before the run; then for
 * each entry its number of revisions, and its distance in milliseconds from the entry before, modulo
 * 2^64. Entries of one millisecond count as one.
 *
 * Only the history's thread calls these functions. They return 0 or a negative errno number.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_VERSIONS_TIMELINE_H
#define TIERKV_HISTORY_VERSIONS_TIMELINE_H

#include "base/bytes.h"
#include "history/period.h"

#define TIMELINE_RUN_BYTES (16u << 10)

/* The time of an entry, and the store's revisions before and after it. */
struct timeline_stamp {
    uint64_t time_ms; /* 0: the entry has no time */
    uint64_t before, revision;
};

/* Returns the stamp of the entry that the reader has loaded. */
struct timeline_stamp timeline_stamp_read(const struct volume_entry_reader *reader,
                                          uint64_t before);

/* A run that is not stored yet. Initialize it with zeros. */
struct timeline_run {
    unsigned char bytes[TIMELINE_RUN_BYTES];
    size_t n;
    uint64_t encoded_ms;        /* The time of the last stamp in `bytes` */
    struct timeline_stamp last; /* The stamp after those in `bytes` */
};

/* Appends the stamp of the next entry, and stores the run if it is full. */
int timeline_add(struct period *period, struct timeline_run *run, struct timeline_stamp stamp,
                 uint64_t now_ms);
/* Stores the run, and empties it. */
int timeline_store(struct period *period, struct timeline_run *run, uint64_t now_ms);

/* Decodes the stamps of a run in their order. */
struct timeline_reader {
    struct bytes_reader in;
    struct timeline_stamp stamp;
};
bool timeline_next(struct timeline_reader *reader);

/* Visits the runs of a period, newest first, until `visit` returns true. */
int timeline_visit(struct period *period, bool (*visit)(void *context, struct timeline_reader *run),
                   void *context);

#endif
