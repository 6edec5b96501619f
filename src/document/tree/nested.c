/* Writes a flat list of settings as nested JSON or YAML.
 *
 * - Each slash in a name opens a level: the setting a/b becomes {"a": {"b": ...}}. A slash between
 *   square brackets opens none, because Spring writes the key of a map that way: urls[/a/b].
 * - Names appear in the order of the original file. A level appears at the position of its earliest
 *   setting.
 * - A value is written without quotes if it is JSON that an import would read back byte for byte.
 * - A YAML array is in flow style, unless it has active text (see bare_text.h) or a block (see
 *   quoting.h).
 * - Outside arrays, the YAML uses only forms that mean the same in YAML 1.1 and 1.2.
 *
 * A setting's *shape* (the SHAPE_ bits of document/flat/settings.h) records its quoting and nesting
 * in the original file. The shape overrides the rules above, as far as it still fits the value.
 * *Bare* means unquoted in YAML. In a stored array, a *mark* is a space after a string that was
 * bare.
 *
 * Writing fails if a name has both a value and keys below it, unless that value is {}, [] or null.
 */
#include "document/tree/nested.h"
#include "document/flat/format_flags.h"
#include "document/tree/bare_text.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* The most levels that one name may open. An array value may be nested as many levels again. */
#define LEVELS_MAX (TREE_FILE_DEPTH_MAX / 2)
/* A longer name is written as an explicit key ("? name"). Once escaped, it could exceed YAML's
 * limit of 1,024 characters for an implicit key. */
#define YAML_SIMPLE_BYTES 128

struct writer {
    const struct settings *settings;
    bool is_yaml;
    struct text *out;
    struct settings_format_error *error;
};

static bool is_plain_in_yaml(const char *text, size_t n)
{
    /* Text made only of digits, "e", "E" and "-" needs quotes: some parsers read e3 as a number. */
    return !format_hint_is_word(text, n) && strspn(text, SYNTAX_LETTERS "/") > 0 &&
           strspn(text, SYNTAX_DIGITS "eE-") < n &&
           strspn(text, SYNTAX_LETTERS SYNTAX_DIGITS "_-./:@") >= n && text[n - 1] != ':';
}

/* `indent` is as for quoting_write(). */
static void string_write(const struct writer *writer, const char *text, size_t n, bool is_bare,
                         enum quoting quoting, size_t indent)
{
    const bool keeps_quotes = quoting != QUOTING_DEFAULT && quoting_has_placeholder(text, n);

    if (!writer->is_yaml) {
        quoting_write_double(writer->out, text, n);
    } else if (is_bare || (is_plain_in_yaml(text, n) && !keeps_quotes)) {
        text_add(writer->out, text, n);
    } else {
        quoting_write(writer->out, text, n, quoting, indent);
    }
}

/* Returns false for a JSON number that YAML 1.1 would read as a string. In YAML 1.1, a number with
 * an exponent needs both a decimal point and a sign in the exponent. */
static bool yaml_versions_agree(const char *literal)
{
    const char *rest = literal + strspn(literal, SYNTAX_DIGITS "-.");
    return (*rest != 'e' && *rest != 'E') ||
           (strchr(literal, '.') != NULL && (rest[1] == '+' || rest[1] == '-'));
}

/* Parses a setting's value as an array. Returns NULL if it is none, or is nested too deeply. `tree`
 * must be all zeros, and the caller frees it. */
static struct tree_node *array_parse(struct tree *tree, tree_reader *read, const char *text,
                                     size_t n)
{
    tree->purpose = TREE_EXPORT;
    if (*text != '[' || strlen(text) != n || !read(tree, text, n)) {
        return NULL;
    }
    return tree->open->height <= LEVELS_MAX ? tree->open : NULL;
}

/* Returns whether the text is an array that tree_to_json() writes with exactly the same bytes. */
static bool is_written_alike(tree_reader *read, bool marks, const char *text, size_t n)
{
    struct tree tree = {0};
    const struct tree_node *array = array_parse(&tree, read, text, n);
    struct text json = {0};

    if (array != NULL) {
        tree_to_json(array, marks, &json);
    }
    const bool is_same = json.bytes != NULL && json.n == n && memcmp(json.bytes, text, n) == 0;
    free(json.bytes);
    tree_free(&tree);
    return is_same;
}

