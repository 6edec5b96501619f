/* Refuses overlays that kustomize would apply differently. Patches are never applied here.
 *
 * - An overlay must not drop items or fields of a list that kustomize would merge, such as
 *   `containers`. The result would lose an image or a probe that the patch was meant to keep.
 * - With the item `- $patch: replace`, kustomize replaces such a list too. So that list passes, and
 *   the item is removed from it.
 * - Any other $patch is refused.
 */
#include "client/cli/overlays/kustomize.h"

#include "document/tree/parse_tree.h"

#include <stdlib.h>
#include <string.h>

#define ADVICE "run kustomize first, and import its output"

/* The lists of Kubernetes' own objects that kustomize merges, and the field that identifies an item
 * of each. It replaces other lists, as an overlay does. */
static const struct {
    const char *list, *key;
} merged_lists[] = {
    {"containers", "name"},
    {"env", "name"},
    {"ephemeralContainers", "name"},
    {"hostAliases", "ip"},
    {"imagePullSecrets", "name"},
    {"initContainers", "name"},
    {"matchConditions", "name"},
    {"ownerReferences", "uid"},
    {"ports", "containerPort"},
    {"ports", "port"},
    {"resourceClaims", "name"},
    {"schedulingGates", "name"},
    {"secrets", "name"},
    {"topologySpreadConstraints", "topologyKey"},
    {"variables", "name"},
    {"volumeDevices", "devicePath"},
    {"volumeMounts", "mountPath"},
    {"volumes", "name"},
    {"webhooks", "name"},
};

static const struct parse_tree_node *member_find(const struct parse_tree_node *node,
                                                 const char *name)
{
    for (size_t i = 0; node->kind == PARSE_TREE_OBJECT && i < node->n_members; i++) {
        if (strcmp(node->members[i].name->text, name) == 0) {
            return node->members[i].value;
        }
    }
    return NULL;
}

static bool is_marker(const struct parse_tree_node *item)
{
    const struct parse_tree_node *patch = member_find(item, "$patch");
    return patch != NULL && item->n_members == 1 && strcmp(patch->text, "replace") == 0;
}

static bool has_marker(const struct parse_tree_node *node)
{
    for (size_t i = 0; node->kind == PARSE_TREE_ARRAY && i < node->n_members; i++) {
        if (is_marker(node->members[i].value)) {
            return true;
        }
    }
    return false;
}

/* Whether the node or one below it has a member $patch. The parser has limited the depth. */
static bool has_patch(const struct parse_tree_node *node)
{
    for (size_t i = 0; i < node->n_members; i++) {
        if (has_patch(node->members[i].value)) {
            return true;
        }
    }
    return member_find(node, "$patch") != NULL;
}

/* Removes the markers from all lists of the tree. */
static void markers_remove(struct parse_tree *parse_tree)
{
    for (struct parse_tree_node *node = parse_tree->newest; node != NULL; node = node->older) {
        size_t n_kept = 0;
        for (size_t i = 0; i < node->n_members; i++) {
            if (node->kind != PARSE_TREE_ARRAY || !is_marker(node->members[i].value)) {
                node->members[n_kept++] = node->members[i];
            }
        }
        node->n_members = n_kept;
    }
}

/* Returns the field by which kustomize identifies this item of the list `field`, or NULL. */
static const char *key_find(const char *field, const struct parse_tree_node *item)
{
    for (size_t i = 0; i < sizeof(merged_lists) / sizeof(*merged_lists); i++) {
        if (strcmp(field, merged_lists[i].list) == 0 &&
            member_find(item, merged_lists[i].key) != NULL) {
            return merged_lists[i].key;
        }
    }
    return NULL;
}

/* Returns the item of `list` that has the same value in the field `key` as `item`, or NULL. */
static const struct parse_tree_node *twin_find(const struct parse_tree_node *list,
                                               const struct parse_tree_node *item, const char *key)
{
    const struct parse_tree_node *wanted = member_find(item, key);

    for (size_t i = 0; wanted != NULL && i < list->n_members; i++) {
        const struct parse_tree_node *found = member_find(list->members[i].value, key);
        if (found != NULL && strcmp(found->text, wanted->text) == 0) {
            return list->members[i].value;
        }
    }
    return NULL;
}

