/* The process as a service: its messages to systemd (or another manager with the same protocol),
 * its reactions to signals, and its end.
 *
 * Without a service manager (no NOTIFY_SOCKET in the environment) it sends no messages.
 */
#ifndef TIERKV_RUNTIME_SERVICE_H
#define TIERKV_RUNTIME_SERVICE_H

#include "runtime/settings/config_reload.h"

/* Sends one or more lines to the manager, such as "READY=1"; sd_notify(3) lists them. A failure is
 * logged as a warning. Main thread. */
__attribute__((format(printf, 1, 2))) void service_notify(const char *format, ...);

/* Whether standard error goes to systemd's journal. Each log line may then begin with its syslog
 * priority. */
bool service_logs_to_journal(void);

/* Configures the log by the settings. */
void service_log_open(const struct config *config);

struct service {
    struct config *config;
    int argc; /* The command line, to read the settings again */
    char **argv;
    bool (*is_ready)(void *context); /* Whether the node can serve */
    /* Whether the node must restart. Polled ten times a second. May be NULL. */
    bool (*must_reopen)(void *context);
    config_apply *apply; /* Applies the new settings at each reload */
    void *context;
};

/* Runs the service: tells the manager when the process is ready, and reads the configuration again
 * after SIGHUP. Returns false if the process has to stop, and true if it has to start the node
 * again after signals_reopen() or must_reopen. Main thread. */
bool service_run(const struct service *service);

/* Ends the process at once, with a log line that names the failed part and the reason. Any
 * thread. */
[[noreturn]] void service_fail(const char *part, const char *reason);

#endif
