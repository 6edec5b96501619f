/* tierbench: measures eviction policies, the tier engine, and a running cluster. The first argument
 * names what to do. */
#include "tierbench/base/results.h"
#include "tierbench/compare/compare.h"
#include "tierbench/page/page.h"
#include "tierbench/replay/replay.h"
#include "tierbench/run/run.h"
#include "tierbench/simulate/simulate.h"
#include "tierbench/tiers/command.h"
#include "tierkv/version.h"

#include <stdio.h>
#include <string.h>

static const struct command {
    const char *name;
    int (*main)(int argc, char **argv);
    const char *help;
} commands[] = {
    {"simulate", simulate_main, "Compare the miss ratios of eviction policies on a trace."},
    {"tiers", placement_main, "Compare placement, eviction and sizes on all three tiers."},
    {"run", run_main, "Measure the tier engine on this machine's disks."},
    {"replay", replay_main, "Measure a running cluster over HTTP/2."},
    {"compare", compare_main, "Tell real differences between two saved results from noise."},
    {"report", page_main, "Draw saved results as one HTML page."},
};

#define N_COMMANDS (sizeof(commands) / sizeof(commands[0]))

static void print_usage(FILE *out)
{
    fputs("Usage: tierbench COMMAND [OPTION]...\n"
          "Compare the policies and sizes of TierKV's tiers on your own load.\n\nCommands:\n",
          out);
    for (size_t i = 0; i < N_COMMANDS; i++) {
        fprintf(out, "  %-9s %s\n", commands[i].name, commands[i].help);
    }
    fputs("\n"
          "`tierbench COMMAND --help` lists the options of a command.\n"
          "`tierbench --version` prints the version.\n",
          out);
}

int main(int argc, char **argv)
{
    results_begin(argc, argv);
    for (size_t i = 0; argc >= 2 && i < N_COMMANDS; i++) {
        if (strcmp(argv[1], commands[i].name) == 0) {
            return commands[i].main(argc - 1, argv + 1);
        }
    }
    if (argc >= 2 && strcmp(argv[1], "--version") == 0) {
        puts("tierbench " TIERKV_VERSION);
        return 0;
    }
    if (argc >= 2 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0)) {
        print_usage(stdout);
        return 0;
    }
    print_usage(stderr);
    return 2;
}
