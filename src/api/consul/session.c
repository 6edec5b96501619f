/* See session.h. A session is a lease that lasts twice its TTL without a renewal, as in Consul: clients rely on
 * that. Its text has what the client has said about it. state/session.h says what its end does to keys. */
#include "api/consul/session.h"

#include "api/consul/answer.h"
#include "api/consul/entry.h"
#include "api/consul/lease_look.h"
#include "api/consul/naming/writes.h"
#include "api/consul/poll.h"
#include "api/consul/session_body.h"
#include "api/consul/session_id.h"
#include "api/consul/tree.h"
#include "base/clock.h"
#include "front/topics.h"
#include "http/lease_check.h"
#include "http/lease_maker.h"
#include "http/lease_rule.h"

#include <endian.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LEASE_MS_FOREVER (UINT64_C(1) << 42)
#define PAGE_ROWS_MAX    10000
#define PAGE_BYTES_MAX   (4u << 20)
#define WAITS_MAX        64 /* Each takes memory of the request. Then it is answered, and comes again */

/* ---- Their JSON ---- */

/* Adds the session, unless the row is of another lease. */
static bool session_write(struct text *json, uint64_t lease, const char *text, size_t text_len,
                          uint64_t revision)
{
    char part[128], id[SESSION_ID_BYTES];

    if (!lease_is_session(text, text_len)) {
        return false;
    }
    session_id_print(lease, id);
    snprintf(part, sizeof(part), "%s{\"ID\":\"%s\"", json->n > 1 ? "," : "", id);
    text_add_string(json, part);
    const struct lease_maker maker = lease_maker_read(text, text_len);
    text_add(json, text, maker.kind_len);
    if (maker.name_len > 0) {
        text_add_string(json, ",\"User\":");
        entry_write_key(json, maker.name, maker.name_len);
    }
    revision = revision > 0 ? revision : 1;
    snprintf(part, sizeof(part), ",\"CreateIndex\":%" PRIu64 ",\"ModifyIndex\":%" PRIu64 "}",
             revision, revision);
    text_add_string(json, part);
    return true;
}

/* In the request's pool. */
struct session {
    struct poll poll; /* First */
    struct request *request;
    struct loop *loop;
    uint64_t lease;
    const char *id;   /* As the client has sent it */
    struct text node; /* What the texts of a list must contain; empty: nothing */
    uint64_t stamp;   /* Before the read: no session has begun or ended after this revision */
    unsigned n_waits;
    struct text json;
    struct tiers_range range;
    bool reading;
    unsigned char from[TIERS_KEY_BYTES_MAX + 1], end[REPLICA_LEASE_KEY_BYTES];
};

static void session_disposed(void *pointer)
{
    struct session *session = pointer;

    if (session->reading) {
        tiers_reader_range_cancel(session->loop->reader, &session->range);
    }
    free(session->node.bytes);
    free(session->json.bytes);
}

static void json_send(struct session *session)
{
    struct request *request = session->request;
    struct loop *loop = request->loop;
    struct text json = session->json;
    h2o_req_t *req = request_take(request);

    text_add_string(&json, "]");
    session->json = (struct text){0};
    uint64_t applied = session->poll.applied;
    answer_add_index(
        req, loop, poll_index(&session->poll, applied > session->stamp ? applied : session->stamp));
    answer_json(req, loop, &json);
}

/* ---- Waiting ---- */

static void read_begin(struct session *session, struct request *request)
{
    session->request = request;
    session->stamp = naming_registry_stamp(session->loop->server->options.naming,
                                           naming_topic(NAMING_OF_SESSIONS, ""));
}

static void wait_ended(void *context, h2o_req_t *req, struct loop *loop, enum topic_end end)
{
    struct poll *poll = context;

    if (end == TOPIC_NO_LEADER) {
        answer_text(req, loop, 500, "No cluster leader");
    } else if (end == TOPIC_UNCHANGED) {
        poll_end(req, loop, poll);
    } else {
        poll_ask(req, loop, poll);
    }
}

