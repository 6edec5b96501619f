/* Writes JSON and YAML: each slash in a name opens a level. A value has no quotes if it is JSON that reads back
 * byte for byte. Outside arrays, YAML has only forms that mean the same in versions 1.1 and 1.2.
 * A setting's shape overrides these guesses, as far as it still fits the value. */
#include "client/cli/formats/outline.h"
#include "client/cli/formats/shape.h"
#include "client/cli/formats/unicode.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define LEVELS_MAX        (OUTLINE_DEPTH_MAX / 2) /* For the name, and again for the value */
#define YAML_SIMPLE_BYTES 128 /* A longer name, once escaped, may exceed YAML's 1,024 characters */
#define INNER_SLASH       '\xff' /* Stands for a slash that opens no level. UTF-8 lacks this byte */

struct writer {
    const struct settings *settings;
    size_t next;
    bool is_yaml;
    struct text *out;
    struct format_error *error;
};

static bool is_word_in_yaml(const char *text, size_t n)
{
    static const char *const words[] = {"y",   "n",    "yes",   "no",  "on",
                                        "off", "true", "false", "null"};

    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++) {
        if (n == strlen(words[i]) && strncasecmp(text, words[i], n) == 0) {
            return true;
        }
    }
    return n == 0 || (n == 1 && *text == '~');
}

/* Without quotes it reads back, and may be a truth value, null, a number or a time to some parser. */
static bool is_typed_in_yaml(const char *text, size_t n)
{
    const char *digits = text + (*text == '-' || *text == '+');
    const char *point = strchr(text, '.');

    return is_word_in_yaml(text, n) ||
           (strlen(text) == n &&
            (strcasecmp(digits, ".inf") == 0 || strcasecmp(text, ".nan") == 0)) ||
           (strspn(digits + (*digits == '.'), SYNTAX_DIGITS) > 0 &&
            strspn(text, SYNTAX_DIGITS "abcdefABCDEFoxTZ_.:+-") == n && text[n - 1] != ':' &&
            point == strrchr(text, '.'));
}

static bool is_plain_in_yaml(const char *text, size_t n)
{
    /* Some parsers take e3 for a number. */
    return !is_word_in_yaml(text, n) && strspn(text, SYNTAX_LETTERS "/") > 0 &&
           strspn(text, SYNTAX_DIGITS "eE-") < n &&
           strspn(text, SYNTAX_LETTERS SYNTAX_DIGITS "_-./:@") >= n && text[n - 1] != ':';
}

/* YAML forbids the others, or takes them for line breaks. */
static bool is_printable(uint32_t c)
{
    return c >= ' ' && (c < 0x7f || c >= 0xa0) && c != 0x2028 && c != 0x2029 && c != 0xfeff &&
           c != 0xfffe && c != 0xffff;
}

static void string_write(const struct writer *writer, const char *text, size_t n)
{
    struct text *out = writer->out;

    if (writer->is_yaml && is_plain_in_yaml(text, n)) {
        text_add(out, text, n);
        return;
    }
    text_add(out, "\"", 1);
    for (const char *at = text; at < text + n;) {
        if (*at == INNER_SLASH) {
            text_add(out, "/", 1);
            at++;
            continue;
        }
        const char *begin = at;
        const uint32_t c = unicode_next(&at);
        if (c == '"' || c == '\\') {
            text_add(out, "\\", 1);
        }
        if (is_printable(c)) {
            text_add(out, begin, (size_t)(at - begin));
        } else {
            unicode_escape(out, c);
        }
    }
    text_add(out, "\"", 1);
}

/* To YAML 1.1, a number with an exponent is a string unless it has a point and the exponent has a sign. */
static bool yaml_versions_agree(const struct outline_node *node)
{
    const char *rest = node->text + strspn(node->text, SYNTAX_DIGITS "-.");
    return node->kind != OUTLINE_LITERAL || (*rest != 'e' && *rest != 'E') ||
           (strchr(node->text, '.') != NULL && (rest[1] == '+' || rest[1] == '-'));
}

/* An object with members needs quotes, because it would read back as several settings. */
static bool reads_back_unquoted(bool is_yaml, const char *value, size_t n)
{
    if (n == 0 ||
        (*value != '[' && strcmp(value, "{}") != 0 && outline_literal_length(value) != n)) {
        return false;
    }
    struct format_error ignored;
    struct cursor cursor = {value, 1, &ignored};
    struct outline outline = outline_begin(&cursor);
    const struct outline_node *node =
        is_yaml ? outline_parse_yaml(&outline) : outline_parse_json(&outline);
    struct text json = {0};
    bool is_same = false;
    if (node != NULL && node->height <= LEVELS_MAX && (!is_yaml || yaml_versions_agree(node))) {
        outline_to_json(node, &json);
        is_same = json.n == n && memcmp(json.bytes, value, n) == 0;
    }
    free(json.bytes);
    outline_free(&outline);
    return is_same;
}

