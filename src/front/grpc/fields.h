/* Values of gRPC's header fields. No I/O. */
#ifndef TIERKV_FRONT_GRPC_FIELDS_H
#define TIERKV_FRONT_GRPC_FIELDS_H

#include "base/text.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* "application/grpc", alone or with +FORMAT or parameters. */
bool fields_type_is_grpc(const char *value, size_t length);
/* The value of grpc-timeout in milliseconds, rounded up. false: malformed */
bool fields_timeout(const char *value, size_t length, uint64_t *ret_ms);
/* Adds a text as grpc-message has it: percent-encoded. */
void fields_message_add(struct text *out, const char *message);

#endif
