/* Answers a query for the changes of a key range (changes.h), on the history's thread. The history
 * consists of periods (period.h), each with the log entries for a gapless range of revisions.
 *
 * 1. List the periods that cover all revisions from the query's `after` up to the present.
 * 2. Copy their changes in revision order, until the answer is full.
 * 3. If requested, add to each change the version that it has replaced.
 *
 * The answer ends early before an erased version, a missing previous version, or damage. Damage is
 * an error only if no change precedes it.
 *
 * The search may pause after each volume, and goes on by revision. If the history has lost what the
 * search needs meanwhile, it begins again, and then makes no pause.
 */
#include "base/damage_site.h"
#include "base/key.h"
#include "base/number.h"
#include "history/history.h"
#include "history/query/page.h"
#include "history/query/previous.h"
#include "history/step.h"
#include "history/versions/delete_summary.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct history_search {
    struct period *period;
    struct history_changes *changes;
    size_t capacity, bytes;
    uint64_t revision; /* The last revision that the answer may include */
    uint64_t last;     /* The revision of the last change found */
    /* is_over: the answer takes no more changes. is_erased: the reason is that the value of a
     * change at revision `last` was erased from the history. */
    bool is_over, is_erased;
    uint64_t searched; /* The answer has all changes up to this revision */
    bool has_changes;  /* Step 2 is done */
    struct previous previous;
    struct page *page; /* For an answer in key order, which replaces steps 2 and 3 */
};

/* Appends a change to the answer. Returns 1 if the answer must end before it. */
static int change_add(void *context, const struct volume_series_change *found)
{
    struct history_search *search = context;
    struct history_changes *changes = search->changes;
    struct volume_series_change blank;
    search->is_over = true;
    if (found->revision > search->revision) {
        return 1;
    }
    if (search->bytes >= changes->bytes_max && found->revision != search->last) {
        changes->upto = search->last;
        return 1;
    }
    search->last = found->revision;
    if (period_is_erased(search->period, found)) {
        if (!changes->with_erased) {
            search->is_erased = true;
            return 1;
        }
        blank = *found;
        blank.entry.op.value_len = 0;
        found = &blank;
    }
    search->is_over = false;
    search->bytes += sizeof(struct history_change) + found->key_len + found->entry.op.value_len;
    if (!history_changes_may_hold(changes, search->bytes)) {
        return 0;
    }
    return history_changes_add(changes, &search->capacity, found);
}

/* Orders changes by revision, then by operation, then by key. */
static int changes_compare(const void *a, const void *b)
{
    const struct history_change *x = a, *y = b;
    if (x->revision != y->revision) {
        return x->revision < y->revision ? -1 : 1;
    }
    if (x->number != y->number) {
        return x->number < y->number ? -1 : 1;
    }
    return key_compare(x->key, x->key_len, y->key, y->key_len);
}

/* ---- Searching across periods ---- */

/* Returns the newest period that has the changes following `after`, or NULL if a gap lies between
 * them and the present. Sets *ret_begin to the revision after which there is no gap. */
static struct period *period_after(struct period *present, uint64_t after, uint64_t *ret_begin)
{
    struct period *found = NULL;
    *ret_begin = volume_series_begin(&present->journal);
    for (struct period *period = present; period != NULL && period_reach(period) >= *ret_begin;
         period = period->older) {
        const uint64_t begin = volume_series_begin(&period->journal);
        if (found == NULL && begin <= after && (period == present || after <= period_end(period))) {
            found = period;
        }
        *ret_begin = begin < *ret_begin ? begin : *ret_begin;
    }
    return found;
}

/* If a restore from a backup has skipped `revision`, returns the first revision after the skipped
 * ones. Otherwise returns 0. */
static uint64_t resumed_at(const struct period *period, uint64_t revision)
{
    while (period != NULL && (revision <= period_end(period) || revision >= period->resumes)) {
        period = period->older;
    }
    return period != NULL ? period->resumes + 1 : 0;
}

/* Lists the periods that have the changes after `after`, the oldest first. Returns their number, or
 * 0 if they do not reach the present. */
static size_t stretches_list(struct period *present, struct period *period, uint64_t after,
                             struct page_stretch ret_stretches[PERIODS_CLOSED_MAX + 1])
{
    uint64_t unused;
    for (size_t n = 0; n <= PERIODS_CLOSED_MAX && period != NULL;) {
        ret_stretches[n++] = (struct page_stretch){period, after};
        if (period == present) {
            return n;
        }
        after = period_reach(period);
        period = period_after(present, after, &unused);
    }
    return 0;
}

/* Copies the changes of one period, volume by volume. */
static int stretch_search(struct history_search *search, const struct page_stretch *stretch,
                          uint64_t until_ms)
{
    const struct history_changes *changes = search->changes;
    const struct history_span span = {changes->from, changes->to, changes->from_len,
                                      changes->to_len};
    const struct history_span *parts = changes->parts != NULL ? changes->parts : &span;
    const size_t n_parts = changes->parts != NULL ? changes->n_parts : 1;
    struct volume_series *journal = &stretch->period->journal;
    for (size_t i = volume_series_find(journal, stretch->after + 1); i <= journal->n_volumes; i++) {
        const int result = volume_series_changes_in(journal, i, parts, n_parts, stretch->after,
                                                    change_add, search);
        if (result != 0) {
            return result < 0 ? result : 0;
        }
        if (i < journal->n_volumes && step_is_over(until_ms)) {
            search->searched = journal->volumes[i].last_revision;
            return STEP_PAUSED;
        }
    }
    return 0;
}

