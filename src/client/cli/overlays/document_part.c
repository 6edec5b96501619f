/* Finds and replaces the parts of a document. See document_part.h.
 *
 * In an open document each setting stays in its *slot* of the list. A new one is appended, and a
 * removed one leaves a slot without a name. The index `slots` finds them by terms, which begin with
 * an enum relation. In a part's copy of a setting, `line` is its slot.
 */
#include "client/cli/overlays/document_part.h"

#include "client/cli/overlays/spring.h"
#include "document/flat/syntax.h"

#include <stdlib.h>

enum relation {
    RELATION_EQUAL = '=', /* The settings with this normalized name */
    RELATION_BELOW = '<', /* The settings below it */
    RELATION_ALWAYS = '!' /* The conditions and directives. This term has no name */
};

static const char always[] = {RELATION_ALWAYS};

typedef bool term_visit(void *context, const char *term, size_t term_len);

/* Visits the term of the setting's normalized name with the relation `own`, and the term of each
 * name above it with the relation `above`. */
static bool terms_visit(const struct setting *setting, enum relation own, enum relation above,
                        term_visit *visit, void *context)
{
    char *term = malloc(1 + setting->name_len + 1);
    if (term == NULL) {
        return false;
    }
    size_t n = 1 + spring_name_normalize(setting, term + 1);
    if (n > 1 && term[n - 1] == '.') {
        n--;
    }
    term[0] = (char)own;
    bool ok = visit(context, term, n);
    term[0] = (char)above;
    for (size_t end = 1; ok && end < n; end++) {
        if (end == 1 || term[end] == '.') {
            ok = visit(context, term, end);
        }
    }
    free(term);
    return ok;
}

/* ---- Opening and closing a document ---- */

struct listing {
    struct document *document;
    size_t slot;
    bool is_listed;
};

static bool term_list(void *context, const char *term, size_t term_len)
{
    const struct listing *listing = context;
    return document_index_set(&listing->document->slots, term, term_len, listing->slot,
                              listing->is_listed);
}

/* Notes whether the slot's setting belongs to every part. That also depends on its value. */
static bool always_list(struct document *document, size_t slot, bool is_listed)
{
    const struct setting *one = &document->settings.list[slot];
    const bool is_special = spring_is_condition(one, true) || spring_directive_of(one) != 0;
    return document_index_set(&document->slots, always, sizeof(always), slot,
                              is_listed && is_special);
}

/* Enters a slot into the index, or with `is_listed` false, removes it. */
static bool slot_list(struct document *document, size_t slot, bool is_listed)
{
    return always_list(document, slot, is_listed) &&
           terms_visit(&document->settings.list[slot], RELATION_EQUAL, RELATION_BELOW, term_list,
                       &(struct listing){document, slot, is_listed});
}

static bool is_open(const struct document *document)
{
    return document->slots.terms != NULL;
}

static bool document_open(struct document *document)
{
    struct settings *settings = &document->settings;

    document->last_place = 0;
    for (size_t slot = 0; slot < settings->n; slot++) {
        struct setting *one = &settings->list[slot];
        one->place = syntax_rank(one);
        one->line = 0;
        document->last_place =
            one->place > document->last_place ? one->place : document->last_place;
        if (!slot_list(document, slot, true)) {
            return false;
        }
    }
    return true;
}

void document_part_close(struct document *document)
{
    struct settings *settings = &document->settings;
    size_t n = 0;

    if (!is_open(document)) {
        return;
    }
    document_index_free(&document->slots);
    for (size_t slot = 0; slot < settings->n; slot++) {
        if (settings->list[slot].name != NULL) {
            settings->list[n++] = settings->list[slot];
        }
    }
    settings->n = n;
    overlay_places_renumber(settings);
}

/* ---- Copying a part ---- */

struct copying {
    const struct document *document;
    struct document_index visited; /* The terms that were looked up */
    struct settings *part;
};