/* Whether the client knows what has changed up to that revision. It then waits for the next change. */
static bool waits(struct session *session, uint64_t changed)
{
    struct poll *poll = &session->poll;
    const struct topic_wait wait = {.topic = naming_topic(NAMING_OF_SESSIONS, ""),
                                    .after = session->stamp,
                                    .until_ms = poll->until_ms,
                                    .rights = LEASE_RIGHTS_TO_LOOK,
                                    .ended = wait_ended,
                                    .context = poll};

    if (poll->options.index == 0 || poll->is_last || changed > poll->options.index ||
        ++session->n_waits > WAITS_MAX) {
        return false;
    }
    if (poll->options.index >
        poll->applied) { /* The leader says whether there is such a revision */
        poll->options.level = URI_LEVEL_CONSISTENT;
        poll_ask(request_take(session->request), session->loop, poll);
    } else {
        topic_wait(request_take(session->request), session->loop, &wait);
    }
    return true;
}

/* ---- One session ---- */

static void not_found(struct session *session)
{
    struct loop *loop = session->request->loop;
    char text[128];

    snprintf(text, sizeof(text), "Session id '%.64s' not found", session->id);
    answer_text(request_take(session->request), loop, 404, text);
}

static void looked(struct lease_look *look, int status, const struct tiers_record *row)
{
    struct session *session = look->owner;
    struct loop *loop = session->request->loop;
    size_t n;

    if (session->request->req == NULL) {
        return; /* Its time was over */
    }
    if (status != 0 && status != TIERS_NOT_FOUND) {
        answer_tiers_error(request_take(session->request), loop, status);
        return;
    }
    const uint64_t changed = status == 0 ? tiers_record_meta(row)->create_revision : session->stamp;
    /* A restore brings back a session that the client may have seen end. */
    const uint64_t first = naming_registry_first(loop->server->options.naming);
    if (waits(session, changed > first ? changed : first)) {
        return;
    }
    text_add_string(&session->json, "[");
    if (status == 0) {
        const char *text = replica_lease_text(tiers_record_value(row), row->value_len, &n);
        session_write(&session->json, session->lease, text, n,
                      tiers_record_meta(row)->create_revision);
    }
    json_send(session);
}

static void info_read(struct request *request)
{
    struct session *session = request->own;
    struct lease_look *look = lease_look_new(request->req, request->loop);

    read_begin(session, request);
    look->owner = session;
    look->done = looked;
    lease_look(look, session->lease);
}

static void renewed(struct request *request, const struct replica_operation *operation)
{
    struct session *session = request->own;

    if (operation->status == REPLICA_NO_LEASE) {
        not_found(session);
    } else if (operation->status != 0) {
        answer_replica_error(request, operation->status);
    } else {
        info_read(request);
    }
}

/* ---- All sessions ---- */

static bool is_wanted(const struct session *session, const char *text, size_t n)
{
    return (session->node.n == 0 ||
            memmem(text, n, session->node.bytes, session->node.n) != NULL) &&
           lease_rule_lists(session->loop, session->request->caller, text, n);
}

static void page_read(struct session *session, size_t from_len);

static void page_done(struct tiers_range *range, int status)
{
    struct session *session = range->owner;
    const struct tiers_row *row = NULL;

    session->reading = false;
    if (session->request->req == NULL) {
        return;
    }
    if (status != 0) {
        answer_tiers_error(request_take(session->request), session->request->loop, status);
        return;
    }
    for (size_t i = 0; i < range->n; i++) {
        uint64_t lease;
        size_t n;
        row = &range->rows[i];
        const char *text = replica_lease_text(row->value, row->value_len, &n);
        memcpy(&lease, (const char *)row->key + row->key_len - sizeof(lease), sizeof(lease));
        if (is_wanted(session, text, n)) {
            session_write(&session->json, be64toh(lease), text, n, row->meta.create_revision);
        }
    }
    if (session->json.n > TREE_BYTES_MAX) {
        answer_too_large(request_take(session->request), session->loop);
    } else if (range->more && row != NULL) {
        page_read(session,
                  range_key_end(row->key, row->key_len, TIERS_KEY_BYTES_MAX, session->from));
    } else {
        json_send(session);
    }
}

