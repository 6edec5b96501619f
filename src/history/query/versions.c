/* Copies the versions of a key into the answer to a query (versions.h). Runs on the history's
 * thread. */
#include "base/array.h"
#include "history/history.h"
#include "history/period.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* If the query asks for no values, the answer still ends once its versions have this many bytes of
 * values, because the history's files hold the metadata beside the values. */
#define SKIPPED_BYTES_MAX (64u << 20)

/* Appends a version to the answer. Returns 1 if the answer is full. */
static int version_add(void *context, const struct volume_series_change *change)
{
    struct history_query *query = context;
    struct history_versions *found = &query->versions;
    const struct command_op *op = &change->entry.op;
    const bool with_value = query->bytes_max > 0;
    size_t bytes = op->value_len;
    for (size_t i = 0; i < found->n; i++) {
        bytes += found->versions[i].value_len;
    }
    if (found->n == query->n_max ||
        (found->n > 0 && bytes > (with_value ? query->bytes_max : SKIPPED_BYTES_MAX))) {
        found->more = true;
        return 1;
    }
    if (found->n == 0) {
        found->may_lack_newest = change->until < query->before;
    }
    void *value = NULL;
    if (with_value) {
        value = malloc(op->value_len + 1);
    }
    if ((with_value && value == NULL) || !array_resize(&found->versions, found->n + 1)) {
        free(value);
        return -ENOMEM;
    }
    if (with_value && op->value_len > 0) {
        memcpy(value, op->value, op->value_len);
    }
    struct history_version *version = &found->versions[found->n++];
    *version = (struct history_version){.revision = change->revision,
                                        .time_ms = change->entry.time_ms,
                                        .deleted = op->type == COMMAND_OP_DELETE,
                                        .created = change->entry.put.created,
                                        .version = change->entry.put.version,
                                        .flags = op->flags,
                                        .expires_ms = op->expires_ms,
                                        .claims = change->entry.put.claims,
                                        .value_len = op->value_len,
                                        .value = value};
    history_authorship_copy(&change->entry, &version->authorship);
    return 0;
}

int history_versions_find(struct period *period, struct history_query *query)
{
    query->versions.oldest = period_oldest(period);
    query->versions.oldest_ms = period_oldest_ms(period);
    const unsigned options =
        (query->gaps ? PERIOD_WITH_GAPS : 0) | (query->bytes_max == 0 ? PERIOD_WITHOUT_VALUES : 0);
    const int error = period_versions(period, query->key, query->key_len, query->before, options,
                                      version_add, query);
    if (volume_is_damage(error) && query->versions.n > 0) {
        /* Return the versions that were found before the damage. Only a follow-up query for the
         * older versions fails. */
        query->versions.more = true;
    } else if (error < 0) {
        return error;
    }
    if (error == PERIOD_LOST && query->versions.n == 0 && query->versions.oldest <= query->before) {
        /* The wanted version's value is lost. Report the revision as older than the history, or the
         * caller would conclude that the key did not exist then. */
        query->versions.oldest = query->before + 1;
        query->versions.oldest_ms = 0;
    }
    if (error == PERIOD_ERASED && query->versions.oldest <= period_erased(period)) {
        query->versions.oldest = period_erased(period) + 1;
        query->versions.oldest_ms = 0;
    }
    if (query->gaps) {
        return history_authorship_add(period, query);
    }
    return 0;
}

void history_versions_free(struct history_versions *versions)
{
    for (size_t i = 0; i < versions->n; i++) {
        free(versions->versions[i].value);
    }
    free(versions->versions);
    *versions = (struct history_versions){0};
}
