/* Compares the names of settings by the rules of Spring Boot. */
#include "client/cli/overlays/spring.h"

#include "document/tree/nested.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

/* What surrounds the entries of a directive, in a list with commas or in a JSON array. */
#define ENTRY_SEPARATORS ",[]\" \t\n"

bool spring_is_condition(const struct setting *setting, bool is_nested)
{
    const size_t skip = syntax_document_folder_len(setting);
    return syntax_is_condition(setting->name + skip, setting->name_len - skip, is_nested) &&
           setting->value_len > 0 && !nested_is_vacant(setting);
}

/* Writes the first `n` bytes of a name in lower case, without dashes and underscores, and with one
 * dot between its levels. `out` must hold n + 1 bytes. Returns the new length. */
static size_t name_normalize(const char *name, size_t n, char *out)
{
    size_t length = 0;

    for (size_t at = 0; at < n; at++) {
        if (strchr("-_]", name[at]) != NULL) {
            continue;
        }
        if (strchr("./[", name[at]) == NULL) {
            out[length++] = (char)tolower((unsigned char)name[at]);
        } else if (length > 0 && out[length - 1] != '.') {
            out[length++] = '.';
        }
    }
    out[length] = '\0';
    return length;
}

/* Whether the normalized name is the property, or an item of it. */
static bool is_within(const char *name, const char *property)
{
    const size_t n = strlen(property);
    return strncmp(name, property, n) == 0 && (name[n] == '\0' || name[n] == '.');
}

unsigned spring_directive_of(const struct setting *setting)
{
    const char *name = setting->name + syntax_document_folder_len(setting);
    char head[64] = "";

    name_normalize(name, strnlen(name, sizeof(head) - 1), head);
    if (is_within(head, "spring.config.import")) {
        return SPRING_IMPORT;
    }
    return is_within(head, "spring.profiles.include") ? SPRING_INCLUDE : 0;
}

unsigned spring_directives_of(const struct settings *settings)
{
    unsigned directives = 0;

    for (size_t i = 0; i < settings->n; i++) {
        directives |= spring_directive_of(&settings->list[i]);
    }
    return directives;
}

/* Returns the length of the setting's name without the index of a list, and all that follows it. */
static size_t unindexed_len(const struct setting *one)
{
    size_t n = 0;
    while (n < one->name_len &&
           !(one->name[n] == '[' && isdigit((unsigned char)one->name[n + 1]))) {
        n++;
    }
    return n;
}

size_t spring_name_normalize(const struct setting *setting, char *ret_name)
{
    return name_normalize(setting->name, unindexed_len(setting), ret_name);
}

/* Appends the setting's entry to an index of spellings. Returns NULL if out of memory. */
static struct setting *spelling_add(struct settings *spellings, const struct setting *one,
                                    enum overlay_kind kind)
{
    const size_t n = unindexed_len(one);
    struct setting *entry = settings_add(spellings, one->name, n, one->name,
                                         kind == OVERLAY_INDEXED ? n : one->name_len);
    if (entry != NULL) {
        entry->name_len = name_normalize(one->name, n, entry->name);
    }
    return entry;
}

bool spring_spellings_collect(const struct settings *settings, enum overlay_kind kind,
                              struct settings *spellings)
{
    for (size_t i = 0; i < settings->n; i++) {
        if (spring_is_condition(&settings->list[i], true)) {
            continue;
        }
        struct setting *entry = spelling_add(spellings, &settings->list[i], kind);
        if (entry == NULL) {
            return false;
        }
        entry->line = i;
    }
    settings_sort(spellings);
    return true;
}

/* Returns the plain value in `other` whose name is a map that contains `one`, or NULL. An empty map
 * is no such value. Neither is an earlier null or [], which only waits to be filled. */
static const struct setting *clash_find(const struct setting *one, const struct settings *other,
                                        bool is_other_earlier)
{
    for (size_t at = 0; at < one->name_len; at++) {
        if (!nested_opens_level(one, at)) {
            continue;
        }
        const struct setting *value = settings_find(other, one->name, at);
        if (value != NULL &&
            !(is_other_earlier ? nested_is_vacant(value) : nested_is_empty_map(value))) {
            return value;
        }
    }
    return NULL;
}

bool spring_has_clash(const struct settings *lower, const struct settings *upper)
{
    for (size_t i = 0; i < upper->n; i++) {
        if (clash_find(&upper->list[i], lower, true) != NULL) {
            return true;
        }
    }
    for (size_t i = 0; i < lower->n; i++) {
        if (clash_find(&lower->list[i], upper, false) != NULL) {
            return true;
        }
    }
    return false;
}

/* Adds to `contested` both sides of each clash between a map in `own` and a value in `other`. */
static bool clashes_add(const struct settings *own, const struct settings *other,
                        bool is_other_earlier, struct settings *contested)
{
    for (size_t i = 0; i < own->n; i++) {
        const struct setting *value = clash_find(&own->list[i], other, is_other_earlier);
        if (value != NULL && (spelling_add(contested, &own->list[i], OVERLAY_NESTED) == NULL ||
                              spelling_add(contested, value, OVERLAY_NESTED) == NULL)) {
            return false;
        }
    }
    return true;
}

bool spring_respellings_add(const struct settings *lower, const struct settings *upper,
                            struct settings *contested)
{
    struct settings below = {0}, above = {0};
    bool ok = spring_spellings_collect(lower, OVERLAY_NESTED, &below) &&
              spring_spellings_collect(upper, OVERLAY_NESTED, &above);

