/* Damaged cold segments, and what is done about them. Mover thread, unless a comment says otherwise.
 *
 * Whoever meets damage notes the segment. Compaction then saves its intact records. If live records are left, the
 * segment is *kept*, and a search lists their keys for repair (mover/repair.h). It goes when the last one has been
 * repaired or replaced. Until then compaction tries it again from time to time.
 *
 * Only a purge gives current values up, and only those that it has just found damaged. A file that is missing or
 * short may come back, and read errors may pass. */
#ifndef TIERS_MOVER_TROUBLE_H
#define TIERS_MOVER_TROUBLE_H

#include "base/read_failures.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MOVER_TROUBLES_MAX 1024

struct mover;

/* What compaction has done with a segment that stays. */
enum trouble_try {
    TROUBLE_UNTRIED,
    TROUBLE_POSTPONED, /* It has failed for a reason outside the segment */
    TROUBLE_UNREAD,    /* It could not read to the end. Intact records may be left */
    TROUBLE_READ_ERRORS, /* The disk has read only some blocks. If that lasts, the others count as damaged */
    TROUBLE_MISSING, /* The file or its end is not there */
    TROUBLE_GONE,    /* That has lasted */
    TROUBLE_DAMAGED, /* Only damaged records are left */
};

/* What the search under way does with the keys that point into a segment. */
enum trouble_search {
    TROUBLE_NOT_SEARCHED,
    TROUBLE_SEARCHED,  /* It lists them */
    TROUBLE_CONDEMNED, /* It also turns their pointers into markers, so that the segment can go */
};

/* The lock of the mover's thread guards all of it. */
struct mover_troubles {
    struct mover_trouble {
        uint64_t segment;
        uint64_t retry_ms;
        uint64_t wait_ms; /* Before the last try; 0: there was none */
        enum trouble_try tried;
        struct read_failures failures, absences;
        enum trouble_search wanted, searched; /* By the next search, and by the one under way */
    } segments[MOVER_TROUBLES_MAX];
    size_t n;
};

/* With TROUBLE_UNTRIED, any thread. */
void mover_trouble_note(struct mover *mover, uint64_t segment, enum trouble_try tried);
bool mover_trouble_is_noted(struct mover *mover, uint64_t segment); /* Any thread */
enum trouble_try mover_trouble_tried(struct mover *mover, uint64_t segment);
/* Makes the next try due, and forgets what the last one has found. */
void mover_trouble_doubt(struct mover *mover, uint64_t segment);
void mover_trouble_forget(struct mover *mover, uint64_t segment);
/* Whether it is too early to try the segment again. */
bool mover_trouble_waits(struct mover *mover, uint64_t segment, uint64_t now_ms);
/* A segment to try now; 0: none. */
uint64_t mover_trouble_due(struct mover *mover, uint64_t now_ms);
/* Gives up the damaged records of a segment, or the kept versions of one that is gone and has nothing else.
 * False: the last try has not found TROUBLE_DAMAGED, so the segment may stay. */
bool mover_trouble_condemn(struct mover *mover, uint64_t segment);
/* The search has met a record that keeps the segment. So it gives up no further one for a purge. */
void mover_trouble_spare(struct mover *mover, uint64_t segment);

/* Whether a segment wants a search. With `all`, each kept one does. */
bool mover_troubles_search_begin(struct mover *mover, bool all);
enum trouble_search mover_trouble_searched(struct mover *mover, uint64_t segment);
void mover_troubles_search_end(struct mover *mover);

/* Any thread. */
size_t mover_troubles_count(struct mover *mover);
/* Any thread. The kept segments, in no order. TIERS_BUSY: compaction has yet to try a damaged one. */
int mover_troubles_kept(struct mover *mover, uint64_t ret_segments[MOVER_TROUBLES_MAX],
                        size_t *ret_n);

#endif
