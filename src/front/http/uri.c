/* Decodes percent escapes, and parses the query parameters of key reads and of /history. */
#include "front/http/uri.h"

#include "base/number.h"
#include "front/http/parameters.h"

long uri_decode(const char *text, size_t n, char *out)
{
    size_t length = 0;

    for (size_t i = 0; i < n; i++) {
        int high, low;
        if (text[i] != '%') {
            out[length++] = text[i];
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

/* ---- Parsing the query parameters ---- */

#define MEMBER(name) offsetof(struct uri_query, name)
#define OWN_MAX      4

static const struct parameter usual[] = {
    {.name = "level", .kind = PARAMETER_LEVEL, .at = MEMBER(level)},
    {.name = "max_stale",
     .kind = PARAMETER_DURATION,
     .at = MEMBER(stale_ms_max),
     .max = UINT64_MAX},
};

#define USUAL (sizeof(usual) / sizeof(usual[0]))

/* Parses a query that may have the parameters of `usual` and of `own`. `own` has at most OWN_MAX
 * entries. */
static bool query_parse(const struct parameter_list *own, const char *text, size_t n,
                        struct uri_query *ret_query, char error_text[URI_ERROR_BYTES])
{
    struct parameter list[USUAL + OWN_MAX];
    const struct parameter_list parameters = {own->known, list, USUAL + own->n};
    struct uri_query query = {.level = URI_LEVEL_DEFAULT, .values = true};
    uint64_t given;

    for (size_t i = 0; i < parameters.n; i++) {
        list[i] = i < USUAL ? usual[i] : own->list[i - USUAL];
    }
    if (!parameters_parse(&parameters, text, n, &query, sizeof(query), &given, error_text)) {
        return false;
    }
    query.stale_bounded = (given & 2) != 0;
    *ret_query = query;
    return true;
}

bool uri_history_query_parse(const char *text, size_t n, struct uri_query *ret_query,
                             char error_text[URI_ERROR_BYTES])
{
    static const struct parameter list[] = {
        {"limit", PARAMETER_NUMBER, MEMBER(limit), 1, URI_LIMIT_MAX, "a number from 1 to 1000"},
        {"before", PARAMETER_NUMBER, MEMBER(before), 1, UINT64_MAX, "a revision"},
        {.name = "values", .kind = PARAMETER_FLAG, .at = MEMBER(values)},
        {.name = "peek", .kind = PARAMETER_FLAG, .at = MEMBER(peek)},
    };
    static const struct parameter_list own = {"level, max_stale, values, peek, limit and before",
                                              list, 4};

    return query_parse(&own, text, n, ret_query, error_text);
}

bool uri_key_query_parse(const char *text, size_t n, struct uri_query *ret_query,
                         char error_text[URI_ERROR_BYTES])
{
    static const struct parameter list[] = {
        {"revision", PARAMETER_NUMBER, MEMBER(revision), 1, UINT64_MAX - 1, "a revision"},
        {.name = "raw", .kind = PARAMETER_FLAG, .at = MEMBER(raw)},
        {.name = "meta", .kind = PARAMETER_FLAG, .at = MEMBER(meta)},
        {.name = "peek", .kind = PARAMETER_FLAG, .at = MEMBER(peek)},
    };
    static const struct parameter_list own = {
        "level, raw, max_stale, revision, pointer, meta and peek", list, 4};

    return query_parse(&own, text, n, ret_query, error_text);
}
