/* The YAML file: a mapping from names of settings to texts. Used by config.c only. */
#ifndef TIERKV_RUNTIME_SETTINGS_CONFIG_FILE_H
#define TIERKV_RUNTIME_SETTINGS_CONFIG_FILE_H

#include "runtime/settings/config.h"

struct config_file; /* The loaded file */

/* Reads `path`. Accepts UTF-8 and UTF-16, names in any letter case, with - for _, and lists where a setting
 * is one. 0, or -1 with one line in error_text that names the line of the file and the right form. */
int config_file_load(const char *path, struct config_file **ret_file, char *error_text,
                     size_t error_text_size);
/* NULL: the file does not have it, or as an unquoted null or nothing at all. Valid until the file
 * is closed. */
const char *config_file_text(const struct config_file *file, enum config_setting setting);
/* Where it stands; 0: nowhere. */
size_t config_file_line(const struct config_file *file, enum config_setting setting);
void config_file_close(struct config_file *file);

#endif
