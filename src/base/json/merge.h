/* JSON Merge Patch (RFC 7396) as a splice: all bytes that the patch does not name stay as they are. Added members
 * are laid out like their neighbours. Their numbers, strings and arrays are as the patch has them.
 *
 * The time is linear in document, patch and result. No I/O; any thread. */
#ifndef TIERKV_BASE_JSON_MERGE_H
#define TIERKV_BASE_JSON_MERGE_H

#include "base/json/body_value.h"
#include "base/text.h"

#define JSON_MERGE_MEMBERS_MAX 65536 /* Of a patch, outside its arrays */

/* Errors: 400 invalid_body, 503 out_of_memory. */
bool json_merge_check(struct body_range patch, struct body_error *ret_error);
/* The caller frees ret_result->bytes. Errors also: 409 not_json, 413 value_too_large. */
bool json_merge(struct body_range document, struct body_range patch, size_t bytes_max,
                struct text *ret_result, struct body_error *ret_error);

#endif
