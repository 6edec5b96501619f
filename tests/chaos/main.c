/* The program behind tests/chaos/run: runs rounds until the time is over, and prints what they did.
 *
 * Each round is a process with namespaces and a folder of its own. So nothing of a round is left
 * when it ends, however it ends, but the folder of a failed one. */
#include "base/clock.h"
#include "chaos/disks.h"
#include "chaos/disturbances.h"
#include "chaos/report.h"
#include "chaos/round.h"
#include "lib/cluster.h"
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/test.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#define EXIT_USAGE        2
#define EXIT_SKIPPED      77
#define ROUND_S_MAX       1200 /* Against a test that hangs itself */
#define ROUND_TRIP_MS_MAX 200  /* A third of the shortest election timeout */
#define SEEDS_N           1000000000000

static const char *server, *only, *cold_disk;
static struct round_options options = {.n_voters = 3};

/* Even and odd seeds take turns, and with them rounds with and without TLS. */
static uint64_t seed_next(uint64_t seed)
{
    return random_hash(seed) % (SEEDS_N / 2) * 2 + (seed + 1) % 2;
}

static int round_in_process(uint64_t seed, const char *folder)
{
    const pid_t pid = fork();
    int status;

    assert_true(pid >= 0);
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        alarm(ROUND_S_MAX);
        setenv("TMPDIR", folder, 1);
        _exit(round_run(seed, folder, &options) ? EXIT_SUCCESS : EXIT_SKIPPED);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/* Returns false if the machine cannot run it. */
static bool round_report(uint64_t seed, bool is_first)
{
    const uint64_t began_ms = clock_now_ms();
    const uint64_t findings = report_total(SECTION_FINDINGS, NULL);
    const uint64_t disturbances = report_total(SECTION_DISTURBANCES, NULL);
    const uint64_t writes = report_total(SECTION_WRITES, NULL);
    char folder[TEMP_FOLDER_PATH_BYTES];

    temp_folder_make(folder);
    report_begin_round(folder);
    const int status = round_in_process(seed, folder);
    if (status == EXIT_SKIPPED && is_first) {
        temp_folder_remove(folder);
        return false;
    }
    if (status != EXIT_SUCCESS) {
        report_finding("the test itself has failed", "its round ended with status %d", status);
    }
    const bool failed = report_total(SECTION_FINDINGS, NULL) > findings;
    printf("%-6s seed %-13" PRIu64 " %3" PRIu64 " s %3" PRIu64 " disturbances %6" PRIu64
           " writes%s\n",
           failed ? "FAILED" : "ok", seed, (clock_now_ms() - began_ms) / 1000,
           report_total(SECTION_DISTURBANCES, NULL) - disturbances,
           report_total(SECTION_WRITES, NULL) - writes,
           round_is_secure(seed) ? ", TLS and users" : "");
    if (failed) {
        printf("       journal and logs: %s\n       to repeat: tests/chaos/run ", folder);
        if (server != NULL) {
            printf("--server %s ", server);
        }
        if (cold_disk != NULL) {
            printf("--cold-disk %s ", cold_disk);
        }
        if (options.n_voters != 3) {
            printf("--voters %zu ", options.n_voters);
        }
        if (options.round_trip_ms != 0) {
            printf("--round-trip %" PRIu64 " ", options.round_trip_ms);
        }
        if (only != NULL) {
            printf("--only '%s' ", only);
        }
        printf("0 %" PRIu64 "\n", seed);
    } else {
        temp_folder_remove(folder);
    }
    return true;
}

static bool number_read(const char *text, uint64_t *ret_number)
{
    const size_t n = strspn(text, "0123456789");

    *ret_number = strtoull(text, NULL, 10);
    return n > 0 && n < 20 && text[n] == '\0';
}

int main(int argc, char **argv)
{
    uint64_t minutes = 2, number;
    uint64_t seed = environment_number("TIERKV_SEED", random_hash(clock_now_ns()) % SEEDS_N);

    for (; argc > 2; argc -= 2, argv += 2) {
        if (strcmp(argv[1], "--server") == 0) {
            server = argv[2];
        } else if (strcmp(argv[1], "--only") == 0) {
            only = argv[2];
        } else if (strcmp(argv[1], "--cold-disk") == 0 && strcmp(argv[2], "hard") == 0) {
            cold_disk = argv[2];
            disks_use_hard_disks();
        } else if (strcmp(argv[1], "--voters") == 0 && number_read(argv[2], &number) &&
                   (number == 3 || number == 5)) {
            options.n_voters = number;
        } else if (strcmp(argv[1], "--round-trip") == 0 && number_read(argv[2], &number) &&
                   number <= ROUND_TRIP_MS_MAX) {
            options.round_trip_ms = number;
        } else {
            break;
        }
    }
    if (argc > 3 || (argc > 1 && !number_read(argv[1], &minutes)) ||
        (argc > 2 && !number_read(argv[2], &seed)) ||
        (server != NULL && access(server, X_OK) != 0) ||
        (only != NULL && !disturbances_choose(only))) {
        fprintf(stderr,
                "usage: tests/chaos/run [--server PROGRAM] [--only PATTERN] [--cold-disk hard] "
                "[--voters 3|5] [--round-trip MS] [MINUTES] [SEED]\n");
        return EXIT_USAGE;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    signal(SIGPIPE, SIG_IGN);
    setrlimit(RLIMIT_CORE, &(struct rlimit){0});
    setenv("CMOCKA_TEST_ABORT", "1", 1); /* Else cmocka is silent outside its tests */
    cluster_use_program(server);
    report_open();
    printf("chaos: %" PRIu64 " minutes, seed %" PRIu64 "\n", minutes, seed);

    /* A run has both kinds of rounds, however slow the machine is. */
    const uint64_t rounds_min = minutes > 0 ? 2 : 1, began_ms = clock_now_ms();
    for (uint64_t n = 0;
         n < rounds_min || (clock_now_ms() - began_ms + ROUND_MS / 2) / 60000 < minutes; n++) {
        if (!round_report(seed, n == 0)) {
            printf(
                "chaos: skipped: it needs root, network namespaces, nftables and loop devices%s\n",
                cold_disk != NULL ? ", and FUSE" : "");
            return EXIT_SKIPPED;
        }
        seed = seed_next(seed);
    }
    report_print();
    return report_total(SECTION_FINDINGS, NULL) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
