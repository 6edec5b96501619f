/* Follows the changes of one key in their order, for a query with a choice (choice.h). */
#include "cluster/history/choice.h"

#include "cluster/history/history.h"

#include <errno.h>
#include <stdlib.h>

static bool is_chosen(const struct history_choice *choice, const struct volume_series_change *found)
{
    if (found->revision > choice->until) {
        return false;
    }
    if (choice->author_len == 0) {
        return true;
    }
    struct history_authorship authorship = {0};
    history_authorship_copy(&found->entry, &authorship);
    return history_authorship_is(&authorship, choice->author, choice->author_len);
}

/* Notes the key's first chosen change. If another change came before it, that is the version which
 * it has replaced. */
static void first_note(const struct volume_series_change *found, struct history_change *change)
{
    struct history_change *before = change->latest;

    change->revision = found->revision;
    change->deleted = found->entry.op.type == COMMAND_OP_DELETE;
    change->follows_other = before != NULL;
    change->existed = before != NULL ? !before->deleted : !found->entry.is_new;
    if (before != NULL && change->existed && before->value != NULL) {
        change->previous = before;
        change->latest = NULL;
    }
}

int choice_take(struct period *present, const struct history_choice *choice,
                const struct volume_series_change *found, struct history_change *change)
{
    struct history_change *latest = malloc(sizeof(*latest));

    if (latest == NULL || history_change_copy(found, latest) != 0) {
        free(latest);
        return -ENOMEM;
    }
    if (!is_chosen(choice, found)) {
        change->is_overwritten = change->revision != 0;
    } else if (change->revision == 0) {
        first_note(found, change);
    }
    history_latest_drop(change);
    change->latest = latest;
    if (period_is_erased(present, found)) {
        latest->value = NULL;
    }
    return 0;
}
