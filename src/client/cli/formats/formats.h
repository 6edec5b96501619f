/* Configuration files: .env, .properties, JSON and YAML. Nested names are joined by a slash, arrays become JSON
 * text, and scalars stay as typed. Nothing is expanded or executed. No I/O. */
#ifndef TIERKV_CLIENT_CLI_FORMATS_FORMATS_H
#define TIERKV_CLIENT_CLI_FORMATS_FORMATS_H

#include "base/syntax/settings.h"

#define FORMAT_NAMES "env, properties, json or yaml"

struct format;

/* By one of FORMAT_NAMES, or by a path such as app.yml or .env.production. NULL: there is none. */
const struct format *format_named(const char *name);
const struct format *format_of_path(const char *path);

/* Turns the bytes of a text file into UTF-8 without a byte-order mark. *ret_text comes from malloc, and a NUL
 * follows it. */
bool format_decode(const char *bytes, size_t n, char **ret_text, size_t *ret_n,
                   struct format_error *ret_error);
/* Decodes and reads the bytes of a file. The settings are sorted and their names differ. Free them after success. */
bool format_read(const struct format *format, const char *bytes, size_t n,
                 struct settings *ret_settings, struct format_error *ret_error);
/* Writes sorted settings in the order of their places, so that format_read() returns them. Else the error names the
 * one that the format cannot express. Only YAML's bare forms get JSON's spelling. *ret_text comes from malloc. */
bool format_write(const struct format *format, const struct settings *settings, char **ret_text,
                  size_t *ret_n, struct format_error *ret_error);
/* False: the written file may mean something else than the imported one. The warning names the first such key. */
bool format_keeps_all(const struct format *format, const struct settings *settings,
                      struct format_error *ret_warning);

/* Makes JSON and YAML write the value as a string, or else without quotes. */
void format_type_set(struct setting *setting, bool is_string);

/* Whether the text is JSON by the rules of PATCH. *ret_is_nested: it is an object or an array. */
bool format_is_json(const char *text, size_t n, bool *ret_is_nested,
                    struct format_error *ret_error);

#endif
