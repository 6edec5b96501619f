/* Divides the file descriptors among event loops, client connections and health checks.
 *
 * If descriptors are scarce, default values are lowered before values that the operator has set.
 * Clients never get the descriptors that the Raft log needs.
 */
#include "node/memory/capacity.h"

#include "base/control_groups.h"
#include "base/error_text.h"
#include "base/number.h"
#include "core/checks/checker.h"

#include <sched.h>
#include <stdio.h>

/* Descriptors that are not available for client connections. They cover the files of the log and
 * the cold tier, peers, io_uring and DNS. They also cover LOOPS_RESERVED event loops and
 * CHECK_RUNS_RESERVED running health checks. */
#define DESCRIPTORS_RESERVED 512
#define LOOPS_RESERVED       2
#define CHECK_RUNS_RESERVED  64
/* Descriptors for each event loop beyond LOOPS_RESERVED. A loop always holds about
 * LOOP_DESCRIPTORS_IDLE. LOOP_DESCRIPTORS also counts additional listeners, and 8 closed
 * connections that linger. If the operator has set connections_max, only LOOP_DESCRIPTORS_IDLE is
 * deducted from the descriptors for clients. */
#define LOOP_DESCRIPTORS_IDLE 18
#define LOOP_DESCRIPTORS      32
/* If connections_max has its default, event loops may take 1/LOOPS_DIVISOR of all descriptors, even
 * if fewer connections then fit. */
#define LOOPS_DIVISOR   8
#define LOOPS_MAX       256 /* Also the maximum of the setting http_loops */
#define CONNECTIONS_MIN 64
#define CORES_MAX       8192 /* The most cores that Linux supports */

uint64_t capacity_cores(const char *root)
{
    cpu_set_t sets[CORES_MAX / CPU_SETSIZE] = {0};
    const int n =
        sched_getaffinity(0, sizeof(sets), sets) == 0 ? CPU_COUNT_S(sizeof(sets), sets) : 1;
    return number_min((uint64_t)n, control_groups_cores(root));
}

static uint64_t loops_default(const struct capacity_limits *limits, uint64_t descriptors)
{
    const uint64_t by_memory =
        number_max(limits->memory_bytes / CAPACITY_LOOP_MEMORY_BYTES, LOOPS_RESERVED);
    const uint64_t by_descriptors = LOOPS_RESERVED + descriptors / LOOP_DESCRIPTORS;
    return number_min(number_min(limits->cores, LOOPS_MAX), number_min(by_memory, by_descriptors));
}

int capacity_compute(const struct config *config, const struct capacity_limits *limits,
                     struct capacity *ret_capacity, char *error_text, size_t error_text_size)
{
    const bool is_default = config->sources[CONFIG_SETTING_connections_max] == CONFIG_FROM_DEFAULT;
    const uint64_t wanted = DESCRIPTORS_RESERVED + config->connections_max;
    const uint64_t needed = is_default ? 2 * DESCRIPTORS_RESERVED : wanted;
    if (limits->descriptors < needed) {
        return error_text_print(
            error_text, error_text_size,
            "the limit of open files is %llu, but %s needs at least %llu; raise it with "
            "ulimit -n, or with LimitNOFILE= of systemd",
            (unsigned long long)limits->descriptors, is_default ? "a node" : "connections_max",
            (unsigned long long)needed);
    }
    const uint64_t for_loops = number_max(number_minus(limits->descriptors, wanted),
                                          is_default ? limits->descriptors / LOOPS_DIVISOR : 0);
    const uint64_t loops =
        config->http_loops != 0 ? config->http_loops : loops_default(limits, for_loops);
    const uint64_t further = number_minus(loops, LOOPS_RESERVED),
                   rest = limits->descriptors - DESCRIPTORS_RESERVED;
    const uint64_t left = number_minus(rest, further * LOOP_DESCRIPTORS);
    const uint64_t for_clients =
        is_default ? left : number_minus(rest, further * LOOP_DESCRIPTORS_IDLE);
    const uint64_t connections =
        number_min(config->connections_max, number_max(for_clients, CONNECTIONS_MIN));
    *ret_capacity =
        (struct capacity){.loops = (unsigned)loops,
                          .connections_max = (uint32_t)connections,
                          .check_runs_max = CHECK_RUNS_RESERVED + number_minus(left, connections) /
                                                                      CHECKER_RUN_DESCRIPTORS};
    return 0;
}
