/* The table of damaged cold segments, with the schedule on which compaction retries them (see
 * mover/damaged_segments.h).
 *
 * The first retry comes after a minute, and the pause then doubles up to an hour. Retries help with
 * faults such as a loose cable, but not with a dead sector. If the table is full, a new segment
 * replaces the entry with the earliest retry.
 */
#include "mover/private.h"

#define WAIT_MS_MIN 60000
#define WAIT_MS_MAX 3600000

/* Returns the segment's entry, or NULL. The caller holds the mover's mutex. */
static struct mover_trouble *trouble_find(struct mover_troubles *troubles, uint64_t segment)
{
    for (size_t i = 0; i < troubles->n; i++) {
        if (troubles->segments[i].segment == segment) {
            return &troubles->segments[i];
        }
    }
    return NULL;
}

/* Returns a copy of the segment's entry, or all zeros if the segment is not in the table. */
static struct mover_trouble trouble_get(struct mover *mover, uint64_t segment)
{
    thread_lock(&mover->thread);
    const struct mover_trouble *found = trouble_find(&mover->troubles, segment);
    const struct mover_trouble trouble = found != NULL ? *found : (struct mover_trouble){0};
    thread_unlock(&mover->thread);
    return trouble;
}

/* Adds an entry for the segment, and evicts another entry if the table is full. The caller holds
 * the mover's mutex. */
static struct mover_trouble *trouble_add(struct mover_troubles *troubles, uint64_t segment)
{
    struct mover_trouble *place = &troubles->segments[0];
    if (troubles->n < MOVER_TROUBLES_MAX) {
        place = &troubles->segments[troubles->n++];
    } else {
        for (size_t i = 1; i < MOVER_TROUBLES_MAX; i++) {
            if (troubles->segments[i].retry_ms < place->retry_ms) {
                place = &troubles->segments[i];
            }
        }
    }
    *place = (struct mover_trouble){.segment = segment};
    return place;
}

static bool is_kept(const struct mover_trouble *trouble)
{
    return trouble->tried >= TROUBLE_UNREAD;
}

/* Requests a search of the index for the keys that point into the segment, if compaction has left
 * unreadable records there. The caller holds the mover's mutex. */
static void search_want(struct mover_trouble *trouble, enum trouble_search search)
{
    if (is_kept(trouble) && search > trouble->wanted) {
        trouble->wanted = search;
    }
}

void mover_trouble_note(struct mover *mover, uint64_t segment, enum trouble_try tried)
{
    const uint64_t now_ms = engine_now_ms(mover->tiers);
    thread_lock(&mover->thread);
    struct mover_trouble *trouble = trouble_find(&mover->troubles, segment);
    if (trouble == NULL) {
        trouble = trouble_add(&mover->troubles, segment);
    }
    if (tried != TROUBLE_UNTRIED) {
        const uint64_t wait_ms = trouble->wait_ms == 0 ? WAIT_MS_MIN : 2 * trouble->wait_ms;
        trouble->wait_ms = wait_ms < WAIT_MS_MAX ? wait_ms : WAIT_MS_MAX;
        trouble->retry_ms = now_ms + trouble->wait_ms;
        const bool lasts =
            read_failures_note(&trouble->failures, tried == TROUBLE_READ_ERRORS, now_ms);
        const bool is_gone =
            read_failures_note(&trouble->absences, tried == TROUBLE_MISSING, now_ms);
        trouble->tried = lasts ? TROUBLE_DAMAGED : is_gone ? TROUBLE_GONE : tried;
        search_want(trouble, TROUBLE_SEARCHED);
    }
    thread_unlock(&mover->thread);
}

bool mover_trouble_is_noted(struct mover *mover, uint64_t segment)
{
    return trouble_get(mover, segment).segment != 0;
}

enum trouble_try mover_trouble_tried(struct mover *mover, uint64_t segment)
{
    return trouble_get(mover, segment).tried;
}

void mover_trouble_doubt(struct mover *mover, uint64_t segment)
{
    thread_lock(&mover->thread);
    struct mover_trouble *trouble = trouble_find(&mover->troubles, segment);
    if (trouble != NULL) {
        trouble->retry_ms = trouble->wait_ms = 0;
        trouble->tried = is_kept(trouble) ? TROUBLE_UNREAD : trouble->tried;
    }
    thread_unlock(&mover->thread);
}

