/* Judges whether the answer to a history query is complete, and combines the answers of several
 * members: see answers.h. Lists of a key's versions are merged. For other queries, the better
 * answer replaces the other.
 *
 * In each answer, `oldest` is the revision from which that member's history has all changes.
 */
#include "cluster/replica/history/answers.h"

#include <stdlib.h>

/* ---- Answers that list the versions of one key ---- */

/* Whether no other member can add to the versions of a key that were found.
 *
 * If the query does not allow `gaps`, no version is missing between those found. An empty answer is
 * complete if the history covers the queried revision: the key was then absent, or the engine still
 * has that version.
 */
static bool versions_are_complete(const struct replica_history *asked)
{
    const struct history_versions *found = &asked->versions;
    if (found->oldest <= 1) {
        return true;
    }
    if (asked->gaps) {
        return found->more && found->n > 0 &&
               found->versions[found->n - 1].revision >= found->oldest;
    }
    return found->more || found->n == asked->n_max ||
           (found->n == 0 && found->oldest <= asked->before);
}

static uint64_t revision_at(const struct history_versions *found, size_t i)
{
    return i < found->n ? found->versions[i].revision : 0;
}

/* An answer lists versions newest first, up to the query's limits. If these limits cut the list
 * short, returns the revision of the last version listed. Otherwise returns 0. */
static uint64_t page_end(const struct history_versions *found)
{
    return found->more && found->n > 0 ? revision_at(found, found->n - 1) : 0;
}

static void heads_join(struct history_versions *joined, const struct history_versions *own,
                       const struct history_versions *other)
{
    const uint64_t own_newest = revision_at(own, 0), other_newest = revision_at(other, 0);
    const struct history_versions *further = other->oldest < own->oldest ? other : own;
    const struct history_version *later =
        other->later.revision > own->later.revision ? &other->later : &own->later;
    joined->may_lack_newest = (own_newest < other_newest || own->may_lack_newest) &&
                              (other_newest < own_newest || other->may_lack_newest);
    joined->oldest = further->oldest;
    joined->oldest_ms = further->oldest_ms;
    if (later->revision > own_newest && later->revision > other_newest) {
        joined->later = *later;
    }
}

/* Merges the versions of `other` into the answer in `asked`, newest first, and within the query's
 * limits. If both answers have the same version, a copy with a timestamp is preferred, because such
 * a copy also names the author. If out of memory, the answer stays as it is. */
static void versions_join(struct replica_history *asked, struct history_versions *other)
{
    struct history_versions *own = &asked->versions;
    struct history_versions joined = {.versions =
                                          calloc(own->n + other->n + 1, sizeof(*own->versions))};
    if (joined.versions == NULL) {
        return;
    }
    heads_join(&joined, own, other);
    joined.present = own->present;
    const uint64_t end = page_end(own) > page_end(other) ? page_end(own) : page_end(other);
    size_t i = 0, k = 0, bytes = 0;
    while (i < own->n || k < other->n) {
        const uint64_t mine = revision_at(own, i), theirs = revision_at(other, k);
        const bool is_own = mine != theirs ? mine > theirs : own->versions[i].time_ms != 0;
        struct history_version *version = is_own ? &own->versions[i] : &other->versions[k];
        bytes += asked->bytes_max > 0 ? version->value_len : 0;
        if (joined.n == asked->n_max || version->revision < end ||
            (joined.n > 0 && bytes > asked->bytes_max)) {
            break;
        }
        joined.versions[joined.n++] = *version;
        version->value = NULL;
        i += mine >= theirs;
        k += theirs >= mine;
    }
    joined.more = own->more || other->more || i < own->n || k < other->n;
    history_versions_free(own);
    *own = joined;
}

/* ---- Answers that list changes or revisions, or name the revision at a time ---- */

static bool changes_are_complete(const struct history_changes *changes)
{
    if (changes->kind == HISTORY_INSTANT) {
        return changes->instant.early >= changes->instant.late;
    }
    if (changes->kind == HISTORY_REVISIONS) {
        return changes->oldest <= 1 || changes->back->next >= changes->oldest;
    }
    return changes->upto > changes->after &&
           (changes->kind == HISTORY_DELETES || changes->oldest <= changes->after + 1);
}

