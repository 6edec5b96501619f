/* Finds the versions of one key: see past_versions in past.h.
 *
 * 1. Visit the versions in the present journal, which are the newest.
 * 2. Merge all other sources by revision: the version stores (shelf.h), the journals of closed
 *    periods, and the engine.
 *
 * Several sources may have the same version. The most complete copy is visited, with the longest
 * lifetime that any copy knows. The search ends at an erased version or a failed read. Unless gaps
 * are allowed, it also ends at a missing version.
 */
#include "cluster/history/kept.h"

#include <assert.h>

#define SOURCES_MAX ((PAST_ERAS_MAX + 1) * (2 + QUIET_SHELVES) + 1)

struct source {
    /* A closed period's journal. Exactly one of the first three fields is set. */
    struct archive *archive;
    struct shelf *shelf;
    struct past *engine; /* The present period, for the versions that the engine keeps */
    uint64_t place;      /* Where shelf_find goes on */
    /* The lifetime of this source's next version. Revision 0: it has no more. */
    uint64_t revision, until;
    int worth; /* How complete that version is. 0: no value; 1: a value; 2: also its authorship */
};

struct lookup {
    const void *key;
    size_t key_len;
    uint64_t before;      /* Drops to the revision of each version visited */
    uint64_t until;       /* The revision until which the next version is known to have lasted */
    uint64_t erased;      /* The key's versions before this revision are erased */
    uint64_t last_erased; /* The revision of the last erasure of any key */
    bool gaps, is_over, is_erased, is_lost;
    archive_visit visit;
    void *context;
};

static bool is_value(const struct archive_change *version)
{
    return version->entry.op.type != COMMAND_OP_DELETE;
}

static bool is_blank(const struct archive_change *version)
{
    return version->entry.op.expires_ms == COMMAND_ERASED;
}

/* Passes a version to the caller's callback, unless it is erased, lost, or beyond a gap. A blank
 * value that outlasted the last erasure was lost, not erased. */
static int version_visit(void *context, const struct archive_change *found)
{
    struct lookup *lookup = context;
    struct archive_change version = *found;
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

static int first_visit(void *context, const struct archive_change *found)
{
    const int result = version_visit(context, found);
    return result < 0 ? result : 1;
}

static int source_note(void *context, const struct archive_change *version)
{
    struct source *source = context;
    source->revision = version->revision;
    source->until =
        source->archive != NULL ? source->archive->writer.place.revision + 1 : version->until;
    source->worth = is_blank(version) ? 0 : version->entry.time_ms != 0 ? 2 : 1;
    return 1;
}

static int source_find(struct source *source, const struct lookup *lookup, archive_visit visit,
                       void *context)
{
    if (source->engine != NULL) {
        return kept_find(source->engine, lookup->key, lookup->key_len, lookup->before,
                         visit != source_note, visit, context);
    }
    if (source->archive != NULL) {
        return archive_versions(source->archive, lookup->key, lookup->key_len, lookup->before,
                                visit, context);
    }
    return shelf_find(source->shelf, lookup->key, lookup->key_len, lookup->before, &source->place,
                      visit, context);
}

static size_t sources_list(struct past *present, struct source ret_sources[SOURCES_MAX])
{
    size_t n = 0;
    for (struct past *past = present; past != NULL; past = past->older) {
        struct shelf *shelves[] = {&past->replaced, past->quiet.kept, past->quiet.next};
        assert(n + 2 + QUIET_SHELVES <= SOURCES_MAX);
        for (size_t i = 0; i < 1 + QUIET_SHELVES; i++) {
            ret_sources[n++] =
                (struct source){.shelf = shelves[i], .place = UINT64_MAX, .revision = UINT64_MAX};
        }
        if (past != present) {
            ret_sources[n++] = (struct source){.archive = &past->archive, .revision = UINT64_MAX};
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

int past_versions(struct past *past, const void *key, size_t key_len, uint64_t before, bool gaps,
                  archive_visit visit, void *context)
{
    struct lookup lookup = {.key = key,
                            .key_len = key_len,
                            .before = before,
                            .until = UINT64_MAX,
                            .erased = past_erased_before(past, key, key_len),
                            .last_erased = past_erased(past),
                            .gaps = gaps,
                            .visit = visit,
                            .context = context};
    struct source sources[SOURCES_MAX];
    int error = archive_versions(&past->archive, key, key_len, before, version_visit, &lookup);
    const size_t n = sources_list(past, sources);
    while (error == 0 && !lookup.is_over) {
        error = next_visit(&lookup, sources, n);
    }
    if (error != 0) {
        return error;
    }
    if (lookup.is_erased) {
        return PAST_ERASED;
    }
    if (lookup.is_lost) {
        return PAST_LOST;
    }
    return 0;
}

/* ---- Erased versions ---- */

static int lasting_note(void *context, const struct archive_change *version)
{
    uint64_t *before = context;
    *before = version->until >= *before ? version->revision : *before;
    return 1;
}

/* Returns the revision of the version that was current at the key's last pending erasure; that
 * version stays. If the history does not have it, it is still in the engine, and all versions up to
 * the erasure count as erased. */
uint64_t past_erased_before(struct past *past, const void *key, size_t key_len)
{
    const uint64_t revision = erasures_revision(past->archive.options.erasures, key, key_len);
    uint64_t unchanged = revision; /* The key has no change between this revision and the erasure */
    uint64_t before = revision + 1;
    if (revision == 0) {
        return 0;
    }
    for (struct past *each = past; each != NULL; each = each->older) {
        if (each != past && past_reach(each) < unchanged) {
            break;
        }
        const uint64_t last = archive_revision_before(&each->archive, key, key_len, before);
        const uint64_t begin = archive_begin(&each->archive);
        if (last != 0) {
            return last;
        }
        unchanged = begin < unchanged ? begin : unchanged;
    }
    (void)kept_find(past, key, key_len, before, false, lasting_note, &before);
    for (; past != NULL && before > revision; past = past->older) {
        (void)shelf_find(&past->replaced, key, key_len, before, &(uint64_t){UINT64_MAX},
                         lasting_note, &before);
    }
    return before;
}

bool past_is_erased(struct past *past, const struct archive_change *version)
{
    return is_blank(version) ||
           (is_value(version) &&
            version->revision < past_erased_before(past, version->key, version->key_len));
}
