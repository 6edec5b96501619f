/* The state and the functions that the implementation of history.h shares. Only the history's
 * thread calls these functions, except history_report_limit_raise.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_HISTORY_PRIVATE_H
#define TIERKV_HISTORY_HISTORY_PRIVATE_H

#include "base/thread.h"
#include "history/copy/copy_format.h"
#include "history/history.h"
#include "history/journal/journal_dictionaries.h"
#include "history/journal/outcome_queue.h"
#include "history/step.h"
#include "history/upkeep/erasing.h"
#include "history/upkeep/repair.h"
#include "history/upkeep/scrub.h"
#include "history/versions/kept.h"
#include "history/versions/replaced.h"
#include "log/reader.h"

#include <stdatomic.h>

/* The short pause before failed work on the history's files is retried. It applies in the first
 * seconds of a failure. It also applies while the disk is full, so that the history resumes as soon
 * as clients' writes do. */
#define HISTORY_RETRY_SOON_MS 1000
#define HISTORY_TRIM_MS       60000
/* The most entries that one read of the log's files returns. */
#define HISTORY_INTAKE_READ_ENTRIES 512

/* The log entries that the thread owning the Raft log offers to the history's thread. The fields
 * are the arguments of history_tell() or history_begin() in history.h. */
struct history_log_offer {
    bool is_new;
    struct log_place place;
    /* The n_entries log entries that end at the index `entries_upto`. They are borrowed from the
     * Raft log, or were read from its files. */
    const struct log_entry *entries;
    size_t n_entries;
    uint64_t entries_upto;
    uint64_t upto, applied, revision;
    /* The history must skip entries, which leaves a gap, and continue at the log position `from`.
     */
    bool begin;
    struct history_place from;
};

/* A request to empty the history once it has the log entry `index`: the arguments of
 * history_restart() in history.h. `index` is 0 if there is no request. */
struct history_restart {
    uint64_t index, revision;
};

/* In the structs below, any thread may use the atomic fields. A field marked "Locked" needs the
 * lock of history.thread. All other fields belong to the history's thread. */

/* The job that answers queries. */
struct history_query_job {
    struct history_query *first; /* Locked: the waiting queries, oldest first */
    struct history_query **end;  /* Locked: the link after the last waiting query */
    size_t n_paused;             /* How many of the waiting queries have begun */
};

/* The job that adds the log's entries to the journal (intake.c). */
struct history_intake_job {
    /* The log entry that the history needs next; 0: none (history_asks). */
    _Atomic uint64_t requested_index;
    atomic_bool is_urgent; /* The requested entry is needed at once (history_hurries) */
    atomic_int log_error;  /* The result of the last read from the log */
    atomic_bool may_split; /* The cluster's version allows split entries (history_allow_split) */
    /* The index of the last log entry that the node has begun to apply. */
    _Atomic uint64_t applying_index;
    /* Counts the old versions of keys that the history has read from the storage engine;
     * history_progress() returns it. */
    _Atomic uint64_t n_engine_reads;
    /* Locked: the latest offer of log entries, until it becomes `offer`. */
    struct history_log_offer next_offer;
    struct history_restart restart; /* Locked: the latest request to empty the history. */
    struct outcome_queue outcomes;  /* Locked: outcomes that wait for their entries */
    /* Locked: summaries of some applied log entries (command/outline.h). With a summary, the
     * history need not decode the entry again. */
    struct outcome_queue outlines;
    /* Locked: an outcome that the history cannot do without was dropped for lack of memory. */
    bool has_dropped_outcomes;
    /* Locked: replaced versions, to be stored before the entries that replaced them. */
    struct replaced_list replaced;
    struct journal_dictionaries dictionaries; /* Has its own lock */
    struct history_log_offer offer;           /* The entries that are being added */
    struct log_reader *log_reader;
    struct log_entry read[HISTORY_INTAKE_READ_ENTRIES]; /* The result of its last read */
    /* Outcomes are missing, or the journal's revision differs from the store's. No entry can be
     * added until history_begin() tells where to continue. */
    bool has_gap;
    /* The journal's revision disagrees with the store's, so all history files must be deleted. */
    bool contradicts_state;
};

