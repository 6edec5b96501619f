/* Turns applied commands, logins and refusals into events of the audit trail. audit_file.c writes
 * them. */
#include "security/audit.h"

#include "base/clock.h"
#include "security/audit_claims.h"
#include "security/audit_file.h"
#include "security/grant_json.h"
#include "security/rule_json.h"
#include "state/catalog/catalog_txn.h"
#include "state/command/signature.h"
#include "state/rules/change.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REFUSALS_PER_S_MAX 100
#define PATH_BYTES_MAX     256

struct audit {
    struct audit_file *file;
    /* The Raft log position of the last command that the audit file had recorded when it was
     * opened. Commands up to this position are not recorded again. */
    struct audit_change last;

    pthread_mutex_t mutex; /* Guards the following fields */
    uint64_t second, n_refusals;
    /* The number of refused requests that got no audit line because of the rate limit, and that no
     * "refusals_left_out" line has reported yet. */
    uint64_t n_left_out;
};

int audit_open(const char *path, struct audit **ret_audit, char *error_text, size_t error_text_size)
{
    struct audit *audit = calloc(1, sizeof(*audit));
    if (audit == NULL || audit_file_open(path, &audit->file, &audit->last) != 0) {
        snprintf(error_text, error_text_size, "audit-log %s: %s", path, strerror(errno));
        free(audit);
        return -1;
    }
    pthread_mutex_init(&audit->mutex, NULL);
    *ret_audit = audit;
    return 0;
}

static void left_out_tell(struct audit *audit)
{
    if (audit->n_left_out > 0) {
        audit_file_put(audit->file, &(struct audit_event){.event = "refusals_left_out",
                                                          .time_ms = clock_wall_ms(),
                                                          .count = audit->n_left_out});
    }
    audit->n_left_out = 0;
}

void audit_close(struct audit *audit)
{
    if (audit != NULL) {
        left_out_tell(audit);
        audit_file_close(audit->file);
        pthread_mutex_destroy(&audit->mutex);
        free(audit);
    }
}

/* ---- Recording the commands that are applied from the Raft log ---- */

/* Indexes into audit_event.texts. */
enum { SUBJECT, DETAIL, USER, AUTHOR, NOTE };

static struct audit_text text_of(const char *name, const char *text)
{
    return (struct audit_text){name, text, strlen(text)};
}

/* key_tell() and the functions after it, up to op_tell(), each fill in the audit event for one kind
 * of operation. They return the event's name, or NULL if the operation is not recorded. */
static const char *key_tell(const struct command_op *op, struct audit_event *event)
{
    static const char *const names[] = {[COMMAND_OP_PUT] = "put",
                                        [COMMAND_OP_DELETE] = "delete",
                                        [COMMAND_OP_DELETE_RANGE] = "delete_range",
                                        [COMMAND_OP_LOCK] = "lock",
                                        [COMMAND_OP_UNLOCK] = "unlock"};
    if (op->type == COMMAND_OP_AUTHOR) {
        event->texts[AUTHOR] = (struct audit_text){"by", op->key, op->key_len};
    } else if (op->type == COMMAND_OP_NOTE) {
        event->texts[NOTE] = (struct audit_text){"note", op->key, op->key_len};
    }
    event->lease = op->lease;
    event->texts[SUBJECT] = (struct audit_text){"key", op->key, op->key_len};
    event->texts[DETAIL] = (struct audit_text){
        "end", op->value, op->type == COMMAND_OP_DELETE_RANGE ? op->value_len : 0};
    return op->type <= COMMAND_OP_UNLOCK ? names[op->type] : NULL;
}

static const char *name_tell(const struct command_op *op, struct audit_event *event)
{
    static const char *const kinds[] = {
        [CATALOG_NODE] = "node_id", [CATALOG_SERVICE] = "service", [CATALOG_CHECK] = "check"};
    const enum catalog_verb verb = *(const unsigned char *)op->key;
    struct catalog_item item;
    if (op->type == COMMAND_OP_REQUEST || verb == CATALOG_EXPECT || verb == CATALOG_TRIM ||
        !catalog_item_decode(op->value, op->value_len, &item) || item.kind > CATALOG_CHECK) {
        return NULL;
    }
    event->texts[SUBJECT] = text_of("node", item.node);
    event->texts[DETAIL] = text_of(kinds[item.kind], item.id);
    return verb == CATALOG_REMOVE                             ? "deregister"
           : verb == CATALOG_REPORT || verb == CATALOG_RESULT ? "health"
                                                              : "register";
}

