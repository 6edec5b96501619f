/* Checks and calls the hooks of a delivery. The supervisor runs a command. A URL is requested here,
 * on a connection of its own: without tierkv's credentials, without a proxy, and without following
 * redirects. */
#include "client/cli/delivery/hook.h"

#include "base/number.h"
#include "base/utf8.h"
#include "client/cli/migrate/fetch.h"
#include "client/cli/options.h"
#include "client/cli/output_filter.h"
#include "client/cli/process/plain_command.h"

#include <curl/curl.h>
#include <stdlib.h>
#include <string.h>

/* How often a running request checks whether a signal has ended the delivery. */
#define GLANCE_MS 100
/* How much of a response's body is read, to be logged after a failure. */
#define BODY_BYTES_MAX 200
#define CAUSE_BYTES    512

/* ---- Checking the options ---- */

static bool is_url(const char *text)
{
    return strncasecmp(text, "http://", strlen("http://")) == 0 ||
           strncasecmp(text, "https://", strlen("https://")) == 0;
}

/* Opens a client for the URL's server. Returns false if the URL is invalid, or if out of memory.
 * The caller frees `*ret_path`, which includes the query. */
static bool url_open(const char *url, struct fetch **ret_fetch, char **ret_path)
{
    CURLU *parsed = curl_url();
    const bool is_valid =
        is_url(url) && parsed != NULL && curl_url_set(parsed, CURLUPART_URL, url, 0) == CURLUE_OK;
    curl_url_cleanup(parsed);
    if (!is_valid) {
        return false;
    }
    const char *host = strstr(url, "//") + 2, *rest = host + strcspn(host, "/?#");
    char *server = strndup(url, (size_t)(rest - url)), *path = NULL;
    const struct fetch_options options = {.endpoints = server,
                                          .port = url[strlen("http")] == ':' ? "80" : "443",
                                          .authority_variable = "SSL_CERT_FILE",
                                          .cancelled = supervisor_end_flag()};
    if (server == NULL || strchr(server, ',') != NULL ||
        asprintf(&path, "%s%s", *rest == '/' ? "" : "/", rest) < 0) {
        free(server);
        return false;
    }
    const bool is_open = fetch_open(&options, ret_fetch) == NULL;
    free(server);
    if (!is_open) {
        free(path);
        return false;
    }
    *ret_path = path;
    return true;
}

/* Checks an option that takes a command, and its twin with the ending "-url". */
static int twins_check(const char *option, const char *command, const char *url)
{
    if (command != NULL && url != NULL) {
        return cli_fail(CLI_USAGE, "give either %s or %s-url, not both", option, option);
    }
    if (command != NULL && is_url(command)) {
        return cli_fail(CLI_USAGE, "%s takes a command. For a URL, write %s-url", option, option);
    }
    if (url == NULL) {
        return plain_command_check(option, command);
    }
    struct fetch *fetch;
    char *path;
    if (!url_open(url, &fetch, &path)) {
        return cli_fail(CLI_USAGE,
                        "%s-url must be http://HOST[:PORT]/PATH or https://HOST[:PORT]/PATH, "
                        "without a user or a password",
                        option);
    }
    fetch_close(fetch);
    free(path);
    return CLI_OK;
}

int hook_options_check(const struct cli *cli)
{
    int code = plain_command_check("--check", cli_delivery_options.check_command);
    if (code == CLI_OK) {
        code = twins_check("--reload", cli_delivery_options.reload, cli_item(cli, "reload-url"));
    }
    if (code == CLI_OK) {
        code = twins_check("--health", cli_item(cli, "health"), cli_item(cli, "health-url"));
    }
    return code;
}

/* ---- Requesting a URL ---- */

/* Writes the start of the response's body as one line of printable text. */
static void body_quote(const struct fetch *fetch, char ret_detail[HOOK_DETAIL_BYTES])
{
    size_t n;
    const char *body = fetch_text(fetch, &n), *separator = "";
    char *end = ret_detail;
    n = number_min(n, BODY_BYTES_MAX);
    for (size_t at = 0; at < n;) {
        const bool is_blank = (unsigned char)body[at] <= ' ';
        const size_t length = is_blank ? 0 : output_filter_printable(body + at, n - at);
        if (length > 0) {
            end = mempcpy(stpcpy(end, separator), body + at, length);
            separator = "";
        } else if (end > ret_detail) {
            separator = " ";
        }
        at += number_max(length, 1);
    }
    *end = '\0';
}

