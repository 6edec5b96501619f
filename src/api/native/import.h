/* POST /import: one step of a migration from another store. See state/machine/import.h. Runs on the
 * loop's thread. */
#ifndef TIERKV_API_NATIVE_IMPORT_H
#define TIERKV_API_NATIVE_IMPORT_H

#include "front/http/write.h"

void import_endpoint(const struct write_request *write);

#endif
