/* tierkv lock: runs a command while it holds a lock.
 *
 * The main thread waits for the command, another one renews the lease. If the lock is lost, or may be,
 * the command is ended before another client can hold the lock: the lease outlives the last renewal by
 * its whole time, and the command gets a third of that to end.
 *
 * The command has a process group of its own, so that all that it started ends with it. Signals to tierkv
 * are passed on. */
#include "cli/identity.h"
#include "cli/options.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define TTL_MS_DEFAULT 15000
#define WAIT_MS_MAX    30000 /* Of one request */

struct holding {
    struct cli *cli;
    const char *key;
    struct tierkv_holding lock;
    uint64_t ttl_ms, renewed_ms;
    _Atomic pid_t command; /* Its process group; 0: there is none */

    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool over; /* The command has ended */
    atomic_bool lost;
};

/* ---- The lease ---- */

/* Waits until the command is over. False: the time is up first. */
static bool over_wait(struct holding *holding, uint64_t ms)
{
    uint64_t until = cli_now_ms(CLOCK_MONOTONIC) + ms;
    struct timespec deadline = {.tv_sec = (time_t)(until / 1000),
                                .tv_nsec = (long)(until % 1000 * 1000000)};
    pthread_mutex_lock(&holding->mutex);
    while (!holding->over && cli_now_ms(CLOCK_MONOTONIC) < until) {
        pthread_cond_timedwait(&holding->changed, &holding->mutex, &deadline);
    }
    bool over = holding->over;
    pthread_mutex_unlock(&holding->mutex);
    return over;
}

static void command_end(struct holding *holding, const char *cause)
{
    atomic_store(&holding->lost, true);
    fprintf(stderr, "tierkv: the lock is lost: %s\n", cause);
    pid_t command = atomic_load(&holding->command);
    if (command == 0) {
        kill(getpid(), SIGTERM); /* The main thread waits for it */
        return;
    }
    kill(-command, SIGTERM);
    if (!over_wait(holding, holding->ttl_ms / 3)) {
        kill(-command, SIGKILL);
    }
}

/* Whether somebody has deleted the key: that releases the lock, though its lease goes on. An old value
 * could lack the lock. */
static bool is_taken_away(struct holding *holding, struct tierkv_client *client)
{
    struct tierkv_row *row = NULL;
    int status = tierkv_get_row(client, holding->key, strlen(holding->key), TIERKV_LEVEL_CONSISTENT,
                                0, &row);
    bool is_ours = status == 0 && row->token == holding->lock.token;
    tierkv_row_free(row);
    return status == TIERKV_NOT_FOUND || (status == 0 && !is_ours);
}

static void *lease_keep(void *argument)
{
    struct holding *holding = argument;
    struct tierkv_client *client = NULL;
    const uint64_t timeout_ms = holding->ttl_ms / 3;
    if (identity_client_open(holding->cli, holding->cli->endpoints,
                             timeout_ms < CLI_DAY_MS ? timeout_ms : CLI_DAY_MS, &client) != 0) {
        command_end(holding, "out of memory");
        return NULL;
    }
    uint64_t pause_ms = 0; /* The lease may be as old as the wait for the lock */
    while (!over_wait(holding, pause_ms)) {
        uint64_t began_ms = cli_now_ms(CLOCK_MONOTONIC);
        int status = tierkv_lease_renew(client, holding->lock.lease);
        pause_ms = status == 0 ? holding->ttl_ms / 3 : holding->ttl_ms / 30;
        holding->renewed_ms = status == 0 ? began_ms : holding->renewed_ms;
        if (status == TIERKV_NOT_FOUND ||
            cli_now_ms(CLOCK_MONOTONIC) - holding->renewed_ms >= holding->ttl_ms * 2 / 3) {
            command_end(holding, tierkv_client_error_text(client));
            break;
        }
        if (status == 0 && is_taken_away(holding, client)) {
            command_end(holding, "somebody has deleted its key");
            break;
        }
    }
    tierkv_client_close(client);
    return NULL;
}

/* ---- The command ---- */

/* For the handler, which may only use this. */
static volatile sig_atomic_t signal_target;

static void signal_pass(int number)
{
    if (signal_target > 0) {
        kill(-signal_target, number);
    }
}

