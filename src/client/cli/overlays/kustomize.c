/* Refuses overlays that kustomize would apply differently. Patches are never applied here.
 *
 * - An overlay must not drop items or fields of a list that kustomize would merge, such as
 *   `containers`. The result would lose an image or a probe that the patch was meant to keep.
 * - With the item `- $patch: replace`, kustomize replaces such a list too. So that list passes, and
 *   the item is removed from it.
 * - Any other $patch is refused.
 */
#include "client/cli/overlays/kustomize.h"

#include "document/tree/nested.h"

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

static const struct tree_node *member_find(const struct tree_node *node, const char *name)
{
    for (size_t i = 0; node->kind == TREE_OBJECT && i < node->n; i++) {
        if (strcmp(node->members[i].name, name) == 0) {
            return &node->members[i];
        }
    }
    return NULL;
}

/* Returns the text of a scalar, or "" for an array or object. */
static const char *text_of(const struct tree_node *node)
{
    return node->kind <= TREE_STRING ? node->text : "";
}

static bool is_marker(const struct tree_node *item)
{
    const struct tree_node *patch = member_find(item, "$patch");
    return patch != NULL && item->n == 1 && strcmp(text_of(patch), "replace") == 0;
}

static bool has_marker(const struct tree_node *node)
{
    for (size_t i = 0; node->kind == TREE_ARRAY && i < node->n; i++) {
        if (is_marker(&node->members[i])) {
            return true;
        }
    }
    return false;
}

/* Whether the node or one below it has a member $patch. The parser has limited the depth. */
static bool has_patch(const struct tree_node *node)
{
    for (size_t i = 0; i < tree_n_members(node); i++) {
        if (has_patch(&node->members[i])) {
            return true;
        }
    }
    return member_find(node, "$patch") != NULL;
}

/* Removes the markers from the node and all lists below it. */
static void markers_remove(struct tree_node *node)
{
    uint32_t n_kept = 0;

    for (size_t i = 0; i < node->n; i++) {
        if (tree_n_members(&node->members[i]) > 0) {
            markers_remove(&node->members[i]);
        }
        if (node->kind != TREE_ARRAY || !is_marker(&node->members[i])) {
            node->members[n_kept++] = node->members[i];
        }
    }
    node->n = n_kept;
}

/* Returns the field by which kustomize identifies this item of the list `field`, or NULL. */
static const char *key_find(const char *field, const struct tree_node *item)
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
static const struct tree_node *twin_find(const struct tree_node *list, const struct tree_node *item,
                                         const char *key)
{
    const struct tree_node *wanted = member_find(item, key);

    for (size_t i = 0; wanted != NULL && i < list->n; i++) {
        const struct tree_node *found = member_find(&list->members[i], key);
        if (found != NULL && strcmp(text_of(found), text_of(wanted)) == 0) {
            return &list->members[i];
        }
    }
    return NULL;
}

/* Whether `after` lacks something of `before` that kustomize would keep. Both are values of
 * `field`, and `after` is NULL if it is missing. The parser has limited the depth. */
static bool has_lost(const char *field, const struct tree_node *before,
                     const struct tree_node *after)
{
    if (after == NULL) {
        return before->kind != TREE_ARRAY || before->n > 0;
    }
    if (has_marker(after)) {
        return false;
    }
    for (size_t i = 0; before->kind == after->kind && i < tree_n_members(before); i++) {
        const struct tree_node *value = &before->members[i];
        if (before->kind == TREE_OBJECT) {
            const char *name = value->name;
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
static bool drops_something(const struct setting *before, const struct tree_node *list)
{
    struct tree tree = {0};
    const struct tree_node *old_list = nested_list_parse(&tree, before);
    const bool drops = old_list != NULL && has_lost(basename(before->name), old_list, list);

    tree_free(&tree);
    return drops;
}

static bool patch_refuse(const struct setting *setting, struct settings_format_error *error)
{
    return syntax_fail(error, 0,
                       "the overlay's \"%.300s\" has a $patch that only kustomize obeys; " ADVICE,
                       setting->name);
}

/* Checks one setting of an overlay, and adds it to `plain`. `tree` is empty, and gets its value. */
static bool setting_read(struct tree *tree, const struct settings *lower,
                         const struct setting *setting, struct settings *plain,
                         struct settings_format_error *error)
{
    struct tree_node *list = nested_list_parse(tree, setting);
    const struct setting *before = settings_find(lower, setting->name, setting->name_len);

    if (strcmp(basename(setting->name), "$patch") == 0) {
        return patch_refuse(setting, error);
    }
    const bool drops = list != NULL && before != NULL && drops_something(before, list);
    struct setting copy = *setting;
    struct text json = {0};
    if (list != NULL && has_patch(list)) {
        markers_remove(list);
        if (has_patch(list)) {
            return patch_refuse(setting, error);
        }
        tree_to_json(list, nested_has_marks(setting->value, setting->value_len), &json);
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
        struct tree tree = {0};
        ok = setting_read(&tree, lower, &upper->list[i], plain, ret_error);
        tree_free(&tree);
    }
    return ok;
}
