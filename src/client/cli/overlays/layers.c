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
 * The merge fails where Spring or kustomize would read the layers differently from the result.
 */
#include "client/cli/overlays/layers.h"

#include "client/cli/overlays/document_part.h"
#include "client/cli/overlays/dotted.h"
#include "client/cli/overlays/kustomize.h"
#include "client/cli/overlays/pairing.h"
#include "client/cli/overlays/spring.h"
#include "document/tree/nested.h"

#include <string.h>

/* ---- Merging the layers ---- */

static bool is_below_spring(const struct setting *setting)
{
    const char *name = setting->name + syntax_document_folder_len(setting);
    return strncmp(name, "spring/", strlen("spring/")) == 0 ||
           strncmp(name, "spring.", strlen("spring.")) == 0;
}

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
        traits.has_object |= pairing_is_object(layer);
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

static enum merger_pairing yaml_pairing_find(const struct traits *traits)
{
    if (traits->has_condition) {
        return MERGER_BY_CONDITION;
    }
    if (traits->has_object) {
        return MERGER_BY_OBJECT;
    }
    return traits->has_spring || traits->directives != 0 ? MERGER_BY_CONDITION : MERGER_BY_NUMBER;
}

/* Chooses how documents are paired. Only YAML and .properties files can have several documents. */
static enum merger_pairing pairing_find(const struct traits *traits,
                                        const struct overlay_format *format)
{
    if (format == overlay_format_named("yaml")) {
        return yaml_pairing_find(traits);
    }
    if (format == overlay_format_named("properties")) {
        return traits->has_object ? MERGER_BY_NUMBER : MERGER_BY_CONDITION;
    }
    return MERGER_BY_NUMBER;
}

/* Merges `upper` into `lower` with `add`. `is_overlay` is false for the settings of the first layer. */
static bool settings_lay(const struct merger *merger, struct settings *lower,
                         const struct settings *upper, bool is_overlay, typeof(overlay_add) *add)
{
    if (!merger->has_objects || !is_overlay) {
        return add(lower, upper, merger->kind) || syntax_fail_memory(merger->error);
    }
    struct settings plain = {0};
    bool ok = kustomize_overlay_read(lower, upper, &plain, merger->error);
    if (ok && !add(lower, &plain, merger->kind)) {
        ok = syntax_fail_memory(merger->error);
    }
    settings_free(&plain);
    return ok;
}

/* Merges an overlay's settings into a Spring document. Any number of documents may have the same
 * partner, so only a part of it is read and changed. */
static bool profile_lay(struct merger *merger, const struct settings *upper,
                        struct document *partner)
{
    struct settings before = {0}, after = {0};
    bool ok = false;

    if (!document_part_copy(partner, upper, &before) ||
        !document_part_copy(partner, upper, &after) ||
        !pairing_profile_list(merger, partner, &before, false)) {
        (void)syntax_fail_memory(merger->error);
        goto done;
    }
    if (!settings_lay(merger, &after, upper, true, overlay_add_to_part)) {
        goto done;
    }
    if (!document_part_store(partner, &before, &after, merger->kind)) {
        (void)syntax_fail_memory(merger->error);
        goto done;
    }
    settings_sort(&after);
    ok = pairing_profile_list(merger, partner, &after, true) || syntax_fail_memory(merger->error);
done:
    settings_free(&before);
    settings_free(&after);
    return ok;
}

/* Merges the document into `partner`, or appends it to the result if `partner` is NULL. */
static bool document_lay(struct merger *merger, const struct document *upper,
                         struct document *partner, bool is_overlay)
{
    struct documents *result = &merger->result;
    const bool is_profile = merger->pairing == MERGER_BY_CONDITION;

