/* A purge erases the replaced and deleted values of some keys from all files of the engine (see
 * include/tiers/purge.h). One *pass* serves all waiting requests. Mover thread only, except where a
 * comment says otherwise. */
#ifndef TIERS_MOVER_PURGE_H
#define TIERS_MOVER_PURGE_H

#include "record/ranges.h"

#include <stdatomic.h>
#include <stdint.h>

struct mover;

/* A pass goes through these phases in order, and then back to PURGE_IDLE. A compression dictionary
 * contains pieces of the values that have trained it, so it is *tainted* if these may include the
 * purged keys. */
enum purge_phase {
    PURGE_IDLE,
    /* Make all earlier changes durable in the warm tier, so that it knows which versions were
     * replaced or deleted. */
    PURGE_FLUSH,
    /* Replaced versions stay in the index until they are copied into the key history. Wait until
     * those that this purge erases are removed. */
    PURGE_KEPT,
    PURGE_SAMPLE_KEYS, /* Identify the tainted dictionaries, and stop compressing with them */
    PURGE_SWEEP,       /* Rewrite the current warm values that need a tainted dictionary */
    PURGE_MERGE,       /* Merge the runs of the index, to drop the dead versions */
    PURGE_RETIRE,      /* Remove the tainted dictionaries from the index */
    PURGE_SLACK,       /* Zero the unused bytes inside used pages */
    PURGE_HOLES,       /* Wipe the free pages */
    /* Close the cold segment that takes new records, so that later segments contain no erased
     * values. */
    PURGE_SEAL,
    PURGE_COLD,   /* Rewrite the cold segments that may contain erased values */
    PURGE_RECORD, /* Store the serial number as done, if all segments are clean */
    PURGE_PHASES
};

/* The requests of one pass. */
struct purge_requests {
    struct record_ranges keys;
    uint64_t serial; /* Serial number of the last request */
    uint64_t index;  /* Log index at which the last request was made */
};

/* State of the search for erased values in the cold segments: see purge_cold.c. */
struct purge_cold {
    uint64_t passed;        /* Id of the last segment that the pass has finished with */
    uint64_t id_end;        /* Segments from this id on are newer than the pass, and clean */
    uint64_t segment;       /* Id of the current segment */
    struct cold_scan *scan; /* Open scan of the current segment, or NULL */
    bool has_kept;          /* A segment file could not be cleaned, so the pass must be repeated */
};

struct mover_purge {
    _Atomic uint64_t done; /* Serial number of the last finished request. Any thread reads it */
    /* The last step has failed, or the last pass was incomplete. Any thread reads this flag. */
    atomic_bool has_failed;
    struct purge_requests waiting; /* Requests for the next pass, guarded by the mover's mutex */
    /* Requests of the current pass. Changing their keys needs the mover's mutex. */
    struct purge_requests pass;

    enum purge_phase phase;
    uint64_t begun_ms;
    uint64_t retry_ms; /* Earliest time for the next step */
    /* Backoff before an incomplete pass is repeated, in addition to retry_ms. A new request skips
     * it. */
    uint64_t pause_ms;
    bool has_warned; /* This pass has already logged a failure */
    /* Progress within the current phase. These four fields are zero when a phase begins. `hand` is
     * the phase's cursor, such as the index of the next key range to merge. */
    uint64_t hand;
    uint64_t transaction; /* The phase waits until all snapshots are newer than this transaction */
    struct warm_span *span;
    struct warm_scrub *wiper;

    struct purge_cold cold;
};

void mover_purge_open(struct mover *mover);
void mover_purge_close(struct mover *mover);
/* Does one step, if a purge is requested or under way. Returns true if there is more to do at once.
 */
bool mover_purge_step(struct mover *mover);

/* Fills the empty set `ret_keys` with the key ranges of all unfinished purges. Any thread may call
 * it. */
void mover_purge_keys(struct mover *mover, struct record_ranges *ret_keys);

/* The step function of a phase returns 0 when the phase is complete, a negative error, or one of
 * these. GOES_ON asks for the next step at once, and RESTS for a later step. */
enum { PURGE_GOES_ON = 1, PURGE_RESTS };

/* The step functions of PURGE_SEAL and PURGE_COLD, in purge_cold.c. They return only errors of the
 * warm tier. A failure of the cold disk sets purge_cold.has_kept instead. */
[[nodiscard]] int mover_purge_seal(struct mover *mover);
[[nodiscard]] int mover_purge_cold(struct mover *mover);

#endif
