/* The endpoints of /rules, which list, read, set and delete the rules for key prefixes.
 *
 * A rule sets a format, quotas or a write rate for the keys with its prefix, or marks them as
 * secret. state/rules/change.h says which changes a team may make. A call (struct kv_call) is one
 * operation of the key-value core. A runner executes a call for a request, and then invokes a
 * callback.
 */
#include "api/access/rules.h"

#include "api/access/input.h"
#include "api/access/rule_body.h"
#include "base/cluster_version_table.h"
#include "base/text.h"
#include "document/json/writer.h"
#include "document/schema/secrecy.h"
#include "front/http/call_error.h"
#include "front/http/endpoint.h"
#include "front/http/parameters.h"
#include "front/loop/runner.h"
#include "front/rules/rule_rate.h"
#include "front/rules/schema_check.h"
#include "security/rule_json.h"
#include "state/rules/change.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define NUMBER_TEXT_BYTES 48

static_assert(RULE_ROLE_BYTES_MAX == GRANTS_NAME_BYTES_MAX, "a team is named by its role");

static const struct grants_scope whole_cluster = {.shape = GRANTS_SCOPE_CLUSTER};

/* The usual text of RULES_OF_ADMIN advises another name, which does not help a DELETE. */
static const char *refusal_text(const h2o_req_t *req, enum rules_refusal refusal)
{
    if (refusal == RULES_OF_ADMIN && endpoint_method_is(req, "DELETE")) {
        return "the rule is an administrator's: only an administrator can remove it";
    }
    return rules_refusal_text(refusal);
}

static void refuse(h2o_req_t *req, struct loop *loop, enum rules_refusal refusal)
{
    const char *text = refusal_text(req, refusal);
    if (refusal == RULES_NO_RULE) {
        respond_error(req, loop, 404, "no_rule", text, RESPOND_OUTCOME_NOT_APPLIED);
    } else if (refusal == RULES_MISMATCH || refusal == RULES_EXISTS) {
        respond_error(req, loop, 412, "changed", text, RESPOND_OUTCOME_NOT_APPLIED);
    } else if (refusal == RULES_TOO_MANY || refusal == RULES_SHARE_FULL) {
        respond_error(req, loop, 409, "too_many", text, RESPOND_OUTCOME_NOT_APPLIED);
    } else if (refusal == RULES_OF_ADMIN || refusal == RULES_OUTSIDE_GRANT ||
               refusal == RULES_NEEDS_ADMIN) {
        /* This check counts the refusal, and writes it to the audit trail. */
        (void)caller_check(loop, caller_of(req), GRANTS_RIGHT_ADMIN, whole_cluster);
        respond_error(req, loop, 403, "forbidden", text, RESPOND_OUTCOME_NOT_APPLIED);
    } else if (refusal == RULES_MISNAMED) {
        respond_error(req, loop, 400, "invalid_name", text, RESPOND_OUTCOME_NOT_APPLIED);
    } else {
        respond_error(req, loop, 400, "invalid_body", text, RESPOND_OUTCOME_NOT_APPLIED);
    }
}

static bool name_read(h2o_req_t *req, struct loop *loop, h2o_iovec_t path,
                      char ret_name[static RULE_NAME_BYTES_MAX + 1])
{
    const h2o_iovec_t name = endpoint_path_decode(req, path.base, path.len);
    if (name.base == NULL || !rule_name_is_valid(name.base, name.len)) {
        return endpoint_refuse(
            req, loop, 400, "invalid_name",
            "a rule's name has 1 to 255 bytes of UTF-8 without control characters");
    }
    memcpy(ret_name, name.base, name.len + 1);
    return true;
}

static void etag_add(h2o_req_t *req, uint64_t version)
{
    char *text = h2o_mem_alloc_pool(&req->pool, NUMBER_TEXT_BYTES);
    const int n = snprintf(text, NUMBER_TEXT_BYTES, "\"%" PRIu64 "\"", version);
    respond_header(req, &H2O_TOKEN_ETAG->buf, text, (size_t)n);
}

/* ---- Listing the rules, and reading one rule ---- */

struct viewer {
    const struct grants *grants;
    const struct grants_identity *identity;
};

