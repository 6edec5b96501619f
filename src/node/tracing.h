/* Sets up the access trace, a file that records the reads, writes and deletes of keys. Main thread
 * only. */
#ifndef TIERKV_NODE_TRACING_H
#define TIERKV_NODE_TRACING_H

#include "node/directory/datadir.h"
#include "runtime/settings/config.h"

struct access_trace;
struct tiers;

/* Opens the file that the setting access_trace names, and logs which keys are traced. If the
 * setting is empty, leaves *ret_trace unchanged. Returns 0, or -1 with error_text. */
int tracing_open(const struct config *config, const struct datadir *datadir,
                 struct access_trace **ret_trace, char *error_text, size_t error_text_size);

/* Passes the current number of keys and the warm tier's sizes to the trace. `trace` may be NULL. */
void tracing_describe(struct access_trace *trace, struct tiers *tiers);

#endif
