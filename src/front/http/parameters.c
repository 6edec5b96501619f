/* Parses a query string into a struct, driven by a table of the endpoint's parameters. The values
 * go into a copy of the struct first, so that a failure changes nothing. */
#include "front/http/parameters.h"

#include "base/duration.h"
#include "base/nearest.h"
#include "document/json/text.h"

#include <assert.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Buffer size for a parameter's name, including the NUL. All known names are much shorter. */
#define NAME_BYTES 64
/* Buffer size for a value of any kind but PARAMETER_TEXT, including the NUL. */
#define VALUE_BYTES 1024
/* The most distinct names in a query. No endpoint has as many parameters. */
#define NAMES_MAX 64

/* ---- Parsing the value of one parameter ---- */

/* Accepts only the listed words for true and false, because guessing the meaning of `force=maybe`
 * could do harm. */
bool parameter_flag_read(const char *value, bool *ret_set)
{
    static const struct {
        const char *word;
        bool is_set;
    } words[] = {{"", true},       {"true", true}, {"1", true},   {"yes", true}, {"on", true},
                 {"false", false}, {"0", false},   {"no", false}, {"off", false}};

    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strcasecmp(value, words[i].word) == 0) {
            *ret_set = words[i].is_set;
            return true;
        }
    }
    return false;
}

static bool level_read(const char *value, enum uri_level *ret_level)
{
    static const char *const names[] = {[URI_LEVEL_DEFAULT] = "default",
                                        [URI_LEVEL_CONSISTENT] = "consistent",
                                        [URI_LEVEL_STALE] = "stale"};

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcasecmp(value, names[i]) == 0 || (i == URI_LEVEL_DEFAULT && *value == '\0')) {
            *ret_level = (enum uri_level)i;
            return true;
        }
    }
    return false;
}

static bool value_read(const struct parameter *parameter, const char *value, char *values)
{
    void *member = values + parameter->at;
    uint64_t number;

    switch (parameter->kind) {
    case PARAMETER_FLAG:
        return parameter_flag_read(value, member);
    case PARAMETER_LEVEL:
        return level_read(value, member);
    case PARAMETER_NUMBER:
        if (!json_number_read(value, strlen(value), &number)) {
            return false;
        }
        break;
    default:
        if (!duration_parse(DURATION_NATIVE, value, &number)) {
            return false;
        }
    }
    if (number < parameter->min || number > parameter->max) {
        return false;
    }
    memcpy(member, &number, sizeof(number));
    return true;
}

/* ---- Error messages ---- */

/* Writes the error message for an unknown parameter. It suggests a similar name, or else lists all
 * known names. */
static void describe_unknown(const struct parameter_list *parameters, const char *name,
                             char error_text[URI_ERROR_BYTES])
{
    const char *names[64], *nearest;

    for (size_t i = 0; i < parameters->n; i++) {
        names[i] = parameters->list[i].name;
    }
    nearest = nearest_name(name, names, parameters->n);
    if (nearest != NULL) {
        snprintf(error_text, URI_ERROR_BYTES, "unknown parameter \"%s\": did you mean \"%s\"?",
                 name, nearest);
    } else {
        snprintf(error_text, URI_ERROR_BYTES, "unknown parameter \"%s\": known are %s", name,
                 parameters->known);
    }
}

static bool is_text(const struct parameter *parameter)
{
    return parameter->kind == PARAMETER_TEXT || parameter->kind == PARAMETER_TEXTS;
}

static void value_refuse(const struct parameter *parameter, const char *value,
                         char error_text[URI_ERROR_BYTES])
{
    static const char *const kinds[] = {
        [PARAMETER_FLAG] = "true or false",
        [PARAMETER_LEVEL] = "default, consistent or stale",
        [PARAMETER_NUMBER] = "a whole number",
        [PARAMETER_DURATION] = "a duration such as 500ms, 10s or 2m",
        [PARAMETER_TEXT] = "", /* Unused: the message gives the allowed length instead */
    };
    const char *allowed = parameter->allowed != NULL ? parameter->allowed : kinds[parameter->kind];

    if (is_text(parameter)) {
        snprintf(error_text, URI_ERROR_BYTES, "%s must have %" PRIu64 " to %" PRIu64 " bytes",
                 parameter->name, parameter->min, parameter->max);
    } else {
        snprintf(error_text, URI_ERROR_BYTES, "%s must be %s, not \"%.64s\"", parameter->name,
                 allowed, value);
    }
}

