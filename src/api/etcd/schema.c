/* The tables that map etcd's messages to C structs; schema.h explains their format. In each
 * section, the macro STRUCT names the struct that the fields belong to. */
#include "api/etcd/schema.h"

#include "api/etcd/cluster.h"
#include "api/etcd/watches.h"

#include <assert.h>
#include <string.h>

/* ---- Helpers for decoders and encoders ---- */

unsigned etcd_enum_n(const struct etcd_enum *values)
{
    unsigned n = 0;

    while (values->names[n] != NULL) {
        n++;
    }
    return n;
}

unsigned etcd_chosen(const struct etcd_message *type, const void *object)
{
    return *(const unsigned *)((const char *)object + type->choice.offset) + type->choice.first;
}

uint64_t etcd_number_of(const struct etcd_field *field, const void *value)
{
    return field->kind <= ETCD_FIELD_UINT64 ? *(const uint64_t *)value
           : field->kind == ETCD_FIELD_BOOL ? *(const bool *)value
                                            : *(const uint32_t *)value;
}

struct kv_bytes etcd_bytes_of(const struct etcd_field *field, const void *value)
{
    if (field->kind != ETCD_FIELD_STRING) {
        return *(const struct kv_bytes *)value;
    }
    const char *string = *(const char *const *)value;
    return (struct kv_bytes){string, string != NULL ? strlen(string) : 0};
}

struct etcd_values etcd_values_of(const struct etcd_message *type, const struct etcd_field *field,
                                  const void *object)
{
    struct etcd_values values = {.at = (const char *)object + field->offset, .n = 1};

    if (field->form >= ETCD_FORM_LIST) {
        values.at = *(const void *const *)(const void *)values.at;
        values.n = *(const size_t *)((const char *)object + field->second);
        values.size = field->kind == ETCD_FIELD_MESSAGE ? field->message->size
                      : field->kind == ETCD_FIELD_ROW   ? sizeof(struct kv_row)
                                                        : sizeof(struct kv_bytes);
    } else if (field->form == ETCD_FORM_CHOICE) {
        values.n = etcd_chosen(type, object) == field->number;
    } else if (field->kind < ETCD_FIELD_FLAGS) {
        values.n = field->kind == ETCD_FIELD_UINT32 || etcd_number_of(field, values.at) != 0;
    } else if (field->kind < ETCD_FIELD_ROW) {
        values.n = etcd_bytes_of(field, values.at).n > 0;
    }
    return values;
}

