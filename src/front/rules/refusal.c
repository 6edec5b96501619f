/* Formats the error message for a write that violates a rule: a format, schema or quota that is
 * configured for a key prefix. */
#include "front/rules/refusal.h"

#include "base/utf8.h"

#include <stdio.h>
#include <string.h>

#define SHOWN_BYTES 256

/* Copies bytes into a printable string, and returns that string. Control characters and invalid
 * UTF-8 become \xNN. Long input is truncated with "...". */
static const char *show(const void *bytes, size_t n, char ret_text[static SHOWN_BYTES])
{
    size_t used = 0, at = 0;

    while (at < n && used + sizeof("\\xNN...") <= SHOWN_BYTES) {
        unsigned char next[5] = {0};
        memcpy(next, (const char *)bytes + at, n - at < 4 ? n - at : 4);
        const size_t length = utf8_is_control(next) ? 0 : utf8_length(next);
        if (length == 0) {
            used += (size_t)snprintf(ret_text + used, SHOWN_BYTES - used, "\\x%02x", next[0]);
            at++;
        } else {
            memcpy(ret_text + used, next, length);
            used += length;
            at += length;
        }
    }
    snprintf(ret_text + used, SHOWN_BYTES - used, "%s", at < n ? "..." : "");
    return ret_text;
}

void refusal_describe(const struct rule_refusal *refusal, char ret_text[static REFUSAL_TEXT_BYTES])
{
    const struct document_fault *fault = &refusal->fault;
    char key[SHOWN_BYTES], rule[SHOWN_BYTES], more[SHOWN_BYTES], place[SHOWN_BYTES + 8] = "";

    if (refusal_is_of_request(refusal)) {
        snprintf(ret_text, REFUSAL_TEXT_BYTES, "%s", fault->message);
        return;
    }
    if (fault->has_pointer) {
        const char *pointer = "the top level";
        if (fault->pointer[0] != '\0') {
            pointer = show(fault->pointer, strlen(fault->pointer), more);
        }
        snprintf(place, sizeof(place), " at %s", pointer);
    } else if (fault->line != 0 && fault->column != 0) {
        snprintf(place, sizeof(place), " at line %zu, column %zu", fault->line, fault->column);
    } else if (fault->line != 0) {
        snprintf(place, sizeof(place), " at line %zu", fault->line);
    }
    snprintf(ret_text, REFUSAL_TEXT_BYTES, "key \"%s\" %s rule \"%s\"%s: %s",
             show(refusal->key, refusal->key_len, key),
             refusal->cause == RULE_BREAKS_FORMAT ? "breaks" : "exceeds the quota of",
             show(refusal->rule, strlen(refusal->rule), rule), place,
             show(fault->message, strlen(fault->message), more));
}