/* ---- Splitting and decoding the query string ---- */

/* Percent-decodes `text` into `ret_text`, a buffer of `capacity` bytes, and adds a NUL. A result
 * that is too long is truncated, and *ret_whole is then false. Returns false if an escape is
 * malformed. */
static bool text_decode(const char *text, size_t n, size_t capacity, char *ret_text, size_t *ret_n,
                        bool *ret_whole)
{
    char decoded[3 * VALUE_BYTES];
    size_t most = 3 * capacity;

    if (n > most) {
        /* Shorten the input, but not in the middle of a percent escape. */
        n = most - (text[most - 1] == '%' ? 1 : text[most - 2] == '%' ? 2 : 0);
    }
    long length = uri_query_decode(text, n, decoded);
    if (length < 0) {
        return false;
    }
    *ret_whole = (size_t)length < capacity;
    *ret_n = *ret_whole ? (size_t)length : capacity - 1;
    memcpy(ret_text, decoded, *ret_n);
    ret_text[*ret_n] = '\0';
    return true;
}

struct parsing {
    const struct parameter_list *parameters;
    char *values;
    char *buffer; /* Where the next PARAMETER_TEXT value is stored */
    uint64_t given;
    bool has_repetition;
    const char *repeatable[2]; /* The name of the PARAMETER_TEXTS, if it was given, and NULL */
    char *error_text;
};

static bool malformed(char error_text[URI_ERROR_BYTES])
{
    snprintf(error_text, URI_ERROR_BYTES,
             "the query has a malformed percent escape or a NUL: send %% as %%25");
    return false;
}

static bool text_append(struct parsing *parsing, const struct parameter *parameter,
                        struct parameter_text text)
{
    struct parameter_texts *texts = (void *)(parsing->values + parameter->at);

    if (texts->n == texts->n_max) {
        snprintf(parsing->error_text, URI_ERROR_BYTES, "%s is given more than %zu times",
                 parameter->name, texts->n_max);
        return false;
    }
    texts->list[texts->n++] = text;
    parsing->repeatable[0] = parameter->name;
    return true;
}

static bool text_take(struct parsing *parsing, const struct parameter *parameter, const char *text,
                      size_t n)
{
    assert(parsing->buffer != NULL);
    const long length = uri_query_decode(text, n, parsing->buffer);
    if (length < 0) {
        return malformed(parsing->error_text);
    }
    const struct parameter_text decoded = {(size_t)length, parsing->buffer};
    if (decoded.n < parameter->min || decoded.n > parameter->max) {
        value_refuse(parameter, "", parsing->error_text);
        return false;
    }
    parsing->buffer += decoded.n;
    if (parameter->kind == PARAMETER_TEXTS) {
        return text_append(parsing, parameter, decoded);
    }
    memcpy(parsing->values + parameter->at, &decoded, sizeof(decoded));
    return true;
}

static bool parameter_read(struct parsing *parsing, const char *name, const char *text, size_t n)
{
    char value[VALUE_BYTES];
    size_t value_n;
    bool whole;

    if (!text_decode(text, n, sizeof(value), value, &value_n, &whole)) {
        return malformed(parsing->error_text);
    }
    /* Ignore "_". Some web pages add a number under this name to bypass caches. */
    if (strcmp(name, "_") == 0) {
        return true;
    }
    for (size_t i = 0; i < parsing->parameters->n; i++) {
        const struct parameter *parameter = &parsing->parameters->list[i];
        if (strcmp(name, parameter->name) != 0) {
            continue;
        }
        parsing->has_repetition |= (parsing->given >> i & 1) != 0;
        parsing->given |= UINT64_C(1) << i;
        if (is_text(parameter)) {
            return text_take(parsing, parameter, text, n);
        }
        if (memchr(value, '\0', value_n) != NULL) {
            return malformed(parsing->error_text);
        }
        if (whole && value_read(parameter, value, parsing->values)) {
            return true;
        }
        value_refuse(parameter, value, parsing->error_text);
        return false;
    }
    describe_unknown(parsing->parameters, name, parsing->error_text);
    return false;
}

