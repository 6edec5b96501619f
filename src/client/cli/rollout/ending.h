/* A rollout tests new values on some hosts first. It ends either "promoted" (the values are written
 * to the real keys) or aborted. This module tells how the last rollout of a prefix ended. A
 * finished rollout leaves no key behind, so the answer comes from the cluster's history of changes.
 * See "Staged rollouts" in docs/reference/config-files.md. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_ENDING_H
#define TIERKV_CLIENT_CLI_ROLLOUT_ENDING_H

#include "client/library/call.h"

struct ending {
    enum { ENDING_UNKNOWN, ENDING_PROMOTED, ENDING_ABORTED } outcome;
    uint64_t revision;
    /* When the rollout ended, who ended it, and why. Each string may be empty, and may hold any
     * character. */
    char time[32], user[256], cause[CALL_NOTE_BYTES_MAX + 1];
};

/* Reads how the last rollout of `prefix` ended. Prints no errors. The outcome is ENDING_UNKNOWN if
 * there is no history, the user may not read it, or the cluster does not respond. */
struct ending ending_read(struct tierkv_client *client, const char *prefix);

#endif
