/* Reads the command line of `tierbench tiers`. Each mistake is reported in one line on stderr. */
#include "tierbench/tiers/options.h"

#include "tierbench/base/results.h"
#include "tierbench/plugin/plugin.h"
#include "tierbench/sized/sized.h"
#include "tiers/tiers.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#define BYTES_MAX 1e15
/* The engine's default placement policy. `--placement all` skips this name, because the policy
 * already runs as "default". */
#define RULE_DEFAULT "density"

#define OPTION(type, name, field, text_default, least, most, help)                                 \
    {                                                                                              \
        OPTION_##type, name, offsetof(struct placement_options, field), text_default, least, most, \
            help                                                                                   \
    }

static const struct option_entry entries[] = {
    OPTION(list, "placement", placement, "all", 0, 0,
           "Placement policies: default (density), frequency, scan, balanced, recency, all of "
           "these, or a library such as ./mine.so. Eviction policies can compete for "
           "the SSD too, such as s3fifo, arc, wtinylfu, lirs, gdsf, lhd or a library. With "
           "recorded sizes, all includes gdsf and lhd."),
    OPTION(list, "policy", policy, "lru", 0, 0,
           "Eviction policies of the hot tier: lru, fifo, lfu, lirs, clock, sieve, slru, twoq, "
           "arc, s3fifo, wtinylfu, all of these, auto, or a library such as ./mine.so."),
    OPTION(text, "hot_bytes", hot_bytes, "1MiB", 0, 0,
           "Sizes of the hot tier. 1% is that share of a trace's values."),
    OPTION(text, "warm_bytes", warm_bytes, "16MiB", 0, 0,
           "Sizes of the warm tier, with the index of all keys. 10% has room for the index and "
           "that share of a trace's values."),
    OPTION(text, "unread_keys", unread_keys, "", 0, 0,
           "Keys that are stored but never requested, for each key of a trace. [0, or as the "
           "recording of a node tells]"),
    OPTION(real, "rate", rate, "0", 0, 1e9,
           "Requests per second; 0 follows the trace's times, or is 1000 if it has none."),
    OPTION(text, "value_bytes", source.value_bytes, "", 0, 0,
           "Size of values after compression: N, a range N-M, or trace for its sizes. [256; trace "
           "for a published format with sizes]"),
    OPTION(text, "generate", source.generate, "", 0, 0, "Generated traces: zipf, shift or scan."),
    OPTION(count, "requests", source.requests, "0", 0, 1e18,
           "Number of requests; 0 plays each trace once."),
    OPTION(text, "columns", source.columns, "", 0, 0, "Columns of a CSV trace."),
    OPTION(text, "trace_format", source.trace_format, "", 0, 0,
           "Format of the traces, if their content does not tell it."),
    OPTION(text, "latencies", latencies, "1,100,8000", 0, 0,
           "Time of a read from memory, SSD and HDD, in us."),
    OPTION(text, "prices", prices, "4,0.1,0.02", 0, 0,
           "Prices of memory, SSD and HDD per GB and month."),
    OPTION(count, "threads", threads, "0", 0, 1024, "Rows measured at once; 0 uses all cores."),
    OPTION(text, "dir", dir, "", 0, 0, "Directory for the data. The data is removed at the end."),
    OPTION(text, "format", format, "table", 0, 0, "Form of the report: table, csv or json."),
    OPTION(text, "output", output, "", 0, 0, "File for the report instead of standard output."),
    OPTION(text, "report", report, "", 0, 0,
           "Also writes the report as one HTML page to this file."),
    OPTION(text, "plot", plot, "", 0, 0, "File for a chart, .svg or .png. It needs gnuplot."),
};

static const char *why_unused(const void *parsed, const char *name)
{
    const struct placement_options *options = parsed;

    return trace_reader_why_unused(options->traces[0] != NULL, name);
}

