/* The endpoint POST /txn: several changes at once, if conditions hold. */
#ifndef TIERKV_API_NATIVE_TXN_H
#define TIERKV_API_NATIVE_TXN_H

#include "front/http/write.h"

void txn_endpoint(const struct write_request *write);
/* Sets the keys of a list, as GET /key?prefix= answers it. The caller has checked the request. */
void txn_rows_endpoint(const struct write_request *write);

#endif
