/* Applies sign-ins and sign-outs.
 *
 * The state has no record of a session, so most sign-ins need no write. A session token is valid if
 * one of its user's secrets has signed it, and its number is not among the user's sign-outs.
 *
 * The user of an issuer has one secret for each *role set*. Removing a role set ends the sessions
 * that have these roles.
 */
#include "state/grants/user_sessions.h"

#include "state/grants/issuer.h"

#include <string.h>

/* ---- Role sets ---- */

/* Appends a role set to the list "others". Its arguments are borrowed. */
static int other_add(json_t *others, json_t *roles, json_t *secret)
{
    return edit_result_of_jansson(
        json_array_append_new(others, json_pack("{sO sO}", "roles", roles, "password", secret)));
}

/* Moves the row's newest role set to the end of its list "others", so that the list has all role
 * sets, the oldest first. Returns the list, which the row owns, or NULL if memory runs out. */
static json_t *sets_gather(json_t *row)
{
    if (json_object_get(row, "others") == NULL &&
        json_object_set_new(row, "others", json_array()) != 0) {
        return NULL;
    }
    json_t *sets = json_object_get(row, "others"), *secret = json_object_get(row, "password");
    if (json_string_length(secret) > 0 &&
        other_add(sets, json_object_get(row, "roles"), secret) != 0) {
        return NULL;
    }
    return sets;
}

/* Undoes sets_gather(). At least one role set must be left. */
static int sets_spread(json_t *row, json_t *sets)
{
    const size_t newest = json_array_size(sets) - 1;
    if (json_object_update(row, json_array_get(sets, newest)) != 0) {
        return GRANTS_NO_MEMORY;
    }
    json_array_remove(sets, newest);
    if (newest == 0) {
        json_object_del(row, "others");
    }
    return GRANTS_ACCEPTED;
}

static int set_has_role(const json_t *set, const json_t *role)
{
    const json_t *roles = json_object_get(set, "roles");
    for (size_t i = 0; i < json_array_size(roles); i++) {
        if (json_equal(json_array_get(roles, i), role)) {
            return true;
        }
    }
    return false;
}

/* Removes the role sets that have the role edit->roles[0]. */
static int sets_drop(const struct edit *edit, json_t *row)
{
    json_t *sets = sets_gather(row);
    if (sets == NULL) {
        return GRANTS_NO_MEMORY;
    }
    edit_array_drop(sets, json_array_get(edit->roles, 0), set_has_role);
    return sets_spread(row, sets);
}

int user_sessions_end(struct grants *draft, const struct grants_user *user, const char *role)
{
    size_t n_ending = 0;
    for (size_t i = 0; i <= user->n_others; i++) {
        n_ending += role == NULL || grants_user_has_role(grants_user_set_at(user, i), role);
    }
    if (n_ending == 0) {
        return GRANTS_ACCEPTED;
    }
    if (n_ending == user->n_others + 1) {
        return grants_draft_set(draft, GRANTS_ROW_USER, user->item.name, NULL, 0);
    }
    const struct edit edit = {.draft = draft, .roles = json_pack("[s]", role)};
    if (edit.roles == NULL) {
        return GRANTS_NO_MEMORY;
    }
    const int result = edit_row(&edit, GRANTS_ROW_USER, user->item.name, user->item.row, sets_drop);
    json_decref(edit.roles);
    return result;
}

/* ---- Making room for a new user ---- */

/* Returns the issuer with the most users. The draft must have an issuer. */
static const char *largest_issuer(const struct grants *draft)
{
    const char *largest = NULL;
    size_t n_most = 0;
    for (size_t i = 0; i < draft->issuers.n; i++) {
        const char *issuer = draft->issuers.items[i]->name;
        size_t n = 0;
        for (size_t k = 0; k < draft->users.n; k++) {
            n += issuer_owns_name(issuer, draft->users.items[k]->name);
        }
        if (largest == NULL || n > n_most) {
            largest = issuer;
            n_most = n;
        }
    }
    return largest;
}

/* Returns the user of `issuer` whose last recorded sign-in is the oldest, or NULL if it has no
 * user. If `issuer` is NULL, all issuers count. */
static const struct grants_user *oldest_user(const struct grants *draft, const char *issuer)
{
    const struct grants_user *oldest = NULL;
    for (size_t i = 0; i < draft->users.n; i++) {
        const struct grants_user *user = grants_user_at(draft, i);
        if (!grants_user_is_local(user) &&
            (issuer == NULL || issuer_owns_name(issuer, user->item.name)) &&
            (oldest == NULL || user->signed_in < oldest->signed_in)) {
            oldest = user;
        }
    }
    return oldest;
}

/* Evicts one user of an issuer, if there is no room for another. */
static int room_make(const struct edit *edit)
{
    struct grants *draft = edit->draft;
    if (issuer_users_room(draft) > 0) {
        return GRANTS_ACCEPTED;
    }
    const struct grants_user *oldest =
        oldest_user(draft, edit->signer != GRANTS_SIGNER_UNSTATED ? largest_issuer(draft) : NULL);
    if (oldest == NULL) {
        return GRANTS_ACCEPTED;
    }
    memcpy(draft->evicted, oldest->item.name, strlen(oldest->item.name) + 1);
    return grants_draft_set(draft, GRANTS_ROW_USER, draft->evicted, NULL, 0);
}

