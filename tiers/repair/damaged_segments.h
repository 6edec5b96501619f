/* The table of damaged cold segments. Mover thread only, unless a comment says otherwise.
 *
 * Code that meets damage adds the segment to the table. Compaction then saves its intact records.
 * If live records are left, the segment is *kept*, and a *search* of the index lists their keys for
 * repair (repair/mover_repair.h). The segment is deleted once all these keys are repaired or overwritten.
 * Until then compaction retries it from time to time.
 *
 * A key's current value is marked as lost only for a purge (a request to erase old values from all
 * files), and only if the damage has just been confirmed. That is because a file that is missing or
 * short may come back, and read errors may be temporary.
 */
#ifndef TIERS_REPAIR_DAMAGED_SEGMENTS_H
#define TIERS_REPAIR_DAMAGED_SEGMENTS_H

#include "base/read_failures.h"

#include <stddef.h>
#include <stdint.h>

#define DAMAGED_SEGMENTS_MAX 1024

struct mover;

/* The result of compaction's last attempt on a segment that it could not delete. */
enum damaged_segment_try {
    DAMAGED_SEGMENT_UNTRIED,
    DAMAGED_SEGMENT_POSTPONED, /* The attempt failed for a reason outside the segment */
    DAMAGED_SEGMENT_UNREAD,    /* The scan did not reach the end, so intact records may be left */
    /* Some blocks gave read errors. If that persists, the state becomes DAMAGED_SEGMENT_DAMAGED. */
    DAMAGED_SEGMENT_READ_ERRORS,
    DAMAGED_SEGMENT_MISSING, /* The file is missing or too short */
    DAMAGED_SEGMENT_GONE,    /* The file has stayed missing or too short over several attempts */
    DAMAGED_SEGMENT_DAMAGED, /* Only damaged records are left */
};

/* Tells a search what to do with the keys that point into a segment. */
enum damaged_segment_search {
    DAMAGED_SEGMENT_NOT_SEARCHED,
    DAMAGED_SEGMENT_SEARCHED, /* List the keys for repair */
    /* Also mark their values as lost, so that the segment can be deleted */
    DAMAGED_SEGMENT_CONDEMNED,
};

/* The table of damaged segments. The mover's mutex guards all fields. */
struct damaged_segments {
    struct damaged_segment {
        uint64_t segment;
        uint64_t retry_ms;
        uint64_t wait_ms; /* Current pause between attempts; 0 before the first attempt */
        enum damaged_segment_try tried;
        struct read_failures failures, absences;
        /* What the next search (`wanted`) and the running search (`searched`) do with the keys that
         * point into this segment. */
        enum damaged_segment_search wanted, searched;
    } segments[DAMAGED_SEGMENTS_MAX];
    size_t n;
};

/* Adds the segment to the table if needed. Unless `tried` is DAMAGED_SEGMENT_UNTRIED, also records
 * the result of an attempt and schedules a retry. With DAMAGED_SEGMENT_UNTRIED, any thread may call
 * it. */
void damaged_segment_note(struct mover *mover, uint64_t segment, enum damaged_segment_try tried);
/* Whether the segment is in the table. Any thread may call it. */
bool damaged_segment_is_noted(struct mover *mover, uint64_t segment);
enum damaged_segment_try damaged_segment_tried(struct mover *mover, uint64_t segment);
/* Makes compaction retry the segment at once, and discards the diagnosis of the last attempt. */
void damaged_segment_doubt(struct mover *mover, uint64_t segment);
void damaged_segment_forget(struct mover *mover, uint64_t segment);
/* Whether it is too early to try the segment again. */
bool damaged_segment_waits(struct mover *mover, uint64_t segment, uint64_t now_ms);
/* Returns the id of a segment that is due for an attempt, or 0. */
uint64_t damaged_segment_due(struct mover *mover, uint64_t now_ms);
/* Asks the next search to mark the segment's damaged records as lost, so that a purge (which erases
 * all traces of old values) can delete the file. In state DAMAGED_SEGMENT_GONE, only replaced
 * versions that still wait to be copied into the key history are marked, and only if the file held
 * no current value. Returns true if the state is DAMAGED_SEGMENT_DAMAGED; otherwise the segment may
 * have to stay. */
bool damaged_segment_condemn(struct mover *mover, uint64_t segment);
/* Cancels damaged_segment_condemn for the rest of the running search. Call it when the search meets
 * a record of the segment that must not be marked as lost, since the segment then cannot be deleted
 * anyway. */
void damaged_segment_spare(struct mover *mover, uint64_t segment);

/* Begins a search for the segments that have requested one, or with `all` for every kept segment.
 * Returns false if there is no such segment. */
bool damaged_segments_search_begin(struct mover *mover, bool all);
enum damaged_segment_search damaged_segment_searched(struct mover *mover, uint64_t segment);
void damaged_segments_search_end(struct mover *mover);

/* Returns the number of segments in the table. Any thread may call it. */
size_t damaged_segments_count(struct mover *mover);
/* Lists the ids of the kept segments, in no particular order. Returns TIERS_BUSY if compaction has
 * not yet tried some damaged segment, and otherwise 0. Any thread may call it. */
[[nodiscard]] int damaged_segments_kept(struct mover *mover,
                                        uint64_t ret_segments[DAMAGED_SEGMENTS_MAX], size_t *ret_n);

#endif
