/* Loads the settings: finds each one's string in the flags, the environment, the file or the
 * defaults, and then parses and checks it. Main thread. config_value.c parses values, config_file.c
 * reads the file, and config_check.c checks the relations between settings. */
#include "runtime/settings/config.h"

#include "base/nearest.h"
#include "runtime/settings/config_check.h"
#include "runtime/settings/config_file.h"
#include "runtime/settings/config_name.h"
#include "runtime/settings/config_value.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

const struct config_row config_rows[CONFIG_SETTINGS_N] = {
#define X(type, field, text, least, most, group, audience, help, advice)                           \
    {CONFIG_TYPE_##type,                                                                           \
     #field,                                                                                       \
     offsetof(struct config, field),                                                               \
     text,                                                                                         \
     least,                                                                                        \
     most,                                                                                         \
     CONFIG_GROUP_##group,                                                                         \
     CONFIG_AUDIENCE_##audience,                                                                   \
     help,                                                                                         \
     advice},
    CONFIG_TABLE(X)
#undef X
};

const char *const config_group_titles[CONFIG_GROUPS_N] = {
#define X(group, title) title,
    CONFIG_GROUPS(X)
#undef X
};

extern char **environ;

/* The state of config_load(): the unparsed strings from the flags and the file. */
struct loading {
    char *flags[CONFIG_SETTINGS_N]; /* Each flag's value, allocated; NULL if not given */
    const char *config_path;        /* NULL: no file */
    struct config_file file;
    enum config_action action;
    char *error_text;
    size_t error_text_size;
};

__attribute__((format(printf, 2, 3))) static int fail(const struct loading *loading,
                                                      const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(loading->error_text, loading->error_text_size, format, arguments);
    va_end(arguments);
    return -1;
}

static int fail_memory(const struct loading *loading)
{
    return fail(loading, "out of memory while reading the configuration");
}

/* ---- Flags ---- */

static int unknown_flag(const struct loading *loading, const char *name)
{
    char flags[CONFIG_SETTINGS_N][CONFIG_NAME_BYTES];
    const char *names[CONFIG_SETTINGS_N + 5] = {"config", "help", "help-all", "version",
                                                "print-config"};
    for (size_t i = 0; i < CONFIG_SETTINGS_N; i++) {
        config_name_flag((enum config_setting)i, flags[i]);
        names[i + 5] = flags[i];
    }
    const char *nearest = nearest_name(name, names, CONFIG_SETTINGS_N + 5);
    if (nearest != NULL) {
        return fail(loading, "unknown flag --%s; did you mean --%s?", name, nearest);
    }
    return fail(loading, "unknown flag --%s; --help-all lists all", name);
}

/* Stores a flag's value. If a flag is repeated, the last value wins, but the values of a list are
 * joined. */
static int flag_store(struct loading *loading, enum config_setting setting, const char *value)
{
    const char *before = loading->flags[setting];
    const bool adds = before != NULL && config_value_is_list(&config_rows[setting]);
    char *text = NULL;
    if (asprintf(&text, "%s%s%s", adds ? before : "", adds ? "," : "", value) < 0) {
        return fail_memory(loading);
    }
    free(loading->flags[setting]);
    loading->flags[setting] = text;
    return 0;
}

/* Parses the argument at *at: --name=value, --name value, or --name alone for a boolean setting. */
static int flag_take(struct loading *loading, int argc, char **argv, int *at)
{
    char name[CONFIG_NAME_BYTES];
    const char *argument = argv[*at] + 2;
    const size_t length = strcspn(argument, "=");
    if (length >= sizeof(name)) {
        return fail(loading, "unknown flag %s; --help-all lists all", argv[*at]);
    }
    memcpy(name, argument, length);
    name[length] = '\0';
    const enum config_setting setting = config_setting_find(name);
    const bool is_config = strcmp(name, "config") == 0;
    if (setting == CONFIG_SETTINGS_N && !is_config) {
        return unknown_flag(loading, name);
    }
    const bool is_flag = !is_config && config_rows[setting].type == CONFIG_TYPE_flag;
    const char *next = *at + 1 < argc ? argv[*at + 1] : NULL;
    const char *value;
    if (argument[length] == '=') {
        value = argument + length + 1;
    } else if (is_flag && (next == NULL || !config_value_is_flag(next))) {
        value = "true";
    } else if (next != NULL) {
        value = next;
        (*at)++;
    } else {
        return fail(loading, "--%s needs a value", name);
    }
    if (is_config) {
        loading->config_path = value;
        return 0;
    }
    return flag_store(loading, setting, value);
}