/* clang-format off */
#define AT(name_, number_, kind_, offset_, ...) \
    {.name = name_, .number = number_, .kind = ETCD_FIELD_##kind_, .offset = offset_, __VA_ARGS__}
#define FIELD(name, number, kind, member, ...) \
    AT(name, number, kind, offsetof(STRUCT, member), __VA_ARGS__)
#define LIST(name, number, kind, member, count, ...) \
    FIELD(name, number, kind, member, .form = ETCD_FORM_LIST, .second = offsetof(STRUCT, count), __VA_ARGS__)
/* A nested message whose fields are stored in the same C struct as those of the outer message. */
#define INNER(name, number, type, ...) AT(name, number, MESSAGE, 0, .message = (type), __VA_ARGS__)
#define CHOICE(name, number, member, type) \
    FIELD(name, number, MESSAGE, member, .form = ETCD_FORM_CHOICE, .message = (type))
#define FIELDS(...) \
    .fields = (const struct etcd_field[]){__VA_ARGS__}, .size = sizeof(STRUCT), \
    .n = sizeof((const struct etcd_field[]){__VA_ARGS__}) / sizeof(struct etcd_field)

/* ---- Keys: requests ---- */

static const struct etcd_enum
    sort_orders = {{"NONE", "ASCEND", "DESCEND"}, ETCD_INVALID_SORT},
    sort_targets = {{"KEY", "VERSION", "CREATE", "MOD", "VALUE"}, ETCD_INVALID_SORT},
    compare_results = {{"EQUAL", "GREATER", "LESS", "NOT_EQUAL"}, ETCD_INVALID_COMPARE},
    compare_targets = {{"VERSION", "CREATE", "MOD", "VALUE", "LEASE"}, ETCD_INVALID_COMPARE};

#define STRUCT struct kv_range
const struct etcd_message etcd_range_request = {FIELDS(
    FIELD("key", 1, BYTES, key),
    FIELD("range_end", 2, BYTES, range_end),
    FIELD("limit", 3, INT64, limit),
    FIELD("revision", 4, INT64, revision),
    FIELD("sort_order", 5, ENUM, sort_order, .values = &sort_orders),
    FIELD("sort_target", 6, ENUM, sort_target, .values = &sort_targets),
    FIELD("serializable", 7, BOOL, serializable),
    FIELD("keys_only", 8, BOOL, keys_only),
    FIELD("count_only", 9, BOOL, count_only),
    FIELD("min_mod_revision", 10, INT64, min_mod_revision),
    FIELD("max_mod_revision", 11, INT64, max_mod_revision),
    FIELD("min_create_revision", 12, INT64, min_create_revision),
    FIELD("max_create_revision", 13, INT64, max_create_revision))};
#undef STRUCT

#define STRUCT struct kv_put
const struct etcd_message etcd_put_request = {FIELDS(
    FIELD("key", 1, BYTES, key),
    FIELD("value", 2, BYTES, value),
    FIELD("lease", 3, INT64, lease),
    FIELD("prev_kv", 4, BOOL, prev_kv),
    FIELD("ignore_value", 5, BOOL, ignore_value),
    FIELD("ignore_lease", 6, BOOL, ignore_lease))};
#undef STRUCT

#define STRUCT struct kv_delete
const struct etcd_message etcd_delete_request = {FIELDS(
    FIELD("key", 1, BYTES, key),
    FIELD("range_end", 2, BYTES, range_end),
    FIELD("prev_kv", 3, BOOL, prev_kv))};
#undef STRUCT

#define STRUCT struct kv_compare
static const struct etcd_message compare = {FIELDS(
    FIELD("result", 1, ENUM, result, .values = &compare_results),
    FIELD("target", 2, ENUM, target, .values = &compare_targets),
    FIELD("key", 3, BYTES, key),
    FIELD("version", 4, INT64, number, .form = ETCD_FORM_CHOICE),
    FIELD("create_revision", 5, INT64, number, .form = ETCD_FORM_CHOICE),
    FIELD("mod_revision", 6, INT64, number, .form = ETCD_FORM_CHOICE),
    FIELD("value", 7, BYTES, value, .form = ETCD_FORM_CHOICE),
    FIELD("lease", 8, INT64, number, .form = ETCD_FORM_CHOICE),
    FIELD("range_end", 64, BYTES, range_end)),
    .choice = {ETCD_CHOICE_GIVEN, offsetof(STRUCT, target), 4}};
#undef STRUCT

#define STRUCT struct kv_op
static const struct etcd_message request_op = {FIELDS(
    CHOICE("request_put", 2, put, &etcd_put_request),
    CHOICE("request_range", 1, range, &etcd_range_request),
    CHOICE("request_delete_range", 3, delete_range, &etcd_delete_request),
    CHOICE("request_txn", 4, txn, &etcd_txn_request)),
    .choice = {ETCD_CHOICE_REQUIRED, offsetof(STRUCT, type), 1}};
#undef STRUCT

#define STRUCT struct kv_branch
const struct etcd_message etcd_txn_request = {FIELDS(
    LIST("compare", 1, MESSAGE, compares, n_compares, .message = &compare),
    LIST("success", 2, MESSAGE, success.ops, success.n, .message = &request_op),
    LIST("failure", 3, MESSAGE, failure.ops, failure.n, .message = &request_op)),
    .is_txn = true};
#undef STRUCT

/* ---- Keys: responses ---- */

#define STRUCT struct kv_result
static const struct etcd_message response_op;
static const struct etcd_message op_header = {FIELDS(FIELD("revision", 3, UINT64, revision))};

/* Builds the response tables of the four operation types. Inside a transaction, the macro's
 * argument adds the header field. A top-level response has no header in its table, because the
 * caller writes it. */
#define OP_RESPONSES(...) {                                                                   \
    [KV_RANGE] = {FIELDS(__VA_ARGS__                                                          \
        LIST("kvs", 2, ROW, kvs.rows, kvs.n),                                                 \
        FIELD("more", 3, BOOL, more),                                                         \
        FIELD("count", 4, UINT64, count))},                                                   \
    [KV_PUT] = {FIELDS(__VA_ARGS__                                                            \
        FIELD("prev_kv", 2, ROW, kvs.rows, .form = ETCD_FORM_OPTIONAL,                        \
              .second = offsetof(STRUCT, kvs.n)))},                                           \
    [KV_DELETE] = {FIELDS(__VA_ARGS__                                                         \
        FIELD("deleted", 2, UINT64, count),                                                   \
        LIST("prev_kvs", 3, ROW, kvs.rows, kvs.n))},                                          \
    [KV_BRANCH] = {FIELDS(__VA_ARGS__                                                         \
        FIELD("succeeded", 2, BOOL, succeeded),                                               \
        LIST("responses", 3, MESSAGE, answers, n_answers, .message = &response_op))}}