static pid_t command_start(const struct holding *holding, char **arguments)
{
    char token[24];
    sigset_t none;
    snprintf(token, sizeof(token), "%" PRIu64, holding->lock.token);
    pid_t parent = getpid(), pid = fork();
    if (pid != 0) {
        if (pid > 0) {
            setpgid(pid, pid);
        }
        return pid;
    }
    setpgid(0, 0);
    if (isatty(STDIN_FILENO)) {
        signal(SIGTTOU, SIG_IGN);
        tcsetpgrp(STDIN_FILENO, getpid());
    }
    signal(SIGTTOU, SIG_DFL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    /* Without tierkv nobody renews the lease. */
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    if (getppid() != parent) {
        _exit(CLI_FAILED);
    }
    setenv("TIERKV_LOCK_TOKEN", token, 1);
    execvp(arguments[0], arguments);
    fprintf(stderr, "tierkv: %s: %s\n", arguments[0], strerror(errno));
    _exit(errno == ENOENT ? 127 : 126);
}

/* Returns the command's exit status. */
static int command_run(struct holding *holding, char **arguments)
{
    static const int passed[] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};
    int status = 0;
    pid_t pid = command_start(holding, arguments);
    if (pid < 0) {
        fprintf(stderr, "tierkv: %s\n", strerror(errno));
        return CLI_FAILED;
    }
    signal_target = pid;
    atomic_store(&holding->command, pid);
    for (size_t i = 0; i < sizeof(passed) / sizeof(passed[0]); i++) {
        signal(passed[i], signal_pass);
    }
    pid_t ended;
    do {
        ended = waitpid(pid, &status, 0);
    } while (ended < 0 && errno == EINTR);
    if (atomic_load(&holding->lost)) {
        kill(-pid, SIGKILL); /* What the command has left behind */
    }
    if (isatty(STDIN_FILENO)) {
        signal(SIGTTOU, SIG_IGN);
        tcsetpgrp(STDIN_FILENO, getpgrp());
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/* Without a command the lock is held until a signal comes. */
static int signal_wait(const struct holding *holding, const char *key)
{
    sigset_t ends;
    int number;
    sigemptyset(&ends);
    sigaddset(&ends, SIGTERM);
    sigaddset(&ends, SIGINT);
    sigaddset(&ends, SIGHUP);
    if (holding->cli->json) {
        printf("{\"token\":%" PRIu64 ",\"lease\":\"%" PRIu64 "\"}\n", holding->lock.token,
               holding->lock.lease);
    } else {
        printf("%s is locked, token %" PRIu64 "\n", key, holding->lock.token);
    }
    int code = cli_print_finish();
    sigwait(&ends, &number);
    return holding->lost ? CLI_UNAVAILABLE : code;
}

/* ---- The lock ---- */

/* Waits in turns: a server holds no request for very long. */
static int lock_take(struct cli *cli, const char *key, struct holding *holding)
{
    char host[256] = "", holder[300];
    gethostname(host, sizeof(host) - 1);
    int n = snprintf(holder, sizeof(holder), "%s %d", host, (int)getpid());
    uint64_t until = cli_now_ms(CLOCK_MONOTONIC) + cli->wait_ms;
    for (;;) {
        uint64_t now = cli_now_ms(CLOCK_MONOTONIC), left = cli->wait_ms == 0 ? WAIT_MS_MAX
                                                           : now < until     ? until - now
                                                                             : 0;
        const struct tierkv_lock_options options = {.ttl_ms = holding->ttl_ms,
                                                    .wait_ms =
                                                        left < WAIT_MS_MAX ? left : WAIT_MS_MAX,
                                                    .value = holder,
                                                    .value_len = (size_t)n};
        int status = tierkv_lock(cli->client, key, strlen(key), &options, &holding->lock);
        holding->renewed_ms = cli_now_ms(CLOCK_MONOTONIC);
        if (status != TIERKV_LOCKED ||
            (cli->wait_ms != 0 && cli_now_ms(CLOCK_MONOTONIC) >= until)) {
            return status;
        }
    }
}

int cli_run_lock(struct cli *cli, char **arguments, int n)
{
    if (n > 1 && strcmp(arguments[1], "--") == 0) { /* As other programs want it before a command */
        arguments[1] = arguments[0];
        arguments++;
        n--;
    }
    if (n > 1 && arguments[1][0] == '-') {
        return cli_usage_error("options of lock stand before KEY, unlike ", arguments[1]);
    }
    struct holding holding = {
        .cli = cli, .key = arguments[0], .ttl_ms = cli->ttl_ms != 0 ? cli->ttl_ms : TTL_MS_DEFAULT};
    pthread_condattr_t attributes;
    pthread_t keeper;
    sigset_t ends;

    int status = lock_take(cli, arguments[0], &holding);
    if (status != 0) {
        return cli_report(cli, status);
    }
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&holding.changed, &attributes);
    pthread_mutex_init(&holding.mutex, NULL);
    if (n == 1) { /* For sigwait */
        sigemptyset(&ends);
        sigaddset(&ends, SIGTERM);
        sigaddset(&ends, SIGINT);
        sigaddset(&ends, SIGHUP);
        pthread_sigmask(SIG_BLOCK, &ends, NULL);
    }
    int code = CLI_FAILED;
    if (pthread_create(&keeper, NULL, lease_keep, &holding) == 0) {
        code = n > 1 ? command_run(&holding, arguments + 1) : signal_wait(&holding, arguments[0]);
        pthread_mutex_lock(&holding.mutex);
        holding.over = true;
        pthread_cond_signal(&holding.changed);
        pthread_mutex_unlock(&holding.mutex);
        pthread_join(keeper, NULL);
    }
    if (!holding.lost) {
        tierkv_unlock(cli->client, arguments[0], strlen(arguments[0]), &holding.lock);
    }
    return code;
}