static bool may_use(const void *context, const char *prefix, size_t n)
{
    const struct viewer *viewer = context;
    unsigned char end[RULE_PREFIX_BYTES_MAX + SECRECY_ADDED_BYTES_MAX];
    struct grants_scope scope =
        grants_scope_keys(prefix, n, end, grants_prefix_end(prefix, n, end));
    return authorize_part(viewer->grants, viewer->identity, GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE,
                          &scope);
}

/* Whether the client may see the rule: the client must be allowed to read or write some key with
 * the rule's prefix. A secret rule reaches further keys, and a right on one of those is enough too. */
static bool is_visible(h2o_req_t *req, struct loop *loop, const struct rule *rule)
{
    const struct viewer viewer = {loop_grants(loop), &caller_of(req)->identity};
    if (rule->is_secret) {
        return secrecy_any_prefix(rule->prefix, rule->prefix_len, may_use, &viewer);
    }
    return may_use(&viewer, rule->prefix, rule->prefix_len);
}

static int quota_order(const void *rule, const void *quota)
{
    return rule_order(rule, ((const struct replica_quota *)quota)->rule);
}

/* Appends the field "usage", which tells how much of the rule's quota is used. Appends nothing
 * until this node has counted the keys for this version of the rule. */
static void usage_write(struct text *text, const struct rule *rule,
                        const struct replica_quotas *quotas)
{
    const struct replica_quota *quota =
        bsearch(rule, quotas->items, quotas->n, sizeof(*quotas->items), quota_order);
    char usage[3 * NUMBER_TEXT_BYTES];
    if (quota == NULL || quota->rule != rule || !quota->is_counted) {
        return;
    }
    snprintf(usage, sizeof(usage),
             ",\"usage\":{\"bytes\":%" PRIu64 ",\"keys\":%" PRIu64 ",\"share\":%.15g}",
             quota->bytes, quota->keys, quota->share);
    text_add_string(text, usage);
}

/* Appends the rule as a JSON object. The schema's stored text is copied without parsing, because
 * all schemas together may have 32 MiB. */
static void rule_write(struct text *text, const struct rule *rule,
                       const struct replica_quotas *quotas, bool with_schema)
{
    json_t *object = rule_json(rule);
    char *fields = NULL;
    if (json_object_set_new(object, "version", json_integer((json_int_t)rule->version)) == 0) {
        fields = json_dumps(object, JSON_COMPACT);
    }
    json_decref(object);
    if (fields == NULL) {
        text->failed = true;
        return;
    }
    json_put_raw(text, NULL, fields, strlen(fields) - 1);
    free(fields);
    usage_write(text, rule, quotas);
    if (rule->schema != NULL && !with_schema) {
        text_add_string(text, ",\"has_schema\":true");
    } else if (rule->schema != NULL) {
        json_put_raw(text, "schema", rule->schema, strlen(rule->schema));
    }
    text_add_string(text, "}");
}

static void text_send(h2o_req_t *req, struct loop *loop, struct text *text)
{
    text_add_string(text, "\n");
    if (text->failed) {
        respond_unavailable(req, loop, "out_of_memory", "out of memory", RESPOND_OUTCOME_NONE);
    } else {
        respond_json(req, loop, 200, text->bytes, text->n);
    }
    free(text->bytes);
}

void rules_endpoint(h2o_req_t *req, struct loop *loop)
{
    static const struct parameter known[] = {{"schemas", PARAMETER_FLAG, 0, 0, 0, NULL}};
    static const struct parameter_list parameters = {"schemas", known, 1};
    bool with_schemas = true;
    if (!endpoint_query_read(req, loop, &parameters, &with_schemas, sizeof(with_schemas), NULL)) {
        return;
    }
    const struct rules *rules = loop_rules(loop);
    struct text text = {0};
    struct replica_quotas quotas;
    replica_quotas(loop->server->options.replica, &quotas);
    json_object_begin(&text, NULL);
    json_put_u64(&text, "version", rules->version);
    json_array_begin(&text, "rules");
    for (size_t i = 0; i < rules->n; i++) {
        if (is_visible(req, loop, rules->items[i])) {
            rule_write(&text, rules->items[i], &quotas, with_schemas);
        }
    }
    rules_release(quotas.rules);
    text_add_string(&text, "]}");
    text_send(req, loop, &text);
}

