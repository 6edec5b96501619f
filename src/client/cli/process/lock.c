/* tierkv lock: runs a command while it holds a lock.
 *
 * The lease lasts for its full TTL from the start of its last successful renewal. The command runs
 * as a job (job.h) with deadlines for SIGTERM and SIGKILL within that time, and each renewal
 * postpones them. So the job has ended before another client can hold the lock, whatever happens to
 * this process. The exception is if somebody ends the lease or deletes the key.
 */
#include "client/cli/options.h"
#include "client/cli/process/job.h"

#include "client/library/call.h"
#include "client/library/lock.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TTL_MS_DEFAULT 15000
#define LOSS_LATE      "its lease was not renewed in time"

/* Durations, in percent of the lease's TTL. */
#define RENEW_PERCENT   25 /* From one renewal to the next */
#define RETRY_PERCENT   3  /* From a failed renewal to the retry */
#define REQUEST_PERCENT 33 /* Timeout of one request */
#define TERM_PERCENT    67 /* From the last renewal to SIGTERM */
#define KILL_PERCENT    90 /* From the last renewal to SIGKILL */
#define GRACE_PERCENT   33 /* From SIGTERM to SIGKILL, while the lease lasts */
#define HURRY_PERCENT   5  /* From SIGTERM to SIGKILL, if the lock is already lost */

struct holding {
    struct cli *cli;
    const char *key;
    struct tierkv_holding lock;
    uint64_t ttl_ms;
    uint64_t renew_ms; /* When the next renewal is due */
    struct job_limits limits;
    const char *loss; /* Why the lock is lost, or may be; NULL: it is held */
};

static uint64_t share_ms(const struct holding *holding, uint64_t percent)
{
    return holding->ttl_ms * percent / 100;
}

/* ---- Renewing the lease, and detecting the loss of the lock ---- */

static int lease_renew(struct holding *holding)
{
    const uint64_t began_ms = cli_now_ms(JOB_CLOCK);
    const int status = tierkv_lease_renew(holding->cli->client, holding->lock.lease);
    if (status == 0) {
        holding->limits = (struct job_limits){began_ms + share_ms(holding, TERM_PERCENT),
                                              began_ms + share_ms(holding, KILL_PERCENT)};
        holding->renew_ms = began_ms + session_limit_wait(holding->cli->client->session,
                                                          share_ms(holding, RENEW_PERCENT));
    } else {
        holding->renew_ms = cli_now_ms(JOB_CLOCK) + share_ms(holding, RETRY_PERCENT);
    }
    return status;
}

/* Returns whether somebody has deleted the key, which releases the lock although its lease
 * continues. The read is consistent, because a stale read could show the key from before it was
 * locked. */
static bool is_taken_away(const struct holding *holding)
{
    struct tierkv_row *row = NULL;
    int status = tierkv_get_row(holding->cli->client, holding->key, strlen(holding->key),
                                TIERKV_LEVEL_CONSISTENT, 0, &row);
    bool is_ours = status == 0 && row->token == holding->lock.token;
    tierkv_row_free(row);
    return status == TIERKV_NOT_FOUND || (status == 0 && !is_ours);
}

/* Sets the client's timeout so that the next request ends before the job's SIGTERM deadline.
 * Returns false if that deadline has passed. */
static bool request_limit(const struct holding *holding)
{
    const uint64_t now_ms = cli_now_ms(JOB_CLOCK);
    if (now_ms >= holding->limits.term_ms) {
        return false;
    }
    uint64_t ms = share_ms(holding, REQUEST_PERCENT);
    ms = ms < holding->limits.term_ms - now_ms ? ms : holding->limits.term_ms - now_ms;
    holding->cli->client->timeout_ms = (uint32_t)(ms < CLI_DAY_MS ? ms : CLI_DAY_MS);
    return true;
}

/* Renews the lease once, and postpones the job's deadlines. If the lock is lost, sets
 * holding->loss, and the job is terminated. `job` may be NULL. */
static void lock_keep(struct holding *holding, const struct job *job)
{
    if (!request_limit(holding)) {
        holding->loss = LOSS_LATE;
        return;
    }
    const int status = lease_renew(holding);
    if (status == 0 && job != NULL) {
        job_limit(job, holding->limits);
    }
    if (status == TIERKV_NOT_FOUND) {
        holding->loss = "its lease has ended";
    } else if (status == 0 && request_limit(holding) && is_taken_away(holding)) {
        holding->loss = "somebody has deleted its key";
    }
    if (holding->loss != NULL && job != NULL) {
        job_limit(job, (struct job_limits){.kill_ms = cli_now_ms(JOB_CLOCK) +
                                                      share_ms(holding, HURRY_PERCENT)});
    }
}

static void loss_tell(const struct holding *holding)
{
    const char *detail = tierkv_client_error_text(holding->cli->client);
    fprintf(stderr, "tierkv: the lock is lost: %s%s%s\n", holding->loss,
            *detail != '\0' ? ": " : "", detail);
}

