/* Copies stored changes into the answer to a query (changes.h), and frees such answers. */
#include "base/array.h"
#include "history/history.h"
#include "history/journal/volume_series.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

static size_t text_copy(char *to, const void *text, size_t n)
{
    if (n > 0) {
        memcpy(to, text, n);
    }
    return n;
}

void history_authorship_copy(const struct volume_entry_change *change,
                             struct history_authorship *authorship)
{
    static_assert(sizeof(authorship->author) == COMMAND_AUTHOR_BYTES_MAX &&
                      sizeof(authorship->note) == COMMAND_NOTE_BYTES_MAX &&
                      sizeof(authorship->user) == COMMAND_USER_BYTES_MAX,
                  "every text fits");
    authorship->author_len = text_copy(authorship->author, change->author, change->author_len);
    authorship->note_len = text_copy(authorship->note, change->note, change->note_len);
    authorship->user_len =
        text_copy(authorship->user, change->signature.user, change->signature.user_len);
    if (change->signature.address != NULL) {
        memcpy(authorship->source.bytes, change->signature.address, COMMAND_ADDRESS_BYTES);
    }
}

int history_change_copy(const struct volume_series_change *found, struct history_change *ret_change)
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
                                          .existed = !found->entry.is_new,
                                          .revision = found->revision,
                                          .number = found->entry.number,
                                          .created = found->entry.put.created,
                                          .version = found->entry.put.version,
                                          .flags = op->flags,
                                          .expires_ms = op->expires_ms,
                                          .claims = found->entry.put.claims};
    return 0;
}

int history_changes_add(struct history_changes *changes, size_t *capacity,
                        const struct volume_series_change *found)
{
    if (!array_reserve(&changes->changes, capacity, changes->n + 1) ||
        history_change_copy(found, &changes->changes[changes->n]) != 0) {
        return -ENOMEM;
    }
    changes->n++;
    return 0;
}

void history_version_drop(struct history_change **version)
{
    if (*version != NULL) {
        free((void *)(uintptr_t)(*version)->key);
        free(*version);
        *version = NULL;
    }
}

void history_changes_cut(struct history_changes *changes, size_t n)
{
    assert(n <= changes->n);
    while (changes->n > n) {
        struct history_change *change = &changes->changes[--changes->n];
        free((void *)(uintptr_t)change->key);
        history_version_drop(&change->previous);
        history_version_drop(&change->latest);
        free(change->digests);
        free(change->overwriter);
    }
}

void history_changes_end_before(struct history_changes *changes, uint64_t revision, uint64_t oldest)
{
    size_t n = changes->n;
    while (n > 0 && changes->changes[n - 1].revision >= revision) {
        n--;
    }
    changes->upto = n > 0 ? changes->changes[n - 1].revision : changes->after;
    changes->oldest = n > 0 ? changes->oldest : oldest;
    history_changes_cut(changes, n);
}

bool history_changes_may_hold(struct history_changes *changes, size_t bytes)
{
    if (changes->held_bytes_max != 0 && bytes > changes->held_bytes_max) {
        changes->lacked_bytes = bytes;
    }
    return changes->lacked_bytes == 0;
}

void history_changes_free(struct history_changes *changes)
{
    history_changes_cut(changes, 0);
    free(changes->changes);
    changes->changes = NULL;
    if (changes->kind == HISTORY_REVISIONS && changes->back != NULL) {
        free(changes->back->revisions);
        free(changes->back);
        changes->back = NULL;
    }
}