void rule_get_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    char name[RULE_NAME_BYTES_MAX + 1];
    if (!name_read(req, loop, h2o_iovec_init(path, length), name)) {
        return;
    }
    const struct rule *rule = rules_find(loop_rules(loop), name);
    if (rule == NULL || !is_visible(req, loop, rule)) {
        refuse(req, loop, RULES_NO_RULE);
    } else if (!preferences_match_holds(req, rule->version)) {
        refuse(req, loop, RULES_MISMATCH);
    } else {
        struct text text = {0};
        struct replica_quotas quotas;
        replica_quotas(loop->server->options.replica, &quotas);
        rule_write(&text, rule, &quotas, true);
        rules_release(quotas.rules);
        etag_add(req, rule->version);
        text_send(req, loop, &text);
    }
}

/* ---- Setting and deleting a rule ---- */

/* The state of a request that changes a rule. Allocated in the request's pool. */
struct changing {
    struct runner runner;
    struct rules_change change;
    struct rule *rule; /* The rule of a PUT; NULL for a DELETE */
    bool is_dry;
};

/* Sends the response once the cluster has applied or refused the change. */
static void changed(struct runner *runner)
{
    const struct changing *changing = container_of(runner, struct changing, runner);
    const struct replica_operation *operation = runner->call.reply;
    struct loop *loop = runner->loop;
    if (runner->call.error != KV_OK && runner->call.cause == REPLICA_REFUSED) {
        refuse(request_take(runner->request), loop, (enum rules_refusal)operation->present);
        return;
    }
    if (runner->call.error != KV_OK) {
        call_error_respond(runner, true);
        return;
    }
    h2o_req_t *req = request_take(runner->request);
    if (changing->rule != NULL) {
        etag_add(req, operation->present);
    }
    respond_confirmed(req, loop, json_pack("{sI}", "version", (json_int_t)operation->present),
                      operation->lagging);
}

/* Answers a dry run: checks the change against this node's copy of the rules, and changes nothing.
 */
static void dry_answer(h2o_req_t *req, struct loop *loop, const struct rules_change *change)
{
    const struct rules *rules = loop_rules(loop);
    const struct rules *after = NULL;
    const int refusal = rules_change_apply(rules, change, CLUSTER_VERSION_NOW, &after);
    rules_release(after);
    if (refusal == RULES_NO_MEMORY) {
        respond_unavailable(req, loop, "out_of_memory", "out of memory",
                            RESPOND_OUTCOME_NOT_APPLIED);
    } else if (refusal != RULES_ACCEPTED) {
        refuse(req, loop, (enum rules_refusal)refusal);
    } else {
        const char *team = rule_team_is_set(&change->team) ? change->team.role : NULL;
        respond_object(req, loop,
                       json_pack("{sI sb ss*}", "version", (json_int_t)rules->version, "dry_run",
                                 true, "team", team),
                       JSON_COMPACT);
    }
}

/* Finds out whether the caller makes the change as an administrator or for a team, and sets
 * change.team. Returns false if it has sent an error response. */
static bool team_find(struct changing *changing)
{
    struct runner *runner = &changing->runner;
    struct rule_team *team = &changing->change.team;
    const struct grants_role *role = NULL;
    *team = (struct rule_team){0};
    if (!kv_has(&runner->call, GRANTS_RIGHT_ADMIN, whole_cluster)) {
        role = authorize_schema(loop_grants(runner->loop), runner->call.identity,
                                changing->change.name, &team->granted_len);
    }
    if (role != NULL) {
        snprintf(team->role, sizeof(team->role), "%s", role->item.name);
    } else if (!kv_permit(&runner->call, GRANTS_RIGHT_ADMIN | GRANTS_RIGHT_SCHEMA, whole_cluster)) {
        call_error_respond(runner, true);
        return false;
    }
    return true;
}

static void change_submit(struct changing *changing)
{
    struct runner *runner = &changing->runner;
    struct rules_change change = changing->change;
    void *row = NULL;
    if (changing->rule != NULL) {
        changing->rule->team = change.team;
        change.row = row = rule_row_encode(changing->rule, &change.row_bytes);
    }
    if (changing->rule != NULL && row == NULL) {
        respond_unavailable(request_take(runner->request), runner->loop, "out_of_memory",
                            "out of memory", RESPOND_OUTCOME_NOT_APPLIED);
    } else if (changing->is_dry) {
        dry_answer(request_take(runner->request), runner->loop, &change);
    } else {
        kv_operate(&runner->call, replica_rule_new(&change));
        runner_run(runner);
    }
    free(row);
}

