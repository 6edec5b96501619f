/* A setting's name as it stands in the table (hot_bytes), in flags (hot-bytes) and in the
 * environment (TIERKV_HOT_BYTES). Used by the config*.c files only. */
#ifndef TIERKV_RUNTIME_SETTINGS_CONFIG_NAME_H
#define TIERKV_RUNTIME_SETTINGS_CONFIG_NAME_H

#include "runtime/settings/config.h"

#define CONFIG_NAME_BYTES         64
#define CONFIG_ENVIRONMENT_PREFIX "TIERKV_"

/* Returns the setting with this name, or CONFIG_SETTINGS_N if there is none. Letter case, - and _
 * are ignored. */
enum config_setting config_setting_find(const char *name);
/* Returns the name in the table that `name` equals or probably misspells, or NULL. */
const char *config_name_nearest(const char *name);

void config_name_flag(enum config_setting setting, char ret_name[static CONFIG_NAME_BYTES]);
void config_name_environment(enum config_setting setting, char ret_name[static CONFIG_NAME_BYTES]);

#endif
