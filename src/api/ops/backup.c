/* Serves GET /backup: streams a backup to the client. Runs on the loop's thread, which never
 * blocks: another thread produces the backup piece by piece (storage/backups.h), and an eventfd
 * signals each piece. libh2o is given one piece at a time.
 *
 * A failure before the first piece is sent as a JSON error. A later failure aborts the response.
 * The client then asks to resume, and either continues where it stopped or gets the error. The end
 * of the caller's access is such a failure.
 */
#include "api/ops/backup.h"

#include "core/storage/backups.h"
#include "front/http/call_error.h"
#include "front/http/caller.h"
#include "front/http/endpoint.h"
#include "front/http/forward.h"
#include "front/http/parameters.h"
#include "front/http/respond.h"
#include "front/loop/caller.h"
#include "front/loop/runner.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>

/* ---- Parsing the query parameters ---- */

struct backup_query {
    enum uri_level level;
    uint64_t id; /* The backup to resume; 0: start a new one */
    uint64_t part;
    bool skips_damaged;
};

static bool backup_query_read(h2o_req_t *req, struct loop *loop, struct backup_query *query)
{
    static const struct parameter list[] = {
        {.name = "level", .kind = PARAMETER_LEVEL, .at = offsetof(struct backup_query, level)},
        {.name = "id",
         .kind = PARAMETER_NUMBER,
         .at = offsetof(struct backup_query, id),
         .min = 1,
         .max = UINT64_MAX},
        {.name = "part",
         .kind = PARAMETER_NUMBER,
         .at = offsetof(struct backup_query, part),
         .max = UINT32_MAX},
        {.name = "skip-damaged",
         .kind = PARAMETER_FLAG,
         .at = offsetof(struct backup_query, skips_damaged)}};
    static const struct parameter_list parameters = {
        .known = "level, id, part and skip-damaged", list, 4};

    *query = (struct backup_query){.level = URI_LEVEL_DEFAULT};
    if (!endpoint_query_read(req, loop, &parameters, query, sizeof(*query), NULL)) {
        return false;
    }
    if (query->part != 0 && query->id == 0) {
        return endpoint_refuse(req, loop, 400, "invalid_query",
                               "only a backup that has an id can go on at a part");
    }
    return true;
}

/* ---- Streaming the backup to the client ---- */

/* The state of one backup download. It is allocated in the request's memory pool. */
struct download {
    h2o_generator_t generator;
    h2o_req_t *req;
    struct loop *loop;
    struct backup_stream *stream;
    h2o_socket_t *wakeup; /* The stream's eventfd. It is readable when a piece may be ready */
    bool begun;
    bool wanted; /* libh2o is ready for the next piece */
};

static void download_disposed(void *pointer)
{
    struct download *download = pointer;

    if (download->wakeup != NULL) {
        h2o_socket_close(download->wakeup);
    }
    if (download->stream != NULL) {
        backup_stream_close(download->stream);
    }
}

static void answer_begin(struct download *download)
{
    h2o_req_t *req = download->req;
    char name[96];
    int n = snprintf(name, sizeof(name), "attachment; filename=\"revision-%" PRIu64 ".tierkv\"",
                     backup_stream_revision(download->stream));

    download->begun = true;
    endpoint_begin(req, download->loop, 200, "application/octet-stream");
    h2o_add_header_by_str(&req->pool, &req->res.headers, H2O_STRLIT("content-disposition"), 0, NULL,
                          h2o_strdup(&req->pool, name, (size_t)n).base, (size_t)n);
    respond_stream(req, &download->generator);
}

static void failure_send(const struct download *download, enum backup_piece kind)
{
    static const struct {
        int status;
        const char *code;
    } answers[] = {[BACKUP_PIECE_FAILED] = {503, "backup_failed"},
                   [BACKUP_PIECE_WAITS] = {503, "backup_waits"},
                   [BACKUP_PIECE_REPAIRS] = {410, "backup_repairs"},
                   [BACKUP_PIECE_DAMAGED] = {500, "backup_damaged"},
                   [BACKUP_PIECE_IN_THE_WAY] = {507, "backup_given_up"}};

    respond_error(download->req, download->loop, answers[kind].status, answers[kind].code,
                  backup_stream_error(download->stream), RESPOND_OUTCOME_NONE);
}

