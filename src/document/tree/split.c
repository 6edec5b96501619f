/* Splits a JSON or YAML file into settings: {"a": {"b": 1}} becomes the setting a/b with the value 1.
 * A setting's *shape* bits record how its name and value were quoted and nested, so that an export can
 * restore that. See nested.h. */
#include "document/tree/bare_text.h"
#include "document/tree/nested.h"
#include "document/tree/ruby_code.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define YAML_NAME_BYTES_MAX 1024
/* With more slashes, the bits that describe a name may reach SETTING_BARE_NAMES. */
#define BARE_NAMES_SLASHES_MAX 9

/* Shifts `bit` into the low end of `bits`. Once set, the highest bit stays set, so that the caller
 * can detect an overflow. */
static uint64_t bit_append(uint64_t bits, bool bit)
{
    return bits << 1 | (bits & UINT64_C(1) << 63) | bit;
}

/* Appends the shape bits for one member name to `bits`. Each slash inside the name adds a 1. Each
 * part between slashes that looks like a number or boolean adds a bit that says whether the part
 * was unquoted. */
static uint64_t name_bits_append(uint64_t bits, const struct tree_node *name)
{
    const char *end = name->text + name->n;

    for (const char *part = name->text;;) {
        const char *slash = memchr(part, '/', (size_t)(end - part));
        const size_t n = (size_t)((slash != NULL ? slash : end) - part);
        if (n > 0 && format_hint_is_typed(part, n)) {
            bits = bit_append(bits, name->is_bare && n == name->n);
        }
        if (slash == NULL) {
            return bits;
        }
        bits = bit_append(bits, true);
        part = slash + 1;
    }
}

/* Returns the shape bits for an array that is stored as JSON text. With 0, an export copies that
 * text into YAML unchanged. With SETTING_BARE, the export parses the text and writes it anew. This
 * is needed if the array may contain strings that were unquoted, characters that YAML must escape,
 * Ruby code, or very long names. */
static uint32_t array_shape(const struct setting *array)
{
    return array->value_len > YAML_NAME_BYTES_MAX || strstr(array->value, "\" ") != NULL ||
                   strstr(array->value, "<%") != NULL ||
                   strpbrk(array->value, "\x7f\xc2\xe2\xef") != NULL
               ? SETTING_BARE
               : 0;
}

static size_t slashes_count(const struct setting *setting)
{
    size_t n = 0;

    for (size_t i = 0; i < setting->name_len; i++) {
        n += setting->name[i] == '/';
    }
    return n;
}

/* Beside SETTING_BARE_NAMES and SETTING_SINGLE_NAMES, for a name that needs double quotes. It is
 * not stored. */
#define DOUBLE_NAMES 1u

/* Returns the bit for the name's quoting, or 0 if its meaning does not depend on that. */
static uint32_t name_quoting(const struct tree_node *name)
{
    if (name->is_bare) {
        return bare_text_is_active_name(name->text, name->n) ? SETTING_BARE_NAMES : 0;
    }
    if (!bare_text_has_name_placeholder(name->text, name->n)) {
        return 0;
    }
    return name->quoting == QUOTING_SINGLE ? SETTING_SINGLE_NAMES : DOUBLE_NAMES;
}

static uint32_t value_quoting(const struct tree_node *value)
{
    if (value->quoting == QUOTING_BLOCK) {
        return SETTING_BLOCK;
    }
    return value->quoting == QUOTING_SINGLE ? SETTING_SINGLE : 0;
}

/* Returns the reason why an export would change the setting's meaning, or else NULL. The setting's flags record the slashes and types of the nested names that lead to it.
 * `has_all_bits` is false if they had no bits left for the outer names. `names` is as in struct path. */
static const char *loss_find(const struct setting *setting, const struct tree_node *value,
                             bool has_all_bits, uint32_t names)
{
    if (value->lacks_tag) {
        return "would lose the tag !!float; write the number with a point";
    }
    if (!has_all_bits) {
        return "is nested too deeply to keep the slashes and types of its outer names; store the "
               "file as one value: tierkv put KEY < FILE";
    }
    if (((names & SETTING_SINGLE_NAMES) != 0 || value_quoting(value) != 0) &&
        !nested_has_bits_for_quoting(setting)) {
        return "is nested too deeply to keep the quotes of a placeholder; store the file as one "
               "value: tierkv put KEY < FILE";
    }
    if ((names & (names - 1)) != 0) {
        return "has placeholders in names that are quoted differently; quote them alike, or store "
               "the file as one value: tierkv put KEY < FILE";
    }
    if (nested_loses_level(setting)) {
        return "has [ and ] in different names, which an export would join; store the file as one "
               "value: tierkv put KEY < FILE";
    }
    return NULL;
}

/* The names that lead to a value. */
struct path {
    struct text *text; /* The names, joined by slashes */
    uint64_t bits;     /* Their result of name_bits_append() */
    uint32_t names;    /* Their bits of name_quoting() */
};

/* Adds a setting for a value without members of its own. An array or an empty object is stored as
 * JSON text. */
static bool setting_add(const struct tree_node *value, const struct path *path,
                        struct settings *settings, struct settings_format_error *error)
{
    const uint64_t bits_end = (1u << FORMAT_FLAGS_BITS) / SETTING_NAME;
    struct text text = {0};

