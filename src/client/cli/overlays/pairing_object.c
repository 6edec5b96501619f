/* Pairs Kubernetes objects. See pairing.h.
 *
 * Kubernetes objects are compared by kind, name and namespace, as far as both state them. If no
 * object matches, the one with the same number and kind is the partner in three cases: only the
 * namespace differs, each side has a single object, or the overlay has no apiVersion.
 */
#include "client/cli/overlays/pairing.h"

#include "document/flat/syntax.h"

#include <stdlib.h>
#include <string.h>

static const struct setting *field_find(const struct settings *settings, const char *name)
{
    return settings_find(settings, name, strlen(name));
}

bool pairing_is_object(const struct settings *settings)
{
    return field_find(settings, "apiVersion") != NULL && field_find(settings, "kind") != NULL;
}

/* Whether both documents have the same value in the field `name`. A missing field matches any
 * value. */
static bool agree_on(const struct document *a, const struct document *b, const char *name)
{
    const struct setting *first = field_find(&a->settings, name);
    const struct setting *second = field_find(&b->settings, name);
    return first == NULL || second == NULL || strcmp(first->value, second->value) == 0;
}

/* The fields that identify an object. In a set of them, the bit 1 << i stands for field `i`. */
static const char *const identity[] = {"kind", "metadata/name", "metadata/namespace"};
#define IDENTITY_FIELDS (sizeof(identity) / sizeof(*identity))
#define IDENTITY_SETS   (1u << IDENTITY_FIELDS)

static unsigned identity_fields_of(const struct document *document)
{
    unsigned fields = 0;

    for (size_t i = 0; i < IDENTITY_FIELDS; i++) {
        fields |= field_find(&document->settings, identity[i]) != NULL ? 1u << i : 0;
    }
    return fields;
}

/* Returns the term of the objects that have exactly `present` among the fields `asked`, with the
 * values of `document`. The caller frees it. */
static struct text identity_term(const struct document *document, unsigned asked, unsigned present)
{
    struct text term = {0};

    text_add(&term, (const char[]){(char)asked, (char)present}, 2);
    for (size_t i = 0; i < IDENTITY_FIELDS; i++) {
        const struct setting *field = field_find(&document->settings, identity[i]);
        if (field != NULL && (present & 1u << i) != 0) {
            text_add(&term, field->value, strlen(field->value) + 1);
        }
    }
    return term;
}

/* Indexes the objects of the result by a set of fields, once for each layer. Returns false if out of
 * memory. */
static bool objects_list(struct merger *merger, unsigned asked)
{
    bool ok = true;

    if ((merger->listed_sets & 1u << asked) != 0) {
        return true;
    }
    merger->listed_sets |= 1u << asked;
    for (size_t i = 0; ok && i < merger->result.n; i++) {
        const struct document *document = &merger->result.list[i];
        const unsigned present = asked & identity_fields_of(document);
        const struct text term = identity_term(document, asked, present);
        ok = !term.failed && document_index_set(&merger->partners, term.bytes, term.n, i, true);
        free(term.bytes);
    }
    return ok;
}

/* Counts the objects that are not taken, and agree with `upper` on the identity. Sets *match to one
 * of them. Returns false if out of memory. */
static bool objects_match(struct merger *merger, const struct document *upper,
                          struct document **match, size_t *n_matches)
{
    const unsigned asked = identity_fields_of(upper);

    if (!objects_list(merger, asked)) {
        return false;
    }
    for (unsigned present = 0; present < IDENTITY_SETS; present++) {
        if ((present & ~asked) != 0) {
            continue;
        }
        const struct text term = identity_term(upper, asked, present);
        if (term.failed) {
            free(term.bytes);
            return false;
        }
        const struct document_index_hits hits =
            document_index_find(&merger->partners, term.bytes, term.n);
        free(term.bytes);
        for (size_t i = 0; i < hits.n; i++) {
            struct document *lower = &merger->result.list[hits.positions[i]];
            if (!lower->is_taken) {
                *match = lower;
                ++*n_matches;
            }
        }
    }
    return true;
}

static bool agree_on_identity(const struct document *a, const struct document *b)
{
    for (size_t i = 0; i < IDENTITY_FIELDS; i++) {
        if (!agree_on(a, b, identity[i])) {
            return false;
        }
    }
    return true;
}

bool pairing_object_find(struct merger *merger, const struct document *upper, bool is_alone,
                         struct document **ret_partner)
{
    struct document *numbered = document_numbered(&merger->result, upper->number), *match = NULL;
    size_t n_matches = 0;

    if (field_find(&upper->settings, "kind") == NULL &&
        field_find(&upper->settings, "metadata/name") == NULL) {
        *ret_partner = numbered;
        return true;
    }
    if (numbered != NULL && !numbered->is_taken && agree_on_identity(numbered, upper)) {
        *ret_partner = numbered;
        return true;
    }
    if (!objects_match(merger, upper, &match, &n_matches)) {
        return syntax_fail_memory(merger->error);
    }
    if (n_matches > 1) {
        return syntax_fail(merger->error, 0,
                           "document %zu of an overlay fits %zu earlier objects; give it a kind, "
                           "metadata.name and metadata.namespace",
                           upper->number, n_matches);
    }
    if (match == NULL && numbered != NULL && !numbered->is_taken &&
        agree_on(numbered, upper, "kind")) {
        const bool changes_namespace = agree_on(numbered, upper, "metadata/name");
        const bool renames =
            !pairing_is_object(&upper->settings) || (is_alone && merger->result.n == 1);
        match = changes_namespace || renames ? numbered : NULL;
    }
    if (match == NULL && !pairing_is_object(&upper->settings)) {
        /* A document without apiVersion and kind cannot be appended as a new object. But if there
         * is only one document on each side, they are merged even if their kinds differ. */
        if (!is_alone || merger->result.n > 1) {
            return syntax_fail(merger->error, 0,
                               "document %zu of an overlay fits no earlier object; a new one needs "
                               "apiVersion and kind",
                               upper->number);
        }
        match = numbered;
    }
    *ret_partner = match;
    return true;
}