static void page_read(struct session *session, size_t from_len)
{
    struct loop *loop = session->request->loop;
    int status;

    session->range = (struct tiers_range){.space = TIERS_SPACE_SYSTEM,
                                          .from = session->from,
                                          .from_len = from_len,
                                          .to = session->end,
                                          .to_len = sizeof(session->end),
                                          .keys_max = PAGE_ROWS_MAX,
                                          .bytes_max = PAGE_BYTES_MAX,
                                          .values = true,
                                          .done = page_done,
                                          .owner = session};
    status = tiers_reader_range(loop->reader, &session->range);
    session->reading = status == 0;
    if (status != 0) {
        answer_tiers_error(request_take(session->request), loop, status);
    }
}

static void list_read(struct request *request)
{
    struct session *session = request->own;

    read_begin(session, request);
    if (waits(session, session->stamp)) {
        return;
    }
    if (!lease_rule_is_master(request->loop, request->caller)) {
        answer_add_filtered(request->req);
    }
    text_add_string(&session->json, "[");
    replica_lease_key(0, session->from);
    replica_lease_key(UINT64_MAX, session->end);
    page_read(session, REPLICA_LEASE_KEY_BYTES);
}

/* ---- The end of a session ---- */

static void submit(struct request *request, struct replica_operation *operation,
                   void (*replied)(struct request *, const struct replica_operation *))
{
    if (operation != NULL) {
        operation->forward = true;
    }
    request_submit(request, operation, replied);
}

/* The leader frees the session's keys after its end. The command succeeds until none is left, so that it is
 * repeated: the client then reads them as free. A disk may be too slow for that. */
static void ended(struct request *request, const struct replica_operation *operation)
{
    const struct session *session = request->own;
    struct loop *loop = request->loop;
    uint64_t took_ms = (clock_now_us() - request->began_us) / 1000;

    if (operation->status == 0 && took_ms < loop->server->options.request_timeout_ms / 2) {
        submit(request, replica_lease_end_new(session->lease), ended);
    } else if (operation->status == 0 || operation->status == REPLICA_NO_LEASE) {
        answer_bool(request_take(request), loop, true);
    } else {
        answer_replica_error(request, operation->status);
    }
}

static void end_allowed(struct request *request)
{
    const struct session *session = request->own;

    submit(request, replica_lease_end_new(session->lease), ended);
}

/* ---- New sessions ---- */

static void bound(struct request *request)
{
    const struct session *session = request->own;
    struct loop *loop = request->loop;
    char id[SESSION_ID_BYTES];

    session_id_print(session->lease, id);
    answer_value(request_take(request), loop, json_pack("{s:s}", "ID", id));
}

static void created(struct request *request, const struct replica_operation *operation)
{
    const struct session *session = request->own;

    if (operation->status != 0) {
        answer_replica_error(request, operation->status);
    } else {
        naming_session_bind(request, session->lease, bound);
    }
}

