/* See versions.h. Copies the versions of a key from the archive into the answer to a query. Runs on the
 * history's thread. */
#include "history/history.h"
#include "history/past.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static void authors_copy(const struct entry_change *change, struct history_version *version)
{
    _Static_assert(HISTORY_USER_BYTES_MAX == COMMAND_USER_BYTES_MAX, "every name fits");
    version->author_len = change->author_len;
    if (change->author_len > 0) {
        memcpy(version->author, change->author, change->author_len);
    }
    if (change->signature.address != NULL) {
        memcpy(version->source.bytes, change->signature.address, COMMAND_ADDRESS_BYTES);
        memcpy(version->user, change->signature.user, change->signature.user_len);
        version->user_len = change->signature.user_len;
    }
}

static int version_add(void *context, const struct archive_change *change)
{
    struct history_query *query = context;
    struct history_versions *found = &query->versions;
    const struct command_op *op = &change->entry.op;
    size_t bytes = op->value_len;
    for (size_t i = 0; i < found->n; i++) {
        bytes += found->versions[i].value_len;
    }
    if (found->n == query->n_max || (found->n > 0 && bytes > query->bytes_max)) {
        found->more = true;
        return 1;
    }
    if (found->n == 0) {
        found->may_lack_newest = change->until < query->before;
    }
    void *value = malloc(op->value_len + 1);
    struct history_version *grown =
        realloc(found->versions, (found->n + 1) * sizeof(*found->versions));
    found->versions = grown != NULL ? grown : found->versions;
    if (value == NULL || grown == NULL) {
        free(value);
        return -ENOMEM;
    }
    if (op->value_len > 0) {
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
    authors_copy(&change->entry, version);
    return 0;
}

int history_versions_find(struct past *past, struct history_query *query)
{
    query->versions.oldest = archive_begin(&past->archive) + 1;
    return past_versions(past, query->key, query->key_len, query->before, query->gaps, version_add,
                         query);
}

void history_versions_free(struct history_versions *versions)
{
    for (size_t i = 0; i < versions->n; i++) {
        free(versions->versions[i].value);
    }
    free(versions->versions);
    *versions = (struct history_versions){0};
}
