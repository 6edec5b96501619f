/* The Raft log of one node: entries in the order of their index, kept in files called segments. The
 * "owner" is the code that has opened the log.
 *
 * All queued entries go to the disk in one synced write, and only one write runs at a time. So any
 * later write on the disk proves that the earlier writes were complete. Stored bytes are never
 * overwritten. An entry with an index that the log already has replaces that entry and all later
 * ones: it begins a new segment, and from that index on only the new segment counts.
 *
 * The owner says which entries are "settled": the node's state contains them, and Raft will not
 * replace them. log_open reads the other entries. It drops only a last write that a crash has torn.
 * To tell a torn write from damage, the log stores a "receipt", which names the last durable entry.
 * The owner decides what to do about damage: see log_damage.
 *
 * The functions return 0 or a negative errno number, unless marked otherwise. One thread calls
 * them. The log changes its files only through disk.h.
 */
#ifndef TIERKV_LOG_LOG_H
#define TIERKV_LOG_LOG_H

#include <stddef.h>
#include <stdint.h>

/* The size limit of the owner's data in a segment header. */
#define LOG_SEGMENT_HEADER_CONTENTS_MAX 65536

struct log;
struct log_bad_blocks;

struct log_entry {
    uint64_t term;
    uint8_t type; /* Chosen by the owner; the log only stores it */
    const void *payload;
    size_t bytes;
};

/* A segment header. `index` and `term` identify the entry just before the segment's first entry. */
struct log_segment_header {
    uint64_t index; /* 0 if the segment begins with the very first entry */
    uint64_t term;
    uint64_t settled;     /* The last settled entry (see log_trim). The log sets this field */
    const void *contents; /* The owner's data, such as the cluster's configuration at `index` */
    size_t bytes;
};

struct log_position {
    uint64_t index, term;
};

/* One item that log_open has found in a damaged log: an entry or a segment header. If both pointers
 * are NULL, entries are missing after `at`. */
struct log_finding {
    struct log_position at;
    const struct log_entry *entry;
    const struct log_segment_header *header;
};

/* Describes the entries that were once stored, but that log_open could not load. */
struct log_damage {
    /* 0 if no entry is missing, or -EBADMSG for damage. Any other error may be temporary. */
    int error;
    struct log_position last; /* The last entry that is known to have been stored */
    uint64_t settled;         /* The last settled entry, according to the segment headers */
    /* The loaded entries include all settled ones, so the log may be cut off after them. */
    bool can_cut;
    bool is_end_unknown; /* Bad sectors may hide entries after `last`, even if `error` is 0 */
    char text[512];      /* Names the file and the cause */
};

struct log_options {
    const char *directory;
    /* The usual size of a segment file: at least 64 KiB, rounded up to whole blocks. */
    uint64_t segment_bytes;
    int event_fd; /* Becomes readable when log_reap has work */
    /* The index of the last entry that was applied to the node's stored data. A log that begins
     * later counts as damaged. */
    uint64_t applied;
    /* The owner only wants to read the entries that log_open loads, and then closes the log without
     * writing. */
    bool only_reads;
    /* log_open lists unreadable blocks here. If NULL, a read error never counts as damage. */
    struct log_bad_blocks *bad_blocks;
    void *context;
    /* Called once by log_open, before any entry, with the header of the first segment that it
     * loads. Not called for a log without segments. */
    int (*load_header)(void *context, const struct log_segment_header *header);
    /* Called by log_open for each entry in order. The payload is valid during the call. */
    int (*load_entry)(void *context, uint64_t index, const struct log_entry *entry);
    /* From the first missing entry on, log_open calls this instead of the two callbacks above. If
     * it is NULL, log_open fails at a missing entry. */
    int (*survey)(void *context, const struct log_finding *finding);
    /* Called to fill in a segment header or a receipt. It must set `term` to the term of entry
     * `index`, and set the contents, which must stay valid until the next call. */
    void (*describe)(void *context, uint64_t index, struct log_segment_header *ret_header);
};

/* Entries to append. Request, entries and payloads are borrowed until `done`. */
struct log_append {
    uint64_t index; /* The first entry's index: at most 1 above the last appended index */
    const struct log_entry *entries;
    /* The number of entries. The log lowers it if a later request replaces unwritten entries. */
    size_t n;
    /* Called by log_reap or log_close, in the order of the requests. If `error` is 0, the first `n`
     * entries are durable. -ECANCELED means that the log was closed first. Any other error means
     * that a write has failed. */
    void (*done)(struct log_append *append, int error);

    /* The remaining fields are private to the log. */
    struct log_append *next;
    size_t n_encoded;
    uint64_t write; /* Sequence number of the last write that has entries of this request */
};

/* Opens the log, and passes its entries to the callbacks. `options` is copied, but its strings are
 * borrowed. Returns -EBADMSG for damage, or an error of the system. On failure `error_text` names
 * the file and the cause. */
[[nodiscard]] int log_open(const struct log_options *options, struct log **ret_log,
                           char *error_text, size_t error_text_size);
/* Waits for the running write, cancels the remaining requests, and frees the log. */
void log_close(struct log *log);

/* Returns the damage that log_open has found. A damaged log ends before its first missing entry.
 * Its files stay until an append replaces the later entries. The owner must close a damaged log,
 * call log_resume, or record the loss with log_lost_set. */
