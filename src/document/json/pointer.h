/* Evaluates a JSON Pointer (RFC 6901) on the text of a document. The time is linear in the sizes of
 * document and pointer. No I/O; any thread. */
#ifndef TIERKV_DOCUMENT_JSON_POINTER_H
#define TIERKV_DOCUMENT_JSON_POINTER_H

#include "document/json/body_value.h"

bool json_pointer_is_valid(struct body_range pointer);
/* Finds the bytes that a valid pointer names. Errors: 404 no_such_pointer, 409 not_json, 503
 * out_of_memory. */
bool json_pointer_find(struct body_range document, struct body_range pointer,
                       struct body_range *ret_part, struct body_error *ret_error);

#endif
