/* Reads the command line of `tierbench run`. Each mistake is reported in one line on stderr. */
#include "tierbench/run/options.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SAMPLES_MAX 1000000
#define SSD_US      100
#define HDD_US      8000

static const struct option_entry entries[] = {
#define X(type, field, text_default, least, most, help)                                            \
    {OPTION_##type, #field, offsetof(struct run_options, source.field), text_default, least,       \
     most,          help},
    SOURCE_OPTIONS(X)
#undef X
#define X(type, field, text_default, least, most, help)                                            \
    {OPTION_##type, #field, offsetof(struct run_options, field), text_default, least, most, help},
        RUN_OPTIONS(X)
#undef X
};

static const char *why_unused(const void *parsed, const char *name)
{
    const struct run_options *options = parsed;
    const bool is_for_splits = strcmp(name, "latencies") == 0 || strcmp(name, "target_us") == 0;

    if (is_for_splits && strcmp(options->format, "csv") == 0 && options->report[0] == '\0') {
        return "CSV has no estimates for other tier sizes";
    }
    if (strcmp(name, "dir") == 0 && options->warm_dir[0] != '\0' && options->cold_dir[0] != '\0') {
        return "--warm-dir and --cold-dir take all data";
    }
    return source_why_unused(&options->source, options->warmup, name);
}

static const struct option_table table = {
    .usage = "Usage: tierbench run [--OPTION VALUE]... [TRACE]\n"
             "\n"
             "Measures the tier engine on this machine's disks: writes all keys, warms up, and\n"
             "measures reads and writes. The load follows Zipf's law or a trace; see\n"
             "`tierbench simulate --help` for traces, policies and their parameters. In each\n"
             "round the policies run one after the other, each with new data.\n",
    .entries = entries,
    .n = sizeof(entries) / sizeof(entries[0]),
    .why_unused = why_unused,
};

/* Appends the policy that `word` names to the options. A library's policy is stored under its
 * exported name, not its path. */
static int add_policy(struct run_options *options, const char *word)
{
    const char *name = word;

    if (strcmp(word, "auto") != 0) {
        const struct policy_type *type = plugin_policy(word);
        if (type == NULL) {
            return -1;
        }
        name = type->name;
    }
    snprintf(options->policies[options->n_policies++], RUN_POLICY_BYTES_MAX, "%.*s",
             RUN_POLICY_BYTES_MAX - 1, name);
    return 0;
}

static int split_policies(struct run_options *options, const char *list)
{
    if (list[0] == '\0') {
        return options_refuse("policy", "", "give at least one");
    }
    for (const char *rest = list; *rest != '\0';) {
        char word[PATH_MAX];
        size_t length = strcspn(rest, ",");
        if (length == 0 || length >= sizeof(word)) {
            return options_refuse("policy", list, "give names separated by commas");
        }
        if (options->n_policies == RUN_POLICIES_MAX) {
            return options_refuse("policy", list, "too many");
        }
        memcpy(word, rest, length);
        word[length] = '\0';
        if (add_policy(options, word) != 0) {
            return -1;
        }
        rest += length + (rest[length] == ',');
    }
    return 0;
}

/* Builds the list of policies from the --policy options. Only the last option counts, so that a
 * script can override its default. But if any option names a library, all options count. */
static int derive_policies(struct run_options *options)
{
    const struct option_list *lists = &options->policy;
    size_t first = lists->n - 1;

    for (size_t i = 0; i < lists->n; i++) {
        first = plugin_is_path(lists->texts[i]) ? 0 : first;
    }
    if (first > 0) {
        fprintf(stderr, "tierbench: only the last --policy counts; to compare several policies, "
                        "put commas between them\n");
    }
    for (size_t i = first; i < lists->n; i++) {
        if (split_policies(options, lists->texts[i]) != 0) {
            return -1;
        }
    }
    return 0;
}

/* Reads "NAME=NUMBER" up to a comma. Returns the text after it, or NULL. */
static const char *parse_field(const char *text, const char *name, double *ret_value)
{
    size_t length = strlen(name);
    char *end = NULL;

    if (strncmp(text, name, length) != 0 || text[length] != '=') {
        return NULL;
    }
    double value = strtod(text + length + 1, &end);
    if (end == text + length + 1 || (*end != ',' && *end != '\0') ||
        !(value >= 0 && value <= 1e9)) {
        return NULL;
    }
    *ret_value = value;
    return *end == ',' ? end + 1 : end;
}

static int parse_model(struct run_options *options)
{
    double seek_ms = 0, mb_per_s = 0;

    for (const char *text = options->cold_model; *text != '\0';) {
        const char *rest = parse_field(text, "seek_ms", &seek_ms);
        if (rest == NULL) {
            rest = parse_field(text, "mb_per_s", &mb_per_s);
        }
        if (rest == NULL) {
            return options_refuse("cold-model", options->cold_model,
                                  "give a disk such as seek_ms=8,mb_per_s=150");
        }
        text = rest;
        options->cold_modelled = true;
    }
    options->disk.seek_us = (uint64_t)(seek_ms * 1000);
    options->disk.bytes_per_second = (uint64_t)(mb_per_s * 1e6);
    return 0;
}

/* Sets the minimum latency of each tier for the cost estimates, from --latencies or the defaults.
 * Measured latencies may be too low: the benchmark reads from the page cache, and the cold tier's
 * folder may be on an SSD. With --cold-model, which simulates a hard disk's delays, the cold tier
 * has no minimum by default. */
static int parse_latencies(struct run_options *options)
{
    options->latencies_min_us =
        (struct tiers_cost_tiers){.ssd = SSD_US, .hdd = options->cold_modelled ? 0 : HDD_US};
    if (options->latencies[0] != '\0' &&
        !tiers_cost_tiers_parse(options->latencies, &options->latencies_min_us)) {
        return options_refuse("latencies", options->latencies,
                              "give three numbers separated by commas");
    }
    return 0;
}

static int derive_fields(struct run_options *options)
{
    static const char *const formats[] = {"table", "csv", "json", NULL};
    int format = options_choose("format", options->format, formats);

    if (format < 0) {
        return -1;
    }
    options->format_kind = (enum run_format)format;
    if ((options->warmup + options->seconds) / options->interval > SAMPLES_MAX) {
        return options_refuse("interval", "", "too short for such a long run");
    }
    if (!tiers_cost_tiers_parse(options->prices, &options->prices_each)) {
        return options_refuse("prices", options->prices, "give three numbers separated by commas");
    }
    options->splits = options->format_kind != RUN_CSV || options->report[0] != '\0';
    if (derive_policies(options) != 0 || parse_model(options) != 0) {
        return -1;
    }
    return parse_latencies(options);
}

int run_options_parse(struct run_options *options, int argc, char **argv)
{
    *options = (struct run_options){0};
    int parsed = options_parse(&table, options, argc, argv, &options->source.trace);

    if (parsed != 0) {
        return parsed;
    }
    return derive_fields(options);
}
