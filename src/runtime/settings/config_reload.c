/* Reloads the settings of a running node, and reports which changes need a restart. */
#include "runtime/settings/config_reload.h"

#include "runtime/settings/config_value.h"

#include <string.h>

/* Lists the settings that may change while the node runs. A reload writes their fields in `struct
 * config` without a lock, so only the main thread may read those fields. */
bool config_is_reloadable(enum config_setting setting)
{
    return setting == CONFIG_SETTING_log_level || setting == CONFIG_SETTING_log_format ||
           setting == CONFIG_SETTING_drain_timeout || setting == CONFIG_SETTING_hot_bytes ||
           setting == CONFIG_SETTING_warm_bytes || setting == CONFIG_SETTING_keep_warm;
}

/* Appends a name to a comma-separated list, and truncates it if the buffer is full. */
static void name_add(char *names, size_t size, const char *name)
{
    const size_t length = strlen(names);
    snprintf(names + length, size - length, "%s%s", length > 0 ? "," : "", name);
}

static void reloadables_swap(struct config *a, struct config *b)
{
    for (size_t i = 0; i < CONFIG_SETTINGS_N; i++) {
        if (config_is_reloadable((enum config_setting)i)) {
            config_value_swap(a, b, &config_rows[i]);
            const enum config_source source = a->sources[i];
            a->sources[i] = b->sources[i];
            b->sources[i] = source;
        }
    }
}

static bool setting_is_same(const struct config *a, const struct config *b,
                            enum config_setting setting)
{
    /* For warm_bytes it also matters where the value came from: the node lowers the default on a
     * small disk, but not a value that the user has set, even if it equals the default. */
    if (setting == CONFIG_SETTING_warm_bytes && a->sources[setting] != b->sources[setting]) {
        return false;
    }
    return config_value_is_same(a, b, &config_rows[setting]);
}

int config_reload(struct config *config, int argc, char **argv, config_apply *apply, void *context,
                  struct config_changes *ret_changes, char *error_text, size_t error_text_size)
{
    struct config fresh;
    enum config_action action;
    if (config_load(&fresh, argc, argv, &action, error_text, error_text_size) != 0) {
        config_close(&fresh);
        return -1;
    }
    memset(ret_changes, 0, sizeof(*ret_changes));
    for (size_t i = 0; i < CONFIG_SETTINGS_N; i++) {
        const struct config_row *row = &config_rows[i];
        if (setting_is_same(config, &fresh, (enum config_setting)i)) {
            continue;
        }
        if (config_is_reloadable((enum config_setting)i)) {
            name_add(ret_changes->taken, sizeof(ret_changes->taken), row->name);
        } else {
            name_add(ret_changes->restart, sizeof(ret_changes->restart), row->name);
        }
    }
    reloadables_swap(config, &fresh);
    const int result = apply(context, error_text, error_text_size);
    if (result != 0) {
        reloadables_swap(config, &fresh);
    }
    config_close(&fresh);
    return result;
}