void mover_trouble_forget(struct mover *mover, uint64_t segment)
{
    struct mover_troubles *troubles = &mover->troubles;
    thread_lock(&mover->thread);
    struct mover_trouble *trouble = trouble_find(troubles, segment);
    if (trouble != NULL) {
        *trouble = troubles->segments[--troubles->n];
    }
    thread_unlock(&mover->thread);
}

bool mover_trouble_waits(struct mover *mover, uint64_t segment, uint64_t now_ms)
{
    return now_ms < trouble_get(mover, segment).retry_ms;
}

uint64_t mover_trouble_due(struct mover *mover, uint64_t now_ms)
{
    const struct mover_troubles *troubles = &mover->troubles;
    uint64_t segment = 0;
    thread_lock(&mover->thread);
    for (size_t i = 0; i < troubles->n && segment == 0; i++) {
        segment = now_ms >= troubles->segments[i].retry_ms ? troubles->segments[i].segment : 0;
    }
    thread_unlock(&mover->thread);
    return segment;
}

bool mover_trouble_condemn(struct mover *mover, uint64_t segment)
{
    thread_lock(&mover->thread);
    struct mover_trouble *trouble = trouble_find(&mover->troubles, segment);
    const bool is_damaged = trouble != NULL && trouble->tried == TROUBLE_DAMAGED;
    const bool is_gone = trouble != NULL && trouble->tried == TROUBLE_GONE;
    if ((is_damaged || is_gone) && trouble->searched != TROUBLE_CONDEMNED) {
        search_want(trouble, TROUBLE_CONDEMNED);
    }
    thread_unlock(&mover->thread);
    return is_damaged;
}

void mover_trouble_spare(struct mover *mover, uint64_t segment)
{
    thread_lock(&mover->thread);
    struct mover_trouble *trouble = trouble_find(&mover->troubles, segment);
    if (trouble != NULL) {
        trouble->searched = TROUBLE_SEARCHED;
    }
    thread_unlock(&mover->thread);
}

bool mover_troubles_search_begin(struct mover *mover, bool all)
{
    bool any = false;
    thread_lock(&mover->thread);
    for (size_t i = 0; i < mover->troubles.n; i++) {
        struct mover_trouble *trouble = &mover->troubles.segments[i];
        search_want(trouble, all ? TROUBLE_SEARCHED : TROUBLE_NOT_SEARCHED);
        trouble->searched = trouble->wanted;
        trouble->wanted = TROUBLE_NOT_SEARCHED;
        any |= trouble->searched != TROUBLE_NOT_SEARCHED;
    }
    thread_unlock(&mover->thread);
    return any;
}

enum trouble_search mover_trouble_searched(struct mover *mover, uint64_t segment)
{
    return trouble_get(mover, segment).searched;
}

void mover_troubles_search_end(struct mover *mover)
{
    thread_lock(&mover->thread);
    for (size_t i = 0; i < mover->troubles.n; i++) {
        mover->troubles.segments[i].searched = TROUBLE_NOT_SEARCHED;
    }
    thread_unlock(&mover->thread);
    mover_compact_soon(mover);
}

size_t mover_troubles_count(struct mover *mover)
{
    thread_lock(&mover->thread);
    const size_t n = mover->troubles.n;
    thread_unlock(&mover->thread);
    return n;
}

int mover_troubles_kept(struct mover *mover, uint64_t ret_segments[MOVER_TROUBLES_MAX],
                        size_t *ret_n)
{
    size_t n = 0;
    int error = 0;
    thread_lock(&mover->thread);
    for (size_t i = 0; i < mover->troubles.n; i++) {
        const struct mover_trouble *trouble = &mover->troubles.segments[i];
        error = trouble->tried == TROUBLE_UNTRIED ? TIERS_BUSY : error;
        if (is_kept(trouble)) {
            ret_segments[n++] = trouble->segment;
        }
    }
    thread_unlock(&mover->thread);
    *ret_n = n;
    return error;
}
