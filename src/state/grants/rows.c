/* Converts users, roles and issuers from and to their stored JSON ("rows"); rows.h has the format.
 * Rows come from disk and from the network, so every field is validated. */
#include "state/grants/rows.h"

#include "base/container.h"
#include "base/key.h"
#include "state/grants/issuer.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

static const char digits[] = "0123456789abcdef";

/* ---- Writing ---- */

static json_t *bytes_write(const unsigned char *bytes, size_t n)
{
    char text[2 * GRANTS_BOUND_BYTES_MAX];
    if (n > GRANTS_BOUND_BYTES_MAX) {
        return NULL;
    }
    for (size_t i = 0; i < n; i++) {
        text[2 * i] = digits[bytes[i] >> 4];
        text[2 * i + 1] = digits[bytes[i] & 15];
    }
    return json_stringn(n > 0 ? text : "", 2 * n);
}

json_t *row_grant(const struct grant *grant)
{
    return json_pack("{si si so so}", "space", (int)grant->space, "rights", (int)grant->rights,
                     "from", bytes_write(grant->from, grant->from_len), "to",
                     bytes_write(grant->to, grant->to_len));
}

json_t *row_token(const struct grants_token *token)
{
    json_t *json = json_pack("{so ss}", "digest", bytes_write(token->digest, sizeof(token->digest)),
                             "label", token->label);
    if (token->expires_ms != 0 &&
        json_object_set_new(json, "expires_ms", json_integer((json_int_t)token->expires_ms)) != 0) {
        json_decref(json);
        return NULL;
    }
    return json;
}

/* ---- Reading ---- */

/* Decodes a hexadecimal string. Returns false if it is malformed, or holds more than bytes_max
 * bytes. */
static bool bytes_read(const char *text, size_t bytes_max, unsigned char *ret_bytes, size_t *ret_n)
{
    const size_t length = strlen(text);
    if (length % 2 != 0 || length / 2 > bytes_max || strspn(text, digits) != length) {
        return false;
    }
    for (size_t i = 0; i < length / 2; i++) {
        ret_bytes[i] = (unsigned char)((strchr(digits, text[2 * i]) - digits) << 4 |
                                       (strchr(digits, text[2 * i + 1]) - digits));
    }
    *ret_n = length / 2;
    return true;
}

static bool text_read(const char *text, char *ret_text, size_t size)
{
    if (text == NULL || strlen(text) >= size) {
        return false;
    }
    memcpy(ret_text, text, strlen(text) + 1);
    return true;
}

bool row_token_read(json_t *json, struct grants_token *ret_token)
{
    const char *digest, *label;
    size_t n;
    ret_token->expires_ms = (uint64_t)json_integer_value(json_object_get(json, "expires_ms"));
    return json_unpack(json, "{ss ss}", "digest", &digest, "label", &label) == 0 &&
           bytes_read(digest, GRANTS_DIGEST_BYTES, ret_token->digest, &n) &&
           n == GRANTS_DIGEST_BYTES && text_read(label, ret_token->label, sizeof(ret_token->label));
}

