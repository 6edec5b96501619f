/* Copies etcd's roles, and then its users, into the cluster. Existing users and roles are never
 * changed, and no user gets more rights than in etcd.
 *
 * The cluster switches RBAC on when it gets its first administrator, and an import must not cause
 * that. So administrators are copied only if the cluster already has an administrator.
 *
 * A *grant* is the cluster's form of an etcd permission: a key range with the rights on it.
 */
#include "base/container.h"
#include "client/cli/migrate/etcd.h"
#include "client/cli/migrate/extras.h"
#include "client/cli/migrate/retry.h"
#include "client/cli/migrate/summary.h"

#include "base/base64.h"
#include "client/library/endpoint.h"
#include "client/library/row.h"

#include <stdlib.h>
#include <string.h>

#define ROOT             "root"
#define ANSWER_BYTES_MAX (16u << 20)

struct users {
    struct extras *extras;
    json_t *roles_here, *users_here; /* The cluster's existing roles and users, by name */
    json_t *equal_roles;             /* The set of roles that have the same rights in both stores */
    bool has_admin;
    size_t n_roles, n_users; /* Numbers of roles and users that were added */
    /* JSON arrays with the names of roles and users that were not fully copied, one for each
     * reason. extras_etcd_users_copy() prints them. */
    json_t *other_roles, *other_users, *refused, *orphans, *admins, *passwords;
};

static void name_add(json_t *list, const char *name)
{
    (void)json_array_append_new(list, json_string(name));
}

/* ---- Requests to etcd and to the cluster ---- */

/* Sends `request` to etcd, and releases it. Returns the parsed response, or NULL on failure. */
static json_t *source_ask(struct extras *extras, const char *path, json_t *request)
{
    /* Retry only briefly, because the user may already have stopped etcd. */
    struct retry retry = retry_make("the source", cli_copy_options.from_etcd, 0);
    struct source *source = extras->source;
    char *body = row_json_take(request);
    json_t *root = NULL;

    enum source_status status = source_fail(source, SOURCE_REFUSED, "out of memory");
    while (body != NULL &&
           (status = etcd_ask(container_of(source, struct etcd, source), path, body,
                              ANSWER_BYTES_MAX, &root)) == SOURCE_AGAIN &&
           retry_wait(&retry, source->error)) {
    }
    free(body);
    if (root == NULL && status == SOURCE_OK) {
        extras_fail(extras, "etcd's answer is too long");
    } else if (root == NULL) {
        extras_fail(extras, "%s",
                    status == SOURCE_REFUSED &&
                            fetch_status(container_of(source, struct etcd, source)->fetch) == 403
                        ? "etcd lists them only for an --etcd-user with the role root"
                        : source->error);
    }
    return root;
}

/* Reads the cluster's /users or /roles into a JSON object that is keyed by name. Returns NULL on
 * failure. */
static json_t *present_read(struct extras *extras, const char *path)
{
    json_t *root = extras_get(extras, path);
    if (root == NULL) {
        return NULL;
    }
    json_t *all = json_object();
    const json_t *list = json_object_get(root, path + 1);
    bool good = all != NULL && json_is_array(list);
    for (size_t i = 0; i < json_array_size(list) && good; i++) {
        json_t *item = json_array_get(list, i);
        good = json_object_set(all, row_text(item, "name"), item) == 0;
    }
    if (!good) {
        extras_fail(extras, "the cluster's list %s cannot be read", path);
        json_decref(all);
        all = NULL;
    }
    json_decref(root);
    return all;
}

/* Creates a user or a role in the cluster, unless it exists. `kind` is "/users/" or "/roles/".
 * Releases `body`. */
static enum extras_result item_add(struct users *users, const char *kind, const char *name,
                                   json_t *body)
{
    char *path = malloc(strlen(kind) + 3 * strlen(name) + 1);
    if (path != NULL) {
        /* A name may contain slashes. */
        endpoint_escape(stpcpy(path, kind), name, strlen(name), "");
    }
    const enum extras_result result =
        extras_put(users->extras, path, "If-None-Match: *", body, name);
    if (result == EXTRAS_REFUSED) {
        name_add(users->refused, name);
    }
    free(path);
    return result;
}

