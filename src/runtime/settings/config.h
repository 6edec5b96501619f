/* The settings of tierkvd, as config_table.h lists them.
 *
 * Precedence: --flag, then TIERKV_FLAG in the environment, then the YAML file (--config), then the
 * default. Names are those of the table with - for _ in flags and upper case in the environment.
 * An empty environment variable counts as not set.
 */
#ifndef TIERKV_RUNTIME_SETTINGS_CONFIG_H
#define TIERKV_RUNTIME_SETTINGS_CONFIG_H

#include "runtime/settings/config_table.h"

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

enum config_setting {
#define X(type, field, ...) CONFIG_SETTING_##field,
    CONFIG_TABLE(X)
#undef X
        CONFIG_SETTINGS_N
};

enum config_source {
    CONFIG_FROM_DEFAULT,
    CONFIG_FROM_FILE,
    CONFIG_FROM_ENVIRONMENT,
    CONFIG_FROM_FLAG
};

#define CONFIG_FRACTION_WHOLE 1000000

/* The values of all settings. After config_load(), no string is NULL. */
struct config {
#define CONFIG_FIELD_text(field)     char *field;
#define CONFIG_FIELD_list(field)     char *field;
#define CONFIG_FIELD_prefixes(field) char *field; /* Comma-separated key prefixes */
#define CONFIG_FIELD_figures(field)  char *field;
#define CONFIG_FIELD_choice(field)   char *field;
#define CONFIG_FIELD_u64(field)      uint64_t field;
#define CONFIG_FIELD_bytes(field)    uint64_t field;
#define CONFIG_FIELD_ms(field)       uint64_t field; /* In milliseconds */
#define CONFIG_FIELD_fraction(field) uint64_t field; /* In millionths */
#define CONFIG_FIELD_flag(field)     bool field;
#define X(type, field, ...)          CONFIG_FIELD_##type(field)
    CONFIG_TABLE(X)
#undef X
    enum config_source sources[CONFIG_SETTINGS_N];
};

enum config_action { CONFIG_RUN, CONFIG_HELP, CONFIG_HELP_ALL, CONFIG_VERSION, CONFIG_PRINT };

/* Reads and checks everything, relations between settings included. On failure (-1) error_text is
 * one line that names the setting, where it came from and what is allowed. `config` must be closed
 * in either case. For help and version nothing is read and `config` is empty; with
 * CONFIG_PRINT data_dir may be missing. */
int config_load(struct config *config, int argc, char **argv, enum config_action *ret_action,
                char *error_text, size_t error_text_size);
void config_close(struct config *config);

/* Returns the size in bytes of the largest write that the settings allow, encoded as a command for
 * the Raft log. */
uint64_t config_write_bytes_max(const struct config *config);
/* Returns how much longer than idle_timeout a connection may be idle between requests. The default
 * idle_timeout is one minute, and periodic jobs and load balancers reuse connections after exactly
 * that time. Returns 0 if the user has set idle_timeout. */
uint32_t config_idle_grace_ms(const struct config *config);
/* Returns election_timeout, or its upper limit if it is auto. */
uint32_t config_election_timeout_ms(const struct config *config);

/* Prints the help for the settings that matter to most users. With `all`, prints every setting,
 * with its range and when to change it. */
void config_help(FILE *out, bool all);
/* Prints the settings in force as a YAML file that --config accepts, each with a comment on where
 * it came from. */
void config_print(const struct config *config, FILE *out);

#endif
