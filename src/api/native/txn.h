/* The endpoint POST /txn: several changes at once, if conditions hold. */
#ifndef TIERKV_API_NATIVE_TXN_H
#define TIERKV_API_NATIVE_TXN_H

#include "front/http/write.h"

void txn_endpoint(const struct write_request *write);
/* Serves POST /key?rows: puts all keys of the body, which is a response of GET /key?prefix=. Call
 * json_is_taken() first. */
void txn_rows_endpoint(const struct write_request *write);

#endif