static const struct option_table table = {
    .usage = "Usage: tierbench tiers [--OPTION VALUE]... [TRACE]...\n"
             "\n"
             "Plays traces through the tier engine under a virtual clock, and tells which\n"
             "tiers answer the reads of their second half. Policies and sizes are lists\n"
             "with commas, and each combination gets a row. All rows have the same memory and\n"
             "SSD. The row lru is the baseline, and belady is a lower bound on the cold reads.\n"
             "See "
             "`tierbench simulate --help` for traces and policies.\n",
    .entries = entries,
    .n = sizeof(entries) / sizeof(entries[0]),
    .why_unused = why_unused,
};

/* Adds one item of a comma-separated list to the options. Returns 0, or -1 after a message. */
typedef int word_adder(struct placement_options *options, const char *word);

static int add_words(struct placement_options *options, const char *option, const char *list,
                     word_adder *add)
{
    for (const char *rest = list;; rest++) {
        char word[PATH_MAX];
        size_t length = strcspn(rest, ",");
        if (length == 0 || length >= sizeof(word)) {
            return options_refuse(option, list, "give one or more values, separated by commas");
        }
        memcpy(word, rest, length);
        word[length] = '\0';
        if (add(options, word) != 0) {
            return -1;
        }
        rest += length;
        if (*rest == '\0') {
            return 0;
        }
    }
}

static int keep_policy(struct placement_options *options, const char *name)
{
    for (size_t i = 0; i < options->n_policies; i++) {
        if (strcmp(options->policies[i], name) == 0) {
            return 0;
        }
    }
    if (options->n_policies == PLACEMENT_LIST_MAX) {
        return options_refuse("policy", name, "too many");
    }
    options->policies[options->n_policies++] = name;
    return 0;
}

static int add_policy(struct placement_options *options, const char *word)
{
    if (strcmp(word, "all") == 0) {
        int error = 0;
        for (size_t i = 0; error == 0 && policy_at(i) != NULL; i++) {
            error = keep_policy(options, policy_at(i)->name);
        }
        for (size_t i = 0; error == 0 && tiers_policy_extra_at(i) != NULL; i++) {
            error = keep_policy(options, tiers_policy_extra_at(i)->name);
        }
        return error;
    }
    if (strcmp(word, "auto") == 0) {
        return keep_policy(options, "auto");
    }
    const struct policy_type *type = plugin_policy(word);
    if (type == NULL) {
        return -1;
    }
    return keep_policy(options, type->name);
}

static int keep_rule(struct placement_options *options, const struct tiers_rule *rule)
{
    for (size_t i = 0; i < options->n_rules; i++) {
        if (options->rules[i] == rule) {
            return 0;
        }
    }
    if (options->n_rules == PLACEMENT_LIST_MAX) {
        return options_refuse("placement", "", "too many");
    }
    options->rules[options->n_rules++] = rule;
    return 0;
}

static int keep_classical(struct placement_options *options, const struct policy_type *type)
{
    /* Do not add LRU: it is always measured, as the baseline. */
    bool is_kept = type == policy_find("lru");

    for (size_t i = 0; i < options->n_classicals; i++) {
        is_kept |= options->classicals[i] == type;
    }
    if (is_kept) {
        return 0;
    }
    if (options->n_classicals == PLACEMENT_LIST_MAX) {
        return options_refuse("placement", type->name, "too many");
    }
    options->classicals[options->n_classicals++] = type;
    return 0;
}

static int add_rule(struct placement_options *options, const char *word)
{
    if (strcmp(word, "all") == 0) {
        options->has_all_rules = true;
        int error = keep_rule(options, NULL);
        for (size_t i = 0; error == 0 && tiers_placement_rule_at(i) != NULL; i++) {
            const char *name = tiers_placement_rule_at(i);
            if (strcmp(name, RULE_DEFAULT) != 0) {
                error = keep_rule(options, tiers_rule_find(name));
            }
        }
        return error;
    }
    if (strcmp(word, PLACEMENT_DEFAULT) == 0 || strcmp(word, "auto") == 0) {
        return keep_rule(options, NULL);
    }
    bool is_policy = false;
    if (plugin_is_policy(word, &is_policy) != 0) {
        return -1;
    }
    if (is_policy) {
        const struct policy_type *type = plugin_policy(word);
        if (type == NULL) {
            return -1;
        }
        return keep_classical(options, type);
    }
    const struct tiers_rule *rule = plugin_rule(word);
    if (rule == NULL) {
        return -1;
    }
    return keep_rule(options, rule);
}

