/* Parses the JSON object in a request's body, strictly by RFC 8259. No I/O; any thread.
 *
 * Strings are decoded. Every other value stays as the client wrote it, so that 1.10, 1e3 and long
 * integers come back unchanged. Only white space between the parts of an object or array is
 * removed. A byte-order mark before the object is skipped.
 *
 * We do not use jansson here: this parser is 10 to 13 times as fast on values of 256 B and 4 KiB,
 * and jansson does not keep numbers as they were written.
 */
#ifndef TIERKV_DOCUMENT_JSON_BODY_OBJECT_H
#define TIERKV_DOCUMENT_JSON_BODY_OBJECT_H

#include <stddef.h>

/* Why a body was refused: an HTTP status, a stable error code for programs, and a message for
 * people. */
struct body_error {
    int status;
    const char *code;
    char message[256];
    char place[32]; /* Which list element of the request was refused, such as "then[2]", or "" */
};

/* Fills in the error. Returns false. */
bool body_refuse(struct body_error *error, int status, const char *code, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

enum body_kind { BODY_TEXT, BODY_NUMBER, BODY_BOOLEAN, BODY_NULL, BODY_NESTED };

struct body_member {
    enum body_kind kind;
    const char *name; /* Name and value are UTF-8, may contain NULs, and are not NUL-terminated */
    size_t name_len;
    const char *value;
    size_t value_len;
    size_t name_at; /* Position of the name in the body */
};

struct body_object {
    struct body_member *members; /* In the order in which the body has them; names are unique */
    size_t n;
    char *text; /* Holds the names and values */
};

/* Parses an object of at most `members_max` members. After success, the caller must call
 * body_object_free(). Duplicate names are rejected only at the top level, because nested values are
 * the client's own data. */
bool body_object_read(const char *bytes, size_t n, size_t members_max,
                      struct body_object *ret_object, struct body_error *ret_error);
void body_object_free(struct body_object *object);
/* Returns the member with this name, or NULL. */
const struct body_member *body_object_find(const struct body_object *object, const char *name);

#endif