/* Checks that the caller is still an administrator. If not, ends the download, which may free the
 * request and `download`, and returns false. */
static bool download_is_permitted(struct download *download)
{
    h2o_req_t *req = download->req;
    const enum grants_verdict verdict =
        caller_check(download->loop, caller_of(req), GRANTS_RIGHT_ADMIN,
                     (struct grants_scope){.shape = GRANTS_SCOPE_CLUSTER});

    if (verdict == GRANTS_VERDICT_ALLOWED) {
        return true;
    }
    download->wanted = false;
    if (download->begun) {
        h2o_send(req, NULL, 0, H2O_SEND_STATE_ERROR);
    } else {
        caller_refuse(req, download->loop, verdict, GRANTS_RIGHT_ADMIN);
    }
    return false;
}

/* Sends the next piece of the backup, if one is ready. Sending may free the request and `download`.
 */
static void piece_send(struct download *download)
{
    const void *bytes = NULL;
    h2o_iovec_t piece = {0};

    if (!download_is_permitted(download)) {
        return;
    }
    const enum backup_piece kind = backup_stream_next(download->stream, &bytes, &piece.len);
    if (kind == BACKUP_PIECE_LATER) {
        return;
    }
    download->wanted = false;
    if (kind >= BACKUP_PIECE_FAILED && !download->begun) {
        failure_send(download, kind);
        return;
    }
    if (!download->begun) {
        answer_begin(download);
    }
    piece.base = (char *)(uintptr_t)bytes;
    h2o_send(download->req, &piece, kind == BACKUP_PIECE_READY ? 1 : 0,
             kind == BACKUP_PIECE_READY ? H2O_SEND_STATE_IN_PROGRESS
             : kind == BACKUP_PIECE_END ? H2O_SEND_STATE_FINAL
                                        : H2O_SEND_STATE_ERROR);
}

static void on_wakeup(h2o_socket_t *socket, const char *)
{
    struct download *download = socket->data;

    if (download->wanted) {
        piece_send(download);
    } else {
        /* The eventfd stays readable until the piece is taken. The loop would spin for as long as a
         * slow client needs for the previous piece. */
        h2o_socket_read_stop(socket);
    }
}

static void on_proceed(h2o_generator_t *generator, h2o_req_t *)
{
    struct download *download = container_of(generator, struct download, generator);

    download->wanted = true;
    h2o_socket_read_start(download->wakeup, on_wakeup);
    piece_send(download);
}

/* ---- Starting or resuming a backup ---- */

static void respond_refusal(h2o_req_t *req, struct loop *loop, int error)
{
    if (error == BACKUPS_GONE) {
        respond_error(
            req, loop, 410, "backup_gone",
            "this node does not have the snapshot of that backup any more: begin a new one",
            RESPOND_OUTCOME_NONE);
    } else if (error == BACKUPS_BUSY) {
        respond_unavailable(req, loop, "busy", "other backups are being made",
                            RESPOND_OUTCOME_NONE);
    } else {
        respond_unavailable(req, loop, "out_of_memory", "out of memory", RESPOND_OUTCOME_NONE);
    }
}

static void download_begin(h2o_req_t *req, struct loop *loop, struct backup_stream *stream)
{
    struct download *download =
        h2o_mem_alloc_shared(&req->pool, sizeof(*download), download_disposed);
    int copy = fcntl(backup_stream_fd(stream), F_DUPFD_CLOEXEC, 0);

    *download = (struct download){.generator = {.proceed = on_proceed},
                                  .req = req,
                                  .loop = loop,
                                  .stream = stream,
                                  .wanted = true};
    if (copy < 0) {
        respond_unavailable(req, loop, "busy", "too many files are open", RESPOND_OUTCOME_NONE);
        return;
    }
    download->wakeup =
        h2o_evloop_socket_create(loop->context.loop, copy, H2O_SOCKET_FLAG_DONT_READ);
    download->wakeup->data = download;
    h2o_socket_read_start(download->wakeup, on_wakeup);
}