/* The job that makes the journal durable. */
struct history_sync_job {
    _Atomic uint64_t durable_index;   /* The last log entry that is durable in the journal */
    _Atomic uint64_t published_index; /* A copy of unsynced_index that other threads may read. */
    /* Locked: the thread that owns the Raft log has asked for a sync of the journal. */
    bool is_requested;
    struct outcome_queue outcomes; /* Outcomes in the journal that are not yet durable */
    uint64_t unsynced_index;       /* The first entry with an unsynced outcome; 0: none */
    uint64_t unsynced_since_ms;    /* When the entry unsynced_index was added */
    uint64_t unsynced_bytes;       /* The size of the entries from unsynced_index on */
};

/* The job that rewrites volumes, to remove values that users have erased and to repair damage. */
struct history_erase_job {
    _Atomic uint64_t patch_request; /* The id of the open request for patches; 0: none */
    /* Locked: new requests to erase old values, until the history's thread moves them to `state`.
     */
    struct erasures incoming;
    /* Locked: until this time, the removal of erased values is put off, because a copy of another
     * member's history is expected. */
    uint64_t copy_expected_until_ms;
    struct history_holes holes; /* Locked: the revisions that need patches */
    /* Locked: the id of the last request for which no more patches will come. */
    uint64_t ended_patch_request;
    uint64_t n_patch_requests;
    struct erasing state;
    uint64_t due_ms;     /* The earliest time for the next step */
    uint64_t warn_at_ms; /* The earliest time to warn of a full disk again */
};

/* The state for copying the history from and to other members, and of the job that cleans up after
 * a copy was received. */
struct history_copy_job {
    /* The history up to this revision should be copied from another member; 0 if no copy is needed.
     */
    _Atomic uint64_t wanted_revision;
    /* Locked: set to wanted_revision when the other members have no more history to send; otherwise
     * 0. */
    uint64_t ended_revision;
    struct history_import import;
    /* At least one whole period of the copy in progress was received and added to this history. */
    bool has_adopted;
    /* Identifies the current state of this history's files to members that copy them. A copy in
     * progress starts over if the id changes. */
    uint64_t export_id;
};

/* The job that looks for damage. */
struct history_check_job {
    struct scrub scrub;
    struct history_repair repair;
};

/* The job that closes the present period after data was lost, so that the history can be copied
 * again from another member. */
struct history_recopy_job {
    /* Locked: another thread has requested this job, with history_copy_again(). */
    bool is_requested;
    /* The job runs once the journal has all log entries before this index; 0 if it is not
     * scheduled. */
    uint64_t due_index;
};

/* The job that trims the files: it deletes what exceeds the size and age limits. The report limit
 * is a revision. When an applied entry replaces a version up to that revision, the version must be
 * passed to history_replaced, since the journal may lack it (upkeep.c). */
struct history_upkeep_job {
    /* When an applied entry replaces a version with at most this revision, that version must be
     * passed to history_replaced(). */
    _Atomic uint64_t report_limit;
    /* All entries that the journal still lacks were applied with at least this report limit. */
    uint64_t confirmed_limit;
    /* A raised report limit that becomes confirmed_limit once the journal has the entries up to
     * pending_index; 0 if there is none. */
    uint64_t pending_limit;
    uint64_t pending_index; /* pending_limit holds for the entries after this one */
    uint64_t trim_at_ms;
    uint64_t bytes_after_trim; /* The present period's size after the last trim */
    /* How many key lookups of the current trim the storage engine could not answer from memory. */
    uint64_t n_uncached_keys;
    /* The revision up to which old versions were known to be lost when that was last logged. */
    uint64_t logged_incomplete_upto;
    uint64_t warn_at_ms; /* The earliest time to warn of lost versions again */
    /* The earliest time to warn again that new entries wait for the trim. */
    uint64_t outrun_warn_at_ms;
    /* How many old versions the storage engine had dropped (tiers_kept_status.n_lost) when the
     * history last read that counter. */
    uint64_t n_engine_losses;
    bool shares_disk;           /* The log and the warm tier are on the history's disk */
    uint64_t shortage_ms;       /* When the disk was last short of space */
    uint64_t bytes_at_shortage; /* The history's size when that shortage began */
};