/* Storage for those strings of an event that do not point into its command. */
struct made {
    char raft_id[17];
    char *members; /* A JSON object from malloc(), or NULL */
};

/* Makes the members of a JSON object the subject of the event, and releases the object. */
static void members_tell(json_t *members, struct made *made, struct audit_event *event)
{
    made->members = json_dumps(members, JSON_COMPACT);
    json_decref(members);
    event->texts[SUBJECT] = text_of(AUDIT_MEMBERS, made->members != NULL ? made->members : "");
}

static const char *grant_tell(const struct command_op *op, struct made *made,
                              struct audit_event *event)
{
    if (op->type == COMMAND_OP_REQUEST) {
        return NULL;
    }
    struct grants_change *change = grants_change_decode(op->value, op->value_len);
    if (change == NULL) {
        return NULL;
    }
    members_tell(grant_json_change(change), made, event);
    const enum grants_verb verb = change->verb;
    free(change);
    return grants_verb_name(verb);
}

static const char *rule_tell(const struct command_op *op, struct made *made,
                             struct audit_event *event)
{
    struct rules_change change;
    struct rule *rule = NULL;
    if (op->type == COMMAND_OP_REQUEST || !rules_change_decode(op->value, op->value_len, &change)) {
        return NULL;
    }
    json_t *members;
    if (rule_row_decode(change.name, 0, change.row, change.row_bytes, &rule) == RULES_ACCEPTED) {
        members = rule_json(rule);
    } else {
        members = json_pack("{ss ss*}", "name", change.name, "team",
                            rule_team_is_set(&change.team) ? change.team.role : NULL);
    }
    if (rule != NULL && rule->schema != NULL) {
        json_object_set_new(members, "schema_bytes",
                            json_integer((json_int_t)strlen(rule->schema)));
    }
    members_tell(members, made, event);
    rule_release(rule);
    return change.row != NULL ? "rule_set" : "rule_remove";
}

static const char *import_tell(const struct command_op *op, struct audit_event *event)
{
    static const char *const names[] = {[COMMAND_IMPORT_RAISE] = "revision_raise",
                                        [COMMAND_IMPORT_BEGIN] = "import_begin",
                                        [COMMAND_IMPORT_END] = "import_end",
                                        [COMMAND_IMPORT_ABORT] = "import_abort",
                                        [COMMAND_IMPORT_NOTE] = "import_note"};
    if (op->type != COMMAND_OP_GUARD) {
        return key_tell(op, event);
    }
    if (op->expires_ms == COMMAND_IMPORT_BEGIN || op->expires_ms == COMMAND_IMPORT_NOTE) {
        event->texts[SUBJECT] = (struct audit_text){"store", op->key, op->key_len};
    }
    return names[op->expires_ms];
}

static const char *op_tell(enum command_type type, const struct command_op *op, struct made *made,
                           struct audit_event *event)
{
    switch (type) {
    case COMMAND_WRITE:
    case COMMAND_TXN:
        return key_tell(op, event);
    case COMMAND_EXPIRE:
        key_tell(op, event);
        return "expire";
    case COMMAND_ERASE:
        return key_tell(op, event) == NULL     ? NULL
               : op->type == COMMAND_OP_DELETE ? "erase"
                                               : "erase_range";
    case COMMAND_IMPORT:
        return import_tell(op, event);
    case COMMAND_CATALOG:
        return name_tell(op, event);
    case COMMAND_GRANT:
        return grant_tell(op, made, event);
    case COMMAND_RULE:
        return rule_tell(op, made, event);
    case COMMAND_LEASE_SET:
    case COMMAND_LEASE_END:
        if (op->type == COMMAND_OP_REQUEST) {
            return NULL;
        }
        event->lease = command_id_decode(op->key);
        return type == COMMAND_LEASE_SET ? "lease_add" : "lease_end";
    case COMMAND_COMPACT:
        return "compact";
    case COMMAND_MEMBER_SET:
    case COMMAND_MEMBER_REMOVE:
        snprintf(made->raft_id, sizeof(made->raft_id), "%016llx",
                 (unsigned long long)command_id_decode(op->key));
        event->texts[SUBJECT] = text_of("raft_id", made->raft_id);
        return type == COMMAND_MEMBER_SET ? "member_set" : "member_remove";
    default:
        return NULL;
    }
}

static bool is_written(const struct audit_change *last, const struct audit_change *change)
{
    return change->cluster_id == last->cluster_id &&
           (change->index < last->index ||
            (change->index == last->index && change->number <= last->number));
}

