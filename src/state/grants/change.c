/* Encodes, decodes and applies changes of users and roles ("grants").
 *
 * A change is a JSON object with the fields of struct grants_change. Its grants and tokens have the
 * format of rows.h. Applying a change takes these steps:
 *
 * 1. Make a *draft*: a private copy of all users and roles.
 * 2. Edit the *row* of the user or role, which is its stored JSON.
 * 3. Put the row into the draft, which parses and validates it.
 * 4. Check the whole draft: the limits, that tokens are unique, and that an administrator remains
 *    who can sign in, if access control is enabled.
 *
 * If a step fails, the draft is discarded.
 */
#include "state/grants/change.h"

#include "base/cluster_version_table.h"
#include "state/grants/issuer.h"
#include "state/grants/issuer_change.h"
#include "state/grants/lockout.h"
#include "state/grants/rows.h"
#include "state/grants/user_sessions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define USER_ROOT  "{\"roles\":[\"" GRANTS_ROOT "\"],\"password\":\"\",\"tokens\":[]}"
#define ROLE_EMPTY "{\"rights\":0,\"grants\":[]}"

static const char *const verb_names[] = {
#define X(id, name) name,
    GRANTS_VERBS(X)
#undef X
};

const char *grants_verb_name(enum grants_verb verb)
{
    return verb_names[verb];
}

const char *grants_refusal_text(enum grants_refusal refusal)
{
    static const char *const texts[] = {
#define X(id, sentence) (sentence),
        GRANTS_REFUSALS(X)
#undef X
    };
    return texts[refusal < GRANTS_REFUSALS_N ? refusal : GRANTS_INVALID];
}

/* ---- Encoding ---- */

/* Adds a number to an encoded change, unless it is 0. Returns false if memory runs out. */
static bool number_add(json_t *json, const char *member, uint64_t number)
{
    return number == 0 || json_object_set_new(json, member, json_integer((json_int_t)number)) == 0;
}

char *grants_change_encode(const struct grants_change *change)
{
    json_t *roles = NULL, *token = NULL;
    if (change->roles != NULL) {
        roles = json_array();
    }
    json_t *grants = json_array();
    if (change->token != NULL) {
        token = row_token(change->token);
    }
    bool whole =
        (roles == NULL) == (change->roles == NULL) && (token == NULL) == (change->token == NULL);
    for (size_t i = 0; i < change->n_roles && roles != NULL && whole; i++) {
        whole = json_array_append_new(roles, json_string(change->roles[i])) == 0;
    }
    for (size_t i = 0; i < change->n_grants && whole; i++) {
        whole = json_array_append_new(grants, row_grant(&change->grants[i])) == 0;
    }
    json_t *json = json_pack(
        "{ss ss so* ss* so* si so sb sb ss* ss* ss* ss*}", "verb", verb_names[change->verb], "name",
        change->name != NULL ? change->name : "", "roles", roles, "password", change->password,
        "token", token, "rights", (int)change->rights, "grants", grants, "enables", change->enables,
        "adds_root", change->adds_root, "issuer", change->issuer, "settings", change->settings,
        "claims", change->claims, "certified", change->certified);
    char *text = NULL;
    if (whole && json != NULL && number_add(json, "issuer_version", change->issuer_version) &&
        number_add(json, "signer", change->signer) &&
        number_add(json, "session", change->session)) {
        text = json_dumps(json, JSON_COMPACT);
    }
    json_decref(json);
    return text;
}

/* ---- Decoding ---- */

static bool edit_read(json_t *json, struct edit *edit)
{
    const char *verb;
    if (json_unpack(json, "{ss ss s?o s?o s?o si so sb sb s?s s?s s?s s?I s?i s?I s?s}", "verb",
                    &verb, "name", &edit->name, "roles", &edit->roles, "password", &edit->password,
                    "token", &edit->token, "rights", &edit->rights, "grants", &edit->grants,
                    "enables", &edit->enables, "adds_root", &edit->adds_root, "issuer",
                    &edit->issuer, "settings", &edit->settings, "claims", &edit->claims,
                    "issuer_version", &edit->issuer_version, "signer", &edit->signer, "session",
                    &edit->session, "certified", &edit->certified) != 0 ||
        edit->signer < 0 || edit->signer > GRANTS_SIGNER_MACHINE || !json_is_array(edit->grants) ||
        (edit->roles != NULL && !json_is_array(edit->roles)) ||
        strlen(edit->name) > GRANTS_NAME_BYTES_MAX ||
        (edit->rights & ~GRANTS_RIGHTS_ON_CLUSTER) != 0) {
        return false;
    }
    for (edit->verb = 0; edit->verb < GRANTS_VERBS_N; edit->verb++) {
        if (strcmp(verb, verb_names[edit->verb]) == 0) {
            return true;
        }
    }
    return false;
}

