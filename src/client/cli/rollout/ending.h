/* How the last rollout of a prefix ended. Only the history knows: see "Staged rollouts" in docs/reference/config-files.md. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_ENDING_H
#define TIERKV_CLIENT_CLI_ROLLOUT_ENDING_H

#include "client/library/call.h"

struct ending {
    enum { ENDING_UNKNOWN, ENDING_PROMOTED, ENDING_ABORTED } outcome;
    uint64_t revision;
    /* Each may be empty, and may hold any character. */
    char time[32], user[256], cause[CALL_NOTE_BYTES_MAX + 1];
};

/* Reports nothing. The outcome is unknown without a history, the right to read it, or an answer. */
struct ending ending_read(struct tierkv_client *client, const char *prefix);

#endif
