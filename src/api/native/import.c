/* Serves POST /import: parses one step of a migration from another store, and submits it. The state
 * machine decides whether the step may happen.
 *
 * A step is one request of the import protocol. For example, "begin" starts an import, "keys"
 * carries a batch of keys, and "end" completes it.
 */
#include "api/native/import.h"

#include "api/native/call.h"
#include "base/base64.h"
#include "core/kv/import.h"
#include "document/json/tree.h"
#include "front/http/body.h"
#include "front/http/respond.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

/* The import step that is being parsed, and the error if parsing fails. */
struct step {
    struct kv_import import;
    struct arena arena; /* Owns import.keys and their decoded bytes */
    struct body_error error;
};

static bool refuse(struct step *step, const char *what)
{
    return body_refuse(&step->error, 400, "invalid_body", "%s", what);
}

static bool out_of_memory(struct step *step)
{
    return body_refuse(&step->error, 503, "out_of_memory", "out of memory");
}

static bool bytes_read(struct step *step, const char *text, struct kv_bytes *ret_bytes)
{
    const size_t n = strlen(text);
    char *bytes = arena_take(&step->arena, n + 1);
    ret_bytes->at = bytes;
    if (bytes == NULL) {
        return out_of_memory(step);
    }
    if (!base64_decode(text, n, bytes, &ret_bytes->n)) {
        return refuse(step, "key_base64 and value_base64 must be base64");
    }
    return true;
}

static bool lease_read(const char *text, uint64_t *ret_lease)
{
    errno = 0;
    *ret_lease = strtoull(text, NULL, 10);
    return *text != '\0' && text[strspn(text, "0123456789")] == '\0' && errno == 0;
}

/* Parses and validates one element of "keys". An element without a value is a delete. Returns false
 * with step->error set if that fails. */
static bool key_read(struct step *step, json_t *object, size_t value_bytes_max,
                     struct kv_import_key *ret_key)
{
    const char *key = NULL, *value = NULL, *lease = "0";
    json_int_t revision = 0, created = 0, version = 0;
    json_error_t error;

    if (json_unpack_ex(object, &error, JSON_STRICT, "{ss s?s s?I s?I s?I s?s}", "key_base64", &key,
                       "value_base64", &value, "revision", &revision, "created", &created,
                       "version", &version, "lease", &lease) != 0) {
        return body_refuse(&step->error, 400, "invalid_body", "keys: %.100s", error.text);
    }
    *ret_key = (struct kv_import_key){
        .revision = (uint64_t)revision, .created = (uint64_t)created, .version = (uint64_t)version};
    if (!bytes_read(step, key, &ret_key->key)) {
        return false;
    }
    if (ret_key->key.n == 0 || ret_key->key.n > TIERS_LONG_KEY_BYTES_MAX) {
        return refuse(step, "a key has 1 to 2048 bytes");
    }
    if (value == NULL) {
        if (json_object_size(object) != 1) {
            return refuse(step, "a put needs value_base64, and a delete has only key_base64");
        }
        return true;
    }
    if (version < 1 || created < 1 || created > revision ||
        (uint64_t)revision > COMMAND_IMPORT_REVISION_MAX || !lease_read(lease, &ret_key->lease)) {
        return refuse(step, "a put needs a version from 1 on, created from 1 up to its revision, "
                            "and digits as its lease");
    }
    if (!bytes_read(step, value, &ret_key->value)) {
        return false;
    }
    if (ret_key->value.n > value_bytes_max) {
        return body_refuse(&step->error, 413, "too_large",
                           "a value has at most %zu bytes (max_value_bytes)", value_bytes_max);
    }
    return true;
}

/* Returns the import step with this name, or 0 if there is none. */
static enum command_import_step step_find(const char *name)
{
    static const char *const names[] = {
        [COMMAND_IMPORT_RAISE] = "raise", [COMMAND_IMPORT_BEGIN] = "begin",
        [COMMAND_IMPORT_KEYS] = "keys",   [COMMAND_IMPORT_END] = "end",
        [COMMAND_IMPORT_ABORT] = "abort", [COMMAND_IMPORT_NOTE] = "note"};
    enum command_import_step step = COMMAND_IMPORT_NOTE;
    while (step > 0 && strcmp(name, names[step]) != 0) {
        step--;
    }
    return step;
}

static bool source_is_valid(const char *source)
{
    size_t n = 0;
    while (source[n] >= ' ' && source[n] <= '~') {
        n++;
    }
    return source[n] == '\0' && n >= 1 && n <= COMMAND_IMPORT_SOURCE_BYTES_MAX;
}

/* Parses the body's top-level fields into step->import, and refuses fields that this kind of step
 * does not take. For the step "keys", *keys gets the unparsed list. */
