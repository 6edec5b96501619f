/* Parses the request headers for content negotiation (Accept, Accept-Encoding) and for conditional
 * requests (If-Match, If-None-Match). */
#include "front/http/preferences.h"

#include "document/json/text.h"

#include <stdlib.h>
#include <string.h>

#define WEIGHT_MAX      1000
#define ETAG_DIGITS_MAX 23

/* Removes the text up to the next unquoted separator from *rest, and returns it without surrounding
 * white space. */
static h2o_iovec_t part_take(h2o_iovec_t *rest, char separator)
{
    bool is_quoted = false;
    size_t n = 0;

    for (; n < rest->len && (is_quoted || rest->base[n] != separator); n++) {
        is_quoted ^= rest->base[n] == '"';
    }
    const h2o_iovec_t part = h2o_str_stripws(rest->base, n);
    n += n < rest->len;
    *rest = h2o_iovec_init(rest->base + n, rest->len - n);
    return part;
}

/* An iterator over the comma-separated elements of all headers with one name. */
struct elements {
    const h2o_headers_t *headers;
    const h2o_token_t *name;
    size_t next; /* The header to look at when `rest` is empty */
    h2o_iovec_t rest;
};

static inline bool element_next(struct elements *elements, h2o_iovec_t *ret_element)
{
    while (elements->rest.len == 0) {
        if (elements->next == elements->headers->size) {
            return false;
        }
        const h2o_header_t *header = &elements->headers->entries[elements->next++];
        if (header->name == &elements->name->buf) {
            elements->rest = header->value;
        }
    }
    *ret_element = part_take(&elements->rest, ',');
    return true;
}

/* ---- Parsing the headers Accept and Accept-Encoding ---- */

/* Returns the weight (the parameter q) of a header element, in thousandths. The default is
 * WEIGHT_MAX. */
static unsigned weight_read(h2o_iovec_t parameters)
{
    while (parameters.len > 0) {
        const h2o_iovec_t text = part_take(&parameters, ';');
        if (text.len < 3 || !h2o_lcstris(text.base, 2, H2O_STRLIT("q="))) {
            continue;
        }
        size_t at = text.base[2] == '0' ? 3 : 2; /* Java omits the leading zero, as in q=.5 */
        if (at < text.len && text.base[at++] != '.') {
            break;
        }
        unsigned weight = 0;
        for (unsigned unit = WEIGHT_MAX / 10;
             at < text.len && text.base[at] >= '0' && text.base[at] <= '9'; unit /= 10) {
            weight += unit * (unsigned)(text.base[at++] - '0');
        }
        return weight;
    }
    return WEIGHT_MAX;
}

enum fit { FIT_NONE, FIT_ANY, FIT_GROUP, FIT_EXACT };

struct preference {
    /* How specifically the header names the media type or encoding. `weight` comes from the most
     * specific match. */
    enum fit fit;
    unsigned weight;
};

/* Returns the most specific match for the media type in the Accept headers, with its weight. */
static struct preference find_preference(const h2o_req_t *req, const char *type)
{
    struct elements ranges = {.headers = &req->headers, .name = H2O_TOKEN_ACCEPT};
    const size_t group_len = strcspn(type, "/") + 1;
    struct preference preference = {FIT_NONE, 0};

    for (h2o_iovec_t element; element_next(&ranges, &element);) {
        const h2o_iovec_t range = part_take(&element, ';');
        const bool is_group = range.len == group_len + 1 && range.base[group_len] == '*' &&
                              h2o_lcstris(range.base, group_len, type, group_len);
        enum fit fit = FIT_NONE;
        if (h2o_lcstris(range.base, range.len, type, strlen(type))) {
            fit = FIT_EXACT;
        } else if (is_group) {
            fit = FIT_GROUP;
        } else if (h2o_memis(range.base, range.len, H2O_STRLIT("*/*"))) {
            fit = FIT_ANY;
        }
        if (fit > preference.fit) {
            preference = (struct preference){fit, weight_read(element)};
        }
    }
    return preference;
}

/* Whether Accept is absent, accepts anything, or names only JSON. Most programs send one of these,
 * which need no parsing. */
static bool is_usual(const h2o_req_t *req)
{
    for (size_t i = 0; i < req->headers.size; i++) {
        const h2o_header_t *header = &req->headers.entries[i];
        if (header->name == &H2O_TOKEN_ACCEPT->buf &&
            !h2o_memis(header->value.base, header->value.len, H2O_STRLIT("*/*")) &&
            !h2o_memis(header->value.base, header->value.len, H2O_STRLIT("application/json"))) {
            return false;
        }
    }
    return true;
}