uint32_t outline_shape(const struct outline_node *value)
{
    const char *text = value->text;
    const size_t n = value->text_len;

    if (value->is_bare || value->kind == OUTLINE_LITERAL) {
        return is_typed_in_yaml(text, n) && !reads_back_unquoted(true, text, n) ? SHAPE_BARE : 0;
    }
    return value->kind == OUTLINE_STRING && reads_back_unquoted(false, text, n) ? SHAPE_QUOTED : 0;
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

static void name_write(const struct writer *writer, const char *name, size_t n, size_t level)
{
    const bool is_explicit = writer->is_yaml && n > YAML_SIMPLE_BYTES;

    line_begin(writer, level);
    if (is_explicit) {
        text_add_string(writer->out, "? ");
    }
    string_write(writer, name, n);
    if (is_explicit) {
        line_begin(writer, level);
    }
    text_add_string(writer->out, ":");
}

static void value_write(const struct writer *writer, const struct setting *setting)
{
    const char *value = setting->value;
    const size_t n = setting->value_len;
    const bool is_bare =
        writer->is_yaml && (setting->shape & SHAPE_BARE) != 0 && is_typed_in_yaml(value, n);

    if (is_bare && n == 0) {
        return;
    }
    text_add_string(writer->out, " ");
    const char *literal = (setting->shape & SHAPE_BARE) != 0 ? outline_word(value, n) : NULL;
    if (literal != NULL && !writer->is_yaml) {
        text_add_string(writer->out, literal);
    } else if (is_bare || ((setting->shape & SHAPE_QUOTED) == 0 &&
                           reads_back_unquoted(writer->is_yaml, value, n))) {
        text_add(writer->out, value, n);
    } else {
        string_write(writer, value, n);
    }
}

/* Writes the next setting, and those after it whose names share its first `folder_len` bytes. */
static bool folder_write(struct writer *writer, size_t folder_len, size_t level)
{
    const struct settings *settings = writer->settings;
    const struct setting *first = &settings->list[writer->next];

    while (writer->next < settings->n) {
        const struct setting *setting = &settings->list[writer->next];
        if (setting->name_len < folder_len || memcmp(setting->name, first->name, folder_len) != 0) {
            break;
        }
        if (!writer->is_yaml) {
            text_add_string(writer->out, setting != first ? "," : level > 1 ? " {" : "{");
        }
        const char *name = setting->name + folder_len;
        const char *slash =
            level < LEVELS_MAX ? memchr(name, '/', setting->name_len - folder_len) : NULL;
        const size_t end = slash != NULL ? (size_t)(slash - setting->name) : setting->name_len;
        name_write(writer, name, end - folder_len, level);
        if (slash == NULL) {
            value_write(writer, setting);
            writer->next++;
            continue;
        }
        const struct setting *clash = settings_find(settings, setting->name, end);
        if (clash != NULL) {
            return syntax_fail_key(
                writer->error, clash,
                "it has both a value and keys below it; the format properties can hold that");
        }
        if (!folder_write(writer, end + 1, level + 1)) {
            return false;
        }
    }
    if (!writer->is_yaml) {
        line_begin(writer, level - 1);
        text_add_string(writer->out, "}");
    }
    return true;
}

/* Copies the settings with INNER_SLASH in their names, so that those of one level sort together. */
static bool slashes_mark(const struct settings *settings, struct settings *marked)
{
    for (size_t i = 0; i < settings->n; i++) {
        const struct setting *from = &settings->list[i];
        struct setting *to =
            settings_add(marked, from->name, from->name_len, from->value, from->value_len);
        if (to == NULL) {
            return false;
        }
        to->shape = from->shape;
        uint32_t bit = SHAPE_SLASH;
        for (size_t k = to->name_len; k-- > 0;) {
            if (to->name[k] == '/') {
                to->name[k] = (char)((to->shape & bit) != 0 ? INNER_SLASH : '/');
                bit <<= 1;
            }
        }
    }
    settings_sort(marked);
    return true;
}

static bool file_write(const struct settings *settings, bool is_yaml, struct text *out,
                       struct format_error *error)
{
    struct settings marked = {0};
    struct writer writer = {.settings = &marked, .is_yaml = is_yaml, .out = out, .error = error};
    const bool ok = slashes_mark(settings, &marked) ? marked.n == 0 || folder_write(&writer, 0, 1)
                                                    : syntax_fail_memory(error);

    text_add_string(out, marked.n == 0 ? "{}\n" : "\n");
    settings_free(&marked);
    return ok;
}

bool syntax_write_json(const struct settings *settings, struct text *out,
                       struct format_error *error)
{
    return file_write(settings, false, out, error);
}

bool syntax_write_yaml(const struct settings *settings, struct text *out,
                       struct format_error *error)
{
    return file_write(settings, true, out, error);
}