/* Returns whether an import would yield exactly the same bytes if the value were written without
 * quotes. A non-empty object never qualifies, because it would be read back as several settings. */
static bool reads_back_unquoted(bool is_yaml, const char *value, size_t n)
{
    if (n > 0 && *value == '[') {
        return is_written_alike(is_yaml ? tree_read_yaml : tree_read_json, false, value, n);
    }
    return (n == 2 && strcmp(value, "{}") == 0) ||
           (scalar_is_json(value, n) && (!is_yaml || yaml_versions_agree(value)));
}

bool nested_is_array(const char *text, size_t n)
{
    struct tree tree = {0};
    const bool is_parsed = array_parse(&tree, tree_read_json, text, n) != NULL;

    tree_free(&tree);
    return is_parsed;
}

struct tree_node *nested_list_parse(struct tree *tree, const struct setting *setting)
{
    const bool may_be_list = *setting->value == '[' && (setting->shape & SETTING_QUOTED) == 0 &&
                             ((setting->shape & SETTING_BARE) != 0 ||
                              reads_back_unquoted(false, setting->value, setting->value_len));
    if (!may_be_list) {
        return NULL;
    }
    return array_parse(tree, tree_read_json, setting->value, setting->value_len);
}

bool nested_is_empty_map(const struct setting *setting)
{
    return (setting->shape & SETTING_QUOTED) == 0 && setting->value_len == 2 &&
           memcmp(setting->value, "{}", 2) == 0;
}

bool nested_is_vacant(const struct setting *setting)
{
    if ((setting->shape & SETTING_QUOTED) != 0 || strlen(setting->value) != setting->value_len) {
        return false;
    }
    const char *word = scalar_yaml_word(setting->value, setting->value_len);
    const char *value =
        word != NULL && (setting->shape & SETTING_BARE) != 0 ? word : setting->value;
    return strcmp(value, "{}") == 0 || strcmp(value, "[]") == 0 || strcmp(value, "null") == 0;
}

bool nested_has_marks(const char *text, size_t n)
{
    return strstr(text, "\" ") != NULL && is_written_alike(tree_read_json, true, text, n);
}

uint32_t nested_shape(const struct tree_node *value)
{
    const char *text = value->text;
    const size_t n = value->n;

    if (value->is_bare && bare_text_is_active(text, n)) {
        return SETTING_BARE;
    }
    if (value->is_bare || value->kind < TREE_STRING) {
        return format_hint_is_typed(text, n) && !reads_back_unquoted(true, text, n) ? SETTING_BARE
                                                                                    : 0;
    }
    return value->kind == TREE_STRING &&
                   (reads_back_unquoted(false, text, n) || nested_is_array(text, n))
               ? SETTING_QUOTED
               : 0;
}

/* Removes the marks from an array that has some. In such an array, every space outside a string is
 * a mark. */
static void remove_marks(struct setting *array)
{
    bool is_inside = false, is_escaped = false;
    size_t n = 0;

    for (size_t i = 0; i < array->value_len; i++) {
        const char c = array->value[i];
        is_inside ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        if (is_inside || c != ' ') {
            array->value[n++] = c;
        }
    }
    array->value[n] = '\0';
    array->value_len = n;
}

void document_type_set(struct setting *setting, bool is_string)
{
    if ((setting->shape & SETTING_BARE) != 0 &&
        bare_text_is_active(setting->value, setting->value_len)) {
        return; /* Its type shows only after the program has replaced it */
    }
    /* With SETTING_BARE, a space after a string in an array means "write this string without
     * quotes". This value lacks SETTING_BARE so far, so any such spaces are accidental. Remove them
     * before the bit is set. */
    if (!is_string && (setting->shape & SETTING_BARE) == 0 &&
        nested_has_marks(setting->value, setting->value_len)) {
        remove_marks(setting);
    }
    setting->shape &= ~(is_string ? SETTING_BARE : SETTING_QUOTED);
    if (is_string) {
        setting->shape |= SETTING_QUOTED;
    } else if (!reads_back_unquoted(true, setting->value, setting->value_len)) {
        setting->shape |= SETTING_BARE;
    }
}

