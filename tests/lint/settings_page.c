/* Prints docs/reference/settings.md from the table of settings, for tests/system/references. */
#include "runtime/settings/config_name.h"
#include "runtime/settings/config_reload.h"
#include "runtime/settings/config_value.h"

#include <stdlib.h>
#include <string.h>

static const char head[] =
    "# Settings\n"
    "\n"
    "These settings configure `tierkvd`, the server. Only `data-dir` is required:\n"
    "\n"
    "```sh\n"
    "tierkvd --data-dir /var/lib/tierkv --memory-bytes 4GiB\n"
    "```\n"
    "\n"
    "An option overrides the environment (`TIERKV_MEMORY_BYTES=4GiB`). Both override the YAML file "
    "that `--config` or `TIERKV_CONFIG` names (`memory_bytes: 4GiB`).\n"
    "\n"
    "- `tierkvd --help` shows the common settings, and `--help-all` shows all.\n"
    "- `tierkvd --print-config` prints the settings in force, and where each value came from.\n"
    "- Sizes take KiB, MiB, GiB and TiB; a plain number is bytes.\n"
    "- Times other than 0 need a unit: ms, s, m, h or d.\n"
    "- In the YAML file, error messages and the log, names have `_` in place of `-`.\n"
    "- An empty environment variable counts as unset. So does a YAML key without a value, or with "
    "an unquoted `~` or `null`.\n"
    "- Lists are comma-separated. The file also takes YAML lists.\n";

static void reloadable_print(FILE *out)
{
    const char *before = "- SIGHUP reloads ";
    for (size_t i = 0; i < CONFIG_SETTINGS_N; i++) {
        if (config_is_reloadable((enum config_setting)i)) {
            char name[CONFIG_NAME_BYTES];
            config_name_flag((enum config_setting)i, name);
            fprintf(out, "%s`%s`", before, name);
            before = ", ";
        }
    }
    fputs(". All other settings need a restart.\n", out);
}

/* With `code` around each of the choices. */
static void choices_print(FILE *out, const char *range)
{
    for (const char *at = range; *at != '\0'; at += *at == ',') {
        const size_t length = strcspn(at, ",");
        fprintf(out, "%s`%.*s`", at == range ? "" : ", ", (int)length, at);
        at += length;
    }
}

/* With `code` around the names of settings; those of one word are common words, too. */
static void text_print(FILE *out, const char *text)
{
    while (*text != '\0') {
        char word[CONFIG_NAME_BYTES];
        const size_t length = strspn(text, "abcdefghijklmnopqrstuvwxyz-");
        snprintf(word, sizeof(word), "%.*s", (int)length, text);
        const bool is_name =
            strchr(word, '-') != NULL && config_setting_find(word) != CONFIG_SETTINGS_N;
        fprintf(out, "%s%s%s", is_name ? "`" : "", word, is_name ? "`" : "");
        text += length;
        if (*text != '\0') {
            fputc(*text++, out);
        }
    }
}

static void row_print(FILE *out, enum config_setting setting)
{
    const struct config_row *row = &config_rows[setting];
    char name[CONFIG_NAME_BYTES], range[CONFIG_RANGE_TEXT_BYTES];
    config_name_flag(setting, name);
    config_value_range(row, range, sizeof(range));
    fprintf(out, "| `%s` | ", name);
    if (*row->default_text == '\0') {
        fputs("empty", out);
    } else {
        fprintf(out, "`%s`", row->default_text);
    }
    fputs(" | ", out);
    if (row->type == CONFIG_TYPE_choice) {
        choices_print(out, range);
    } else {
        fputs(range, out);
    }
    fputs(" | ", out);
    text_print(out, config_value_help(row));
    fputs(" | ", out);
    text_print(out, row->advice);
    fputs(" |\n", out);
}

static void page_print(FILE *out)
{
    fputs(head, out);
    reloadable_print(out);
    enum config_group group = CONFIG_GROUPS_N;
    for (size_t i = 0; i < CONFIG_SETTINGS_N; i++) {
        if (config_rows[i].group != group) {
            group = config_rows[i].group;
            fprintf(out,
                    "\n## %s\n\n| setting | default | values | what it is | when to change it |\n"
                    "|---|---|---|---|---|\n",
                    config_group_titles[group]);
        }
        row_print(out, (enum config_setting)i);
    }
}

int main(void)
{
    page_print(stdout);
    return fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