/* ---- Signing in ---- */

/* Returns the user's role set with the roles of the change, which lists them in order, or NULL.
 * `user` may be NULL. */
static const struct grants_user *set_find(const struct edit *edit, const struct grants_user *user)
{
    struct issuer_roles roles = {.n = json_array_size(edit->roles)};
    for (size_t i = 0; i < roles.n; i++) {
        if (i == GRANTS_USER_ROLES_MAX || !json_is_string(json_array_get(edit->roles, i))) {
            return NULL;
        }
        roles.names[i] = json_string_value(json_array_get(edit->roles, i));
    }
    return issuer_roles_set(&roles, user);
}

static int sign_in_note(const struct edit *edit, json_t *row)
{
    return edit_version_note(edit, row, "signed_in");
}

/* Makes the change's roles the row's newest role set. If the user has these roles already, their
 * secret stays, and so do their sessions. */
static int newest_set(const struct edit *edit, json_t *row)
{
    const struct grants_user *same = set_find(edit, grants_user(edit->draft, edit->name));
    json_t *secret = same != NULL ? json_string(same->password) : json_incref(edit->password);
    if (json_object_set_new(row, "password", secret) != 0 ||
        json_object_set_new(row, "roles", json_array()) != 0) {
        return GRANTS_NO_MEMORY;
    }
    const int result = sign_in_note(edit, row);
    if (result != 0) {
        return result;
    }
    return edit_roles_grant(edit, row);
}

static int sets_replace(const struct edit *edit, json_t *row)
{
    json_object_del(row, "others");
    return newest_set(edit, row);
}

static int set_add(const struct edit *edit, json_t *row)
{
    json_t *sets = sets_gather(row);
    if (sets == NULL) {
        return GRANTS_NO_MEMORY;
    }
    if (json_array_size(sets) == GRANTS_USER_SETS_MAX) {
        json_array_remove(sets, 0);
    }
    return newest_set(edit, row);
}

int user_sessions_sign_in(const struct edit *edit)
{
    const struct grants_issuer *issuer = grants_issuer_of(edit->draft, edit->name);
    if (issuer == NULL || issuer->version != (uint64_t)edit->issuer_version) {
        return GRANTS_OUTDATED;
    }
    if (json_string_length(edit->password) == 0) {
        return GRANTS_INVALID;
    }
    const struct grants_user *user = grants_user(edit->draft, edit->name);
    if (user == NULL) {
        const int result = room_make(edit);
        if (result != 0) {
            return result;
        }
        return edit_row(edit, GRANTS_ROW_USER, edit->name, EDIT_USER_EMPTY, newest_set);
    }
    const bool keeps_others = edit->signer == GRANTS_SIGNER_MACHINE;
    if (set_find(edit, user) != NULL && (keeps_others || user->n_others == 0)) {
        return GRANTS_ACCEPTED;
    }
    return edit_row(edit, GRANTS_ROW_USER, edit->name, user->item.row,
                    keeps_others ? set_add : sets_replace);
}

int user_sessions_sign_in_again(const struct edit *edit)
{
    const struct grants_user *user = grants_user(edit->draft, edit->name);
    if (user == NULL || grants_user_is_local(user)) {
        return GRANTS_NO_USER;
    }
    return edit_row(edit, GRANTS_ROW_USER, edit->name, user->item.row, sign_in_note);
}

/* ---- Signing out ---- */

/* Inserts the session into the sorted list of sign-outs. A full list stands for all lower numbers
 * too, so dropping its lowest number revives no session. */
static int sign_out_note(const struct edit *edit, json_t *row)
{
    if (json_object_get(row, "signed_out") == NULL &&
        json_object_set_new(row, "signed_out", json_array()) != 0) {
        return GRANTS_NO_MEMORY;
    }
    json_t *list = json_object_get(row, "signed_out");
    size_t i = json_array_size(list);
    while (i > 0 && json_integer_value(json_array_get(list, i - 1)) > edit->session) {
        i--;
    }
    if (json_array_insert_new(list, i, json_integer(edit->session)) != 0) {
        return GRANTS_NO_MEMORY;
    }
    if (json_array_size(list) > GRANTS_USER_SIGN_OUTS_MAX) {
        json_array_remove(list, 0);
    }
    return GRANTS_ACCEPTED;
}

int user_sessions_sign_out(const struct edit *edit)
{
    if (edit->session <= 0) {
        return GRANTS_INVALID;
    }
    const struct grants_user *user = grants_user(edit->draft, edit->name);
    if (user == NULL || grants_user_signed_out(user, (uint64_t)edit->session)) {
        return GRANTS_ACCEPTED; /* The session has ended already */
    }
    return edit_row(edit, GRANTS_ROW_USER, edit->name, user->item.row, sign_out_note);
}
