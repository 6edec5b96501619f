/* Reads the command line of `tierbench simulate`. Each mistake is reported in one line on
 * stderr. */
#include "tierbench/simulate/options.h"

#include "tierbench/base/options.h"
#include "tierbench/base/statistics.h"
#include "tierbench/plugin/plugin.h"
#include "tierbench/sized/sized.h"
#include "tierbench/trace/generate.h"

#include <errno.h>
#include <getopt.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The name of policy_auto, an eviction policy that runs the engine's policies side by
 * side and follows the best of them. The name is not `auto`, because the server's setting `policy:
 * auto` selects another algorithm. */
#define ENSEMBLE "ensemble"

#define CAPACITIES_DEFAULT "0.1%,1%,5%,10%,20%"

static void print_help(void)
{
    puts("Usage: tierbench simulate [OPTION]... TRACE\n"
         "       tierbench simulate [OPTION]... --generate NAME[:FIELD=VALUE,...]\n"
         "\n"
         "Replays a trace through each eviction policy at each cache size, and prints the\n"
         "miss ratios. Each read and write is an access, and a miss inserts the key. The\n"
         "first access to a key is a miss.\n"
         "\n"
         "  --policies LIST    Policies to compare, separated by commas, or all.\n"
         "                     [all but fifo, lfu and lirs; gdsf and lhd only for a trace\n"
         "                     file with sizes]\n"
         "  --policy FILE.so   A policy of your own, beside those of --policies. See\n"
         "                     docs/guides/own-policy.md.\n"
         "  --capacities LIST  Cache sizes: shares of the distinct keys (1% or 0.01),\n"
         "                     numbers of objects (5000) or bytes (64MiB).\n"
         "                     [" CAPACITIES_DEFAULT "]\n"
         "  --by UNIT          What the cache size counts: objects or bytes.\n"
         "                     [bytes if all sizes have a unit, else objects]\n"
         "  --warmup N         Requests that only fill the cache: 5000, or 10%. [0]\n"
         "  --rounds N         Repeats with N seeds, and gives 95 % intervals. A seed\n"
         "                     changes a generated trace, or the hashes of a file. [1]\n"
         "  --ignore LIST      What to leave out of the trace: deletes, resizes (a key\n"
         "                     keeps its first size), ttl, or none.\n"
         "                     [all three for plain traces, else none]\n"
         "  --columns LIST     The columns of a CSV file; see below.\n"
         "  --trace-format F   Format of the trace, if its content does not tell it.\n"
         "  --format FORMAT    Form of the results: table, csv or json. [table]\n"
         "  --output FILE      File for the results instead of standard output.\n"
         "  --report FILE      File for a page with charts and tables, .html.\n"
         "  --plot FILE        File for a chart, .svg or .png. It needs gnuplot.\n"
         "  --threads N        Number of threads. [one for each core]\n"
         "  --generate NAME    Generated trace instead of a file. The fields of each kind,\n"
         "                     with their defaults:\n");
    trace_generate_help(stdout);
    printf("\n%s", trace_reader_help);
    putchar('\n');
    plugin_policies_help(ENSEMBLE, stdout);
    puts("\n" ENSEMBLE " follows the best of the first eight policies.\n" SIMULATE_BELADY
         " shows the fewest possible misses; by bytes it may be out of reach. Name\n"
         "it in --policies to get it in CSV, or for more than 5 million requests.");
}

static int add_policy(struct simulate_options *options, const char *name,
                      const struct policy_type *type)
{
    for (size_t i = 0; i < options->n_policies; i++) {
        if (options->policies[i].type == type) {
            return 0;
        }
    }
    if (options->n_policies == SIMULATE_POLICIES_MAX) {
        return options_refuse("policies", name, "too many");
    }
    options->policies[options->n_policies++] = (struct simulate_policy){name, type};
    return 0;
}

/* Adds the eviction policies that the engine can choose from, and ENSEMBLE, which follows the best
 * of them. */
static int add_usual_policies(struct simulate_options *options)
{
    for (size_t i = 0; policy_at(i) != NULL; i++) {
        if (add_policy(options, policy_at(i)->name, policy_at(i)) != 0) {
            return -1;
        }
    }
    return add_policy(options, ENSEMBLE, &policy_auto);
}

/* Adds a list of built-in policies that tierkvd does not offer. Call this after the
 * user's policy libraries are loaded, because a library may replace such a policy by using its
 * name. */
static int add_extra_policies(struct simulate_options *options,
                              const struct policy_type *(*list)(size_t i))
{
    for (size_t i = 0; list(i) != NULL; i++) {
        const struct policy_type *namesake = policy_find(list(i)->name);
        const struct policy_type *type = namesake != NULL ? namesake : list(i);
        if (add_policy(options, type->name, type) != 0) {
            return -1;
        }
    }
    return 0;
}

static int add_policy_named(struct simulate_options *options, const char *name)
{
    if (strcmp(name, SIMULATE_BELADY) == 0) {
        options->belady_named = true;
        return 0;
    }
    options->policies_chosen |= !plugin_is_path(name);
    if (strcmp(name, "all") == 0) {
        options->all_named = true;
        return add_usual_policies(options);
    }
    if (strcmp(name, ENSEMBLE) == 0 || strcmp(name, policy_auto.name) == 0) {
        return add_policy(options, ENSEMBLE, &policy_auto);
    }
    const char *unknown = plugin_unknown(name);
    if (unknown != NULL) {
        return options_refuse("policies", name, unknown);
    }
    const struct policy_type *type = plugin_policy(name);
    if (type == NULL) {
        return -1;
    }
    return add_policy(options, type->name, type);
}

static int add_ignored(struct simulate_options *options, const char *text)
{
    static const char *const words[] = {"deletes", "resizes", "ttl", "none", NULL};
    static const unsigned bits[] = {SIMULATE_DELETES, SIMULATE_RESIZES, SIMULATE_TTL, 0};
    int chosen = options_choose("ignore", text, words);

    if (chosen < 0) {
        return -1;
    }
    options->ignores |= bits[chosen];
    options->ignores_given = true;
    options->reader.plain_ttls = true;
    return 0;
}

static int add_capacity(struct simulate_options *options, const char *text)
{
    struct simulate_capacity capacity = {0};
    char *end = NULL;
    double value = strtod(text, &end);
    bool percent = strcmp(end, "%") == 0;

    if (end == text || !(value > 0)) {
        return options_refuse("capacities", text, "not a number above 0");
    }
    if (percent || (value < 1 && *end == '\0')) {
        capacity.share = percent ? value / 100 : value;
        if (capacity.share > 1) {
            return options_refuse("capacities", text, "above 100%");
        }
    } else {
        value *= options_unit_factor(end);
        if (value == 0) {
            return options_refuse("capacities", text,
                                  "unknown unit; there are %, KiB, MiB, GiB, TiB");
        }
        if (value < 1 || value > 0x1p62 || value != floor(value)) {
            return options_refuse("capacities", text, "not a whole number of objects or bytes");
        }
        capacity.absolute = (uint64_t)value;
        capacity.names_bytes = *end != '\0';
    }
    if (options->n_capacities == SIMULATE_CAPACITIES_MAX) {
        return options_refuse("capacities", text, "too many");
    }
    options->capacities[options->n_capacities++] = capacity;
    return 0;
}

/* Calls `add` for each part between commas. */
static int each_part(struct simulate_options *options, const char *text,
                     int (*add)(struct simulate_options *options, const char *part))
{
    char *copy = strdup(text), *rest = NULL;
    int error = 0;

    if (copy == NULL) {
        fprintf(stderr, "tierbench: out of memory\n");
        return -1;
    }
    for (char *part = strtok_r(copy, ",", &rest); part != NULL && error == 0;
         part = strtok_r(NULL, ",", &rest)) {
        error = add(options, part);
    }
    free(copy);
    return error;
}

static int set_count(const char *option, const char *text, size_t most, size_t *ret_count)
{
    char *end = NULL, why[64];

    errno = 0;
    unsigned long n = strtoul(text, &end, 10);
    if (errno != 0 || *end != '\0' || n < 1 || n > most || *text == '-') {
        snprintf(why, sizeof(why), "not a whole number from 1 to %zu", most);
        return options_refuse(option, text, why);
    }
    *ret_count = n;
    return 0;
}

static int set_warmup(struct simulate_options *options, const char *text)
{
    char *end = NULL;
    double value = strtod(text, &end);
    bool percent = strcmp(end, "%") == 0;

    if (end == text || !(value >= 0 && value < (percent ? 100 : 0x1p62)) ||
        (!percent && (*end != '\0' || value != floor(value)))) {
        return options_refuse("warmup", text, "not a number of requests, or a share such as 10%");
    }
    options->warmup_requests = percent ? 0 : (uint64_t)value;
    options->warmup_share = percent ? value / 100 : 0;
    return 0;
}

static int set_option(struct simulate_options *options, int flag, const char *text)
{
    static const char *const units[] = {"objects", "bytes", NULL};
    static const char *const formats[] = {"table", "csv", "json", NULL};
    int chosen;

    switch (flag) {
    case 'p':
        options->policies_chosen |= *text != '\0';
        return each_part(options, text, add_policy_named);
    case 'y':
        return each_part(options, text, add_policy_named);
    case 'w':
        return set_warmup(options, text);
    case 'c':
        options->capacities_given = true;
        return each_part(options, text, add_capacity);
    case 'b':
        chosen = options_choose("by", text, units);
        options->by_bytes = chosen == 1;
        options->unit_given = true;
        return chosen < 0 ? -1 : 0;
    case 'f':
        chosen = options_choose("format", text, formats);
        options->format = chosen < 0 ? SIMULATE_TABLE : (unsigned)chosen;
        return chosen < 0 ? -1 : 0;
    case 'o':
        options->output = text;
        return 0;
    case 'P':
        options->plot = text;
        return 0;
    case 'g':
        options->generate = text;
        return 0;
    case 't':
        return set_count("threads", text, SIMULATE_THREADS_MAX, &options->threads);
    case 'n':
        return set_count("rounds", text, STATISTICS_ROUNDS_MAX, &options->rounds);
    case 'i':
        return each_part(options, text, add_ignored);
    case 'C':
        options->reader.columns = text;
        return 0;
    case 'F':
        options->reader.format = text;
        return 0;
    case 'r':
        options->report = text;
        return 0;
    default:
        return -1; /* getopt has printed the mistake */
    }
}

/* Chooses the unit if --by is missing: bytes if every capacity has a unit such as MiB, and objects
 * otherwise. */
static void derive_unit(struct simulate_options *options)
{
    size_t n_bytes = 0;

    for (size_t i = 0; i < options->n_capacities; i++) {
        n_bytes += options->capacities[i].names_bytes;
    }
    options->by_bytes = n_bytes > 0 && n_bytes == options->n_capacities;
    if (n_bytes > 0 && !options->by_bytes) {
        fprintf(stderr, "tierbench: all these capacities count objects, also those with a unit; "
                        "for bytes add --by bytes\n");
    }
}

/* Checks the arguments after the options, and sets the default policies, unit and capacities. */
static int derive_fields(struct simulate_options *options, int argc, char **argv)
{
    int arguments = argc - optind;

    if (options->generate == NULL && arguments == 1) {
        options->trace = argv[optind];
    }
    if ((options->generate == NULL) != (arguments == 1) || arguments > 1) {
        fprintf(stderr, "tierbench: give one trace file, or --generate (see --help)\n");
        return -1;
    }
    if (options->trace == NULL && options->reader.columns != NULL) {
        return options_refuse_unused("columns", TRACE_READER_NO_FILE);
    }
    if (options->trace == NULL && options->reader.format != NULL) {
        return options_refuse_unused("trace-format", TRACE_READER_NO_FILE);
    }
    options->policies_chosen &= options->n_policies > 0;
    if (!options->policies_chosen && add_usual_policies(options) != 0) {
        return -1;
    }
    if (options->all_named && (add_extra_policies(options, tiers_policy_extra_at) != 0 ||
                               add_extra_policies(options, sized_at) != 0)) {
        return -1;
    }
    if (!options->unit_given) {
        derive_unit(options);
    }
    if (options->n_capacities == 0) {
        return each_part(options, CAPACITIES_DEFAULT, add_capacity);
    }
    return 0;
}

void simulate_options_add_sized(struct simulate_options *options)
{
    if (!options->policies_chosen) {
        (void)add_extra_policies(options, sized_at); /* The others run even if these do not fit */
    }
}

int simulate_options_parse(struct simulate_options *options, int argc, char **argv)
{
    static const struct option flags[] = {
        {"policies", required_argument, NULL, 'p'},
        {"policy", required_argument, NULL, 'y'},
        {"capacities", required_argument, NULL, 'c'},
        {"by", required_argument, NULL, 'b'},
        {"warmup", required_argument, NULL, 'w'},
        {"rounds", required_argument, NULL, 'n'},
        {"ignore", required_argument, NULL, 'i'},
        {"columns", required_argument, NULL, 'C'},
        {"trace-format", required_argument, NULL, 'F'},
        {"format", required_argument, NULL, 'f'},
        {"output", required_argument, NULL, 'o'},
        {"report", required_argument, NULL, 'r'},
        {"plot", required_argument, NULL, 'P'},
        {"generate", required_argument, NULL, 'g'},
        {"threads", required_argument, NULL, 't'},
        {"help", no_argument, NULL, 'h'},
        {NULL, 0, NULL, 0},
    };
    long cores = sysconf(_SC_NPROCESSORS_ONLN);

    *options = (struct simulate_options){
        .rounds = 1, .output = "", .threads = cores > 0 ? (size_t)cores : 1};
    if (options->threads > SIMULATE_THREADS_MAX) {
        options->threads = SIMULATE_THREADS_MAX;
    }
    for (int flag; (flag = getopt_long(argc, argv, "h", flags, NULL)) != -1;) {
        if (flag == 'h') {
            print_help();
            return 1;
        }
        if (set_option(options, flag, optarg) != 0) {
            return -1;
        }
    }
    return derive_fields(options, argc, argv);
}
