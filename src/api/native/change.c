/* See change.h. Each condition becomes a guard of a transaction. So it is checked when the write is
 * applied, and no other write can come between. */
#include "api/native/change.h"

#include "api/native/call.h"
#include "api/native/value_answer.h"
#include "base/metrics.h"
#include "base/utf8.h"
#include "front/caller.h"
#include "http/preferences.h"
#include "http/respond.h"
#include "security/token.h"
#include "json/text.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#define HEADER_AUTHOR  "tierkv-by"
#define HEADER_NOTE    "tierkv-note"
#define HEADER_REQUEST "idempotency-key"

/* ---- The query ---- */

#define MEMBER(name) offsetof(struct change_query, name)
#define GIVEN_FLAGS  1

static bool query_read_change(h2o_req_t *req, struct loop *loop, struct change_query *ret_query)
{
    static const struct parameter list[] = {
        {"flags", PARAMETER_NUMBER, MEMBER(flags), 0, UINT64_MAX, NULL},
        {"level", PARAMETER_LEVEL, MEMBER(usual.level), 0, 0, NULL},
        {"max_stale", PARAMETER_DURATION, MEMBER(usual.stale_ms_max), 0, UINT64_MAX, NULL},
        {"raw", PARAMETER_FLAG, MEMBER(usual.raw), 0, 0, NULL},
        {"force", PARAMETER_FLAG, MEMBER(usual.force), 0, 0, NULL},
        {"ttl", PARAMETER_DURATION, MEMBER(ttl_ms), 1, UINT64_C(1) << 42,
         "a duration from 1ms on, such as 30s or 1h"},
        {"lease", PARAMETER_NUMBER, MEMBER(lease), 1, INT64_MAX, "the id of a lease"},
        {"keep", PARAMETER_FLAG, MEMBER(keep), 0, 0, NULL},
        {"from", PARAMETER_NUMBER, MEMBER(from), 1, UINT64_MAX - 1, "a revision"},
        {"dry_run", PARAMETER_FLAG, MEMBER(dry_run), 0, 0, NULL},
        {"locked", PARAMETER_TEXT, MEMBER(locked), 1, TIERS_LONG_KEY_BYTES_MAX, NULL},
        {"token", PARAMETER_NUMBER, MEMBER(token), 1, UINT64_MAX, "the token of a lock"},
    };
    static const struct parameter_list parameters = {
        "ttl, lease, flags, keep, from, locked, token and dry_run", list,
        sizeof(list) / sizeof(list[0])};
    char error_text[URI_ERROR_BYTES];
    uint64_t given = 0;

    memset(ret_query, 0, sizeof(*ret_query));
    if (req->query_at != SIZE_MAX &&
        !parameters_parse_texts(&parameters, req->path.base + req->query_at + 1,
                                req->path.len - req->query_at - 1,
                                h2o_mem_alloc_pool(&req->pool, req->path.len - req->query_at),
                                ret_query, sizeof(*ret_query), &given, error_text)) {
        respond_error(req, loop, 400, "invalid_query", error_text, OUTCOME_NOT_APPLIED);
        return false;
    }
    ret_query->has_flags = (given & GIVEN_FLAGS) != 0;
    if (!h2o_memis(req->method.base, req->method.len, H2O_STRLIT("PUT")) &&
        (ret_query->keep ||
         (ret_query->ttl_ms | ret_query->lease | ret_query->flags | ret_query->from) != 0)) {
        respond_error(req, loop, 400, "invalid_query",
                      "keep, ttl, lease, flags and from belong to a PUT", OUTCOME_NOT_APPLIED);
        return false;
    }
    if ((ret_query->locked.n == 0) != (ret_query->token == 0)) {
        respond_error(req, loop, 400, "invalid_query", "locked and token need each other",
                      OUTCOME_NOT_APPLIED);
        return false;
    }
    return true;
}

/* ---- Header fields ---- */

static void guard_add(struct change *change, struct kv_guard guard)
{
    change->write.guards[change->write.n_guards++] = guard;
}