void audit_change(struct audit *audit, const struct audit_change *change,
                  struct command_view command)
{
    if (audit == NULL || change->cluster_id == 0 || is_written(&audit->last, change)) {
        return;
    }
    struct audit_event event = {
        .time_ms = command.time_ms,
        .change = *change,
        .texts = {{.name = "key"}, {.name = "end"}, {.name = "user"}, {.name = "by"}}};
    struct command_signature signature;
    if (command_signature_read(&command, &signature)) {
        event.has_source = true;
        memcpy(event.source.bytes, signature.address, sizeof(event.source.bytes));
        event.texts[USER] = (struct audit_text){"user", signature.user, signature.user_len};
    }
    for (struct command_op op; command_view_take(&command, &op);) {
        struct made made = {0};
        event.event = op_tell(command.type, &op, &made, &event);
        if (event.event != NULL) {
            audit_file_put(audit->file, &event);
        }
        free(made.members);
    }
}

/* ---- Requests that this node has received ---- */

static bool refusal_is_told(struct audit *audit)
{
    const uint64_t second = clock_now_ms() / 1000;
    pthread_mutex_lock(&audit->mutex);
    if (second != audit->second) {
        audit->second = second;
        audit->n_refusals = 0;
        left_out_tell(audit);
    }
    const bool told = ++audit->n_refusals <= REFUSALS_PER_S_MAX;
    audit->n_left_out += !told;
    pthread_mutex_unlock(&audit->mutex);
    return told;
}

static struct audit_event event_of(const char *name, const char *user, const struct source *source)
{
    return (struct audit_event){.event = name,
                                .time_ms = clock_wall_ms(),
                                .has_source = true,
                                .source = *source,
                                .texts = {text_of("user", user)}};
}

void audit_refusal(struct audit *audit, const struct grants_identity *identity,
                   const struct source *source, enum grants_verdict verdict, unsigned rights,
                   const struct grants_scope *scope)
{
    if (audit == NULL || !refusal_is_told(audit)) {
        return;
    }
    struct audit_event event =
        event_of(verdict == GRANTS_VERDICT_UNKNOWN ? "unauthenticated" : "forbidden",
                 identity->name, source);
    const char *subject = scope->shape == GRANTS_SCOPE_NODE ? "node"
                          : scope->space == GRANT_SERVICES  ? "service"
                                                            : "key";
    event.texts[1] = text_of("right", grants_right_name(rights));
    event.texts[2] = (struct audit_text){
        subject, scope->from,
        scope->from_len < GRANTS_BOUND_BYTES_MAX ? scope->from_len : GRANTS_BOUND_BYTES_MAX};
    event.texts[3] = (struct audit_text){
        "end", scope->to,
        scope->to_len < GRANTS_BOUND_BYTES_MAX ? scope->to_len : GRANTS_BOUND_BYTES_MAX};
    audit_file_put(audit->file, &event);
}

void audit_login(struct audit *audit, const char *user, const struct source *source, bool right)
{
    if (audit != NULL && (right || refusal_is_told(audit))) {
        const struct audit_event event = event_of(right ? "login" : "wrong_password", user, source);
        audit_file_put(audit->file, &event);
    }
}

void audit_sign_in(struct audit *audit, const struct audit_sign_in *sign_in)
{
    const bool is_refused = sign_in->refusal != NULL;
    if (audit == NULL || (is_refused && !refusal_is_told(audit))) {
        return;
    }
    char *members = NULL;
    if (sign_in->issuer != NULL && sign_in->claims != NULL) {
        json_t *json = audit_claims_json(sign_in->issuer, sign_in->claims, *sign_in->user != '\0');
        members = json_dumps(json, JSON_COMPACT);
        json_decref(json);
    }
    struct audit_event event =
        event_of(is_refused ? "sign_in_refused" : "login", sign_in->user, sign_in->source);
    event.texts[1] = text_of("reason", is_refused ? sign_in->refusal : "");
    event.texts[2] = text_of(AUDIT_MEMBERS, members != NULL ? members : "");
    audit_file_put(audit->file, &event);
    free(members);
}

void audit_request(struct audit *audit, const struct grants_identity *identity,
                   const struct source *source, const char *method, size_t method_len,
                   const char *path, size_t path_len)
{
    if (audit == NULL) {
        return;
    }
    struct audit_event event = event_of("request", identity->name, source);
    event.texts[1] = (struct audit_text){"method", method, method_len < 16 ? method_len : 16};
    event.texts[2] =
        (struct audit_text){"path", path, path_len < PATH_BYTES_MAX ? path_len : PATH_BYTES_MAX};
    audit_file_put(audit->file, &event);
}
