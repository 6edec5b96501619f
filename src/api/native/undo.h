/* Serves POST /undo, which reverts chosen changes, or rolls keys back to a revision. Runs on the
 * event loop's thread. */
#ifndef TIERKV_API_NATIVE_UNDO_H
#define TIERKV_API_NATIVE_UNDO_H

#include "front/http/write.h"

void undo_endpoint(const struct write_request *write);

#endif
