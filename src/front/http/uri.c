/* Decodes percent escapes, and parses the query parameters of key reads and of /history. */
#include "front/http/uri.h"

#include "base/number.h"
#include "cluster/replica/operation.h"
#include "front/http/parameters.h"

#include <stdio.h>
#include <string.h>

#define WAIT_MS           30000
#define WAIT_MS_MAX       600000
#define POINTER_BYTES_MAX 4096

/* `plus` is the byte for which a + stands. */
static inline long decode(const char *text, size_t n, char plus, char *out)
{
    size_t length = 0;

    for (size_t i = 0; i < n; i++) {
        int high, low;
        if (text[i] != '%') {
            out[length++] = text[i] == '+' ? plus : text[i];
            continue;
        }
        if (n - i < 3 || (high = number_of_hex_digit(text[i + 1])) < 0 ||
            (low = number_of_hex_digit(text[i + 2])) < 0) {
            return -1;
        }
        out[length++] = (char)(high << 4 | low);
        i += 2;
    }
    return (long)length;
}

long uri_decode(const char *text, size_t n, char *out)
{
    return decode(text, n, '+', out);
}

long uri_query_decode(const char *text, size_t n, char *out)
{
    return decode(text, n, ' ', out);
}

bool uri_pair_take(struct parameter_text *rest, struct uri_pair *ret_pair)
{
    if (rest->n == 0) {
        return false;
    }
    const char *text = rest->bytes, *next = memchr(text, '&', rest->n);
    const size_t n = next != NULL ? (size_t)(next - text) : rest->n;
    const char *equals = memchr(text, '=', n);
    const size_t name_len = equals != NULL ? (size_t)(equals - text) : n;
    const size_t value_at = name_len + (equals != NULL), taken = n + (next != NULL);

    *ret_pair = (struct uri_pair){
        .whole = {n, text}, .name = {name_len, text}, .value = {n - value_at, text + value_at}};
    *rest = (struct parameter_text){rest->n - taken, text + taken};
    return true;
}

/* ---- Parsing the query parameters ---- */

#define MEMBER(name) offsetof(struct uri_query, name)

/* clang-format off */
#define USUAL                                                                       \
    {"level",     PARAMETER_LEVEL,    MEMBER(level),        0, 0,          NULL},   \
    {"max_stale", PARAMETER_DURATION, MEMBER(stale_ms_max), 0, UINT64_MAX, NULL}
/* clang-format on */

/* The bits of the parameters, by their places in the lists below. */
enum { GIVEN_MAX_STALE = 2, GIVEN_AFTER = 4, GIVEN_WAIT = 8 };

static bool refuse(const char *message, char error_text[URI_ERROR_BYTES])
{
    snprintf(error_text, URI_ERROR_BYTES, "%s", message);
    return false;
}

bool uri_staleness_bound(struct uri_query *query, char error_text[URI_ERROR_BYTES])
{
    if (query->level != URI_LEVEL_STALE) {
        return refuse("max_stale needs level=stale", error_text);
    }
    query->stale_bounded = true;
    return true;
}

bool uri_history_query_parse(const char *text, size_t n, char *buffer, struct uri_query *ret_query,
                             char error_text[URI_ERROR_BYTES])
{
    struct uri_query query = {.values = true};
    static const struct parameter list[] = {
        USUAL,
        {"author", PARAMETER_TEXT, MEMBER(author), 1, HISTORY_AUTHOR_BYTES_MAX, NULL},
        {"limit", PARAMETER_NUMBER, MEMBER(limit), 1, URI_LIMIT_MAX, "a number from 1 to 1000"},
        {"before", PARAMETER_NUMBER, MEMBER(before), 1, UINT64_MAX, "a revision"},
        {.name = "values", .kind = PARAMETER_FLAG, .at = MEMBER(values)},
        {.name = "peek", .kind = PARAMETER_FLAG, .at = MEMBER(peek)},
    };
    static const struct parameter_list parameters = {
        "level, max_stale, values, peek, author, limit and before", list,
        sizeof(list) / sizeof(list[0])};
    uint64_t given;

    if (!parameters_parse_texts(&parameters, text, n, buffer, &query, sizeof(query), &given,
                                error_text)) {
        return false;
    }
    if ((given & GIVEN_MAX_STALE) != 0 && !uri_staleness_bound(&query, error_text)) {
        return false;
    }
    *ret_query = query;
    return true;
}

/* Checks that no parameter of a key's read leaves another one without effect. */
static bool key_query_check(const struct uri_query *query, char error_text[URI_ERROR_BYTES])
{
    const bool has_pointer = query->pointer.bytes != NULL;

    if (query->raw + query->meta + has_pointer > 1) {
        return refuse("raw, meta and pointer each choose the form of the response: send only one",
                      error_text);
    }
    if (query->waits && (has_pointer || query->revision != 0)) {
        return refuse("after and wait cannot be combined with pointer or revision", error_text);
    }
    return true;
}

bool uri_key_query_parse(const char *text, size_t n, char *buffer, struct uri_query *ret_query,
                         char error_text[URI_ERROR_BYTES])
{
    struct uri_query query = {.wait_ms = WAIT_MS};
    static const struct parameter list[] = {
        USUAL,
        {"after", PARAMETER_NUMBER, MEMBER(after), 0, UINT64_MAX - 1, "a revision"},
        {"wait", PARAMETER_DURATION, MEMBER(wait_ms), 0, WAIT_MS_MAX,
         "a duration of at most 10m, such as 500ms or 30s"},
        {.name = "raw", .kind = PARAMETER_FLAG, .at = MEMBER(raw)},
        {.name = "meta", .kind = PARAMETER_FLAG, .at = MEMBER(meta)},
        {.name = "peek", .kind = PARAMETER_FLAG, .at = MEMBER(peek)},
        {"revision", PARAMETER_NUMBER, MEMBER(revision), 1, UINT64_MAX - 1, "a revision"},
        {"pointer", PARAMETER_TEXT, MEMBER(pointer), 0, POINTER_BYTES_MAX, NULL},
    };
    static const struct parameter_list parameters = {
        "level, max_stale, raw, meta, pointer, revision, after, wait and peek", list,
        sizeof(list) / sizeof(list[0])};
    uint64_t given;

    if (!parameters_parse_texts(&parameters, text, n, buffer, &query, sizeof(query), &given,
                                error_text)) {
        return false;
    }
    if ((given & GIVEN_MAX_STALE) != 0 && !uri_staleness_bound(&query, error_text)) {
        return false;
    }
    query.has_after = (given & GIVEN_AFTER) != 0;
    query.waits = (given & (GIVEN_AFTER | GIVEN_WAIT)) != 0;
    if (!key_query_check(&query, error_text)) {
        return false;
    }
    *ret_query = query;
    return true;
}
