/* Opens the access trace by the settings, and says in the log what is traced. Main thread. */
#ifndef TIERKV_NODE_TRACING_H
#define TIERKV_NODE_TRACING_H

#include "node/datadir.h"
#include "runtime/settings/config.h"

struct access_trace;
struct tiers;

/* 0, or -1 with one sentence. Without the setting, *ret_trace stays as it is. */
int tracing_open(const struct config *config, const struct datadir *datadir,
                 struct access_trace **ret_trace, char *error_text, size_t error_text_size);

/* Tells the trace the present shape of the store. `trace` may be NULL. */
void tracing_describe(struct access_trace *trace, struct tiers *tiers);

#endif