static int flags_read(struct loading *loading, int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            loading->action = CONFIG_HELP;
            return 0;
        }
        if (strcmp(argv[i], "--help-all") == 0) {
            loading->action = CONFIG_HELP_ALL;
            return 0;
        }
        if (strcmp(argv[i], "--version") == 0) {
            loading->action = CONFIG_VERSION;
            return 0;
        }
        if (strcmp(argv[i], "--print-config") == 0) {
            loading->action = CONFIG_PRINT;
            continue;
        }
        if (strncmp(argv[i], "--", 2) != 0 || argv[i][2] == '\0') {
            return fail(loading, "unexpected argument %s; write settings as --NAME VALUE", argv[i]);
        }
        if (flag_take(loading, argc, argv, &i) != 0) {
            return -1;
        }
    }
    return 0;
}

/* ---- Environment ---- */

/* Returns the value of an environment variable, or NULL if it is unset or empty. */
static const char *environment_text(const char *variable)
{
    const char *text = getenv(variable);
    return text != NULL && *text != '\0' ? text : NULL;
}

/* Refuses TIERKV_ variables that look like a misspelt setting. Other unknown ones are ignored: the
 * `tierkv` command has variables of its own, and container platforms set TIERKV_SERVICE_HOST and
 * the like. */
static int environment_check(const struct loading *loading)
{
    for (char **variable = environ; *variable != NULL; variable++) {
        const size_t prefix = sizeof(CONFIG_ENVIRONMENT_PREFIX) - 1;
        const size_t length = strcspn(*variable, "=");
        char name[CONFIG_NAME_BYTES], meant[CONFIG_NAME_BYTES];
        if (strncmp(*variable, CONFIG_ENVIRONMENT_PREFIX, prefix) != 0 ||
            length - prefix >= sizeof(name)) {
            continue;
        }
        for (size_t i = prefix; i < length; i++) {
            name[i - prefix] = (char)tolower((unsigned char)(*variable)[i]);
        }
        name[length - prefix] = '\0';
        const char *nearest = config_name_nearest(name);
        if (nearest == NULL) {
            continue;
        }
        config_name_environment(config_setting_find(nearest), meant);
        if (strlen(meant) != length || memcmp(meant, *variable, length) != 0) {
            return fail(loading, "unknown environment variable %.*s; did you mean %s?", (int)length,
                        *variable, meant);
        }
    }
    return 0;
}

/* ---- Finding and parsing the value of each setting ---- */

/* Describes where a setting came from, such as "flag --data-dir", for error messages. */
static void source_describe(const struct loading *loading, const struct config *config,
                            enum config_setting setting, char *ret_text, size_t text_size)
{
    char name[CONFIG_NAME_BYTES];
    switch (config->sources[setting]) {
    case CONFIG_FROM_FLAG:
        config_name_flag(setting, name);
        snprintf(ret_text, text_size, "flag --%s", name);
        break;
    case CONFIG_FROM_ENVIRONMENT:
        config_name_environment(setting, name);
        snprintf(ret_text, text_size, "environment variable %s", name);
        break;
    case CONFIG_FROM_FILE:
        snprintf(ret_text, text_size, "file %s, line %zu", loading->config_path,
                 loading->file.lines[setting]);
        break;
    case CONFIG_FROM_DEFAULT:
        snprintf(ret_text, text_size, "default");
        break;
    }
}

/* Returns a setting's default. For data_dir that is $STATE_DIRECTORY, unless the variable is unset
 * or lists several directories. systemd and our container image set it. Unlike a --data-dir flag in
 * the systemd unit, a default can be overridden by the configuration file. */
static const char *default_text(enum config_setting setting)
{
    const char *state =
        setting == CONFIG_SETTING_data_dir ? environment_text("STATE_DIRECTORY") : NULL;
    return state != NULL && strchr(state, ':') == NULL ? state : config_rows[setting].default_text;
}

/* Returns a setting's string from the source with the highest precedence, and names that source. */
static const char *text_find(const struct loading *loading, enum config_setting setting,
                             enum config_source *ret_source)
{
    char variable[CONFIG_NAME_BYTES];
    config_name_environment(setting, variable);
    const char *text = loading->flags[setting];
    *ret_source = CONFIG_FROM_FLAG;
    if (text == NULL) {
        *ret_source = CONFIG_FROM_ENVIRONMENT;
        text = environment_text(variable);
    }
    if (text == NULL) {
        *ret_source = CONFIG_FROM_FILE;
        text = loading->file.texts[setting];
    }
    if (text == NULL) {
        *ret_source = CONFIG_FROM_DEFAULT;
        text = default_text(setting);
    }
    return text;
}