static void line_begin(const struct writer *writer, size_t level)
{
    if (writer->out->n > 0) {
        text_add(writer->out, "\n", 1);
    }
    for (size_t i = writer->is_yaml ? 1 : 0; i < level; i++) {
        text_add(writer->out, "  ", 2);
    }
}

static void name_write(const struct writer *writer, const char *name, size_t n, size_t level,
                       bool is_bare, enum quoting quoting)
{
    const bool is_explicit = writer->is_yaml && n > YAML_SIMPLE_BYTES;

    line_begin(writer, level);
    if (is_explicit) {
        text_add_string(writer->out, "? ");
    }
    string_write(writer, name, n, is_bare, quoting, 0);
    if (is_explicit) {
        line_begin(writer, level);
    }
    text_add_string(writer->out, ":");
}

static bool is_active(const struct tree_node *node)
{
    return node->is_bare && bare_text_is_active(node->text, node->n);
}

/* Whether the node was active text inside [] or {}, and can stand there again. */
static bool is_active_in_flow(const struct tree_node *node)
{
    return node->quoting == QUOTING_FLOW && is_active(node) && strpbrk(node->text, ",[]{}") == NULL;
}

static void flow_string_write(const struct tree_node *node, bool marks, struct text *out)
{
    if (marks && node->is_bare && node->n > 0 &&
        (format_hint_is_typed(node->text, node->n) || is_active_in_flow(node))) {
        text_add(out, node->text, node->n);
    } else {
        quoting_write(out, node->text, node->n, marks ? node->quoting : QUOTING_DEFAULT, 0);
    }
}

/* Writes parsed JSON in YAML's flow style. */
static void flow_write(const struct tree_node *node, bool marks, struct text *out)
{
    if (node->kind == TREE_STRING) {
        flow_string_write(node, marks, out);
        return;
    }
    if (node->kind < TREE_STRING) {
        text_add(out, node->text, node->n);
        return;
    }
    text_add_string(out, node->kind == TREE_ARRAY ? "[" : "{");
    for (size_t i = 0; i < node->n; i++) {
        const struct tree_node name = tree_name(&node->members[i]);
        text_add_string(out, i > 0 ? ", " : "");
        if (node->kind == TREE_OBJECT) {
            text_add_string(out, name.n > YAML_SIMPLE_BYTES ? "? " : "");
            flow_string_write(&name, marks, out);
            text_add_string(out, ": ");
        }
        flow_write(&node->members[i], marks, out);
    }
    text_add_string(out, node->kind == TREE_ARRAY ? "]" : "}");
}

/* Whether the node is or contains a string that the flow style cannot express: a block, or active
 * text, which braces and commas would end. */
static bool needs_block_style(const struct tree_node *node, bool marks)
{
    for (size_t i = 0; i < tree_n_members(node); i++) {
        const struct tree_node name = tree_name(&node->members[i]);
        if ((node->kind == TREE_OBJECT && needs_block_style(&name, marks)) ||
            needs_block_style(&node->members[i], marks)) {
            return true;
        }
    }
    if (marks && is_active(node)) {
        return !is_active_in_flow(node);
    }
    return node->kind == TREE_STRING &&
           quoting_is_block(node->text, node->n, marks ? node->quoting : QUOTING_DEFAULT);
}

/* Writes parsed JSON as YAML, after the dash or colon that it belongs to. */
static void node_write(const struct writer *writer, const struct tree_node *node, bool marks,
                       size_t level)
{
    if (!needs_block_style(node, marks)) {
        text_add_string(writer->out, " ");
        flow_write(node, marks, writer->out);
        return;
    }
    if (node->kind == TREE_STRING) {
        text_add_string(writer->out, " ");
        string_write(writer, node->text, node->n, marks && is_active(node),
                     marks ? node->quoting : QUOTING_DEFAULT, 2 * (level - 1));
    }
    for (size_t i = 0; i < tree_n_members(node); i++) {
        const struct tree_node name = tree_name(&node->members[i]);
        if (node->kind == TREE_OBJECT) {
            name_write(writer, name.text, name.n, level, marks && tree_needs_mark(&name),
                       marks ? name.quoting : QUOTING_DEFAULT);
        } else {
            line_begin(writer, level);
            text_add_string(writer->out, "-");
        }
        node_write(writer, &node->members[i], marks, level + 1);
    }
}

