/* A sender sends one step of a long import, or its dry run, on a thread and a connection of its
 * own. It waits for a busy cluster, and reports no failure. */
#ifndef TIERKV_CLIENT_CLI_FILES_SENDER_H
#define TIERKV_CLIENT_CLI_FILES_SENDER_H

#include "base/text.h"
#include "base/thread.h"
#include "client/cli/changes/change_set.h"

/* Initialise it with zeros. */
struct sender {
    struct change_set step;
    /* The result: 0 or a TIERKV_ code, which `client` explains. */
    int status;
    uint64_t revision;
    struct tierkv_client *client;

    struct thread thread;
    unsigned options;
    struct text body;
};

/* Begins to send sender->step. Returns false if a thread or a client is not to be had. */
bool sender_start(struct sender *sender, bool is_dry);
/* Waits until the result is known. */
void sender_finish(struct sender *sender);
/* Closes the connection of a finished sender. The step is the caller's. */
void sender_close(struct sender *sender);

#endif
