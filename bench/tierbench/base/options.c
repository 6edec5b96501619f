/* Parses a command line by a table of options. getopt_long() finds the entry of an option, and the
 * entry's type decides how to parse the value. Runs once at the start. */
#include "tierbench/base/options.h"

#include "tierbench/base/text.h"

#include <assert.h>
#include <getopt.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAME_BYTES 32
#define HELP_BYTES 1024

/* Writes the name as on the command line, with - instead of _. */
static void flag_name(const struct option_entry *entry, char name[NAME_BYTES])
{
    snprintf(name, NAME_BYTES, "%s", entry->name);
    for (char *c = name; *c != '\0'; c++) {
        if (*c == '_') {
            *c = '-';
        }
    }
}

static void print_help(const struct option_table *table)
{
    puts(table->usage);
    for (size_t i = 0; i < table->n; i++) {
        const struct option_entry *entry = &table->entries[i];
        char name[NAME_BYTES], text[HELP_BYTES];
        flag_name(entry, name);
        bool has_default = entry->text_default[0] != '\0';
        snprintf(text, sizeof(text), "%s%s%s%s", entry->help, has_default ? " [" : "",
                 entry->text_default, has_default ? "]" : "");
        text_wrap(stdout, (size_t)printf("  --%-13s ", name), text);
    }
}

double options_unit_factor(const char *unit)
{
    static const struct {
        const char *name;
        double factor;
    } units[] = {{"", 1}, {"KiB", 0x1p10}, {"MiB", 0x1p20}, {"GiB", 0x1p30}, {"TiB", 0x1p40}};

    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        if (strcmp(unit, units[i].name) == 0) {
            return units[i].factor;
        }
    }
    return 0;
}

int options_bytes(const char *text, uint64_t *ret_bytes)
{
    char *end = NULL;
    double value = strtod(text, &end);

    if (end == text || options_unit_factor(end) == 0) {
        return -1;
    }
    value *= options_unit_factor(end);
    if (!(value >= 0 && value < 0x1p62) || value != (double)(uint64_t)value) {
        return -1;
    }
    *ret_bytes = (uint64_t)value;
    return 0;
}

/* Appends a value to a repeatable option. The user's first value replaces the default. Returns
 * false if the list is full. */
static bool set_list(const struct option_entry *entry, struct option_list *list, const char *text)
{
    if (text == entry->text_default || list->texts[0] == entry->text_default) {
        list->n = 0;
    }
    if (list->n == OPTION_LIST_MAX) {
        return false;
    }
    list->texts[list->n++] = text;
    return true;
}

/* Parses `text` by the entry's type, and stores the value in the entry's field of `options`.
 * Returns false if the value is invalid or out of range. */
static bool set_field(const struct option_entry *entry, void *options, const char *text)
{
    void *field = (char *)options + entry->offset;
    char *end = NULL;
    uint64_t whole = 0;
    double value;

    switch (entry->type) {
    case OPTION_text:
        *(const char **)field = text;
        return true;
    case OPTION_list:
        return set_list(entry, field, text);
    case OPTION_real:
        value = strtod(text, &end);
        if (end == text || *end != '\0' || !(value >= entry->least && value <= entry->most)) {
            return false;
        }
        *(double *)field = value;
        return true;
    case OPTION_count:
        if (strspn(text, "0123456789.eE+") != strlen(text)) {
            return false;
        }
        break;
    case OPTION_bytes:
        break;
    }
    if (options_bytes(text, &whole) != 0 || (double)whole < entry->least ||
        (double)whole > entry->most) {
        return false;
    }
    *(uint64_t *)field = whole;
    return true;
}

int options_refuse(const char *option, const char *text, const char *why)
{
    fprintf(stderr, "tierbench: --%s %s: %s\n", option, text, why);
    return -1;
}

int options_refuse_unused(const char *option, const char *why)
{
    fprintf(stderr, "tierbench: --%s has no effect: %s\n", option, why);
    return -1;
}

int options_choose(const char *option, const char *text, const char *const *words)
{
    char why[HELP_BYTES] = "must be";
    size_t length = strlen(why);

    for (int i = 0; words[i] != NULL; i++) {
        if (strcmp(words[i], text) == 0) {
            return i;
        }
        const char *separator = i == 0 ? "" : words[i + 1] != NULL ? "," : " or";
        length +=
            (size_t)snprintf(why + length, sizeof(why) - length, "%s %s", separator, words[i]);
    }
    return options_refuse(option, text, why);
}

static int refuse_value(const struct option_entry *entry, const char *name, const char *text)
{
    char why[HELP_BYTES] = "given too often";

    if (entry->type == OPTION_bytes) {
        snprintf(why, sizeof(why),
                 "must be from %gMiB to %.0fTiB; the units are KiB, MiB, GiB, TiB",
                 entry->least / options_unit_factor("MiB"),
                 floor(entry->most / options_unit_factor("TiB")));
    } else if (entry->type != OPTION_list) {
        snprintf(why, sizeof(why), "must be from %.15g to %.15g", entry->least, entry->most);
    }
    return options_refuse(name, text, why);
}

/* Refuses the first given option that the command would not use. */
static int check_uses(const struct option_table *table, const void *options, const bool *is_given)
{
    for (size_t i = 0; i < table->n && table->why_unused != NULL; i++) {
        if (!is_given[i]) {
            continue;
        }
        const char *why = table->why_unused(options, table->entries[i].name);
        if (why != NULL) {
            char name[NAME_BYTES];
            flag_name(&table->entries[i], name);
            return options_refuse_unused(name, why);
        }
    }
    return 0;
}

int options_parse(const struct option_table *table, void *options, int argc, char **argv,
                  const char **ret_argument)
{
    return options_parse_arguments(table, options, argc, argv, ret_argument, ret_argument != NULL);
}

int options_parse_arguments(const struct option_table *table, void *options, int argc, char **argv,
                            const char **ret_arguments, size_t n_arguments)
{
    char names[OPTIONS_MAX][NAME_BYTES];
    struct option flags[OPTIONS_MAX + 2] = {{"help", no_argument, NULL, 'h'}};
    bool is_given[OPTIONS_MAX] = {false};
    int index = 0;

    assert(table->n <= OPTIONS_MAX);
    for (size_t i = 0; i < table->n; i++) {
        bool fits = set_field(&table->entries[i], options, table->entries[i].text_default);
        assert(fits);
        flag_name(&table->entries[i], names[i]);
        flags[i + 1] = (struct option){names[i], required_argument, NULL, 'x'};
    }
    optind = 1;
    for (int flag; (flag = getopt_long(argc, argv, "h", flags, &index)) != -1;) {
        if (flag == 'h') {
            print_help(table);
            return 1;
        }
        if (flag != 'x') {
            return -1; /* getopt has printed the error */
        }
        if (!set_field(&table->entries[index - 1], options, optarg)) {
            return refuse_value(&table->entries[index - 1], flags[index].name, optarg);
        }
        is_given[index - 1] = true;
    }
    for (size_t i = 0; i < n_arguments && optind < argc; i++) {
        ret_arguments[i] = argv[optind++];
    }
    if (optind < argc) {
        fprintf(stderr, "tierbench: unexpected argument %s\n", argv[optind]);
        return -1;
    }
    return check_uses(table, options, is_given);
}