const struct etcd_message etcd_op_responses[] = OP_RESPONSES();
static const struct etcd_message inner_ops[] = OP_RESPONSES(INNER("header", 1, &op_header),);

static const struct etcd_message response_op = {FIELDS(
    INNER("response_range", 1, &inner_ops[KV_RANGE], .form = ETCD_FORM_CHOICE),
    INNER("response_put", 2, &inner_ops[KV_PUT], .form = ETCD_FORM_CHOICE),
    INNER("response_delete_range", 3, &inner_ops[KV_DELETE], .form = ETCD_FORM_CHOICE),
    INNER("response_txn", 4, &inner_ops[KV_BRANCH], .form = ETCD_FORM_CHOICE)),
    .choice = {ETCD_CHOICE_REQUIRED, offsetof(STRUCT, type), 1}};
#undef STRUCT

/* ---- Watches ---- */

#define STRUCT struct etcd_watch_create
static const struct etcd_enum filters = {{"NOPUT", "NODELETE"}, ETCD_OK};
static_assert(offsetof(STRUCT, no_deletes) == offsetof(STRUCT, no_puts) + 1, "see FIELD_FLAGS");
static const struct etcd_message watch_create = {FIELDS(
    FIELD("key", 1, BYTES, key),
    FIELD("range_end", 2, BYTES, range_end),
    FIELD("start_revision", 3, INT64, start_revision),
    FIELD("watch_id", 7, INT64, watch_id),
    FIELD("progress_notify", 4, BOOL, progress_notify),
    FIELD("prev_kv", 6, BOOL, prev_kv),
    FIELD("fragment", 8, BOOL, fragment),
    FIELD("filters", 5, FLAGS, no_puts, .values = &filters))};
static const struct etcd_message watch_cancel = {FIELDS(FIELD("watch_id", 1, INT64, watch_id))};
#undef STRUCT

#define STRUCT struct etcd_watch_request
const struct etcd_message etcd_watch_request = {FIELDS(
    CHOICE("create_request", 1, create, &watch_create),
    CHOICE("cancel_request", 2, create, &watch_cancel),
    CHOICE("progress_request", 3, create, NULL)),
    .choice = {ETCD_CHOICE_OPTIONAL, offsetof(STRUCT, type), 0}};
#undef STRUCT

#define STRUCT struct etcd_watch_answer
const struct etcd_message etcd_watch_response = {FIELDS(
    FIELD("watch_id", 2, INT64, watch_id),
    FIELD("created", 3, BOOL, created),
    FIELD("canceled", 4, BOOL, canceled),
    FIELD("compact_revision", 5, UINT64, compact_revision),
    FIELD("cancel_reason", 6, STRING, cancel_reason),
    FIELD("fragment", 7, BOOL, fragment))};
#undef STRUCT

/* ---- Requests that have only numbers ---- */

#define STRUCT struct etcd_numbers
static const struct etcd_enum alarm_actions = {{"GET", "ACTIVATE", "DEACTIVATE"}, ETCD_OK};
const struct etcd_message
    etcd_compact_request = {FIELDS(FIELD("revision", 1, INT64, revision), FIELD(NULL, 2, BOOL, flag))},
    etcd_grant_request = {FIELDS(FIELD("TTL", 1, INT64, ttl), FIELD("ID", 2, INT64, id))},
    etcd_id_request = {FIELDS(FIELD("ID", 1, INT64, id))},
    etcd_time_to_live_request = {FIELDS(FIELD("ID", 1, INT64, id), FIELD("keys", 2, BOOL, flag))},
    etcd_members_request = {FIELDS(FIELD("linearizable", 1, BOOL, flag))},
    etcd_move_request = {FIELDS(FIELD("targetID", 1, INT64, id))},
    etcd_alarm_request = {FIELDS(
        FIELD("action", 1, ENUM, action, .values = &alarm_actions),
        FIELD(NULL, 2, INT64, id),
        FIELD(NULL, 3, BOOL, flag),
        FIELD("revision", 0, INT64, revision))},
    etcd_hash_request = {FIELDS(
        FIELD("revision", 1, INT64, revision),
        FIELD("action", 0, ENUM, action, .values = &alarm_actions))};
#undef STRUCT

/* ---- Leases ---- */

#define STRUCT struct etcd_lease_answer
const struct etcd_message etcd_lease_response = {FIELDS(
    FIELD("ID", 2, INT64, id),
    FIELD("TTL", 3, INT64, ttl),
    FIELD("grantedTTL", 4, INT64, granted_ttl),
    LIST("keys", 5, BYTES, keys, n_keys))};