/* 0 if there is no such field. */
static XXH128_hash_t field_hash(const h2o_req_t *req, const h2o_token_t *token)
{
    ssize_t i = h2o_find_header(&req->headers, token, -1);

    if (i == -1) {
        return (XXH128_hash_t){0};
    }
    return XXH3_128bits(req->headers.entries[i].value.base, req->headers.entries[i].value.len);
}

/* Gives each user ids of its own. Nobody can find a request that has the id of another user's, which XXH3
 * alone would allow. */
static void request_id_bind(const struct client_identity *identity, XXH128_canonical_t *id)
{
    char text[sizeof(*id) + 1 + sizeof(identity->name)];
    const size_t name_len = strlen(identity->name);
    unsigned char digest[GRANTS_DIGEST_BYTES];

    memcpy(text, id, sizeof(*id));
    text[sizeof(*id)] = identity->kind == IDENTITY_NODE ? 'n' : 'u';
    memcpy(text + sizeof(*id) + 1, identity->name, name_len + 1);
    token_digest(text, sizeof(*id) + 1 + name_len, digest);
    memcpy(id, digest, sizeof(*id));
}

/* The request's id, if it has one: any text. A repeated request then gets its first answer. Only an
 * equal request is a repetition. One text for two writes would otherwise lose the second. */
static void request_id_read(h2o_req_t *req, struct loop *loop, struct kv_origin *origin)
{
    ssize_t i = h2o_find_header_by_str(&req->headers, H2O_STRLIT(HEADER_REQUEST), -1);
    XXH128_canonical_t *id;

    if (i == -1 || req->headers.entries[i].value.len == 0) {
        return;
    }
    const XXH128_hash_t parts[] = {
        XXH3_128bits(req->headers.entries[i].value.base, req->headers.entries[i].value.len),
        XXH3_128bits(req->method.base, req->method.len),
        XXH3_128bits(req->path.base, req->path.len),
        XXH3_128bits(req->entity.base, req->entity.len),
        field_hash(req, H2O_TOKEN_IF_MATCH),
        field_hash(req, H2O_TOKEN_IF_NONE_MATCH),
    };
    id = h2o_mem_alloc_pool(&req->pool, sizeof(*id));
    XXH128_canonicalFromHash(id, XXH3_128bits(parts, sizeof(parts)));
    if (identity_is_checked(loop_grants(loop), &caller_of(req)->identity)) {
        request_id_bind(&caller_of(req)->identity, id);
    }
    origin->request_id = (struct kv_bytes){(const char *)id, sizeof(*id)};
}

static bool is_text(struct kv_bytes bytes)
{
    return utf8_prefix(bytes.at, bytes.n) == bytes.n && memchr(bytes.at, '\0', bytes.n) == NULL;
}

/* Browsers cannot send UTF-8 in a header, so it may be percent-encoded. A value that does not decode to a text,
 * such as "100%", counts as it stands. False: the request was answered. */
static bool text_read(h2o_req_t *req, struct loop *loop, const char *name, size_t bytes_max,
                      struct kv_bytes *ret_text)
{
    const ssize_t i = h2o_find_header_by_str(&req->headers, name, strlen(name), -1);
    char message[160];

    if (i == -1 || req->headers.entries[i].value.len == 0) {
        return true;
    }
    const h2o_iovec_t value = req->headers.entries[i].value;
    char *decoded = h2o_mem_alloc_pool(&req->pool, value.len);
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
    respond_error(req, loop, 400, "invalid_header", message, OUTCOME_NOT_APPLIED);
    return false;
}

/* Adds the guard of If-Match, or of If-None-Match. What is not understood is refused: If-None-Match
 * would hold for every unknown ETag, and the write would replace what the client wants to keep. A list
 * of ETags would need more than one guard, and nobody sends one for a write. */
