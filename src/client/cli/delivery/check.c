/* Runs --check on the candidate of an output, and lets the output review what the check has seen. */
#include "client/cli/delivery/check.h"

#include "client/cli/options.h"

#include <stdlib.h>

static int check_call(const struct delivery_output *output, struct hook_failure *ret_failure)
{
    /* --check gets an absolute path, because some programs, such as nginx, do not resolve a
     * relative path from the working directory. */
    char path[PATH_MAX];
    const bool has_path = output->path != NULL && realpath(output->candidate, path) != NULL;
    const struct supervisor_hook check = {.option = "--check",
                                          .command = cli_delivery_options.check_command,
                                          .candidate = has_path ? path : output->candidate,
                                          .variables = output->variables,
                                          .timeout_ms = output->command_timeout_ms,
                                          .limit = "--command-timeout"};
    return hook_call(&check, ret_failure);
}

int check_run(struct delivery_output *output, struct hook_failure *ret_failure)
{
    int verdict;
    enum delivery_review review;
    do {
        verdict = check_call(output, ret_failure);
        review = DELIVERY_REVIEW_STANDS;
        if (verdict != CLI_FAILED && output->review_check != NULL) {
            review = output->review_check(output, verdict == CLI_OK);
        }
    } while (review == DELIVERY_REVIEW_AGAIN);
    if (review == DELIVERY_REVIEW_STANDS) {
        return verdict;
    }
    *ret_failure = (struct hook_failure){
        .message = "--check has not opened $TIERKV_CANDIDATE",
        .detail =
            "it must test the new state, not the present one. Pass \"$TIERKV_CANDIDATE\" to it"};
    hook_failure_print(ret_failure);
    return CLI_NO;
}
