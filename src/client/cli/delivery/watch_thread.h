/* A "lookout" is a thread of `tierkv sync`, `render` or `exec` that waits for the next change below
 * a prefix, or of one key. It does so with long polls: /watch requests, which also report the
 * status of this process (the "host") to the node.
 *
 * The thread is idle until lookout_arm() is called. It then polls until there is a change or a
 * failure, wakes the main thread, and is idle again. It passes on no events: the main thread reads
 * all keys again. So a compacted history or a restored backup is handled like any other change, and
 * no events queue up behind a slow --check command. While a change is being applied, the thread
 * tells the node that the host is busy.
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
