/* See overlay.h. A stem is a beginning of a name that stands for a value or a map. Lower settings are judged by the
 * stems of the upper ones. */
#include "client/cli/formats/overlay.h"

#include "client/cli/formats/outline.h"

#include <ctype.h>
#include <stdlib.h>

/* In the shape of a stem. */
#define STEM_MAP    1u
#define STEM_SHARED 2u /* A lower setting stays in this map */

/* The length of the first stem that is longer than `after`. 0: there is none. */
static size_t stem_next(const struct setting *setting, size_t after, enum overlay_kind kind)
{
    if (after >= setting->name_len || (after > 0 && kind != OVERLAY_NESTED)) {
        return 0;
    }
    size_t n = after + 1;
    while (n < setting->name_len && !(kind == OVERLAY_NESTED && outline_opens_level(setting, n)) &&
           !(kind == OVERLAY_INDEXED && setting->name[n] == '[' &&
             isdigit((unsigned char)setting->name[n + 1]))) {
        n++;
    }
    return n;
}

/* Of equal stems, it is always the same one. */
static struct setting *stem_find(struct settings *stems, const struct setting *setting, size_t n)
{
    const struct setting *found = settings_find(stems, setting->name, n);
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
            const bool is_map = n < one->name_len || outline_is_empty_map(one);
            stem->shape = kind == OVERLAY_NESTED && is_map ? STEM_MAP : 0;
            stem->place = UINT32_MAX;
        }
    }
    settings_sort(stems);
    /* A null or [] with keys below it is a map, too. */
    for (size_t i = 0; i < stems->n; i++) {
        const struct setting *stem = &stems->list[i];
        stem_find(stems, stem, stem->name_len)->shape |= stem->shape;
    }
    return true;
}

/* If so, the stem inherits its place. */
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

/* The copy's line orders it among those with the same place. */
static bool upper_add(struct settings *all, const struct setting *one, const struct settings *lower,
                      enum overlay_kind kind, struct settings *stems)
{
    uint32_t place = UINT32_MAX;
    for (size_t n = 0; (n = stem_next(one, n, kind)) > 0;) {
        const struct setting *stem = stem_find(stems, one, n);
        if (n == one->name_len && (stem->shape & STEM_SHARED) != 0 && outline_is_empty_map(one)) {
            return true;
        }
        place = stem->place < place ? stem->place : place;
    }
    struct setting *copy = settings_copy(all, one);
    const struct setting *old = settings_find(lower, one->name, one->name_len);
    if (copy != NULL) {
        copy->place = place;
        copy->line = syntax_rank(one);
        /* A key that was put by hand keeps the type and nesting, as if it were put over the lower one. */
        if (kind == OVERLAY_NESTED && old != NULL && one->place == 0 && one->shape == 0) {
            copy->shape = old->shape & ~SHAPE_REFERENCES;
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

bool overlay_add(struct settings *lower, const struct settings *upper, enum overlay_kind kind)
{
    struct settings stems = {0}, all = {0};
    const bool is_first = lower->n == 0;
    if (upper->n == 0) {
        return true;
    }
    bool ok = is_first || stems_collect(upper, kind, &stems);
    for (size_t i = 0; ok && i < lower->n; i++) {
        if (!is_replaced(&lower->list[i], kind, &stems)) {
            struct setting *copy = settings_copy(&all, &lower->list[i]);
            ok = copy != NULL;
            if (ok) {
                copy->place = syntax_rank(copy);
                copy->line = 0;
            }
        }
    }
    for (size_t i = 0; ok && i < upper->n; i++) {
        ok = is_first ? settings_copy(&all, &upper->list[i]) != NULL
                      : upper_add(&all, &upper->list[i], lower, kind, &stems);
    }
    if (ok && !is_first && all.n > 0) {
        qsort(all.list, all.n, sizeof(*all.list), by_place);
        for (size_t i = 0; i < all.n; i++) {
            all.list[i].place = (uint32_t)i + 1;
        }
        settings_sort(&all);
    }
    settings_free(&stems);
    settings_free(ok ? lower : &all);
    if (ok) {
        *lower = all;
    }
    return ok;
}
