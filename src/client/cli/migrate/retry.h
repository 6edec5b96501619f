/* Retries requests to an unavailable server with exponential backoff, until it responds, a time
 * limit passes, or the user stops the import with a signal. */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_RETRY_H
#define TIERKV_CLIENT_CLI_MIGRATE_RETRY_H

#include <stddef.h>
#include <stdint.h>

struct retry {
    const char *who;  /* The server's name in messages */
    uint64_t most_ms; /* The longest outage to wait for; 0 means no limit */
    /* The server has responded at least once. Until then, the limit is one second instead of
     * `most_ms`. */
    bool met;
    size_t n_endpoints; /* Each endpoint is tried at least once, even beyond the time limit */
    uint64_t began_ms;  /* The start of the current outage; 0 if there is none */
    size_t n_failures;
    uint64_t pause_ms;
    bool told;
};

/* Returns the initial retry state. `endpoints` is a comma-separated list. */
struct retry retry_make(const char *who, const char *endpoints, uint64_t most_ms);
/* Sets the longest outage to wait for. If an outage is in progress, its duration restarts at the
 * next retry_wait(). */
void retry_limit(struct retry *retry, uint64_t most_ms);
/* Sleeps before the next attempt, and returns true. Returns false if the caller should give up. A
 * long outage is reported once, with the reason `why`. */
bool retry_wait(struct retry *retry, const char *why);
/* Ends the current outage. Call it whenever the server has responded. */
void retry_reset(struct retry *retry);

/* Whether a request that failed with this TIERKV_ code may succeed later. */
bool retry_helps(int status);

/* Installs handlers for SIGINT and SIGTERM, which make migrate_is_ended() true, so that the import
 * stops after its current step. A repetition of the signal terminates the process at once. */
void migrate_end_on_signals(void);
bool migrate_is_ended(void);
/* Makes migrate_is_ended() false again, so that the import's final steps can run. Any further signal
 * terminates the process. */
void migrate_resume(void);
/* If a signal has stopped the import, raises it again to terminate the process. */
void migrate_signal_raise(void);
/* Sleeps for `ms` milliseconds. Returns early if a signal stops the import. */
void migrate_pause(uint64_t ms);

#endif
