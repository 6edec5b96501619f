/* A "lookout" is a thread that waits for the next change below a prefix, or of one key.
 *
 * The thread is idle until it is armed. It then polls until there is a change or a failure, calls
 * supervisor_wake(), and is idle again. It passes on no events: the main thread reads all keys
 * again. So a compacted history or a restore is just another change, and a slow check builds up no
 * queue. While a change is being applied, the thread tells the node that the host is busy.
 */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_WATCH_THREAD_H
#define TIERKV_CLIENT_CLI_DELIVERY_WATCH_THREAD_H

#include "client/cli/delivery/host_status.h"

struct lookout;

/* Starts an idle thread. Borrows `prefix`, and `standing`, the host's status that each poll
 * reports. Returns NULL if out of memory. */
struct lookout *lookout_open(const struct cli *cli, const char *prefix, bool is_key,
                             struct standing *standing);
/* Stops the thread and frees `lookout`, which may be NULL. If `cli` is not NULL, also sends the
 * host's status a last time. Returns whether a node has received that report. */
bool lookout_close(struct lookout *lookout, const struct cli *cli);
/* Makes an idle thread wait for changes after `revision`. Does nothing if it is already armed. */
void lookout_arm(struct lookout *lookout, uint64_t revision);
bool lookout_rests(const struct lookout *lookout);
/* Returns the revision of the last change that the thread has seen, or 0. */
uint64_t lookout_change(const struct lookout *lookout);
/* Returns the CLOCK_MONOTONIC time of the last successful poll, or 0. */
uint64_t lookout_answered_ms(const struct lookout *lookout);
/* Prints the failure that ended the polling, only once, and returns its exit code. Returns CLI_OK
 * if there was no failure. */
int lookout_report(struct lookout *lookout);

/* Sends the host's status at once, in a poll that does not wait for changes. Blocks for at most a
 * second. Returns false if no node has accepted the report. */
bool lookout_tell(const struct cli *cli, const char *endpoints, const char *prefix, bool is_key,
                  struct standing *standing);

#endif
