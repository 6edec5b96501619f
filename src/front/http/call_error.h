/* Answers the failures of a call (kv/step.h) that mean the same at every endpoint. */
#ifndef TIERKV_FRONT_HTTP_CALL_ERROR_H
#define TIERKV_FRONT_HTTP_CALL_ERROR_H

#include "front/loop/runner.h"

/* Not for KV_TIERS. `is_write`: the answer tells the outcome. The runner may be gone afterwards. */
void respond_call_error(struct runner *runner, bool is_write);

#endif
