/* The YAML configuration file, as a mapping from settings to strings. Used by config.c only. */
#ifndef TIERKV_RUNTIME_SETTINGS_CONFIG_FILE_H
#define TIERKV_RUNTIME_SETTINGS_CONFIG_FILE_H

#include "runtime/settings/config.h"

struct config_file {
    /* Each setting's string, allocated. NULL if the file lacks the setting, or its value is empty
     * or an unquoted null. */
    char *texts[CONFIG_SETTINGS_N];
    size_t lines[CONFIG_SETTINGS_N]; /* The number of each setting's line, or 0 */
};

/* Reads the file at `path` into `file`, which must be zeros. Accepts names in any letter case and
 * with - for _, and YAML lists for settings that are lists. Returns 0, or -1 with a message in
 * `error_text` that names the line. The caller frees the strings in both cases. */
int config_file_load(const char *path, struct config_file *file, char *error_text,
                     size_t error_text_size);

#endif