static void session_create(struct request *request)
{
    struct session *session = request->own;
    struct loop *loop = request->loop;
    const h2o_iovec_t body_text = request->req->entity;
    struct session_body body;
    char error_text[160];
    int status = session_body_read(body_text.base, body_text.len, loop->server->options.name, &body,
                                   error_text);

    if (status != 0) {
        answer_text(request_take(request), loop, status, error_text);
        return;
    }
    struct text text = {.bytes = body.text, .n = strlen(body.text), .capacity = strlen(body.text)};
    char maker[LEASE_MAKER_TEXT_BYTES];
    text_add_string(&text, lease_maker_sign(request->caller, "", maker));
    session->lease = session_lease_new();
    uint64_t kind =
        COMMAND_LEASE_SESSION | (body.deletes ? COMMAND_LEASE_DELETES : COMMAND_LEASE_RELEASES);
    uint64_t id = htobe64(session->lease);
    const struct command_op op = {.type = COMMAND_OP_PUT,
                                  .key = &id,
                                  .key_len = sizeof(id),
                                  .value = text.bytes,
                                  .value_len = text.n,
                                  .flags = body.ttl_ms > 0 ? 2 * body.ttl_ms : LEASE_MS_FOREVER,
                                  .expires_ms = kind | body.delay_ms << COMMAND_LEASE_DELAY_SHIFT};
    if (text.failed) {
        answer_text(request_take(request), loop, 500, "out of memory");
    } else if (op.value_len > COMMAND_LEASE_TEXT_MAX) {
        answer_text(request_take(request), loop, 400, "The session's name and checks are too long");
    } else {
        submit(request, replica_command_new(COMMAND_LEASE_SET, &op, 1), created);
    }
    free(text.bytes);
}

/* ---- Requests ---- */

static void renewal_allowed(struct request *request)
{
    const struct session *session = request->own;

    submit(request, replica_lease_new(REPLICA_LEASE_RENEW, session->lease), renewed);
}

static void session_renew(struct request *request)
{
    struct session *session = request->own;

    if (session->lease == 0) {
        not_found(session);
    } else {
        lease_check_one(request, (struct lease_use){.lease = session->lease}, renewal_allowed);
    }
}

static void session_destroy(struct request *request)
{
    const struct session *session = request->own;
    struct loop *loop = request->loop;

    if (session->lease == 0) {
        answer_bool(request_take(request), loop, true);
    } else {
        lease_check_one(request, (struct lease_use){.lease = session->lease}, end_allowed);
    }
}

static const struct {
    const char *path; /* A path that ends with a slash has an argument */
    const char *method;
    void (*begin)(struct request *request);
} routes[] = {
    {"create", "PUT", session_create},    {"renew/", "PUT", session_renew},
    {"destroy/", "PUT", session_destroy}, {"info/", "GET", info_read},
    {"list", "GET", list_read},           {"node/", "GET", list_read},
};

static void begin(h2o_req_t *req, struct loop *loop, size_t route, struct session *session)
{
    if (strcmp(routes[route].method, "GET") == 0) {
        session->poll.read = routes[route].begin;
        session->poll.reads_first = true;
        poll_begin(req, loop, &session->poll);
    } else if (query_check(req, loop) && (session->request = request_new(req, loop)) != NULL) {
        session->request->own = session;
        routes[route].begin(session->request);
    }
}

void session_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    for (size_t i = 0; i < sizeof(routes) / sizeof(routes[0]); i++) {
        size_t n = strlen(routes[i].path);
        bool has_argument = routes[i].path[n - 1] == '/';
        if (length < n || memcmp(path, routes[i].path, n) != 0 || (!has_argument && length > n)) {
            continue;
        }
        if (!h2o_memis(req->method.base, req->method.len, routes[i].method, 3)) {
            answer_not_allowed(req, loop, routes[i].method);
            return;
        }
        struct session *session =
            h2o_mem_alloc_shared(&req->pool, sizeof(*session), session_disposed);
        char *argument = h2o_mem_alloc_pool(&req->pool, length - n + 1);
        long decoded = uri_decode(path + n, length - n, argument);
        memset(session, 0, sizeof(*session));
        session->loop = loop;
        argument[decoded > 0 ? decoded : 0] = '\0';
        session->id = argument;
        session->lease = session_id_read(argument, strlen(argument));
        bool of_node = strcmp(routes[i].path, "node/") == 0;
        if (of_node) {
            text_add_string(&session->node, ",\"Node\":");
            entry_write_key(&session->node, argument, strlen(argument));
            session->json.failed = session->node.failed;
        }
        if (has_argument && decoded <= 0) {
            answer_text(req, loop, 400, of_node ? "Missing node name" : "Missing session");
        } else {
            begin(req, loop, i, session);
        }
        return;
    }
    answer_text(req, loop, 404, "");
}