/* ---- Holding the lock ---- */

/* Runs the command, and renews the lock until the command has ended. Returns the command's exit
 * status. */
static int command_run(struct holding *holding, char **arguments)
{
    char token[24];
    struct job job;
    snprintf(token, sizeof(token), "%" PRIu64, holding->lock.token);
    if (setenv("TIERKV_LOCK_TOKEN", token, 1) != 0 ||
        !job_start(arguments, holding->limits, share_ms(holding, GRACE_PERCENT), &job)) {
        return cli_fail(CLI_FAILED, "%s", strerror(errno));
    }
    int code = CLI_FAILED;
    while (!job_wait(&job, holding->loss == NULL ? holding->renew_ms : UINT64_MAX, &code)) {
        lock_keep(holding, &job);
        if (holding->loss != NULL) {
            loss_tell(holding);
        }
    }
    if (holding->loss == NULL && job_is_overdue(&job)) {
        holding->loss = LOSS_LATE;
        loss_tell(holding);
    }
    job_close(&job);
    return code;
}

/* Prints the fencing token, and holds the lock until a signal arrives. This is used if no command
 * was given. Returns an exit code. */
static int signal_wait(struct holding *holding)
{
    sigset_t ends;
    sigemptyset(&ends);
    sigaddset(&ends, SIGTERM);
    sigaddset(&ends, SIGINT);
    sigaddset(&ends, SIGHUP);
    sigprocmask(SIG_BLOCK, &ends, NULL);
    if (holding->cli->json) {
        printf("{\"token\":%" PRIu64 ",\"lease\":\"%" PRIu64 "\"}\n", holding->lock.token,
               holding->lock.lease);
    } else {
        printf("%s is locked, token %" PRIu64 "\n", holding->key, holding->lock.token);
    }
    const int code = cli_print_finish();
    while (job_signal_wait(&ends, holding->renew_ms) < 0) {
        if (cli_now_ms(JOB_CLOCK) >= holding->renew_ms) {
            lock_keep(holding, NULL);
        }
        if (holding->loss != NULL) {
            loss_tell(holding);
            return CLI_UNAVAILABLE;
        }
    }
    return code;
}

/* ---- Acquiring the lock ---- */

/* Waits for the lock, and then renews its lease at once. The response that granted the lock may be
 * old, for example if this process was stopped. So only a renewal tells how long the lease lasts.
 * If no renewal succeeds in time, waits for the lock again. Returns 0 or a TIERKV_ code. */
static int lock_take(struct holding *holding)
{
    const struct cli *cli = holding->cli;
    char host[256] = "", holder[300];
    gethostname(host, sizeof(host) - 1);
    const int n = snprintf(holder, sizeof(holder), "%s %d", host, (int)getpid());
    struct lock_turns turns =
        lock_turns_begin(cli_lock_options.wait_ms != 0 ? cli_lock_options.wait_ms : UINT64_MAX);
    turns.needs_id_token = true;
    const struct tierkv_lock_options options = {
        .ttl_ms = holding->ttl_ms, .value = holder, .value_len = (size_t)n};
    int status;
    do {
        status = lock_turns_run(cli->client, holding->key, strlen(holding->key), &options, &turns,
                                &holding->lock);
        if (status != 0) {
            return status;
        }
        status = lease_renew(holding);
        if (status == 0 && cli_now_ms(JOB_CLOCK) >= holding->limits.term_ms) {
            status = lease_renew(holding);
        }
    } while (status != 0 && lock_turns_go_on(cli->client, &turns, status));
    return status;
}

int cli_run_lock(struct cli *cli, char **arguments, int n)
{
    if (n > 1 && strcmp(arguments[1], "--") == 0) {
        /* Skip a "--" before the command, which is customary with other programs. */
        arguments[1] = arguments[0];
        arguments++;
        n--;
    }
    if (n > 1 && arguments[1][0] == '-') {
        return cli_usage_error("options of lock stand before KEY, unlike ", arguments[1]);
    }
    struct holding holding = {
        .cli = cli, .key = arguments[0], .ttl_ms = cli->ttl_ms != 0 ? cli->ttl_ms : TTL_MS_DEFAULT};
    const int status = lock_take(&holding);
    if (status != 0) {
        /* If it is unknown whether the lock was granted, report "unavailable". That is safe: the
         * command has not run, and a lock that nobody renews expires. */
        return cli_report(cli, status == TIERKV_OUTCOME_UNKNOWN ? TIERKV_UNAVAILABLE : status);
    }
    int code;
    if (n > 1) {
        code = command_run(&holding, arguments + 1);
    } else {
        code = signal_wait(&holding);
    }
    if (holding.loss == NULL) {
        cli->client->timeout_ms = (uint32_t)cli->timeout_ms;
        tierkv_unlock(cli->client, holding.key, strlen(holding.key), &holding.lock);
    }
    job_interrupt_raise();
    return code;
}
