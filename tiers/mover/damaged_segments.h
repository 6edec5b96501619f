/* The table of damaged cold segments. Mover thread only, unless a comment says otherwise.
 *
 * Code that meets damage adds the segment to the table. Compaction then saves its intact records.
 * If live records are left, the segment is *kept*, and a *search* of the index lists their keys for
 * repair (mover/repair.h). The segment is deleted once all these keys are repaired or overwritten.
 * Until then compaction retries it from time to time.
 *
 * A key's current value is marked as lost only for a purge (a request to erase old values from all
 * files), and only if the damage has just been confirmed. That is because a file that is missing or
 * short may come back, and read errors may be temporary.
 */
#ifndef TIERS_MOVER_DAMAGED_SEGMENTS_H
#define TIERS_MOVER_DAMAGED_SEGMENTS_H

#include "base/read_failures.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MOVER_TROUBLES_MAX 1024

struct mover;

/* The result of compaction's last attempt on a segment that it could not delete. */
enum trouble_try {
    TROUBLE_UNTRIED,
    TROUBLE_POSTPONED, /* The attempt failed for a reason outside the segment */
    TROUBLE_UNREAD,    /* The scan did not reach the end, so intact records may be left */
    /* Some blocks gave read errors. If that persists, the state becomes TROUBLE_DAMAGED. */
    TROUBLE_READ_ERRORS,
    TROUBLE_MISSING, /* The file is missing or too short */
    TROUBLE_GONE,    /* The file has stayed missing or too short over several attempts */
    TROUBLE_DAMAGED, /* Only damaged records are left */
};

/* Tells a search what to do with the keys that point into a segment. */
enum trouble_search {
    TROUBLE_NOT_SEARCHED,
    TROUBLE_SEARCHED,  /* List the keys for repair */
    TROUBLE_CONDEMNED, /* Also mark their values as lost, so that the segment can be deleted */
};

/* The table of damaged segments. The mover's mutex guards all fields. */
struct mover_troubles {
    struct mover_trouble {
        uint64_t segment;
        uint64_t retry_ms;
        uint64_t wait_ms; /* Current pause between attempts; 0 before the first attempt */
        enum trouble_try tried;
        struct read_failures failures, absences;
        /* What the next search (`wanted`) and the running search (`searched`) do with the keys that
         * point into this segment. */
        enum trouble_search wanted, searched;
    } segments[MOVER_TROUBLES_MAX];
    size_t n;
};

/* Adds the segment to the table if needed. Unless `tried` is TROUBLE_UNTRIED, also records the
 * result of an attempt and schedules a retry. With TROUBLE_UNTRIED, any thread may call it. */
void mover_trouble_note(struct mover *mover, uint64_t segment, enum trouble_try tried);
/* Whether the segment is in the table. Any thread may call it. */
bool mover_trouble_is_noted(struct mover *mover, uint64_t segment);
enum trouble_try mover_trouble_tried(struct mover *mover, uint64_t segment);
/* Makes compaction retry the segment at once, and discards the diagnosis of the last attempt. */
void mover_trouble_doubt(struct mover *mover, uint64_t segment);
void mover_trouble_forget(struct mover *mover, uint64_t segment);
/* Whether it is too early to try the segment again. */
bool mover_trouble_waits(struct mover *mover, uint64_t segment, uint64_t now_ms);
/* Returns the id of a segment that is due for an attempt, or 0. */
uint64_t mover_trouble_due(struct mover *mover, uint64_t now_ms);
/* Asks the next search to mark the segment's damaged records as lost, so that a purge (which erases
 * all traces of old values) can delete the file. In state TROUBLE_GONE, only replaced versions that
 * still wait to be copied into the key history are marked, and only if the file held no current
 * value. Returns true if the state is TROUBLE_DAMAGED; otherwise the segment may have to stay. */
bool mover_trouble_condemn(struct mover *mover, uint64_t segment);
/* Cancels mover_trouble_condemn for the rest of the running search. Call it when the search meets a
 * record of the segment that must not be marked as lost, since the segment then cannot be deleted
 * anyway. */
void mover_trouble_spare(struct mover *mover, uint64_t segment);

/* Begins a search for the segments that have requested one, or with `all` for every kept segment.
 * Returns false if there is no such segment. */
bool mover_troubles_search_begin(struct mover *mover, bool all);
enum trouble_search mover_trouble_searched(struct mover *mover, uint64_t segment);
void mover_troubles_search_end(struct mover *mover);

/* Returns the number of segments in the table. Any thread may call it. */
size_t mover_troubles_count(struct mover *mover);
/* Lists the ids of the kept segments, in no particular order. Returns TIERS_BUSY if compaction has
 * not yet tried some damaged segment, and otherwise 0. Any thread may call it. */
int mover_troubles_kept(struct mover *mover, uint64_t ret_segments[MOVER_TROUBLES_MAX],
                        size_t *ret_n);

#endif
