/* Serves POST /undo: runs one step of an undo (core/kv/undo.h), and encodes what it has found. */
#include "api/native/undo.h"

#include "api/native/call.h"
#include "api/native/row.h"
#include "api/native/undo_query.h"
#include "api/native/value_answer.h"
#include "base/json/writer.h"
#include "base/utf8.h"
#include "front/http/respond.h"

#include <inttypes.h>
#include <stdio.h>

#define KEY_SHOWN_BYTES 120 /* An error message cuts a longer key */

struct undoing {
    struct runner runner;
    struct kv_undo undo;
};

static const char *const action_names[UNDO_ACTIONS] = {
    [UNDO_PUT] = "put", [UNDO_DELETE] = "delete", [UNDO_STAY] = "stay", [UNDO_LEAVE] = "leave"};

static void version_write(struct text *text, const char *name, const struct kv_row *row,
                          bool with_value)
{
    if (row->mod_revision != 0) {
        json_object_begin(text, name);
        row_write(text, row, with_value);
        json_object_end(text);
    }
}

static void entry_write(struct text *text, const struct kv_undo *undo,
                        const struct undo_entry *entry)
{
    json_object_begin(text, NULL);
    json_put_bytes(text, "key", entry->key.at, entry->key.n);
    json_put_string(text, "action", action_names[entry->action]);
    if (entry->reason != NULL) {
        json_put_string(text, "reason", entry->reason);
    }
    if (entry->drops_mark && entry->action == UNDO_PUT) {
        json_put_bool(text, "drops_mark", true);
    }
    version_write(text, "now", &entry->now, undo->shows_values && !entry->is_damaged);
    if (undo->is_dry) {
        version_write(text, "then", &entry->then, undo->shows_values);
    }
    json_object_end(text);
}

static void answer_write(struct text *text, const struct kv_undo *undo)
{
    const struct undo_findings *findings = &undo->findings;

    json_object_begin(text, NULL);
    json_put_u64(text, "since", undo->cursor.since);
    json_put_u64(text, "until", undo->until);
    if (undo->written != 0) {
        json_put_u64(text, "revision", undo->written);
    }
    if (undo->is_checking) {
        json_put_bool(text, "checking", true);
    }
    if (undo->is_unchecked) {
        json_put_bool(text, "unchecked", true);
    }
    json_put_u64(text, "changed", findings->counts[UNDO_PUT] + findings->counts[UNDO_DELETE]);
    json_put_u64(text, "unchanged", findings->counts[UNDO_NOTHING]);
    json_put_u64(text, "stayed", findings->counts[UNDO_STAY]);
    json_put_u64(text, "left_out", findings->counts[UNDO_LEAVE]);
    if (undo->has_next) {
        undo_query_cursor_write(text, &undo->next);
    }
    json_array_begin(text, "keys");
    for (size_t i = 0; i < findings->n && !undo->is_checking; i++) {
        const struct undo_entry *entry = &findings->entries[i];
        if (undo->is_dry || entry->reason != NULL || entry->drops_mark) {
            entry_write(text, undo, entry);
        }
    }
    json_array_end(text);
    json_object_end(text);
    text_add(text, "\n", 1);
}

static void refuse(struct runner *runner, int status, const char *code, const char *message)
{
    respond_error(request_take(runner->request), runner->loop, status, code, message,
                  RESPOND_OUTCOME_NOT_APPLIED);
}

/* Responds to an error that one key or rule has caused. */
static void culprit_refuse(struct runner *runner, struct kv_bytes culprit)
{
    const struct kv_call *call = &runner->call;
    char key[KEY_SHOWN_BYTES + 1] = "", message[KEY_SHOWN_BYTES + GRANTS_NAME_BYTES_MAX + 128];

    memcpy(key, culprit.at, culprit.n < KEY_SHOWN_BYTES ? culprit.n : KEY_SHOWN_BYTES);
    utf8_repair(key, strlen(key));
    if (call->error == KV_COMPACTED) {
        value_answer_compacted(
            request_take(runner->request), runner->loop, call->oldest,
            "the earlier version of \"%s\" is too old for the history, or erased", key);
    } else if (call->error == KV_TOO_LARGE) {
        snprintf(message, sizeof(message), "the result would exceed the quota of rule \"%s\"", key);
        refuse(runner, 429, "quota_exceeded", message);
    } else if (call->error == KV_KEY_NOT_FOUND) {
        refuse(runner, 404, "not_found",
               "the key did not exist at that revision: delete it to go back");
    } else if (call->error == KV_REFUSED) {
        refuse(runner, 409, "ended",
               "the key had a lease, a lock or a TTL, and has ended: force brings it back as a "
               "permanent key");
    } else {
        snprintf(message, sizeof(message),
                 "%s lacks the right admin, which the earlier value of the secret key \"%s\" needs",
                 call->identity->name, key);
        respond_error_with(request_take(runner->request), runner->loop, 403, "forbidden", message,
                           RESPOND_OUTCOME_NOT_APPLIED, RESPOND_FIELD("reason", "secret"));
    }
}

static bool blames_culprit(enum kv_error error)
{
    return error == KV_COMPACTED || error == KV_TOO_LARGE || error == KV_KEY_NOT_FOUND ||
           error == KV_REFUSED || error == KV_DENIED;
}

static void done(struct runner *runner)
{
    const struct kv_undo *undo = &((struct undoing *)runner)->undo;
    const struct kv_call *call = &runner->call;
    struct text text = {0};
    char message[160];

    if (call->error == KV_TOO_MANY_OPS) {
        snprintf(message, sizeof(message),
                 "one revision takes at most %d keys and %zu bytes: in_steps allows several",
                 UNDO_KEYS_MAX, undo->bytes_max);
        refuse(runner, 413, "needs_steps", message);
    } else if (undo->culprit.n > 0 && blames_culprit(call->error)) {
        culprit_refuse(runner, undo->culprit);
    } else if (!native_call_failed(runner, !undo->is_dry)) {
        answer_write(&text, undo);
        native_call_answer(runner, h2o_iovec_init("", 0), kv_call_blob(&runner->call, &text),
                           h2o_iovec_init("", 0));
    }
}

void undo_endpoint(const struct write_request *write)
{
    h2o_req_t *req = write->req;
    const size_t query_at = req->query_at != SIZE_MAX ? req->query_at + 1 : req->path.len;
    struct body_error error;

    /* A repeated undo finds its keys restored, so it needs no saved result. */
    http_caller_of(req)->request_id = NULL;
    struct undoing *undoing = native_call_new(req, write->loop, NULL, sizeof(*undoing), done);
    if (undoing == NULL) {
        return;
    }
    struct runner *runner = &undoing->runner;
    undoing->undo.origin = write->origin;
    undoing->undo.bytes_max = write->loop->server->options.max_body_bytes;
    if (!undo_query_read(&runner->call.arena,
                         (struct kv_bytes){req->path.base + query_at, req->path.len - query_at},
                         (struct kv_bytes){req->entity.base, req->entity.len}, &undoing->undo,
                         &error)) {
        refuse(runner, error.status, error.code, error.message);
        return;
    }
    kv_undo(&runner->call, &undoing->undo);
    runner_run(runner);
}
