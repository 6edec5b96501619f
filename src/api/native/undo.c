/* Serves POST /undo: runs one step of an undo (core/kv/undo/undo.h), and encodes what it has found. */
#include "api/native/undo.h"

#include "api/native/call.h"
#include "api/native/history_text.h"
#include "api/native/row.h"
#include "api/native/undo_query.h"
#include "api/native/value_answer.h"
#include "base/utf8.h"
#include "document/json/writer.h"
#include "front/http/endpoint.h"
#include "front/http/fields.h"
#include "front/http/respond.h"
#include "state/rules/rules.h"

#include <inttypes.h>
#include <stdio.h>

#define KEY_SHOWN_BYTES 120 /* An error message cuts a longer key */

struct undoing {
    struct runner runner;
    struct kv_undo undo;
};

static const char *const action_names[UNDO_ACTIONS] = {
    [UNDO_PUT] = "put", [UNDO_DELETE] = "delete", [UNDO_STAY] = "stay", [UNDO_LEAVE] = "leave"};

static void flag_write(struct text *text, const char *name, bool is_set)
{
    if (is_set) {
        json_put_bool(text, name, true);
    }
}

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
    if (entry->rule != NULL) {
        json_put_bytes(text, "rule", entry->rule, strlen(entry->rule));
        json_put_bytes(text, "message", entry->violation, strlen(entry->violation));
    }
    if (entry->overwriter != NULL) {
        json_object_begin(text, "last");
        json_put_u64(text, "revision", entry->overwriter->revision);
        history_text_origin(text, entry->overwriter->time_ms, &entry->overwriter->authorship);
        json_object_end(text);
    }
    flag_write(text, "drops_mark", entry->drops_mark && entry->action == UNDO_PUT);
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
    flag_write(text, "checking", undo->is_checking);
    flag_write(text, "unchecked", undo->is_unchecked);
    flag_write(text, "partial", undo->is_partial);
    flag_write(text, "no_keys", undo->has_no_keys);
    json_put_u64(text, "changed", findings->counts[UNDO_PUT] + findings->counts[UNDO_DELETE]);
    json_put_u64(text, "puts", findings->counts[UNDO_PUT]);
    json_put_u64(text, "deletes", findings->counts[UNDO_DELETE]);
    json_put_u64(text, "unchanged", findings->counts[UNDO_NOTHING]);
    json_put_u64(text, "stayed", findings->counts[UNDO_STAY]);
    json_put_u64(text, "left_out", findings->counts[UNDO_LEAVE]);
    json_put_u64(text, "others", findings->n_unchosen);
    if (undo->has_next) {
        undo_query_cursor_write(text, &undo->next);
    }
    json_array_begin(text, "keys");
    for (size_t i = 0; i < findings->n && !undo->is_checking; i++) {
        const struct undo_entry *entry = &findings->entries[i];
        if (undo->is_dry || entry->reason != NULL || entry->rule != NULL || entry->drops_mark) {
            entry_write(text, undo, entry);
        }
    }
    json_array_end(text);
    json_object_end(text);
    text_add(text, "\n", 1);
}

/* Responds to an error that one key or rule has caused. */
static void culprit_refuse(struct runner *runner, struct kv_bytes culprit)
{
    const struct kv_call *call = &runner->call;
    char key[KEY_SHOWN_BYTES + 1] = "";

    memcpy(key, culprit.at, culprit.n < KEY_SHOWN_BYTES ? culprit.n : KEY_SHOWN_BYTES);
    utf8_repair(key, strlen(key));
    if (call->error == KV_COMPACTED) {
        value_answer_compacted(
            request_take(runner->request), runner->loop, call->oldest,
            "the earlier version of \"%s\" is too old for the history, or erased", key);
    } else if (call->error == KV_TOO_LARGE) {
        endpoint_refuse(request_take(runner->request), runner->loop, 429, "quota_exceeded",
                        "the result would exceed the quota of rule \"%s\"", key);
    } else if (call->error == KV_KEY_NOT_FOUND) {
        endpoint_refuse(
            request_take(runner->request), runner->loop, 404, "not_found",
            "the key did not exist at that revision. For a folder, name a prefix. To go back, "
            "delete the key");
    } else {
        endpoint_refuse(
            request_take(runner->request), runner->loop, 409, "ended",
            "the key had a lease, a lock or a TTL, and has ended: force brings it back as a "
            "permanent key");
    }
}

static bool blames_culprit(enum kv_error error)
{
    return error == KV_COMPACTED || error == KV_TOO_LARGE || error == KV_KEY_NOT_FOUND ||
           error == KV_REFUSED;
}

static void force_advise(struct document_fault *fault)
{
    static const char advice[] = "; force accepts that";
    const size_t n = strnlen(fault->message, sizeof(fault->message) - sizeof(advice));

    memcpy(fault->message + utf8_prefix(fault->message, n), advice, sizeof(advice));
}

static void done(struct runner *runner)
{
    const struct kv_undo *undo = &((struct undoing *)runner)->undo;
    const struct kv_call *call = &runner->call;
    struct text text = {0};

    if (call->error == KV_REPLICA && call->cause == REPLICA_BREAKS_RULE &&
        runner->request->refusal != NULL) {
        force_advise(&runner->request->refusal->fault);
    }
    if (call->error != KV_OK && undo->written != 0) {
        /* No refusal of a repeated step may say that nothing was written. */
        const bool is_passing = call->error == KV_REPLICA && call->cause != REPLICA_BREAKS_RULE;
        respond_replica_error(runner->request, is_passing ? REPLICA_UNKNOWN : REPLICA_FORGOTTEN,
                              true);
    } else if (call->error == KV_TOO_MANY_OPS) {
        endpoint_refuse(request_take(runner->request), runner->loop, 413, "needs_steps",
                        "one revision takes at most %d keys and %zu bytes: in_steps allows several",
                        UNDO_KEYS_MAX, undo->bytes_max);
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
    const h2o_iovec_t query = parts_query(req);
    struct body_error error;

    struct undoing *undoing = native_call_new(req, write->loop, NULL, sizeof(*undoing), done);
    if (undoing == NULL) {
        return;
    }
    struct runner *runner = &undoing->runner;
    undoing->undo.origin = write->origin;
    undoing->undo.bytes_max = write->loop->server->options.max_body_bytes;
    if (!undo_query_read(&runner->call.arena, (struct kv_bytes){query.base, query.len},
                         (struct kv_bytes){req->entity.base, req->entity.len}, &undoing->undo,
                         &error)) {
        fields_refuse(request_take(runner->request), runner->loop, &error);
        return;
    }
    if (undoing->undo.is_dry) {
        runner->request->id = NULL;
        runner->call.request_id = (struct kv_bytes){0};
    }
    kv_undo(&runner->call, &undoing->undo);
    runner_run(runner);
}
