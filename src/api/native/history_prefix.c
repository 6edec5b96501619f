/* Serves GET /history?prefix=P: reads the revisions that changed a prefix with kv_revisions(), and
 * sends them as JSON. Runs on the loop's thread. */
#include "api/native/history.h"

#include "api/native/call.h"
#include "api/native/history_text.h"
#include "api/native/keys.h"
#include "api/native/list_query.h"
#include "api/native/row.h"
#include "core/kv/revisions.h"
#include "document/json/writer.h"
#include "front/http/endpoint.h"
#include "front/http/respond.h"

#include <string.h>

/* The state of one request. It is allocated in the request's memory pool. */
struct run {
    struct runner runner;
    struct kv_revisions asked;
    bool lacks_values; /* A HEAD asks for values, which are not read */
};

/* Writes one change as a JSON object, in the same format as a watch event. */
static void change_write(struct text *text, const struct history_change *change, bool with_value)
{
    const struct kv_row row = {.key = {change->key, change->key_len},
                               .value = {change->value, change->value_len},
                               .create_revision = change->created,
                               .mod_revision = change->revision,
                               .version = change->version,
                               .flags = change->flags,
                               .expires_ms = change->expires_ms,
                               .claims = change->claims};

    json_object_begin(text, NULL);
    json_put_string(text, "type", change->deleted ? "delete" : "put");
    row_write(text, &row, with_value && !change->deleted && !change->is_secret);
    if (change->is_secret) {
        json_put_bool(text, "secret", true);
    }
    json_object_end(text);
}

static void revisions_write(struct text *text, const struct history_changes *found)
{
    const struct history_revisions *back = found->back;

    json_object_begin(text, NULL);
    json_array_begin(text, "revisions");
    for (size_t i = 0; i < back->n; i++) {
        const struct history_revision *revision = &back->revisions[i];
        json_object_begin(text, NULL);
        json_put_u64(text, "revision", revision->revision);
        history_text_origin(text, revision->time_ms, &revision->authorship);
        json_array_begin(text, "changes");
        for (size_t k = 0; k < revision->n; k++) {
            change_write(text, &found->changes[revision->first + k], back->with_values);
        }
        json_array_end(text);
        if (revision->n_left_out > 0) {
            json_put_u64(text, "more", revision->n_left_out);
        }
        json_object_end(text);
    }
    json_array_end(text);
    history_text_reach(text, back->next, found->oldest, back->oldest_ms);
    json_object_end(text);
}

static void done(struct runner *runner)
{
    if (native_call_failed(runner, false)) {
        return;
    }
    if (container_of(runner, struct run, runner)->lacks_values) {
        native_call_answer_headers(runner);
    } else {
        native_call_answer(runner, h2o_iovec_init("", 0), blob_retain(runner->call.page.blob),
                           h2o_iovec_init("\n", 1));
    }
}

/* Returns why the parameters do not go together, or NULL if they do. */
static const char *contradiction_of(const struct list_query *query, bool has_prefix)
{
    const struct parameter_text *prefix = &query->prefix, *start = &query->start;

    if (query->key.n > 0) {
        return has_prefix || start->n > 0 || query->except.n > 0
                   ? "key goes without prefix, start and except"
                   : NULL;
    }
    if (!has_prefix) {
        return "name a key or a prefix: /history/KEY or /history?prefix=P";
    }
    if (start->n > 0 &&
        (start->n < prefix->n || memcmp(start->bytes, prefix->bytes, prefix->n) != 0)) {
        return "start must begin with the prefix";
    }
    return NULL;
}

static void versions_serve(h2o_req_t *req, struct loop *loop, const struct list_query *query)
{
    struct uri_query asked = query->usual;

    asked.before = query->revision;
    asked.limit = query->limit;
    asked.author = query->author;
    asked.values = query->values;
    history_versions_serve(req, loop, (struct kv_bytes){query->key.bytes, query->key.n}, &asked);
}

void history_prefix_endpoint(h2o_req_t *req, struct loop *loop)
{
    enum { GIVEN_PREFIX = 1 };
    static const struct parameter list[] = {
        LIST_PREFIX,
        LIST_MAX_STALE,
        LIST_LEVEL,
        LIST_PEEK,
        {"before", PARAMETER_NUMBER, LIST_MEMBER(revision), 1, UINT64_MAX, "a revision"},
        {"limit", PARAMETER_NUMBER, LIST_MEMBER(limit), 1, URI_LIMIT_MAX,
         "a number from 1 to 1000"},
        {"key", PARAMETER_TEXT, LIST_MEMBER(key), 1, TIERS_LONG_KEY_BYTES_MAX, NULL},
        {"start", PARAMETER_TEXT, LIST_MEMBER(start), 1, TIERS_LONG_KEY_BYTES_MAX + 1, NULL},
        {"except", PARAMETER_TEXT, LIST_MEMBER(except), 1, TIERS_LONG_KEY_BYTES_MAX, NULL},
        {"author", PARAMETER_TEXT, LIST_MEMBER(author), 1, HISTORY_AUTHOR_BYTES_MAX, NULL},
        {.name = "values", .kind = PARAMETER_FLAG, .at = LIST_MEMBER(values)},
    };
    static const struct parameter_list parameters = {
        "key, prefix, start, except, author, before, limit, values, peek, level and max_stale",
        list, sizeof(list) / sizeof(list[0])};
    struct list_query query;
    uint64_t given;

    if (!list_query_read(&parameters, req, loop, &query, &given)) {
        return;
    }
    const char *contradiction = contradiction_of(&query, (given & GIVEN_PREFIX) != 0);
    if (contradiction != NULL) {
        respond_error(req, loop, 400, "invalid_query", contradiction, RESPOND_OUTCOME_NONE);
        return;
    }
    if (query.key.n > 0) {
        versions_serve(req, loop, &query);
        return;
    }
    struct run *run = native_call_new(req, loop, &query.usual, RUNNER_OWNER_BYTES(run), done);
    if (run != NULL) {
        run->lacks_values = query.values && endpoint_method_is(req, "HEAD");
        run->asked =
            (struct kv_revisions){.prefix = {query.prefix.bytes, query.prefix.n},
                                  .start = {query.start.bytes, query.start.n},
                                  .except = {query.except.bytes, query.except.n},
                                  .author = {query.author.bytes, query.author.n},
                                  .before = query.revision != 0 ? query.revision : UINT64_MAX,
                                  .limit = query.limit != 0 ? query.limit : HISTORY_LIMIT_DEFAULT,
                                  .values = query.values && !run->lacks_values,
                                  .encode = revisions_write};
        kv_revisions(&run->runner.call, &run->asked);
        runner_run(&run->runner);
    }
}
