/* Says why and where a text is not JSON. Runs only after parsing has failed. No I/O. */
#ifndef TIERKV_DOCUMENT_JSON_BODY_FAULT_H
#define TIERKV_DOCUMENT_JSON_BODY_FAULT_H

#include "document/json/body_object.h"

/* The reasons why parsing can fail. */
enum body_fault {
    BODY_FAULT_NAME,      /* A name is missing */
    BODY_FAULT_COLON,     /* The colon after a name is missing */
    BODY_FAULT_VALUE,     /* A value is missing */
    BODY_FAULT_NUMBER,    /* A value begins like a number, but is not a valid number */
    BODY_FAULT_SEPARATOR, /* A value is not followed by a comma or a closing bracket */
    BODY_FAULT_CONTROL,   /* A string has a control character, or is never closed */
    BODY_FAULT_ESCAPE,    /* A backslash that begins no known escape */
    BODY_FAULT_SURROGATE, /* A \uXXXX escape is an unpaired UTF-16 surrogate */
    BODY_FAULT_DEPTH,     /* Too many nested levels */
    BODY_FAULT_DUPLICATE, /* A name occurs twice in the object */
    BODY_FAULT_REST,      /* Something follows the object */
    /* The object has too many members. body_object.c itself writes the messages for this error and
     * for BODY_FAULT_MEMORY. */
    BODY_FAULT_MANY,
    BODY_FAULT_MEMORY,
};

#define BODY_FAULT_MESSAGE_BYTES 128

/* Writes the parser's message, and the character at the error. The `n` bytes of `rest` are the text
 * from the error on. */
void body_fault_describe(const char *rest, size_t n, enum body_fault fault,
                         char message[static BODY_FAULT_MESSAGE_BYTES]);

/* Fills in *ret_error for a syntax error at byte offset `at`; `at` == `n` means the end of the
 * body. Always returns false. */
bool body_fault_tell(const char *body, size_t n, size_t at, enum body_fault fault,
                     struct body_error *ret_error);

/* Fills in *ret_error for a body that is not UTF-8, or has no brace at `first`, the offset after
 * any white space. Always returns false. */
bool body_fault_tell_start(const char *body, size_t n, size_t first, struct body_error *ret_error);

/* If the message ends with "send a JSON object", appends an example of the object that the endpoint
 * accepts. */
void body_fault_add_example(struct body_error *error, const char *example);

#endif
