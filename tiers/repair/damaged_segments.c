/* The table of damaged cold segments, with the schedule on which compaction retries them (see
 * repair/damaged_segments.h).
 *
 * The first retry comes after a minute, and the pause then doubles up to an hour. Retries help with
 * faults such as a loose cable, but not with a dead sector. If the table is full, a new segment
 * replaces the entry with the earliest retry.
 */
#include "mover/private.h"

#define WAIT_MS_MIN 60000
#define WAIT_MS_MAX 3600000

/* Returns the segment's entry, or NULL. The caller holds the mover's mutex. */
static struct damaged_segment *damaged_find(struct damaged_segments *damaged_segments,
                                            uint64_t segment)
{
    for (size_t i = 0; i < damaged_segments->n; i++) {
        if (damaged_segments->segments[i].segment == segment) {
            return &damaged_segments->segments[i];
        }
    }
    return NULL;
}

/* Returns a copy of the segment's entry, or all zeros if the segment is not in the table. */
static struct damaged_segment damaged_get(struct mover *mover, uint64_t segment)
{
    thread_lock(&mover->thread);
    const struct damaged_segment *found = damaged_find(&mover->damaged_segments, segment);
    const struct damaged_segment damaged = found != NULL ? *found : (struct damaged_segment){0};
    thread_unlock(&mover->thread);
    return damaged;
}

/* Adds an entry for the segment, and evicts another entry if the table is full. The caller holds
 * the mover's mutex. */
static struct damaged_segment *damaged_add(struct damaged_segments *damaged_segments,
                                           uint64_t segment)
{
    struct damaged_segment *place = &damaged_segments->segments[0];
    if (damaged_segments->n < DAMAGED_SEGMENTS_MAX) {
        place = &damaged_segments->segments[damaged_segments->n++];
    } else {
        for (size_t i = 1; i < DAMAGED_SEGMENTS_MAX; i++) {
            if (damaged_segments->segments[i].retry_ms < place->retry_ms) {
                place = &damaged_segments->segments[i];
            }
        }
    }
    *place = (struct damaged_segment){.segment = segment};
    return place;
}

static bool is_kept(const struct damaged_segment *damaged)
{
    return damaged->tried >= DAMAGED_SEGMENT_UNREAD;
}

/* Requests a search of the index for the keys that point into the segment, if compaction has left
 * unreadable records there. The caller holds the mover's mutex. */
static void search_want(struct damaged_segment *damaged, enum damaged_segment_search search)
{
    if (is_kept(damaged) && search > damaged->wanted) {
        damaged->wanted = search;
    }
}

void damaged_segment_note(struct mover *mover, uint64_t segment, enum damaged_segment_try tried)
{
    const uint64_t now_ms = engine_now_ms(mover->tiers);
    thread_lock(&mover->thread);
    struct damaged_segment *damaged = damaged_find(&mover->damaged_segments, segment);
    if (damaged == NULL) {
        damaged = damaged_add(&mover->damaged_segments, segment);
    }
    if (tried != DAMAGED_SEGMENT_UNTRIED) {
        const uint64_t wait_ms = damaged->wait_ms == 0 ? WAIT_MS_MIN : 2 * damaged->wait_ms;
        damaged->wait_ms = wait_ms < WAIT_MS_MAX ? wait_ms : WAIT_MS_MAX;
        damaged->retry_ms = now_ms + damaged->wait_ms;
        const bool lasts =
            read_failures_note(&damaged->failures, tried == DAMAGED_SEGMENT_READ_ERRORS, now_ms);
        const bool is_gone =
            read_failures_note(&damaged->absences, tried == DAMAGED_SEGMENT_MISSING, now_ms);
        damaged->tried = lasts ? DAMAGED_SEGMENT_DAMAGED : is_gone ? DAMAGED_SEGMENT_GONE : tried;
        search_want(damaged, DAMAGED_SEGMENT_SEARCHED);
    }
    thread_unlock(&mover->thread);
}

bool damaged_segment_is_noted(struct mover *mover, uint64_t segment)
{
    return damaged_get(mover, segment).segment != 0;
}

enum damaged_segment_try damaged_segment_tried(struct mover *mover, uint64_t segment)
{
    return damaged_get(mover, segment).tried;
}

void damaged_segment_doubt(struct mover *mover, uint64_t segment)
{
    thread_lock(&mover->thread);
    struct damaged_segment *damaged = damaged_find(&mover->damaged_segments, segment);
    if (damaged != NULL) {
        damaged->retry_ms = damaged->wait_ms = 0;
        damaged->tried = is_kept(damaged) ? DAMAGED_SEGMENT_UNREAD : damaged->tried;
    }
    thread_unlock(&mover->thread);
}