/* Starts the backup after this node has applied everything that the leader had committed. Its
 * snapshot is then as current as the leader's would be. */
static void caught_up(struct runner *runner)
{
    struct loop *loop = runner->loop;
    const struct front_server_options *options = &loop->server->options;

    if (runner->call.error != KV_OK) {
        call_error_respond(runner, false);
        return;
    }
    h2o_req_t *req = request_take(runner->request);
    struct backup_query query;
    if (!caller_may(req, loop, GRANTS_RIGHT_ADMIN,
                    (struct grants_scope){.shape = GRANTS_SCOPE_CLUSTER}) ||
        !backup_query_read(req, loop, &query)) {
        return;
    }
    struct replica_status status;
    struct backup_stream *stream;
    replica_status(options->replica, &status);
    const struct backup_request request = {.cluster_id = status.cluster_id,
                                           .id = query.id,
                                           .part = (uint32_t)query.part,
                                           .skips_damaged = query.skips_damaged};
    const int error = backup_stream_open(options->backups, &request, &stream);
    if (error != 0) {
        respond_refusal(req, loop, error);
    } else {
        download_begin(req, loop, stream);
    }
}

/* Either redirects the client to the leader, or confirms with a quorum that this node's state is
 * current and then calls caught_up().
 *
 * A follower never forwards a request for a new backup to the leader. If the client wants
 * forwarding instead of a redirect, the follower catches up and makes the backup itself. Even the
 * leader asks a quorum first, because another node may have become leader without its knowledge.
 */
static void leader_ask(h2o_req_t *req, struct loop *loop, const struct backup_query *query)
{
    struct runner *runner;

    if (query->id != 0 || !forward_confirms(req, loop)) {
        respond_redirect(req, loop);
    } else if ((runner = endpoint_runner_new(req, loop, sizeof(*runner), caught_up)) != NULL) {
        runner->call.freshness.level = KV_CONFIRMED;
        kv_catch_up(&runner->call);
        runner_run(runner);
    }
}

void backup_endpoint(h2o_req_t *req, struct loop *loop)
{
    const struct front_server_options *options = &loop->server->options;
    struct backup_query query;
    struct backup_stream *stream;
    struct replica_status status;

    if (!backup_query_read(req, loop, &query)) {
        return;
    }
    /* The backup of a large store takes longer than a session token lasts. */
    caller_outlast_token(loop, &http_caller_of(req)->caller);
    replica_status(options->replica, &status);
    if (status.cluster_id == 0 || status.empty) {
        respond_unavailable(req, loop, "no_leader", "this node belongs to no cluster yet",
                            RESPOND_OUTCOME_NONE);
        return;
    }
    if (query.level != URI_LEVEL_STALE && loop_is_shut(loop)) {
        respond_unavailable(req, loop, "no_leader", loop->view.shut_cause, RESPOND_OUTCOME_NONE);
        return;
    }
    const bool is_current =
        query.level == URI_LEVEL_STALE || (status.leads && status.n_voters == 1);
    int error = BACKUPS_GONE;
    if (query.id != 0 || is_current) {
        const struct backup_request request = {.cluster_id = status.cluster_id,
                                               .id = query.id,
                                               .part = (uint32_t)query.part,
                                               .skips_damaged = query.skips_damaged};
        error = backup_stream_open(options->backups, &request, &stream);
    }
    /* An interrupted backup resumes on the node that has its snapshot, whichever node leads now. So
     * a request to resume calls leader_ask() only if this node does not have that snapshot. A new
     * backup calls it if this node's state may be outdated, unless the client allows that. */
    if (error == BACKUPS_GONE && query.level != URI_LEVEL_STALE &&
        (query.id == 0 ? !is_current : !status.leads)) {
        leader_ask(req, loop, &query);
    } else if (error != 0) {
        respond_refusal(req, loop, error);
    } else {
        download_begin(req, loop, stream);
    }
}