struct decoded {
    struct grants_change change;
    struct grants_token token;
    const char *roles[GRANTS_USER_ROLES_MAX];
    struct grant grants[GRANTS_ROLE_GRANTS_MAX];
    /* Storage for the strings and range bounds. It has the size of the encoded change, which is
     * always enough. */
    unsigned char buffer[];
};

/* Copies a string to *buffer, advances *buffer, and returns the copy. Returns NULL if `text` is
 * NULL. */
static const char *text_keep(const char *text, unsigned char **buffer)
{
    if (text == NULL) {
        return NULL;
    }
    const char *kept = memcpy(*buffer, text, strlen(text) + 1);
    *buffer += strlen(text) + 1;
    return kept;
}

/* Copies a parsed change into `decoded`, so that it no longer depends on the JSON. Returns false if
 * the change is invalid. */
static bool decoded_fill(const struct edit *edit, struct decoded *decoded)
{
    unsigned char *buffer = decoded->buffer;
    struct grants_change *change = &decoded->change;
    *change = (struct grants_change){.verb = edit->verb,
                                     .roles = edit->roles != NULL ? decoded->roles : NULL,
                                     .n_roles = json_array_size(edit->roles),
                                     .token = edit->token != NULL ? &decoded->token : NULL,
                                     .rights = (unsigned)edit->rights,
                                     .grants = decoded->grants,
                                     .n_grants = json_array_size(edit->grants),
                                     .enables = edit->enables != 0,
                                     .adds_root = edit->adds_root != 0,
                                     .issuer_version = (uint64_t)edit->issuer_version,
                                     .signer = (enum grants_signer)edit->signer,
                                     .session = (uint64_t)edit->session};
    change->name = text_keep(edit->name, &buffer);
    change->password = text_keep(json_string_value(edit->password), &buffer);
    change->issuer = text_keep(edit->issuer, &buffer);
    change->settings = text_keep(edit->settings, &buffer);
    change->claims = text_keep(edit->claims, &buffer);
    change->certified = text_keep(edit->certified, &buffer);
    if (change->n_roles > GRANTS_USER_ROLES_MAX || change->n_grants > GRANTS_ROLE_GRANTS_MAX) {
        return false;
    }
    if (edit->token != NULL && !row_token_read(edit->token, &decoded->token)) {
        return false;
    }
    for (size_t i = 0; i < change->n_roles; i++) {
        decoded->roles[i] = text_keep(json_string_value(json_array_get(edit->roles, i)), &buffer);
        if (decoded->roles[i] == NULL) {
            return false;
        }
    }
    for (size_t i = 0; i < change->n_grants; i++) {
        if (!row_grant_read(json_array_get(edit->grants, i), &buffer, &decoded->grants[i])) {
            return false;
        }
    }
    return true;
}

struct grants_change *grants_change_decode(const char *text, size_t bytes)
{
    json_t *json = NULL;
    struct edit edit = {0};
    struct decoded *decoded = NULL;
    if (row_parse(text, bytes, &json) == 0 && edit_read(json, &edit)) {
        decoded = malloc(sizeof(*decoded) + bytes);
    }
    if (decoded != NULL && !decoded_fill(&edit, decoded)) {
        free(decoded);
        decoded = NULL;
    }
    json_decref(json);
    return decoded != NULL ? &decoded->change : NULL;
}

/* ---- Users ---- */

static int role_revoke(const struct edit *edit, json_t *row)
{
    return edit_array_drop(json_object_get(row, "roles"), json_array_get(edit->roles, 0),
                           json_equal)
               ? GRANTS_ACCEPTED
               : GRANTS_ROLE_NOT_HELD;
}

static bool is_anonymous(const struct edit *edit)
{
    return strcmp(edit->name, GRANTS_ANONYMOUS) == 0;
}

static int user_fill(const struct edit *edit, json_t *row)
{
    if (is_anonymous(edit) && json_string_length(edit->password) > 0) {
        return GRANTS_BUILT_IN;
    }
    if (edit->password != NULL && json_object_set(row, "password", edit->password) != 0) {
        return GRANTS_NO_MEMORY;
    }
    if (edit->roles != NULL) {
        json_array_clear(json_object_get(row, "roles"));
    }
    return edit_roles_grant(edit, row);
}

static int token_add(const struct edit *edit, json_t *row)
{
    if (is_anonymous(edit)) {
        return GRANTS_BUILT_IN;
    }
    if (edit->token == NULL) {
        return GRANTS_INVALID;
    }
    return edit_result_of_jansson(json_array_append(json_object_get(row, "tokens"), edit->token));
}