#undef STRUCT

#define STRUCT struct kv_lease
static const struct etcd_message lease_status = {FIELDS(FIELD("ID", 1, INT64, id))};
#undef STRUCT

#define STRUCT struct kv_call
const struct etcd_message etcd_leases_response = {FIELDS(
    LIST("leases", 2, MESSAGE, leases, n_leases, .message = &lease_status))};
#undef STRUCT

/* ---- The cluster ---- */

#define STRUCT struct cluster_member
static const struct etcd_message member = {FIELDS(
    FIELD("ID", 1, UINT64, id),
    FIELD("name", 2, STRING, name),
    FIELD("peerURLs", 3, TEXT, peer_url, .form = ETCD_FORM_BRACKETS),
    FIELD("clientURLs", 0, TEXT, json_url, .form = ETCD_FORM_BRACKETS),
    FIELD(NULL, 4, TEXT, rpc_url),
    FIELD("isLearner", 5, BOOL, is_learner))};
#undef STRUCT

#define STRUCT struct cluster_members
const struct etcd_message etcd_members_response = {FIELDS(
    LIST("members", 2, MESSAGE, members, n, .message = &member))};
#undef STRUCT

#define STRUCT struct cluster_state
static const struct etcd_enum alarms = {{"NONE", "NOSPACE"}, ETCD_OK};
static const struct etcd_message alarm_member = {FIELDS(
    FIELD("memberID", 1, UINT64, header.member_id),
    FIELD("alarm", 2, ENUM, alarm, .values = &alarms))};
static const struct etcd_message no_downgrade = {0};
const struct etcd_message
    etcd_alarm_response = {FIELDS(INNER("alarms", 2, &alarm_member, .form = ETCD_FORM_BRACKETS))},
    etcd_health_response = {FIELDS(FIELD(NULL, 1, UINT64, health))},
    etcd_hash_response = {FIELDS(
        FIELD("hash", 2, UINT32, hash),
        FIELD("compact_revision", 3, INT64, compacted),
        FIELD("hash_revision", 4, UINT64, hash_revision))},
    etcd_status_response = {FIELDS(
        FIELD("version", 2, STRING, version),
        FIELD("dbSize", 3, UINT64, db_bytes),
        FIELD("leader", 4, UINT64, replica.leader_id),
        FIELD("raftIndex", 5, UINT64, replica.commit_index),
        FIELD("raftTerm", 6, UINT64, replica.term),
        FIELD("raftAppliedIndex", 7, UINT64, replica.applied_index),
        FIELD(NULL, 8, STRING, error),
        FIELD("dbSizeInUse", 9, UINT64, db_bytes_in_use),
        FIELD("isLearner", 10, BOOL, is_learner),
        INNER("downgradeInfo", 13, &no_downgrade, .form = ETCD_FORM_ONE),
        FIELD("errors", 0, STRING, error, .form = ETCD_FORM_BRACKETS))};
#undef STRUCT

#define STRUCT union etcd_request
const struct etcd_message etcd_health_request = {FIELDS(FIELD(NULL, 1, TEXT, service))};
#undef STRUCT

/* ---- Locks and elections ---- */

#define STRUCT struct election
static const struct etcd_message leader_key = {FIELDS(
    FIELD("rev", 0, INT64, revision),
    FIELD("name", 1, BYTES, name),
    FIELD("key", 2, BYTES, key),
    FIELD(NULL, 3, INT64, revision),
    FIELD("lease", 4, INT64, lease))};

/* Builds the table of a lock or election request. The arguments are protobuf field numbers, and 0
 * means that protobuf lacks the field. JSON accepts all four fields in each of these requests. */
#define CANDIDATE(name_, key_, lease_, value_) {FIELDS(                \
    FIELD("name", name_, BYTES, name), FIELD("key", key_, BYTES, key), \
    FIELD("lease", lease_, INT64, lease), FIELD("value", value_, BYTES, value))}

const struct etcd_message etcd_election_requests[] = {
    [ELECTION_LOCK] = CANDIDATE(1, 0, 2, 0),
    [ELECTION_UNLOCK] = CANDIDATE(0, 1, 0, 0),
    [ELECTION_CAMPAIGN] = CANDIDATE(1, 0, 2, 3),
    [ELECTION_PROCLAIM] = {FIELDS(INNER("leader", 1, &leader_key), FIELD("value", 2, BYTES, value))},
    [ELECTION_RESIGN] = {FIELDS(INNER("leader", 1, &leader_key), FIELD("value", 0, BYTES, value))},
    [ELECTION_LEADER] = CANDIDATE(1, 0, 0, 0),
    [ELECTION_OBSERVE] = CANDIDATE(1, 0, 0, 0)};