const struct log_damage *log_damage(const struct log *log);
/* Makes a damaged log begin after entry `index`, so that the entries behind the damage count again.
 * That entry must be settled, and no later entry may be missing. Call it before any append. */
void log_resume(struct log *log, uint64_t index);

/* Queues entries, and begins to write them unless another write is running. A later log_reap
 * reports success or failure through `done`. */
void log_append(struct log *log, struct log_append *append);
/* Returns whether any append request is still pending. */
bool log_waits(const struct log *log);
/* Fails all pending requests with `error`, or with the log's earlier error. Later appends fail too.
 */
void log_abandon(struct log *log, int error);
/* Completes the requests whose write has finished, and begins the next write. With `wait` it first
 * blocks for the running write, or for the new segment that the next write needs. */
void log_reap(struct log *log, bool wait);

/* Discards all entries, and durably begins an empty log with the given segment header. No request
 * may be pending. */
[[nodiscard]] int log_restart(struct log *log, const struct log_segment_header *header);
/* Marks the entries up to `settled` as settled, so that log_open need not read them. The state must
 * contain them durably. Also discards settled segments that have no entry from `first` on. */
void log_trim(struct log *log, uint64_t settled, uint64_t first);

/* Advances a purge, which removes from the files every byte that was written before the first call
 * with this `serial`. Call it repeatedly until log_purged reaches `serial`. A purge with a higher
 * serial waits for the running purge. Disk failures are retried.
 *
 * Returns the index up to which the owner must now settle and release entries with log_trim, or 0.
 */
uint64_t log_purge(struct log *log, uint64_t serial);
/* Returns the serial of the last completed purge, or 0. The value survives a restart. */
uint64_t log_purged(const struct log *log);
/* Advances the removal of the segments with entries up to `index`. Call it repeatedly until
 * log_first is above `index`. The result is as for log_purge, but the entries' bytes may stay in
 * reused files. */
uint64_t log_leave(struct log *log, uint64_t index);

struct log_scrub_options {
    /* An interval of 0 turns scrubbing off. A rate of 0 means no limit. */
    uint64_t interval_ms, bytes_per_second_max;
    bool is_suspected; /* A read has failed, so the next pass should begin soon */
};
/* Advances the scrubber, which verifies the segment files on a thread and logs the faults. Call it
 * repeatedly; it never blocks. If a segment is damaged, it calls log_leave to get rid of it, and
 * returns that result; otherwise it returns 0. Read errors count as damage only if they persist. */
uint64_t log_scrub(struct log *log, const struct log_scrub_options *options, uint64_t now_ms);
struct log_faults {
    uint64_t files; /* Files that the scrubber currently knows to be damaged or unreadable */
    uint64_t total; /* All faults that the scrubber and log_open have found */
};
/* Returns the fault counters as of the last call of log_scrub. */
struct log_faults log_faults(const struct log *log);
/* Hides the entries up to `index` from readers. Their files stay. */
void log_hide(struct log *log, uint64_t index);

/* Return the index of the first entry on disk, and of the last durable entry. In an empty log, last
 * = first - 1. */
uint64_t log_first(const struct log *log);
uint64_t log_last(const struct log *log);
/* Return the size of all segment files, and the size of the files with entries from `index` on. */
uint64_t log_bytes(const struct log *log);
uint64_t log_bytes_from(const struct log *log, uint64_t index);
/* Returns the error that prevents preparing a new segment, such as -ENOSPC, or 0. While the error
 * lasts, writes wait once the current segment is full. */
[[nodiscard]] int log_trouble(const struct log *log);
/* Retries a failed preparation of a segment. Also frees spare segment files if nothing was written
 * since the last call. Call it periodically. */
void log_retry(struct log *log);

/* Reads entries that are durable, from `index` on: at least one, then while they fit `bytes_max`,
 * at most `n_max`. *ret_memory, from malloc, holds the payloads and belongs to the caller. -ENOENT:
 * the log does not have the entry. -EBADMSG: it is damaged. */
[[nodiscard]] int log_read(struct log *log, uint64_t index, size_t bytes_max, size_t n_max,
                           struct log_entry *ret_entries, size_t *ret_n, void **ret_memory);

/* The location of durable entries, for a reader on another thread (reader.h). It is valid until
 * log_trim discards the entries, or Raft replaces them. */
struct log_place {
    uint64_t segment;
    uint64_t first, offset; /* The index of the entry at which to start, and its file offset */
    uint64_t last, end;     /* The last entry of the segment, and where it ends */
};
/* Locates entry `index`, so that first <= index <= last in *ret_place. Returns -ENOENT if the log
 * does not have the entry. Other errors may be temporary. */
[[nodiscard]] int log_locate(struct log *log, uint64_t index, struct log_place *ret_place);

/* Load and store Raft's term and vote. There are two copies, so damage to one loses nothing. */
[[nodiscard]] int log_vote_load(struct log *log, uint64_t *ret_term, uint64_t *ret_vote);
[[nodiscard]] int log_vote_store(struct log *log, uint64_t term, uint64_t vote);
/* Get and set the last entry that this log has lost through damage; zeros mean no loss.
 * log_vote_load and log_vote_store load and store this position too. */
struct log_position log_lost(const struct log *log);
void log_lost_set(struct log *log, struct log_position lost);

#endif