static int names_compare(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Derives an id from a password's hash with FNV-1a. The hash has a random salt, so the id changes
 * even if the same password is set again. */
static uint64_t password_id(const char *hash)
{
    uint64_t id = UINT64_C(0xcbf29ce484222325);
    for (; *hash != '\0'; hash++) {
        id = (id ^ (unsigned char)*hash) * UINT64_C(0x100000001b3);
    }
    return id;
}

/* Reads the roles and the password of a user, or of one of its role sets. */
static int set_read(json_t *json, struct grants_user *set)
{
    json_t *roles;
    const char *password;
    if (json_unpack(json, "{so ss}", "roles", &roles, "password", &password) != 0 ||
        !json_is_array(roles) || json_array_size(roles) > GRANTS_USER_ROLES_MAX ||
        !text_read(password, set->password, sizeof(set->password))) {
        return GRANTS_DAMAGED;
    }
    set->password_id = password_id(password);
    set->n_roles = json_array_size(roles);
    set->roles = calloc(set->n_roles + 1, sizeof(*set->roles));
    if (set->roles == NULL) {
        return GRANTS_NO_MEMORY;
    }
    for (size_t i = 0; i < set->n_roles; i++) {
        if (!text_read(json_string_value(json_array_get(roles, i)), set->roles[i],
                       sizeof(*set->roles))) {
            return GRANTS_DAMAGED;
        }
    }
    qsort(set->roles, set->n_roles, sizeof(*set->roles), names_compare);
    return 0;
}

static int tokens_read(const json_t *tokens, struct grants_user *user)
{
    if (!json_is_array(tokens) || json_array_size(tokens) > GRANTS_USER_TOKENS_MAX) {
        return GRANTS_DAMAGED;
    }
    user->n_tokens = json_array_size(tokens);
    user->tokens = calloc(user->n_tokens + 1, sizeof(*user->tokens));
    if (user->tokens == NULL) {
        return GRANTS_NO_MEMORY;
    }
    for (size_t i = 0; i < user->n_tokens; i++) {
        if (!row_token_read(json_array_get(tokens, i), &user->tokens[i])) {
            return GRANTS_DAMAGED;
        }
    }
    return 0;
}

static int others_read(const json_t *others, struct grants_user *user)
{
    const size_t n = json_array_size(others);
    if (others == NULL) {
        return 0;
    }
    if (n == 0 || n >= GRANTS_USER_SETS_MAX || grants_user_is_local(user)) {
        return GRANTS_DAMAGED;
    }
    user->others = calloc(n, sizeof(*user->others));
    if (user->others == NULL) {
        return GRANTS_NO_MEMORY;
    }
    user->n_others = n;
    int error = 0;
    for (size_t i = 0; i < n && error == 0; i++) {
        user->others[i].item.name = user->item.name;
        user->others[i].signed_in = user->signed_in;
        error = set_read(json_array_get(others, i), &user->others[i]);
    }
    return error;
}

static int sign_outs_read(const json_t *numbers, struct grants_user *user)
{
    const size_t n = json_array_size(numbers);
    if (numbers == NULL) {
        return 0;
    }
    if (n == 0 || n > GRANTS_USER_SIGN_OUTS_MAX) {
        return GRANTS_DAMAGED;
    }
    user->signed_out = calloc(n, sizeof(*user->signed_out));
    if (user->signed_out == NULL) {
        return GRANTS_NO_MEMORY;
    }
    json_int_t previous = 0;
    for (size_t i = 0; i < n; i++) {
        const json_int_t number = json_integer_value(json_array_get(numbers, i));
        if (number <= previous) {
            return GRANTS_DAMAGED;
        }
        user->signed_out[user->n_signed_out++] = (uint64_t)number;
        previous = number;
    }
    return 0;
}

static int user_read(json_t *json, struct grants_user *user)
{
    user->signed_in = (uint64_t)json_integer_value(json_object_get(json, "signed_in"));
    int error = set_read(json, user);
    if (error == 0) {
        error = tokens_read(json_object_get(json, "tokens"), user);
    }
    if (error == 0) {
        error = others_read(json_object_get(json, "others"), user);
    }
    if (error == 0) {
        error = sign_outs_read(json_object_get(json, "signed_out"), user);
    }
    return error;
}

static void user_free(struct grants_user *user)
{
    for (size_t i = 0; i < user->n_others; i++) {
        free(user->others[i].roles);
    }
    free(user->others);
    free(user->signed_out);
    free(user->roles);
    free(user->tokens);
}

bool row_grant_read(json_t *json, unsigned char **buffer, struct grant *ret_grant)
{
    int space, rights;
    const char *from, *to;
    struct grant grant = {.from = *buffer};
    if (json_unpack(json, "{si si ss ss}", "space", &space, "rights", &rights, "from", &from, "to",
                    &to) != 0 ||
        (space != GRANT_KEYS && space != GRANT_SERVICES) ||
        (rights & ~(GRANTS_RIGHTS_ON_KEYS | GRANTS_RIGHT_SCHEMA)) != 0 ||
        !bytes_read(from, GRANTS_BOUND_BYTES_MAX, *buffer, &grant.from_len) ||
        !bytes_read(to, GRANTS_BOUND_BYTES_MAX, *buffer + grant.from_len, &grant.to_len)) {
        return false;
    }
    grant.space = (enum grant_space)space;
    grant.rights = (unsigned)rights;
    grant.to = grant.from + grant.from_len;
    if ((grant.rights & GRANTS_RIGHT_SCHEMA) != 0 && !grant_suits_schema(&grant)) {
        return false;
    }
    *buffer += grant.from_len + grant.to_len;
    *ret_grant = grant;
    return grant.to_len == 0 || key_compare(grant.from, grant.from_len, grant.to, grant.to_len) < 0;
}

static int grant_order(const void *first, const void *second)
{
    const struct grant *a = first, *b = second;
    if (a->space != b->space) {
        return (int)a->space - (int)b->space;
    }
    const int order = key_compare(a->from, a->from_len, b->from, b->from_len);
    return order != 0 ? order : key_compare(a->to, a->to_len, b->to, b->to_len);
}

static int role_read(json_t *json, size_t row_bytes, struct grants_role *role)
{
    json_t *grants;
    int rights;
    if (json_unpack(json, "{si so}", "rights", &rights, "grants", &grants) != 0 ||
        (rights & ~GRANTS_RIGHTS_ON_CLUSTER) != 0 || !json_is_array(grants) ||
        json_array_size(grants) > GRANTS_ROLE_GRANTS_MAX) {
        return GRANTS_DAMAGED;
    }
    role->rights = (unsigned)rights;
    role->n_grants = json_array_size(grants);
    /* Allocate the range bounds behind the array. The row has two hex digits for each of their
     * bytes, so half of its size is enough. */
    role->grants = malloc(role->n_grants * sizeof(*role->grants) + row_bytes / 2);
    if (role->grants == NULL) {
        return GRANTS_NO_MEMORY;
    }
    unsigned char *buffer = (unsigned char *)(role->grants + role->n_grants);
    for (size_t i = 0; i < role->n_grants; i++) {
        if (!row_grant_read(json_array_get(grants, i), &buffer, &role->grants[i])) {
            return GRANTS_DAMAGED;
        }
    }
    qsort(role->grants, role->n_grants, sizeof(*role->grants), grant_order);
    return 0;
}

static bool trust_is_valid(const json_t *trust)
{
    json_t *claims = json_object_get(trust, "claims");
    for (void *at = json_object_iter(claims); at != NULL; at = json_object_iter_next(claims, at)) {
        if (!json_is_string(json_object_iter_value(at))) {
            return false;
        }
    }
    return json_is_string(json_object_get(trust, "role")) && json_object_size(claims) > 0;
}

bool row_trusts_are_valid(const json_t *json)
{
    const json_t *trusts = json_object_get(json, "trusts");
    for (size_t i = 0; i < json_array_size(trusts); i++) {
        if (!trust_is_valid(json_array_get(trusts, i))) {
            return false;
        }
    }
    return true;
}

static bool are_strings(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (!json_is_string(json_array_get(list, i))) {
            return false;
        }
    }
    return true;
}