/* Returns a copy of `text` without its surrounding quotes. A container's env file is not a shell
 * script, so quotes in it become part of the variable. */
static char *unquote(const char *text)
{
    size_t length = strlen(text);
    while (length > 0 && strchr(" \t\r\n", text[length - 1]) != NULL) {
        length--;
    }
    if (length >= 2 && (*text == '"' || *text == '\'') && text[length - 1] == *text) {
        return strndup(text + 1, length - 2);
    }
    return strdup(text);
}

static int value_read(struct loading *loading, struct config *config, enum config_setting setting)
{
    const struct config_row *row = &config_rows[setting];
    const char *found = text_find(loading, setting, &config->sources[setting]);
    char *text;
    if (config->sources[setting] == CONFIG_FROM_ENVIRONMENT) {
        text = unquote(found);
    } else {
        text = strdup(found);
    }
    if (text == NULL) {
        return fail_memory(loading);
    }
    int result = 0;
    if (!config_value_set(config, row, text)) {
        char described[512], allowed[256];
        const bool no_memory = errno == ENOMEM;
        source_describe(loading, config, setting, described, sizeof(described));
        config_value_allowed(row, allowed, sizeof(allowed));
        if (no_memory) {
            result = fail_memory(loading);
        } else {
            result =
                fail(loading, "%s (%s): \"%s\" must be %s", row->name, described, text, allowed);
        }
    }
    free(text);
    return result;
}

/* ---- Loading ---- */

static int settings_load(struct loading *loading, struct config *config, int argc, char **argv)
{
    if (flags_read(loading, argc, argv) != 0) {
        return -1;
    }
    if (loading->action != CONFIG_RUN && loading->action != CONFIG_PRINT) {
        return 0;
    }
    if (environment_check(loading) != 0) {
        return -1;
    }
    if (loading->config_path == NULL) {
        loading->config_path = environment_text(CONFIG_ENVIRONMENT_PREFIX "CONFIG");
    }
    if (loading->config_path != NULL &&
        config_file_load(loading->config_path, &loading->file, loading->error_text,
                         loading->error_text_size) != 0) {
        return -1;
    }
    for (size_t i = 0; i < CONFIG_SETTINGS_N; i++) {
        if (value_read(loading, config, (enum config_setting)i) != 0) {
            return -1;
        }
    }
    if (*config->data_dir == '\0' && loading->action == CONFIG_RUN) {
        return fail(loading, "data_dir is not set: give --data-dir DIRECTORY, "
                             "TIERKV_DATA_DIR, or data_dir in the file");
    }
    struct config_objection objection;
    if (config_check(config, &objection) != 0) {
        char described[512];
        source_describe(loading, config, objection.setting, described, sizeof(described));
        return fail(loading, "%s (%s): %s", config_rows[objection.setting].name, described,
                    objection.reason);
    }
    return 0;
}

int config_load(struct config *config, int argc, char **argv, enum config_action *ret_action,
                char *error_text, size_t error_text_size)
{
    memset(config, 0, sizeof(*config));
    struct loading loading = {
        .action = CONFIG_RUN, .error_text = error_text, .error_text_size = error_text_size};
    int result = settings_load(&loading, config, argc, argv);
    for (size_t i = 0; i < CONFIG_SETTINGS_N; i++) {
        free(loading.flags[i]);
        free(loading.file.texts[i]);
    }
    if (result == 0) {
        *ret_action = loading.action;
        return 0;
    }
    /* The message quotes the user's input. Replace control characters, so that it stays one line.
     */
    for (unsigned char *at = (unsigned char *)error_text; *at != '\0'; at++) {
        if (*at < 0x20 || *at == 0x7f) {
            *at = '?';
        }
    }
    return result;
}

void config_close(struct config *config)
{
    for (size_t i = 0; i < CONFIG_SETTINGS_N; i++) {
        config_value_free(config, &config_rows[i]);
    }
}

/* ---- Output ---- */

void config_print(const struct config *config, FILE *out)
{
    static const char *const sources[] = {[CONFIG_FROM_DEFAULT] = "default",
                                          [CONFIG_FROM_FILE] = "file",
                                          [CONFIG_FROM_ENVIRONMENT] = "environment",
                                          [CONFIG_FROM_FLAG] = "flag"};
    for (size_t i = 0; i < CONFIG_SETTINGS_N; i++) {
        fprintf(out, "%s: ", config_rows[i].name);
        config_value_print(config, &config_rows[i], out);
        fprintf(out, " # %s\n", sources[config->sources[i]]);
    }
}
