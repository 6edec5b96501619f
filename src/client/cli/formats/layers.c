/* Merges the settings of several prefixes ("layers") into one file; later layers win. A YAML or
 * .properties file may have several documents. The keys of the second document are in the folder
 * ---2/, and so on.
 *
 * Each document of a later layer is merged into its "partner" among the earlier documents, or is
 * appended if it has none. The partner depends on the kind of file:
 *
 * - Spring reads the active documents in order, and the last value wins. So appending is always
 *   right, and a document gets a partner only if merging means the same under every set of
 *   profiles. A .properties file without conditions also suits readers that take "#---" for a
 *   comment, because each name stays only in the last document that sets it. A key "spring" does
 *   not prove that Spring reads the file, so YAML layers of one document each are merged first.
 * - A Kubernetes object's partner has the same kind and name. The merge fails if the partner is
 *   ambiguous, or if an incomplete object has none.
 * - All other layers are merged key by key, which pairs their documents by number.
 *
 * Spring has these special cases:
 *
 * - Its *conditions* are spring.config.activate.* and spring.profiles. A .properties file follows
 *   Spring's rules even without a key "spring". A line "#---" separates its documents, which needs
 *   Spring Boot 2.4.
 * - One document cannot tell Spring that max-size overrides maxSize, nor hold both `db: 1` and
 *   `db: {host: a}`. So an overlay with such a *contested* name becomes a further document. If each
 *   YAML layer has one document and no condition, the first document is the whole merge, and only
 *   the contested names follow. An overlay that only respells nested names with dots, or the
 *   reverse, just follows.
 * - Without a key "spring", YAML stays one document. An overlay that respells a name must then set
 *   the earlier spelling too.
 * - The entries of spring.config.import add up, and so do those of spring.profiles.include. An
 *   overlay follows a document with an import as a further one, so that it overrides the imported
 *   file. Variables, JSON and templates have only one value, so there the overlay must repeat the
 *   earlier entries.
 * - A key such as ---2/port from `tierkv put` has no condition, and goes to the document with its
 *   number. A template also names the keys of further documents by number, so their conditions must
 *   agree in all layers.
 *
 * Kubernetes objects are compared by kind, name and namespace, as far as both state them. If no
 * object matches, the one with the same number and kind is the partner in three cases: only the
 * namespace differs, each side has a single object, or the overlay has no apiVersion.
 *
 * The merge fails where Spring or kustomize would read the layers differently from the result.
 */
#include "client/cli/formats/layers.h"

#include "base/array.h"
#include "base/format/parse_tree.h"
#include "base/number.h"
#include "client/cli/formats/document_index.h"
#include "client/cli/formats/dotted.h"
#include "client/cli/formats/kustomize.h"
#include "client/cli/formats/overlay.h"
#include "client/cli/formats/spring.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum pairing { PAIRING_NUMBER, PAIRING_CONDITION, PAIRING_OBJECT };

struct document {
    /* Sorted by name; the names lack the document's folder, such as ---2/. */
    struct settings settings;
    size_t number; /* The document's position in the file, from 1 */
    /* The document was imported from a file: at least one setting records its position in that
     * file. */
    bool is_imported;
    bool is_taken; /* The current layer has added or changed this document */
};

struct documents {
    struct document *list; /* Sorted by document number */
    size_t n, capacity;
};

struct merger {
    struct documents result;
    enum pairing pairing;
    enum overlay_kind kind;
    bool is_dotted;
    bool has_objects; /* The layers are Kubernetes objects */
    /* The documents of the result that may be partners: Spring's by their conditions, and objects by
     * their identities. */
    struct document_index partners;
    unsigned listed_sets; /* A bit for each set of identifying fields that `partners` has */
    /* For Spring: the documents of the result by their normalized names, and by their directives. */
    struct document_index properties, directives;
    struct settings_format_error *error;
};

