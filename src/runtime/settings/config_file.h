/* The YAML configuration file, as a mapping from settings to strings. Used by config.c only. */
#ifndef TIERKV_RUNTIME_SETTINGS_CONFIG_FILE_H
#define TIERKV_RUNTIME_SETTINGS_CONFIG_FILE_H

#include "runtime/settings/config.h"

struct config_file;

/* Reads the file at `path`. Accepts names in any letter case and with - for _, and YAML lists for
 * settings that are lists. Returns 0, or -1 with a message in `error_text` that names the line. */
int config_file_load(const char *path, struct config_file **ret_file, char *error_text,
                     size_t error_text_size);
/* Returns a setting's string, which is valid until the file is closed. Returns NULL if the file
 * lacks the setting, or its value is empty or an unquoted null. */
const char *config_file_text(const struct config_file *file, enum config_setting setting);
/* Returns the number of the setting's line, or 0 if the file lacks the setting. */
size_t config_file_line(const struct config_file *file, enum config_setting setting);
void config_file_close(struct config_file *file);

#endif