/* Reads name=value, or a name alone. */
static bool pair_read(struct parsing *parsing, const struct uri_pair *pair)
{
    char name[NAME_BYTES];
    size_t name_n;
    bool whole;

    if (!text_decode(pair->name.bytes, pair->name.n, sizeof(name), name, &name_n, &whole) ||
        memchr(name, '\0', name_n) != NULL) {
        return malformed(parsing->error_text);
    }
    return pair->whole.n == 0 || parameter_read(parsing, name, pair->value.bytes, pair->value.n);
}

bool parameters_parse(const struct parameter_list *list, const char *text, size_t n,
                      void *ret_struct, size_t struct_bytes, uint64_t *ret_given,
                      char error_text[URI_ERROR_BYTES])
{
    return parameters_parse_texts(list, text, n, NULL, ret_struct, struct_bytes, ret_given,
                                  error_text);
}

bool parameters_parse_texts(const struct parameter_list *list, const char *text, size_t n,
                            char *buffer, void *ret_struct, size_t struct_bytes,
                            uint64_t *ret_given, char error_text[URI_ERROR_BYTES])
{
    struct parameter_text rest = {n, text};
    alignas(max_align_t) char values[PARAMETERS_STRUCT_BYTES];
    struct parsing parsing = {
        .parameters = list, .values = values, .buffer = buffer, .error_text = error_text};

    assert(struct_bytes <= sizeof(values));
    memcpy(values, ret_struct, struct_bytes);
    for (struct uri_pair pair; uri_pair_take(&rest, &pair);) {
        if (!pair_read(&parsing, &pair)) {
            return false;
        }
    }
    assert(parsing.repeatable[1] == NULL);
    if (parsing.has_repetition && !parameters_agree(text, n, parsing.repeatable, error_text)) {
        return false;
    }
    memcpy(ret_struct, values, struct_bytes);
    if (ret_given != NULL) {
        *ret_given = parsing.given;
    }
    return true;
}

bool parameters_parse_none(const char *known, const char *text, size_t n,
                           char error_text[URI_ERROR_BYTES])
{
    const struct parameter_list none = {known, NULL, 0};
    char nothing = 0;

    return parameters_parse(&none, text, n, &nothing, sizeof(nothing), NULL, error_text);
}

/* ---- Detecting a parameter that is repeated with a different value ---- */

struct pair {
    char name[NAME_BYTES];
    struct parameter_text value; /* Still percent-encoded */
};

static bool escapes_are_valid(const char *text, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        char byte[3];
        if (text[i] == '%' && (n - i < 3 || uri_decode(text + i, 3, byte) < 0)) {
            return false;
        }
    }
    return true;
}

static bool may_repeat(const char *name, const char *const *repeatable)
{
    for (; repeatable != NULL && *repeatable != NULL; repeatable++) {
        if (strcmp(name, *repeatable) == 0) {
            return true;
        }
    }
    return strcmp(name, "_") == 0;
}

bool parameters_agree(const char *text, size_t n, const char *const *repeatable,
                      char error_text[URI_ERROR_BYTES])
{
    struct pair pairs[NAMES_MAX + 1];
    struct parameter_text rest = {n, text};
    size_t n_pairs = 0;

    if (!escapes_are_valid(text, n)) {
        return malformed(error_text);
    }
    for (struct uri_pair raw; uri_pair_take(&rest, &raw);) {
        struct pair *pair = &pairs[n_pairs];
        const struct pair *first = pairs;
        size_t name_len;
        bool is_whole;

        pair->value = raw.value;
        (void)text_decode(raw.name.bytes, raw.name.n, sizeof(pair->name), pair->name, &name_len,
                          &is_whole);
        if (may_repeat(pair->name, repeatable)) {
            continue;
        }
        while (strcmp(first->name, pair->name) != 0) {
            first++;
        }
        if (first->value.n != pair->value.n ||
            memcmp(first->value.bytes, pair->value.bytes, pair->value.n) != 0) {
            snprintf(error_text, URI_ERROR_BYTES, "%s is given twice, with different values",
                     pair->name);
            return false;
        }
        n_pairs += first == pair;
        if (n_pairs > NAMES_MAX) {
            snprintf(error_text, URI_ERROR_BYTES, "the query has more than %d parameters",
                     NAMES_MAX);
            return false;
        }
    }
    return true;
}
