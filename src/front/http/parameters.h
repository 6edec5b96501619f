/* Parses the query of a request into a struct, driven by a list of the parameters that an endpoint
 * takes. An unknown parameter is an error, because it might be a condition that the client relies
 * on. Does no I/O. Any thread may call these functions. */
#ifndef TIERKV_FRONT_HTTP_PARAMETERS_H
#define TIERKV_FRONT_HTTP_PARAMETERS_H

#include "front/http/uri.h"

enum parameter_kind {
    PARAMETER_FLAG,     /* Stored as bool. The name alone means true */
    PARAMETER_LEVEL,    /* The consistency level of a read, stored as enum uri_level */
    PARAMETER_NUMBER,   /* Stored as uint64_t, from `min` to `max` */
    PARAMETER_DURATION, /* Stored as uint64_t milliseconds, from `min` to `max` */
    PARAMETER_TEXT,     /* Stored as struct parameter_text: `min` to `max` arbitrary bytes */
    PARAMETER_TEXTS,    /* A text that may be repeated, stored as struct parameter_texts */
};

#define PARAMETERS_STRUCT_BYTES 512 /* Size limit of the struct that is filled */

/* The caller provides the array. A parameter with more than `n_max` values is refused. */
struct parameter_texts {
    struct parameter_text *list;
    size_t n, n_max;
};

struct parameter {
    const char *name;
    enum parameter_kind kind;
    size_t at; /* Offset of the field that receives the value */
    uint64_t min, max;
    /* Describes the valid values in an error message. If NULL, a default text for `kind` is used.
     */
    const char *allowed;
};

struct parameter_list {
    const char *known; /* All names as one string, for error messages */
    const struct parameter *list;
    size_t n; /* Number of parameters, at most 64 */
};

/* Parses a boolean: true, 1, yes, on, or false, 0, no, off. An empty string means true. Returns
 * false for any other value. */
bool parameter_flag_read(const char *value, bool *ret_set);

/* Parses a query (the text after the question mark) into `ret_struct`. The caller fills that struct
 * with defaults, and the fields of absent parameters keep them. Bit i of *ret_given is set if the
 * list's i-th parameter was given. `ret_given` may be NULL.
 *
 * Returns false for a parameter that is not in the list, that has an invalid value, or that is
 * repeated with another value. The outputs are then unchanged, and `error_text` has a message,
 * which may quote the client's input.
 */
bool parameters_parse(const struct parameter_list *list, const char *text, size_t n,
                      void *ret_struct, size_t struct_bytes, uint64_t *ret_given,
                      char error_text[URI_ERROR_BYTES]);
/* Like parameters_parse(), for a list with parameters of the kind PARAMETER_TEXT or
 * PARAMETER_TEXTS, at most one of the latter. Their decoded values are stored in `buffer`, a buffer
 * of `n` bytes. */
bool parameters_parse_texts(const struct parameter_list *list, const char *text, size_t n,
                            char *buffer, void *ret_struct, size_t struct_bytes,
                            uint64_t *ret_given, char error_text[URI_ERROR_BYTES]);
/* Like parameters_parse(), for an empty list. `known` is as in struct parameter_list. */
bool parameters_parse_none(const char *known, const char *text, size_t n,
                           char error_text[URI_ERROR_BYTES]);

/* For queries that are not parsed by a list: checks that all escapes are well formed, and that no
 * parameter is repeated with another value, compared as raw text. Otherwise returns false with a
 * message in `error_text`. `repeatable` is NULL, or has the names that may have several values, and
 * ends with NULL. */
bool parameters_agree(const char *text, size_t n, const char *const *repeatable,
                      char error_text[URI_ERROR_BYTES]);

#endif