static bool is_empty(const struct history_revisions *back)
{
    return back->n == 0 && back->next == 0;
}

/* Whether a history that begins at `oldest` covers requested revisions that the answer `changes`
 * does not cover. */
static bool fills_gap(const struct history_changes *changes, uint64_t oldest)
{
    return oldest < changes->oldest && oldest < changes->back->before;
}

/* Whether the list of revisions in `other` is better than that in `own`. If so, and `own` knows of
 * revisions that are older still, sets `next` in `other`, so that the next page continues with
 * them. */
static bool revisions_prefer(const struct history_changes *own, struct history_changes *other)
{
    struct history_revisions *back = other->back;
    if (!fills_gap(own, other->oldest)) {
        return is_empty(own->back) && !is_empty(back);
    }
    const uint64_t last = back->n > 0 ? back->revisions[back->n - 1].revision : UINT64_MAX;
    const uint64_t end = last < other->oldest ? last : other->oldest;
    if (back->next == 0 && end > 1 &&
        (own->back->next != 0 ||
         (own->back->n > 0 && own->back->revisions[own->back->n - 1].revision < end))) {
        back->next = end;
    }
    return true;
}

static bool changes_prefer(const struct history_changes *own, struct history_changes *other)
{
    if (own->kind == HISTORY_INSTANT) {
        return changes_are_complete(other) || other->instant.late < own->instant.late;
    }
    if (own->kind == HISTORY_REVISIONS) {
        return revisions_prefer(own, other);
    }
    return changes_are_complete(other) || other->oldest < own->oldest;
}

/* ---- All kinds of query ---- */

bool history_answer_is_complete(const struct replica_operation *operation)
{
    return operation->status == 0 &&
           (operation->type == REPLICA_HISTORY ? versions_are_complete(operation->history)
                                               : changes_are_complete(operation->changes));
}

enum history_promise history_answer_promise(const struct replica_operation *operation,
                                            uint64_t oldest)
{
    const bool has_answer = operation->status == 0;
    if (operation->type == REPLICA_HISTORY) {
        const struct replica_history *asked = operation->history;
        return !asked->gaps && oldest <= asked->before ? HISTORY_PROMISE_SURE
                                                       : HISTORY_PROMISE_MAYBE;
    }
    const struct history_changes *changes = operation->changes;
    if (changes->kind == HISTORY_INSTANT) {
        return !has_answer || oldest <= changes->instant.late + 1 ? HISTORY_PROMISE_MAYBE
                                                                  : HISTORY_PROMISE_NONE;
    }
    if (changes->kind == HISTORY_REVISIONS) {
        return !has_answer || fills_gap(changes, oldest) || is_empty(changes->back)
                   ? HISTORY_PROMISE_MAYBE
                   : HISTORY_PROMISE_NONE;
    }
    if (oldest <= changes->after + 1) {
        return HISTORY_PROMISE_SURE;
    }
    return !has_answer || changes->kind == HISTORY_DELETES ? HISTORY_PROMISE_MAYBE
                                                           : HISTORY_PROMISE_NONE;
}

void history_answers_join(struct replica_operation *operation, struct replica_operation *other)
{
    if (operation->type == REPLICA_CHANGES) {
        struct history_changes *own = operation->changes;
        if (operation->status != 0 || changes_prefer(own, other->changes)) {
            operation->changes = other->changes;
            other->changes = own;
        }
    } else if (operation->status != 0) {
        struct replica_history *own = operation->history;
        operation->history = other->history;
        other->history = own;
    } else {
        versions_join(operation->history, &other->history->versions);
    }
    operation->status = 0;
}

void history_answer_widen(struct replica_operation *operation, uint64_t own_oldest, uint64_t oldest)
{
    struct history_changes *changes =
        operation->type == REPLICA_CHANGES ? operation->changes : NULL;
    if (changes != NULL && changes->kind != HISTORY_REVISIONS && oldest > changes->after + 1 &&
        oldest < changes->oldest && changes->oldest <= own_oldest) {
        changes->oldest = oldest;
    }
}
