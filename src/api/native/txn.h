/* The endpoint POST /txn: several reads and changes at once, if conditions hold. */
#ifndef TIERKV_API_NATIVE_TXN_H
#define TIERKV_API_NATIVE_TXN_H

#include "front/http/write.h"

/* Bits of write_query.given: the parameter max_stale, and all parameters that only a read takes. */
#define TXN_GIVEN_MAX_STALE 1
#define TXN_GIVEN_READ      7

void txn_endpoint(const struct write_request *write);
/* Serves POST /key?rows: stores all keys of the body, which has the format of a response to GET
 * /key?prefix=. The caller must first call native_json_is_taken(), which checks the body's
 * encoding, type and size, and that this node can take the write. */
void txn_rows_endpoint(const struct write_request *write);

#endif