static bool condition_read(h2o_req_t *req, const h2o_token_t *token, const char *key,
                           size_t key_len, struct change *change)
{
    bool must_match = token == H2O_TOKEN_IF_MATCH;
    ssize_t i = h2o_find_header(&req->headers, token, -1);
    struct etag etag;

    if (i == -1) {
        return true;
    }
    if (!preferences_etag_read(req->headers.entries[i].value, &etag)) {
        return false;
    }
    /* A proxy that packs answers makes ETags weak. By RFC 9110 those never fit If-Match. */
    guard_add(change, (struct kv_guard){{key, key_len},
                                        KV_COMPARE_MOD,
                                        must_match != etag.is_any ? KV_EQUAL : KV_NOT_EQUAL,
                                        etag.is_weak && must_match ? UINT64_MAX : etag.revision});
    return h2o_find_header(&req->headers, token, i) == -1;
}

static bool conditions_read(h2o_req_t *req, struct loop *loop, const char *key, size_t key_len,
                            struct change *change)
{
    if (h2o_find_header(&req->headers, H2O_TOKEN_IF_UNMODIFIED_SINCE, -1) != -1) {
        respond_error(req, loop, 501, "not_implemented",
                      "If-Unmodified-Since is not supported: use If-Match with the ETag",
                      OUTCOME_NOT_APPLIED);
        return false;
    }
    if (!condition_read(req, H2O_TOKEN_IF_MATCH, key, key_len, change) ||
        !condition_read(req, H2O_TOKEN_IF_NONE_MATCH, key, key_len, change)) {
        respond_error(
            req, loop, 400, "invalid_header",
            "If-Match and If-None-Match take one ETag, such as \"12\", or * without quotes",
            OUTCOME_NOT_APPLIED);
        return false;
    }
    return true;
}

bool change_read_origin(h2o_req_t *req, struct loop *loop, struct kv_origin *ret_origin)
{
    *ret_origin = (struct kv_origin){0};
    request_id_read(req, loop, ret_origin);
    return text_read(req, loop, HEADER_AUTHOR, KV_AUTHOR_BYTES_MAX, &ret_origin->author) &&
           text_read(req, loop, HEADER_NOTE, KV_NOTE_BYTES_MAX, &ret_origin->note);
}

/* A writer may learn the revision of its key, but no value, and nothing of other keys. */
static bool change_is_permitted(h2o_req_t *req, struct loop *loop, struct scope key,
                                const struct change_query *query)
{
    return caller_may(req, loop, RIGHT_WRITE, key) &&
           (query->from == 0 || caller_may(req, loop, RIGHT_READ, key)) &&
           (query->locked.n == 0 || caller_may(req, loop, RIGHT_READ | RIGHT_LOCK,
                                               scope_key(query->locked.bytes, query->locked.n)));
}

bool change_read(h2o_req_t *req, struct loop *loop, const char *key, size_t key_len,
                 struct change *ret_change)
{
    ret_change->write.n_guards = 0;
    if (!query_read_change(req, loop, &ret_change->query) ||
        !change_is_permitted(req, loop, scope_key(key, key_len), &ret_change->query) ||
        !change_read_origin(req, loop, &ret_change->write.origin) ||
        !conditions_read(req, loop, key, key_len, ret_change)) {
        return false;
    }
    const struct parameter_text *locked = &ret_change->query.locked;
    if (locked->n > 0) {
        guard_add(ret_change, (struct kv_guard){{locked->bytes, locked->n},
                                                KV_COMPARE_TOKEN,
                                                KV_EQUAL,
                                                ret_change->query.token});
    }
    return true;
}

uint64_t change_expires_ms(uint64_t ttl_ms)
{
    struct timespec now;

    if (ttl_ms == 0) {
        return 0;
    }
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000 + ttl_ms;
}

void change_refuse(h2o_req_t *req, struct loop *loop, bool is_lock_lost, uint64_t present)
{
    if (is_lock_lost) {
        respond_error(req, loop, 412, "lock_lost", "the lock is no longer the one of this token",
                      OUTCOME_NOT_APPLIED);
        return;
    }
    if (present != 0) {
        value_answer_add_etag(req, present);
    }
    const char *text = present == 0 ? "the key does not exist"
                       : h2o_find_header(&req->headers, H2O_TOKEN_IF_MATCH, -1) != -1
                           ? preferences_mismatch_text(req)
                           : "the key exists: see the ETag";
    respond_error(req, loop, 412, "changed", text, OUTCOME_NOT_APPLIED);
}

