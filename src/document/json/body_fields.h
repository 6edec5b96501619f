/* Reads the members of a request's JSON object into a struct, driven by a table of fields. An
 * unknown member is an error, because it might be a condition that the client relies on. No message
 * quotes a value, which may be a password. No I/O; any thread.
 *
 *   static const struct body_field fields[] = {
 *       {BODY_FIELD("ttl", BODY_AS_DURATION, struct grant, ttl_ms), .min = 1000},
 *       {0}};
 */
#ifndef TIERKV_DOCUMENT_JSON_BODY_FIELDS_H
#define TIERKV_DOCUMENT_JSON_BODY_FIELDS_H

#include "document/json/body_object.h"

#include <stdint.h>

#define BODY_FIELDS_MAX 64 /* The most fields in a table, and the most members in an object */

/* The types that are stored as a "slice" fill a pointer and a size_t: struct body_slice, struct
 * kv_bytes or h2o_iovec_t. A NUL follows the bytes. */
enum body_type {
    BODY_AS_OTHER,    /* Not stored. The caller ignores the member, or uses body_object_find() */
    BODY_AS_MEMBER,   /* Any value, stored as a pointer to the object's struct body_member */
    BODY_AS_FLAG,     /* true or false, stored as bool */
    BODY_AS_INTEGER,  /* A number that has only digits, stored as uint64_t */
    BODY_AS_DIGITS,   /* Such a number, or a string of digits */
    BODY_AS_DURATION, /* A string such as "30s", or seconds, stored as uint64_t milliseconds */
    BODY_AS_STRING,   /* A string without NUL, stored as char * */
    BODY_AS_TEXT,     /* Any string, stored as a slice */
    BODY_AS_BASE64,   /* A string in Base64, stored as a slice of the decoded bytes */
    BODY_AS_BYTES,    /* The member NAME as a text, or the member NAME_base64 as Base64 */
    BODY_AS_VALUE,    /* Likewise, but NAME may be any JSON except null, which gives its text */
    /* An array of strings without NUL. The slice has the first string and the number of strings.
     * Each further string begins after the NUL of the one before. */
    BODY_AS_STRINGS,
};

struct body_slice {
    const char *at;
    size_t n;
};

/* A table ends with a field that has no name. */
struct body_field {
    const char *name;
    enum body_type type;
    size_t at, size; /* Offset and size of the struct's member that receives the value */
    /* The limits of a number, a duration, a string's bytes or an array's length. A `max` of 0 means
     * no limit. */
    uint64_t min, max;
    bool is_required;
    bool is_nullable;    /* null counts as absent */
    const char *allowed; /* Follows "NAME must be" in a message. NULL: a text for the type */
    const char *code;    /* The error code for a wrong value. NULL: "invalid_body" */
};

#define BODY_FIELD(NAME, TYPE, STRUCT, MEMBER)                                                     \
    .name = (NAME), .type = (TYPE), .at = offsetof(STRUCT, MEMBER),                                \
    .size = sizeof(typeof(((STRUCT *)0)->MEMBER))

/* The state of reading one body, with all its nested objects. */
struct body_reader {
    /* The free part of a buffer that is as large as the body. It receives all strings, so they
     * outlive their objects. It suffices if no object is read twice. */
    char *buffer;
    size_t buffer_bytes;
    struct body_error *error;
    char place[32]; /* Begins each message, such as "then[2]"; or "" */
    bool skips_unknown;
    /* Consul's rules: names match in any letter case, null counts as absent, and two spellings of a
     * name may have the same value. */
    bool is_lenient;
};

/* Reads the object into `ret_struct`. The caller fills that struct with defaults, which absent
 * fields keep. Returns false with reader->error set; the struct may then be partly filled. */
bool body_fields_read(struct body_reader *reader, const struct body_field *fields,
                      const struct body_object *object, void *ret_struct);

/* Returns false with reader->error set. */
typedef bool body_element_read(struct body_reader *reader, const struct body_object *element,
                               void *context);
/* Calls `read` for each element of `list`, which must be an array of objects, or NULL. If that
 * fails, reader->error->place names the element. */
bool body_elements_read(struct body_reader *reader, const struct body_member *list,
                        body_element_read *read, void *context);

/* Whether `is_valid` accepts each string of a field of the type BODY_AS_STRINGS. */
bool body_strings_all(struct body_slice strings, bool (*is_valid)(const char *string, size_t n));

static inline bool body_member_is_true(const struct body_member *member)
{
    return member != NULL && member->kind == BODY_BOOLEAN && member->value[0] == 't';
}

static inline bool body_member_is_array(const struct body_member *member)
{
    return member->kind == BODY_NESTED && member->value[0] == '[';
}

static inline bool body_member_is_object(const struct body_member *member)
{
    return member->kind == BODY_NESTED && member->value[0] == '{';
}

/* Reports 400 invalid_body at the reader's place. Always returns false. */
bool body_reader_refuse(const struct body_reader *reader, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