static int same_token(const json_t *a, const json_t *b)
{
    return edit_same_member(a, b, "digest");
}

static int token_remove(const struct edit *edit, json_t *row)
{
    return edit_array_drop(json_object_get(row, "tokens"), edit->token, same_token)
               ? GRANTS_ACCEPTED
               : GRANTS_NO_TOKEN;
}

static int user_change(const struct edit *edit)
{
    static const edit_row_editor editors[GRANTS_VERBS_N] = {
        [GRANTS_USER_ADD] = user_fill,       [GRANTS_USER_SET] = user_fill,
        [GRANTS_USER_UPDATE] = user_fill,    [GRANTS_USER_GRANT] = edit_roles_grant,
        [GRANTS_USER_REVOKE] = role_revoke,  [GRANTS_TOKEN_ADD] = token_add,
        [GRANTS_TOKEN_REMOVE] = token_remove};
    const struct grants_user *user = grants_user(edit->draft, edit->name);
    const bool is_local = user != NULL ? grants_user_is_local(user)
                                       : grants_issuer_of(edit->draft, edit->name) == NULL;
    if (!is_local && edit->verb != GRANTS_USER_REMOVE) {
        return GRANTS_USER_OF_ISSUER;
    }
    if (user != NULL && edit->verb == GRANTS_USER_ADD) {
        return GRANTS_USER_EXISTS;
    }
    if (user == NULL && edit->verb != GRANTS_USER_ADD && edit->verb != GRANTS_USER_SET) {
        return GRANTS_NO_USER;
    }
    if (edit->verb == GRANTS_USER_REMOVE) {
        return grants_draft_set(edit->draft, GRANTS_ROW_USER, edit->name, NULL, 0);
    }
    return edit_row(edit, GRANTS_ROW_USER, edit->name,
                    user != NULL ? user->item.row : EDIT_USER_EMPTY, editors[edit->verb]);
}

/* ---- Roles ---- */

static int same_range(const json_t *a, const json_t *b)
{
    return edit_same_member(a, b, "space") && edit_same_member(a, b, "from") &&
           edit_same_member(a, b, "to");
}

static int grants_add(const struct edit *edit, json_t *row)
{
    json_t *rights = json_object_get(row, "rights"), *grants = json_object_get(row, "grants");
    json_integer_set(rights, json_integer_value(rights) | edit->rights);
    int result = json_array_size(edit->grants) > GRANTS_ROLE_GRANTS_MAX ? GRANTS_TOO_MANY : 0;
    for (size_t i = 0; i < json_array_size(edit->grants) && result == 0; i++) {
        edit_array_drop(grants, json_array_get(edit->grants, i), same_range);
        result = edit_result_of_jansson(json_array_append(grants, json_array_get(edit->grants, i)));
    }
    return result;
}

static int grants_remove(const struct edit *edit, json_t *row)
{
    json_t *rights = json_object_get(row, "rights"), *grants = json_object_get(row, "grants");
    bool had = (json_integer_value(rights) & edit->rights) == edit->rights;
    json_integer_set(rights, json_integer_value(rights) & ~edit->rights);
    for (size_t i = 0; i < json_array_size(edit->grants) && had; i++) {
        had = edit_array_drop(grants, json_array_get(edit->grants, i), same_range);
    }
    return had ? GRANTS_ACCEPTED : GRANTS_NO_GRANT;
}

/* Removes the role's trusts, revokes it from all users who have it, and then removes the role. */
static int role_remove(const struct edit *edit)
{
    int result = issuer_change_forget_role(edit->draft, edit->name);
    if (result != 0) {
        return result;
    }
    const struct edit revoke = {.draft = edit->draft, .roles = json_pack("[s]", edit->name)};
    result = revoke.roles != NULL ? GRANTS_ACCEPTED : GRANTS_NO_MEMORY;
    for (size_t i = 0; i < edit->draft->users.n && result == 0; i++) {
        const struct grants_user *user = grants_user_at(edit->draft, i);
        if (grants_user_has_role(user, edit->name)) {
            result =
                edit_row(&revoke, GRANTS_ROW_USER, user->item.name, user->item.row, role_revoke);
        }
    }
    json_decref(revoke.roles);
    if (result != 0) {
        return result;
    }
    return grants_draft_set(edit->draft, GRANTS_ROW_ROLE, edit->name, NULL, 0);
}

