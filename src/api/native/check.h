/* Serves POST /check/schemas and POST /check/quotas. They judge a set of changes as a whole, where the
 * dry run of a transaction judges each key or each transaction alone. Runs on the event loop's thread. */
#ifndef TIERKV_API_NATIVE_CHECK_H
#define TIERKV_API_NATIVE_CHECK_H

#include "front/http/write.h"

void check_schemas_endpoint(const struct write_request *write);
void check_quotas_endpoint(const struct write_request *write);

#endif