    if (is_profile && partner != NULL) {
        return profile_lay(merger, &upper->settings, partner);
    }
    if (partner == NULL) {
        const size_t number = result->n > 0 ? result->list[result->n - 1].number + 1 : 1;
        partner = document_append(result, upper->number > number ? upper->number : number);
    }
    if (partner == NULL) {
        return syntax_fail_memory(merger->error);
    }
    partner->is_taken = true;
    if (!settings_lay(merger, &partner->settings, &upper->settings, is_overlay, overlay_add)) {
        return false;
    }
    if (is_profile && !pairing_profile_list(merger, partner, &partner->settings, true)) {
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
    if (merger->pairing == MERGER_BY_CONDITION) {
        return pairing_profile_find(merger, upper, ret_partner);
    }
    return pairing_object_find(merger, upper, is_alone, ret_partner);
}

static bool layer_add_by_document(struct merger *merger, const struct settings *layer)
{
    const bool is_first = merger->result.n == 0;
    struct documents uppers = {0};
    bool ok = documents_split(layer, &uppers) || syntax_fail_memory(merger->error);

    for (size_t i = 0; i < merger->result.n; i++) {
        merger->result.list[i].is_taken = false;
    }
    if (merger->pairing == MERGER_BY_OBJECT) {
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
        if (!settings_lay(merger, joined, &layers[i], joined->n > 0, overlay_add)) {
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
            if (document_index_last(&roots, one->name, root_len) > position) {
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
    for (size_t i = 0; i < merger->result.n; i++) {
        document_part_close(&merger->result.list[i]);
    }
    const bool is_unconditional = merger->pairing == MERGER_BY_CONDITION && !traits->has_condition;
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
        if (lower != NULL && !pairing_is_by_number(upper) &&
            !spring_conditions_agree(&lower->settings, &upper->settings)) {
            return syntax_fail(
                error, 0,
                "document %zu of an overlay would be merged into one with another "
                "Spring condition; render with --format yaml, which keeps both. If "
                "it is always to apply, import it without the condition, with --delete",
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

/* Fails if the later layer `upper` spells a property of the earlier layer `lower` differently, and
 * so does not replace that property. */
static bool spellings_check(const struct settings *lower, const struct settings *upper,
                            struct settings_format_error *error)
{
    struct settings respelt = {0};
    bool ok = spring_respellings_add(lower, upper, &respelt) || syntax_fail_memory(error);

    if (ok && respelt.n > 0) {
        ok = syntax_fail(
            error, 0,
            "the overlay's \"%.150s\" does not replace \"%.150s\". If they are one "
            "setting, spell them alike, and import with --delete. Otherwise set both in the "
            "overlay",
            upper->list[respelt.list->line].name, respelt.list->value);
    }
    settings_free(&respelt);
    return ok;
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
                           "files. Repeat the earlier entries in the overlay, as one text with "
                           "commas, or render with --format yaml",
                           (lost & SPRING_IMPORT) != 0 ? "spring.config.import"
                                                       : "spring.profiles.include");
    }
    for (size_t upper = 1; upper < n; upper++) {
        for (size_t lower = 0; lower < upper && layers[upper].n > 0; lower++) {
            if (traits->has_condition &&
                !layer_conditions_check(&layers[lower], &layers[upper], error)) {
                return false;
            }
            if (is_yaml && !spellings_check(&layers[lower], &layers[upper], error)) {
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
                    "prefix of its own, with --delete",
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
                                   const struct overlay_format *format, struct settings *joined)
{
    const bool is_yaml = format == overlay_format_named("yaml");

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

bool layers_merge_as(const struct settings *layers, size_t n, const struct overlay_format *format,
                     struct settings *joined, struct settings_format_error *ret_error)
{
    const struct traits traits = traits_find(layers, n);
    struct merger merger = {.pairing = pairing_find(&traits, format),
                            .kind = format != NULL ? OVERLAY_NESTED : OVERLAY_FLAT,
                            .is_dotted = format == overlay_format_named("properties"),
                            .has_objects = traits.has_object,
                            .error = ret_error};
    bool ok;

    if (merger.pairing == MERGER_BY_NUMBER) {
        ok = layers_merge_by_number(&merger, layers, n, &traits, format, joined);
    } else {
        merger.kind = merger.is_dotted ? OVERLAY_INDEXED : OVERLAY_NESTED;
        ok = layers_add_by_document(&merger, layers, n, &traits, joined);
    }
    joined->is_for_spring = merger.pairing == MERGER_BY_CONDITION;
    settings_sort(joined);
    documents_free(&merger.result);
    document_index_free(&merger.partners);
    document_index_free(&merger.properties);
    document_index_free(&merger.directives);
    return ok;
}
