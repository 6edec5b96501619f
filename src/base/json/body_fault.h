/* Explains why a request body is not a JSON object, and how to fix it. Runs only after parsing has
 * failed. No I/O. */
#ifndef TIERKV_BASE_JSON_BODY_FAULT_H
#define TIERKV_BASE_JSON_BODY_FAULT_H

#include "base/json/body_object.h"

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

/* The line and column of a byte, both counted from 1. Columns count characters, not bytes. */
struct body_place {
    size_t line, column;
};

struct body_place body_fault_place(const char *body, size_t n, size_t at);
/* Returns a static message that explains the error at byte offset `at`, which must be less than
 * `n`. */
const char *body_fault_cause(const char *body, size_t n, size_t at, enum body_fault fault);
/* Returns "UTF-16" or "UTF-32" if the body seems to have that encoding, and otherwise NULL. */
const char *body_fault_wide_encoding(const char *body, size_t n);

/* Fills in *ret_error for a syntax error at byte offset `at`; `at` == `n` means the end of the
 * body. Always returns false. */
bool body_fault_tell(const char *body, size_t n, size_t at, enum body_fault fault,
                     struct body_error *ret_error);

/* Fills in *ret_error for a body that is not UTF-8, or does not begin with a brace. Always returns
 * false. */
bool body_fault_tell_form(const char *body, size_t n, struct body_error *ret_error);

/* If the message ends with "send a JSON object", appends an example of the object that the endpoint
 * accepts. */
void body_fault_add_example(struct body_error *error, const char *example);

#endif