/* Writes the value of a setting with SETTING_BARE as an array. Returns false, and writes nothing,
 * if the value is not an array. */
static bool array_write(const struct writer *writer, const struct setting *setting, size_t level)
{
    struct tree tree = {0};
    const struct tree_node *node =
        array_parse(&tree, tree_read_json, setting->value, setting->value_len);

    if (node != NULL && writer->is_yaml) {
        node_write(writer, node, nested_has_marks(setting->value, setting->value_len), level + 1);
    } else if (node != NULL) {
        struct text json = {0};
        text_add_string(writer->out, " ");
        tree_to_json(node, false, &json);
        text_add(writer->out, json.failed ? "" : json.bytes, json.failed ? 0 : json.n);
        writer->out->failed |= json.failed;
        free(json.bytes);
    }
    tree_free(&tree);
    return node != NULL;
}

bool nested_has_bits_for_quoting(const struct setting *setting)
{
    uint32_t next_bit = SETTING_NAME;

    for (size_t begin = 0, end = 0; end <= setting->name_len; end++) {
        const bool is_slash =
            setting->name[end] == '/' || setting->name[end] == QUOTING_INNER_SLASH;
        if (!is_slash && end < setting->name_len) {
            continue;
        }
        next_bit <<=
            is_slash + (begin < end && format_hint_is_typed(setting->name + begin, end - begin));
        if (next_bit > SETTING_SINGLE_NAMES) {
            return false;
        }
        begin = end + 1;
    }
    return true;
}

/* Whether the shape has `bit`, and it stands for a quoting and not for a part of the name. */
static bool has_quoting(const struct setting *setting, uint32_t bit)
{
    return (setting->shape & bit) != 0 && nested_has_bits_for_quoting(setting);
}

static enum quoting value_quoting(const struct setting *setting)
{
    if (has_quoting(setting, SETTING_BLOCK)) {
        return QUOTING_BLOCK;
    }
    return has_quoting(setting, SETTING_SINGLE) ? QUOTING_SINGLE : QUOTING_DEFAULT;
}

static void value_write(const struct writer *writer, const struct setting *setting, size_t level)
{
    const char *value = setting->value;
    const size_t n = setting->value_len;
    const bool is_bare = writer->is_yaml && (setting->shape & SETTING_BARE) != 0 &&
                         (format_hint_is_typed(value, n) || bare_text_is_active(value, n));

    if (is_bare && n == 0) {
        return;
    }
    if ((setting->shape & SETTING_BARE) != 0 && array_write(writer, setting, level)) {
        return;
    }
    text_add_string(writer->out, " ");
    const char *literal = (setting->shape & SETTING_BARE) != 0 ? scalar_yaml_word(value, n) : NULL;
    if (literal != NULL && !writer->is_yaml) {
        text_add_string(writer->out, literal);
    } else if (is_bare || ((setting->shape & SETTING_QUOTED) == 0 &&
                           reads_back_unquoted(writer->is_yaml, value, n))) {
        text_add(writer->out, value, n);
    } else {
        string_write(writer, value, n, false, value_quoting(setting), 2 * level);
    }
}

/* Decodes the shape bits that describe the setting's name (see SETTING_NAME), from the name's end
 * backwards, and returns the bit for `offset`:
 *
 * - If a part of the name begins there, the bit says that the part was unquoted.
 * - If a slash is there, the bit says that the slash does not separate levels.
 */
static bool decode_name_bits(const struct setting *setting, size_t offset)
{
    uint32_t bits = setting->shape / SETTING_NAME;
    const char *name = setting->name;

    for (size_t end = setting->name_len; bits != 0; bits >>= 1) {
        size_t begin = end;
        while (begin > 0 && name[begin - 1] != '/' && name[begin - 1] != QUOTING_INNER_SLASH) {
            begin--;
        }
        if (begin < end && format_hint_is_typed(name + begin, end - begin)) {
            if (begin == offset) {
                return (bits & 1) != 0;
            }
            bits >>= 1;
        }
        if (begin == 0) {
            break;
        }
        end = begin - 1;
        if (end == offset) {
            return (bits & 1) != 0;
        }
    }
    return false;
}

