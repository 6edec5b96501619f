/* Reads the JSON object in a request's body, strictly by RFC 8259. No I/O; any thread.
 *
 * Texts are decoded. Every other value stays as the client wrote it, so that 1.10, 1e3 and long
 * integers come back unchanged. Only white space between the parts of an object or array is left
 * out. A byte-order mark before the object is skipped.
 *
 * Why not jansson: on values of 256 B and 4 KiB this reads 10 to 13 times as fast, and jansson does not
 * keep numbers as they were written.
 */
#ifndef TIERKV_BASE_JSON_BODY_OBJECT_H
#define TIERKV_BASE_JSON_BODY_OBJECT_H

#include <stdbool.h>
#include <stddef.h>

/* Why a body was refused: HTTP status, stable code, and a sentence. */
struct body_error {
    int status;
    const char *code;
    char message[256];
    char place[32]; /* The refused item of a list, such as then[2]; may be empty */
};

/* Fills in the error. Returns false. */
bool body_refuse(struct body_error *error, int status, const char *code, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

enum body_kind { BODY_TEXT, BODY_NUMBER, BODY_BOOLEAN, BODY_NULL, BODY_NESTED };

struct body_member {
    enum body_kind kind;
    const char *name; /* UTF-8, like the value. Both may contain NULs, and do not end with one */
    size_t name_len;
    const char *value;
    size_t value_len;
    size_t name_at; /* Position of the name in the body */
};

struct body_object {
    struct body_member *members; /* In the order of the body; each name once */
    size_t n;
    char *text; /* Holds the names and values */
};

/* Reads an object of at most `members_max` members. Call body_object_free() on it. Within nested
 * values names may repeat: the client alone decides about those. */
bool body_object_read(const char *bytes, size_t n, size_t members_max,
                      struct body_object *ret_object, struct body_error *ret_error);
void body_object_free(struct body_object *object);
/* Returns NULL if there is no such member. */
const struct body_member *body_object_find(const struct body_object *object, const char *name);

#endif
