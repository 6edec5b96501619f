/* Explains why a body is not a JSON object, and how to mend it. Runs only after reading has failed.
 * No I/O. */
#ifndef TIERKV_BASE_JSON_BODY_FAULT_H
#define TIERKV_BASE_JSON_BODY_FAULT_H

#include "base/json/body_object.h"

/* The kind of fault. */
enum body_fault {
    BODY_FAULT_NAME,      /* A name is missing */
    BODY_FAULT_COLON,     /* The colon after a name is missing */
    BODY_FAULT_VALUE,     /* A value is missing */
    BODY_FAULT_NUMBER,    /* A value begins like a number, but is none */
    BODY_FAULT_SEPARATOR, /* Neither a comma nor the end follows a value */
    BODY_FAULT_CONTROL,   /* A control character in a text, or the end of the body */
    BODY_FAULT_ESCAPE,    /* A backslash that begins no known escape */
    BODY_FAULT_SURROGATE, /* Half of a character that takes two \uXXXX */
    BODY_FAULT_DEPTH,     /* Too many nested levels */
    BODY_FAULT_DUPLICATE, /* A name stands twice in the object */
    BODY_FAULT_REST,      /* Something follows the object */
    BODY_FAULT_MANY,      /* Too many members; explained by the reader, as the next one */
    BODY_FAULT_MEMORY,
};

/* The place of a byte. Both count from 1; columns are characters. */
struct body_place {
    size_t line, column;
};

struct body_place body_fault_place(const char *body, size_t n, size_t at);
/* A static sentence on a fault at byte `at`, which is less than `n`. */
const char *body_fault_cause(const char *body, size_t n, size_t at, enum body_fault fault);
/* "UTF-16", "UTF-32" or NULL. */
const char *body_fault_wide_encoding(const char *body, size_t n);

/* Explains a fault at byte `at`; `at` == `n` means the end of the body. Returns false. */
bool body_fault_tell(const char *body, size_t n, size_t at, enum body_fault fault,
                     struct body_error *ret_error);

/* Explains a body that is not UTF-8, or does not begin with a brace. Returns false. */
bool body_fault_tell_form(const char *body, size_t n, struct body_error *ret_error);

/* Appends what the endpoint takes to a message that asks for an object. */
void body_fault_add_example(struct body_error *error, const char *example);

#endif