static bool is_name_of_other_row(const struct placement_options *options, const char *name)
{
    for (size_t i = 0; i < options->n_rules; i++) {
        if (options->rules[i] != NULL && strcmp(options->rules[i]->name, name) == 0) {
            return true;
        }
    }
    return tiers_rule_find(name) != NULL || strcmp(name, PLACEMENT_DEFAULT) == 0 ||
           strcmp(name, "belady") == 0;
}

/* Refuses a user's eviction policy in --placement if its name is also that of a placement policy,
 * or `belady`. The reports identify their rows by name. */
static int check_library_names(const struct placement_options *options)
{
    for (size_t i = 0; i < options->n_classicals; i++) {
        const struct policy_type *type = options->classicals[i];
        const char *file = plugin_policy_file(type);
        if (file != NULL && is_name_of_other_row(options, type->name)) {
            return options_refuse("placement", file,
                                  "its name is taken by another row; change .name");
        }
    }
    return 0;
}

/* Parses the --placement options. Only the last one counts, so that a script can override its
 * default. But if any of them names a library, all count. */
static int derive_rules(struct placement_options *options)
{
    const struct option_list *lists = &options->placement;
    size_t first = lists->n - 1;
    int error = 0;

    for (size_t i = 0; i < lists->n; i++) {
        first = plugin_is_path(lists->texts[i]) ? 0 : first;
    }
    if (first > 0) {
        fputs("tierbench: only the last --placement counts; to compare several rules, put commas "
              "between them\n",
              stderr);
    }
    for (size_t i = first; error == 0 && i < lists->n; i++) {
        const char *list = lists->texts[i];
        error = add_words(options, "placement", list[0] != '\0' ? list : "all", add_rule);
    }
    return error;
}

static int add_size(struct placement_sizes *sizes, const char *option, const char *word)
{
    struct placement_size size = {0};
    char *end = NULL;
    double percent = strtod(word, &end);

    if (strcmp(end, "%") == 0 && percent > 0 && percent <= 1000) {
        size.share = percent / 100;
    } else if (options_bytes(word, &size.bytes) != 0 || size.bytes < PLACEMENT_BYTES_MIN ||
               (double)size.bytes > BYTES_MAX) {
        return options_refuse(option, word,
                              "must be from 1MiB to 909TiB, or a share such as 10%; the units are "
                              "KiB, MiB, GiB, TiB");
    }
    if (sizes->n == PLACEMENT_LIST_MAX) {
        return options_refuse(option, word, "too many");
    }
    sizes->sizes[sizes->n++] = size;
    return 0;
}

static int add_hot(struct placement_options *options, const char *word)
{
    return add_size(&options->hot, "hot-bytes", word);
}

static int add_warm(struct placement_options *options, const char *word)
{
    return add_size(&options->warm, "warm-bytes", word);
}

/* Returns the comma that ends the first generator of a list, or NULL. In "zipf:keys=9,seed=2,scan"
 * that is the second comma, because a parameter follows the first. */
static char *generator_end(char *text)
{
    char *comma = strchr(text, ',');

    while (comma != NULL && (comma[1] == '\0' || comma[1 + strcspn(comma + 1, "=:,")] == '=')) {
        comma = strchr(comma + 1, ',');
    }
    return comma;
}

static int derive_traces(struct placement_options *options)
{
    while (options->n_files < PLACEMENT_LIST_MAX && options->traces[options->n_files] != NULL) {
        options->n_files++;
    }
    options->n_traces = options->n_files;
    options->generated = strdup(options->source.generate);
    if (options->generated == NULL) {
        return options_refuse("generate", "", "out of memory");
    }
    for (char *rest = options->generated; rest != NULL && *rest != '\0';) {
        if (options->n_traces == PLACEMENT_LIST_MAX) {
            return options_refuse("generate", rest, "too many traces");
        }
        options->traces[options->n_traces++] = rest;
        rest = generator_end(rest);
        if (rest != NULL) {
            *rest++ = '\0';
        }
    }
    if (options->n_traces == 0) {
        fputs("tierbench: give a trace file or --generate\n", stderr);
        return -1;
    }
    return 0;
}

