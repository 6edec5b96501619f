/* Reading the configuration again while the node runs. Main thread. */
#ifndef TIERKV_RUNTIME_SETTINGS_CONFIG_RELOAD_H
#define TIERKV_RUNTIME_SETTINGS_CONFIG_RELOAD_H

#include "runtime/settings/config.h"

/* Names of settings whose value has changed, separated by commas. */
struct config_changes {
    char taken[1024];   /* Now in force in `config` */
    char restart[2048]; /* Will be in force after a restart; `config` is unchanged */
};

/* Whether it may change while the node runs. */
bool config_is_reloadable(enum config_setting setting);

/* Puts `config`, which has the new values, into force. 0, or -1: nothing has changed, and error_text
 * says why. */
typedef int config_apply(void *context, char *error_text, size_t error_text_size);

/* Reads flags, environment and file again and takes over what may change while the node runs. On
 * failure (-1) nothing is changed, and error_text is that of config_load or of `apply`. */
int config_reload(struct config *config, int argc, char **argv, config_apply *apply, void *context,
                  struct config_changes *ret_changes, char *error_text, size_t error_text_size);

#endif
