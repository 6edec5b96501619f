/* Merges two lists of settings, so that the *upper* list overrides the *lower* list.
 *
 * A *stem* is a prefix of a name that denotes a value or a map. In a nested format, a/b/c has the
 * stems a, a/b and a/b/c. In an indexed format, a[0].b has only the stem a. A setting's *place* is
 * its position in the output.
 *
 * - Collect the stems of all upper settings.
 * - Keep each lower setting that none of these stems replaces.
 * - Add the upper settings, each at the place of the first setting that it replaces.
 * - Renumber the places.
 */
#include "client/cli/overlays/overlay.h"

#include "document/tree/nested.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>

/* A stem is stored as a struct setting, with these flags in its `shape` field. */
#define STEM_MAP    1u
#define STEM_SHARED 2u /* The stem is a map that also contains a setting of the lower list */

/* Returns the length of the setting's shortest stem that is longer than `after` bytes, or 0 if
 * there is none. */
static size_t stem_next(const struct setting *setting, size_t after, enum overlay_kind kind)
{
    if (after >= setting->name_len || (after > 0 && kind != OVERLAY_NESTED)) {
        return 0;
    }
    size_t n = after + 1;
    while (n < setting->name_len && !(kind == OVERLAY_NESTED && nested_opens_level(setting, n)) &&
           !(kind == OVERLAY_INDEXED && setting->name[n] == '[' &&
             isdigit((unsigned char)setting->name[n + 1]))) {
        n++;
    }
    return n;
}

size_t overlay_root_len(const struct setting *setting, enum overlay_kind kind)
{
    return stem_next(setting, 0, kind);
}

/* Returns the stem that equals the first `n` bytes of the setting's name, or NULL. If the list has
 * duplicates of the stem, every call returns the same entry. */
static struct setting *stem_find(struct settings *stems, const struct setting *setting, size_t n)
{
    const struct setting *found = settings_find(stems, setting->name, n);
    assert(found == NULL || stems->list != NULL);
    return found != NULL ? &stems->list[found - stems->list] : NULL;
}

static bool stems_collect(const struct settings *upper, enum overlay_kind kind,
                          struct settings *stems)
{
    for (size_t i = 0; i < upper->n; i++) {
        const struct setting *one = &upper->list[i];
        for (size_t n = 0; (n = stem_next(one, n, kind)) > 0;) {
            struct setting *stem = settings_add(stems, one->name, n, "", 0);
            if (stem == NULL) {
                return false;
            }
            const bool is_map = n < one->name_len || nested_is_empty_map(one);
            stem->shape = kind == OVERLAY_NESTED && is_map ? STEM_MAP : 0;
            stem->place = UINT32_MAX;
        }
    }
    settings_sort(stems);
    /* The same stem may be in the list several times. Collect the flags of all duplicates in the
     * entry that stem_find() returns. So a name with the value null or [] counts as a map if there
     * are keys below it. */
    for (size_t i = 0; i < stems->n; i++) {
        const struct setting *stem = &stems->list[i];
        stem_find(stems, stem, stem->name_len)->shape |= stem->shape;
    }
    return true;
}

/* Returns whether an upper setting replaces the lower setting `one`. If so, the replacing stem
 * inherits the lower setting's place. The maps that enclose `one` get STEM_SHARED. */
static bool is_replaced(const struct setting *one, enum overlay_kind kind, struct settings *stems)
{
    for (size_t n = 0; (n = stem_next(one, n, kind)) > 0;) {
        struct setting *stem = stem_find(stems, one, n);
        if (stem != NULL && (n == one->name_len || (stem->shape & STEM_MAP) == 0)) {
            stem->place = syntax_rank(one) < stem->place ? syntax_rank(one) : stem->place;
            return true;
        }
        if (stem != NULL) {
            stem->shape |= STEM_SHARED;
        }
    }
    return false;
}

/* Copies the upper setting `one` into `all`, at the earliest place that its stems have inherited.
 * The copy's `line` field breaks ties between equal places. An empty map is omitted if lower
 * settings fill it. Returns false if out of memory. */
