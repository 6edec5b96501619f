/* Finds the version that each change in an answer has replaced (previous.h). The changes are taken
 * in batches of whole revisions:
 *
 * 1. List the batch's changes that may have a previous version.
 * 2. Find the rows of these versions in the present journal, with one pass over each index.
 * 3. Read the versions, revision by revision. Within a revision they are sorted, so that each entry
 *    is read once.
 *
 * A version that has no row, or whose row is of no use, is looked up by itself in the whole history.
 * That lookup also reports damage.
 */
#include "history/query/previous.h"

#include "base/number.h"
#include "history/history.h"
#include "history/step.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

/* Limit on the total size of the previous versions (those that the changes have replaced) in one
 * answer. Versions beyond the limit are treated as missing. */
#define PREVIOUS_BYTES_MAX (64u << 20)
/* The first batch has so many changes, and each later one BATCH_GROWTH times as many as all before
 * it. Large versions may end the answer early, and the rest of that batch was searched in vain. */
#define BATCH_FIRST  64
#define BATCH_GROWTH 16

/* A change whose previous version must be looked up. */
struct previous_wanted {
    struct history_change *change;
    const struct search_many_key *key;
};

/* Returns the index after the last change that has the same revision as change `i`. */
static size_t revision_end(const struct history_changes *changes, size_t i)
{
    const uint64_t revision = changes->changes[i].revision;
    while (i < changes->n && changes->changes[i].revision == revision) {
        i++;
    }
    return i;
}

/* ---- Finding the rows of a batch ---- */

/* Runs step 1 of this file's head, and begins step 2. */
static int batch_begin(struct previous *previous, struct period *period,
                       struct history_changes *changes)
{
    const size_t first = previous->first;
    const size_t n = number_min(number_max(BATCH_FIRST, BATCH_GROWTH * first), changes->n - first);
    previous->batch_end = revision_end(changes, first + n - 1);
    previous->n_wanted = previous->n_found = 0;
    for (size_t i = first; i < previous->batch_end; i++) {
        struct history_change *change = &changes->changes[i];
        if (change->existed && change->created != change->revision) {
            struct search_many_key *key = &previous->keys[previous->n_wanted];
            *key = (struct search_many_key){.row = {.key = change->key, .key_len = change->key_len},
                                            .before = change->revision};
            previous->wanted[previous->n_wanted++] = (struct previous_wanted){change, key};
        }
    }
    previous->is_searching = true;
    previous->n_rearrangements = period_rearrangements(period);
    return search_many_begin(&previous->search, &period->journal, previous->keys,
                             previous->n_wanted);
}

static bool is_rearranged(const struct previous *previous, const struct period *period)
{
    return previous->n_rearrangements != period_rearrangements(period);
}

static int wanted_compare(const void *a, const void *b)
{
    const struct previous_wanted *x = a, *y = b;
    if (x->change->revision != y->change->revision) {
        return x->change->revision < y->change->revision ? -1 : 1;
    }
    if (x->key->row.revision != y->key->row.revision) {
        return x->key->row.revision < y->key->row.revision ? -1 : 1;
    }
    return (x->change > y->change) - (x->change < y->change);
}

/* Searches the next volume. At the end, or after a failure, sorts the batch for reading. */
static void batch_search(struct previous *previous, const struct period *period)
{
    if (!is_rearranged(previous, period) && !search_many_is_done(&previous->search) &&
        search_many_step(&previous->search) == 0) {
        return;
    }
    search_many_close(&previous->search);
    previous->is_searching = false;
    qsort(previous->wanted, previous->n_wanted, sizeof(*previous->wanted), wanted_compare);
}

/* ---- Reading the versions ---- */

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

/* Takes the previous version from the row that was found for it. Returns false if there is no such
 * row any more, or if the version is erased or cannot be read. */
static bool row_read(const struct previous *previous, struct period *period,
                     const struct previous_wanted *wanted)
{
    struct volume_series *journal = &period->journal;
    const struct tree_row *row = &wanted->key->row;
    if (row->revision == 0 || wanted->key->volume < journal->n_removed ||
        is_rearranged(previous, period)) {
        return false;
    }
    const size_t i = wanted->key->volume - journal->n_removed;
    struct volume_series_change found = {
        .key = row->key, .key_len = row->key_len, .revision = row->revision, .until = UINT64_MAX};
    const bool is_taken = volume_series_file_open(journal, i) == 0 &&
                          volume_entry_change(&journal->reader, volume_series_at(journal, i), row,
                                              &found.entry) == 0 &&
                          version_take(&wanted->change->previous, &found) > 0;
    volume_series_file_release(journal, i);
    /* period_is_erased() must come after the copying: it may load another entry. */
    if (is_taken && period_is_erased(period, &found)) {
        history_version_drop(&wanted->change->previous);
        return false;
    }
    return is_taken;
}

static bool has_surely_replaced(const struct history_change *change)
{
    return change->existed && (change->deleted || change->created != 0);
}

/* Reads the next wanted version. Returns a positive number if it is missing. */
static int next_read(struct previous *previous, struct period *period,
                     struct history_changes *changes)
{
    const struct previous_wanted *wanted = &previous->wanted[previous->n_found++];
    struct history_change *change = wanted->change;
    if (previous->bytes >= PREVIOUS_BYTES_MAX) {
        return 1;
    }
    if (!row_read(previous, period, wanted)) {
        const int result = period_versions(period, change->key, change->key_len, change->revision,
                                           0, version_take, &change->previous);
        if (result != 0) {
            return result;
        }
    }
    if (change->previous == NULL && has_surely_replaced(change)) {
        return 1;
    }
    if (change->previous != NULL) {
        previous->bytes +=
            sizeof(*change) + change->previous->key_len + change->previous->value_len;
    }
    if (!history_changes_may_hold(changes, previous->held_bytes + previous->bytes)) {
        history_version_drop(&change->previous);
    }
    return 0;
}

/* Does the next piece of work. Returns a positive number if the answer must end before the revision
 * in progress. */
static int advance(struct previous *previous, struct period *period,
                   struct history_changes *changes)
{
    if (previous->is_searching) {
        batch_search(previous, period);
        return 0;
    }
    if (previous->n_found < previous->n_wanted &&
        previous->wanted[previous->n_found].change < changes->changes + previous->end) {
        return next_read(previous, period, changes);
    }
    previous->first = previous->end;
    previous->end = revision_end(changes, previous->first);
    if (previous->first > 0 && previous->bytes >= changes->bytes_max) {
        return 1;
    }
    if (previous->first == previous->batch_end) {
        return batch_begin(previous, period, changes);
    }
    return 0;
}

static bool is_done(const struct previous *previous, const struct history_changes *changes)
{
    return previous->end == changes->n && previous->n_found == previous->n_wanted;
}

int previous_find(struct previous *previous, struct period *period, struct history_changes *changes,
                  uint64_t until_ms)
{
    if (previous->wanted == NULL) {
        assert(previous->end == 0 && previous->n_wanted == 0);
        previous->wanted = malloc((changes->n + 1) * sizeof(*previous->wanted));
        previous->keys = malloc((changes->n + 1) * sizeof(*previous->keys));
        if (previous->wanted == NULL || previous->keys == NULL) {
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
    search_many_close(&previous->search);
    free(previous->keys);
    free(previous->wanted);
    *previous = (struct previous){0};
}