/* ---- Splitting settings into documents, and joining them again ---- */

static void documents_free(struct documents *documents)
{
    for (size_t i = 0; i < documents->n; i++) {
        settings_free(&documents->list[i].settings);
    }
    free(documents->list);
}

static int by_number(const void *left, const void *right)
{
    const struct document *a = left, *b = right;
    return (a->number > b->number) - (a->number < b->number);
}

static struct document *document_numbered(const struct documents *documents, size_t number)
{
    const struct document wanted = {.number = number};
    if (documents->n == 0) {
        return NULL;
    }
    return bsearch(&wanted, documents->list, documents->n, sizeof(wanted), by_number);
}

/* Appends an empty document, and returns it. Returns NULL if out of memory. */
static struct document *document_append(struct documents *documents, size_t number)
{
    if (!array_reserve(&documents->list, &documents->capacity, documents->n + 1)) {
        return NULL;
    }
    documents->list[documents->n] = (struct document){.number = number};
    return &documents->list[documents->n++];
}

static size_t number_of(const struct setting *setting)
{
    return syntax_document_folder_len(setting) > 0 ? syntax_document_of(setting) : 1;
}

/* Fills the empty list with an empty document for each number in the layer. Returns false if out of
 * memory. */
static bool documents_prepare(const struct settings *layer, struct documents *documents)
{
    for (size_t i = 0; i < layer->n; i++) {
        const size_t number = number_of(&layer->list[i]);
        const bool is_new = documents->n == 0 || documents->list[documents->n - 1].number != number;
        if (is_new && document_append(documents, number) == NULL) {
            return false;
        }
    }
    if (documents->n < 2) {
        return true;
    }
    qsort(documents->list, documents->n, sizeof(*documents->list), by_number);
    size_t n_distinct = 1;
    for (size_t i = 1; i < documents->n; i++) {
        if (documents->list[i].number != documents->list[n_distinct - 1].number) {
            documents->list[n_distinct++] = documents->list[i];
        }
    }
    documents->n = n_distinct;
    return true;
}

/* Splits a layer's settings into documents. Returns false if out of memory. */
static bool documents_split(const struct settings *layer, struct documents *documents)
{
    if (!documents_prepare(layer, documents)) {
        return false;
    }
    for (size_t i = 0; i < layer->n; i++) {
        struct setting inner = layer->list[i];
        const size_t folder_len = syntax_document_folder_len(&inner);
        struct document *document = document_numbered(documents, number_of(&inner));
        inner.name += folder_len;
        inner.name_len -= folder_len;
        if (document == NULL || settings_copy(&document->settings, &inner) == NULL) {
            return false;
        }
        document->is_imported |= inner.place != 0;
    }
    return true;
}

/* Copies the document's settings to `joined`, with the document's folder before each name. Returns
 * false if out of memory. */
static bool document_store(const struct document *document, struct settings *joined)
{
    struct text name = {0};
    char folder[32] = "";
    bool ok = true;

    if (document->number > 1) {
        snprintf(folder, sizeof(folder), "---%zu/", document->number);
    }
    for (size_t i = 0; ok && i < document->settings.n; i++) {
        struct setting outer = document->settings.list[i];
        name.n = 0;
        text_add_string(&name, folder);
        text_add(&name, outer.name, outer.name_len);
        outer.name = name.bytes;
        outer.name_len = name.n;
        ok = !name.failed && settings_copy(joined, &outer) != NULL;
    }
    free(name.bytes);
    return ok;
}

/* ---- Pairing Spring documents by their activation conditions (profiles) ---- */

static bool is_below_spring(const struct setting *setting)
{
    const char *name = setting->name + syntax_document_folder_len(setting);
    return strncmp(name, "spring/", strlen("spring/")) == 0 ||
           strncmp(name, "spring.", strlen("spring.")) == 0;
}

