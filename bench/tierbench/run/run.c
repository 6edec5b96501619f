/* `tierbench run`: each round runs the policies one after the other. Their order rotates from round
 * to round. Each run has its own process and folders, so that it inherits no memory, pages or files
 * from another run. Its results come back through shared memory. If a run fails, the reason is
 * printed and its policy is left out. The other policies go on, and the exit status is 1.
 *
 * During the rounds, the main process blocks the termination signals. When one arrives, the process
 * kills its child, removes the folders, and reports the completed rounds. Then the signal has its
 * default effect.
 */
#include "tierbench/run/run.h"

#include "tierbench/base/pace.h"
#include "tierbench/base/results.h"
#include "tierbench/base/scratch.h"
#include "tierbench/run/engine.h"
#include "tierbench/run/files.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* The state that the runs of all policies and rounds share. */
struct rounds {
    const struct run_options *options;
    struct source *source;
    struct run_result *result; /* Result of the current run, in shared memory */
    size_t samples_max;
    sigset_t signals; /* Blocked during the rounds */
    sigset_t mask;    /* The signal mask from before the rounds */
};

/* Fills the set with SIGCHLD and the termination signals, except termination signals that the
 * process ignores. */
static void signals_waited_for(sigset_t *ret_set)
{
    static const int ends[] = {SIGINT, SIGTERM, SIGHUP};

    sigemptyset(ret_set);
    sigaddset(ret_set, SIGCHLD);
    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++) {
        struct sigaction action;
        if (sigaction(ends[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN) {
            sigaddset(ret_set, ends[i]);
        }
    }
}

/* Returns a pending termination signal, or 0. */
static int pending_termination(const sigset_t *signals)
{
    sigset_t pending;

    sigpending(&pending);
    for (int number = 1; number < NSIG; number++) {
        if (number != SIGCHLD && sigismember(signals, number) == 1 &&
            sigismember(&pending, number) == 1) {
            return number;
        }
    }
    return 0;
}

/* Waits for the child process that runs a policy. `signals` must be blocked. If a termination
 * signal arrives, kills the child and leaves the signal pending. */
static void wait_for(pid_t child, const char *policy, const sigset_t *signals)
{
    int status = 0;

    while (waitpid(child, &status, WNOHANG) == 0) {
        int number = sigwaitinfo(signals, NULL);
        if (number < 0 || number == SIGCHLD) {
            continue;
        }
        kill(child, SIGKILL);
        while (waitpid(child, NULL, 0) < 0 && errno == EINTR) {
        }
        raise(number);
        return;
    }
    if (WIFSIGNALED(status) && pending_termination(signals) == 0) {
        fprintf(stderr, "tierbench: the process of %s was ended by signal %d (%s)%s\n", policy,
                WTERMSIG(status), strsignal(WTERMSIG(status)),
                WTERMSIG(status) == SIGKILL ? "; the machine may be out of memory" : "");
    }
}

/* Runs first in a new process: restores the signals, and makes the process end with its parent. */
static void child_begin(pid_t parent, const sigset_t *mask)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) {
        _exit(1);
    }
    sigprocmask(SIG_SETMASK, mask, NULL);
}

/* Measures one policy in the child process. The simulation for the cost model also runs here, so
 * that a crash of a user's policy cannot destroy the other results. */
static void child_run(const struct rounds *rounds, const char *policy, uint64_t round,
                      const char *warm_dir, const char *cold_dir)
{
    struct run_options options = *rounds->options;
    struct run_result *result = rounds->result;

    options.source.seed += round;
    bool complete = run_engine(&options, rounds->source, policy, warm_dir, cold_dir, result,
                               rounds->samples_max);
    if (complete && round == 0 && options.splits) {
        result->modelled = run_cost_model(&options, rounds->source, policy, &result->model) == 0;
    }
    result->complete = complete;
}

/* Runs one policy in its own process. */
static void run_policy(const struct rounds *rounds, const char *policy, uint64_t round)
{
    const struct run_options *options = rounds->options;
    char warm_dir[PATH_MAX], cold_dir[PATH_MAX];

    memset(rounds->result, 0, sizeof(*rounds->result));
    if (scratch_make(options->warm_dir, options->dir, warm_dir) != 0) {
        return;
    }
    if (scratch_make(options->cold_dir, options->dir, cold_dir) == 0) {
        pid_t parent = getpid(), child = fork();
        if (child == 0) {
            child_begin(parent, &rounds->mask);
            child_run(rounds, policy, round, warm_dir, cold_dir);
            _exit(rounds->result->complete ? 0 : 1);
        }
        if (child < 0) {
            fprintf(stderr, "tierbench: cannot start a process for %s: %s\n", policy,
                    strerror(errno));
        } else {
            wait_for(child, policy, &rounds->signals);
        }
        scratch_remove(cold_dir);
    }
    scratch_remove(warm_dir);
}

/* Runs one round: measures each policy that has not failed so far. If a policy fails, all its
 * results in `outcomes` are discarded. Returns false if a signal cut the round short. */
