/* The structs and functions that the Raft log's source files share. A "segment" is one file of the
 * log.
 *
 *   log.c        appending entries, and discarding segments
 *   recover.c    loading the log at a start
 *   purge.c      purges: removing all bytes that were written up to some moment
 *   read.c       reading by index
 *   reader.c     reading by index on another thread
 *   scrub.c      the scrubber, which verifies the files
 *   vote.c       term and vote
 */
#ifndef TIERKV_LOG_PRIVATE_H
#define TIERKV_LOG_PRIVATE_H

#include "base/rate.h"
#include "base/read_failures.h"
#include "base/worker.h"
#include "log/bad_blocks.h"
#include "log/disk.h"
#include "log/format.h"
#include "log/log.h"

/* The usual minimum distance between two marks. A mark maps an entry's index to its file offset, so
 * the marks form a sparse index of a segment. */
#define LOG_MARK_BYTES (64u << 10)

struct log_mark {
    uint64_t index;
    uint64_t offset;
};

struct log_segment {
    uint64_t number;
    uint64_t first;
    uint64_t term_before; /* The term of the entry before `first` */
    uint64_t end;         /* The file offset at which the durable entries end */
    uint64_t bytes;       /* The size of the file */
    struct log_mark *marks;
    size_t n_marks, marks_capacity;
    bool is_faulty; /* The scrubber's last check of this segment failed */
    struct read_failures failures;
};

/* Entries that go to the disk together. */
struct log_write {
    unsigned char *buffer; /* Aligned to blocks */
    size_t capacity, used;
    uint64_t first, last, last_term;
    bool begins; /* This write begins a new segment, and includes its header */
    /* With `begins`: this field and `settled` are copies from the new segment's header. */
    uint64_t term_before;
    uint64_t settled;
    size_t groups; /* Offset of the first entry in `buffer`: the segment header's size, or 0 */
    uint64_t segment, offset;
};

enum log_next { LOG_NEXT_NONE, LOG_NEXT_PREPARING, LOG_NEXT_READY };

struct log_purge {
    /* The serial numbers of the last completed purge, and of the last purge that was begun. */
    uint64_t done, serial;
    /* Segments from this number on are in files that were created after the purge began. */
    uint64_t new_from;
    bool is_removing; /* log_disk_purge is deleting the old files */
};

/* The state of the scrubber. In each pass it reads the log piece by piece, on a worker thread. */
struct log_scrub {
    struct worker_job job;
    struct worker *worker; /* NULL: no pass is under way */
    const char *directory;
    bool is_reading;        /* The worker is reading, and owns `place` and `is_bad_sector` */
    struct log_place place; /* The location of the part of the log that the scrubber reads next. */
    /* The part at `place` is unreadable, although the disk can read other data. */
    bool is_bad_sector;
    /* The entry index and the file offset at which the part being checked begins. */
    uint64_t index, offset;
    uint64_t last; /* The last entry that this pass checks */
    uint64_t pass_ms, piece_at_ms;
    struct rate rate;
    uint64_t damaged; /* An entry of the newest damaged segment; 0: none */
    struct log_faults faults;
};

struct log {
    struct log_options options;
    struct log_disk *disk;
    struct log_segment *segments; /* Sorted by their first entry */
    size_t n_segments, segments_capacity;
    uint64_t last; /* The index of the last durable entry */
    /* The node's state has the entries up to here durably, so a start need not read them. */
    uint64_t settled;
    uint64_t settled_stored; /* The value of `settled` in the newest segment header on disk */
    uint64_t first_wanted;   /* Entries before this index may be discarded */
    uint64_t hidden;         /* Readers get no entry up to this index */

    struct log_write writes[2]; /* The disk writes one buffer while the other is filled */
    unsigned filling;
    bool writing;
    uint64_t writes_begun, writes_done;
    /* The value of writes_begun at the last periodic call of log_retry(). If it is unchanged at the
     * next call, the log is idle. */
    uint64_t writes_seen;
    uint64_t encoded;  /* The last entry that was encoded into a write buffer */
    uint64_t segment;  /* The number of the current segment, which the next write may continue */
    uint64_t position; /* The offset of the next write in the current segment */
    uint64_t room;     /* The size of the current segment; 0 if there is none */

    /* The number of the next segment, whose file is prepared in advance. */
    uint64_t next;
    uint64_t next_bytes;
    enum log_next next_state;
    int prepare_error;
    bool rolls; /* The next write must begin a new segment */
    struct log_purge purge;

    struct log_append *first, **end; /* The queue of pending append requests */
    struct log_append *encoding;     /* The first request with entries left to encode, or NULL */
    int error;                       /* Set when a write has failed; all later appends fail */
    uint64_t vote_serial;
    struct log_position lost;
    struct log_damage damage;
    /* The number of the newest file if its header is unreadable, or 0. The file is discarded once a
     * new segment is durable. */
    uint64_t unreadable;
    struct log_scrub scrub;

    struct log_place cursor; /* Where the last log_read ended */
};

/* Appends a segment to log->segments. Returns NULL if out of memory. */
struct log_segment *log_segment_add(struct log *log, uint64_t number, uint64_t first,
                                    uint64_t bytes);
/* Like log_segment_add, but first discards the segments that begin at `first` or later. */
struct log_segment *log_segment_replace(struct log *log, uint64_t number, uint64_t first,
                                        uint64_t bytes);
/* Discards the segments at the positions [from, to) of log->segments. */
void log_segments_remove(struct log *log, size_t from, size_t to);
/* Adds a mark for entry `index`, unless the previous mark is less than LOG_MARK_BYTES away. */
[[nodiscard]] int log_mark(struct log_segment *segment, uint64_t index, uint64_t offset);
/* Adds a mark for entry `index`, however near the previous mark is. */
[[nodiscard]] int log_mark_add(struct log_segment *segment, uint64_t index, uint64_t offset);
/* Begins to write a receipt: a record, outside the segments, which says that the entries up to
 * log->last are durable. */
void log_receipt_give(struct log *log, uint64_t last_term);

/* Begins a new segment with the next write, or at once if the log is idle. Does nothing if a write
 * is already beginning a segment. Also does nothing if no segment is prepared: a full disk must not
 * delay writes that fit into the current segment. */
void log_roll(struct log *log);

/* Forbids the reuse of all existing segment files. Called when one of them has a bad sector. */
void log_reuse_end(struct log *log);

/* A callback that reads part of a segment, like log_disk_read. *ret_bytes is valid until the next
 * call. */
typedef int (*log_bytes_read)(void *context, uint64_t segment, uint64_t offset, size_t bytes,
                              const void **ret_bytes, size_t *ret_n);
/* Reads entries like log_read, from *place and through the callback `read`. The payloads point into
 * the callback's last buffer. *place advances to the next entry. */
[[nodiscard]] int log_place_read(log_bytes_read read, void *context, struct log_place *place,
                                 uint64_t index, size_t bytes_max, size_t n_max,
                                 struct log_entry *ret_entries, size_t *ret_n);

/* Finds the segments on disk, and loads their entries for log_open. */
[[nodiscard]] int log_recover(struct log *log, char *error_text, size_t error_text_size);
/* Reads log->segments[i], which log_open has skipped, and builds its marks. Returns -EBADMSG if the
 * segment is damaged, or is an obsolete file that reappeared after a crash. */
[[nodiscard]] int log_segment_read(struct log *log, size_t i);

#endif
