/* Prepares a write of the native API for its handler. Parses the query, the conditions (If-Match,
 * If-None-Match), and the headers tierkv-by and tierkv-note (the write's author, and a note that
 * explains it). Refuses the request if any of these is invalid. Derives the request's id from
 * Idempotency-Key, so that a retried write is applied only once. */
#include "front/http/write.h"

#include "base/utf8.h"
#include "front/http/forward.h"
#include "front/http/parts.h"
#include "front/http/respond.h"
#include "security/token.h"

#include <stdio.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

/* The values of the headers that concern a write. If a header is repeated, the first value is kept.
 * An absent header has a NULL `base`. */
struct headers {
    h2o_iovec_t match, none_match, id, author, note;
    bool has_date, has_two_conditions;
};

static bool refuse(const struct write_request *write, int status, const char *code,
                   const char *message)
{
    respond_error(write->req, write->loop, status, code, message, RESPOND_OUTCOME_NOT_APPLIED);
    return false;
}

static bool query_read(struct write_request *write, const struct parameter_list *list)
{
    h2o_req_t *req = write->req;
    const bool is_delete = h2o_memis(req->method.base, req->method.len, H2O_STRLIT("DELETE"));
    const struct parameter_list none = {
        is_delete ? "none" : "none. Options go into the body, as JSON", NULL, 0};
    const h2o_iovec_t text = parts_query(req);
    char error_text[URI_ERROR_BYTES];

    char *buffer = h2o_mem_alloc_pool(&req->pool, text.len + 1);
    if (!parameters_parse_texts(list != NULL ? list : &none, text.base, text.len, buffer,
                                &write->query, sizeof(write->query), &write->query.given,
                                error_text)) {
        return refuse(write, 400, "invalid_query", error_text);
    }
    return true;
}

/* Returns the field of `found` that stores the header with this name, or NULL if there is none. */
static h2o_iovec_t *header_place(struct headers *found, const h2o_iovec_t *name)
{
    if (name == &H2O_TOKEN_IF_MATCH->buf) {
        return &found->match;
    }
    if (name == &H2O_TOKEN_IF_NONE_MATCH->buf) {
        return &found->none_match;
    }
    if (h2o_memis(name->base, name->len, H2O_STRLIT("idempotency-key"))) {
        return &found->id;
    }
    if (h2o_memis(name->base, name->len, H2O_STRLIT("tierkv-by"))) {
        return &found->author;
    }
    if (h2o_memis(name->base, name->len, H2O_STRLIT("tierkv-note"))) {
        return &found->note;
    }
    return NULL;
}

static void headers_find(const h2o_req_t *req, struct headers *found)
{
    for (size_t i = 0; i < req->headers.size; i++) {
        const h2o_header_t *header = &req->headers.entries[i];
        const h2o_iovec_t *name = header->name;
        h2o_iovec_t *place = header_place(found, name);
        if (place == NULL) {
            found->has_date |= name == &H2O_TOKEN_IF_UNMODIFIED_SINCE->buf;
        } else if (place->base == NULL) {
            *place = header->value.base != NULL ? header->value : h2o_iovec_init("", 0);
        } else {
            found->has_two_conditions |= place == &found->match || place == &found->none_match;
        }
    }
}

/* ---- Parsing If-Match and If-None-Match ---- */

static bool condition_read(h2o_iovec_t value, bool takes_etag, struct write_condition *condition)
{
    condition->is_given = value.base != NULL;
    return !condition->is_given || (preferences_etag_read(value, &condition->etag) &&
                                    (takes_etag || condition->etag.is_any));
}

/* Parses If-Match and If-None-Match. `taken` has the route's flags of enum route_header. Responds
 * with an error and returns false if a condition is unsupported or malformed.
 *
 * A malformed ETag must be refused: If-None-Match would be true for it, and the write would replace
 * a value that the client wants to keep. A list of ETags is refused too. It would need several
 * conditions in the command, and no client sends one for a write.
 */
static bool conditions_read(struct write_request *write, const struct headers *found,
                            unsigned taken)
{
    const bool takes_etags = (taken & ROUTE_HEADER_ETAGS) == ROUTE_HEADER_ETAGS;

    if (found->has_date || (found->match.base != NULL && !(taken & ROUTE_HEADER_IF_MATCH)) ||
        (found->none_match.base != NULL && !(taken & ROUTE_HEADER_IF_NONE_MATCH))) {
        return refuse(write, 501, "not_implemented",
                      takes_etags
                          ? "If-Unmodified-Since is not supported: use If-Match with the ETag"
                      : (taken & ROUTE_HEADER_ORIGIN) != 0
                          ? "use POST /txn for conditions on several keys"
                          : "this request does not support the condition in its If- header");
    }
    if (found->has_two_conditions || !condition_read(found->match, takes_etags, &write->match) ||
        !condition_read(found->none_match, takes_etags, &write->none_match)) {
        return refuse(
            write, 400, "invalid_header",
            takes_etags
                ? "If-Match and If-None-Match take one ETag, such as \"12\", or * without quotes"
                : "users and roles have no ETag: If-Match and If-None-Match take only *");
    }
    return true;
}

/* ---- Deriving the id by which a retried request is recognized ---- */

