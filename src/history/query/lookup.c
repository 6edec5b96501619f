/* Finds the versions of one key: see period_versions in period.h.
 *
 * 1. Visit the versions in the present journal, which are the newest.
 * 2. Merge all other sources by revision: the version stores (version_store.h), the journals of
 *    closed periods, and the engine.
 *
 * Several sources may have the same version. The most complete copy is visited, with the longest
 * lifetime that any copy knows. The search ends at an erased version or a failed read. Unless gaps
 * are allowed, it also ends at a missing version.
 *
 * history.h defines the terms.
 */
#include "history/versions/kept.h"

#include <assert.h>

#define SOURCES_MAX ((PERIODS_CLOSED_MAX + 1) * (2 + QUIET_STORES) + 1)

struct source {
    /* A closed period's journal. Exactly one of the first three fields is set. */
    struct volume_series *series;
    struct version_store *store;
    struct period *engine; /* The present period, for the versions that the engine keeps */
    uint64_t place;        /* The position in `store` at which the search for the key continues. */
    /* The revision that wrote this source's next version, and the revision until which that version
     * was current. `revision` is 0 if the source has no more versions. */
    uint64_t revision, until;
    int worth; /* How complete that version is. 0: no value; 1: a value; 2: also its authorship */
};

struct lookup {
    const void *key;
    size_t key_len;
    /* Only versions before this revision are wanted. Each visited version lowers it to its own
     * revision. */
    uint64_t before;
    uint64_t until;          /* The revision until which the next version is known to have lasted */
    uint64_t erased;         /* The key's versions before this revision are erased */
    uint64_t last_erased;    /* The revision of the last erasure of any key */
    enum kept_detail detail; /* What the callback needs of a version in the engine */
    bool gaps, is_over, is_erased, is_lost;
    volume_series_change_visitor visit;
    void *context;
};

static bool is_value(const struct volume_series_change *version)
{
    return version->entry.op.type != COMMAND_OP_DELETE;
}

static bool is_blank(const struct volume_series_change *version)
{
    return version->entry.op.expires_ms == COMMAND_ERASED;
}

/* Passes a version to the caller's callback, unless it is erased, lost, or beyond a gap. Erased and
 * lost versions are both stored without a value. Such a version counts as lost if it was still
 * current after the last erasure. */
static int version_visit(void *context, const struct volume_series_change *found)
{
    struct lookup *lookup = context;
    struct volume_series_change version = *found;
    version.until = lookup->until;
    if (is_blank(found) && found->until != UINT64_MAX && found->until > lookup->last_erased) {
        lookup->is_over = !lookup->gaps;
        lookup->is_lost = !lookup->gaps && found->until >= lookup->before;
        lookup->before = found->revision;
        return 1;
    }
    if (is_blank(found) || (found->revision < lookup->erased && is_value(found))) {
        lookup->is_over = lookup->is_erased = true;
        return 1;
    }
    int result = 1;
    if (lookup->gaps || version.until >= lookup->before) {
        result = lookup->visit(lookup->context, &version);
    }
    lookup->before = version.revision;
    lookup->is_over = result != 0;
    return result;
}

static int first_visit(void *context, const struct volume_series_change *found)
{
    const int result = version_visit(context, found);
    return result < 0 ? result : 1;
}

static int source_note(void *context, const struct volume_series_change *version)
{
    struct source *source = context;
    source->revision = version->revision;
    source->until =
        source->series != NULL ? source->series->writer.place.revision + 1 : version->until;
    source->worth = is_blank(version) ? 0 : version->entry.time_ms != 0 ? 2 : 1;
    return 1;
}

static int source_find(struct source *source, const struct lookup *lookup,
                       volume_series_change_visitor visit, void *context)
{
    if (source->engine != NULL) {
        return kept_find(source->engine, lookup->key, lookup->key_len, lookup->before,
                         visit == source_note ? KEPT_REVISIONS : lookup->detail, visit, context);
    }
    if (source->series != NULL) {
        return volume_series_versions(source->series, lookup->key, lookup->key_len, lookup->before,
                                      visit, context);
    }
    return version_store_find(source->store, lookup->key, lookup->key_len, lookup->before,
                              &source->place, visit, context);
}

