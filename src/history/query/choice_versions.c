/* Answers a query with a choice whose oldest changes have left the journal (`from_versions` in
 * changes.h). The version stores may still have the changes of rarely changed keys.
 *
 * 1. List the changed keys: those of the query, of the summary of deletes, and of the journal.
 * 2. For each key, find its unbroken chain of versions, from the newest one back.
 * 3. Pass the chain to choice_take(), oldest first.
 *
 * A chain may end too early. Unless the missing changes are certain to be chosen, the key is marked
 * as `is_unknown`. If anything else is missing, the answer is empty, as for a revision that is too
 * old.
 *
 * history.h defines the terms.
 */
#include "base/clock.h"
#include "base/key.h"
#include "history/history.h"
#include "history/query/choice.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* The search makes no pause. So a page ends after this time, and a chain at these limits. */
#define PAGE_MS            100
#define CHAIN_VERSIONS_MAX 1024
#define CHAIN_BYTES_MAX    (16u << 20)

#define UNKNOWABLE 1 /* A result of the functions below */

/* Where a changed key is listed. Each list is in key order. */
enum list { LIST_PRESENT, LIST_DELETED, LIST_JOURNAL, LISTS };

struct chain {
    struct period *period;
    const struct history_changes *query;
    const struct history_change *present; /* The key's row in the engine, or NULL */
    struct history_change *result;

    uint64_t revisions[CHAIN_VERSIONS_MAX]; /* The newest first */
    size_t n, bytes;
    uint64_t created;      /* The create revision of the oldest version; 0 for a delete */
    bool is_whole;         /* The chain has all changes after query->after */
    bool follows_absence;  /* The key is known to have been absent before the oldest version */
    bool starts_in_engine; /* Only `present` has the newest version */

    struct volume_series_change version; /* The version that step 3 has reached */
    bool is_taken;
};

/* ---- Step 2: finding a key's chain ---- */

static void chain_add(struct chain *chain, uint64_t revision, uint64_t created)
{
    chain->revisions[chain->n++] = revision;
    chain->created = created;
}

static void present_add(struct chain *chain, uint64_t newest_found)
{
    if (chain->n == 0 && chain->present != NULL && chain->present->revision > newest_found) {
        chain_add(chain, chain->present->revision, chain->present->created);
        chain->starts_in_engine = true;
    }
}

/* Whether no change lies between the version and the chain. A kept delete does not know how long
 * the key stayed absent. */
static bool joins(const struct chain *chain, const struct volume_series_change *version)
{
    const bool is_delete = version->entry.op.type == COMMAND_OP_DELETE;

    if (chain->n == 0) {
        return is_delete || chain->present != NULL || version->until == UINT64_MAX;
    }
    const uint64_t next = chain->revisions[chain->n - 1];
    return version->until >= next || (is_delete && chain->created == next);
}

static int chain_extend(void *context, const struct volume_series_change *version)
{
    struct chain *chain = context;

    present_add(chain, version->revision);
    if (!joins(chain, version)) {
        return 1;
    }
    chain->is_whole = version->revision <= chain->query->after;
    if (chain->is_whole) {
        chain->follows_absence = version->entry.op.type == COMMAND_OP_DELETE;
        return 1;
    }
    if (chain->n == CHAIN_VERSIONS_MAX || chain->bytes > CHAIN_BYTES_MAX) {
        return 1;
    }
    chain->follows_absence = version->entry.is_new;
    chain_add(chain, version->revision, version->entry.put.created);
    chain->bytes += version->entry.op.value_len;
    return 0;
}

/* Whether the key is known to have been absent at query->after. `deleted` is its item in the
 * summary of deletes, or NULL. */
static bool was_absent(const struct chain *chain, const struct history_change *deleted)
{
    return chain->created > chain->query->after &&
           (deleted == NULL || deleted->revision > chain->created) &&
           (chain->follows_absence ||
            chain->created <= volume_series_begin(&chain->period->journal));
}

/* ---- Step 3: applying the rule ---- */

static int version_choose(struct chain *chain)
{
    chain->is_taken = true;
    const int error =
        choice_take(chain->period, &chain->query->choice, &chain->version, chain->result);
    return error != 0 ? error : 1;
}