void damaged_segment_forget(struct mover *mover, uint64_t segment)
{
    struct damaged_segments *damaged_segments = &mover->damaged_segments;
    thread_lock(&mover->thread);
    struct damaged_segment *damaged = damaged_find(damaged_segments, segment);
    if (damaged != NULL) {
        *damaged = damaged_segments->segments[--damaged_segments->n];
    }
    thread_unlock(&mover->thread);
}

bool damaged_segment_waits(struct mover *mover, uint64_t segment, uint64_t now_ms)
{
    return now_ms < damaged_get(mover, segment).retry_ms;
}

uint64_t damaged_segment_due(struct mover *mover, uint64_t now_ms)
{
    const struct damaged_segments *damaged_segments = &mover->damaged_segments;
    uint64_t segment = 0;
    thread_lock(&mover->thread);
    for (size_t i = 0; i < damaged_segments->n && segment == 0; i++) {
        segment = now_ms >= damaged_segments->segments[i].retry_ms
                      ? damaged_segments->segments[i].segment
                      : 0;
    }
    thread_unlock(&mover->thread);
    return segment;
}

bool damaged_segment_condemn(struct mover *mover, uint64_t segment)
{
    thread_lock(&mover->thread);
    struct damaged_segment *damaged = damaged_find(&mover->damaged_segments, segment);
    const bool is_damaged = damaged != NULL && damaged->tried == DAMAGED_SEGMENT_DAMAGED;
    const bool is_gone = damaged != NULL && damaged->tried == DAMAGED_SEGMENT_GONE;
    if ((is_damaged || is_gone) && damaged->searched != DAMAGED_SEGMENT_CONDEMNED) {
        search_want(damaged, DAMAGED_SEGMENT_CONDEMNED);
    }
    thread_unlock(&mover->thread);
    return is_damaged;
}

void damaged_segment_spare(struct mover *mover, uint64_t segment)
{
    thread_lock(&mover->thread);
    struct damaged_segment *damaged = damaged_find(&mover->damaged_segments, segment);
    if (damaged != NULL) {
        damaged->searched = DAMAGED_SEGMENT_SEARCHED;
    }
    thread_unlock(&mover->thread);
}

bool damaged_segments_search_begin(struct mover *mover, bool all)
{
    bool any = false;
    thread_lock(&mover->thread);
    for (size_t i = 0; i < mover->damaged_segments.n; i++) {
        struct damaged_segment *damaged = &mover->damaged_segments.segments[i];
        search_want(damaged, all ? DAMAGED_SEGMENT_SEARCHED : DAMAGED_SEGMENT_NOT_SEARCHED);
        damaged->searched = damaged->wanted;
        damaged->wanted = DAMAGED_SEGMENT_NOT_SEARCHED;
        any |= damaged->searched != DAMAGED_SEGMENT_NOT_SEARCHED;
    }
    thread_unlock(&mover->thread);
    return any;
}

enum damaged_segment_search damaged_segment_searched(struct mover *mover, uint64_t segment)
{
    return damaged_get(mover, segment).searched;
}

void damaged_segments_search_end(struct mover *mover)
{
    thread_lock(&mover->thread);
    for (size_t i = 0; i < mover->damaged_segments.n; i++) {
        mover->damaged_segments.segments[i].searched = DAMAGED_SEGMENT_NOT_SEARCHED;
    }
    thread_unlock(&mover->thread);
    mover_compact_soon(mover);
}

size_t damaged_segments_count(struct mover *mover)
{
    thread_lock(&mover->thread);
    const size_t n = mover->damaged_segments.n;
    thread_unlock(&mover->thread);
    return n;
}

int damaged_segments_kept(struct mover *mover, uint64_t ret_segments[DAMAGED_SEGMENTS_MAX],
                          size_t *ret_n)
{
    size_t n = 0;
    int error = 0;
    thread_lock(&mover->thread);
    for (size_t i = 0; i < mover->damaged_segments.n; i++) {
        const struct damaged_segment *damaged = &mover->damaged_segments.segments[i];
        error = damaged->tried == DAMAGED_SEGMENT_UNTRIED ? TIERS_BUSY : error;
        if (is_kept(damaged)) {
            ret_segments[n++] = damaged->segment;
        }
    }
    thread_unlock(&mover->thread);
    *ret_n = n;
    return error;
}
