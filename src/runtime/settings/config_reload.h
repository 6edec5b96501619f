/* Reads the configuration again while the node runs. Main thread. */
#ifndef TIERKV_RUNTIME_SETTINGS_CONFIG_RELOAD_H
#define TIERKV_RUNTIME_SETTINGS_CONFIG_RELOAD_H

#include "runtime/settings/config.h"

/* Names of settings whose value has changed, separated by commas. */
struct config_changes {
    char taken[1024];   /* Settings whose new value is in force */
    char restart[2048]; /* Settings whose new value needs a restart */
};

/* Whether the setting may change while the node runs. */
bool config_is_reloadable(enum config_setting setting);

/* A callback that puts the new values into force; `config` of config_reload() has them already.
 * Returns 0, or -1 with the reason in `error_text`. If it fails, it must have changed nothing. */
typedef int config_apply(void *context, char *error_text, size_t error_text_size);

/* Reads flags, environment and file again, and applies the reloadable settings. On failure, returns
 * -1 and changes nothing; `error_text` then has the message of config_load() or of `apply`. */
int config_reload(struct config *config, int argc, char **argv, config_apply *apply, void *context,
                  struct config_changes *ret_changes, char *error_text, size_t error_text_size);

#endif
