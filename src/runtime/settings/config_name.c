/* Converts between the spellings of a setting's name: in the table, as a flag and as an environment
 * variable. */
#include "runtime/settings/config_name.h"

#include "base/nearest.h"
#include "runtime/settings/config_value.h"

#include <ctype.h>
#include <string.h>

/* Returns the next character in lower case, skipping - and _, or '\0' at the end. */
static char letter_next(const char **at)
{
    while (**at == '-' || **at == '_') {
        (*at)++;
    }
    const char letter = (char)tolower((unsigned char)**at);
    *at += letter != '\0';
    return letter;
}

static bool is_same(const char *a, const char *b)
{
    char letter;
    do {
        letter = letter_next(&a);
        if (letter != letter_next(&b)) {
            return false;
        }
    } while (letter != '\0');
    return true;
}

enum config_setting config_setting_find(const char *name)
{
    enum config_setting setting = 0;
    while (setting < CONFIG_SETTINGS_N && !is_same(name, config_rows[setting].name)) {
        setting++;
    }
    return setting;
}

const char *config_name_nearest(const char *name)
{
    const char *names[CONFIG_SETTINGS_N];
    for (size_t i = 0; i < CONFIG_SETTINGS_N; i++) {
        names[i] = config_rows[i].name;
    }
    return nearest_name(name, names, CONFIG_SETTINGS_N);
}

void config_name_flag(enum config_setting setting, char ret_name[static CONFIG_NAME_BYTES])
{
    snprintf(ret_name, CONFIG_NAME_BYTES, "%s", config_rows[setting].name);
    for (char *at = ret_name; *at != '\0'; at++) {
        if (*at == '_') {
            *at = '-';
        }
    }
}

void config_name_environment(enum config_setting setting, char ret_name[static CONFIG_NAME_BYTES])
{
    snprintf(ret_name, CONFIG_NAME_BYTES, CONFIG_ENVIRONMENT_PREFIX "%s",
             config_rows[setting].name);
    for (char *at = ret_name; *at != '\0'; at++) {
        *at = (char)toupper((unsigned char)*at);
    }
}
