/* Reads the query of a request into a struct, by a list of the parameters that an endpoint takes.
 * Ignores none: somebody may rely on the condition. No I/O; any thread. */
#ifndef TIERKV_FRONT_HTTP_PARAMETERS_H
#define TIERKV_FRONT_HTTP_PARAMETERS_H

#include "front/http/uri.h"

enum parameter_kind {
    PARAMETER_FLAG,     /* bool. The name alone means true */
    PARAMETER_LEVEL,    /* enum uri_level */
    PARAMETER_NUMBER,   /* uint64_t, from `min` to `max` */
    PARAMETER_DURATION, /* uint64_t in milliseconds, from `min` to `max` */
    PARAMETER_TEXT,     /* struct parameter_text; from `min` to `max` bytes of any kind */
};

#define PARAMETERS_STRUCT_BYTES 512 /* The largest struct */

struct parameter_text {
    size_t n;
    const char *bytes; /* In the room of parameters_parse_texts() */
};

struct parameter {
    const char *name;
    enum parameter_kind kind;
    size_t at; /* Offset of the member in the struct */
    uint64_t min, max;
    const char *allowed; /* For a message: what the value must be. NULL: what the kind says */
};

struct parameter_list {
    const char *known; /* The names, for a message */
    const struct parameter *list;
    size_t n; /* At most 64 */
};

/* Reads true or false, or another word for them. An empty text means true. */
bool parameter_flag_read(const char *value, bool *ret_set);

/* Reads the text after the question mark. Returns false for a parameter that is not in the list, or
 * a value that is not allowed; error_text then says so, and may quote the client. `ret_struct` has the
 * defaults; members of parameters that are not given stay as they are. *ret_given has bit i for the
 * i-th of the list; may be NULL. Nothing is changed on failure. */
bool parameters_parse(const struct parameter_list *list, const char *text, size_t n,
                      void *ret_struct, size_t struct_bytes, uint64_t *ret_given,
                      char error_text[URI_ERROR_BYTES]);
/* The same for a list that has texts. `room` has n bytes for them. */
bool parameters_parse_texts(const struct parameter_list *list, const char *text, size_t n,
                            char *room, void *ret_struct, size_t struct_bytes, uint64_t *ret_given,
                            char error_text[URI_ERROR_BYTES]);

/* False: the query has a parameter twice, and the texts of its values differ; error_text then says so. The parsers
 * take the last value, and find all other faults. */
bool parameters_agree(const char *text, size_t n, char error_text[URI_ERROR_BYTES]);

#endif