/* Lists the periods that have the changes after `after`. Returns -ESTALE if they are gone. */
static int stretches_find(struct period *present, uint64_t after,
                          struct page_stretch ret_stretches[PERIODS_CLOSED_MAX + 1], size_t *ret_n)
{
    uint64_t unused;
    struct period *first = period_after(present, after, &unused);
    if (first == NULL) {
        return -ESTALE;
    }
    *ret_n = stretches_list(present, first, after, ret_stretches);
    return *ret_n > 0 ? 0 : DAMAGE_FOUND(-EBADMSG);
}

/* Runs steps 1 and 2 of this file's head. */
static int changes_copy(struct history_search *search, uint64_t until_ms)
{
    struct history_changes *changes = search->changes;
    struct page_stretch stretches[PERIODS_CLOSED_MAX + 1];
    size_t n = 0;
    int result = stretches_find(search->period, search->searched, stretches, &n);
    for (size_t i = 0; i < n && result == 0 && !search->is_over; i++) {
        result = stretch_search(search, &stretches[i], until_ms);
    }
    if (volume_is_damage(result) && changes->n > 0) {
        /* The damage lies in a later entry, so return the changes before it. */
        changes->upto = search->last;
        result = 0;
    }
    if (result != 0) {
        return result;
    }
    if (search->is_erased) {
        const uint64_t erased = number_max(period_erased(search->period), search->last);
        history_changes_end_before(changes, search->last, erased + 1);
        changes->lacked_bytes = changes->n > 0 ? changes->lacked_bytes : 0;
    }
    if (changes->n > 1) {
        qsort(changes->changes, changes->n, sizeof(*changes->changes), changes_compare);
    }
    search->has_changes = true;
    search->previous.held_bytes = search->bytes;
    return 0;
}

/* Whether step 3 of this file's head is wanted. Once it has begun, it also sizes an answer that is
 * too large. */
static bool wants_previous(const struct history_search *search)
{
    return search->changes->with_previous &&
           (search->changes->lacked_bytes == 0 || search->previous.wanted != NULL);
}

/* Does one step of a search that has begun. Returns -ESTALE if it must begin again. */
static int search_continue(struct history_search *search, uint64_t until_ms)
{
    struct history_changes *changes = search->changes;
    uint64_t unused;
    if (period_after(search->period, changes->after, &unused) == NULL) {
        return -ESTALE;
    }
    if (search->page != NULL) {
        return page_step(search->page, until_ms);
    }
    int result = 0;
    if (!search->has_changes) {
        result = changes_copy(search, until_ms);
    }
    if (result == 0 && wants_previous(search)) {
        result = previous_find(&search->previous, search->period, changes, until_ms);
    }
    if (result <= 0 && result != -ESTALE && changes->lacked_bytes != 0) {
        history_changes_free(changes);
    }
    return result;
}

/* Answers the query at once if it needs no search of the journals. Otherwise sets *ret_search, even
 * after a failure. */
static int search_begin(struct period *period, struct history_changes *changes, uint64_t revision,
                        struct history_search **ret_search)
{
    if (changes->kind == HISTORY_DELETES && resumed_at(period, changes->after) == 0) {
        return delete_summary_find(period, changes, revision);
    }
    uint64_t begin;
    changes->upto = changes->after;
    if (period_after(period, changes->after, &begin) == NULL) {
        changes->oldest = number_max(resumed_at(period, changes->after), period_oldest(period));
        return 0;
    }
    changes->oldest = begin + 1;
    struct page_stretch stretches[PERIODS_CLOSED_MAX + 1];
    size_t n;
    const int error = stretches_find(period, changes->after, stretches, &n);
    if (error != 0) {
        return error;
    }
    struct history_search *search = *ret_search = malloc(sizeof(*search));
    if (search == NULL) {
        return -ENOMEM;
    }
    changes->upto = revision;
    *search = (struct history_search){
        .period = period, .changes = changes, .revision = revision, .searched = changes->after};
    if (history_changes_are_paged(changes)) {
        return page_begin(stretches, n, changes, revision, &search->page);
    }
    return 0;
}

/* Like history_changes_step, but returns -ESTALE instead of beginning again. */
static int search_step(struct period *period, struct history_changes *changes, uint64_t revision,
                       struct history_search **search, uint64_t until_ms)
{
    int result = 0;
    if (*search == NULL) {
        result = search_begin(period, changes, revision, search);
    }
    if (result == 0 && *search != NULL) {
        result = search_continue(*search, until_ms);
    }
    if (result != STEP_PAUSED) {
        history_changes_abandon(*search);
        *search = NULL;
    }
    return result;
}

int history_changes_find(struct period *period, struct history_changes *changes, uint64_t revision)
{
    struct history_search *search = NULL;
    return search_step(period, changes, revision, &search, STEP_UNLIMITED);
}

int history_changes_step(struct period *period, struct history_changes *changes, uint64_t revision,
                         struct history_search **search, uint64_t until_ms)
{
    const bool has_paused = *search != NULL;
    const int result = search_step(period, changes, revision, search, until_ms);
    if (result != -ESTALE || !has_paused) {
        return result;
    }
    history_changes_free(changes);
    changes->lacked_bytes = 0;
    changes->is_by_key = changes->is_cut = false;
    return history_changes_find(period, changes, revision);
}

void history_changes_abandon(struct history_search *search)
{
    if (search != NULL) {
        page_close(search->page);
        previous_close(&search->previous);
        free(search);
    }
}
