/* The table of configuration file formats, and the functions that read and write a file in any of
 * them. */
#include "client/cli/overlays/overlay_format.h"

#include "base/utf8.h"
#include "client/cli/overlays/dotted.h"
#include "client/cli/overlays/warning.h"
#include "document/flat/unicode.h"
#include "document/json/body_value.h"
#include "document/tree/bare_text.h"
#include "document/tree/nested.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct overlay_format {
    /* The format's two names, which are also recognized as file extensions. */
    const char *name, *alias;
    syntax_reader *read;
    syntax_writer *write;
    bool may_be_latin1;
};

static const struct overlay_format formats[] = {
    {"env", "dotenv", syntax_read_env, syntax_write_env, false},
    {"properties", "props", syntax_read_properties, syntax_write_properties, true},
    {"json", "jsonc", document_read_json, document_write_json, false},
    {"yaml", "yml", document_read_yaml, document_write_yaml, false},
};

const struct overlay_format *overlay_format_named(const char *name)
{
    for (size_t i = 0; i < sizeof(formats) / sizeof(*formats); i++) {
        if (strcasecmp(name, formats[i].name) == 0 || strcasecmp(name, formats[i].alias) == 0) {
            return &formats[i];
        }
    }
    return NULL;
}

bool overlay_format_stays_whole(const char *path)
{
    const char *ending = strrchr(path, '.');
    return ending != NULL && (strcasecmp(ending, ".toml") == 0 || strcasecmp(ending, ".ini") == 0);
}

const struct overlay_format *overlay_format_of_path(const char *path)
{
    const char *file = basename(path), *dot = strrchr(file, '.');
    const struct overlay_format *format = dot != NULL ? overlay_format_named(dot + 1) : NULL;

    if (format != NULL || overlay_format_stays_whole(file)) {
        return format;
    }
    return strcasestr(file, ".env.") != NULL ? overlay_format_named("env") : NULL;
}

bool overlay_format_decode(const char *bytes, size_t n, char **ret_text, size_t *ret_n,
                           struct settings_format_error *ret_error)
{
    struct text text = {0};

    if (!unicode_decode(bytes, n, false, &text, ret_error)) {
        free(text.bytes);
        return false;
    }
    *ret_text = text.bytes;
    *ret_n = text.n;
    return true;
}

bool overlay_format_read(const struct overlay_format *format, const char *bytes, size_t n,
                         struct settings *ret_settings, struct settings_format_error *ret_error)
{
    const bool is_read =
        syntax_file_read(format->read, format->may_be_latin1, bytes, n, ret_settings, ret_error);

    if (is_read && format->read == syntax_read_env) {
        syntax_env_words_judge(ret_settings);
    }
    if (is_read && format->read == syntax_read_properties) {
        dotted_protect(ret_settings);
    }
    return is_read;
}

bool overlay_format_names_check(const struct overlay_format *format, char *bytes, size_t n,
                                struct settings_format_error *ret_error)
{
    return syntax_file_names_check(format->read, bytes, n, ret_error);
}

bool overlay_format_write(const struct overlay_format *format, const struct settings *settings,
                          char **ret_text, size_t *ret_n, struct settings_format_error *ret_error)
{
    return fields_write(format->write, settings, ret_text, ret_n, ret_error);
}

static bool has_ambiguous_item(const struct tree_node *node)
{
    for (size_t i = 0; i < tree_n_members(node); i++) {
        if (has_ambiguous_item(&node->members[i])) {
            return true;
        }
    }
    return node->is_bare && bare_text_is_ambiguous(node->text, node->n);
}

/* Whether the value is or contains bare text of YAML whose type depends on the parser. */
static bool is_ambiguous(const struct setting *setting)
{
    if ((setting->shape & SETTING_BARE) == 0) {
        return false;
    }
    if (!nested_has_marks(setting->value, setting->value_len)) {
        return bare_text_is_ambiguous(setting->value, setting->value_len);
    }
    struct tree tree = {0};
    const struct tree_node *list = nested_list_parse(&tree, setting);
    const bool has_item = list != NULL && has_ambiguous_item(list);
    tree_free(&tree);
    return has_item;
}

/* Returns the reason why the format would change the setting's meaning, or else NULL. */
static const char *loss_of(const struct overlay_format *format, const struct setting *setting)
{
    if (format->write != syntax_write_env && settings_format_has_references(setting)) {
        return "refers to a variable, which only --format env and exec can express. If it is "
               "text, import it in 'single quotes'";
    }
    if (format->write == document_write_json && is_ambiguous(setting)) {
        return "has a form of YAML that JSON lacks, such as no or 0644. Use --format yaml, or "
               "import it as false, as a decimal number or in quotes";
    }
    return NULL;
}

bool overlay_format_export(const struct overlay_format *format, const struct settings *settings,
                           char **ret_text, size_t *ret_n, struct settings_format_error *ret_error)
{
    const struct setting *escaped = NULL;

    for (size_t i = 0; i < settings->n; i++) {
        const struct setting *setting = &settings->list[i];
        const char *loss = loss_of(format, setting);
        if (loss != NULL) {
            return syntax_fail(ret_error, 0, "\"%.300s\" %s", setting->name, loss);
        }
        if (escaped == NULL && format->write == syntax_write_env &&
            syntax_env_has_escapes(setting)) {
            escaped = setting;
        }
    }
    if (!overlay_format_write(format, settings, ret_text, ret_n, ret_error)) {
        return false;
    }
    if (escaped != NULL) {
        warning_print_once("\"%.300s\" needs backslashes, which sh removes but some dotenv "
                           "libraries keep",
                           escaped->name);
    }
    return true;
}

bool overlay_format_is_json(const char *text, size_t n, bool *ret_is_nested,
                            struct settings_format_error *ret_error)
{
    struct body_range value;
    struct body_error error;
    char *buffer = malloc(n + 1);

    if (buffer == NULL) {
        return syntax_fail_memory(ret_error);
    }
    const bool is_json =
        body_document_read((struct body_range){text, text + n}, buffer, &value, &error);
    free(buffer);
    *ret_is_nested = is_json && (*value.at == '{' || *value.at == '[');
    return is_json || syntax_fail(ret_error, 0, "%s", error.message);
}
