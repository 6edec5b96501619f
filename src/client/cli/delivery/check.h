/* The --check of `tierkv sync`, `render` and `exec`, which tests a new output before the switch. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_CHECK_H
#define TIERKV_CLIENT_CLI_DELIVERY_CHECK_H

#include "client/cli/delivery/delivery.h"
#include "client/cli/delivery/hook.h"

/* Runs --check on the prepared candidate, and returns as hook_call() does. A check that has not
 * opened the candidate gives CLI_NO, whatever its exit code. */
int check_run(struct delivery_output *output, struct hook_failure *ret_failure);

#endif