    if (value->kind == TREE_ARRAY || value->kind == TREE_OBJECT) {
        tree_to_json(value, true, &text);
    } else if (value->n > 0) {
        text_add(&text, value->text, value->n);
    }
    const bool is_added = syntax_add(settings, path->text, &text, value->line, error);
    free(text.bytes);
    if (!is_added) {
        return false;
    }
    struct setting *setting = &settings->list[settings->n - 1];
    const bool is_array = value->kind == TREE_ARRAY || value->kind == TREE_PACKED;
    setting->shape = (uint32_t)(path->bits % bits_end) * SETTING_NAME |
                     (is_array ? array_shape(setting) : nested_shape(value));
    setting->shape |= (path->names & ~DOUBLE_NAMES) | value_quoting(value);
    const bool is_active = (path->names & SETTING_BARE_NAMES) != 0;
    const bool has_all_bits =
        path->bits < bits_end && (!is_active || slashes_count(setting) <= BARE_NAMES_SLASHES_MAX);
    const char *loss = loss_find(setting, value, has_all_bits, path->names);
    return loss == NULL || syntax_fail(error, value->line, "%.300s %s", setting->name, loss);
}

/* Adds a setting for each value below `object`, recursively. The text of `above` is empty, or ends
 * with a slash. Each member repeats that text, so it counts towards the tree's weight. */
static bool flatten(struct tree *tree, const struct tree_node *object, struct path above,
                    struct settings *settings)
{
    const size_t above_len = above.text->n;
    bool ok = true;

    for (size_t i = 0; ok && i < object->n; i++) {
        const struct tree_node *value = &object->members[i], name = tree_name(value);
        struct path path = {above.text, name_bits_append(above.bits, &name),
                            above.names | name_quoting(&name)};
        if (!tree_count(tree, above_len, value->line)) {
            return false;
        }
        path.text->n = above_len;
        if (name.n > 0) {
            text_add(path.text, name.text, name.n);
        }
        if (value->kind == TREE_OBJECT && value->n > 0) {
            text_add(path.text, "/", 1);
            path.bits = bit_append(path.bits, false);
            ok = flatten(tree, value, path, settings);
        } else {
            ok = setting_add(value, &path, settings, tree->error);
        }
    }
    return ok;
}

/* Adds the settings of the file's document with this number, counted from 1. Those of a later
 * document lie in the folder "---2", "---3" and so on. */
static bool document_add(struct tree *tree, const struct tree_node *root, size_t number,
                         struct settings *settings)
{
    struct text path = {0};

    if (root->kind != TREE_OBJECT) {
        return tree_fail(tree, root->line, 0,
                         "expected names with values at the top level, but found %s",
                         root->kind > TREE_STRING ? "an array"
                         : root->is_bare && strchr(root->text, ':') != NULL
                             ? "a single value; a colon needs a space after it"
                             : "a single value");
    }
    for (size_t i = 0; tree->syntax == DOCUMENT_YAML && number == 1 && i < root->n; i++) {
        const struct tree_node *member = &root->members[i];
        if (syntax_document(member->name, member->name_len) != 0) {
            return tree_fail(tree, member->line, 0,
                             "the name %s is reserved for a further document", member->name);
        }
    }
    syntax_document_folder_add(&path, number);
    const bool ok = flatten(tree, root, (struct path){.text = &path}, settings);
    free(path.bytes);
    return ok;
}

/* Parses a file, and adds its settings. Skips empty documents. */
static bool file_read(enum document_syntax syntax, const struct syntax_cursor *cursor,
                      struct settings *settings)
{
    struct tree tree = {.purpose = TREE_IMPORT,
                        .syntax = syntax,
                        .error = cursor->error,
                        .only_counts = settings->only_counts};
    tree_reader *const read = syntax == DOCUMENT_YAML ? tree_read_yaml : tree_read_json;
    bool ok = read(&tree, cursor->at, strlen(cursor->at));

    for (size_t i = 0, number = 0; ok && i < tree.n_open; i++) {
        const struct tree_node *root = &tree.open[i];
        if (root->n > 0 || (root->kind != TREE_OBJECT && root->kind != TREE_NULL)) {
            ok = document_add(&tree, root, ++number, settings);
        }
    }
    tree_free(&tree);
    return ok;
}

bool document_read_json(struct syntax_cursor *cursor, struct settings *settings)
{
    return file_read(DOCUMENT_JSON, cursor, settings);
}

bool document_read_yaml(struct syntax_cursor *cursor, struct settings *settings)
{
    const char *text = cursor->at;
    char *message = cursor->error->message;

    if (file_read(DOCUMENT_YAML, cursor, settings)) {
        return true;
    }
    /* Many files with Ruby code are valid YAML only after the code has run. */
    if (ruby_code_has_any(text, strlen(text), "%") && strstr(message, "as one value") == NULL) {
        const size_t n = strlen(message);
        snprintf(message + n, sizeof(cursor->error->message) - n,
                 "; if Ruby code is the cause, store the file as one value: tierkv put KEY < FILE");
    }
    return false;
}
