/* Parses and prints the value of one setting. Flags, environment, file and defaults all use this
 * parser. */
#include "runtime/settings/config_value.h"

#include "base/utf8.h"
#include "runtime/settings/config_number.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

bool config_value_is_list(const struct config_row *row)
{
    return row->type == CONFIG_TYPE_list || row->type == CONFIG_TYPE_prefixes;
}

/* Whether the setting's field is an allocated string. */
static bool is_text(const struct config_row *row)
{
    return row->type == CONFIG_TYPE_text || config_value_is_list(row) ||
           row->type == CONFIG_TYPE_figures || row->type == CONFIG_TYPE_choice;
}

static bool takes_auto(const struct config_row *row)
{
    return strcmp(row->default_text, "auto") == 0;
}

static void *field_of(struct config *config, const struct config_row *row)
{
    return (char *)config + row->offset;
}

static const void *value_of(const struct config *config, const struct config_row *row)
{
    return (const char *)config + row->offset;
}

/* ---- Parsing ---- */

static bool number_set(uint64_t *number, const struct config_row *row, const char *text)
{
    if (takes_auto(row) && strcasecmp(text, "auto") == 0) {
        *number = 0;
        return true;
    }
    uint64_t parsed;
    if (!config_number_parse(row->type, text, &parsed) || parsed < row->least ||
        parsed > row->most) {
        return false;
    }
    *number = parsed;
    return true;
}

static bool flag_set(bool *flag, const char *text)
{
    static const char *const words[][2] = {{"false", "true"}, {"no", "yes"}, {"off", "on"},
                                           {"0", "1"},        {"n", "y"},    {"f", "t"}};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        for (size_t value = 0; value < 2; value++) {
            if (strcasecmp(text, words[i][value]) == 0) {
                *flag = value == 1;
                return true;
            }
        }
    }
    return false;
}

bool config_value_is_flag(const char *text)
{
    bool flag;
    return flag_set(&flag, text);
}

static bool setting_text_valid(const struct config_row *row, const char *text)
{
    size_t length = strlen(text);
    if (length < row->least || length > row->most) {
        return false;
    }
    for (const unsigned char *at = (const unsigned char *)text; *at != '\0';) {
        size_t character = utf8_length(at);
        if (character == 0 || utf8_is_control(at)) {
            return false;
        }
        at += character;
    }
    return true;
}

static bool text_set(struct config *config, const struct config_row *row, const char *text,
                     size_t length)
{
    char **field = field_of(config, row);
    char *copy = strndup(text, length);
    if (copy == NULL) {
        return false;
    }
    free(*field);
    *field = copy;
    return true;
}

/* Sets the field to one of the choices that stand in braces at the start of the help text. Letter
 * case is ignored, and a prefix of four letters is enough, such as "warn". "false" counts as "off",
 * because Helm and other YAML 1.1 parsers turn off into false. */
static bool choice_set(struct config *config, const struct config_row *row, const char *text)
{
    text = strcasecmp(text, "false") == 0 ? "off" : text;
    const size_t length = strlen(text);
    const char *at = row->help, *found = NULL;
    size_t found_length = 0;
    while (*at == '{' || *at == ',') {
        at++;
        const size_t choice_length = strcspn(at, ",}");
        if ((length == choice_length || (length >= 4 && length < choice_length)) &&
            strncasecmp(at, text, length) == 0) {
            found = at;
            found_length = choice_length;
        }
        at += choice_length;
    }
    return found != NULL && text_set(config, row, found, found_length);
}

/* Stores a list with exactly one comma between its items, whether commas or white space separated
 * them. A key prefix may contain blanks. */