/* Returns a term that two documents share if they have the same activation conditions, such as
 * spring.config.activate.on-profile, with the same spellings and values. The caller frees it. */
static struct text conditions_term(const struct settings *settings)
{
    struct text term = {0};

    text_add_string(&term, "if ");
    for (size_t i = 0; i < settings->n; i++) {
        const struct setting *one = &settings->list[i];
        if (spring_is_condition(one, true)) {
            text_add(&term, one->name, strlen(one->name) + 1);
            text_add(&term, one->value, strlen(one->value) + 1);
        }
    }
    return term;
}

static const char *directive_term(unsigned bit)
{
    return bit == SPRING_IMPORT ? "import" : "include";
}

/* Enters a document of the result into the indexes, or with `is_listed` false, removes it. Returns
 * false if out of memory. */
static bool profile_list(struct merger *merger, const struct document *document, bool is_listed)
{
    const size_t position = (size_t)(document - merger->result.list);
    const unsigned directives = spring_directives_of(&document->settings);
    const struct text conditions = conditions_term(&document->settings);
    struct settings spellings = {0};
    bool ok = !conditions.failed &&
              document_index_set(&merger->partners, conditions.bytes, conditions.n, position,
                                 is_listed) &&
              spring_spellings_collect(&document->settings, merger->kind, &spellings);

    for (size_t i = 0; ok && i < spellings.n; i++) {
        const struct setting *one = &spellings.list[i];
        ok = document_index_set(&merger->properties, one->name, one->name_len, position, is_listed);
    }
    for (unsigned bit = SPRING_IMPORT; ok && bit <= SPRING_INCLUDE; bit *= 2) {
        const char *term = directive_term(bit);
        ok = document_index_set(&merger->directives, term, strlen(term), position,
                                is_listed && (directives & bit) != 0);
    }
    settings_free(&spellings);
    free(conditions.bytes);
    return ok;
}

/* Returns the position of the last document with the term, or 0 if there is none. */
static size_t last_with(const struct document_index *index, const char *term, size_t term_len)
{
    const struct document_index_hits hits = document_index_find(index, term, term_len);
    return hits.n > 0 ? hits.positions[hits.n - 1] : 0;
}

/* Returns the position of the earliest document into which `upper` may move. It must not pass a
 * document that would then override one of its properties, or that has the same directive. An
 * imported file overrides its own document and all earlier ones, so an import must neither move up
 * nor be passed. */
static size_t barrier_find(const struct merger *merger, const struct settings *upper,
                           const struct settings *spellings)
{
    const unsigned directives = spring_directives_of(upper);
    size_t barrier = 0;

    if ((directives & SPRING_IMPORT) != 0) {
        return merger->result.n - 1;
    }
    for (unsigned bit = SPRING_IMPORT; bit <= SPRING_INCLUDE; bit *= 2) {
        const char *term = directive_term(bit);
        if (((directives | SPRING_IMPORT) & bit) != 0) {
            barrier = number_most(barrier, last_with(&merger->directives, term, strlen(term)));
        }
    }
    for (size_t i = 0; i < spellings->n; i++) {
        const struct setting *one = &spellings->list[i];
        barrier = number_most(barrier, last_with(&merger->properties, one->name, one->name_len));
    }
    return barrier;
}

/* Returns the last document from `barrier` on that has these conditions, and that `upper` does not
 * clash with. Returns NULL if there is none. */
static struct document *candidate_find(const struct merger *merger, const struct settings *upper,
                                       const struct text *conditions, size_t barrier)
{
    const struct document_index_hits hits =
        document_index_find(&merger->partners, conditions->bytes, conditions->n);

    for (size_t i = hits.n; i > 0 && hits.positions[i - 1] >= barrier; i--) {
        struct document *lower = &merger->result.list[hits.positions[i - 1]];
        if (merger->kind != OVERLAY_NESTED || !spring_has_clash(&lower->settings, upper)) {
            return lower;
        }
    }
    return NULL;
}

