/* Applies the changes of issuers and trusts.
 *
 * A session keeps the roles of its sign-in. So a change that could take a role away ends the
 * sessions concerned. Those who still qualify sign in again. Each change also gives the issuer a new version. A sign-in names the version that it was
 * checked against, so it cannot bring back a role that was distrusted meanwhile.
 */
#include "state/grants/issuer_change.h"

#include "state/grants/issuer.h"
#include "state/grants/rows.h"
#include "state/grants/trust_append.h"
#include "state/grants/user_sessions.h"

#include <string.h>

#define ISSUER_EMPTY "{\"trusts\":[]}"

/* Ends those sessions of the issuer's users that have `role`, or all if `role` is NULL. */
static int sessions_end(struct grants *draft, const char *issuer, const char *role)
{
    for (size_t i = draft->users.n; i > 0; i--) {
        const struct grants_user *user = grants_user_at(draft, i - 1);
        if (!issuer_owns_name(issuer, user->item.name)) {
            continue;
        }
        const int result = user_sessions_end(draft, user, role);
        if (result != 0) {
            return result;
        }
    }
    return GRANTS_ACCEPTED;
}

/* Parses `text`, and sets a member of `object` to it. */
static int member_parse(json_t *object, const char *member, const char *text)
{
    if (text == NULL) {
        return GRANTS_INVALID;
    }
    json_t *value;
    const int result = edit_result_of(row_parse(text, strlen(text), &value));
    if (result != 0) {
        return result;
    }
    return edit_result_of_jansson(json_object_set_new(object, member, value));
}

/* ---- Issuers ---- */

static int settings_replace(const struct edit *edit, json_t *row)
{
    const int result = member_parse(row, "settings", edit->settings);
    if (result != 0) {
        return result;
    }
    return edit_version_note(edit, row, "version");
}

static int issuer_set(const struct edit *edit)
{
    struct grants *draft = edit->draft;
    const struct grants_issuer *issuer = grants_issuer(draft, edit->name);
    if (issuer == NULL && draft->issuers.n >= ISSUERS_MAX) {
        return GRANTS_TOO_MANY_TRUSTS;
    }
    for (size_t i = 0; i < draft->users.n; i++) {
        const struct grants_user *user = grants_user_at(draft, i);
        if (grants_user_is_local(user) && issuer_owns_name(edit->name, user->item.name)) {
            return GRANTS_NAME_TAKEN;
        }
    }
    const int result = edit_row(edit, GRANTS_ROW_ISSUER, edit->name,
                                issuer != NULL ? issuer->item.row : ISSUER_EMPTY, settings_replace);
    if (result != 0) {
        return result;
    }
    return sessions_end(draft, edit->name, NULL);
}

static int issuer_remove(const struct edit *edit)
{
    if (grants_issuer(edit->draft, edit->name) == NULL) {
        return GRANTS_NO_ISSUER;
    }
    const int result = sessions_end(edit->draft, edit->name, NULL);
    if (result != 0) {
        return result;
    }
    return grants_draft_set(edit->draft, GRANTS_ROW_ISSUER, edit->name, NULL, 0);
}

/* ---- Trusts ---- */

/* Whether a trust has the role of `like`, and its claims unless `like` has none. */
static int trust_is_like(const json_t *trust, const json_t *like)
{
    return edit_same_member(trust, like, "role") &&
           (json_object_get(like, "claims") == NULL || edit_same_member(trust, like, "claims"));
}

/* Makes the trust that the change names. The caller releases *ret_trust. */
static int trust_read(const struct edit *edit, json_t **ret_trust)
{
    const char *settings = edit->settings != NULL ? edit->settings : "{}";
    json_t *trust;
    int result = edit_result_of(row_parse(settings, strlen(settings), &trust));
    if (result != 0) {
        return result;
    }
    result =
        json_is_object(trust)
            ? edit_result_of_jansson(json_object_set_new(trust, "role", json_string(edit->name)))
            : GRANTS_INVALID;
    if (result == 0 && edit->claims != NULL) {
        result = member_parse(trust, "claims", edit->claims);
    }
    if (result != 0) {
        json_decref(trust);
        return result;
    }
    *ret_trust = trust;
    return GRANTS_ACCEPTED;
}

static int trust_add(const struct edit *edit, const struct grants_issuer *issuer)
{
    json_t *trust;
    int result = trust_read(edit, &trust);
    if (result != 0) {
        return result;
    }
    result = trust_append(edit->draft, issuer, trust);
    json_decref(trust);
    return result;
}

static int trust_remove(const struct edit *edit, json_t *row)
{
    json_t *trust;
    const int result = trust_read(edit, &trust);
    if (result != 0) {
        return result;
    }
    const bool had = edit_array_drop(json_object_get(row, "trusts"), trust, trust_is_like);
    json_decref(trust);
    if (!had) {
        return GRANTS_NO_TRUST;
    }
    return edit_version_note(edit, row, "version");
}

/* Edits the issuer's trusts, and keeps its set_version. */
static int trusts_replace(const struct edit *edit, const struct grants_issuer *issuer)
{
    const uint64_t set_version = issuer->set_version;
    int result;
    if (edit->verb == GRANTS_ROLE_TRUST) {
        result = trust_add(edit, issuer);
    } else {
        result = edit_row(edit, GRANTS_ROW_ISSUER, edit->issuer, issuer->item.row, trust_remove);
    }
    if (result != 0) {
        return result;
    }
    /* The edit has made a new issuer, which no other snapshot shares yet. */
    struct grants_issuer *edited = (void *)(uintptr_t)grants_issuer(edit->draft, edit->issuer);
    edited->set_version = set_version;
    return GRANTS_ACCEPTED;
}

static int trust_change(const struct edit *edit)
{
    if (edit->issuer == NULL) {
        return GRANTS_INVALID;
    }
    const struct grants_issuer *issuer = grants_issuer(edit->draft, edit->issuer);
    if (issuer == NULL) {
        return GRANTS_NO_ISSUER;
    }
    if (edit->verb == GRANTS_ROLE_TRUST && !grants_role_exists(edit->draft, edit->name)) {
        return GRANTS_NO_ROLE;
    }
    const int result = trusts_replace(edit, issuer);
    if (result != 0 || edit->verb == GRANTS_ROLE_TRUST) {
        return result;
    }
    return sessions_end(edit->draft, edit->issuer, edit->name);
}

int issuer_change_forget_role(struct grants *draft, const char *role)
{
    for (size_t i = 0; i < draft->issuers.n; i++) {
        /* The change frees the issuer's name with its old row. */
        char issuer[ISSUER_NAME_BYTES_MAX + 1];
        memcpy(issuer, draft->issuers.items[i]->name, strlen(draft->issuers.items[i]->name) + 1);
        const int result = trust_change(&(struct edit){
            .draft = draft, .verb = GRANTS_ROLE_DISTRUST, .name = role, .issuer = issuer});
        if (result != 0 && result != GRANTS_NO_TRUST) {
            return result;
        }
    }
    return GRANTS_ACCEPTED;
}

int issuer_change(const struct edit *edit)
{
    switch (edit->verb) {
    case GRANTS_ISSUER_SET:
        return issuer_set(edit);
    case GRANTS_ISSUER_REMOVE:
        return issuer_remove(edit);
    default:
        return trust_change(edit);
    }
}
