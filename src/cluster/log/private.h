/* What the files of the log share.
 *
 *   log.c        appending, completion, giving segments up
 *   recover.c    the start
 *   purge.c      removing all that was written up to some moment
 *   read.c       reading by index
 *   reader.c     the same on another thread
 *   scrub.c      checking the files
 *   vote.c       term and vote */
#ifndef TIERKV_CLUSTER_LOG_PRIVATE_H
#define TIERKV_CLUSTER_LOG_PRIVATE_H

#include "base/read_failures.h"
#include "base/worker.h"
#include "cluster/log/bad_blocks.h"
#include "cluster/log/disk.h"
#include "cluster/log/format.h"
#include "cluster/log/log.h"

/* One position in memory for so much of a segment. */
#define LOG_MARK_BYTES (64u << 10)

struct log_mark {
    uint64_t index;
    uint64_t offset;
};

struct log_segment {
    uint64_t number;
    uint64_t first;
    uint64_t term_before; /* Of the entry before the first */
    uint64_t end;         /* Of the durable groups */
    uint64_t bytes;       /* Of the file */
    struct log_mark *marks;
    size_t n_marks, marks_capacity;
    bool is_faulty; /* The scrubber has failed on it, and not read it whole since */
    struct read_failures failures;
};

/* Entries that go to the disk together. */
struct log_write {
    unsigned char *buffer; /* Aligned to blocks */
    size_t capacity, used;
    uint64_t first, last, last_term;
    bool begins;          /* It begins a segment, with its header */
    uint64_t term_before; /* As in the segment header, like the next one */
    uint64_t settled;
    size_t groups; /* Where the first group lies: after the segment header, if there is one */
    uint64_t segment, offset;
};

enum log_next { LOG_NEXT_NONE, LOG_NEXT_PREPARING, LOG_NEXT_READY };

struct log_purge {
    uint64_t done, serial; /* A purge is under way while `serial` is higher */
    uint64_t
        new_from;     /* Segments from this number on lie in files that were made after its begin */
    bool is_removing; /* See log_disk_purge */
};

struct log_scrub {
    struct worker_job job; /* First */
    struct worker *worker; /* NULL: no pass is under way */
    const char *directory;
    bool is_reading;        /* Meanwhile the next two belong to the worker */
    struct log_place place; /* Of the piece */
    bool is_bad_sector;     /* The piece has failed on a disk that works */
    uint64_t index, offset; /* Where the piece begins */
    uint64_t last;          /* Of the pass */
    uint64_t pass_ms, piece_at_ms;
    uint64_t damaged; /* An entry of the newest damaged segment; 0: none */
    struct log_faults faults;
};

struct log {
    struct log_options options;
    struct log_disk *disk;
    struct log_segment *segments; /* By first entry */
    size_t n_segments, segments_capacity;
    uint64_t last;           /* Durable */
    uint64_t settled;        /* See log_trim */
    uint64_t settled_stored; /* As the newest segment header on disk says */
    uint64_t first_wanted;   /* Earlier entries can go */
    uint64_t hidden;         /* See log_hide */

    struct log_write writes[2]; /* One is under way, the other is being filled */
    unsigned filling;
    bool writing;
    uint64_t writes_begun, writes_done;
    uint64_t writes_seen; /* By the last log_retry */
    uint64_t encoded;     /* The last entry in a write */
    uint64_t segment;     /* The one that the next write may continue */
    uint64_t position;    /* End of all its writes */
    uint64_t room;        /* Its size. 0: there is none */

    /* The next segment */
    uint64_t next;
    uint64_t next_bytes;
    enum log_next next_state;
    int trouble;
    bool rolls; /* The next write begins it */
    struct log_purge purge;

    struct log_append *first, **end; /* Requests that are not done */
    struct log_append *encoding;     /* The first with entries that are in no write yet; or NULL */
    int error;                       /* A write has failed: the log takes nothing any more */
    uint64_t vote_serial;
    struct log_position lost;
    struct log_damage damage;
    uint64_t
        unreadable; /* A last file without a segment header, which the next segment replaces; 0: none */
    struct log_scrub scrub;

    struct log_place cursor; /* Where the last log_read ended */
};

/* log.c */
struct log_segment *log_segment_add(struct log *log, uint64_t number, uint64_t first,
                                    uint64_t bytes);
/* Gives up the segments [from, to). */
void log_segments_remove(struct log *log, size_t from, size_t to);
/* Notes where a group lies, if it is far enough from the last one noted. */
int log_mark(struct log_segment *segment, uint64_t index, uint64_t offset);
/* The same at any distance. */
int log_mark_add(struct log_segment *segment, uint64_t index, uint64_t offset);
/* Leaves a receipt for the durable entries. */
void log_receipt_give(struct log *log, uint64_t last_term);

/* Begins a new segment with the next write, or at once if the log is idle. Does nothing while one is being
 * begun, or none is ready: a full disk must not hold up writes that fit into the present one. */
void log_roll(struct log *log);

/* purge.c */
/* Uses none of the present segments again, since one has a bad sector. */
void log_reuse_end(struct log *log);

/* read.c */
/* Reads what a segment has there, as log_disk_read does. *ret_bytes is valid until the next call. */
typedef int (*log_bytes_read)(void *context, uint64_t segment, uint64_t offset, size_t bytes,
                              const void **ret_bytes, size_t *ret_n);
/* See log_read. The entries lie in what was read last. *place moves on to the next entry. */
int log_place_read(log_bytes_read read, void *context, struct log_place *place, uint64_t index,
                   size_t bytes_max, size_t n_max, struct log_entry *ret_entries, size_t *ret_n);

/* recover.c */
int log_recover(struct log *log, char *error_text, size_t error_text_size);
/* Finds the groups of a segment that the start has not read. -EBADMSG: it does not belong to the log:
 * it is damaged, or a crash has brought it back. */
int log_segment_read(struct log *log, size_t i);

#endif