/* Whether `lower` sets a property of `upper` in another spelling, which a merge would not replace.
 * Both lists come from spring_spellings_collect(). */
static bool has_rival(const struct settings *lower, const struct settings *upper)
{
    for (size_t i = 0; i < lower->n; i++) {
        const struct setting *one = &lower->list[i];
        const struct setting *rival = settings_find(upper, one->name, one->name_len);
        if (rival != NULL && strcmp(one->value, rival->value) != 0) {
            return true;
        }
    }
    return false;
}

/* Whether a directive forbids merging `upper` into `lower`. */
static bool directives_forbid(const struct settings *lower, const struct settings *upper)
{
    return (spring_directives_of(lower) & (SPRING_IMPORT | spring_directives_of(upper))) != 0;
}

/* A key like ---2/port that was written by hand, not imported, selects its document by number. */
static bool is_chosen_by_number(const struct document *upper)
{
    return upper->number > 1 && !upper->is_imported &&
           spring_conditions_agree(&upper->settings, &(struct settings){0});
}

/* Finds the partner of a Spring document: the last earlier document with the same activation
 * conditions, unless it lies beyond the barrier. Returns false if out of memory. */
static bool profile_partner_find(const struct merger *merger, const struct document *upper,
                                 struct document **ret_partner)
{
    const struct settings *own = &upper->settings;

    if (is_chosen_by_number(upper)) {
        *ret_partner = document_numbered(&merger->result, upper->number);
        return true;
    }
    const struct text conditions = conditions_term(own);
    struct settings own_spellings = {0}, spellings = {0};
    struct document *lower = NULL;
    bool ok = !conditions.failed && spring_spellings_collect(own, merger->kind, &own_spellings);
    if (ok) {
        lower = candidate_find(merger, own, &conditions, barrier_find(merger, own, &own_spellings));
    }
    if (lower != NULL && !directives_forbid(&lower->settings, own)) {
        ok = spring_spellings_collect(&lower->settings, merger->kind, &spellings);
        if (ok && !has_rival(&spellings, &own_spellings)) {
            *ret_partner = lower;
        }
    }
    settings_free(&spellings);
    settings_free(&own_spellings);
    free(conditions.bytes);
    return ok || syntax_fail_memory(merger->error);
}

/* ---- Pairing Kubernetes objects by kind and name ---- */

static const struct setting *field_find(const struct settings *settings, const char *name)
{
    return settings_find(settings, name, strlen(name));
}

static bool is_object(const struct settings *settings)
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

/* Finds the partner of a Kubernetes object: the earlier object with the same kind, name and
 * namespace. If several objects match, or none, the document number decides. `is_alone` says that
 * `upper` is its layer's only document. Sets *ret_partner to NULL for a new object. */