static int derive_devices(struct placement_options *options)
{
    const struct tiers_cost_tiers *us = &options->latencies_us, *prices = &options->prices_each;

    if (!tiers_cost_tiers_parse(options->latencies, &options->latencies_us) ||
        us->memory > us->ssd || us->ssd > us->hdd || us->hdd > BYTES_MAX) {
        return options_refuse("latencies", options->latencies,
                              "give three rising numbers separated by commas");
    }
    if (!tiers_cost_tiers_parse(options->prices, &options->prices_each) ||
        prices->memory + prices->ssd + prices->hdd > BYTES_MAX) {
        return options_refuse("prices", options->prices, "give three numbers separated by commas");
    }
    return 0;
}

static size_t rows_count(const struct placement_options *options, size_t n_placements)
{
    return options->n_traces * options->hot.n * options->warm.n *
           (options->n_policies * n_placements + 2);
}

static int derive_fields(struct placement_options *options)
{
    static const char *const formats[] = {"table", "csv", "json", NULL};
    int format = options_choose("format", options->format, formats);

    if (format < 0 || derive_traces(options) != 0 || derive_devices(options) != 0 ||
        add_words(options, "hot-bytes", options->hot_bytes, add_hot) != 0 ||
        add_words(options, "warm-bytes", options->warm_bytes, add_warm) != 0 ||
        derive_rules(options) != 0 || check_library_names(options) != 0) {
        return -1;
    }
    for (size_t i = 0; i < options->policy.n; i++) {
        if (add_words(options, "policy", options->policy.texts[i], add_policy) != 0) {
            return -1;
        }
    }
    if (options->unread_keys[0] != '\0' &&
        (options_bytes(options->unread_keys, &options->n_unread_keys) != 0 ||
         options->n_unread_keys > 1000)) {
        return options_refuse("unread-keys", options->unread_keys, "must be from 0 to 1000");
    }
    if (options->rate > 0 && options->rate < 1e-6) {
        return options_refuse("rate", "", "give at least 0.000001");
    }
    size_t rows = rows_count(options, options->n_rules + options->n_classicals);
    if (rows > PLACEMENT_ROWS_MAX) {
        fprintf(stderr,
                "tierbench: these traces, sizes, rules and policies make %zu rows; the most "
                "is %d\n",
                rows, PLACEMENT_ROWS_MAX);
        return -1;
    }
    options->format_kind = (enum placement_format)format;
    if (options->threads == 0) {
        options->threads = results_cores();
    }
    return 0;
}

int placement_options_parse(struct placement_options *options, int argc, char **argv)
{
    *options = (struct placement_options){0};
    int parsed =
        options_parse_arguments(&table, options, argc, argv, options->traces, PLACEMENT_LIST_MAX);

    if (parsed != 0) {
        return parsed;
    }
    return derive_fields(options);
}

void placement_options_add_sized(struct placement_options *options)
{
    for (size_t i = 0; options->has_all_rules && sized_at(i) != NULL; i++) {
        const char *name = sized_at(i)->name;
        const size_t n_placements = options->n_rules + options->n_classicals + 1;
        bool is_taken = is_name_of_other_row(options, name);
        for (size_t other = 0; other < options->n_classicals; other++) {
            is_taken |= strcmp(options->classicals[other]->name, name) == 0;
        }
        if (!is_taken && n_placements <= PLACEMENT_LIST_MAX &&
            rows_count(options, n_placements) <= PLACEMENT_ROWS_MAX) {
            options->classicals[options->n_classicals++] = sized_at(i);
        }
    }
}

void placement_options_close(struct placement_options *options)
{
    free(options->generated);
}
