/* Serves POST /import: parses one step of a migration from another store, and submits it. The state
 * machine decides whether the step may happen.
 *
 * A step is one request of the import protocol. For example, "begin" starts an import, "keys"
 * carries a batch of keys, and "end" completes it.
 */
#include "api/native/import.h"

#include "api/native/call.h"
#include "core/kv/import.h"
#include "front/http/fields.h"
#include "front/http/respond.h"

#include <jansson.h>
#include <string.h>

#define FIELD(name, type, member) BODY_FIELD(name, type, struct kv_import, member)
#define COUNTER(name, member)                                                                      \
    FIELD(name, BODY_AS_INTEGER, member), .min = 1, .max = INT64_MAX,                              \
                                          .allowed = "a whole number from 1 on"
#define RUN                                                                                        \
    {                                                                                              \
        COUNTER("run", run), .is_required = true                                                   \
    }
#define NUMBER                                                                                     \
    {                                                                                              \
        COUNTER("number", number), .is_required = true                                             \
    }
#define REVISION                                                                                   \
    {                                                                                              \
        FIELD("revision", BODY_AS_INTEGER, revision),                                              \
            .max = COMMAND_IMPORT_REVISION_MAX,                                                    \
            .allowed = "a whole number from 0 to 8000000000000000", .is_required = true            \
    }
#define SOURCE                                                                                     \
    {                                                                                              \
        FIELD("source", BODY_AS_STRING, source), .min = 1, .max = COMMAND_IMPORT_SOURCE_BYTES_MAX, \
                                                 .allowed = "1 to 128 characters of ASCII",        \
                                                 .is_required = true                               \
    }

/* The name and the fields of each step. A note has the other store's revision in place of a run. */
static const struct {
    const char *name;
    struct body_field fields[5];
} steps[] = {
    [COMMAND_IMPORT_RAISE] = {"raise", {{.name = "step"}, REVISION}},
    [COMMAND_IMPORT_BEGIN] = {"begin", {{.name = "step"}, SOURCE, RUN}},
    [COMMAND_IMPORT_KEYS] = {"keys", {{.name = "step"}, RUN, NUMBER, {.name = "keys"}}},
    [COMMAND_IMPORT_END] = {"end", {{.name = "step"}, RUN, NUMBER, REVISION}},
    [COMMAND_IMPORT_ABORT] = {"abort", {{.name = "step"}, {COUNTER("run", run)}}},
    [COMMAND_IMPORT_NOTE] = {"note",
                             {{.name = "step"},
                              SOURCE,
                              REVISION,
                              {FIELD("other_revision", BODY_AS_INTEGER, run), .max = INT64_MAX,
                               .is_required = true}}},
};

/* The import step that is being parsed. */
struct step {
    struct kv_import import;
    struct arena arena; /* Owns import.keys, and all strings */
    size_t keys_capacity, value_bytes_max;
};

#define KEY_FIELD(name, type, member) BODY_FIELD(name, type, struct kv_import_key, member)

/* Parses and validates one element of "keys". An element without a value is a delete. */
static bool key_read(struct body_reader *reader, const struct body_object *object, void *context)
{
    static const struct body_field fields[] = {
        {KEY_FIELD("key_base64", BODY_AS_BASE64, key), .min = 1, .max = TIERS_LONG_KEY_BYTES_MAX,
         .allowed = "a key of 1 to 2048 bytes", .is_required = true},
        {KEY_FIELD("value_base64", BODY_AS_BASE64, value)},
        {KEY_FIELD("revision", BODY_AS_INTEGER, revision)},
        {KEY_FIELD("created", BODY_AS_INTEGER, created)},
        {KEY_FIELD("version", BODY_AS_INTEGER, version), .max = INT64_MAX},
        {KEY_FIELD("lease", BODY_AS_DIGITS, lease)},
        {0}};
    struct step *step = context;
    struct kv_import_key key = {0};

    if (!body_fields_read(reader, fields, object, &key)) {
        return false;
    }
    if (key.value.at == NULL && object->n != 1) {
        return body_reader_refuse(reader,
                                  "a put needs value_base64, and a delete has only key_base64");
    }
    if (key.value.at != NULL && (key.version < 1 || key.created < 1 || key.created > key.revision ||
                                 key.revision > COMMAND_IMPORT_REVISION_MAX)) {
        return body_reader_refuse(
            reader, "a put needs a version from 1 on, and created from 1 up to its revision");
    }
    if (key.value.n > step->value_bytes_max) {
        return body_refuse(reader->error, 413, "too_large",
                           "a value has at most %zu bytes (max_value_bytes)",
                           step->value_bytes_max);
    }
    if (step->import.n_keys == COMMAND_OPS_MAX) {
        return body_reader_refuse(reader, "a step has at most %d keys", COMMAND_OPS_MAX);
    }
    if (!arena_reserve(&step->arena, &step->import.keys, step->import.n_keys, &step->keys_capacity,
                       sizeof(key))) {
        return body_refuse(reader->error, 503, "out_of_memory", "out of memory");
    }
    step->import.keys[step->import.n_keys++] = key;
    return true;
}

/* Returns the step that the member "step" names, or 0 if there is none. */
static enum command_import_step step_find(const struct body_member *name)
{
    enum command_import_step step = name != NULL ? COMMAND_IMPORT_NOTE : 0;
    while (step > 0 &&
           !h2o_memis(name->value, name->value_len, steps[step].name, strlen(steps[step].name))) {
        step--;
    }
    return step;
}

static bool is_printable(const char *text)
{
    while (*text >= ' ' && *text <= '~') {
        text++;
    }
    return *text == '\0';
}

/* Reads the body, which has `n` bytes, into step->import. */
static bool step_read(const struct body_object *body, size_t n, struct step *step,
                      struct body_error *ret_error)
{
    struct body_reader reader = {
        .buffer = arena_take(&step->arena, n), .buffer_bytes = n, .error = ret_error};
    struct kv_import *import = &step->import;

    if (reader.buffer == NULL) {
        return body_refuse(ret_error, 503, "out_of_memory", "out of memory");
    }
    *import = (struct kv_import){.step = step_find(body_object_find(body, "step")), .number = 1};
    if (import->step == 0) {
        return body_reader_refuse(&reader, "step must be raise, begin, keys, end, abort or note");
    }
    if (!body_fields_read(&reader, steps[import->step].fields, body, import) ||
        !body_elements_read(&reader, body_object_find(body, "keys"), key_read, step)) {
        return false;
    }
    if (import->step == COMMAND_IMPORT_KEYS && import->n_keys == 0) {
        return body_reader_refuse(&reader, "keys must be a list of 1 to 4096 objects");
    }
    if (import->source != NULL && !is_printable(import->source)) {
        return body_reader_refuse(&reader, "source must be 1 to 128 characters of ASCII");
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
    struct step step = {.value_bytes_max = write->loop->server->options.max_value_bytes};
    const h2o_iovec_t text = write->req->entity;
    struct body_object body = {0};
    struct body_error error;

    if (body_object_read(text.base, text.len, BODY_FIELDS_MAX, &body, &error) &&
        step_read(&body, text.len, &step, &error)) {
        struct runner *runner =
            native_call_new(write->req, write->loop, NULL, sizeof(*runner), done);
        if (runner != NULL) {
            kv_operate(&runner->call, kv_import_operation(&step.import));
            runner_run(runner);
        }
    } else {
        fields_refuse(write->req, write->loop, &error);
    }
    arena_clear(&step.arena);
    body_object_free(&body);
}
