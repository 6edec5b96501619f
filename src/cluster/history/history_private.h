/* The state and the functions that the implementation of history.h shares. Only the history's
 * thread calls these functions, except history_horizon_raise. */
#ifndef TIERKV_CLUSTER_HISTORY_HISTORY_PRIVATE_H
#define TIERKV_CLUSTER_HISTORY_HISTORY_PRIVATE_H

#include "base/thread.h"
#include "cluster/history/copy_format.h"
#include "cluster/history/erasing.h"
#include "cluster/history/healing.h"
#include "cluster/history/history.h"
#include "cluster/history/kept.h"
#include "cluster/history/outcome_queue.h"
#include "cluster/history/replaced.h"
#include "cluster/history/scrub.h"
#include "cluster/log/reader.h"

#include <stdatomic.h>

/* The pause before a retry, early in a failure or on a full disk. Clients' writes resume that soon,
 * too. */
#define RETRY_SOON_MS 1000
#define TRIM_MS       60000

/* The log owner's answer to history_asks: the arguments of history_tell or history_begin. */
struct news {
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

struct history {
    struct history_options options;
    _Atomic uint64_t asks; /* See history_asks */
    _Atomic bool hurries;
    _Atomic uint64_t durable;                                  /* See history_durable */
    _Atomic uint64_t bytes, oldest, oldest_ms, erased, wanted; /* See history_status */
    _Atomic uint64_t unsynced_told;                            /* `unsynced` for history_needs */
    atomic_bool failing, gives_up;                             /* See history_needs */
    atomic_int log_error;                                      /* Of the last read of entries */
    _Atomic uint64_t horizon, applying;                        /* See history_horizon */
    _Atomic uint64_t progress;
    _Atomic uint64_t damaged_files, damages_total, scrubbed_bytes,
        holes_number; /* See history_status */
    atomic_bool wants_copy;
    atomic_bool has_inventory; /* See history_inventory_begin */

    struct thread thread; /* Its lock is for the following */
    bool stopped;
    uint64_t stop_index, stop_ms; /* A stop waits for the outcomes up to that entry, until then */
    bool sync_soon;
    struct news told;
    struct restart restart;
    struct outcome_queue outcomes;
    struct outcome_queue outlines; /* Of some of their entries */
    /* Outcomes in the journal that are not yet durable. Only the history's thread uses this queue.
     */
    struct outcome_queue taken;
    bool outcomes_lost; /* There were too many: the history has a gap */
    struct replaced_list replaced;
    struct erasures erasures;
    uint64_t copy_ended;       /* See history_copy_end */
    bool copies_again;         /* See history_copy_again */
    uint64_t expects_until_ms; /* See history_copy_expect */
    struct history_holes holes;
    uint64_t holes_ended; /* See history_holes_end */
    struct history_query *first, **end;

    /* Only for the thread */
    struct past past;
    struct kept_fetch fetch;
    struct erasing erasing;
    uint64_t erase_at_ms, erase_warn_at_ms;
    struct scrub scrub;
    struct healing healing;
    struct inventory inventory;
    uint64_t n_holes_told;
    uint64_t
        aside_at; /* All is set aside once the archive has the entries before this one; 0: it is not */
    bool has_adopted; /* The present copy has brought an era */
    struct history_import import;
    uint64_t source; /* See history_export */
    struct log_reader *reader;
    struct tiers_reader *values; /* Of the engine; NULL: nothing was read lately */
    uint64_t bytes_trimmed;      /* What the last trim has left */
    uint64_t key_waits;          /* For the SSD, in this trim */
    struct news news;            /* The one being read */
    bool lost;                   /* Outcomes are missing: the history has a gap */
    bool is_wrong;               /* It contradicts the state: nothing of it may stay */
    uint64_t lacks_told;         /* past.lacks when the log last named lost versions */
    uint64_t engine_lost;        /* Of tiers_kept_status.n_lost, so many are counted */
    uint64_t unsynced,
        unsynced_ms;         /* First entry with an outcome that is not durable here; 0: none */
    uint64_t unsynced_bytes; /* Of the entries from there on */
    bool shares_disk;        /* With the log and the warm tier */
    uint64_t short_ms,
        short_bytes; /* When its disk was last short of space; its size when that began */
    int trouble;     /* The archive is closed; open_at_ms: until then */
    uint64_t started_ms, trouble_ms, open_at_ms, trim_at_ms, warn_at_ms;
    uint64_t agreed;            /* The horizon of all entries that the archive has yet to get */
    uint64_t raised, raised_at; /* A higher one, which holds after that entry; 0: none */
};

/* upkeep.c */
void history_files_close(struct history *history);
void history_settle(struct history *history, int error);
int history_all_forget(struct history *history, const struct history_place *place);
int history_wanted_note(struct history *history, uint64_t revision);
void history_horizon_raise(struct history *history, uint64_t revision);
int history_horizon_follow(struct history *history);
bool history_raise_is_agreed(const struct history *history);
int history_kept_note(struct history *history, bool stops);
int history_trim(struct history *history);
const struct history_place *history_end_of(const struct history *history);
bool history_is_foreign(const struct history *history, uint64_t cluster_id, uint64_t id_before);
void history_files_open(struct history *history);

/* intake.c */
uint64_t history_intake_due_ms(struct history *history);
void history_intake_step(struct history *history);

/* jobs.c */
#define JOB_NOW      0
#define JOB_NEVER    UINT64_MAX
#define HISTORY_JOBS 9
struct history_job {
    /* Returns when the job next has work, by clock_now_ms. Called with the lock, and changes
     * nothing. */
    uint64_t (*due_ms)(struct history *history);
    /* Does a part of the job's work. Called without the lock. */
    void (*step)(struct history *history);
    bool runs_in_trouble; /* The job also runs while a failure keeps the files closed */
};
extern const struct history_job history_jobs[HISTORY_JOBS];
void history_healing_follow(struct history *history);

/* turns.c */
void history_run(void *context);

#endif
