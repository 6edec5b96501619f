/* POST /import migrates data from another store. Each request is one step, such as starting the
 * import, storing a batch of keys, or ending it. state/machine/import.h describes the steps. Runs
 * on the loop's thread. */
#ifndef TIERKV_API_NATIVE_IMPORT_H
#define TIERKV_API_NATIVE_IMPORT_H

#include "front/http/write.h"

void import_endpoint(const struct write_request *write);

#endif
