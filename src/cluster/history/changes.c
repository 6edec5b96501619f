/* Answers a query for the changes of a key range (changes.h), on the history's thread. The history
 * consists of periods (period.h), each with the log entries for a gapless range of revisions.
 *
 * 1. List the periods that cover all revisions from the query's `after` up to the present.
 * 2. Copy their changes in revision order, until the answer is full.
 * 3. If requested, add to each change the version that it has replaced.
 *
 * The answer ends early before an erased version, a missing previous version, or damage. Damage is
 * an error only if no change precedes it.
 */
#include "base/array.h"
#include "base/damage_site.h"
#include "base/key.h"
#include "cluster/history/delete_summary.h"
#include "cluster/history/history.h"
#include "cluster/history/page.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Limit on the total size of the previous versions (those that the changes have replaced) in one
 * answer. Versions beyond the limit are treated as missing. */
#define PREVIOUS_BYTES_MAX (64u << 20)
/* If a revision has at most this many changes, the versions that they replaced are read in the
 * order of the changes, without sorting them by revision first. */
#define UNSORTED_MAX 8

struct search {
    struct period *period;
    struct history_changes *changes;
    size_t capacity, bytes;
    uint64_t revision; /* The last revision that the answer may include */
    uint64_t last;     /* The revision of the last change found */
    /* is_over: the answer takes no more changes. is_erased: the reason is that the value of a
     * change at revision `last` was erased from the history. */
    bool is_over, is_erased;
};

static size_t bytes_of(const struct history_change *change)
{
    return sizeof(*change) + change->key_len + change->value_len;
}

/* Whether the answer may grow to `bytes`. If not, records that size in `lacked_bytes`: the search
 * then goes on only to learn how much memory the answer needs. */
static bool may_hold(struct history_changes *changes, size_t bytes)
{
    if (changes->held_bytes_max != 0 && bytes > changes->held_bytes_max) {
        changes->lacked_bytes = bytes;
    }
    return changes->lacked_bytes == 0;
}

