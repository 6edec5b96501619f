/* Keeps the status that sync, render and exec report to the cluster, and encodes it as the
 * tierkv-delivery header. */
#include "client/cli/delivery/host_status.h"

#include "base/utf8.h"
#include "client/cli/options.h"
#include "client/library/endpoint.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

static bool is_name(const char *text)
{
    const size_t n = strlen(text);
    bool good = n > 0 && n <= HOST_STATUS_NAME_BYTES_MAX && utf8_prefix(text, n) == n;
    for (size_t i = 0; good && i < n; i++) {
        good = !utf8_is_control((const unsigned char *)text + i);
    }
    return good;
}

int host_status_open(struct host_status *host_status, const struct cli *cli, const char *command)
{
    const char *instance = cli_item(cli, "instance");
    *host_status = (struct host_status){.command = command};
    pthread_mutex_init(&host_status->mutex, NULL);
    if (instance != NULL && !is_name(instance)) {
        return cli_usage_error("--instance must be a text of 1 to 64 bytes", "");
    }
    if (instance != NULL) {
        snprintf(host_status->host, sizeof(host_status->host), "%s", instance);
    } else if (gethostname(host_status->host, sizeof(host_status->host)) != 0) {
        host_status->host[0] = '\0';
    }
    if (getrandom(&host_status->run, sizeof(host_status->run), GRND_NONBLOCK) < 0) {
        host_status->run = cli_now_ms(CLOCK_REALTIME) * (uint64_t)getpid();
    }
    return CLI_OK;
}

void host_status_close(struct host_status *host_status)
{
    pthread_mutex_destroy(&host_status->mutex);
}

void host_status_apply(struct host_status *host_status, uint64_t revision)
{
    pthread_mutex_lock(&host_status->mutex);
    host_status->serial++;
    host_status->applied = revision;
    pthread_mutex_unlock(&host_status->mutex);
}

void host_status_fail(struct host_status *host_status, uint64_t revision, const char *format, ...)
{
    char message[sizeof(host_status->failure)] = "";
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);

    pthread_mutex_lock(&host_status->mutex);
    if (host_status->failed != revision || strcmp(host_status->failure, message) != 0) {
        host_status->serial++;
        host_status->failed = revision;
        host_status->failed_ms = cli_now_ms(CLOCK_REALTIME);
        memcpy(host_status->failure, message, sizeof(message));
    }
    pthread_mutex_unlock(&host_status->mutex);
}

void host_status_word_set(struct host_status *host_status, char *word, const char *text)
{
    pthread_mutex_lock(&host_status->mutex);
    host_status->serial++;
    snprintf(word, HOST_STATUS_WORD_BYTES, "%s", text);
    pthread_mutex_unlock(&host_status->mutex);
}

void host_status_trial_set(struct host_status *host_status, const struct host_status_trial *trial)
{
    pthread_mutex_lock(&host_status->mutex);
    host_status->serial++;
    host_status->trial = *trial;
    pthread_mutex_unlock(&host_status->mutex);
}

char *host_status_header(struct host_status *host_status, uint64_t read, uint64_t busy_ms)
{
    char start[400];
    pthread_mutex_lock(&host_status->mutex);
    snprintf(start, sizeof(start),
             "tierkv-delivery: command=%s&run=%" PRIu64 "&serial=%" PRIu64 "&applied=%" PRIu64
             "&failed=%" PRIu64 "&failed_ms=%" PRIu64 "&read=%" PRIu64 "&failed_checks=%" PRIu64
             "&healthy_ms=%" PRIu64 "&hidden=%" PRIu32 "&busy_ms=%" PRIu64 "%s%s%s",
             host_status->command, host_status->run, host_status->serial, host_status->applied,
             host_status->failed, host_status->failed_ms, read, host_status->trial.failed_checks,
             host_status->trial.healthy_ms, host_status->trial.hidden, busy_ms,
             host_status->in_rollouts ? "&rollout=1" : "",
             host_status->trial.is_unaffected ? "&unaffected=1" : "",
             host_status->is_last ? "&last=1" : "");
    char *header = endpoint_text_add(strdup(start), "failure", host_status->failure);
    if (host_status->in_rollouts) {
        header = endpoint_text_add(header, "previewed", host_status->trial.id);
        header = endpoint_text_add(header, "candidate", host_status->candidate);
        header = endpoint_text_add(header, "rejected", host_status->rejected);
        header = endpoint_text_add(header, "health", host_status->health);
    }
    pthread_mutex_unlock(&host_status->mutex);
    return endpoint_text_add(header, "host", host_status->host);
}