/* Reads the issuer's optional settings. */
static bool issuer_options_read(struct grants_issuer *issuer)
{
    json_int_t longest_session_ms = 0;
    int accepts = 0, is_nested = 0;
    if (json_unpack(issuer->settings, "{s?I s?o s?b s?b}", "longest_session_ms",
                    &longest_session_ms, "audit_claims", &issuer->audit_claims,
                    "accept_unverified_email", &accepts, "nested", &is_nested) != 0) {
        return false;
    }
    issuer->longest_session_ms = (uint64_t)longest_session_ms;
    issuer->accept_unverified_email = accepts != 0;
    issuer->is_name_nested = is_nested != 0;
    return longest_session_ms >= 0 && are_strings(issuer->audit_claims);
}

static int issuer_read(json_t *json, struct grants_issuer *issuer)
{
    json_int_t version;
    issuer->row = json_incref(json);
    if (!issuer_name_fits(issuer->item.name) ||
        json_unpack(json, "{sI so so}", "version", &version, "settings", &issuer->settings,
                    "trusts", &issuer->trusts) != 0 ||
        json_unpack(issuer->settings, "{ss s?s s?s s?s s?s s?s s?o s?o}", "url", &issuer->url,
                    "audience", &issuer->audience, "client_id", &issuer->client_id, "client_secret",
                    &issuer->client_secret, "name_claim", &issuer->name_claim, "authority",
                    &issuer->authority, "scopes", &issuer->scopes, "keys", &issuer->keys) != 0 ||
        (issuer->audience == NULL && issuer->client_id == NULL) || !json_is_array(issuer->trusts)) {
        return GRANTS_DAMAGED;
    }
    issuer->version = (uint64_t)version;
    issuer->set_version = issuer->version;
    if (!issuer_options_read(issuer) || !are_strings(issuer->scopes)) {
        return GRANTS_DAMAGED;
    }
    return 0;
}

