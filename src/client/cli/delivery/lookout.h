/* A thread that waits for the next change below a prefix, or of one key.
 *
 * It rests until it is armed, polls until there is a change or a failure, calls supervisor_wake(), and rests
 * again. It carries no events: the main thread reads the keys anew. So a compacted history or a restore is just
 * another change, and a slow check builds up no queue. While a change is being applied, it tells the node that the host
 * is busy. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_LOOKOUT_H
#define TIERKV_CLIENT_CLI_DELIVERY_LOOKOUT_H

#include "client/cli/delivery/standing.h"

struct lookout;

/* Borrows the prefix, and the standing, which each poll reports. NULL: out of memory. */
struct lookout *lookout_open(const struct cli *cli, const char *prefix, bool is_key,
                             struct standing *standing);
/* `lookout` may be NULL. With `cli`, it first tells its node the standing, and returns as lookout_tell() does. */
bool lookout_close(struct lookout *lookout, const struct cli *cli);
/* Lets a resting lookout wait for changes after this revision. */
void lookout_arm(struct lookout *lookout, uint64_t revision);
bool lookout_rests(const struct lookout *lookout);
/* The revision of the last change that it has seen; 0: none. */
uint64_t lookout_change(const struct lookout *lookout);
/* When a node last answered it, by CLOCK_MONOTONIC; 0: never. */
uint64_t lookout_answered_ms(const struct lookout *lookout);
/* Reports the failure that has made it rest, once, and returns the exit code. CLI_OK: there is none. */
int lookout_report(struct lookout *lookout);

/* Reports the standing by a poll that does not wait. Blocks for a second at most. False: no node has taken it. */
bool lookout_tell(const struct cli *cli, const char *endpoints, const char *prefix, bool is_key,
                  struct standing *standing);

#endif
