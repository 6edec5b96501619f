/* One connection to a NATS server, for requests to JetStream. It is used like h2_client.h, and takes
 * the same requests: `path` is the subject, and `body` the message. An answer gets status 200, or
 * 500 if JetStream reports an error. */
#ifndef TIERKV_BENCH_COMPARE_NATS_CLIENT_H
#define TIERKV_BENCH_COMPARE_NATS_CLIENT_H

#include "tierbench/replay/h2_client.h"

struct nats_client;

/* Connects; blocks for at most `timeout_ms`. Returns 0 or a negative errno. */
int nats_client_open(const char *address, unsigned timeout_ms, struct nats_client **ret_client);

/* Ends all unfinished requests with status 0. `client` may be NULL. */
void nats_client_close(struct nats_client *client);

/* Starts a request. Returns false if there is no room for it; `done` will then not run. */
bool nats_client_submit(struct nats_client *client, struct h2_request *request);

int nats_client_fd(const struct nats_client *client);
short nats_client_events(const struct nats_client *client);

/* Receives and sends without waiting, and runs `done` for completed requests. Returns false if the
 * connection is broken, or has had no answer for 10 s: NATS may drop a message without a word. */
bool nats_client_work(struct nats_client *client);

#endif
