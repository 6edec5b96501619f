/* Makes the HTTP/1 parser of libh2o stricter; guard_http1.h says why.
 *
 * libh2o contains a copy of picohttpparser, and calls two of its functions. This file overrides
 * both. phr_decode_chunked() is a complete replacement. phr_parse_request() calls the original
 * function, and then checks the result. The only state is the decoder struct that libh2o keeps for
 * each body.
 */
#include "front/http/h2o/guard_http1.h"

#include "base/number.h"

#include <dlfcn.h>
#include <h2o/string_.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/types.h>

/* Limit for the chunk extensions and trailer lines of one body, in total. The first byte and the
 * line end of each do not count. */
#define EXTRA_BYTES_MAX 16384
#define DIGITS_MAX      16

enum { MALFORMED = -1, INCOMPLETE = -2 };

/* A parsed header line. The layout must match picohttpparser's struct of this name. */
struct phr_header {
    const char *name; /* NULL if the line continues the previous header (line folding) */
    size_t name_len;
    const char *value;
    size_t value_len;
};

/* The part of a chunked body that the decoder expects next. */
enum state {
    LENGTH, /* Reading the length of a chunk, in hexadecimal digits */
    EXTENSION,
    LENGTH_END,
    DATA,
    DATA_END_1,
    DATA_END_2,
    TRAILER_BEGIN,
    TRAILER,
    TRAILER_END,
    LAST_END,
};

/* The decoder's state, stored in the memory of picohttpparser's struct of this name. libh2o
 * initializes that memory with zeros, except for `takes_trailer`. */
struct phr_chunked_decoder {
    size_t left; /* Data bytes that remain in the current chunk */
    char takes_trailer;
    uint8_t digits, state;
    uint16_t extra;
};
static_assert(sizeof(struct phr_chunked_decoder) == 16, "the library has room for 16 bytes");

typedef int parse_request(const char *, size_t, const char **, size_t *, const char **, size_t *,
                          int *, struct phr_header *, size_t *, size_t);
ssize_t phr_decode_chunked(struct phr_chunked_decoder *decoder, char *bytes, size_t *n);
parse_request phr_parse_request;

static parse_request *library_parse;

/* ---- Checking the headers of a parsed request ---- */

static bool is_blank(char c)
{
    return c == ' ' || c == '\t';
}

/* Trims trailing blanks from the header values. Returns false if a header is folded over several
 * lines. */
static bool headers_tidy(struct phr_header *headers, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (headers[i].name == NULL) {
            return false;
        }
        while (headers[i].value_len > 0 && is_blank(headers[i].value[headers[i].value_len - 1])) {
            headers[i].value_len--;
        }
    }
    return true;
}

static bool is_named(const struct phr_header *header, const char *name, size_t n)
{
    return h2o_lcstris(header->name, header->name_len, name, n);
}

/* Whether the request has one Host header. HTTP/1.0 may have none. */
static bool has_one_host(const struct phr_header *headers, size_t n, int minor_version)
{
    size_t hosts = 0;

    for (size_t i = 0; i < n; i++) {
        hosts += is_named(&headers[i], H2O_STRLIT("host"));
    }
    return hosts == 1 || (hosts == 0 && minor_version == 0);
}

/* Makes a connection of HTTP/1.1 stay open unless the request says "close" (RFC 9112, 9.3). libh2o
 * reads only the last Connection header, and closes unless it says "keep-alive". So that header is
 * replaced by one that libh2o understands. */
static void connection_spell_out(struct phr_header *headers, size_t n)
{
    struct phr_header *last = NULL;
    bool closes = false, upgrades = false;

    for (struct phr_header *header = headers; header < headers + n; header++) {
        if (is_named(header, H2O_STRLIT("connection"))) {
            closes |=
                h2o_contains_token(header->value, header->value_len, H2O_STRLIT("close"), ',');
            upgrades |=
                h2o_contains_token(header->value, header->value_len, H2O_STRLIT("upgrade"), ',');
            last = header;
        }
    }
    if (last == NULL) {
        return;
    }
    if (closes) {
        last->value = upgrades ? "close, upgrade" : "close";
    } else {
        last->value = upgrades ? "keep-alive, upgrade" : "keep-alive";
    }
    last->value_len = strlen(last->value);
}

/* ---- Decoding a chunked body ---- */

