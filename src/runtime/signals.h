/* Handles the signals that a user, a terminal or a service manager sends to the process.
 *
 * The main thread calls signals_open() before it creates any other thread. Then it waits here for
 * requests. If a signal can be caught, it never ends the process without a log line.
 */
#ifndef TIERKV_RUNTIME_SIGNALS_H
#define TIERKV_RUNTIME_SIGNALS_H

enum signals_request {
    SIGNALS_NOTHING, /* The timeout has expired */
    SIGNALS_STOP,
    SIGNALS_RELOAD, /* SIGHUP: read the configuration again */
    SIGNALS_REOPEN  /* signals_reopen() was called: restart the node within this process */
};

/* Blocks the signals that signals_wait() handles. Call this before any other thread exists, so that
 * all threads inherit the mask. */
void signals_open(void);
/* Waits for a request, for at most `timeout_ms`; a negative value means forever. Main thread. After
 * SIGNALS_STOP another SIGTERM or SIGINT ends the process at once, and all other signals have no
 * effect. */
enum signals_request signals_wait(int timeout_ms);
/* Asks the main thread to restart the node: makes signals_wait() return SIGNALS_REOPEN once. Any
 * thread may call this. */
void signals_reopen(void);

#endif