/* ---- Converting and copying roles ---- */

/* Converts an etcd permission to a grant. etcd's READ also gives the right `watch`, and WRITE also
 * gives `lock`. */
static json_t *grant_of(const json_t *permission)
{
    /* A single NUL byte in base64. As a range's start or end, it means "unbounded". */
    static const char zero[] = "AA==";
    const char *key = row_text(permission, "key"), *end = row_text(permission, "range_end");
    json_t *allow;
    if (row_says(permission, "permType", "READWRITE")) {
        allow = json_pack("[ssss]", "read", "write", "watch", "lock");
    } else if (row_says(permission, "permType", "WRITE")) {
        allow = json_pack("[ss]", "write", "lock");
    } else {
        allow = json_pack("[ss]", "read", "watch");
    }
    if (*end == '\0') {
        return json_pack("{so ss}", "allow", allow, "key_base64", key);
    }
    return json_pack("{so ss ss*}", "allow", allow, "from_base64",
                     strcmp(key, zero) == 0 ? "" : key, "to_base64",
                     strcmp(end, zero) == 0 ? NULL : end);
}

/* Returns a grant's key range in the canonical form "FROM TO", both in base64, whether the grant
 * names a key, a prefix or a range. The caller frees the string. Returns NULL if the grant does not
 * apply to keys, or if out of memory. */
static char *range_name(const json_t *grant)
{
    char *from = NULL, *to = NULL, *name = NULL;
    size_t from_len = 0, to_len = 0;
    if (row_bytes_read(grant, "key", &from, &from_len) == 0 && from != NULL) {
        (void)row_bytes_read(grant, "key", &to, &to_len);
        to_len += to != NULL; /* The range of a single key ends at that key plus a NUL byte */
    } else if (row_bytes_read(grant, "prefix", &from, &from_len) == 0 && from != NULL) {
        (void)row_bytes_read(grant, "prefix", &to, &to_len);
        while (to_len > 0 && ++((unsigned char *)to)[to_len - 1] == 0) {
            to_len--;
        }
    } else {
        (void)row_bytes_read(grant, "from", &from, &from_len);
        (void)row_bytes_read(grant, "to", &to, &to_len);
    }
    if (from != NULL) {
        name = calloc(1, BASE64_BYTES(from_len) + BASE64_BYTES(to_len) + 2);
    }
    if (name != NULL) {
        const size_t n = base64_encode(name, from, from_len);
        name[n] = ' ';
        base64_encode(name + n + 1, to != NULL ? to : "", to_len);
    }
    free(from);
    free(to);
    return name;
}

/* Returns a role's rights as a set of strings "RANGE RIGHT", so that roles can be compared. Returns
 * NULL if the role has rights that etcd cannot express, or if out of memory. */
static json_t *rights_of(const json_t *role)
{
    const json_t *grants = json_object_get(role, "grants");
    if (json_array_size(json_object_get(role, "allow")) != 0) {
        return NULL;
    }
    json_t *rights = json_object();
    for (size_t i = 0; i < json_array_size(grants) && rights != NULL; i++) {
        const json_t *allow = json_object_get(json_array_get(grants, i), "allow");
        char *range = range_name(json_array_get(grants, i));
        bool good = range != NULL;
        for (size_t k = 0; k < json_array_size(allow) && good; k++) {
            json_t *name =
                json_sprintf("%s %s", range, json_string_value(json_array_get(allow, k)));
            good = json_object_set_new(rights, json_string_value(name), json_true()) == 0;
            json_decref(name);
        }
        free(range);
        if (!good) {
            json_decref(rights);
            rights = NULL;
        }
    }
    return rights;
}

