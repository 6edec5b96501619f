/* Builds the error messages for a text that is not valid JSON. See body_fault.h. */
#include "document/json/body_fault.h"

#include "base/plain_text.h"

#include <stdio.h>
#include <string.h>

#define SEND_OBJECT "send a JSON object"

static const char *const messages[] = {
    [BODY_FAULT_NAME] = "expected a name in double quotes",
    [BODY_FAULT_COLON] = "expected a colon after the name",
    [BODY_FAULT_VALUE] = "expected a value, such as 1.5, true or a string in double quotes",
    [BODY_FAULT_NUMBER] = "invalid number",
    [BODY_FAULT_SEPARATOR] = "expected a comma, or the closing brace or bracket",
    [BODY_FAULT_CONTROL] = "a control character in a string needs an escape",
    [BODY_FAULT_ESCAPE] = "invalid escape",
    [BODY_FAULT_SURROGATE] = "a \\u escape lacks the other half of its surrogate pair",
    [BODY_FAULT_DEPTH] = "too many nested objects and arrays",
    [BODY_FAULT_DUPLICATE] = "duplicate name",
    [BODY_FAULT_REST] = "expected the end of the text",
};

void body_fault_describe(const char *rest, size_t n, enum body_fault fault,
                         char message[static BODY_FAULT_MESSAGE_BYTES])
{
    snprintf(message, BODY_FAULT_MESSAGE_BYTES, "%s",
             n == 0 ? "the text ends too early" : messages[fault]);
    plain_text_character_append(message, BODY_FAULT_MESSAGE_BYTES, rest, n);
}

static bool refuse_at(struct plain_text_place place, const char *message,
                      struct body_error *ret_error)
{
    return body_refuse(ret_error, 400, "invalid_body",
                       "the body is not valid JSON at line %zu, column %zu: %s", place.line,
                       place.column, message);
}

/* Returns whether the body is plain text (base/plain_text.h). If not, fills in *ret_error. */
static bool text_check(const char *body, size_t n, struct body_error *ret_error)
{
    struct plain_text_place place;

    return plain_text_check(body, n, &place) || refuse_at(place, PLAIN_TEXT_NOT_UTF8, ret_error);
}

bool body_fault_tell(const char *body, size_t n, size_t at, enum body_fault fault,
                     struct body_error *ret_error)
{
    char message[BODY_FAULT_MESSAGE_BYTES];

    if (!text_check(body, n, ret_error)) {
        return false;
    }
    body_fault_describe(body + at, n - at, fault, message);
    return refuse_at(plain_text_place(body, n, at), message, ret_error);
}

bool body_fault_tell_start(const char *body, size_t n, size_t first, struct body_error *ret_error)
{
    if (!text_check(body, n, ret_error)) {
        return false;
    }
    if (first == n) {
        return body_refuse(ret_error, 400, "invalid_body", "the body is empty; " SEND_OBJECT);
    }
    const struct plain_text_place place = plain_text_place(body, n, first);
    char expected[BODY_FAULT_MESSAGE_BYTES] = "expected a brace";
    plain_text_character_append(expected, sizeof(expected), body + first, n - first);
    return body_refuse(ret_error, 400, "invalid_body",
                       "the body is not a JSON object at line %zu, column %zu: %s; " SEND_OBJECT,
                       place.line, place.column, expected);
}

void body_fault_add_example(struct body_error *error, const char *example)
{
    size_t n = strlen(error->message), n_wish = strlen(SEND_OBJECT);

    if (n >= n_wish && memcmp(error->message + n - n_wish, SEND_OBJECT, n_wish) == 0) {
        snprintf(error->message + n, sizeof(error->message) - n, " such as %s", example);
    }
}