static int role_change(const struct edit *edit)
{
    const struct grants_role *role = grants_role(edit->draft, edit->name);
    const bool anew = edit->verb == GRANTS_ROLE_ADD || edit->verb == GRANTS_ROLE_SET;
    if (edit->verb == GRANTS_ROLE_SET && strcmp(edit->name, GRANTS_ROOT) == 0) {
        return GRANTS_BUILT_IN;
    }
    if (role != NULL && edit->verb == GRANTS_ROLE_ADD) {
        return GRANTS_ROLE_EXISTS;
    }
    if (role == NULL && !anew) {
        return GRANTS_NO_ROLE;
    }
    if (edit->verb == GRANTS_ROLE_REMOVE) {
        return role_remove(edit);
    }
    return edit_row(edit, GRANTS_ROW_ROLE, edit->name, anew ? ROLE_EMPTY : role->item.row,
                    edit->verb == GRANTS_ROLE_REVOKE ? grants_remove : grants_add);
}

/* ---- Applying a change and validating the result ---- */

bool grants_is_local_admin(const struct grants *grants, const struct grants_user *user)
{
    return grants_user_is_local(user) && strcmp(user->item.name, GRANTS_ANONYMOUS) != 0 &&
           grants_is_admin(grants, user);
}

/* Returns any local administrator, or NULL. */
static const struct grants_user *admin_find(const struct grants *grants)
{
    const struct grants_user *known = grants_user(grants, grants->admin);
    if (known != NULL && grants_is_local_admin(grants, known)) {
        return known;
    }
    for (size_t i = 0; i < grants->users.n; i++) {
        if (grants_is_local_admin(grants, grants_user_at(grants, i))) {
            return grants_user_at(grants, i);
        }
    }
    return NULL;
}

bool grants_has_admin(const struct grants *grants)
{
    return admin_find(grants) != NULL;
}

/* Applies the change to the draft, validates the draft as a whole, and decides whether access
 * control is enabled afterwards. */
static int edit_apply(const struct edit *edit, const struct grants *before)
{
    struct grants *draft = edit->draft;
    int result = GRANTS_ACCEPTED;
    if (edit->verb <= GRANTS_TOKEN_REMOVE) {
        result = user_change(edit);
    } else if (edit->verb <= GRANTS_ROLE_REVOKE) {
        result = role_change(edit);
    } else if (edit->verb == GRANTS_SIGN_IN) {
        result = user_sessions_sign_in(edit);
    } else if (edit->verb == GRANTS_SIGN_IN_AGAIN) {
        result = user_sessions_sign_in_again(edit);
    } else if (edit->verb == GRANTS_SIGN_OUT) {
        result = user_sessions_sign_out(edit);
    } else if (edit->verb >= GRANTS_ISSUER_SET) {
        result = issuer_change(edit);
    }
    if (result != 0) {
        return result;
    }
    if (edit->adds_root && grants_user(draft, GRANTS_ROOT) == NULL) {
        result =
            grants_draft_set(draft, GRANTS_ROW_USER, GRANTS_ROOT, USER_ROOT, strlen(USER_ROOT));
        if (result != 0) {
            return result;
        }
    }
    result = grants_draft_end(draft, before);
    if (result != 0) {
        return result;
    }
    if (draft->users.n > GRANTS_USERS_MAX || draft->roles.n > GRANTS_ROLES_MAX) {
        return GRANTS_TOO_MANY;
    }
    if (draft->has_token_twice) {
        return GRANTS_TOKEN_EXISTS;
    }
    const struct grants_user *admin = admin_find(draft);
    const bool has_one = admin != NULL;
    snprintf(draft->admin, sizeof(draft->admin), "%s", has_one ? admin->item.name : "");
    draft->enabled =
        edit->verb != GRANTS_DISABLE && (draft->enabled || edit->verb == GRANTS_ENABLE ||
                                         (edit->enables && has_one && !grants_has_admin(before)));
    draft->version++;
    return draft->enabled && !has_one ? GRANTS_NO_ADMIN : GRANTS_ACCEPTED;
}

int grants_change_apply(const struct grants *before, const char *text, size_t bytes,
                        uint64_t cluster_version, struct grants **ret_after)
{
    json_t *json = NULL;
    struct edit edit = {.draft = grants_draft(before)};
    if (edit.draft == NULL) {
        return GRANTS_NO_MEMORY;
    }
    int result = edit_result_of(row_parse(text, bytes, &json));
    if (result != 0) {
        goto done;
    }
    if (!edit_read(json, &edit)) {
        result = GRANTS_INVALID;
        goto done;
    }
    result = edit_apply(&edit, before);
    if (result == 0 && cluster_version >= CLUSTER_VERSION_OF_NO_LOCKOUT &&
        lockout_follows(before, edit.draft, edit.certified)) {
        result = GRANTS_LOCKOUT;
    }
done:
    json_decref(json);
    if (result != 0) {
        grants_release(edit.draft);
        return result;
    }
    *ret_after = edit.draft;
    return GRANTS_ACCEPTED;
}