static int authorship_take(void *context, const struct volume_series_change *record)
{
    struct chain *chain = context;
    const struct volume_entry_change nameless = chain->version.entry;

    if (record->revision != chain->version.revision) {
        return 1;
    }
    chain->version.entry = record->entry;
    chain->version.entry.op = nameless.op;
    chain->version.entry.put = nameless.put;
    chain->version.entry.is_new = nameless.is_new;
    return version_choose(chain);
}

/* A version that has come from the engine has no authorship of its own. Leaves `is_taken` clear if
 * that is needed and gone. */
static int version_take(void *context, const struct volume_series_change *version)
{
    struct chain *chain = context;
    const struct history_choice *choice = &chain->query->choice;
    const bool is_nameless = version->entry.time_ms == 0;

    chain->version = *version;
    chain->version.entry.is_new = chain->follows_absence; /* Only the oldest is asked for that */
    for (struct period *each = chain->period; is_nameless && each != NULL; each = each->older) {
        for (size_t i = 0; i < QUIET_STORES; i++) {
            const int error = version_store_find(&each->authorship.stores[i], version->key,
                                                 version->key_len, version->revision + 1,
                                                 &(uint64_t){UINT64_MAX}, authorship_take, chain);
            if (error != 0 || chain->is_taken) {
                return error != 0 ? error : 1;
            }
        }
    }
    if (is_nameless && choice->author_len > 0 && version->revision <= choice->until) {
        return 1;
    }
    return version_choose(chain);
}

static struct volume_series_change version_of(const struct history_change *row)
{
    return (struct volume_series_change){.key = row->key,
                                         .key_len = row->key_len,
                                         .revision = row->revision,
                                         .until = UINT64_MAX,
                                         .entry.op = {.type = COMMAND_OP_PUT,
                                                      .value = row->value,
                                                      .value_len = row->value_len,
                                                      .flags = row->flags,
                                                      .expires_ms = row->expires_ms},
                                         .entry.put = {.created = row->created,
                                                       .version = row->version,
                                                       .flags = row->flags,
                                                       .claims = row->claims}};
}

static int chain_choose(struct chain *chain)
{
    const struct history_change *key = chain->result;

    for (size_t i = chain->n; i-- > 0;) {
        int result;
        chain->is_taken = false;
        if (i == 0 && chain->starts_in_engine) {
            const struct volume_series_change version = version_of(chain->present);
            result = version_take(chain, &version);
        } else {
            result = period_versions(chain->period, key->key, key->key_len, chain->revisions[i] + 1,
                                     PERIOD_WITH_GAPS, version_take, chain);
        }
        if (result < 0 || !chain->is_taken) {
            return result < 0 ? result : UNKNOWABLE;
        }
    }
    return 0;
}

/* Gives up on a key whose missing changes may or may not be chosen. */
static int unknown_mark(const struct chain *chain)
{
    struct history_change *change = chain->result;

    change->is_unknown = true;
    if (chain->present == NULL) {
        return 0;
    }
    const struct volume_series_change version = version_of(chain->present);
    struct history_change *latest = malloc(sizeof(*latest));
    if (latest == NULL || history_change_copy(&version, latest) != 0) {
        free(latest);
        return -ENOMEM;
    }
    change->latest = latest;
    return 0;
}

/* Completes chain->result, which has only its key. */
static int key_choose(struct chain *chain, const struct history_change *deleted, uint64_t revision)
{
    struct history_change *change = chain->result;
    int result = period_versions(chain->period, change->key, change->key_len, revision + 1,
                                 PERIOD_WITH_GAPS | PERIOD_WITHOUT_VALUES, chain_extend, chain);
    present_add(chain, 0);
    if (result < 0 || chain->n == 0) {
        return result < 0 ? result : UNKNOWABLE;
    }
    const struct history_choice *choice = &chain->query->choice;
    const uint64_t oldest = chain->revisions[chain->n - 1];
    const bool is_new = was_absent(chain, deleted);
    if (chain->is_whole ||
        (is_new && (chain->created == oldest || chain->created > choice->until))) {
        chain->follows_absence |= !chain->is_whole;
        return chain_choose(chain);
    }
    if (choice->author_len > 0 || oldest > choice->until) {
        return unknown_mark(chain);
    }
    /* The missing changes are chosen too, so the version before all of them is wanted. */
    result = chain_choose(chain);
    change->existed = !is_new;
    change->revision = chain->query->after + 1;
    return result;
}

