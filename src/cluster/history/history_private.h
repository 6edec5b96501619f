/* The state and the functions that the implementation of history.h shares. Only the history's
 * thread calls these functions, except history_report_limit_raise.
 *
 * Terms:
 * - A volume is one file of the history: log entries, and an index of their keys.
 * - The journal is the series of volumes that holds the applied log entries.
 * - A period is a gapless part of the history. The present one gets new entries; the others are
 *   closed.
 * - An entry's outcome records the effects that the log entry does not show, such as its keys' new
 *   revisions.
 * - A patch is another member's copy of an entry that is damaged here.
 */
#ifndef TIERKV_CLUSTER_HISTORY_HISTORY_PRIVATE_H
#define TIERKV_CLUSTER_HISTORY_HISTORY_PRIVATE_H

#include "base/thread.h"
#include "cluster/history/copy_format.h"
#include "cluster/history/erasing.h"
#include "cluster/history/history.h"
#include "cluster/history/kept.h"
#include "cluster/history/outcome_queue.h"
#include "cluster/history/repair.h"
#include "cluster/history/replaced.h"
#include "cluster/history/scrub.h"
#include "cluster/log/reader.h"

#include <stdatomic.h>

/* The short pause before a retry. It applies in the first seconds of a failure, and while the disk
 * is full, after which clients' writes resume just as soon. */
#define RETRY_SOON_MS 1000
#define TRIM_MS       60000

/* The log owner's answer to history_asks: the arguments of history_tell or history_begin. */
struct log_offer {
    bool is_new;
    struct log_place place;
    const struct log_entry *entries; /* Borrowed: the last n_entries up to `upto` */
    size_t n_entries;
    uint64_t upto, applied, revision;
    bool begin; /* Go on at `from`, after a gap */
    struct history_place from;
};

/* The arguments of history_restart. Index 0: it was not called. */
struct restart {
    uint64_t index, revision;
};

/* In the structs below, any thread may use the atomic fields. A field marked "Locked" needs the
 * lock of history.thread. All other fields belong to the history's thread. */

/* The job that answers queries. */
struct history_query_job {
    struct history_query *first; /* Locked: the waiting queries, oldest first */
    struct history_query **end;  /* Locked: the link after the last waiting query */
};

/* The job that adds the log's entries to the journal (intake.c). */
struct history_intake_job {
    /* The log entry that the history needs next; 0: none (history_asks). */
    _Atomic uint64_t requested_index;
    atomic_bool is_urgent;           /* The requested entry is needed at once (history_hurries) */
    atomic_int log_error;            /* The result of the last read from the log */
    _Atomic uint64_t applying_index; /* The last entry that the applier has begun */
    /* Counts the replaced versions read from the engine (history_progress). */
    _Atomic uint64_t n_engine_reads;
    /* Locked: the latest offer of log entries, until it becomes `offer`. */
    struct log_offer next_offer;
    struct restart restart;        /* Locked: the last call of history_restart */
    struct outcome_queue outcomes; /* Locked: outcomes that wait for their entries */
    /* Locked: summaries of some of these entries, which spare decoding them. */
    struct outcome_queue outlines;
    /* Locked: an outcome that the history cannot do without was dropped for lack of memory. */
    bool has_dropped_outcomes;
    /* Locked: replaced versions, to be stored before the entries that replaced them. */
    struct replaced_list replaced;
    struct log_offer offer; /* The entries that are being added */
    struct log_reader *log_reader;
    bool has_gap;           /* Outcomes are missing: history_begin must follow */
    bool contradicts_state; /* The files are wrong, and must all be deleted */
};

/* The job that makes the journal durable. */
struct history_sync_job {
    _Atomic uint64_t durable_index;   /* The last log entry that is durable in the journal */
    _Atomic uint64_t published_index; /* A copy of unsynced_index, for history_needs */
    bool is_requested;                /* Locked: the log's owner wants a sync */
    struct outcome_queue outcomes;    /* Outcomes in the journal that are not yet durable */
    uint64_t unsynced_index;          /* The first entry with an unsynced outcome; 0: none */
    uint64_t unsynced_since_ms;       /* When the entry unsynced_index was added */
    uint64_t unsynced_bytes;          /* The size of the entries from unsynced_index on */
};

/* The job that rewrites volumes without erased values and damage. */
struct history_erase_job {
    _Atomic uint64_t patch_request; /* The id of the open request for patches; 0: none */
    /* Locked: new erasures, until the history's thread moves them to `state`. */
    struct erasures incoming;
    /* Locked: until then, erasing waits for a copy from another member. */
    uint64_t copy_expected_until_ms;
    struct history_holes holes; /* Locked: the revisions that need patches */
    /* Locked: the id of the last request for which no more patches will come. */
    uint64_t ended_patch_request;
    uint64_t n_patch_requests;
    struct erasing state;
    uint64_t due_ms;     /* The earliest time for the next step */
    uint64_t warn_at_ms; /* The earliest time to warn of a full disk again */
};

