/* Prints --help and --help-all from the table of settings, group by group. Main thread. */
#include "runtime/settings/config.h"

#include "runtime/settings/config_name.h"
#include "runtime/settings/config_value.h"

#include <string.h>

#define LINE_WIDTH  80
#define TEXT_COLUMN 27 /* The column where --help begins a description */
#define TEXT_INDENT 8  /* The indentation of a description in --help-all */

static const char head[] = "Usage: tierkvd --data-dir DIRECTORY [--SETTING VALUE]...\n"
                           "Runs a node of TierKV, a replicated key-value server.\n";

static const char foot[] =
    "\n"
    "Other options\n"
    "  --config FILE            Read settings from a YAML file.\n"
    "  --print-config           Print the settings in force as such a file.\n"
    "  --help                   Print this help.\n"
    "  --help-all               Print all settings, and when to change them.\n"
    "  --version                Print the version.\n"
    "\n"
    "A setting is an option (--data-dir), an environment variable (TIERKV_DATA_DIR)\n"
    "or a line of the file (data_dir: /var/lib/tierkv). If several are given, the\n"
    "first of these wins. Under systemd, the default of data-dir is $STATE_DIRECTORY.\n"
    "SIZE takes KiB, MiB, GiB and TiB. TIME takes ms, s, m, h and d. LIST is\n"
    "comma-separated.\n";

/* Prints `text` with line breaks between words, indented to `indent`. `column` is the current
 * position in the line. */
static void wrap(FILE *out, const char *text, size_t column, size_t indent)
{
    fprintf(out, "%*s", column < indent ? (int)(indent - column) : 0, "");
    column = indent;
    while (*text != '\0') {
        const size_t length = strcspn(text, " ");
        if (column > indent && column + 1 + length > LINE_WIDTH) {
            fprintf(out, "\n%*s", (int)indent, "");
            column = indent;
        } else if (column > indent) {
            fputc(' ', out);
            column++;
        }
        fwrite(text, 1, length, out);
        column += length;
        text += length;
        text += strspn(text, " ");
    }
    fputc('\n', out);
}

/* Prints a flag with its placeholder, such as "--hot-bytes SIZE". Returns the printed length. */
static size_t flag_print(FILE *out, enum config_setting setting)
{
    static const char *const placeholders[] = {
        [CONFIG_TYPE_text] = " TEXT",      [CONFIG_TYPE_list] = " LIST",
        [CONFIG_TYPE_figures] = " N,N,N",  [CONFIG_TYPE_u64] = " N",
        [CONFIG_TYPE_bytes] = " SIZE",     [CONFIG_TYPE_ms] = " TIME",
        [CONFIG_TYPE_flag] = "[=BOOL]",    [CONFIG_TYPE_choice] = " NAME",
        [CONFIG_TYPE_fraction] = " SHARE", [CONFIG_TYPE_prefixes] = " LIST"};
    char name[CONFIG_NAME_BYTES];
    config_name_flag(setting, name);
    return (size_t)fprintf(out, "  --%s%s", name, placeholders[config_rows[setting].type]);
}

static void setting_print(FILE *out, enum config_setting setting)
{
    const struct config_row *row = &config_rows[setting];
    const size_t column = flag_print(out, setting);
    char text[512];
    snprintf(text, sizeof(text), "%s%s%s%s", config_value_help(row),
             *row->default_text != '\0' ? " [" : "", row->default_text,
             *row->default_text != '\0' ? "]" : "");
    wrap(out, text, column, TEXT_COLUMN);
}

static void setting_print_all(FILE *out, enum config_setting setting)
{
    const struct config_row *row = &config_rows[setting];
    char range[CONFIG_RANGE_TEXT_BYTES], text[CONFIG_RANGE_TEXT_BYTES + 64];
    flag_print(out, setting);
    fputc('\n', out);
    wrap(out, config_value_help(row), 0, TEXT_INDENT);
    wrap(out, row->advice, 0, TEXT_INDENT);
    config_value_range(row, range, sizeof(range));
    snprintf(text, sizeof(text), "Default: %s. Values: %s.",
             *row->default_text != '\0' ? row->default_text : "empty", range);
    wrap(out, text, 0, TEXT_INDENT);
}

void config_help(FILE *out, bool all)
{
    fputs(head, out);
    enum config_group group = CONFIG_GROUPS_N;
    for (size_t i = 0; i < CONFIG_SETTINGS_N; i++) {
        const struct config_row *row = &config_rows[i];
        if (!all && row->audience != CONFIG_AUDIENCE_MAIN) {
            continue;
        }
        if (row->group != group) {
            group = row->group;
            fprintf(out, "\n%s\n", config_group_titles[group]);
        }
        if (all) {
            setting_print_all(out, (enum config_setting)i);
        } else {
            setting_print(out, (enum config_setting)i);
        }
    }
    fputs(foot, out);
}