/* Waits for the status of a started request. After a status other than 2xx, also waits for the
 * start of the body. Returns the last event. */
static enum fetch_event response_await(struct fetch *fetch, uint64_t until_ms)
{
    for (;;) {
        const enum fetch_event event = fetch_wait(fetch, GLANCE_MS);
        size_t n;
        (void)fetch_text(fetch, &n);
        if (event == FETCH_ENDED || event == FETCH_FAILED || fetch_status(fetch) / 100 == 2 ||
            n >= BODY_BYTES_MAX || supervisor_end() >= 0 ||
            cli_now_ms(CLOCK_MONOTONIC) >= until_ms) {
            return event;
        }
    }
}

/* Sends the request, and returns as hook_call() does. */
static int request_send(const struct supervisor_hook *hook, struct fetch *fetch, const char *path,
                        char ret_cause[CAUSE_BYTES], char ret_detail[HOOK_DETAIL_BYTES])
{
    const uint64_t until_ms = cli_now_ms(CLOCK_MONOTONIC) + hook->timeout_ms;
    const struct fetch_request request = {
        .path = path, .body = hook->is_post ? "" : NULL, .silence_ms = hook->timeout_ms};
    if (!fetch_start(fetch, &request)) {
        return CLI_FAILED;
    }
    const enum fetch_event event = response_await(fetch, until_ms);
    if (fetch_status(fetch) != 0) {
        snprintf(ret_cause, CAUSE_BYTES, "status %ld", fetch_status(fetch));
        body_quote(fetch, ret_detail);
        return fetch_status(fetch) / 100 == 2 ? CLI_OK : CLI_NO;
    }
    if (supervisor_end() >= 0) {
        snprintf(ret_cause, CAUSE_BYTES, "tierkv ends");
    } else if (event != FETCH_FAILED || cli_now_ms(CLOCK_MONOTONIC) >= until_ms) {
        snprintf(ret_cause, CAUSE_BYTES, "no response within %s", hook->limit);
    } else if (fetch_is_unreached(fetch)) {
        snprintf(ret_cause, CAUSE_BYTES, "cannot connect to %s", fetch_endpoint(fetch));
    } else {
        snprintf(ret_cause, CAUSE_BYTES, "no valid response");
        snprintf(ret_detail, HOOK_DETAIL_BYTES, "%s", fetch_error(fetch));
    }
    return CLI_FAILED;
}

void hook_failure_print(const struct hook_failure *failure)
{
    fprintf(stderr, "tierkv: %s%s%s\n", failure->message, *failure->detail != '\0' ? ": " : "",
            failure->detail);
}

static int url_call(const struct supervisor_hook *hook, struct hook_failure *ret_failure)
{
    char cause[CAUSE_BYTES] = "out of memory", *path = NULL;
    struct fetch *fetch = NULL;
    int verdict = CLI_FAILED;
    if (url_open(hook->url, &fetch, &path)) {
        verdict = request_send(hook, fetch, path, cause, ret_failure->detail);
        ret_failure->is_unreached = fetch_is_unreached(fetch);
    }
    fetch_close(fetch);
    free(path);
    if (verdict == CLI_OK) {
        return CLI_OK;
    }
    char *message = ret_failure->message;
    if (snprintf(message, sizeof(ret_failure->message), "%s-url failed: %s", hook->option, cause) >
        HOST_STATUS_FAILURE_BYTES_MAX) {
        message[utf8_prefix(message, HOST_STATUS_FAILURE_BYTES_MAX)] = '\0';
    }
    if (!hook->is_quiet) {
        hook_failure_print(ret_failure);
    }
    return verdict;
}

int hook_call(const struct supervisor_hook *hook, struct hook_failure *ret_failure)
{
    *ret_failure = (struct hook_failure){0};
    if (hook->url != NULL) {
        return url_call(hook, ret_failure);
    }
    const int verdict = supervisor_hook(hook);
    if (verdict == CLI_NO) {
        snprintf(ret_failure->message, sizeof(ret_failure->message), "%s failed with exit code %d",
                 hook->option, supervisor_hook_code());
    } else if (verdict != CLI_OK) {
        snprintf(ret_failure->message, sizeof(ret_failure->message),
                 "%s did not finish in time, or could not start", hook->option);
    }
    return verdict;
}
