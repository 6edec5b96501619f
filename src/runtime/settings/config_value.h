/* One setting: its row of the table in config_table.h, and the parsing and printing of its value.
 */
#ifndef TIERKV_RUNTIME_SETTINGS_CONFIG_VALUE_H
#define TIERKV_RUNTIME_SETTINGS_CONFIG_VALUE_H

#include "runtime/settings/config.h"

enum config_type {
    CONFIG_TYPE_text,
    CONFIG_TYPE_list,
    CONFIG_TYPE_prefixes,
    CONFIG_TYPE_figures,
    CONFIG_TYPE_u64,
    CONFIG_TYPE_bytes,
    CONFIG_TYPE_ms,
    CONFIG_TYPE_fraction,
    CONFIG_TYPE_flag,
    CONFIG_TYPE_choice
};

enum config_group {
#define X(group, title) CONFIG_GROUP_##group,
    CONFIG_GROUPS(X)
#undef X
        CONFIG_GROUPS_N
};

enum config_audience { CONFIG_AUDIENCE_MAIN, CONFIG_AUDIENCE_MORE };

struct config_row {
    enum config_type type;
    const char *name;
    size_t offset; /* Offset of the setting's field in struct config */
    const char *default_text;
    uint64_t least, most;
    enum config_group group;
    enum config_audience audience;
    const char *help;
    const char *advice;
};

extern const struct config_row config_rows[CONFIG_SETTINGS_N];
extern const char *const config_group_titles[CONFIG_GROUPS_N];

#define CONFIG_VALUE_TEXT_BYTES 32
#define CONFIG_RANGE_TEXT_BYTES 128

/* Parses `text` into the setting's field, and frees an earlier value. Returns false if the text is
 * not allowed (errno is 0), or memory runs out (errno is ENOMEM). */
bool config_value_set(struct config *config, const struct config_row *row, const char *text);
/* Whether the setting takes any number of items. */
bool config_value_is_list(const struct config_row *row);
/* Whether `text` is one of the words for true or false. */
bool config_value_is_flag(const char *text);
void config_value_free(struct config *config, const struct config_row *row);

bool config_value_is_same(const struct config *a, const struct config *b,
                          const struct config_row *row);
void config_value_swap(struct config *a, struct config *b, const struct config_row *row);

#define CONFIG_FIGURES_N 3

/* Parses three comma-separated decimal numbers of 0 or more. Returns false for any other text. */
bool config_figures_parse(const char *text, double ret_figures[static CONFIG_FIGURES_N]);

/* Prints the setting's value as YAML that config_value_set() can read back. */
void config_value_print(const struct config *config, const struct config_row *row, FILE *out);

/* Describes the values that the setting takes, such as "5ms to 10s" or "text". */
void config_value_range(const struct config_row *row, char *ret_text, size_t text_size);
/* Describes the allowed values for an error message, as the end of the sentence "… must be …". */
void config_value_allowed(const struct config_row *row, char *ret_text, size_t text_size);
/* Returns the setting's help text, without the list of choices at its beginning. */
const char *config_value_help(const struct config_row *row);

#endif
