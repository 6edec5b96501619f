/* tierbench: measures eviction policies, the tier engine, and a running cluster. The first argument
 * names what to do. */
#include "tierbench/base/results.h"
#include "tierbench/replay/replay.h"
#include "tierbench/run/run.h"
#include "tierbench/simulate/simulate.h"
#include "tierkv/version.h"

#include <stdio.h>
#include <string.h>

static void print_usage(FILE *out)
{
    fputs("Usage: tierbench COMMAND [OPTION]...\n"
          "\n"
          "Commands:\n"
          "  simulate  Compare the miss ratios of eviction policies on a trace.\n"
          "  run       Measure the tier engine on this machine's disks.\n"
          "  replay    Measure a running cluster over HTTP/2.\n"
          "\n"
          "`tierbench COMMAND --help` lists the options of a command.\n"
          "`tierbench --version` prints the version.\n",
          out);
}

int main(int argc, char **argv)
{
    results_begin(argc, argv);
    if (argc >= 2 && strcmp(argv[1], "run") == 0) {
        return run_main(argc - 1, argv + 1);
    }
    if (argc >= 2 && strcmp(argv[1], "simulate") == 0) {
        return simulate_main(argc - 1, argv + 1);
    }
    if (argc >= 2 && strcmp(argv[1], "replay") == 0) {
        return replay_main(argc - 1, argv + 1);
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
