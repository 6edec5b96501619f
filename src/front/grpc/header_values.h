/* Parses and encodes the values of gRPC's headers. Does no I/O. */
#ifndef TIERKV_FRONT_GRPC_HEADER_VALUES_H
#define TIERKV_FRONT_GRPC_HEADER_VALUES_H

#include "base/text.h"

#include <stddef.h>
#include <stdint.h>

/* Whether a content-type is "application/grpc", alone or followed by +FORMAT or by parameters. */
bool header_values_type_is_grpc(const char *value, size_t length);
/* Parses the value of grpc-timeout into milliseconds, rounded up. Returns false if it is malformed.
 */
bool header_values_timeout(const char *value, size_t length, uint64_t *ret_ms);
/* Appends `message` to `out`, percent-encoded as the header grpc-message requires. */
void header_values_message_add(struct text *out, const char *message);

#endif
