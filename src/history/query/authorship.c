/* Adds the time and the authorship (author, note, user and address) to those versions of a key that
 * come from the storage engine, which stores neither. The history keeps this data in separate
 * records for each period, which is a gapless range of revisions (period.h). Runs on the history's
 * thread. */
#include "history/history.h"
#include "history/period.h"

#include <string.h>

bool history_authorship_is(const struct history_authorship *authorship, const void *name,
                           size_t name_len)
{
    return name_len > 0 &&
           ((authorship->user_len == name_len && memcmp(authorship->user, name, name_len) == 0) ||
            (authorship->author_len == name_len &&
             memcmp(authorship->author, name, name_len) == 0));
}

static int newest_note(void *context, const struct volume_series_change *found)
{
    struct history_version *newest = context;
    if (found->revision > newest->revision) {
        *newest =
            (struct history_version){.revision = found->revision, .time_ms = found->entry.time_ms};
        history_authorship_copy(&found->entry, &newest->authorship);
    }
    return 1;
}

/* Finds the key's newest authorship record before the revision `before`. The caller zeroes
 * `newest`. */
static int newest_find(struct period *period, const struct history_query *query, uint64_t before,
                       struct history_version *newest)
{
    int error = 0;
    for (; period != NULL; period = period->older) {
        for (size_t i = 0; i < QUIET_STORES && error == 0; i++) {
            uint64_t place = UINT64_MAX;
            error = version_store_find(&period->authorship.stores[i], query->key, query->key_len,
                                       before, &place, newest_note, newest);
        }
    }
    return error;
}

int history_authorship_add(struct period *period, struct history_query *query)
{
    struct history_versions *found = &query->versions;
    int error = 0;
    if (found->n == 0 || found->may_lack_newest) {
        error = newest_find(period, query, query->before, &found->later);
    }
    for (size_t i = 0; i < found->n && error == 0; i++) {
        struct history_version *version = &found->versions[i], kept = {0};
        if (version->time_ms == 0) {
            error = newest_find(period, query, version->revision + 1, &kept);
        }
        if (kept.revision == version->revision) {
            version->time_ms = kept.time_ms;
            version->authorship = kept.authorship;
        }
    }
    return error;
}
