/* Finds the version that each change in an answer has replaced (previous.h). For each revision:
 *
 * 1. List the changes that may have a previous version. If they are many, look up the revisions of
 *    these versions, and sort the list by them. So each entry is read once.
 * 2. Read the versions.
 */
#include "cluster/history/previous.h"

#include "cluster/history/history.h"
#include "cluster/history/step.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

/* Limit on the total size of the previous versions (those that the changes have replaced) in one
 * answer. Versions beyond the limit are treated as missing. */
#define PREVIOUS_BYTES_MAX (64u << 20)
/* If a revision has at most this many changes, the versions that they replaced are read in the
 * order of the changes, without sorting them by revision first. */
#define UNSORTED_MAX 8

/* A change whose previous version must be looked up. */
struct previous_wanted {
    uint64_t revision; /* The revision of the previous version; 0: not known */
    struct history_change *change;
};

/* Begins the next revision. */
static void revision_begin(struct previous *previous, const struct history_changes *changes)
{
    const struct history_change *all = changes->changes;
    previous->first = previous->next = previous->end;
    while (previous->end < changes->n &&
           all[previous->end].revision == all[previous->first].revision) {
        previous->end++;
    }
    previous->n_wanted = previous->n_found = 0;
}

static int wanted_compare(const void *a, const void *b)
{
    const struct previous_wanted *x = a, *y = b;
    return x->revision != y->revision ? (x->revision < y->revision ? -1 : 1)
                                      : (x->change > y->change) - (x->change < y->change);
}

/* Runs step 1 of this file's head for the next change. */
static void next_list(struct previous *previous, struct period *period,
                      struct history_changes *changes)
{
    struct history_change *change = &changes->changes[previous->next++];
    if (change->existed && change->created != change->revision) {
        uint64_t revision = 0;
        if (previous->end - previous->first > UNSORTED_MAX) {
            revision = volume_series_revision_before(&period->journal, change->key, change->key_len,
                                                     change->revision);
        }
        previous->wanted[previous->n_wanted++] = (struct previous_wanted){revision, change};
    }
    if (previous->next == previous->end) {
        qsort(previous->wanted, previous->n_wanted, sizeof(*previous->wanted), wanted_compare);
    }
}

/* Copies the first version visited, which is the newest, unless it is a delete. Ends the search. */
static int version_take(void *context, const struct volume_series_change *found)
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

/* Reads the next wanted version. Returns a positive number if it is missing. */
static int next_read(struct previous *previous, struct period *period,
                     struct history_changes *changes)
{
    struct history_change *change = previous->wanted[previous->n_found++].change;
    if (previous->bytes >= PREVIOUS_BYTES_MAX) {
        return 1;
    }
    const int result = period_versions(period, change->key, change->key_len, change->revision, 0,
                                       version_take, &change->previous);
    if (result != 0) {
        return result;
    }
    if (change->previous == NULL && has_surely_replaced(change)) {
        return 1;
    }
    if (change->previous != NULL) {
        previous->bytes +=
            sizeof(*change) + change->previous->key_len + change->previous->value_len;
    }
    if (!history_changes_may_hold(changes, previous->held_bytes + previous->bytes)) {
        history_previous_drop(change);
    }
    return 0;
}

/* Does the next piece of work. Returns a positive number if the answer must end before the revision
 * in progress. */
static int advance(struct previous *previous, struct period *period,
                   struct history_changes *changes)
{
    if (previous->next < previous->end) {
        next_list(previous, period, changes);
        return 0;
    }
    if (previous->n_found < previous->n_wanted) {
        return next_read(previous, period, changes);
    }
    revision_begin(previous, changes);
    return previous->first > 0 && previous->bytes >= changes->bytes_max;
}

static bool is_done(const struct previous *previous, const struct history_changes *changes)
{
    return previous->next == changes->n && previous->n_found == previous->n_wanted;
}

int previous_find(struct previous *previous, struct period *period, struct history_changes *changes,
                  uint64_t until_ms)
{
    if (previous->wanted == NULL) {
        assert(previous->end == 0 && previous->n_wanted == 0);
        previous->wanted = malloc((changes->n + 1) * sizeof(*previous->wanted));
        if (previous->wanted == NULL) {
            return -ENOMEM;
        }
    }
    int result = 0;
    while (result == 0 && !is_done(previous, changes)) {
        result = advance(previous, period, changes);
        if (result == 0 && step_is_over(until_ms)) {
            return STEP_PAUSED;
        }
    }
    if (result > 0) {
        const uint64_t revision = changes->changes[previous->first].revision;
        history_changes_end_before(changes, revision, revision + 1);
    }
    changes->lacked_bytes = changes->n > 0 ? changes->lacked_bytes : 0;
    return result < 0 ? result : 0;
}

void previous_close(struct previous *previous)
{
    free(previous->wanted);
    *previous = (struct previous){0};
}