/* Returns whether the byte at `offset` in the setting's name lies between a [ and its matching
 * ]. */
static bool is_in_brackets(const struct setting *setting, size_t offset)
{
    size_t depth = 0, depth_at_offset = 0;

    /* Callers ask for each slash of a name, and few names have a bracket. */
    if (memchr(setting->name, '[', offset) == NULL) {
        return false;
    }
    for (size_t i = 0; i < setting->name_len; i++) {
        if (i == offset) {
            depth_at_offset = depth;
        }
        if (setting->name[i] == '[') {
            depth++;
        } else if (setting->name[i] == ']' && depth > 0) {
            depth--;
        }
        if (depth < depth_at_offset) {
            return true;
        }
    }
    return false;
}

bool nested_opens_level(const struct setting *setting, size_t offset)
{
    return setting->name[offset] == '/' && !decode_name_bits(setting, offset) &&
           !is_in_brackets(setting, offset);
}

bool nested_loses_level(const struct setting *setting)
{
    for (size_t at = 0; at < setting->name_len; at++) {
        if (setting->name[at] == '/' && is_in_brackets(setting, at) &&
            !decode_name_bits(setting, at)) {
            return true;
        }
    }
    return false;
}

/* Returns the end offset of the name's part that begins at `folder_len`: the next slash, or the end
 * of the name. At the deepest allowed level, the part is all the rest of the name. */
static size_t name_end(const struct setting *setting, size_t folder_len, size_t level)
{
    const char *slash =
        level < LEVELS_MAX ? memchr(setting->name + folder_len, '/', setting->name_len - folder_len)
                           : NULL;
    return slash != NULL ? (size_t)(slash - setting->name) : setting->name_len;
}

/* Lets a folder replace an empty value ({}, [] or null) of the same name in the output order. The
 * folder is the last of the `n` entries in `runs`, the list of the children of its parent. Its
 * name ends at offset `end`. Returns whether there was such a value. The caller then drops the last
 * entry. */
static bool replace_empty_value(const struct writer *writer, struct syntax_run *runs, size_t n,
                                size_t end)
{
    struct syntax_run folder = runs[n - 1];
    const struct setting *value = settings_find(writer->settings, folder.first->name, end);

    if (value == NULL || !nested_is_vacant(value)) {
        return false;
    }
    for (size_t i = n - 1; i-- > 0;) {
        if (runs[i].first == value) {
            folder.rank = runs[i].rank < folder.rank ? runs[i].rank : folder.rank;
            runs[i] = folder;
            return true;
        }
    }
    return false;
}

/* Fills `runs` with one entry (a "run") for each direct child of the folder, in output order. A
 * child is one setting, or a subfolder with all its settings. Returns the number of entries. */
static size_t list_children(const struct writer *writer, const struct syntax_run *folder,
                            size_t folder_len, size_t level, struct syntax_run *runs)
{
    size_t n = 0;

    for (const struct setting *at = folder->first, *last = at + folder->n; at < last;) {
        const size_t end = name_end(at, folder_len, level);
        const bool is_folder = end < at->name_len;
        struct syntax_run *run = &runs[n++];
        *run = (struct syntax_run){.first = at, .rank = UINT32_MAX};
        if (writer->is_yaml && is_folder && folder_len == 0) {
            run->document = syntax_document(at->name, end);
        }
        do {
            run->rank = syntax_rank(at) < run->rank ? syntax_rank(at) : run->rank;
            run->n++;
            at++;
        } while (is_folder && at < last && at->name_len > end &&
                 memcmp(at->name, run->first->name, end + 1) == 0);
        if (is_folder && replace_empty_value(writer, runs, n, end)) {
            n--;
        }
    }
    syntax_runs_sort(runs, n);
    return n;
}

static bool folder_write(const struct writer *writer, const struct syntax_run *folder,
                         size_t folder_len, size_t level);

static bool has_bare_names(const struct syntax_run *run)
{
    for (size_t i = 0; i < run->n; i++) {
        if ((run->first[i].shape & SETTING_BARE_NAMES) != 0) {
            return true;
        }
    }
    return false;
}

