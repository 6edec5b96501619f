/* Purges on request: see include/tiers/purge.h. Mover thread, except where a comment says otherwise. */
#ifndef TIERS_MOVER_PURGE_H
#define TIERS_MOVER_PURGE_H

#include "record/ranges.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct mover;

/* A pass goes through the phases in this order, and then back to PURGE_IDLE. Afterwards: */
enum purge_phase {
    PURGE_IDLE,
    PURGE_FLUSH,   /* The warm tier knows which versions are dead */
    PURGE_KEPT,    /* None of them is kept */
    PURGE_ORIGINS, /* Only dictionaries without pieces of the keys' values have origins */
    PURGE_SWEEP,   /* No current item needs a retiring dictionary */
    PURGE_MERGE,   /* No run has a dead version of the keys, or needs such a dictionary */
    PURGE_RETIRE,  /* The index has no such dictionary */
    PURGE_SLACK,   /* No used page has dead bytes */
    PURGE_HOLES,   /* Nor has a free page */
    PURGE_SEAL,    /* Later segments get none */
    PURGE_COLD,    /* No segment has any, unless one had to be kept */
    PURGE_RECORD,  /* The serial is durable */
    PURGE_PHASES
};

/* The requests of one pass. */
struct purge_requests {
    struct key_ranges keys;
    uint64_t serial; /* The last one */
    uint64_t index;  /* Of the log, at that time */
};

/* The search through the segments: see purge_cold.c. */
struct purge_cold {
    uint64_t passed;        /* The last segment that is clean, or had to be kept */
    uint64_t id_end;        /* Segments from this one on are clean */
    uint64_t segment;       /* The present one */
    struct cold_scan *scan; /* Of it; NULL: none */
    bool has_kept;          /* A file could not be cleaned */
};

struct mover_purge {
    _Atomic uint64_t done;         /* Any thread reads it */
    atomic_bool has_failed;        /* The last step, or the last pass. Any thread reads it */
    struct purge_requests waiting; /* The mover's mutex guards it */
    struct purge_requests pass;    /* And changes to its keys */

    enum purge_phase phase;
    uint64_t begun_ms;
    uint64_t retry_ms; /* No step before this time */
    uint64_t
        pause_ms; /* If the last pass had to keep a file: without a new request, wait this much longer */
    bool has_warned; /* In this pass */
    /* Where the present phase is. All 0 at its beginning. */
    uint64_t hand;
    uint64_t transaction; /* The last one that snapshots must leave behind */
    struct warm_span *span;
    struct warm_scrub *wiper;

    struct purge_cold cold;
};

void mover_purge_open(struct mover *mover);
void mover_purge_close(struct mover *mover);
/* Does one step, if a pass is wanted or under way. True: there is more to do at once. */
bool mover_purge_step(struct mover *mover);

/* Any thread. Fills an empty set with the keys of all purges that are not done. */
void mover_purge_keys(struct mover *mover, struct key_ranges *ret_keys);

/* A phase returns 0 at its end, a failure, or one of these. */
enum { PURGE_GOES_ON = 1, PURGE_RESTS };

/* In purge_cold.c: the phases PURGE_SEAL and PURGE_COLD. Their failures are those of the warm tier. */
int mover_purge_seal(struct mover *mover);
int mover_purge_cold(struct mover *mover);

#endif
