/* See changes.h. Runs on the history's thread. */
#include "common/key.h"
#include "history/history.h"
#include "history/past.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Of the versions before the changes of one revision. Beyond it, they count as missing. */
#define PREVIOUS_BYTES_MAX (64u << 20)

struct search {
    struct history_changes *changes;
    size_t capacity, bytes;
    uint64_t revision; /* Later changes do not count yet */
    uint64_t last;     /* Of the last change that was found */
};

int history_change_copy(const struct archive_change *found, struct history_change *ret_change)
{
    const struct command_op *op = &found->entry.op;
    unsigned char *memory = malloc(found->key_len + op->value_len);
    if (memory == NULL) {
        return -ENOMEM;
    }
    memcpy(memory, found->key, found->key_len);
    if (op->value_len > 0) {
        memcpy(memory + found->key_len, op->value, op->value_len);
    }
    *ret_change = (struct history_change){.key = memory,
                                          .key_len = found->key_len,
                                          .value = memory + found->key_len,
                                          .value_len = op->value_len,
                                          .deleted = op->type == COMMAND_OP_DELETE,
                                          .is_repeated = found->entry.is_repeated,
                                          .revision = found->revision,
                                          .number = found->entry.number,
                                          .created = found->entry.put.created,
                                          .version = found->entry.put.version,
                                          .flags = op->flags,
                                          .expires_ms = op->expires_ms,
                                          .claims = found->entry.put.claims};
    return 0;
}

static size_t bytes_of(const struct history_change *change)
{
    return sizeof(*change) + change->key_len + change->value_len;
}

/* Beyond the limit the search goes on, only to learn the size. */
static bool may_hold(struct history_changes *changes, size_t bytes)
{
    if (changes->held_bytes_max != 0 && bytes > changes->held_bytes_max) {
        changes->lacked_bytes = bytes;
    }
    return changes->lacked_bytes == 0;
}

static int change_add(void *context, const struct archive_change *found)
{
    struct search *search = context;
    struct history_changes *changes = search->changes;
    if (found->revision > search->revision) {
        return 1;
    }
    if (search->bytes >= changes->bytes_max && found->revision != search->last) {
        changes->upto = search->last;
        return 1;
    }
    search->last = found->revision;
    search->bytes += sizeof(struct history_change) + found->key_len + found->entry.op.value_len;
    if (!may_hold(changes, search->bytes)) {
        return 0;
    }
    if (changes->n == search->capacity) {
        size_t capacity = 2 * search->capacity + 16;
        void *grown = realloc(changes->changes, capacity * sizeof(*changes->changes));
        if (grown == NULL) {
            return -ENOMEM;
        }
        changes->changes = grown;
        search->capacity = capacity;
    }
    int error = history_change_copy(found, &changes->changes[changes->n]);
    changes->n += error == 0;
    return error;
}

/* The keys of one operation come in their own order. */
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

/* ---- The versions before ---- */

/* The newest one is enough. */
static int previous_take(void *context, const struct archive_change *found)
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

static void previous_drop(struct history_change *change)
{
    if (change->previous != NULL) {
        free((void *)(uintptr_t)change->previous->key);
        free(change->previous);
        change->previous = NULL;
    }
}

static void changes_cut(struct history_changes *changes, size_t n)
{
    assert(n <= changes->n);
    while (changes->n > n) {
        struct history_change *change = &changes->changes[--changes->n];
        free((void *)(uintptr_t)change->key);
        previous_drop(change);
    }
}

/* A command that names a key twice may have made what it deletes. */
static bool has_surely_replaced(const struct history_change *change)
{
    return change->deleted ? !change->is_repeated
                           : change->created != 0 && change->created != change->revision;
}

/* Ends the answer before the revision of that change. If nothing is left, the history begins after it. */
static void changes_end_before(struct history_changes *changes, size_t i)
{
    const uint64_t revision = changes->changes[i].revision;
    while (i > 0 && changes->changes[i - 1].revision == revision) {
        i--;
    }
    changes->upto = i > 0 ? changes->changes[i - 1].revision : changes->after;
    changes->oldest = i > 0 ? changes->oldest : revision + 1;
    changes_cut(changes, i);
}

static int previous_find(struct past *past, struct history_changes *changes, size_t held_bytes)
{
    size_t bytes = 0;
    int error = 0;
    for (size_t i = 0; i < changes->n && error == 0; i++) {
        struct history_change *change = &changes->changes[i];
        if (bytes >= PREVIOUS_BYTES_MAX ||
            (bytes >= changes->bytes_max && change->revision != change[-1].revision)) {
            changes_end_before(changes, i);
        } else if (change->deleted || change->created != change->revision) {
            error = past_versions(past, change->key, change->key_len, change->revision, false,
                                  previous_take, &change->previous);
            bytes += change->previous != NULL ? bytes_of(change->previous) : 0;
            if (change->previous == NULL && has_surely_replaced(change)) {
                changes_end_before(changes, i);
            } else if (!may_hold(changes, held_bytes + bytes)) {
                previous_drop(change);
            }
        }
    }
    changes->lacked_bytes = changes->n > 0 ? changes->lacked_bytes : 0;
    return error;
}

static int existence_take(void *context, const struct archive_change *found)
{
    *(bool *)context = found->entry.op.type != COMMAND_OP_DELETE;
    return 1;
}

static int existence_find(struct past *past, struct history_changes *changes)
{
    int error = 0;
    for (size_t i = 0; i < changes->n && error == 0; i++) {
        struct history_change *change = &changes->changes[i];
        const bool is_made = !change->deleted && change->created == change->revision;
        change->existed = !is_made;
        if (change->is_repeated &&
            (is_made || change->deleted)) { /* A look-up reads another entry */
            change->existed = change->deleted && changes->oldest > 1;
            error = past_versions(past, change->key, change->key_len, change->revision, false,
                                  existence_take, &change->existed);
        }
    }
    return error;
}

int history_changes_find(struct past *past, struct history_changes *changes, uint64_t revision)
{
    struct search search = {.changes = changes, .revision = revision};
    changes->upto = changes->after;
    changes->oldest = archive_begin(&past->archive) + 1;
    if (changes->after + 1 < changes->oldest) {
        return 0;
    }
    changes->upto = revision;
    int error = archive_changes(&past->archive, changes->from, changes->from_len, changes->to,
                                changes->to_len, changes->after, change_add, &search);
    if (changes->n > 1) {
        qsort(changes->changes, changes->n, sizeof(*changes->changes), changes_compare);
    }
    if (error == 0 && changes->with_previous && changes->lacked_bytes == 0) {
        error = previous_find(past, changes, search.bytes);
    }
    if (error == 0 && changes->with_existence) {
        error = existence_find(past, changes);
    }
    if (changes->lacked_bytes != 0) {
        history_changes_free(changes);
    }
    return error;
}

void history_changes_free(struct history_changes *changes)
{
    changes_cut(changes, 0);
    free(changes->changes);
    changes->changes = NULL;
    if (changes->back != NULL) {
        free(changes->back->revisions);
        free(changes->back);
        changes->back = NULL;
    }
}
