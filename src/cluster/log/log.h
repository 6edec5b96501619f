/* The log of one node: entries in the order of their index, kept on disk.
 *
 * Entries that wait go to the disk together, in one synced write, and there is one write at a time.
 * So whatever follows a write on the disk proves that the write was complete. Nothing that is
 * stored is overwritten. An entry with an index that the log already has replaces that entry and
 * all later ones: it begins a new segment, and from that index on only the new segment counts.
 *
 * The owner says which entries are settled: the state has them, and Raft will not replace them. A
 * start reads the others. It drops only a write at the very end that a crash has cut off. A receipt,
 * which follows a write, tells that from damage. The owner decides about damage: see log_damage.
 *
 * The functions return 0 or a negative errno number, unless marked otherwise. One thread calls
 * them. Only disk.h touches files. */
#ifndef TIERKV_CLUSTER_LOG_LOG_H
#define TIERKV_CLUSTER_LOG_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* What the owner stores at the beginning of each segment. */
#define LOG_ORIGIN_BYTES_MAX 65536

struct log;
struct log_bad_blocks;

struct log_entry {
    uint64_t term;
    uint8_t type; /* Of the owner's choice */
    const void *payload;
    size_t bytes;
};

/* Where entries begin: after this one. */
struct log_origin {
    uint64_t index; /* 0: the first entry of all follows */
    uint64_t term;
    uint64_t settled;     /* Only for the log: see log_trim */
    const void *contents; /* The owner's, for example the cluster's configuration at that index */
    size_t bytes;
};

struct log_position {
    uint64_t index, term;
};

/* An entry, a segment header, or neither: then entries are missing after `at`. */
struct log_finding {
    struct log_position at;
    const struct log_entry *entry;
    const struct log_origin *origin;
};

/* Entries that were stored, and that the start has not found. */
struct log_damage {
    int error;                /* -EBADMSG; 0: there are none. After another one they may return */
    struct log_position last; /* Of all entries that were stored */
    uint64_t settled;         /* As the files say */
    bool can_cut;             /* The log can go on from the entries that were loaded */
    bool is_end_unknown;      /* Bad sectors may hide entries after `last`, even if `error` is 0 */
    char text[512];           /* Names the file and the cause */
};

struct log_options {
    const char *directory;
    uint64_t segment_bytes; /* At least 64 KiB; whole blocks are used */
    int event_fd;           /* Becomes readable when log_reap has something to do */
    /* The state contains all entries up to here. A log that begins later is damaged. */
    uint64_t applied;
    bool only_reads; /* The owner wants the loaded entries, and then closes the log */
    struct log_bad_blocks
        *bad_blocks; /* Only log_open uses it. NULL: no read error ever counts as damage */
    void *context;
    /* Called by log_open, once, before the entries: what lies before the first. Not called for a
     * log without entries. */
    int (*load_origin)(void *context, const struct log_origin *origin);
    /* Called by log_open for each entry in order. The payload is valid during the call. */
    int (*load_entry)(void *context, uint64_t index, const struct log_entry *entry);
    /* From the first missing entry on, log_open calls this instead of those two. NULL: it fails there. */
    int (*survey)(void *context, const struct log_finding *finding);
    /* Says what lies before a new segment: sets the term of the entry `index`, and the contents,
     * which stay valid until the next call. */
    void (*describe)(void *context, uint64_t index, struct log_origin *ret_origin);
};

/* Entries to append. Request, entries and payloads are borrowed until `done`. */
struct log_append {
    uint64_t index; /* Of the first entry: the last one plus 1, or an earlier one */
    const struct log_entry *entries;
    size_t n; /* Becomes less if a later request replaces entries before they are written */
    /* Called by log_reap or log_close, in the order of the requests. 0: the first `n` entries are
     * durable. Not 0: a write has failed, or -ECANCELED: the log was closed first. */
    void (*done)(struct log_append *append, int error);

    /* Only for the log */
    struct log_append *next;
    size_t n_encoded;
    uint64_t write; /* The last write that has a part of it */
};

/* `options` is copied, its texts are borrowed. On failure error_text gets a sentence that names the
 * file and the cause: -EBADMSG for damage, else from the system. */
int log_open(const struct log_options *options, struct log **ret_log, char *error_text,
             size_t error_text_size);
/* Waits for a write under way, and cancels what was not begun. */
void log_close(struct log *log);

/* What log_open has found. A damaged log ends before its first missing entry. Its files stay until an append replaces
 * the later entries. The owner must close it, call log_resume, or remember what is lost. */