static bool roles_are_equal(const json_t *one, const json_t *other)
{
    json_t *left = rights_of(one), *right = rights_of(other);
    const bool are_equal = json_equal(left, right) != 0;
    json_decref(left);
    json_decref(right);
    return are_equal;
}

/* Reads a role from etcd, and creates it in the cluster. If the cluster has the role already, only
 * notes whether the rights are equal. Returns false on a failure that ends the copying. */
static bool role_copy(struct users *users, const char *name)
{
    json_t *answer = source_ask(users->extras, "auth/role/get", json_pack("{ss}", "role", name));
    const json_t *permissions = json_object_get(answer, "perm");
    const json_t *here = json_object_get(users->roles_here, name);
    json_t *role = json_pack("{s[]}", "grants");
    bool good = answer != NULL, is_equal = false;
    for (size_t i = 0; i < json_array_size(permissions) && good; i++) {
        good = json_array_append_new(json_object_get(role, "grants"),
                                     grant_of(json_array_get(permissions, i))) == 0 ||
               extras_fail(users->extras, "out of memory");
    }
    if (good && here == NULL) {
        const enum extras_result result = item_add(users, "/roles/", name, json_incref(role));
        good = result != EXTRAS_FAILED;
        is_equal = result == EXTRAS_DONE;
        users->n_roles += is_equal;
    } else if (good && !(is_equal = roles_are_equal(role, here))) {
        name_add(users->other_roles, name);
    }
    if (is_equal) {
        (void)json_object_set_new(users->equal_roles, name, json_true());
    }
    json_decref(role);
    json_decref(answer);
    return good;
}

/* ---- Copying users ---- */

static bool list_covers(const json_t *list, const json_t *others)
{
    bool covers = true;
    for (size_t i = 0; i < json_array_size(others) && covers; i++) {
        const char *name = json_string_value(json_array_get(others, i));
        covers = name != NULL && row_list_has(list, name);
    }
    return covers;
}

/* Checks whether a new user may be created, and returns NULL if so. Otherwise returns the list of
 * skipped names that matches the reason. */
static json_t *obstacle_of(const struct users *users, const char *name, const json_t *roles)
{
    if (strcmp(name, "anonymous") == 0) {
        /* Do not copy a user named "anonymous". In the cluster, every client without credentials
         * would get that user's rights. */
        return users->other_users;
    }
    for (size_t i = 0; i < json_array_size(roles); i++) {
        const char *role = json_string_value(json_array_get(roles, i));
        if (role == NULL ||
            (strcmp(role, ROOT) != 0 && json_object_get(users->equal_roles, role) == NULL)) {
            return users->orphans;
        }
    }
    /* Do not create the cluster's first administrator. Until there is one, a client certificate for
     * the name root has the rights to set up RBAC. A user named root would take those rights away,
     * so skip that user too. */
    return !users->has_admin && (row_list_has(roles, ROOT) || strcmp(name, ROOT) == 0)
               ? users->admins
               : NULL;
}

static bool user_copy(struct users *users, const char *name)
{
    json_t *answer = source_ask(users->extras, "auth/user/get", json_pack("{ss}", "name", name));
    if (answer == NULL) {
        return false;
    }
    json_t *roles = json_object_get(answer, "roles"), *list;
    const json_t *here = json_object_get(users->users_here, name);
    enum extras_result result = EXTRAS_DONE;
    if (here != NULL) {
        const json_t *own = json_object_get(here, "roles");
        list = !list_covers(own, roles) || !list_covers(roles, own) ? users->other_users
               : json_is_true(json_object_get(here, "password"))    ? NULL
                                                                    : users->passwords;
    } else if ((list = obstacle_of(users, name, roles)) == NULL) {
        result = item_add(users, "/users/", name, json_pack("{sO*}", "roles", roles));
        users->n_users += result == EXTRAS_DONE;
        list = result == EXTRAS_DONE ? users->passwords : NULL;
    }
    if (list != NULL) {
        name_add(list, name);
    }
    json_decref(answer);
    return result != EXTRAS_FAILED;
}

