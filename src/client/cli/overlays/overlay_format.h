/* Reads and writes configuration files: .env, .properties, JSON and YAML. Nested names are joined
 * by a slash, arrays become JSON text, and scalars keep their spelling. Nothing is expanded or
 * executed. */
#ifndef TIERKV_CLIENT_CLI_OVERLAYS_OVERLAY_FORMAT_H
#define TIERKV_CLIENT_CLI_OVERLAYS_OVERLAY_FORMAT_H

#include "document/schema/fields.h"

#define OVERLAY_FORMAT_NAMES "env, properties, json or yaml"

struct overlay_format;

/* These two functions find a format by its name (see OVERLAY_FORMAT_NAMES), or by a path such as app.yml or
 * .env.production. They return NULL if no format matches. */
const struct overlay_format *overlay_format_named(const char *name);
const struct overlay_format *overlay_format_of_path(const char *path);
/* Whether the path names a TOML or INI file, which is one value instead of many settings. */
bool overlay_format_stays_whole(const char *path);

/* Checks that a file is UTF-8, and copies it without its byte-order mark. *ret_text comes from malloc,
 * and a NUL follows it. */
bool overlay_format_decode(const char *bytes, size_t n, char **ret_text, size_t *ret_n,
                           struct settings_format_error *ret_error);
/* Decodes and parses the bytes of a file. The resulting settings are sorted, and have unique names.
 * The caller frees them after success. */
bool overlay_format_read(const struct overlay_format *format, const char *bytes, size_t n,
                         struct settings *ret_settings, struct settings_format_error *ret_error);
/* Fails if a file has too many names, and needs far less memory for that than overlay_format_read().
 * Overwrites the bytes, which a NUL must follow. */
bool overlay_format_names_check(const struct overlay_format *format, char *bytes, size_t n,
                                struct settings_format_error *ret_error);
/* Writes settings, which must be sorted by name, as the text of a file. Each setting's `place`
 * field gives its position in the text. overlay_format_read() returns the same settings from that text,
 * except that JSON output respells values that only YAML can leave unquoted (~ becomes null), and
 * that .properties documents without an activation condition are read back as one document. Fails
 * if the format cannot express a setting; the error then names the setting. The caller frees
 * *ret_text. */
bool overlay_format_write(const struct overlay_format *format, const struct settings *settings,
                          char **ret_text, size_t *ret_n, struct settings_format_error *ret_error);
/* Like overlay_format_write(), for a file that a user gets. Also fails if the format would change the
 * meaning that a setting had in its imported file. Warns once if a .env file needs backslashes. */
bool overlay_format_export(const struct overlay_format *format, const struct settings *settings,
                           char **ret_text, size_t *ret_n, struct settings_format_error *ret_error);

/* Whether the text is valid JSON by the rules of the server's PATCH request. Sets *ret_is_nested if
 * the text is an object or an array. */
bool overlay_format_is_json(const char *text, size_t n, bool *ret_is_nested,
                            struct settings_format_error *ret_error);

#endif
