/* Runs the main thread's loop, and notifies the service manager (systemd). Each notification is one
 * datagram. The manager's socket is a path, or an abstract name that begins with @. */
#include "runtime/service.h"

#include "base/clock.h"
#include "runtime/log.h"
#include "runtime/signals.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#define MESSAGE_BYTES_MAX 512

/* The node reports READY=1 to the service manager once it can serve, or after this time at the
 * latest. It may be unable to serve without its peers, so without this limit all nodes would have
 * to start together. */
#define READY_MS_MAX  10000
#define READY_MS_STEP 50
#define LOOK_MS       100

/* Time for stopping, in addition to drain_timeout: the cluster elects another leader, and the last
 * writes are flushed. */
#define STOP_MS_MORE 60000

#define ERROR_TEXT_BYTES 512

/* The timeout for a notification. A service manager whose queue stays full must not block the node.
 */
#define SEND_SECONDS_MAX 5

/* Sends one datagram to the Unix socket at `path`. Returns 0 or an errno. */
static int message_send(const char *path, const char *message, size_t length)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const size_t path_length = strlen(path);
    if ((path[0] != '/' && path[0] != '@') || path_length >= sizeof(address.sun_path)) {
        return EAFNOSUPPORT;
    }
    memcpy(address.sun_path, path, path_length);
    if (path[0] == '@') {
        address.sun_path[0] = '\0';
    }
    int socket_fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (socket_fd < 0) {
        return errno;
    }
    const struct timeval timeout = {.tv_sec = SEND_SECONDS_MAX};
    setsockopt(socket_fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
    /* Pass the exact size, since it defines the length of an abstract name. That size also suits a
     * path. */
    const socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + path_length);
    int error = 0;
    if (sendto(socket_fd, message, length, MSG_NOSIGNAL, (const struct sockaddr *)&address, size) <
        0) {
        error = errno;
    }
    close(socket_fd);
    return error;
}

void service_notify(const char *format, ...)
{
    const char *path = getenv("NOTIFY_SOCKET");
    if (path == NULL || *path == '\0') {
        return;
    }
    char message[MESSAGE_BYTES_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    int error = message_send(path, message, strlen(message));
    if (error != 0) {
        log_warning("the service manager was not told", LOG_TEXT("message", message),
                    LOG_TEXT("notify_socket", path), LOG_TEXT("reason", strerror(error)));
    }
}

bool service_logs_to_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    struct stat status;
    unsigned long long device, inode;
    /* Compare device and inode, because the variable is inherited even if standard error was
     * redirected. */
    return stream != NULL && sscanf(stream, "%llu:%llu", &device, &inode) == 2 &&
           fstat(STDERR_FILENO, &status) == 0 && status.st_dev == device && status.st_ino == inode;
}

void service_log_open(const struct config *config)
{
    static const char *const level_names[] = {"debug", "info", "warning", "error"};
    enum log_level level = LOG_LEVEL_DEBUG;
    while (level < LOG_LEVEL_ERROR && strcmp(level_names[level], config->log_level) != 0) {
        level++;
    }
    log_prefix_priorities(service_logs_to_journal());
    log_configure(level,
                  strcmp(config->log_format, "json") == 0 ? LOG_FORMAT_JSON : LOG_FORMAT_LOGFMT);
}

/* ---- The main thread's loop: reloading the settings, reporting readiness, and stopping ---- */

static void settings_reload(const struct service *service)
{
    struct config_changes changes;
    char error_text[ERROR_TEXT_BYTES] = "";
    service_notify("RELOADING=1\nMONOTONIC_USEC=%" PRIu64, clock_now_us());
    if (config_reload(service->config, service->argc, service->argv, service->apply,
                      service->context, &changes, error_text, sizeof(error_text)) == 0) {
        service_log_open(service->config);
        log_info("configuration read again", LOG_TEXT("taken", changes.taken),
                 LOG_TEXT("needs_restart", changes.restart));
    } else {
        log_error("configuration not read again", LOG_TEXT("reason", error_text));
    }
    service_notify("READY=1");
}

bool service_run(const struct service *service)
{
    bool told = false;
    for (uint64_t waited_ms = 0;; waited_ms += READY_MS_STEP) {
        if (!told && (service->is_ready(service->context) || waited_ms >= READY_MS_MAX)) {
            service_notify("READY=1\nSTATUS=%s", waited_ms < READY_MS_MAX
                                                     ? "Serving"
                                                     : "Started; waits for the other nodes");
            told = true;
        }
        switch (signals_wait(told ? LOOK_MS : READY_MS_STEP)) {
        case SIGNALS_NOTHING:
            if (service->must_reopen != NULL && service->must_reopen(service->context)) {
                return true;
            }
            break;
        case SIGNALS_RELOAD:
            settings_reload(service);
            break;
        case SIGNALS_REOPEN:
            return true;
        case SIGNALS_STOP:
            service_notify("STOPPING=1\nEXTEND_TIMEOUT_USEC=%llu",
                           (unsigned long long)(service->config->drain_timeout + STOP_MS_MORE) *
                               1000);
            return false;
        }
    }
}

void service_fail(const char *part, const char *reason)
{
    /* Log only the first failure. Later ones are its consequences. */
    static atomic_flag failed = ATOMIC_FLAG_INIT;
    if (!atomic_flag_test_and_set(&failed)) {
        log_error("failed", LOG_TEXT("part", part), LOG_TEXT("reason", reason));
        log_flush();
        _exit(EXIT_FAILURE);
    }
    for (;;) {
        pause();
    }
}