void change_answer(h2o_req_t *req, struct loop *loop, uint64_t revision)
{
    static const char before[] = "{\"revision\":", after[] = "}\n";
    char text[sizeof(before) + JSON_NUMBER_BYTES + sizeof(after)], *end;

    memcpy(text, before, sizeof(before) - 1);
    end = json_number_write(text + sizeof(before) - 1, revision);
    memcpy(end, after, sizeof(after) - 1);
    end += sizeof(after) - 1;
    respond_json(req, loop, 200, text, (size_t)(end - text));
}

void change_replied(struct request *request, const struct replica_operation *operation)
{
    struct loop *loop = request->loop;
    const size_t *fence = request->own;

    metrics_observe(METRIC_WRITE_LATENCY, loop->replies_us - request->began_us);
    if (operation->status == 0) {
        change_answer(request_take(request), loop, operation->revision);
    } else if (operation->status == REPLICA_REFUSED) {
        change_refuse(request_take(request), loop, fence != NULL && operation->refused_at == *fence,
                      operation->present);
    } else {
        respond_replica_error(request, operation->status, true);
    }
}

/* ---- Carrying it out ---- */

/* request->own is the number of the guard of `locked`, if there is one. */
static void write_submit(struct request *request, const struct change *change, struct kv_change op)
{
    const struct kv_write *write = &change->write;

    if (change->query.locked.n > 0) {
        size_t *fence = h2o_mem_alloc_pool(&request->req->pool, sizeof(*fence));
        *fence = kv_write_first(&write->origin) + write->n_guards - 1;
        request->own = fence;
    }
    op.lease = change->query.lease;
    op.expires_ms = change_expires_ms(change->query.ttl_ms);
    if (change->query.keep) {
        op.flags = change->query.flags; /* Not those of `from` */
        op.keeps_flags = !change->query.has_flags;
        op.keeps_lease = op.lease == 0;
        op.keeps_expiry = op.expires_ms == 0;
    }
    request_submit(request, kv_write_operation(write, &op, change->query.dry_run ? 0 : 1),
                   change_replied);
}

/* A PUT that must first ask about its lease, or for the value that its key had earlier. In the request's pool. */
struct put {
    struct runner runner; /* First */
    struct change change;
    struct kv_change op;
    bool has_asked_past;
};

static void put_continue(struct runner *runner)
{
    struct put *put = (struct put *)runner;
    const struct tiers_record *record = runner->call.record;

    if (native_call_failed(runner, false)) {
        return;
    }
    if (put->change.query.from != 0 && !put->has_asked_past) {
        put->has_asked_past = true;
        kv_get(&runner->call, put->op.key, put->change.query.from);
        runner_run(runner);
        return;
    }
    if (put->has_asked_past && record == NULL) {
        respond_error(request_take(runner->request), runner->loop, 404, "not_found",
                      "the key did not exist at that revision: delete it to go back",
                      OUTCOME_NOT_APPLIED);
        return;
    }
    if (put->has_asked_past) {
        put->op.value = row_of_record(record).value;
        put->op.flags = row_of_record(record).flags;
    }
    write_submit(runner->request, &put->change, put->op);
}

void change_submit(h2o_req_t *req, struct loop *loop, const struct change *change,
                   struct kv_change op)
{
    const struct change_query *query = &change->query;
    struct request *request;
    struct put *put;

    op.flags = query->flags;
    if (query->from == 0 && query->lease == 0) {
        if ((request = request_new(req, loop)) != NULL) {
            write_submit(request, change, op);
        }
    } else if (query->from != 0 && req->entity.len > 0) {
        respond_error(req, loop, 400, "invalid_body",
                      "with `from` the value comes from the history: send no body",
                      OUTCOME_NOT_APPLIED);
    } else if ((put = native_call_new(req, loop, NULL, sizeof(*put), put_continue)) != NULL) {
        put->change = *change;
        put->op = op;
        kv_lease_permit(&put->runner.call,
                        (struct kv_lease_use){.lease = query->lease, .key = op.key});
        runner_run(&put->runner);
    }
}
