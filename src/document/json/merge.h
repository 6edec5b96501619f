/* Applies a JSON Merge Patch (RFC 7396) to the text of a document. All bytes that the patch does
 * not affect stay unchanged. Added members are indented like their neighbours. Numbers, strings and
 * arrays are copied from the patch verbatim.
 *
 * The time is linear in the sizes of document, patch and result. No I/O; any thread.
 */
#ifndef TIERKV_DOCUMENT_JSON_MERGE_H
#define TIERKV_DOCUMENT_JSON_MERGE_H

#include "base/text.h"
#include "document/json/body_value.h"

/* The most members that a patch may have. Members of objects within arrays do not count. */
#define JSON_MERGE_MEMBERS_MAX 65536

/* Validates a patch without applying it. The errors are 400 invalid_body and 503 out_of_memory. */
bool json_merge_check(struct body_range patch, struct body_error *ret_error);
/* Applies the patch to the document. After success, the caller frees ret_result->bytes. The errors
 * are those of json_merge_check(), 409 not_json, and 413 value_too_large if the result exceeds
 * `bytes_max`. */
bool json_merge(struct body_range document, struct body_range patch, size_t bytes_max,
                struct text *ret_result, struct body_error *ret_error);

#endif