/* Converts an If-Match or If-None-Match header into a rule version, where 0 means no condition. No
 * rule has the ETag "0", so that ETag becomes a version that never matches. */
static uint64_t condition_of(const struct write_condition *condition)
{
    if (!condition->is_given) {
        return 0;
    }
    if (condition->etag.is_any) {
        return RULE_ANY_VERSION;
    }
    return condition->etag.revision == 0 ? RULE_ANY_VERSION - 1 : condition->etag.revision;
}

/* Counts a team's change against its rate limit. Returns false if it has sent an error response.
 * That has the code of a quota's rate limit, after which the clients of all releases wait. */
static bool rate_allows(struct changing *changing)
{
    const struct rule_team *team = &changing->change.team;
    struct loop *loop = changing->runner.loop;
    const unsigned wait_s =
        rule_team_is_set(team) ? rule_rate_take(loop->server->rule_rate, team->role) : 0;
    if (wait_s == 0) {
        return true;
    }
    h2o_req_t *req = request_take(changing->runner.request);
    char *text = h2o_mem_alloc_pool(&req->pool, NUMBER_TEXT_BYTES);
    const int n = snprintf(text, NUMBER_TEXT_BYTES, "%u", wait_s);
    respond_header(req, &H2O_TOKEN_RETRY_AFTER->buf, text, (size_t)n);
    return endpoint_refuse(req, loop, 429, "quota_exceeded",
                           "the team has reached its rate limit for changes of rules");
}

/* Allocates the state for a change, adds the request's conditions, and checks the caller's right
 * and rate limit. Returns NULL if it has sent an error response. */
static struct changing *changing_new(const struct write_request *write,
                                     const struct rules_change *change)
{
    struct changing *changing =
        endpoint_runner_new(write->req, write->loop, RUNNER_OWNER_BYTES(changing), changed);
    if (changing == NULL) {
        return NULL;
    }
    changing->change = *change;
    changing->change.match = condition_of(&write->match);
    changing->change.none_match = condition_of(&write->none_match);
    changing->is_dry = write->query.dry_run;
    changing->runner.request->runner = &changing->runner;
    return team_find(changing) && rate_allows(changing) ? changing : NULL;
}

/* Continues a PUT after the check of its schema. The caller's right is checked again, because it
 * may have been revoked meanwhile. */
static void schema_checked(struct request *request, enum document_result result,
                           const struct document_fault *fault)
{
    struct runner *runner = request->runner;
    struct loop *loop = runner->loop;
    char message[sizeof(*fault) + 32];
    if (!team_find(container_of(runner, struct changing, runner))) {
        return;
    }
    if (result == DOCUMENT_FITS) {
        change_submit(container_of(runner, struct changing, runner));
    } else if (result == DOCUMENT_BROKEN) {
        const bool has_place = fault->has_pointer && fault->pointer[0] != '\0';
        snprintf(message, sizeof(message), "in the schema%s%s: %s", has_place ? " at " : "",
                 has_place ? fault->pointer : "", fault->message);
        respond_error(request_take(request), loop, 400, "invalid_body", message,
                      RESPOND_OUTCOME_NOT_APPLIED);
    } else {
        respond_unavailable(request_take(request), loop, "busy",
                            "this node cannot check the schema now", RESPOND_OUTCOME_NOT_APPLIED);
    }
}

void rule_put_endpoint(const struct write_request *write)
{
    h2o_req_t *req = write->req;
    struct loop *loop = write->loop;
    struct rules_change change = {0};
    struct rule *rule = h2o_mem_alloc_pool(&req->pool, sizeof(*rule));
    if (!name_read(req, loop, write->rest, change.name) ||
        !rule_body_read(req, loop, change.name, rule)) {
        return;
    }
    struct changing *changing = changing_new(write, &change);
    if (changing == NULL) {
        return;
    }
    struct request *request = changing->runner.request;
    changing->rule = rule;
    if (rule->schema == NULL) {
        change_submit(changing);
    } else if (!schema_check_begin(request, rule->schema, &changing->change.team, schema_checked)) {
        schema_checked(request, DOCUMENT_NO_MEMORY, NULL);
    }
}

void rule_remove_endpoint(const struct write_request *write)
{
    struct rules_change change = {0};
    if (!name_read(write->req, write->loop, write->rest, change.name)) {
        return;
    }
    struct changing *changing = changing_new(write, &change);
    if (changing != NULL) {
        change_submit(changing);
    }
}