/* ---- Step 1: listing the keys ---- */

static int lists_fill(struct period *period, struct history_changes lists[LISTS], uint64_t revision)
{
    struct history_changes *deleted = &lists[LIST_DELETED], *journal = &lists[LIST_JOURNAL];

    *deleted = lists[LIST_PRESENT];
    deleted->changes = NULL;
    deleted->n = 0;
    deleted->kind = HISTORY_PAGE;
    deleted->detail = HISTORY_EXISTENCE;
    *journal = *deleted;
    deleted->kind = HISTORY_DELETES;
    int error = history_changes_find(period, deleted, revision);
    if (error != 0 || deleted->upto <= deleted->after) {
        return error != 0 ? error : UNKNOWABLE;
    }
    journal->after = deleted->upto;
    if (journal->after < revision) {
        error = history_changes_find(period, journal, revision);
    }
    return error == 0 && journal->after < revision && journal->upto < revision ? UNKNOWABLE : error;
}

/* Takes the least key that remains in the lists. Returns one of its items, or NULL at the end. */
static const struct history_change *key_next(const struct history_changes lists[LISTS],
                                             size_t at[LISTS],
                                             const struct history_change *ret_items[LISTS])
{
    const struct history_change *least = NULL;

    for (size_t i = 0; i < LISTS; i++) {
        const struct history_change *item = at[i] < lists[i].n ? &lists[i].changes[at[i]] : NULL;
        if (item != NULL && (least == NULL || key_compare(item->key, item->key_len, least->key,
                                                          least->key_len) < 0)) {
            least = item;
        }
        ret_items[i] = item;
    }
    for (size_t i = 0; i < LISTS; i++) {
        const struct history_change *item = ret_items[i];
        if (item != NULL &&
            key_compare(item->key, item->key_len, least->key, least->key_len) == 0) {
            at[i]++;
        } else {
            ret_items[i] = NULL;
        }
    }
    return least;
}

static int keys_choose(struct period *period, const struct history_changes lists[LISTS],
                       struct history_changes *changes, uint64_t revision)
{
    const struct history_changes *journal = &lists[LIST_JOURNAL];
    const struct history_change *items[LISTS], *item;
    const uint64_t until_ms = clock_now_ms() + PAGE_MS;
    size_t at[LISTS] = {0}, capacity = 0, bytes = 0;
    int result = 0;

    while (result == 0 && !changes->is_cut && (item = key_next(lists, at, items)) != NULL) {
        const struct volume_series_change key = {.key = item->key, .key_len = item->key_len};
        if (history_changes_add(changes, &capacity, &key) != 0) {
            return -ENOMEM;
        }
        struct chain chain = {.period = period,
                              .query = changes,
                              .present = items[LIST_PRESENT],
                              .result = &changes->changes[changes->n - 1]};
        chain.result->existed = false;
        result = key_choose(&chain, items[LIST_DELETED], revision);
        bytes += item->key_len + item->value_len + chain.bytes;
        changes->is_cut = (journal->is_cut && at[LIST_JOURNAL] == journal->n) ||
                          changes->n == changes->keys_max || bytes >= changes->bytes_max ||
                          clock_now_ms() >= until_ms;
    }
    return result;
}

int history_choice_find(struct period *period, struct history_changes *changes, uint64_t revision)
{
    struct history_changes lists[LISTS] = {[LIST_PRESENT] = *changes};

    changes->changes = NULL;
    changes->n = 0;
    int result = lists_fill(period, lists, revision);
    if (result == 0) {
        result = keys_choose(period, lists, changes, revision);
    }
    for (size_t i = 0; i < LISTS; i++) {
        history_changes_free(&lists[i]);
    }
    if (result != 0) {
        history_changes_free(changes);
    }
    changes->is_by_key = true;
    changes->upto = result == 0 ? revision : changes->after;
    changes->oldest = period_oldest(period);
    return result < 0 ? result : 0;
}