static bool list_set(struct config *config, const struct config_row *row, const char *text)
{
    static const char blanks[] = " \t\r\n";
    char *list = malloc(strlen(text) + 1), *end = list;
    if (list == NULL) {
        return false;
    }
    for (const char *at = text + strspn(text, blanks); *at != '\0';) {
        size_t length = strcspn(at, row->type == CONFIG_TYPE_prefixes ? ",\t\r\n" : ", \t\r\n");
        while (length > 0 && at[length - 1] == ' ') {
            length--;
        }
        memcpy(end, at, length);
        end += length;
        at += length;
        at += strspn(at, blanks);
        if (*at != '\0') {
            *end++ = ',';
        }
        at += *at == ',';
        at += strspn(at, blanks);
    }
    *end = '\0';
    const bool set = setting_text_valid(row, list) && text_set(config, row, list, strlen(list));
    free(list);
    return set;
}

static bool figures_set(struct config *config, const struct config_row *row, const char *text)
{
    double figures[CONFIG_FIGURES_N];
    char *const *field = field_of(config, row);
    return list_set(config, row, text) && config_figures_parse(*field, figures);
}

/* Returns a copy of `text` without the line ends and tabs that a shell or an editor may leave
 * around it. Blanks are trimmed too, except from a setting of type text. */
static char *trim(const struct config_row *row, const char *text)
{
    const char *ends = row->type == CONFIG_TYPE_text ? "\t\r\n" : " \t\r\n";
    text += strspn(text, ends);
    size_t length = strlen(text);
    while (length > 0 && strchr(ends, text[length - 1]) != NULL) {
        length--;
    }
    return strndup(text, length);
}

static bool trimmed_set(struct config *config, const struct config_row *row, const char *text)
{
    switch (row->type) {
    case CONFIG_TYPE_text:
        return setting_text_valid(row, text) && text_set(config, row, text, strlen(text));
    case CONFIG_TYPE_list:
    case CONFIG_TYPE_prefixes:
        return list_set(config, row, text);
    case CONFIG_TYPE_figures:
        return figures_set(config, row, text);
    case CONFIG_TYPE_choice:
        return choice_set(config, row, text);
    case CONFIG_TYPE_flag:
        return flag_set(field_of(config, row), text);
    case CONFIG_TYPE_u64:
    case CONFIG_TYPE_bytes:
    case CONFIG_TYPE_ms:
    case CONFIG_TYPE_fraction:
        break;
    }
    return number_set(field_of(config, row), row, text);
}

bool config_value_set(struct config *config, const struct config_row *row, const char *text)
{
    errno = 0;
    char *trimmed = trim(row, text);
    if (trimmed == NULL) {
        return false;
    }
    const bool set = trimmed_set(config, row, trimmed);
    free(trimmed);
    return set;
}

bool config_figures_parse(const char *text, double ret_figures[static CONFIG_FIGURES_N])
{
    double figures[CONFIG_FIGURES_N];
    for (size_t i = 0; i < CONFIG_FIGURES_N; i++) {
        /* Count the digits first, since strtod() would also accept blanks, signs, words and
         * hexadecimal numbers. */
        const size_t digits = strspn(text, "0123456789.");
        char *end;
        figures[i] = strtod(text, &end);
        if (digits == 0 || end != text + digits ||
            *end != (i + 1 < CONFIG_FIGURES_N ? ',' : '\0')) {
            return false;
        }
        text = end + 1;
    }
    memcpy(ret_figures, figures, sizeof(figures));
    return true;
}

void config_value_free(struct config *config, const struct config_row *row)
{
    if (!is_text(row)) {
        return;
    }
    char **field = field_of(config, row);
    free(*field);
    *field = NULL;
}

static size_t field_size(const struct config_row *row)
{
    return is_text(row)                    ? sizeof(char *)
           : row->type == CONFIG_TYPE_flag ? sizeof(bool)
                                           : sizeof(uint64_t);
}

bool config_value_is_same(const struct config *a, const struct config *b,
                          const struct config_row *row)
{
    const void *x = value_of(a, row), *y = value_of(b, row);
    return is_text(row) ? strcmp(*(const char *const *)x, *(const char *const *)y) == 0
                        : memcmp(x, y, field_size(row)) == 0;
}