const struct etcd_message etcd_election_responses[] = {
    [ELECTION_LOCK] = {FIELDS(FIELD("key", 2, BYTES, key))},
    [ELECTION_CAMPAIGN] = {FIELDS(INNER("leader", 2, &leader_key))},
    [ELECTION_LEADER] = {FIELDS(FIELD("kv", 2, ROW, leader))},
    [ELECTION_OBSERVE] = {FIELDS(FIELD("kv", 2, ROW, leader))}};
#undef STRUCT

/* ---- Users and roles ---- */

#define STRUCT struct etcd_permission
static const struct etcd_enum permission_types = {{"READ", "WRITE", "READWRITE"}, ETCD_INVALID_AUTH_CHANGE};
static const struct etcd_message permission = {FIELDS(
    FIELD("permType", 1, ENUM, type, .values = &permission_types),
    FIELD("key", 2, BYTES, key),
    FIELD("range_end", 3, BYTES, range_end))};
#undef STRUCT

#define STRUCT struct etcd_auth
#define NAME(json_name, number) FIELD(json_name, number, TEXT, name)
#define PASSWORD FIELD("password", 2, TEXT, password)
static const struct etcd_message user_options = {FIELDS(FIELD("no_password", 1, BOOL, no_password))};

const struct etcd_message etcd_auth_requests[AUTH_VERBS_N] = {
    [AUTH_AUTHENTICATE] = {FIELDS(NAME("name", 1), PASSWORD)},
    [AUTH_STATUS] = {FIELDS(NAME("name", 0))},
    [AUTH_ENABLE] = {FIELDS(NAME("name", 0))},
    [AUTH_DISABLE] = {FIELDS(NAME("name", 0))},
    [AUTH_USER_LIST] = {FIELDS(NAME("name", 0))},
    [AUTH_USER_GET] = {FIELDS(NAME("name", 1))},
    [AUTH_USER_ADD] = {FIELDS(
        NAME("name", 1), PASSWORD, INNER("options", 3, &user_options), FIELD(NULL, 4, TEXT, ignored))},
    [AUTH_USER_DELETE] = {FIELDS(NAME("name", 1))},
    [AUTH_USER_PASSWORD] = {FIELDS(NAME("name", 1), PASSWORD, FIELD(NULL, 3, TEXT, ignored))},
    [AUTH_USER_GRANT] = {FIELDS(NAME("user", 1), FIELD("role", 2, TEXT, role))},
    [AUTH_USER_REVOKE] = {FIELDS(NAME("name", 1), FIELD("role", 2, TEXT, role))},
    [AUTH_ROLE_LIST] = {FIELDS(NAME("name", 0))},
    [AUTH_ROLE_GET] = {FIELDS(NAME("role", 1))},
    [AUTH_ROLE_ADD] = {FIELDS(NAME("name", 1))},
    [AUTH_ROLE_DELETE] = {FIELDS(NAME("role", 1))},
    [AUTH_ROLE_GRANT] = {FIELDS(
        NAME("name", 1),
        FIELD("perm", 2, MESSAGE, permission, .message = &permission, .form = ETCD_FORM_MARKED,
              .second = offsetof(STRUCT, has_permission)))},
    [AUTH_ROLE_REVOKE] = {FIELDS(
        NAME("role", 1),
        FIELD("permType", 0, ENUM, permission.type, .values = &permission_types),
        FIELD("key", 2, BYTES, permission.key),
        FIELD("range_end", 3, BYTES, permission.range_end))}};

const struct etcd_message etcd_auth_responses[AUTH_VERBS_N] = {
    [AUTH_AUTHENTICATE] = {FIELDS(FIELD("token", 2, TEXT, token))},
    [AUTH_STATUS] = {FIELDS(FIELD("enabled", 2, BOOL, enabled), FIELD("authRevision", 3, UINT64, version))},
    [AUTH_USER_LIST] = {FIELDS(LIST("users", 2, TEXT, names, n_names))},
    [AUTH_USER_GET] = {FIELDS(LIST("roles", 2, TEXT, names, n_names))},
    [AUTH_ROLE_LIST] = {FIELDS(LIST("roles", 2, TEXT, names, n_names))},
    [AUTH_ROLE_GET] = {FIELDS(LIST("perm", 2, MESSAGE, permissions, n_permissions, .message = &permission))}};
/* clang-format on */
