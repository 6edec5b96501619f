/* Reads the YAML configuration file with libyaml. Each value is kept as a string, so that it goes
 * through the same parser as a flag. */
#include "runtime/settings/config_file.h"

#include "base/file.h"
#include "document/flat/syntax.h"
#include "runtime/settings/config_name.h"
#include "runtime/settings/config_prefixes.h"
#include "runtime/settings/config_value.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#define FILE_BYTES_MAX (1 << 20)
#define DEPTH_MAX      32
#define ANCHORS_MAX    1000

struct reading {
    const char *path;
    const char *bytes; /* Followed by a NUL */
    size_t size;
    yaml_document_t document;
    struct config_file *file;
    char *error_text;
    size_t error_text_size;
};

__attribute__((format(printf, 3, 4))) static int fail_at(const struct reading *reading, size_t line,
                                                         const char *format, ...)
{
    char reason[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(reason, sizeof(reason), format, arguments);
    va_end(arguments);
    snprintf(reading->error_text, reading->error_text_size, "%s, line %zu: %s", reading->path, line,
             reason);
    return -1;
}

static int fail_reading_memory(const struct reading *reading)
{
    snprintf(reading->error_text, reading->error_text_size, "%s: out of memory", reading->path);
    return -1;
}

static size_t line_of(const yaml_node_t *node)
{
    return node->start_mark.line + 1;
}

/* Writes the error message for a file that libyaml could not parse. Always returns -1. */
static int fail_parsing(const struct reading *reading, const yaml_parser_t *parser)
{
    struct settings_format_error error;
    struct plain_text_place place;
    char description[SYNTAX_DESCRIPTION_BYTES];

    if (plain_text_check(reading->bytes, reading->size, &place)) {
        syntax_fail_yaml(&error, parser, reading->bytes);
    } else if (parser->error == YAML_READER_ERROR) {
        syntax_fail_encoding(&error, place);
    } else {
        /* libyaml has decoded UTF-16, which it recognizes by a byte-order mark. */
        syntax_fail_yaml(&error, parser, "");
    }
    snprintf(reading->error_text, reading->error_text_size, "%s, %s", reading->path,
             syntax_error_describe(&error, description));
    return -1;
}

/* ---- Converting YAML values to strings ---- */

static bool is_null(const yaml_node_t *node)
{
    static const char *const nulls[] = {"", "~", "null", "Null", "NULL"};
    if (node->type != YAML_SCALAR_NODE || node->data.scalar.style != YAML_PLAIN_SCALAR_STYLE) {
        return false;
    }
    for (size_t i = 0; i < sizeof(nulls) / sizeof(nulls[0]); i++) {
        if (strcmp((const char *)node->data.scalar.value, nulls[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* Appends a YAML scalar to `out`, after a comma unless it is the first. With `is_prefix`, the
 * scalar is one key prefix, and its commas are escaped. */
static int scalar_add(const struct reading *reading, const char *name, const yaml_node_t *node,
                      bool is_prefix, FILE *out)
{
    if (node->type != YAML_SCALAR_NODE) {
        return fail_at(reading, line_of(node),
                       "%s: the value must be a single text; put it in quotes", name);
    }
    const char *text = (const char *)node->data.scalar.value;
    if (strlen(text) != node->data.scalar.length) {
        return fail_at(reading, line_of(node), "%s: the value has a NUL byte", name);
    }
    if (is_prefix && *text == '\0') {
        return fail_at(reading, line_of(node), "%s: a prefix is empty", name);
    }
    if (ftell(out) > 0) {
        fputc(',', out);
    }
    if (is_prefix) {
        config_prefix_quote(text, out);
    } else {
        fputs(text, out);
    }
    return 0;
}

static int value_write(struct reading *reading, const struct config_row *row,
                       const yaml_node_t *node, FILE *out)
{
    if (node->type != YAML_SEQUENCE_NODE) {
        return scalar_add(reading, row->name, node, false, out);
    }
    if (!config_value_is_list(row) && row->type != CONFIG_TYPE_figures) {
        return fail_at(reading, line_of(node), "%s takes one value, not a list", row->name);
    }
    int result = 0;
    for (yaml_node_item_t *item = node->data.sequence.items.start;
         result == 0 && item < node->data.sequence.items.top; item++) {
        result = scalar_add(reading, row->name, yaml_document_get_node(&reading->document, *item),
                            row->type == CONFIG_TYPE_prefixes, out);
    }
    return result;
}

static int name_unknown(const struct reading *reading, size_t line, const char *name)
{
    const char *nearest = config_name_nearest(name);
    if (nearest != NULL) {
        return fail_at(reading, line, "unknown setting %s; did you mean %s?", name, nearest);
    }
    return fail_at(reading, line, "unknown setting %s; tierkvd --help-all lists all", name);
}

static int setting_read(struct reading *reading, const yaml_node_t *key, const yaml_node_t *value)
{
    const char *name = (const char *)key->data.scalar.value;
    if (key->type != YAML_SCALAR_NODE || strlen(name) != key->data.scalar.length) {
        return fail_at(reading, line_of(key), "the name of a setting must be a plain word%s",
                       key->type == YAML_SCALAR_NODE ? " without a NUL byte" : "");
    }
    const enum config_setting setting = config_setting_find(name);
    if (setting == CONFIG_SETTINGS_N) {
        return name_unknown(reading, line_of(key), name);
    }
    size_t *line = &reading->file->lines[setting];
    if (*line != 0) {
        return fail_at(reading, line_of(key), "%s is already set in line %zu",
                       config_rows[setting].name, *line);
    }
    *line = line_of(key);
    if (is_null(value)) {
        return 0;
    }
    size_t length = 0;
    FILE *out = open_memstream(&reading->file->texts[setting], &length);
    if (out == NULL) {
        return fail_reading_memory(reading);
    }
    int result = value_write(reading, &config_rows[setting], value, out);
    if (fclose(out) != 0) {
        result = fail_reading_memory(reading);
    }
    return result;
}

/* ---- Reading the file and its YAML document ---- */

static int settings_read(struct reading *reading)
{
    const yaml_node_t *root = yaml_document_get_root_node(&reading->document);
    if (root == NULL || is_null(root)) {
        return 0;
    }
    if (root->type != YAML_MAPPING_NODE) {
        yaml_parser_t none = {.problem = "expected settings of the form \"name: value\"",
                              .problem_mark = root->start_mark};
        return fail_parsing(reading, &none);
    }
    for (yaml_node_pair_t *pair = root->data.mapping.pairs.start;
         pair < root->data.mapping.pairs.top; pair++) {
        if (setting_read(reading, yaml_document_get_node(&reading->document, pair->key),
                         yaml_document_get_node(&reading->document, pair->value)) != 0) {
            return -1;
        }
    }
    return 0;
}

/* Reads the settings of the first document, and checks that no other follows. */
static int documents_read(struct reading *reading, yaml_parser_t *parser)
{
    if (!yaml_parser_load(parser, &reading->document)) {
        return fail_parsing(reading, parser);
    }
    int result = settings_read(reading);
    yaml_document_delete(&reading->document);
    if (result != 0) {
        return result;
    }
    if (!yaml_parser_load(parser, &reading->document)) {
        return fail_parsing(reading, parser);
    }
    if (yaml_document_get_root_node(&reading->document) != NULL) {
        result = fail_at(reading, reading->document.start_mark.line + 1,
                         "a second document begins; put all settings into one");
    }
    yaml_document_delete(&reading->document);
    return result;
}

/* Fails for a text on which libyaml would spend quadratic time: one with many directives, levels or
 * anchors. Leaves syntax errors to documents_read(). */
static int effort_check(const struct reading *reading)
{
    struct settings_format_error error = {0};
    yaml_parser_t parser;
    yaml_event_t event;
    size_t depth = 0, n_anchors = 0;
    int result = 0;
    if (!syntax_check_yaml_directives(reading->bytes, &error)) {
        return fail_at(reading, error.line, "%s", error.message);
    }
    if (!yaml_parser_initialize(&parser)) {
        return fail_reading_memory(reading);
    }
    yaml_parser_set_input_string(&parser, (const unsigned char *)reading->bytes, reading->size);
    while (result == 0 && yaml_parser_parse(&parser, &event) && event.type != YAML_NO_EVENT) {
        const bool opens =
            event.type == YAML_MAPPING_START_EVENT || event.type == YAML_SEQUENCE_START_EVENT;
        depth += opens;
        depth -= event.type == YAML_MAPPING_END_EVENT || event.type == YAML_SEQUENCE_END_EVENT;
        /* The events of all three kinds of nodes begin with the anchor. */
        n_anchors += (opens || event.type == YAML_SCALAR_EVENT) && event.data.scalar.anchor != NULL;
        if (depth > DEPTH_MAX || n_anchors > ANCHORS_MAX) {
            result = fail_at(reading, event.start_mark.line + 1,
                             "more than %d levels or %d anchors; write settings as \"name: value\"",
                             DEPTH_MAX, ANCHORS_MAX);
        }
        yaml_event_delete(&event);
    }
    yaml_parser_delete(&parser);
    return result;
}

int config_file_load(const char *path, struct config_file *file, char *error_text,
                     size_t error_text_size)
{
    struct reading reading = {
        .path = path, .file = file, .error_text = error_text, .error_text_size = error_text_size};
    char *bytes;
    if (file_load_whole(path, FILE_BYTES_MAX, &bytes, &reading.size) != 0) {
        snprintf(error_text, error_text_size, "cannot read the configuration file %s: %s", path,
                 errno == EFBIG ? "it has more than 1 MiB. Name a file with only the settings"
                                : strerror(errno));
        return -1;
    }
    yaml_parser_t parser;
    int result;
    reading.bytes = bytes;
    if (effort_check(&reading) != 0) {
        result = -1;
    } else if (!yaml_parser_initialize(&parser)) {
        result = fail_reading_memory(&reading);
    } else {
        yaml_parser_set_input_string(&parser, (const unsigned char *)bytes, reading.size);
        result = documents_read(&reading, &parser);
        yaml_parser_delete(&parser);
    }
    free(bytes);
    return result;
}
