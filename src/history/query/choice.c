/* Follows the changes of one key in their order, for a query with a choice (choice.h). */
#include "history/query/choice.h"

#include "history/history.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

static bool is_chosen(const struct history_choice *choice, const struct history_writer *writer)
{
    return writer->revision <= choice->until &&
           (choice->author_len == 0 ||
            history_authorship_is(&writer->authorship, choice->author, choice->author_len));
}

/* Returns a number other than 0 that stands for the version's value. An erased value equals no other. */
static uint64_t digest_of(const struct history_change *version)
{
    if (version->deleted) {
        return 1;
    }
    if (version->value == NULL) {
        return 2 * version->revision;
    }
    return XXH3_64bits_withSeed(version->value, version->value_len, version->flags) | 1;
}

/* Notes the first change to take back. If another change came before it, that is the version which it
 * has replaced. */
static void first_note(const struct volume_series_change *found, struct history_change *change)
{
    struct history_change *before = change->latest;

    history_version_drop(&change->previous);
    change->revision = found->revision;
    change->deleted = found->entry.op.type == COMMAND_OP_DELETE;
    change->follows_other = before != NULL;
    change->existed = before != NULL ? !before->deleted : !found->entry.is_new;
    if (before != NULL && change->existed && before->value != NULL) {
        change->previous = before;
        change->latest = NULL;
    }
}

/* Adds a chosen change to those that are taken back. change->digests has their values, newest first. */
static int chosen_take(const struct volume_series_change *found, uint64_t digest,
                       struct history_change *change)
{
    if (change->revision == 0 || change->overwriter != NULL) {
        first_note(found, change);
        free(change->overwriter);
        change->overwriter = NULL;
        free(change->digests);
        change->digests = calloc(HISTORY_CHOICE_VALUES_MAX, sizeof(digest));
        if (change->digests == NULL) {
            return -ENOMEM;
        }
    }
    memmove(change->digests + 1, change->digests, (HISTORY_CHOICE_VALUES_MAX - 1) * sizeof(digest));
    change->digests[0] = digest;
    return 0;
}

/* Takes a change that follows a chosen one, but is not chosen itself. */
static int other_take(const struct history_writer *writer, uint64_t digest,
                      struct history_change *change)
{
    free(change->overwriter);
    change->overwriter = NULL;
    for (size_t i = 0; i < HISTORY_CHOICE_VALUES_MAX; i++) {
        if (change->digests[i] == digest) {
            return 0;
        }
    }
    change->overwriter = malloc(sizeof(*writer));
    if (change->overwriter == NULL) {
        return -ENOMEM;
    }
    *change->overwriter = *writer;
    return 0;
}

int choice_take(struct period *present, const struct history_choice *choice,
                const struct volume_series_change *found, struct history_change *change)
{
    struct history_writer writer = {.revision = found->revision, .time_ms = found->entry.time_ms};
    struct history_change *latest = malloc(sizeof(*latest));
    int error = 0;

    if (latest == NULL || history_change_copy(found, latest) != 0) {
        free(latest);
        return -ENOMEM;
    }
    history_authorship_copy(&found->entry, &writer.authorship);
    if (period_is_erased(present, found)) {
        latest->value = NULL;
    }
    if (is_chosen(choice, &writer)) {
        error = chosen_take(found, digest_of(latest), change);
    } else if (change->revision != 0) {
        change->has_compared |= latest->value_len > 0;
        error = other_take(&writer, digest_of(latest), change);
    }
    change->is_written |= found->revision == choice->written;
    history_version_drop(&change->latest);
    change->latest = latest;
    return error;
}
