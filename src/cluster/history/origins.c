/* Adds time and authorship to the versions that come from the engine, which stores neither. They
 * are looked up in the stores of authorship (past.h). Runs on the history's thread. */
#include "cluster/history/history.h"
#include "cluster/history/past.h"

static int newest_note(void *context, const struct archive_change *found)
{
    struct history_version *newest = context;
    if (found->revision > newest->revision) {
        *newest =
            (struct history_version){.revision = found->revision, .time_ms = found->entry.time_ms};
        history_origin_copy(&found->entry, &newest->origin);
    }
    return 1;
}

/* Finds the key's newest authorship record before the revision `before`. The caller zeroes
 * `newest`. */
static int newest_find(struct past *past, const struct history_query *query, uint64_t before,
                       struct history_version *newest)
{
    int error = 0;
    for (; past != NULL; past = past->older) {
        for (size_t i = 0; i < QUIET_SHELVES && error == 0; i++) {
            uint64_t place = UINT64_MAX;
            error = shelf_find(&past->origins.shelves[i], query->key, query->key_len, before,
                               &place, newest_note, newest);
        }
    }
    return error;
}

int history_origins_add(struct past *past, struct history_query *query)
{
    struct history_versions *found = &query->versions;
    int error = 0;
    if (found->n == 0 || found->may_lack_newest) {
        error = newest_find(past, query, query->before, &found->later);
    }
    for (size_t i = 0; i < found->n && error == 0; i++) {
        struct history_version *version = &found->versions[i], kept = {0};
        if (version->time_ms == 0) {
            error = newest_find(past, query, version->revision + 1, &kept);
        }
        if (kept.revision == version->revision) {
            version->time_ms = kept.time_ms;
            version->origin = kept.origin;
        }
    }
    return error;
}
