/* A piece of a request's query. */
#ifndef TIERKV_FRONT_HTTP_PARAMETER_TEXT_H
#define TIERKV_FRONT_HTTP_PARAMETER_TEXT_H

#include <stddef.h>

/* Bytes of a query, without a final NUL. After parsing they lie in the parser's `buffer`. */
struct parameter_text {
    size_t n;
    const char *bytes;
};

#endif