const struct log_damage *log_damage(const struct log *log);
/* Before any append: makes a damaged log begin after `index` instead. That entry is settled, and no later one is missing. */
void log_resume(struct log *log, uint64_t index);

/* Queues entries, and begins to write them if the disk is free. The request may be done with an
 * error during a later log_reap. */
void log_append(struct log *log, struct log_append *append);
/* Whether a request has not ended yet. */
bool log_waits(const struct log *log);
/* Gives up what waits: requests end with this error. The log takes nothing any more. */
void log_abandon(struct log *log, int error);
/* Handles what the disk has done, and begins the next write. With `wait` it first waits for what the
 * next entries need: the write under way, or a new segment. */
void log_reap(struct log *log, bool wait);

/* Begins the log anew after the segment header, durably, and gives all entries up. Nothing may wait. */
int log_restart(struct log *log, const struct log_origin *origin);
/* The state has all entries up to `settled` durably, and none of them will be replaced: a start need
 * not read them. Gives up segments that have no entry from `first` on. */
void log_trim(struct log *log, uint64_t settled, uint64_t first);

/* Removes from the files every byte that was written before the first call with a new serial. Call it again and
 * again, until log_purged has reached the serial; a higher one waits for that. It returns the last entry that the owner
 * has to settle and give up for it, by log_trim; 0: none now. After a failure of the disk it tries again. */
uint64_t log_purge(struct log *log, uint64_t serial);
/* The serial of the last purge that is done, also before a restart; 0: none. */
uint64_t log_purged(const struct log *log);
/* As log_purge, until log_first is above `index`. The bytes of the entries may stay in the files. */
uint64_t log_leave(struct log *log, uint64_t index);

struct log_scrub_options {
    uint64_t interval_ms, bytes_per_second_max; /* 0: never; no limit */
    bool is_suspected;                          /* A reader has failed: the next pass comes soon */
};
/* Checks the files on a thread, and logs what it finds. Call it again and again; it never waits. It works towards a log
 * without damaged segments, and returns what log_leave does. Failed reads count as damage only if they last. */
uint64_t log_scrub(struct log *log, const struct log_scrub_options *options, uint64_t now_ms);
struct log_faults {
    uint64_t files; /* That the scrubber has found damaged or unreadable, and that still are */
    uint64_t total; /* Its findings and those of log_open */
};
/* As of the last log_scrub. */
struct log_faults log_faults(const struct log *log);
/* Readers get no entry up to `index` any more, although the files stay. */
void log_hide(struct log *log, uint64_t index);

/* The first entry on disk, and the last durable one. last = first - 1: there are none. */
uint64_t log_first(const struct log *log);
uint64_t log_last(const struct log *log);
/* The bytes of all segments, and of those that have entries from `index` on. */
uint64_t log_bytes(const struct log *log);
uint64_t log_bytes_from(const struct log *log, uint64_t index);
/* Why no new segment can be prepared, for example -ENOSPC. Writes wait once the present one is
 * full. 0: all is well. */
int log_trouble(const struct log *log);
/* Tries again to prepare a segment, if that failed. Frees spare segments if nothing was written since
 * the last call. To be called now and then. */
void log_retry(struct log *log);

/* Reads entries that are durable, from `index` on: at least one, then while they fit `bytes_max`,
 * at most `n_max`. *ret_memory, from malloc, holds the payloads and belongs to the caller. -ENOENT:
 * the log does not have the entry. -EBADMSG: it is damaged. */
int log_read(struct log *log, uint64_t index, size_t bytes_max, size_t n_max,
             struct log_entry *ret_entries, size_t *ret_n, void **ret_memory);

/* Where durable entries lie, for a reader on another thread (reader.h). They stay there until
 * log_trim gives them up, or Raft replaces them. */
struct log_place {
    uint64_t segment;
    uint64_t first, offset; /* An entry, and where it begins */
    uint64_t last, end;     /* The last entry of the segment, and where it ends */
};
/* Finds an entry: first <= index <= last. -ENOENT: the log does not have it. Other errors: not now. */
int log_locate(struct log *log, uint64_t index, struct log_place *ret_place);

/* Term and vote. They are stored twice, so that damage to one copy loses nothing. */
int log_vote_load(struct log *log, uint64_t *ret_term, uint64_t *ret_vote);
int log_vote_store(struct log *log, uint64_t term, uint64_t vote);
/* The last entry that damage has taken from this log; zeros: none. It is loaded and stored with term and vote. */
struct log_position log_lost(const struct log *log);
void log_lost_set(struct log *log, struct log_position lost);

#endif