/* A failure that has closed the files. The upkeep job reopens them. */
struct history_failure {
    /* The storage engine may flush entries without waiting, as it normally does, until the history
     * has stored their outcomes. */
    atomic_bool releases_flushes;
    int error; /* A negative errno number; 0: there is no failure */
    uint64_t since_ms;
    uint64_t retry_at_ms;
};

/* The progress of history_stop. */
struct history_stopping {
    bool is_done;         /* Locked: the thread has ended */
    uint64_t last_index;  /* Locked: the stop waits for the outcomes up to this entry */
    uint64_t deadline_ms; /* Locked: the stop waits until this time at most */
};

/* The published values of the fields of struct history_status with the same names. */
struct history_published_status {
    _Atomic uint64_t bytes;
    _Atomic uint64_t oldest;
    _Atomic uint64_t oldest_ms;
    _Atomic uint64_t erased;
    _Atomic uint64_t damaged_files;
    _Atomic uint64_t damages_total;
    _Atomic uint64_t scrubbed_bytes_total;
    atomic_bool failing;
    atomic_bool wants_copy;
};

struct history {
    struct history_options options; /* Constant after the start */
    struct thread thread;
    uint64_t started_ms;
    struct history_failure failure;
    struct history_stopping stop;
    struct history_published_status status;

    struct period period;      /* The present period, which links to the closed ones */
    uint64_t n_rearrangements; /* See volume_series_options */
    struct inventory inventory;
    /* Reads keys' present metadata from the storage engine. Opened on demand, and closed whenever
     * the files are trimmed. */
    struct tiers_reader *engine_reader;

    /* One struct for each job, in the order of the table in jobs.c. */
    struct history_intake_job intake;
    struct history_query_job queries;
    struct history_sync_job sync;
    struct history_erase_job erase;
    struct kept_fetch fetch;
    struct history_copy_job copy;
    struct history_check_job check;
    struct history_recopy_job recopy;
    struct history_upkeep_job upkeep;
};

/* ---- Opening, trimming and closing the files (upkeep.c) ---- */

void history_files_close(struct history *history);
void history_step_end(struct history *history, int error);
int history_start_over(struct history *history, const struct history_place *place);
int history_wanted_store(struct history *history, uint64_t revision);
void history_report_limit_raise(struct history *history, uint64_t revision);
int history_report_limit_follow(struct history *history);
bool history_pending_limit_holds(const struct history *history);
int history_kept_record(struct history *history, bool stops);
int history_trim(struct history *history, uint64_t until_ms);
const struct history_place *history_end_of(const struct history *history);
bool history_is_foreign(const struct history *history, uint64_t cluster_id, uint64_t id_before);
void history_files_open(struct history *history);

/* ---- Adding log entries to the journal (intake.c) ---- */

/* Whether the journal has yet to take entries that it was offered. */
bool history_intake_has_offer(const struct history *history);
uint64_t history_intake_due_ms(struct history *history);
void history_intake_step(struct history *history, uint64_t until_ms);

/* ---- Answering queries (queries.c) ---- */

uint64_t history_queries_due_ms(struct history *history);
void history_queries_step(struct history *history, uint64_t until_ms);

/* ---- The table of the jobs that the history's thread runs (jobs.c) ---- */

#define HISTORY_JOB_NOW   0
#define HISTORY_JOB_NEVER UINT64_MAX
#define HISTORY_JOBS      9
/* The table begins with this many foreground jobs, for which clients may be waiting. */
#define HISTORY_FOREGROUND_JOBS 3
struct history_job {
    /* Returns when the job next has work, by clock_now_ms. Called with the lock, and changes
     * nothing. */
    uint64_t (*due_ms)(struct history *history);
    /* Does a part of the job's work, until about `until_ms` (step.h). Called without the lock. */
    void (*step)(struct history *history, uint64_t until_ms);
    bool runs_after_failure; /* The job also runs while a failure keeps the files closed */
};
extern const struct history_job history_jobs[HISTORY_JOBS];
void history_repair_requests_take(struct history *history);

/* ---- The main loop of the history's thread (scheduler.c) ---- */

void history_run(void *context);

#endif
