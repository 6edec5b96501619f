/* Compares the administrators of two snapshots. lockout.h defines a way in. */
#include "state/grants/lockout.h"

#include "state/grants/change.h"

#include <string.h>

static bool has_password(const struct grants_user *user)
{
    return user->password[0] != '\0';
}

static size_t lasting_tokens_count(const struct grants_user *user)
{
    size_t n = 0;
    for (size_t i = 0; i < user->n_tokens; i++) {
        n += user->tokens[i].expires_ms == 0;
    }
    return n;
}

static bool is_way_in(const struct grants *grants, const struct grants_user *user,
                      const char *certified)
{
    const bool is_certified = certified != NULL && strcmp(user->item.name, certified) == 0;
    return (is_certified || has_password(user) || lasting_tokens_count(user) > 0) &&
           grants_is_local_admin(grants, user);
}

static bool has_way_in(const struct grants *grants, const char *certified)
{
    const struct grants_user *known = grants_user(grants, grants->admin);
    if (known != NULL && is_way_in(grants, known, certified)) {
        return true;
    }
    for (size_t i = 0; i < grants->users.n; i++) {
        if (is_way_in(grants, grants_user_at(grants, i), certified)) {
            return true;
        }
    }
    return false;
}

/* Whether an administrator loses that right, the password or a lasting token. One without
 * credentials counts too, because a certificate may be the way in. */
static bool has_admin_lost_any(const struct grants *before, const struct grants *after)
{
    for (size_t i = 0; i < before->users.n; i++) {
        const struct grants_user *old = grants_user_at(before, i);
        if (!grants_is_local_admin(before, old)) {
            continue;
        }
        const struct grants_user *user = grants_user(after, old->item.name);
        if (user == NULL || !grants_is_admin(after, user) ||
            (has_password(old) && !has_password(user)) ||
            lasting_tokens_count(user) < lasting_tokens_count(old)) {
            return true;
        }
    }
    return false;
}

bool lockout_follows(const struct grants *before, const struct grants *after, const char *certified)
{
    if (!after->enabled || has_way_in(after, certified)) {
        return false;
    }
    /* Enabling access control closes the way of the clients that were trusted without it. */
    return !before->enabled || has_admin_lost_any(before, after);
}