/* Whether `after` lacks something of `before` that kustomize would keep. Both are values of
 * `field`, and `after` is NULL if it is missing. The parser has limited the depth. */
static bool has_lost(const char *field, const struct parse_tree_node *before,
                     const struct parse_tree_node *after)
{
    if (after == NULL) {
        return before->kind != PARSE_TREE_ARRAY || before->n_members > 0;
    }
    if (has_marker(after)) {
        return false;
    }
    for (size_t i = 0; before->kind == after->kind && i < before->n_members; i++) {
        const struct parse_tree_node *value = before->members[i].value;
        if (before->kind == PARSE_TREE_OBJECT) {
            const char *name = before->members[i].name->text;
            if (has_lost(name, value, member_find(after, name))) {
                return true;
            }
            continue;
        }
        const char *key = key_find(field, value);
        if (key != NULL && has_lost(field, value, twin_find(after, value, key))) {
            return true;
        }
    }
    return false;
}

/* Whether `list` lacks something of the setting `before` that kustomize would keep. */
static bool drops_something(const struct setting *before, const struct parse_tree_node *list)
{
    struct settings_format_error ignored;
    struct syntax_cursor cursor = {before->value, 1, &ignored};
    struct parse_tree parse_tree = parse_tree_begin(&cursor);
    const struct parse_tree_node *old_list = parse_tree_list_parse(&parse_tree, before);
    const bool drops = old_list != NULL && has_lost(basename(before->name), old_list, list);

    parse_tree_free(&parse_tree);
    return drops;
}

static bool patch_refuse(const struct setting *setting, struct settings_format_error *error)
{
    return syntax_fail(error, 0,
                       "the overlay's \"%.300s\" has a $patch that only kustomize obeys; " ADVICE,
                       setting->name);
}

/* Checks one setting of an overlay, and adds it to `plain`. The parse tree's cursor points to its
 * value. */
static bool setting_read(struct parse_tree *parse_tree, const struct settings *lower,
                         const struct setting *setting, struct settings *plain,
                         struct settings_format_error *error)
{
    const struct parse_tree_node *list = parse_tree_list_parse(parse_tree, setting);
    const struct setting *before = settings_find(lower, setting->name, setting->name_len);

    if (strcmp(basename(setting->name), "$patch") == 0) {
        return patch_refuse(setting, error);
    }
    const bool drops = list != NULL && before != NULL && drops_something(before, list);
    struct setting copy = *setting;
    struct text json = {0};
    if (list != NULL && has_patch(list)) {
        markers_remove(parse_tree);
        if (has_patch(list)) {
            return patch_refuse(setting, error);
        }
        parse_tree_to_json(list, parse_tree_has_marks(setting->value, setting->value_len), &json);
        copy.value = json.bytes;
        copy.value_len = json.n;
    }
    const bool is_copied = !json.failed && settings_copy(plain, &copy) != NULL;
    free(json.bytes);
    if (drops) {
        return syntax_fail(
            error, 0,
            "an overlay replaces the whole list \"%.200s\", and drops items or fields "
            "that kustomize would keep. If that is meant, add the item "
            "\"- $patch: replace\" to the list. Otherwise repeat them in the overlay, or " ADVICE,
            setting->name);
    }
    return is_copied || syntax_fail_memory(error);
}

bool kustomize_overlay_read(const struct settings *lower, const struct settings *upper,
                            struct settings *plain, struct settings_format_error *ret_error)
{
    bool ok = true;

    for (size_t i = 0; ok && i < upper->n; i++) {
        struct settings_format_error ignored;
        struct syntax_cursor cursor = {upper->list[i].value, 1, &ignored};
        struct parse_tree parse_tree = parse_tree_begin(&cursor);
        ok = setting_read(&parse_tree, lower, &upper->list[i], plain, ret_error);
        parse_tree_free(&parse_tree);
    }
    return ok;
}