static bool term_copy(void *context, const char *term, size_t term_len)
{
    struct copying *copying = context;
    const struct document *document = copying->document;
    const struct document_index_hits hits = document_index_find(&document->slots, term, term_len);

    if (hits.n == 0 || document_index_find(&copying->visited, term, term_len).n > 0) {
        return true;
    }
    for (size_t i = 0; i < hits.n; i++) {
        struct setting one = document->settings.list[hits.positions[i]];
        one.line = hits.positions[i];
        if (settings_copy(copying->part, &one) == NULL) {
            return false;
        }
    }
    return document_index_set(&copying->visited, term, term_len, 0, true);
}

/* Sorts the part, and drops the further copies of a setting that several terms have found. */
static void repeats_drop(struct settings *part)
{
    size_t n = 0;

    settings_sort(part);
    for (size_t i = 0; i < part->n; i++) {
        if (n > 0 && part->list[n - 1].line == part->list[i].line) {
            free(part->list[i].name);
        } else {
            part->list[n++] = part->list[i];
        }
    }
    part->n = n;
}

bool document_part_copy(struct document *document, const struct settings *upper,
                        struct settings *part)
{
    struct copying copying = {.document = document, .part = part};

    if (!is_open(document) && !document_open(document)) {
        return false;
    }
    bool ok = term_copy(&copying, always, sizeof(always));
    for (size_t i = 0; ok && i < upper->n; i++) {
        const struct setting *one = &upper->list[i];
        ok = terms_visit(one, RELATION_EQUAL, RELATION_EQUAL, term_copy, &copying) &&
             terms_visit(one, RELATION_BELOW, RELATION_EQUAL, term_copy, &copying);
    }
    document_index_free(&copying.visited);
    repeats_drop(part);
    return ok;
}

/* ---- Storing a part ---- */

/* Whether some settings were written by hand, and have yet to get a place. */
static bool lacks_places(const struct document *document)
{
    return document->last_place == UINT32_MAX;
}

/* Stores a setting of the overlay. `old` is the part's setting with the same name, or NULL. */
static bool setting_store(struct document *document, const struct setting *one,
                          const struct setting *old)
{
    struct settings *settings = &document->settings;
    struct setting *copy = settings_copy(settings, one);

    if (copy == NULL) {
        return false;
    }
    if (copy->place == UINT32_MAX && !lacks_places(document)) {
        copy->place = ++document->last_place;
    }
    if (old == NULL) {
        return slot_list(document, settings->n - 1, true);
    }
    free(settings->list[old->line].name);
    settings->list[old->line] = settings->list[--settings->n];
    return always_list(document, old->line, true);
}

static bool slot_clear(struct document *document, size_t slot)
{
    if (!slot_list(document, slot, false)) {
        return false;
    }
    free(document->settings.list[slot].name);
    document->settings.list[slot].name = NULL;
    return true;
}

bool document_part_store(struct document *document, const struct settings *before,
                         const struct settings *after, enum overlay_kind kind)
{
    bool *stays = calloc(before->n + 1, sizeof(*stays));
    bool ok = stays != NULL, shares_place = false;

    for (size_t i = 0; ok && i < after->n; i++) {
        const struct setting *one = &after->list[i];
        const struct setting *old = settings_find(before, one->name, one->name_len);
        if (old != NULL) {
            stays[old - before->list] = true;
        }
        if (one->line != 0) {
            ok = setting_store(document, one, old);
        }
        shares_place |= i > 0 && one->place != UINT32_MAX && one->place == one[-1].place;
    }
    for (size_t i = 0; ok && i < before->n; i++) {
        if (!stays[i]) {
            ok = slot_clear(document, before->list[i].line);
        }
    }
    free(stays);
    /* Closing gives each setting a place of its own, which a later merge may pass on. The items of
     * an indexed list need none, because they are always replaced together. */
    if (ok && (lacks_places(document) || (shares_place && kind == OVERLAY_NESTED))) {
        document_part_close(document);
    }
    return ok;
}
