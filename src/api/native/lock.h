/* /lock: a key that one client at a time holds. docs/reference/api.md describes it. */
#ifndef TIERKV_API_NATIVE_LOCK_H
#define TIERKV_API_NATIVE_LOCK_H

#include "front/http/write.h"

void lock_endpoint(const struct write_request *write);
void unlock_endpoint(const struct write_request *write);

#endif
