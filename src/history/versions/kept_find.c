/* Answers queries for replaced versions of keys that are still in the storage engine, and not yet
 * in the history's files (kept.h). */
#include "history/versions/kept.h"

#include "base/array.h"
#include "history/versions/replaced.h"
#include "tiers/description.h"

#include <errno.h>
#include <stdlib.h>

struct finding {
    struct tiers_kept *versions;
    const size_t *places; /* Each version's index among the wanted keys; NULL for a single key */
    enum kept_detail detail;
    size_t first; /* The first version of the read in progress */
    int (*visit)(void *context, size_t i, const struct volume_series_change *version);
    volume_series_change_visitor visit_one; /* Takes the place of `visit` for a single key */
    void *context;
    int result;
};

static int error_of(int status)
{
    return status == 0 || status == TIERS_NOT_FOUND ? 0
           : status == TIERS_NO_MEMORY              ? -ENOMEM
                                                    : -EIO;
}

static void version_take(void *context, size_t i, int status, const struct tiers_record *record)
{
    struct finding *finding = context;
    const size_t at = finding->first + i;
    const bool is_reported = status == 0 || (status == TIERS_CORRUPT && finding->places == NULL);
    if (finding->result == 0 && is_reported) {
        struct volume_series_change version = replaced_change(&finding->versions[at], record);
        if (record != NULL && tiers_record_is_description(record)) {
            version.entry.op.value = NULL;
            version.entry.op.value_len = (uint32_t)tiers_record_value_bytes(record);
        }
        if (finding->places != NULL) {
            finding->result = finding->visit(finding->context, finding->places[at], &version);
        } else {
            finding->result = finding->visit_one(finding->context, &version);
        }
    } else if (finding->result == 0 && status != TIERS_CORRUPT) {
        finding->result = error_of(status);
    }
}

static int versions_read(struct tiers *tiers, struct finding *finding, size_t n)
{
    while (finding->first < n && finding->result == 0) {
        finding->first += (finding->detail == KEPT_VALUE ? tiers_kept_read : tiers_kept_describe)(
            tiers, finding->versions + finding->first, n - finding->first, version_take, finding);
    }
    return finding->result < 0 ? finding->result : 0;
}

int kept_find(struct period *period, const void *key, size_t key_len, uint64_t before,
              enum kept_detail detail, volume_series_change_visitor visit, void *context)
{
    struct tiers_kept kept;
    if (period->tiers == NULL) {
        return 0;
    }
    const int status = tiers_kept_find(period->tiers, key, key_len, before, &kept);
    if (status != 0) {
        return error_of(status);
    }
    if (detail == KEPT_REVISIONS) {
        const int result =
            visit(context, &(struct volume_series_change){.revision = kept.revision,
                                                          .until = kept.until,
                                                          .entry.op.type = COMMAND_OP_PUT});
        return result < 0 ? result : 0;
    }
    struct finding finding = {
        .versions = &kept, .detail = detail, .visit_one = visit, .context = context};
    return versions_read(period->tiers, &finding, 1);
}

static int places_compare(const void *a, const void *b, void *versions)
{
    const struct tiers_kept *all = versions;
    return tiers_kept_compare(&all[*(const size_t *)a], &all[*(const size_t *)b]);
}

int kept_find_many(struct period *period, struct kept_wanted *wanted, size_t n, uint64_t before,
                   enum kept_detail detail,
                   int (*visit)(void *context, size_t i,
                                const struct volume_series_change *version),
                   void *context)
{
    struct tiers_kept *found = NULL;
    size_t *places = NULL, n_found = 0;
    if (period->tiers == NULL || n == 0) {
        return 0;
    }
    /* The first half of the array gets the versions by key, the second half in disk order. */
    int error = array_resize(&found, 2 * n) && array_resize(&places, n) ? 0 : -ENOMEM;
    for (size_t i = 0; i < n && error == 0; i++) {
        const int status =
            tiers_kept_find(period->tiers, wanted[i].key, wanted[i].key_len, before, &found[i]);
        places[n_found] = i;
        n_found += status == 0;
        error = error_of(status);
    }
    if (error == 0) {
        qsort_r(places, n_found, sizeof(*places), places_compare, found);
        for (size_t i = 0; i < n_found; i++) {
            found[n + i] = found[places[i]];
        }
        error = versions_read(period->tiers,
                              &(struct finding){.versions = found + n,
                                                .places = places,
                                                .detail = detail,
                                                .visit = visit,
                                                .context = context},
                              n_found);
    }
    free(found);
    free(places);
    return error;
}
