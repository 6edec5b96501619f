/* DELETE /history/K and /history?prefix=P: erases the earlier versions of a key or of a prefix on
 * all members. Any node takes the request. Runs on the loop's thread. */
#ifndef TIERKV_API_NATIVE_ERASE_H
#define TIERKV_API_NATIVE_ERASE_H

#include "front/http/write.h"

void erase_key_endpoint(const struct write_request *write);
void erase_prefix_endpoint(const struct write_request *write);

#endif