/* Appends a change to the answer. Returns 1 if the answer must end before it. */
static int change_add(void *context, const struct stored_change *found)
{
    struct search *search = context;
    struct history_changes *changes = search->changes;
    struct stored_change blank;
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
    if (!may_hold(changes, search->bytes)) {
        return 0;
    }
    if (!array_reserve(&changes->changes, &search->capacity, changes->n + 1)) {
        return -ENOMEM;
    }
    int error = history_change_copy(found, &changes->changes[changes->n]);
    changes->n += error == 0;
    return error;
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

/* ---- Finding the version that each change has replaced ---- */

/* Copies the first version visited, which is the newest, unless it is a delete. Ends the search. */
static int previous_take(void *context, const struct stored_change *found)
{
    struct history_change **ret_previous = context;
    if (found->entry.op.type == COMMAND_OP_DELETE) {
        return 1;
    }
    struct history_change *previous = malloc(sizeof(*previous));
    if (previous == NULL || history_change_copy(found, previous) != 0) {
        free(previous);
        return -ENOMEM;
    }
    *ret_previous = previous;
    return 1;
}

static bool has_surely_replaced(const struct history_change *change)
{
    return change->existed && (change->deleted || change->created != 0);
}

/* Drops the changes from `revision` on. If none is left, the answer says that the history begins at
 * `oldest`. */
static void changes_end_before(struct history_changes *changes, uint64_t revision, uint64_t oldest)
{
    size_t n = changes->n;
    while (n > 0 && changes->changes[n - 1].revision >= revision) {
        n--;
    }
    changes->upto = n > 0 ? changes->changes[n - 1].revision : changes->after;
    changes->oldest = n > 0 ? changes->oldest : oldest;
    history_changes_cut(changes, n);
}

/* A change whose previous version must be looked up. */
struct wanted {
    uint64_t revision; /* The revision of the previous version; 0: not known */
    struct history_change *change;
};

static int wanted_compare(const void *a, const void *b)
{
    const struct wanted *x = a, *y = b;
    return x->revision != y->revision ? (x->revision < y->revision ? -1 : 1)
                                      : (x->change > y->change) - (x->change < y->change);
}

/* Lists those of the n changes that may have a previous version. A long list is sorted by the
 * revisions of these versions, so that each entry is read once. */
static size_t wanted_list(struct period *period, struct history_change *changes, size_t n,
                          struct wanted *ret_wanted)
{
    size_t n_wanted = 0;
    for (struct history_change *change = changes; change < changes + n; change++) {
        if (change->existed && change->created != change->revision) {
            uint64_t revision = 0;
            if (n > UNSORTED_MAX) {
                revision = volume_series_revision_before(&period->journal, change->key,
                                                         change->key_len, change->revision);
            }
            ret_wanted[n_wanted++] = (struct wanted){revision, change};
        }
    }
    qsort(ret_wanted, n_wanted, sizeof(*ret_wanted), wanted_compare);
    return n_wanted;
}

/* Reads the previous versions for the changes of one revision, and adds their sizes to *bytes.
 * Returns 1 if a version is missing. */
static int wanted_find(struct period *period, struct history_changes *changes,
                       const struct wanted *wanted, size_t n, size_t held_bytes, size_t *bytes)
{
    for (size_t i = 0; i < n; i++) {
        struct history_change *change = wanted[i].change;
        if (*bytes >= PREVIOUS_BYTES_MAX) {
            return 1;
        }
        const int error = period_versions(period, change->key, change->key_len, change->revision,
                                          false, previous_take, &change->previous);
        if (error != 0) {
            return error;
        }
        if (change->previous == NULL && has_surely_replaced(change)) {
            return 1;
        }
        *bytes += change->previous != NULL ? bytes_of(change->previous) : 0;
        if (!may_hold(changes, held_bytes + *bytes)) {
            history_previous_drop(change);
        }
    }
    return 0;
}

/* Adds the previous versions, revision by revision. Ends the answer before a revision for which a
 * previous version is missing, or when the previous versions have reached `bytes_max`. */
static int previous_find(struct period *period, struct history_changes *changes, size_t held_bytes)
{
    struct wanted *wanted = malloc((changes->n + 1) * sizeof(*wanted));
    size_t bytes = 0;
    int error = wanted != NULL ? 0 : -ENOMEM;
    for (size_t first = 0, end = 0; first < changes->n && error == 0; first = end) {
        struct history_change *all = changes->changes;
        while (end < changes->n && all[end].revision == all[first].revision) {
            end++;
        }
        if (first > 0 && bytes >= changes->bytes_max) {
            error = 1;
        } else {
            error = wanted_find(period, changes, wanted,
                                wanted_list(period, all + first, end - first, wanted), held_bytes,
                                &bytes);
        }
        if (error > 0) {
            changes_end_before(changes, all[first].revision, all[first].revision + 1);
        }
    }
    free(wanted);
    changes->lacked_bytes = changes->n > 0 ? changes->lacked_bytes : 0;
    return error < 0 ? error : 0;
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
                             struct page_stretch ret_stretches[CLOSED_PERIODS_MAX + 1])
{
    uint64_t unused;
    for (size_t n = 0; n <= CLOSED_PERIODS_MAX && period != NULL;) {
        ret_stretches[n++] = (struct page_stretch){period, after};
        if (period == present) {
            return n;
        }
        after = period_reach(period);
        period = period_after(present, after, &unused);
    }
    return 0;
}

static int periods_search(struct search *search, const struct page_stretch *stretches, size_t n)
{
    const struct history_changes *changes = search->changes;
    int error = 0;
    for (size_t i = 0; i < n && error == 0 && !search->is_over; i++) {
        error = volume_series_changes(&stretches[i].period->journal, changes->from,
                                      changes->from_len, changes->to, changes->to_len,
                                      stretches[i].after, change_add, search);
    }
    return error;
}

int history_changes_find(struct period *period, struct history_changes *changes, uint64_t revision)
{
    struct search search = {.period = period, .changes = changes, .revision = revision};
    uint64_t begin;
    if (changes->deletes_only && resumed_at(period, changes->after) == 0) {
        return delete_summary_find(period, changes, revision);
    }
    struct period *first = period_after(period, changes->after, &begin);
    changes->upto = changes->after;
    changes->oldest = begin + 1;
    if (first == NULL) {
        const uint64_t resumed = resumed_at(period, changes->after);
        changes->oldest = resumed > period_oldest(period) ? resumed : period_oldest(period);
        return 0;
    }
    struct page_stretch stretches[CLOSED_PERIODS_MAX + 1];
    const size_t n = stretches_list(period, first, changes->after, stretches);
    if (n == 0) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    changes->upto = revision;
    if (changes->keys_max > 0) {
        return page_find(stretches, n, changes, revision);
    }
    int error = periods_search(&search, stretches, n);
    if (volume_is_damage(error) && changes->n > 0) {
        /* The damage lies in a later entry, so return the changes before it. */
        changes->upto = search.last;
        error = 0;
    }
    if (search.is_erased) {
        const uint64_t erased = period_erased(period);
        changes_end_before(changes, search.last, (erased > search.last ? erased : search.last) + 1);
        changes->lacked_bytes = changes->n > 0 ? changes->lacked_bytes : 0;
    }
    if (changes->n > 1) {
        qsort(changes->changes, changes->n, sizeof(*changes->changes), changes_compare);
    }
    if (error == 0 && changes->with_previous && changes->lacked_bytes == 0) {
        error = previous_find(period, changes, search.bytes);
    }
    if (changes->lacked_bytes != 0) {
        history_changes_free(changes);
    }
    return error;
}