bool preferences_choose(const h2o_req_t *req, const char *type)
{
    if (is_usual(req)) {
        return false;
    }
    const struct preference other = find_preference(req, type),
                            json = find_preference(req, "application/json");
    return other.weight > 0 && (other.fit == FIT_EXACT ? other.weight >= json.weight
                                                       : json.fit != FIT_NONE && json.weight == 0);
}

bool preferences_accept_gzip(const h2o_req_t *req)
{
    struct elements codings = {.headers = &req->headers, .name = H2O_TOKEN_ACCEPT_ENCODING};
    struct preference gzip = {FIT_NONE, 0};
    unsigned identity_weight = 0;

    for (h2o_iovec_t element; element_next(&codings, &element);) {
        const h2o_iovec_t coding = part_take(&element, ';');
        if (h2o_lcstris(coding.base, coding.len, H2O_STRLIT("gzip")) ||
            h2o_lcstris(coding.base, coding.len, H2O_STRLIT("x-gzip"))) {
            gzip = (struct preference){FIT_EXACT, weight_read(element)};
        } else if (h2o_lcstris(coding.base, coding.len, H2O_STRLIT("identity"))) {
            identity_weight = weight_read(element);
        } else if (h2o_memis(coding.base, coding.len, H2O_STRLIT("*")) && gzip.fit == FIT_NONE) {
            gzip = (struct preference){FIT_ANY, weight_read(element)};
        }
    }
    return gzip.weight > 0 && gzip.weight >= identity_weight;
}

/* ---- Parsing the ETags in If-Match and If-None-Match ---- */

bool preferences_etag_read(h2o_iovec_t text, struct http_etag *ret_etag)
{
    struct http_etag etag = {.is_any = h2o_memis(text.base, text.len, H2O_STRLIT("*")),
                             .is_weak = text.len > 2 && memcmp(text.base, "W/", 2) == 0};

    if (etag.is_weak) {
        text = h2o_iovec_init(text.base + 2, text.len - 2);
    }
    if (text.len >= 2 && text.base[0] == '"' && text.base[text.len - 1] == '"') {
        text = h2o_iovec_init(text.base + 1, text.len - 2);
    }
    if (!etag.is_any &&
        (text.len > ETAG_DIGITS_MAX || !json_number_read(text.base, text.len, &etag.revision))) {
        return false;
    }
    *ret_etag = etag;
    return true;
}

bool preferences_match_holds(const h2o_req_t *req, uint64_t revision)
{
    struct elements etags = {.headers = &req->headers, .name = H2O_TOKEN_IF_MATCH};
    bool holds = true;

    for (h2o_iovec_t text; element_next(&etags, &text); holds = false) {
        struct http_etag etag;
        if (preferences_etag_read(text, &etag) &&
            (etag.is_any || (!etag.is_weak && revision != 0 && etag.revision == revision))) {
            return true;
        }
    }
    return holds;
}

const char *preferences_mismatch_text(const h2o_req_t *req)
{
    struct elements etags = {.headers = &req->headers, .name = H2O_TOKEN_IF_MATCH};

    for (h2o_iovec_t text; element_next(&etags, &text);) {
        struct http_etag etag;
        if (preferences_etag_read(text, &etag) && etag.is_weak) {
            return "a weak ETag never fits If-Match: send it without W/";
        }
    }
    return "the key has another revision: see the ETag";
}

bool preferences_has(const h2o_req_t *req, uint64_t revision)
{
    struct elements etags = {.headers = &req->headers, .name = H2O_TOKEN_IF_NONE_MATCH};

    for (h2o_iovec_t text; element_next(&etags, &text);) {
        struct http_etag etag;
        if (preferences_etag_read(text, &etag) && (etag.is_any || etag.revision == revision)) {
            return true;
        }
    }
    return false;
}

uint64_t preferences_newest(const h2o_req_t *req)
{
    struct elements etags = {.headers = &req->headers, .name = H2O_TOKEN_IF_NONE_MATCH};
    uint64_t newest = 0;

    for (h2o_iovec_t text; element_next(&etags, &text);) {
        struct http_etag etag;
        if (preferences_etag_read(text, &etag) && etag.revision > newest) {
            newest = etag.revision;
        }
    }
    return newest;
}