/* Copies from and to other members, and the job that ends a received copy. */
struct history_copy_job {
    _Atomic uint64_t wanted_revision; /* A copy is wanted up to here; 0: none is */
    /* Locked: the wanted_revision for which members have no more to copy; 0: none. */
    uint64_t ended_revision;
    struct history_import import;
    bool has_adopted;   /* The copy in progress has brought a whole period */
    uint64_t export_id; /* Identifies these files in the cursors of exports */
};

/* The job that looks for damage. */
struct history_check_job {
    struct scrub scrub;
    struct history_repair repair;
};

/* The job that closes the present period, so that a new copy can repair a loss. */
struct history_recopy_job {
    bool is_requested;  /* Locked: history_copy_again was called */
    uint64_t due_index; /* Due once the journal has all earlier entries; 0: not due */
};

/* The job that trims the files: it deletes what exceeds the size and age limits. The report limit
 * is a revision. When an applied entry replaces a version up to that revision, the version must be
 * passed to history_replaced, since the journal may lack it (upkeep.c). */
struct history_upkeep_job {
    _Atomic uint64_t report_limit; /* The applier reports replaced versions up to here */
    /* All entries that the journal still lacks were applied with at least this report limit. */
    uint64_t confirmed_limit;
    uint64_t pending_limit; /* A higher report limit, not yet confirmed; 0: none */
    uint64_t pending_index; /* pending_limit holds for the entries after this one */
    uint64_t trim_at_ms;
    uint64_t bytes_after_trim; /* The present period's size after the last trim */
    /* Key lookups of the current trim that have missed the engine's memory. */
    uint64_t n_uncached_keys;
    uint64_t logged_incomplete_upto; /* The period's `incomplete_upto` at the last warning */
    uint64_t warn_at_ms;             /* The earliest time to warn of lost versions again */
    uint64_t n_engine_losses;        /* The part of tiers_kept_status.n_lost counted so far */
    bool shares_disk;                /* The log and the warm tier are on the history's disk */
    uint64_t shortage_ms;            /* When the disk was last short of space */
    uint64_t bytes_at_shortage;      /* The history's size when that shortage began */
};

/* A failure that has closed the files. The upkeep job reopens them. */
struct history_failure {
    atomic_bool releases_flushes; /* The engine's flushes no longer wait for the history */
    int error;                    /* A negative errno number; 0: there is no failure */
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

    struct period period; /* The present period, which links to the closed ones */
    struct inventory inventory;
    atomic_bool has_inventory;          /* history_inventory_begin was called */
    struct tiers_reader *engine_reader; /* Opened on demand, and closed by each trim */

    /* One struct for each job, in the order of the table in jobs.c. */
    struct history_query_job queries;
    struct history_intake_job intake;
    struct history_sync_job sync;
    struct history_erase_job erase;
    struct kept_fetch fetch;
    struct history_copy_job copy;
    struct history_check_job check;
    struct history_recopy_job recopy;
    struct history_upkeep_job upkeep;
};

/* ---- Defined in upkeep.c ---- */

void history_files_close(struct history *history);
void history_step_end(struct history *history, int error);
int history_start_over(struct history *history, const struct history_place *place);
int history_wanted_store(struct history *history, uint64_t revision);
void history_report_limit_raise(struct history *history, uint64_t revision);
int history_report_limit_follow(struct history *history);
bool history_pending_limit_holds(const struct history *history);
int history_kept_record(struct history *history, bool stops);
int history_trim(struct history *history);
const struct history_place *history_end_of(const struct history *history);
bool history_is_foreign(const struct history *history, uint64_t cluster_id, uint64_t id_before);
void history_files_open(struct history *history);

/* ---- Defined in intake.c ---- */

uint64_t history_intake_due_ms(struct history *history);
void history_intake_step(struct history *history);

/* ---- Defined in jobs.c ---- */

#define JOB_NOW      0
#define JOB_NEVER    UINT64_MAX
#define HISTORY_JOBS 9
struct history_job {
    /* Returns when the job next has work, by clock_now_ms. Called with the lock, and changes
     * nothing. */
    uint64_t (*due_ms)(struct history *history);
    /* Does a part of the job's work. Called without the lock. */
    void (*step)(struct history *history);
    bool runs_after_failure; /* The job also runs while a failure keeps the files closed */
};
extern const struct history_job history_jobs[HISTORY_JOBS];
void history_repair_requests_take(struct history *history);

/* ---- Defined in scheduler.c ---- */

void history_run(void *context);

#endif