static enum quoting name_quoting(const struct syntax_run *run, const char *name, size_t n)
{
    for (size_t i = 0; i < run->n && bare_text_has_name_placeholder(name, n); i++) {
        if (has_quoting(&run->first[i], SETTING_SINGLE_NAMES)) {
            return QUOTING_SINGLE;
        }
    }
    return QUOTING_DEFAULT;
}

/* Writes one child of a folder: a name with its value, a subfolder, or a further YAML document. */
static bool write_child(const struct writer *writer, const struct syntax_run *run,
                        size_t folder_len, size_t level)
{
    const struct setting *first = run->first;
    const size_t end = name_end(first, folder_len, level), n = end - folder_len;
    const char *name = first->name + folder_len;
    const struct setting *value = settings_find(writer->settings, first->name, end);
    bool is_bare = value != NULL && decode_name_bits(value, folder_len);

    if (run->document != 0) {
        line_begin(writer, level);
        text_add_string(writer->out, "---");
        return folder_write(writer, run, end + 1, level);
    }
    for (size_t i = 0; i < run->n && !is_bare; i++) {
        is_bare = decode_name_bits(&first[i], folder_len);
    }
    name_write(writer, name, n, level,
               (is_bare && format_hint_is_typed(name, n)) ||
                   (bare_text_is_active_name(name, n) && has_bare_names(run)),
               name_quoting(run, name, n));
    if (end == first->name_len) {
        value_write(writer, first, level);
        return true;
    }
    if (value != NULL && !nested_is_vacant(value)) {
        return syntax_fail_key(
            writer->error, value,
            "it has both a value and keys below it; the format properties can hold that");
    }
    return folder_write(writer, run, end + 1, level + 1);
}

/* Writes a folder as one object. A folder is a range of settings whose names share their first
 * `folder_len` bytes. */
static bool folder_write(const struct writer *writer, const struct syntax_run *folder,
                         size_t folder_len, size_t level)
{
    struct syntax_run *runs = calloc(folder->n, sizeof(*runs));
    bool ok = true;

    if (runs == NULL) {
        return syntax_fail_memory(writer->error);
    }
    const size_t n = list_children(writer, folder, folder_len, level, runs);
    for (size_t i = 0; ok && i < n; i++) {
        if (!writer->is_yaml) {
            text_add_string(writer->out, i > 0 ? "," : level > 1 ? " {" : "{");
        }
        ok = write_child(writer, &runs[i], folder_len, level);
    }
    if (!writer->is_yaml) {
        line_begin(writer, level - 1);
        text_add_string(writer->out, "}");
    }
    free(runs);
    return ok;
}

/* Makes a sorted copy of the settings, in which QUOTING_INNER_SLASH replaces each slash that does not
 * separate levels. The settings of one folder are then adjacent. Returns false if out of memory. */
static bool slashes_mark(const struct settings *settings, struct settings *marked)
{
    for (size_t i = 0; i < settings->n; i++) {
        const struct setting *from = &settings->list[i];
        struct setting *to = settings_copy(marked, from);
        if (to == NULL) {
            return false;
        }
        for (size_t at = 0; at < from->name_len; at++) {
            if (from->name[at] == '/' && !nested_opens_level(from, at)) {
                to->name[at] = QUOTING_INNER_SLASH;
            }
        }
    }
    settings_sort(marked);
    return true;
}

static bool file_write(const struct settings *settings, bool is_yaml, struct text *out,
                       struct settings_format_error *error)
{
    struct settings marked = {0};
    struct writer writer = {.settings = &marked, .is_yaml = is_yaml, .out = out, .error = error};
    bool ok = true;

    if (!slashes_mark(settings, &marked)) {
        ok = syntax_fail_memory(error);
    } else if (marked.n > 0) {
        ok = folder_write(&writer, &(struct syntax_run){.first = marked.list, .n = marked.n}, 0, 1);
    }

    text_add_string(out, marked.n == 0 ? "{}\n" : "\n");
    settings_free(&marked);
    return ok;
}

bool document_write_json(const struct settings *settings, struct text *out,
                         struct settings_format_error *error)
{
    return file_write(settings, false, out, error);
}

bool document_write_yaml(const struct settings *settings, struct text *out,
                         struct settings_format_error *error)
{
    return file_write(settings, true, out, error);
}