static bool run_round(const struct rounds *rounds, uint64_t round, struct run_outcome *outcomes)
{
    const struct run_options *options = rounds->options;

    for (size_t turn = 0; turn < options->n_policies; turn++) {
        size_t i = (round + turn) % options->n_policies;
        if (outcomes[i].n_rounds < round) {
            continue;
        }
        run_policy(rounds, options->policies[i], round);
        if (!rounds->result->complete && pending_termination(&rounds->signals) != 0) {
            return false;
        }
        if (rounds->result->complete) {
            struct run_cost cost;
            run_cost(options, rounds->source, rounds->result, &cost);
            if (run_outcome_add(&outcomes[i], rounds->result, &cost) == 0) {
                continue;
            }
            fprintf(stderr, "tierbench: %s\n", tiers_strerror(TIERS_NO_MEMORY));
        }
        fprintf(stderr, "tierbench: the run of %s failed\n", options->policies[i]);
        run_outcome_clear(&outcomes[i]);
    }
    return true;
}

/* Runs the rounds until all are done or a signal arrives, and returns the number of completed
 * rounds. If a round cannot begin, prints an error and returns 0. */
static uint64_t run_whole_rounds(const struct rounds *rounds, struct run_outcome *outcomes)
{
    const struct run_options *options = rounds->options;
    uint64_t round = 0;

    for (; round < options->rounds && pending_termination(&rounds->signals) == 0; round++) {
        if (options->rounds > 1 && isatty(STDERR_FILENO) != 0) {
            fprintf(stderr, "round %" PRIu64 " of %" PRIu64 "\n", round + 1, options->rounds);
        }
        if (source_begin_round(rounds->source, &options->source, round) != 0) {
            return 0;
        }
        if (!run_round(rounds, round, outcomes)) {
            break;
        }
    }
    return round;
}

/* Unblocks the signals, so that a further signal ends the process at once. Consumes and returns the
 * pending termination signal, or returns 0. */
static int release_signals(const struct rounds *rounds)
{
    int number = pending_termination(&rounds->signals);

    if (number != 0) {
        while (sigtimedwait(&rounds->signals, NULL, &(struct timespec){0}) > 0) {
        }
        signal(SIGPIPE, SIG_IGN); /* Ctrl-C may also have ended the reader of the output pipe */
    }
    sigprocmask(SIG_SETMASK, &rounds->mask, NULL);
    return number;
}

/* Runs all rounds, and reports on the policies that completed them. Returns the exit status. */
static int run_rounds(struct rounds *rounds, struct run_outcome *outcomes)
{
    struct run_options options = *rounds->options;
    const struct source *source = rounds->source;
    struct run_outcome *complete[RUN_POLICIES_MAX];
    char load[512];
    struct run_report report = {.options = &options,
                                .load = load,
                                .keys = source->keys,
                                .trace = &source->trace,
                                .rounds_asked = options.rounds,
                                .same_requests = options.source.trace != NULL,
                                .seed = source_seed(source, &options.source),
                                .outcomes = complete};

    source_describe(source, &options.source, load, sizeof(load));
    signals_waited_for(&rounds->signals);
    sigprocmask(SIG_BLOCK, &rounds->signals, &rounds->mask);
    options.rounds = run_whole_rounds(rounds, outcomes);
    int ending = release_signals(rounds);
    for (size_t i = 0; options.rounds > 0 && i < options.n_policies; i++) {
        if (outcomes[i].n_rounds >= options.rounds) {
            run_outcome_keep(&outcomes[i], options.rounds);
            complete[report.n_outcomes++] = &outcomes[i];
        }
    }
    int error = -1;
    if (report.n_outcomes > 0) {
        results_warn_of_interruption(options.rounds, report.rounds_asked);
        error = run_files_write(&report);
    }
    if (ending != 0) {
        raise(ending);
    }
    return error == 0 && report.n_outcomes == options.n_policies ? 0 : 1;
}

static int run_all(const struct run_options *options, struct source *source)
{
    /* The capacity of the time series of counters. It is even, so that the samples stay evenly
     * spaced when a full array drops every second sample. */
    size_t samples_max = RUN_SAMPLES_SPARE +
                         2 * (size_t)((options->warmup + options->seconds) / options->interval / 2);
    size_t result_bytes = sizeof(struct run_result) + samples_max * sizeof(struct run_sample);
    struct run_outcome *outcomes = calloc(options->n_policies, sizeof(*outcomes));
    void *shared =
        mmap(NULL, result_bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    int status = 1;

    if (outcomes == NULL || shared == MAP_FAILED) {
        fprintf(stderr, "tierbench: no memory for the results: %s\n", strerror(errno));
    } else {
        struct rounds rounds = {
            .options = options, .source = source, .result = shared, .samples_max = samples_max};
        status = run_rounds(&rounds, outcomes);
    }
    for (size_t i = 0; outcomes != NULL && i < options->n_policies; i++) {
        run_outcome_clear(&outcomes[i]);
    }
    free(outcomes);
    if (shared != MAP_FAILED) {
        munmap(shared, result_bytes);
    }
    return status;
}

int run_main(int argc, char **argv)
{
    struct run_options options;
    struct source source;
    char error_text[512];
    int parsed = run_options_parse(&options, argc, argv);

    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    if (run_files_check(&options) != 0) {
        return 1;
    }
    if (source_open(&source, &options.source, error_text, sizeof(error_text)) != 0) {
        fprintf(stderr, "tierbench: %s\n", error_text);
        return 2;
    }
    signal(SIGCHLD, SIG_DFL); /* An ignored SIGCHLD would not report the child's end */
    if (options.cold_modelled) {
        tiers_cold_model_set(&options.disk);
    }
    int result = 2;
    if (pace_check(options.speed, source.timed) == 0) {
        result = run_all(&options, &source);
    }
    source_close(&source);
    return result;
}