static bool upper_add(struct settings *all, const struct setting *one, const struct settings *lower,
                      enum overlay_kind kind, struct settings *stems)
{
    uint32_t place = UINT32_MAX;
    for (size_t n = 0; (n = stem_next(one, n, kind)) > 0;) {
        const struct setting *stem = stem_find(stems, one, n);
        if (n == one->name_len && (stem->shape & STEM_SHARED) != 0 && nested_is_empty_map(one)) {
            return true;
        }
        place = stem->place < place ? stem->place : place;
    }
    struct setting *copy = settings_copy(all, one);
    const struct setting *old = settings_find(lower, one->name, one->name_len);
    if (copy != NULL) {
        copy->place = place;
        copy->line = syntax_rank(one);
        /* A key that was written by hand, not imported from a file, has no recorded place or shape
         * (quoting and nesting). It inherits the lower setting's shape, as if it had overwritten
         * that key. */
        if (kind == OVERLAY_NESTED && old != NULL && one->place == 0 && one->shape == 0) {
            copy->shape = old->shape & ~SETTING_REFERENCES;
        }
    }
    return copy != NULL;
}

static int by_place(const void *left, const void *right)
{
    const struct setting *a = left, *b = right;
    if (a->place != b->place) {
        return a->place < b->place ? -1 : 1;
    }
    return a->line != b->line ? (a->line < b->line ? -1 : 1) : strcmp(a->name, b->name);
}

/* Fills the empty list `all`, which stays empty if memory runs out. */
static bool list_copy(struct settings *all, const struct settings *from)
{
    for (size_t i = 0; i < from->n; i++) {
        if (settings_copy(all, &from->list[i]) == NULL) {
            settings_free(all);
            return false;
        }
    }
    return true;
}

static void places_sort(struct settings *settings)
{
    if (settings->n > 1) {
        qsort(settings->list, settings->n, sizeof(*settings->list), by_place);
    }
}

void overlay_places_renumber(struct settings *settings)
{
    places_sort(settings);
    for (size_t i = 0; i < settings->n; i++) {
        settings->list[i].place = (uint32_t)i + 1;
    }
    settings_sort(settings);
}

/* Merges both lists into `all`, by the steps at the top of this file except the last. The caller
 * frees `stems` and `all`. Returns false if out of memory. */
static bool merge_lists(struct settings *all, const struct settings *lower,
                        const struct settings *upper, enum overlay_kind kind,
                        struct settings *stems)
{
    if (!stems_collect(upper, kind, stems)) {
        return false;
    }
    for (size_t i = 0; i < lower->n; i++) {
        if (is_replaced(&lower->list[i], kind, stems)) {
            continue;
        }
        struct setting *copy = settings_copy(all, &lower->list[i]);
        if (copy == NULL) {
            return false;
        }
        copy->place = syntax_rank(copy);
        copy->line = 0;
    }
    for (size_t i = 0; i < upper->n; i++) {
        if (!upper_add(all, &upper->list[i], lower, kind, stems)) {
            return false;
        }
    }
    return true;
}

bool overlay_add_to_part(struct settings *lower, const struct settings *upper,
                         enum overlay_kind kind)
{
    struct settings stems = {0}, all = {0};
    const bool ok = merge_lists(&all, lower, upper, kind, &stems);
    settings_free(&stems);
    if (!ok) {
        settings_free(&all);
        return false;
    }
    places_sort(&all);
    settings_free(lower);
    *lower = all;
    return true;
}

bool overlay_add(struct settings *lower, const struct settings *upper, enum overlay_kind kind)
{
    if (upper->n == 0) {
        return true;
    }
    if (lower->n == 0) {
        return list_copy(lower, upper);
    }
    if (!overlay_add_to_part(lower, upper, kind)) {
        return false;
    }
    overlay_places_renumber(lower);
    return true;
}

bool overlay_subtract(struct settings *lower, const struct settings *upper, enum overlay_kind kind)
{
    struct settings stems = {0};
    size_t n_kept = 0;

    if (!stems_collect(upper, kind, &stems)) {
        settings_free(&stems);
        return false;
    }
    for (size_t i = 0; i < lower->n; i++) {
        if (is_replaced(&lower->list[i], kind, &stems)) {
            free(lower->list[i].name);
        } else {
            lower->list[n_kept++] = lower->list[i];
        }
    }
    lower->n = n_kept;
    settings_free(&stems);
    return true;
}