/* Issuers of different snapshots share parsed parts, and any thread may free an issuer. jansson
 * counts references atomically, but does not order one thread's reads before another thread's
 * free(). The mutex does. No other lock is taken while it is held. */
static void issuer_free(struct grants_issuer *issuer)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&mutex);
    json_decref(issuer->row);
    pthread_mutex_unlock(&mutex);
}

static size_t item_bytes(enum grants_kind kind)
{
    switch (kind) {
    case GRANTS_ROW_USER:
        return sizeof(struct grants_user);
    case GRANTS_ROW_ISSUER:
        return sizeof(struct grants_issuer);
    default:
        return sizeof(struct grants_role);
    }
}

int row_parse(const char *row, size_t bytes, json_t **ret_json)
{
    json_error_t error;
    json_t *json = json_loadb(row, bytes, 0, &error);
    if (json == NULL) { /* After some allocation failures, jansson leaves the error text empty */
        return error.text[0] == '\0' || json_error_code(&error) == json_error_out_of_memory
                   ? GRANTS_NO_MEMORY
                   : GRANTS_DAMAGED;
    }
    *ret_json = json;
    return 0;
}

int row_item_new(enum grants_kind kind, const char *name, const char *row, size_t bytes,
                 json_t *json, struct grants_item **ret_item)
{
    struct grants_item *item = calloc(1, item_bytes(kind));
    if (item == NULL) {
        return GRANTS_NO_MEMORY;
    }
    atomic_init(&item->references, 1);
    item->name = strdup(name);
    item->row = strndup(row, bytes);
    int error;
    if (item->name == NULL || item->row == NULL) {
        error = GRANTS_NO_MEMORY;
    } else if (kind == GRANTS_ROW_USER) {
        error = user_read(json, container_of(item, struct grants_user, item));
    } else if (kind == GRANTS_ROW_ISSUER) {
        error = issuer_read(json, container_of(item, struct grants_issuer, item));
    } else {
        error = role_read(json, bytes, container_of(item, struct grants_role, item));
    }
    if (error != 0) {
        row_release(kind, item);
        return error;
    }
    *ret_item = item;
    return 0;
}

int grants_row_read(enum grants_kind kind, const char *name, const char *row, size_t bytes,
                    struct grants_item **ret_item)
{
    if (!grants_name_valid(name, strlen(name))) {
        return GRANTS_DAMAGED;
    }
    json_t *json = NULL;
    int error = row_parse(row, bytes, &json);
    if (error != 0) {
        return error;
    }
    if (kind == GRANTS_ROW_ISSUER && !row_trusts_are_valid(json)) {
        error = GRANTS_DAMAGED;
    } else {
        error = row_item_new(kind, name, row, bytes, json, ret_item);
    }
    json_decref(json);
    return error;
}

void row_release(enum grants_kind kind, struct grants_item *item)
{
    if (atomic_fetch_sub_explicit(&item->references, 1, memory_order_acq_rel) != 1) {
        return;
    }
    if (kind == GRANTS_ROW_USER) {
        user_free(container_of(item, struct grants_user, item));
    } else if (kind == GRANTS_ROW_ISSUER) {
        issuer_free(container_of(item, struct grants_issuer, item));
    } else {
        free(container_of(item, struct grants_role, item)->grants);
    }
    free(item->name);
    free(item->row);
    free(item);
}