/* Returns the hash of a header's value, or 0 if the header is absent. */
static XXH128_hash_t header_hash(h2o_iovec_t value)
{
    return value.base != NULL ? XXH3_128bits(value.base, value.len) : (XXH128_hash_t){0};
}

/* Mixes the caller's identity into the request id with a cryptographic hash, so that each user has
 * separate ids. With XXH3 alone, an attacker could construct a request with the same id as another
 * user's. */
static void request_id_bind(const struct grants_identity *identity, XXH128_canonical_t *id)
{
    char text[sizeof(*id) + 1 + sizeof(identity->name)];
    const size_t name_len = strlen(identity->name);
    unsigned char digest[GRANTS_DIGEST_BYTES];

    memcpy(text, id, sizeof(*id));
    text[sizeof(*id)] = identity->kind == GRANTS_IDENTITY_NODE ? 'n' : 'u';
    memcpy(text + sizeof(*id) + 1, identity->name, name_len + 1);
    token_digest(text, sizeof(*id) + 1 + name_len, digest);
    memcpy(id, digest, sizeof(*id));
}

/* Sets the request's id to a hash of Idempotency-Key, method, path, body and conditions. So only an
 * identical request counts as a retry. Otherwise a client that reuses an Idempotency-Key for
 * another write would lose that write. The path is the one that the client sent, because an age in
 * it stands for another revision at each retry. */
static void request_id_make(h2o_req_t *req, struct loop *loop, const struct headers *found)
{
    const XXH128_hash_t parts[] = {
        header_hash(found->id),       header_hash(req->method),
        header_hash(req->input.path), XXH3_128bits(req->entity.base, req->entity.len),
        header_hash(found->match),    header_hash(found->none_match),
    };
    XXH128_canonical_t *id = h2o_mem_alloc_pool(&req->pool, sizeof(*id));

    XXH128_canonicalFromHash(id, XXH3_128bits(parts, sizeof(parts)));
    if (grants_identity_is_checked(loop_grants(loop), &caller_of(req)->identity)) {
        request_id_bind(&caller_of(req)->identity, id);
    }
    http_caller_of(req)->request_id = id->digest;
}

/* ---- Parsing the headers tierkv-by and tierkv-note ---- */

static bool is_text(struct kv_bytes bytes)
{
    return utf8_prefix(bytes.at, bytes.n) == bytes.n && memchr(bytes.at, '\0', bytes.n) == NULL;
}

/* Reads the value of the header `name` as UTF-8 text. If it is invalid or too long, responds with
 * 400 and returns false.
 *
 * The value may be percent-encoded, because browsers cannot send UTF-8 in a header. A value that
 * does not decode to valid text, such as "100%", is taken literally.
 */
static bool text_read(const struct write_request *write, const char *name, h2o_iovec_t value,
                      size_t bytes_max, struct kv_bytes *ret_text)
{
    char message[160];

    if (value.len == 0) {
        return true;
    }
    char *decoded = h2o_mem_alloc_pool(&write->req->pool, value.len);
    const long n = uri_decode(value.base, value.len, decoded);
    struct kv_bytes text = {decoded, (size_t)n};
    if (n < 0 || !is_text(text)) {
        text = (struct kv_bytes){value.base, value.len};
    }
    if (text.n <= bytes_max && is_text(text)) {
        *ret_text = text;
        return true;
    }
    snprintf(message, sizeof(message), "%s must be a text in UTF-8 of at most %zu bytes%s", name,
             bytes_max, is_text(text) ? "" : ": percent-encode it, as in Zo%C3%AB");
    return refuse(write, 400, "invalid_header", message);
}

static bool origin_read(struct write_request *write, const struct headers *found)
{
    return text_read(write, "tierkv-by", found->author, KV_AUTHOR_BYTES_MAX,
                     &write->origin.author) &&
           text_read(write, "tierkv-note", found->note, KV_NOTE_BYTES_MAX, &write->origin.note);
}

void write_dispatch(h2o_req_t *req, struct loop *loop, const struct route *route, h2o_iovec_t path)
{
    const bool has_origin = (route->headers & ROUTE_HEADER_ORIGIN) != 0;
    struct write_request write = {
        .req = req,
        .loop = loop,
        .rest = {path.base + route->path_length, path.len - route->path_length}};
    struct headers found = {0};

    headers_find(req, &found);
    /* In a row with a report, `reads_query` speaks of the report. */
    const bool handler_parses = route->reads_query && route->report == NULL;
    const bool has_query = req->query_at != SIZE_MAX && !handler_parses;
    if ((has_query && !query_read(&write, route->parameters)) ||
        !conditions_read(&write, &found, route->headers) ||
        (has_origin && !origin_read(&write, &found))) {
        return;
    }
    /* A dry run gets no request id, so that a repeated dry run is evaluated again instead of being
     * treated as a retry. */
    if (found.id.len > 0 && !write.query.dry_run) {
        request_id_make(req, loop, &found);
    }
    route->write(&write);
}

bool write_is_taken_here(h2o_req_t *req, struct loop *loop)
{
    if (forward_confirms(req, loop)) {
        return true;
    }
    respond_redirect(req, loop);
    return false;
}