void config_value_swap(struct config *a, struct config *b, const struct config_row *row)
{
    unsigned char kept[sizeof(uint64_t)];
    const size_t size = field_size(row);
    memcpy(kept, field_of(a, row), size);
    memcpy(field_of(a, row), field_of(b, row), size);
    memcpy(field_of(b, row), kept, size);
}

/* ---- Printing ---- */

void config_value_print(const struct config *config, const struct config_row *row, FILE *out)
{
    char digits[CONFIG_VALUE_TEXT_BYTES];
    const char *const *text = value_of(config, row);
    const uint64_t *number = value_of(config, row);
    const bool *flag = value_of(config, row);
    if (is_text(row)) {
        fputc('"', out);
        for (const char *at = *text; *at != '\0'; at++) {
            if (*at == '"' || *at == '\\') {
                fputc('\\', out);
            }
            fputc(*at, out);
        }
        fputc('"', out);
    } else if (row->type == CONFIG_TYPE_flag) {
        fputs(*flag ? "true" : "false", out);
    } else {
        config_number_format(row->type, *number, digits);
        fputs(takes_auto(row) && *number == 0 ? "auto" : digits, out);
    }
}

void config_value_range(const struct config_row *row, char *ret_text, size_t text_size)
{
    static const char *const words[] = {[CONFIG_TYPE_text] = "text",
                                        [CONFIG_TYPE_list] = "list",
                                        [CONFIG_TYPE_prefixes] = "list",
                                        [CONFIG_TYPE_figures] = "three decimal numbers",
                                        [CONFIG_TYPE_flag] = "true or false"};
    char least[CONFIG_VALUE_TEXT_BYTES], most[CONFIG_VALUE_TEXT_BYTES];

    if (row->type == CONFIG_TYPE_choice) {
        snprintf(ret_text, text_size, "%.*s", (int)strcspn(row->help + 1, "}"), row->help + 1);
    } else if (is_text(row) || row->type == CONFIG_TYPE_flag) {
        snprintf(ret_text, text_size, "%s", words[row->type]);
    } else {
        config_number_format(row->type, row->least, least);
        config_number_format(row->type, row->most, most);
        snprintf(ret_text, text_size, "%s to %s", least, most);
    }
}

void config_value_allowed(const struct config_row *row, char *ret_text, size_t text_size)
{
    char range[CONFIG_RANGE_TEXT_BYTES];
    config_value_range(row, range, sizeof(range));
    const char *automatic = takes_auto(row) ? "auto or " : "";
    switch (row->type) {
    case CONFIG_TYPE_text:
    case CONFIG_TYPE_list:
        snprintf(ret_text, text_size, "printable UTF-8 text of %" PRIu64 " to %" PRIu64 " bytes",
                 row->least, row->most);
        break;
    case CONFIG_TYPE_prefixes:
        snprintf(ret_text, text_size,
                 "printable UTF-8 text of at most %" PRIu64 " bytes; write other bytes as %%XX",
                 row->most);
        break;
    case CONFIG_TYPE_figures:
        snprintf(ret_text, text_size, "%s such as %s", range, row->default_text);
        break;
    case CONFIG_TYPE_choice:
        snprintf(ret_text, text_size, "one of %s", range);
        break;
    case CONFIG_TYPE_flag:
        snprintf(ret_text, text_size, "%s", range);
        break;
    case CONFIG_TYPE_u64:
        snprintf(ret_text, text_size, "a number from %s", range);
        break;
    case CONFIG_TYPE_bytes:
        snprintf(ret_text, text_size, "%sa size from %s", automatic, range);
        break;
    case CONFIG_TYPE_ms:
        snprintf(ret_text, text_size, "%sa time with a unit (ms, s, m, h or d) from %s", automatic,
                 range);
        break;
    case CONFIG_TYPE_fraction:
        snprintf(ret_text, text_size, "a share from %s, such as 0.01 or 1%%", range);
        break;
    }
}

const char *config_value_help(const struct config_row *row)
{
    return row->type == CONFIG_TYPE_choice ? strchr(row->help, '}') + 2 : row->help;
}