static bool members_read(struct step *step, json_t *root, json_t **keys)
{
    const char *name = json_string_value(json_object_get(root, "step")), *source = NULL;
    const enum command_import_step kind = name != NULL ? step_find(name) : 0;
    json_int_t run = 1, number = 1, revision = 0, other = 0;
    json_error_t error;
    int failed;

    switch (kind) {
    case COMMAND_IMPORT_RAISE:
        failed = json_unpack_ex(root, &error, JSON_STRICT, "{ss sI}", "step", &name, "revision",
                                &revision);
        break;
    case COMMAND_IMPORT_BEGIN:
        failed = json_unpack_ex(root, &error, JSON_STRICT, "{ss ss sI}", "step", &name, "source",
                                &source, "run", &run);
        break;
    case COMMAND_IMPORT_KEYS:
        failed = json_unpack_ex(root, &error, JSON_STRICT, "{ss sI sI so}", "step", &name, "run",
                                &run, "number", &number, "keys", keys);
        break;
    case COMMAND_IMPORT_END:
        failed = json_unpack_ex(root, &error, JSON_STRICT, "{ss sI sI sI}", "step", &name, "run",
                                &run, "number", &number, "revision", &revision);
        break;
    case COMMAND_IMPORT_ABORT:
        failed = json_unpack_ex(root, &error, JSON_STRICT, "{ss s?I}", "step", &name, "run", &run);
        break;
    case COMMAND_IMPORT_NOTE:
        failed = json_unpack_ex(root, &error, JSON_STRICT, "{ss ss sI sI}", "step", &name, "source",
                                &source, "revision", &revision, "other_revision", &other);
        break;
    default:
        return refuse(step, "step must be raise, begin, keys, end, abort or note");
    }
    if (failed != 0) {
        return body_refuse(&step->error, 400, "invalid_body", "%s: %.100s", name, error.text);
    }
    if (run < 1 || number < 1 || other < 0 || (uint64_t)revision > COMMAND_IMPORT_REVISION_MAX) {
        return refuse(step, "run and number begin at 1, and a revision is 0 to 8000000000000000");
    }
    step->import = (struct kv_import){.step = kind,
                                      .source = source,
                                      .run = json_object_get(root, "run") != NULL ? (uint64_t)run
                                                                                  : (uint64_t)other,
                                      .number = (uint64_t)number,
                                      .revision = (uint64_t)revision};
    if (source != NULL && !source_is_valid(source)) {
        return refuse(step, "a source has 1 to 128 characters of ASCII");
    }
    return true;
}

/* Parses the whole body into step->import, which borrows from `root`. Returns false with
 * step->error set if that fails. */
static bool step_read(struct step *step, json_t *root, size_t value_bytes_max)
{
    json_t *keys = NULL;

    if (!json_is_object(root)) {
        return refuse(step, "the body must be a JSON object");
    }
    if (!members_read(step, root, &keys)) {
        return false;
    }
    const size_t n = json_array_size(keys);
    if (keys != NULL && (n == 0 || n > COMMAND_OPS_MAX)) {
        return refuse(step, "keys must be a list of 1 to 4096 objects");
    }
    step->import.n_keys = n;
    step->import.keys = arena_take(&step->arena, (n + 1) * sizeof(*step->import.keys));
    if (step->import.keys == NULL) {
        return out_of_memory(step);
    }
    for (size_t i = 0; i < n; i++) {
        if (!key_read(step, json_array_get(keys, i), value_bytes_max, &step->import.keys[i])) {
            return false;
        }
    }
    return true;
}

static void refusal_answer(h2o_req_t *req, struct loop *loop, uint64_t refusal)
{
    if (refusal == COMMAND_IMPORT_NOT_EMPTY) {
        respond_error(req, loop, 409, "not_empty",
                      "only a cluster without keys can keep the revisions of another store",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    respond_error(req, loop, 409, "other_import",
                  refusal == COMMAND_IMPORT_OTHER_SOURCE
                      ? "an import of another source or prefix is unfinished: repeat that one, or "
                        "end it with: tierkv import --abort"
                      : "this import was aborted, or a later one has taken over",
                  RESPOND_OUTCOME_NOT_APPLIED);
}

static void done(struct runner *runner)
{
    const struct kv_call *call = &runner->call;

    if (call->error == KV_REPLICA && call->cause == REPLICA_REFUSED) {
        refusal_answer(request_take(runner->request), runner->loop, call->reply->present);
    } else if (!native_call_failed(runner, true)) {
        respond_confirmed(request_take(runner->request), runner->loop,
                          json_pack("{sI}", "revision", (json_int_t)call->reply->revision), NULL);
    }
}

void import_endpoint(const struct write_request *write)
{
    const h2o_iovec_t body = write->req->entity;
    struct step step = {0};
    json_t *root = NULL;

    if (body.len > 0 && json_tree_fits(body.base, body.len)) {
        root = json_loadb(body.base, body.len, JSON_REJECT_DUPLICATES, NULL);
    }
    if (step_read(&step, root, write->loop->server->options.max_value_bytes)) {
        struct runner *runner =
            native_call_new(write->req, write->loop, NULL, sizeof(*runner), done);
        if (runner != NULL) {
            kv_operate(&runner->call, kv_import_operation(&step.import));
            runner_run(runner);
        }
    } else {
        respond_error(write->req, write->loop, step.error.status, step.error.code,
                      step.error.message, RESPOND_OUTCOME_NOT_APPLIED);
    }
    arena_clear(&step.arena);
    json_decref(root);
}
