/* Flattens nested keys and lists into Java property names, such as server.port
 * and hosts[0].name. The names are those that Spring reads from YAML:
 *
 *   YAML                               .properties
 *   server: {port: 8080}               server.port=8080
 *   hosts: [a, {name: b}]              hosts[0]=a and hosts[1].name=b
 *   labels: {kubernetes.io/name: web}  labels.kubernetes.io/name=web
 *   map: {"[a.b]": 1}                  map[a.b]=1
 *   a: null, or a: []                  a=
 *   a: {}                              nothing
 *
 * A slash between square brackets, as in app.url[/a/b], is part of the name. So is any slash in a
 * name from a .properties file. server.port and server/port in one prefix collide, which is an
 * error.
 */
#include "client/cli/overlays/dotted.h"

#include "document/tree/nested.h"

#include <stdio.h>
#include <stdlib.h>

/* Limits the total size of the generated names. It can far exceed the input, because each item of a
 * list repeats the list's name. */
#define NAMES_BYTES_MAX (64u << 20)

struct dotter {
    struct settings *dotted;
    struct text name;
    size_t names_bytes;
    /* The index of the input setting that is being converted. Each generated property stores this
     * index in its `line` field. If two properties get the same name, the error can then name the
     * original key. */
    size_t source;
    struct settings_format_error *error;
};

/* Whether byte `at` of the name is a slash that becomes a dot. Names from a file's second YAML
 * document begin with ---2/, and so on. That slash stays, because the file writer needs it to
 * separate the documents. */
static bool joins_levels(const struct setting *setting, size_t at)
{
    return nested_opens_level(setting, at) &&
           (syntax_document_of(setting) == 0 || at != strcspn(setting->name, "/"));
}

static bool property_add(struct dotter *dotter, const char *value, size_t n, uint32_t shape)
{
    dotter->names_bytes += dotter->name.n;
    if (dotter->dotted->n == SETTINGS_NAMES_MAX || dotter->names_bytes > NAMES_BYTES_MAX) {
        return syntax_fail(dotter->error, 0,
                           "the properties would have more than %d names, or %u MiB of them",
                           SETTINGS_NAMES_MAX, NAMES_BYTES_MAX >> 20);
    }
    if (dotter->name.failed) {
        return syntax_fail_memory(dotter->error);
    }
    struct setting *property =
        settings_add(dotter->dotted, dotter->name.bytes, dotter->name.n, value, n);
    if (property == NULL) {
        return syntax_fail_memory(dotter->error);
    }
    property->shape = shape & SETTING_REFERENCES;
    property->place = (uint32_t)dotter->dotted->n;
    property->line = dotter->source;
    return true;
}

/* Adds the properties for a parsed value, recursively. As in Spring, null and an empty list give an
 * empty value, and an empty map gives no property. */
static bool node_add(struct dotter *dotter, const struct tree_node *node)
{
    if (tree_n_members(node) == 0 && node->kind != TREE_OBJECT) {
        return property_add(dotter, node->text, node->kind == TREE_NULL ? 0 : node->n, 0);
    }
    const size_t n = dotter->name.n;
    bool ok = true;
    for (size_t i = 0; ok && i < node->n; i++) {
        const struct tree_node *member = &node->members[i];
        if (node->kind == TREE_OBJECT) {
            text_add_string(&dotter->name, member->name[0] == '[' ? "" : ".");
            text_add(&dotter->name, member->name, member->name_len);
        } else {
            char index[32];
            snprintf(index, sizeof(index), "[%zu]", i);
            text_add_string(&dotter->name, index);
        }
        ok = node_add(dotter, member);
        dotter->name.n = n;
    }
    return ok;
}

/* Converts one setting to a property, or to several properties if its value is a list. */
static bool setting_add(struct dotter *dotter, const struct setting *setting)
{
    dotter->name.n = 0;
    for (size_t i = 0; i < setting->name_len; i++) {
        if (!joins_levels(setting, i)) {
            text_add(&dotter->name, &setting->name[i], 1);
        } else if (setting->name[i + 1] != '[') {
            text_add(&dotter->name, ".", 1);
        }
    }
    struct tree tree = {0};
    const struct tree_node *list = nested_list_parse(&tree, setting);
    /* A null becomes an empty value. ~ counts as null only if it is known to be unquoted YAML,
     * because it could also be a path. */
    const bool is_empty = (setting->shape & SETTING_QUOTED) == 0 &&
                          scalar_yaml_kind(setting->value, setting->value_len) == TREE_NULL &&
                          ((setting->shape & SETTING_BARE) != 0 || *setting->value == 'n');
    bool ok = true;
    if (list != NULL) {
        ok = node_add(dotter, list);
    } else if (!nested_is_empty_map(setting)) {
        ok =
            property_add(dotter, setting->value, is_empty ? 0 : setting->value_len, setting->shape);
    }
    tree_free(&tree);
    return ok;
}

bool dotted_make(const struct settings *settings, struct settings *dotted,
                 struct settings_format_error *ret_error)
{
    struct dotter dotter = {.dotted = dotted, .error = ret_error};
    struct syntax_run *runs = syntax_runs_new(settings, SYNTAX_BY_RANK);
    bool ok = true;

    if (runs == NULL) {
        return syntax_fail_memory(ret_error);
    }
    for (size_t i = 0; ok && i < settings->n; i++) {
        dotter.source = (size_t)(runs[i].first - settings->list);
        ok = setting_add(&dotter, runs[i].first);
    }
    free(runs);
    free(dotter.name.bytes);
    if (!ok) {
        return false;
    }
    const struct setting *twin = settings_sort(dotted);
    if (twin == NULL) {
        return true;
    }
    return syntax_fail(ret_error, 0, "\"%.150s\" and \"%.150s\" collide: both become %.150s",
                       settings->list[twin[-1].line].name, settings->list[twin->line].name,
                       twin->name);
}

/* Returns a bit for each slash that would become a dot, with bit 0 for the name's last slash. */
static uint32_t joining_slashes_find(const struct setting *setting)
{
    uint32_t slashes = 0;

    for (size_t at = 0; at < setting->name_len; at++) {
        if (setting->name[at] == '/') {
            slashes = slashes << 1 | joins_levels(setting, at);
        }
    }
    return slashes;
}

void dotted_protect(struct settings *settings)
{
    for (size_t i = 0; i < settings->n; i++) {
        struct setting *setting = &settings->list[i];
        setting->shape |= format_flags_of_slashes(joining_slashes_find(setting), setting->name,
                                                  setting->name_len);
        if (nested_is_vacant(setting) || nested_is_array(setting->value, setting->value_len)) {
            setting->shape |= SETTING_QUOTED;
        }
    }
}