/* ---- Copying all roles and users ---- */

static bool admin_exists(const struct users *users)
{
    json_t *all = users->users_here;
    for (void *at = json_object_iter(all); at != NULL; at = json_object_iter_next(all, at)) {
        const json_t *roles = json_object_get(json_object_iter_value(at), "roles");
        for (size_t i = 0; i < json_array_size(roles); i++) {
            const json_t *role =
                json_object_get(users->roles_here, json_string_value(json_array_get(roles, i)));
            if (row_list_has(json_object_get(role, "allow"), "admin") &&
                strcmp(json_object_iter_key(at), "anonymous") != 0) {
                return true;
            }
        }
    }
    return false;
}

static bool cluster_read(struct users *users)
{
    struct extras *extras = users->extras;
    users->roles_here = present_read(extras, "/roles");
    if (users->roles_here == NULL) {
        return false;
    }
    users->users_here = present_read(extras, "/users");
    if (users->users_here == NULL) {
        return false;
    }
    json_t *self = extras_get(extras, "/whoami");
    if (self == NULL) {
        return false;
    }
    users->has_admin = admin_exists(users);
    /* Stop if this client has the certificate for root, and the cluster has no administrator yet.
     * Any change of users or roles would then create the user root, and so switch RBAC on. */
    const bool founds = !users->has_admin && row_list_has(json_object_get(self, "roles"), ROOT);
    json_decref(self);
    if (founds) {
        return extras_fail(extras, "with the certificate of root they would switch RBAC on: "
                                   "add an administrator, and import again");
    }
    return true;
}

static bool all_copy(struct users *users, const json_t *roles, const json_t *names)
{
    if (!cluster_read(users)) {
        return false;
    }
    for (size_t i = 0; i < json_array_size(roles); i++) {
        const char *name = json_string_value(json_array_get(roles, i));
        if (name != NULL && strcmp(name, ROOT) != 0 && !role_copy(users, name)) {
            return false;
        }
    }
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        if (name != NULL && !user_copy(users, name)) {
            return false;
        }
    }
    return true;
}

bool extras_etcd_users_copy(struct extras *extras)
{
    json_t *roles = source_ask(extras, "auth/role/list", json_object());
    if (roles == NULL) {
        return false;
    }
    json_t *names = source_ask(extras, "auth/user/list", json_object());
    const json_t *role_list = json_object_get(roles, "roles");
    const json_t *user_list = json_object_get(names, "users");
    struct users users = {.extras = extras,
                          .equal_roles = json_object(),
                          .other_roles = json_array(),
                          .other_users = json_array(),
                          .refused = json_array(),
                          .orphans = json_array(),
                          .admins = json_array(),
                          .passwords = json_array()};
    const bool good =
        names != NULL && (json_array_size(role_list) + json_array_size(user_list) == 0 ||
                          all_copy(&users, role_list, user_list));
    if (extras->stage == EXTRAS_LAST && users.n_users + users.n_roles > 0) {
        summary_note("%zu %s and %zu %s %s", users.n_users, users.n_users == 1 ? "user" : "users",
                     users.n_roles, users.n_roles == 1 ? "role" : "roles",
                     extras->cli->dry_run ? "would be added" : "added");
    }
    extras_omit(extras, "passwords", users.passwords);
    extras_omit(extras, "administrators, since the first one switches RBAC on", users.admins);
    extras_refuse(extras, "roles that differ in the cluster", users.other_roles);
    extras_refuse(extras, "users that differ in the cluster", users.other_users);
    extras_refuse(extras, "users of roles that were not copied", users.orphans);
    extras_refuse(extras, "users and roles that the cluster refuses", users.refused);
    json_decref(users.equal_roles);
    json_decref(users.roles_here);
    json_decref(users.users_here);
    json_decref(names);
    json_decref(roles);
    return good;
}