static bool object_partner_find(struct merger *merger, const struct document *upper, bool is_alone,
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
        const bool renames = !is_object(&upper->settings) || (is_alone && merger->result.n == 1);
        match = changes_namespace || renames ? numbered : NULL;
    }
    if (match == NULL && !is_object(&upper->settings)) {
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

/* ---- Merging the layers ---- */

/* The signs that tell which kind of file the layers are. */
struct traits {
    bool has_condition;  /* An activation condition, whose name may have slashes for its dots */
    bool has_spring;     /* A name below "spring" */
    bool has_object;     /* A layer that begins with a Kubernetes object */
    bool has_documents;  /* A layer with several documents */
    unsigned directives; /* Spring's directives in any layer */
    unsigned repeated;   /* Those in more than one layer */
};

static struct traits traits_find(const struct settings *layers, size_t n)
{
    struct traits traits = {0};

    for (const struct settings *layer = layers; layer < layers + n; layer++) {
        for (size_t i = 0; i < layer->n; i++) {
            const struct setting *one = &layer->list[i];
            traits.has_condition |= spring_is_condition(one, true);
            traits.has_spring |= is_below_spring(one);
            traits.has_documents |= syntax_document_of(one) != 0;
        }
        traits.has_object |= is_object(layer);
        const unsigned directives = spring_directives_of(layer);
        traits.repeated |= traits.directives & directives;
        traits.directives |= directives;
    }
    return traits;
}

/* Whether Spring might obey the directives differently if all layers were one document. */
static bool directives_need_documents(const struct traits *traits)
{
    return ((traits->directives & SPRING_IMPORT) | traits->repeated) != 0;
}

static enum pairing yaml_pairing_find(const struct traits *traits)
{
    if (traits->has_condition) {
        return PAIRING_CONDITION;
    }
    if (traits->has_object) {
        return PAIRING_OBJECT;
    }
    return traits->has_spring || traits->directives != 0 ? PAIRING_CONDITION : PAIRING_NUMBER;
}

/* Chooses how documents are paired. Only YAML and .properties files can have several documents. */
static enum pairing pairing_find(const struct traits *traits, const struct format *format)
{
    if (format == format_named("yaml")) {
        return yaml_pairing_find(traits);
    }
    if (format == format_named("properties")) {
        return traits->has_object ? PAIRING_NUMBER : PAIRING_CONDITION;
    }
    return PAIRING_NUMBER;
}

/* Merges `upper` into `lower`. `is_overlay` is false for the settings of the first layer. */
static bool settings_lay(const struct merger *merger, struct settings *lower,
                         const struct settings *upper, bool is_overlay)
{
    if (!merger->has_objects || !is_overlay) {
        return overlay_add(lower, upper, merger->kind) || syntax_fail_memory(merger->error);
    }
    struct settings plain = {0};
    bool ok = kustomize_overlay_read(lower, upper, &plain, merger->error);
    if (ok && !overlay_add(lower, &plain, merger->kind)) {
        ok = syntax_fail_memory(merger->error);
    }
    settings_free(&plain);
    return ok;
}

/* Merges the document into `partner`, or appends it to the result if `partner` is NULL. */
static bool document_lay(struct merger *merger, const struct document *upper,
                         struct document *partner, bool is_overlay)
{
    struct documents *result = &merger->result;

    if (partner == NULL) {
        const size_t number = result->n > 0 ? result->list[result->n - 1].number + 1 : 1;
        partner = document_append(result, upper->number > number ? upper->number : number);
    }
    if (partner == NULL) {
        return syntax_fail_memory(merger->error);
    }
    partner->is_taken = true;
    const bool is_profile = merger->pairing == PAIRING_CONDITION;
    if (is_profile && !profile_list(merger, partner, false)) {
        return syntax_fail_memory(merger->error);
    }
    if (!settings_lay(merger, &partner->settings, &upper->settings, is_overlay)) {
        return false;
    }
    if (is_profile && !profile_list(merger, partner, true)) {
        return syntax_fail_memory(merger->error);
    }
    return true;
}

/* Converts the document to dotted names. That precedes the merge, so that server.port in one layer
 * replaces server/port in another. */
static bool document_dot(struct document *document, struct settings_format_error *error)
{
    struct settings nested = document->settings;
    document->settings = (struct settings){0};
    const bool ok = dotted_make(&nested, &document->settings, error);
    settings_free(&nested);
    return ok;
}

static bool partner_find(struct merger *merger, const struct document *upper, bool is_alone,
                         struct document **ret_partner)
{
    if (merger->pairing == PAIRING_CONDITION) {
        return profile_partner_find(merger, upper, ret_partner);
    }
    return object_partner_find(merger, upper, is_alone, ret_partner);
}

static bool layer_add_by_document(struct merger *merger, const struct settings *layer)
{
    const bool is_first = merger->result.n == 0;
    struct documents uppers = {0};
    bool ok = documents_split(layer, &uppers) || syntax_fail_memory(merger->error);

    for (size_t i = 0; i < merger->result.n; i++) {
        merger->result.list[i].is_taken = false;
    }
    if (merger->pairing == PAIRING_OBJECT) {
        document_index_free(&merger->partners);
        merger->listed_sets = 0;
    }
    for (size_t i = 0; ok && i < uppers.n; i++) {
        struct document *upper = &uppers.list[i], *partner = NULL;
        ok = (!merger->is_dotted || document_dot(upper, merger->error)) &&
             (is_first || partner_find(merger, upper, uppers.n == 1, &partner)) &&
             document_lay(merger, upper, partner, !is_first);
    }
    documents_free(&uppers);
    return ok;
}

/* Merges the layers key by key into `joined`, which pairs their documents by number. */
static bool layers_add_by_number(const struct merger *merger, const struct settings *layers,
                                 size_t n, struct settings *joined)
{
    for (size_t i = 0; i < n; i++) {
        if (!settings_lay(merger, joined, &layers[i], joined->n > 0)) {
            return false;
        }
    }
    return true;
}

/* Removes each property that a later document sets again, except for directives. All documents must
 * be without conditions. Returns false if out of memory. */
static bool overridden_drop(struct documents *documents)
{
    struct document_index roots = {0};
    bool ok = true;

    for (size_t position = documents->n; ok && position-- > 0;) {
        struct settings *all = &documents->list[position].settings, overridden = {0};
        for (size_t i = 0; ok && i < all->n; i++) {
            const struct setting *one = &all->list[i];
            const size_t root_len = overlay_root_len(one, OVERLAY_INDEXED);
            if (last_with(&roots, one->name, root_len) > position) {
                ok = settings_copy(&overridden, one) != NULL;
            } else if (spring_directive_of(one) == 0) {
                ok = document_index_set(&roots, one->name, root_len, position, true);
            }
        }
        ok = ok && overlay_subtract(all, &overridden, OVERLAY_INDEXED);
        settings_free(&overridden);
    }
    document_index_free(&roots);
    return ok;
}

/* Appends a document with the layer's contested settings, if it has any. Leaves out the names in
 * `omitted`. Returns false if out of memory. */
static bool contested_append(struct documents *result, const struct settings *layer,
                             const struct settings *contested, const struct settings *omitted)
{
    struct document *document = document_append(result, result->n + 1);
    if (document == NULL) {
        return false;
    }
    struct settings spellings = {0};
    bool ok = spring_spellings_collect(layer, OVERLAY_NESTED, &spellings);
    for (size_t i = 0; ok && i < spellings.n; i++) {
        const struct setting *entry = &spellings.list[i], *one = &layer->list[entry->line];
        if (settings_find(contested, entry->name, entry->name_len) != NULL &&
            settings_find(omitted, one->name, one->name_len) == NULL) {
            ok = settings_copy(&document->settings, one) != NULL;
        }
    }
    settings_free(&spellings);
    settings_sort(&document->settings);
    if (document->settings.n == 0) {
        settings_free(&document->settings);
        result->n--;
    }
    return ok;
}

/* Replaces the result, for layers of one document each. The first document becomes the merge of all
 * layers, which suits a program that reads only one, such as Helm. Further documents repeat the
 * contested settings in the order of their layers, so that Spring reads the same as from the files.
 */
static bool merge_and_repeat(struct merger *merger, const struct settings *layers, size_t n)
{
    struct settings merged = {0}, contested = {0};
    const struct settings none = {0};

    documents_free(&merger->result);
    merger->result = (struct documents){0};
    bool ok = document_append(&merger->result, 1) != NULL &&
              layers_add_by_number(merger, layers, n, &merged) &&
              spring_contested_collect(layers, n, &contested);
    for (size_t i = 0; ok && i < n; i++) {
        /* Of the first layer, only the settings that the merge has lost need to be repeated. */
        ok = contested_append(&merger->result, &layers[i], &contested, i == 0 ? &merged : &none);
    }
    settings_free(&contested);
    if (!ok) {
        settings_free(&merged);
        return syntax_fail_memory(merger->error);
    }
    merger->result.list[0].settings = merged;
    return true;
}

/* Merges the layers into `joined`, and pairs their documents by condition or by object. */
static bool layers_add_by_document(struct merger *merger, const struct settings *layers, size_t n,
                                   const struct traits *traits, struct settings *joined)
{
    for (size_t i = 0; i < n; i++) {
        if (!layer_add_by_document(merger, &layers[i])) {
            return false;
        }
    }
    const bool is_unconditional = merger->pairing == PAIRING_CONDITION && !traits->has_condition;
    if (is_unconditional && merger->kind == OVERLAY_INDEXED && !overridden_drop(&merger->result)) {
        return syntax_fail_memory(merger->error);
    }
    const bool may_merge_all =
        is_unconditional && !traits->has_documents && !directives_need_documents(traits);
    /* The first document would gain nothing from a second spelling of its own settings. */
    if (may_merge_all && merger->kind == OVERLAY_NESTED && merger->result.n > 1 &&
        !spring_differ_only_in_nesting(layers, n) && !merge_and_repeat(merger, layers, n)) {
        return false;
    }
    for (size_t i = 0; i < merger->result.n; i++) {
        if (!document_store(&merger->result.list[i], joined)) {
            return syntax_fail_memory(merger->error);
        }
    }
    return true;
}

/* ---- Refusing a merge by number that would change the meaning ---- */

/* Fails if a document of `uppers` has other conditions than the one with its number in `lowers`. */
static bool conditions_check(const struct documents *lowers, const struct documents *uppers,
                             struct settings_format_error *error)
{
    for (size_t i = 0; i < uppers->n; i++) {
        const struct document *upper = &uppers->list[i];
        const struct document *lower = document_numbered(lowers, upper->number);
        if (lower != NULL && !is_chosen_by_number(upper) &&
            !spring_conditions_agree(&lower->settings, &upper->settings)) {
            return syntax_fail(error, 0,
                               "document %zu of an overlay would be merged into one with another "
                               "Spring condition; render with --format yaml, which keeps both",
                               upper->number);
        }
    }
    return true;
}

static bool layer_conditions_check(const struct settings *lower, const struct settings *upper,
                                   struct settings_format_error *error)
{
    struct documents lowers = {0}, uppers = {0};
    bool ok;

    if (documents_split(lower, &lowers) && documents_split(upper, &uppers)) {
        ok = conditions_check(&lowers, &uppers, error);
    } else {
        ok = syntax_fail_memory(error);
    }
    documents_free(&lowers);
    documents_free(&uppers);
    return ok;
}

/* Whether the later layer `upper` spells a property of the earlier layer `lower` differently, and
 * so does not replace that property. */
static bool respelling_find(const struct settings *lower, const struct settings *upper,
                            struct settings_format_error *error)
{
    struct settings below = {0}, above = {0};
    const bool ok = spring_spellings_collect(lower, OVERLAY_NESTED, &below) &&
                    spring_spellings_collect(upper, OVERLAY_NESTED, &above);
    bool is_found = false;

    for (size_t i = 0; ok && !is_found && i < below.n; i++) {
        const struct setting *one = &below.list[i];
        const struct setting *rival = settings_find(&above, one->name, one->name_len);
        is_found = rival != NULL && settings_find(upper, one->value, one->value_len) == NULL;
        if (is_found) {
            (void)syntax_fail(
                error, 0,
                "the overlay's \"%.150s\" does not replace \"%.150s\". If they are one "
                "setting, spell them alike. Otherwise set both in the overlay",
                rival->value, one->value);
        }
    }
    settings_free(&below);
    settings_free(&above);
    return is_found;
}

/* Fails if merging the layers key by key loses one of Spring's imports, included profiles or
 * conditions. For YAML it also fails on two spellings of what may be one setting. */
static bool number_merge_check(const struct settings *layers, size_t n, const struct traits *traits,
                               bool is_yaml, struct settings_format_error *error)
{
    const unsigned lost = spring_directives_lost(layers, n);

    if (lost != 0) {
        return syntax_fail(error, 0,
                           "an overlay replaces an earlier %s, although Spring would obey both "
                           "files. Repeat the earlier entries in the overlay, or render with "
                           "--format yaml",
                           (lost & SPRING_IMPORT) != 0 ? "spring.config.import"
                                                       : "spring.profiles.include");
    }
    for (size_t upper = 1; upper < n; upper++) {
        for (size_t lower = 0; lower < upper && layers[upper].n > 0; lower++) {
            if (traits->has_condition &&
                !layer_conditions_check(&layers[lower], &layers[upper], error)) {
                return false;
            }
            if (is_yaml && respelling_find(&layers[lower], &layers[upper], error)) {
                return false;
            }
        }
    }
    return true;
}

/* Fails if a layer has further documents, which the output cannot hold. */
static bool single_documents_check(const struct settings *layers, size_t n,
                                   struct settings_format_error *error)
{
    for (const struct settings *layer = layers; layer < layers + n; layer++) {
        for (size_t i = 0; i < layer->n; i++) {
            if (syntax_document_of(&layer->list[i]) != 0) {
                return syntax_fail(
                    error, 0,
                    "\"%.300s\" is in a further document, which this output cannot "
                    "hold. Render with --format yaml, or import each document into a "
                    "prefix of its own",
                    layer->list[i].name);
            }
        }
    }
    return true;
}

bool layers_check_for_variables(const struct settings *layers, size_t n,
                                struct settings_format_error *ret_error)
{
    const struct traits traits = traits_find(layers, n);

    return single_documents_check(layers, n, ret_error) &&
           number_merge_check(layers, n, &traits, false, ret_error);
}

/* Checks the layers, and merges them key by key. */
static bool layers_merge_by_number(const struct merger *merger, const struct settings *layers,
                                   size_t n, const struct traits *traits,
                                   const struct format *format, struct settings *joined)
{
    const bool is_yaml = format == format_named("yaml");

    if (format != NULL && !is_yaml && !single_documents_check(layers, n, merger->error)) {
        return false;
    }
    if (!number_merge_check(layers, n, traits, is_yaml, merger->error)) {
        return false;
    }
    struct document merged = {0};
    bool ok = layers_add_by_number(merger, layers, n, &merged.settings);
    if (ok && merger->is_dotted) {
        ok = document_dot(&merged, merger->error);
    }
    *joined = merged.settings;
    return ok;
}

bool layers_merge_as(const struct settings *layers, size_t n, const struct format *format,
                     struct settings *joined, struct settings_format_error *ret_error)
{
    const struct traits traits = traits_find(layers, n);
    struct merger merger = {.pairing = pairing_find(&traits, format),
                            .kind = format != NULL ? OVERLAY_NESTED : OVERLAY_FLAT,
                            .is_dotted = format == format_named("properties"),
                            .has_objects = traits.has_object,
                            .error = ret_error};
    bool ok;

    if (merger.pairing == PAIRING_NUMBER) {
        ok = layers_merge_by_number(&merger, layers, n, &traits, format, joined);
    } else {
        merger.kind = merger.is_dotted ? OVERLAY_INDEXED : OVERLAY_NESTED;
        ok = layers_add_by_document(&merger, layers, n, &traits, joined);
    }
    joined->is_for_spring = merger.pairing == PAIRING_CONDITION;
    settings_sort(joined);
    documents_free(&merger.result);
    document_index_free(&merger.partners);
    document_index_free(&merger.properties);
    document_index_free(&merger.directives);
    return ok;
}