    for (size_t i = 0; ok && i < below.n; i++) {
        struct setting *one = &below.list[i];
        const struct setting *rival = settings_find(&above, one->name, one->name_len);
        if (rival != NULL && settings_find(upper, one->value, one->value_len) == NULL) {
            one->line = rival->line;
            ok = settings_copy(contested, one) != NULL;
        }
    }
    settings_free(&below);
    settings_free(&above);
    return ok;
}

bool spring_contested_collect(const struct settings *layers, size_t n, struct settings *contested)
{
    for (const struct settings *upper = layers; upper < layers + n; upper++) {
        for (const struct settings *lower = layers; lower < upper && upper->n > 0; lower++) {
            if (!clashes_add(upper, lower, true, contested) ||
                !clashes_add(lower, upper, false, contested) ||
                !spring_respellings_add(lower, upper, contested)) {
                return false;
            }
        }
    }
    settings_sort(contested);
    return true;
}

static bool is_nested_differently(const char *a, const char *b)
{
    size_t at = 0;

    while (a[at] != '\0' && (a[at] == '/' ? '.' : a[at]) == (b[at] == '/' ? '.' : b[at])) {
        at++;
    }
    return a[at] == b[at] && strcmp(a, b) != 0;
}

bool spring_differ_only_in_nesting(const struct settings *layers, size_t n)
{
    struct settings below = {0};
    bool holds = spring_spellings_collect(layers, OVERLAY_NESTED, &below);

    for (size_t upper = 1; holds && upper < n; upper++) {
        struct settings above = {0};
        holds = spring_spellings_collect(&layers[upper], OVERLAY_NESTED, &above);
        for (size_t i = 0; holds && i < above.n; i++) {
            const struct setting *one = &above.list[i];
            const struct setting *twin = settings_find(&below, one->name, one->name_len);
            holds = twin != NULL && is_nested_differently(one->value, twin->value);
        }
        settings_free(&above);
    }
    settings_free(&below);
    return holds;
}

static bool has_same_condition(const struct settings *settings, const struct setting *condition)
{
    char wanted[128], name[128];

    name_normalize(condition->name, strnlen(condition->name, sizeof(wanted) - 1), wanted);
    for (size_t i = 0; i < settings->n; i++) {
        const struct setting *one = &settings->list[i];
        name_normalize(one->name, strnlen(one->name, sizeof(name) - 1), name);
        if (strcmp(name, wanted) == 0 && strcmp(one->value, condition->value) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_all_conditions(const struct settings *settings, const struct settings *of)
{
    for (size_t i = 0; i < of->n; i++) {
        if (spring_is_condition(&of->list[i], true) &&
            !has_same_condition(settings, &of->list[i])) {
            return false;
        }
    }
    return true;
}

bool spring_conditions_agree(const struct settings *a, const struct settings *b)
{
    return has_all_conditions(a, b) && has_all_conditions(b, a);
}

/* Like spring_directive_of(), but also knows the names that directives have as variables. */
static unsigned directive_or_variable_of(const struct setting *setting)
{
    if (strcasecmp(setting->name, "SPRING_CONFIG_IMPORT") == 0) {
        return SPRING_IMPORT;
    }
    if (strcasecmp(setting->name, "SPRING_PROFILES_INCLUDE") == 0) {
        return SPRING_INCLUDE;
    }
    return spring_directive_of(setting);
}

/* Moves *at to the next entry of a directive's value. Returns its length, or 0 at the end. */
static size_t entry_find(const char **at)
{
    *at += strspn(*at, ENTRY_SEPARATORS);
    return strcspn(*at, ENTRY_SEPARATORS);
}

static bool has_entry(const char *value, const char *entry, size_t entry_len)
{
    for (size_t n; (n = entry_find(&value)) > 0; value += n) {
        if (n == entry_len && memcmp(value, entry, n) == 0) {
            return true;
        }
    }
    return false;
}

/* Whether an entry of `directive` is missing from the last of the `n` later layers that has the
 * same directive in the same document. */
static bool entry_is_lost(const struct setting *directive, const char *entry, size_t entry_len,
                          const struct settings *later, size_t n)
{
    const unsigned bit = directive_or_variable_of(directive);
    bool is_replaced = false;

    while (!is_replaced && n-- > 0) {
        for (size_t i = 0; i < later[n].n; i++) {
            const struct setting *one = &later[n].list[i];
            if (directive_or_variable_of(one) != bit ||
                syntax_document_of(one) != syntax_document_of(directive)) {
                continue;
            }
            if (has_entry(one->value, entry, entry_len)) {
                return false;
            }
            is_replaced = true;
        }
    }
    return is_replaced;
}

unsigned spring_directives_lost(const struct settings *layers, size_t n)
{
    unsigned lost = 0;

    for (size_t lower = 0; lower + 1 < n; lower++) {
        for (size_t i = 0; i < layers[lower].n; i++) {
            const struct setting *one = &layers[lower].list[i];
            const unsigned bit = directive_or_variable_of(one);
            const char *at = bit != 0 && !nested_is_vacant(one) ? one->value : "";
            for (size_t length; (length = entry_find(&at)) > 0; at += length) {
                lost |= entry_is_lost(one, at, length, &layers[lower + 1], n - lower - 1) ? bit : 0;
            }
        }
    }
    return lost;
}