static size_t sources_list(struct period *present, struct source ret_sources[SOURCES_MAX])
{
    size_t n = 0;
    for (struct period *period = present; period != NULL; period = period->older) {
        struct version_store *stores[] = {&period->replaced, period->quiet.kept,
                                          period->quiet.next};
        assert(n + 2 + QUIET_STORES <= SOURCES_MAX);
        for (size_t i = 0; i < 1 + QUIET_STORES; i++) {
            ret_sources[n++] =
                (struct source){.store = stores[i], .place = UINT64_MAX, .revision = UINT64_MAX};
        }
        if (period != present) {
            ret_sources[n++] = (struct source){.series = &period->journal, .revision = UINT64_MAX};
        }
    }
    ret_sources[n++] = (struct source){.engine = present, .revision = UINT64_MAX};
    return n;
}

/* Advances the sources, and visits the best copy of the newest version that remains. */
static int next_visit(struct lookup *lookup, struct source *sources, size_t n)
{
    struct source *best = NULL;
    for (struct source *source = sources; source < sources + n; source++) {
        if (source->revision >= lookup->before) {
            source->revision = 0;
            const int error = source_find(source, lookup, source_note, source);
            if (error != 0) {
                return error;
            }
        }
        if (source->revision > (best != NULL ? best->revision : 0)) {
            best = source;
            lookup->until = source->until;
        } else if (best != NULL && source->revision == best->revision) {
            best = best->worth >= source->worth ? best : source;
            lookup->until = source->until > lookup->until ? source->until : lookup->until;
        }
    }
    lookup->is_over = true;
    if (best != NULL) {
        return source_find(best, lookup, first_visit, lookup);
    }
    return 0;
}

int period_versions(struct period *period, const void *key, size_t key_len, uint64_t before,
                    unsigned options, volume_series_change_visitor visit, void *context)
{
    struct lookup lookup = {.key = key,
                            .key_len = key_len,
                            .before = before,
                            .until = UINT64_MAX,
                            .erased = period_erased_before(period, key, key_len),
                            .last_erased = period_erased(period),
                            .detail =
                                (options & PERIOD_WITHOUT_VALUES) != 0 ? KEPT_METADATA : KEPT_VALUE,
                            .gaps = (options & PERIOD_WITH_GAPS) != 0,
                            .visit = visit,
                            .context = context};
    struct source sources[SOURCES_MAX];
    int error =
        volume_series_versions(&period->journal, key, key_len, before, version_visit, &lookup);
    const size_t n = sources_list(period, sources);
    while (error == 0 && !lookup.is_over) {
        error = next_visit(&lookup, sources, n);
    }
    if (error != 0) {
        return error;
    }
    if (lookup.is_erased) {
        return PERIOD_ERASED;
    }
    if (lookup.is_lost) {
        return PERIOD_LOST;
    }
    return 0;
}

/* ---- Erased versions ---- */

static int lasting_note(void *context, const struct volume_series_change *version)
{
    uint64_t *before = context;
    *before = version->until >= *before ? version->revision : *before;
    return 1;
}

/* Returns the revision of the version that was current at the key's last pending erasure; that
 * version stays. If the history does not have it, it is still in the engine, and all versions up to
 * the erasure count as erased. */
uint64_t period_erased_before(struct period *period, const void *key, size_t key_len)
{
    const uint64_t revision = erasures_revision(period->journal.options.erasures, key, key_len);
    uint64_t unchanged = revision; /* The key has no change between this revision and the erasure */
    uint64_t before = revision + 1;
    if (revision == 0) {
        return 0;
    }
    for (struct period *each = period; each != NULL; each = each->older) {
        if (each != period && period_reach(each) < unchanged) {
            break;
        }
        const uint64_t last = volume_series_revision_before(&each->journal, key, key_len, before);
        const uint64_t begin = volume_series_begin(&each->journal);
        if (last != 0) {
            return last;
        }
        unchanged = begin < unchanged ? begin : unchanged;
    }
    (void)kept_find(period, key, key_len, before, KEPT_REVISIONS, lasting_note, &before);
    for (; period != NULL && before > revision; period = period->older) {
        (void)version_store_find(&period->replaced, key, key_len, before, &(uint64_t){UINT64_MAX},
                                 lasting_note, &before);
    }
    return before;
}

bool period_is_erased(struct period *period, const struct volume_series_change *version)
{
    return is_blank(version) ||
           (is_value(version) &&
            version->revision < period_erased_before(period, version->key, version->key_len));
}