static int after_length(const struct phr_chunked_decoder *decoder, char c)
{
    if (decoder->digits == 0) {
        return MALFORMED;
    }
    return c == '\r' ? LENGTH_END : c == ';' || is_blank(c) ? EXTENSION : MALFORMED;
}

/* Handles one byte that is not data. Returns the next state, or MALFORMED. */
static int next_state(struct phr_chunked_decoder *decoder, char c)
{
    int value = number_of_hex_digit(c);

    switch ((enum state)decoder->state) {
    case LENGTH:
        if (value < 0) {
            return after_length(decoder, c);
        }
        decoder->left = decoder->left << 4 | (size_t)value;
        return ++decoder->digits > DIGITS_MAX ? MALFORMED : LENGTH;
    case EXTENSION:
    case TRAILER:
        if (c == '\r') {
            return decoder->state == EXTENSION ? LENGTH_END : TRAILER_END;
        }
        return c == '\n' || ++decoder->extra > EXTRA_BYTES_MAX ? MALFORMED : decoder->state;
    case LENGTH_END:
        decoder->digits = 0;
        return c != '\n' ? MALFORMED : decoder->left > 0 ? DATA : TRAILER_BEGIN;
    case DATA_END_1:
        return c == '\r' ? DATA_END_2 : MALFORMED;
    case DATA_END_2:
        return c == '\n' ? LENGTH : MALFORMED;
    case TRAILER_BEGIN:
        return c == '\r' ? LAST_END : c == '\n' ? MALFORMED : TRAILER;
    case TRAILER_END:
        return c == '\n' ? TRAILER_BEGIN : MALFORMED;
    case LAST_END:
    case DATA:
        break;
    }
    return MALFORMED;
}

/* ---- Functions of libh2o that this program defines ---- */

/* libh2o calls the overrides below only if the program exports their symbols. */
#pragma GCC visibility push(default)

int phr_parse_request(const char *bytes, size_t n, const char **ret_method, size_t *ret_method_len,
                      const char **ret_path, size_t *ret_path_len, int *ret_minor_version,
                      struct phr_header *headers, size_t *n_headers, size_t n_before)
{
    int length = library_parse(bytes, n, ret_method, ret_method_len, ret_path, ret_path_len,
                               ret_minor_version, headers, n_headers, n_before);

    if (length <= 0) {
        return length;
    }
    if (*ret_method_len == 0 || *ret_path_len == 0 || !headers_tidy(headers, *n_headers) ||
        !has_one_host(headers, *n_headers, *ret_minor_version)) {
        return MALFORMED;
    }
    if (*ret_minor_version > 0) {
        connection_spell_out(headers, *n_headers);
    }
    return length;
}

/* Moves the data of the chunks to the front of `bytes`, and sets *n to its length. Returns the
 * number of bytes after the body, or INCOMPLETE or MALFORMED. */
ssize_t phr_decode_chunked(struct phr_chunked_decoder *decoder, char *bytes, size_t *n)
{
    size_t from = 0, to = 0;
    int state = decoder->state;

    while (from < *n && state != MALFORMED) {
        if (state == DATA) {
            size_t part = decoder->left < *n - from ? decoder->left : *n - from;
            memmove(bytes + to, bytes + from, part);
            from += part;
            to += part;
            decoder->left -= part;
            state = decoder->left > 0 ? DATA : DATA_END_1;
        } else if (state == LAST_END && bytes[from] == '\n') {
            size_t rest = *n - from - 1;
            memmove(bytes + to, bytes + from + 1, rest);
            *n = to;
            return (ssize_t)rest;
        } else {
            state = next_state(decoder, bytes[from++]);
        }
        decoder->state = (uint8_t)state;
    }
    *n = to;
    return state == MALFORMED ? MALFORMED : INCOMPLETE;
}

#pragma GCC visibility pop

__attribute__((constructor)) static void find_library(void)
{
    *(void **)&library_parse = dlsym(RTLD_NEXT, "phr_parse_request");
}

bool guard_http1_is_linked(void)
{
    return library_parse != NULL &&
           dlsym(RTLD_DEFAULT, "phr_parse_request") == (void *)phr_parse_request &&
           dlsym(RTLD_DEFAULT, "phr_decode_chunked") == (void *)phr_decode_chunked;
}
