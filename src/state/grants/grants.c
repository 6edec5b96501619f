/* Immutable snapshots of all users and roles: look-ups and reference counting (grants.h), and the
 * drafts from which new snapshots are built (draft.h). */
#include "state/grants/grants.h"

#include "base/array.h"
#include "base/key.h"
#include "base/utf8.h"
#include "state/grants/comparison.h"
#include "state/grants/rows.h"
#include "state/grants/token_table.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct grants empty;

/* ---- Looking up users, roles and tokens ---- */

const char *grants_right_name(unsigned rights)
{
    static const char *const names[] = {"read", "write", "watch", "lock",  "monitor",
                                        "join", "admin", "self",  "schema"};
    return names[__builtin_ctz(rights != 0 ? rights : GRANTS_RIGHT_SELF)];
}

size_t grants_prefix_end(const void *prefix, size_t n, unsigned char *ret_end)
{
    while (n > 0 && ((const unsigned char *)prefix)[n - 1] == 0xff) {
        n--;
    }
    if (n > 0) {
        memcpy(ret_end, prefix, n);
        ret_end[n - 1]++;
    }
    return n;
}

bool grant_is_prefix(const struct grant *grant)
{
    unsigned char end[GRANTS_BOUND_BYTES_MAX];
    const size_t end_len = grants_prefix_end(grant->from, grant->from_len, end);
    return key_compare(end, end_len, grant->to, grant->to_len) == 0;
}

bool grant_suits_schema(const struct grant *grant)
{
    return grant->space == GRANT_KEYS && (grant->rights & GRANTS_RIGHT_READ) != 0 &&
           grant_is_prefix(grant);
}

bool grants_name_valid(const char *name, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if ((unsigned char)name[i] < ' ' || name[i] == 0x7f) {
            return false;
        }
    }
    return n > 0 && n <= GRANTS_NAME_BYTES_MAX && utf8_prefix(name, n) == n;
}

/* Returns the index of `name` in the sorted items, or the index at which it would be inserted. */
static size_t item_place(const struct grants_items *items, const char *name, bool *ret_found)
{
    size_t low = 0, high = items->n;
    while (low < high) {
        const size_t middle = (low + high) / 2;
        const int order = strcmp(items->items[middle]->name, name);
        if (order == 0) {
            *ret_found = true;
            return middle;
        }
        low = order < 0 ? middle + 1 : low;
        high = order < 0 ? high : middle;
    }
    *ret_found = false;
    return low;
}

const struct grants_user *grants_user(const struct grants *grants, const char *name)
{
    bool found;
    const size_t i = item_place(&grants->users, name, &found);
    return found ? grants_user_at(grants, i) : NULL;
}

const struct grants_role *grants_role(const struct grants *grants, const char *name)
{
    bool found;
    const size_t i = item_place(&grants->roles, name, &found);
    return found ? grants_role_at(grants, i) : NULL;
}

bool grants_role_exists(const struct grants *grants, const char *name)
{
    return strcmp(name, GRANTS_ROOT) == 0 || grants_role(grants, name) != NULL;
}

bool grants_user_has_role(const struct grants_user *user, const char *role)
{
    for (size_t i = 0; i < user->n_roles; i++) {
        if (strcmp(user->roles[i], role) == 0) {
            return true;
        }
    }
    return false;
}

static int number_order(const void *first, const void *second)
{
    const uint64_t a = *(const uint64_t *)first, b = *(const uint64_t *)second;
    return (a > b) - (a < b);
}

bool grants_user_signed_out(const struct grants_user *user, uint64_t session)
{
    const size_t n = user->n_signed_out;
    if (session == 0 || n == 0) {
        return false;
    }
    return (n == GRANTS_USER_SIGN_OUTS_MAX && session < user->signed_out[0]) ||
           bsearch(&session, user->signed_out, n, sizeof(session), number_order) != NULL;
}

uint64_t grants_user_session_number(const struct grants_user *user, uint32_t random)
{
    const uint64_t highest = user->n_signed_out > 0 ? user->signed_out[user->n_signed_out - 1] : 0;
    return ((highest >> 32) + 1) << 32 | random;
}

bool grants_is_admin(const struct grants *grants, const struct grants_user *user)
{
    for (size_t i = 0; i < user->n_roles; i++) {
        const struct grants_role *role = grants_role(grants, user->roles[i]);
        if (strcmp(user->roles[i], GRANTS_ROOT) == 0 ||
            (role != NULL && (role->rights & GRANTS_RIGHT_ADMIN) != 0)) {
            return true;
        }
    }
    return false;
}

/* ---- Reference counting of snapshots ---- */

struct grants *grants_empty(void)
{
    return &empty;
}

struct grants *grants_retain(struct grants *grants)
{
    if (grants != &empty) {
        atomic_fetch_add_explicit(&grants->references, 1, memory_order_relaxed);
    }
    return grants;
}

static void items_release(enum grants_kind kind, struct grants_items *items)
{
    for (size_t i = 0; i < items->n; i++) {
        row_release(kind, items->items[i]);
    }
    free(items->items);
}

void grants_release(struct grants *grants)
{
    if (grants == NULL || grants == &empty ||
        atomic_fetch_sub_explicit(&grants->references, 1, memory_order_acq_rel) != 1) {
        return;
    }
    items_release(GRANTS_ROW_USER, &grants->users);
    items_release(GRANTS_ROW_ROLE, &grants->roles);
    items_release(GRANTS_ROW_ISSUER, &grants->issuers);
    free(grants->tokens);
    free(grants);
}

/* ---- Building a new snapshot from a modifiable copy (a draft) ---- */

static bool items_copy(const struct grants_items *items, struct grants_items *ret_copy)
{
    ret_copy->items = calloc(items->n + 1, sizeof(*items->items));
    for (size_t i = 0; i < items->n && ret_copy->items != NULL; i++) {
        atomic_fetch_add_explicit(&items->items[i]->references, 1, memory_order_relaxed);
        ret_copy->items[ret_copy->n++] = items->items[i];
    }
    return ret_copy->items != NULL;
}

struct grants *grants_draft(const struct grants *grants)
{
    struct grants *draft = calloc(1, sizeof(*draft));
    if (draft == NULL) {
        return NULL;
    }
    atomic_init(&draft->references, 1);
    draft->version = grants->version;
    draft->enabled = grants->enabled;
    draft->session_salt = grants->session_salt;
    memcpy(draft->admin, grants->admin, sizeof(draft->admin));
    if (!items_copy(&grants->users, &draft->users) || !items_copy(&grants->roles, &draft->roles) ||
        !items_copy(&grants->issuers, &draft->issuers)) {
        grants_release(draft);
        return NULL;
    }
    return draft;
}

/* Parses the stored JSON that says whether access control is enabled (the "switch" row), and sets
 * draft->enabled, draft->version and draft->session_salt from it. */
static int switch_set(struct grants *draft, const char *row, size_t bytes)
{
    json_t *json = NULL;
    int enabled = 0;
    json_int_t version = 0, salt = 0;
    if (row == NULL) {
        return GRANTS_DAMAGED;
    }
    const int error = row_parse(row, bytes, &json);
    if (error != 0) {
        return error;
    }
    const bool is_valid = json_unpack(json, "{sb sI s?I}", "enabled", &enabled, "version", &version,
                                      "session_salt", &salt) == 0;
    json_decref(json);
    if (!is_valid) {
        return GRANTS_DAMAGED;
    }
    draft->enabled = enabled != 0;
    draft->version = (uint64_t)version;
    draft->session_salt = (uint64_t)salt;
    return 0;
}

static struct grants_items *items_of(struct grants *draft, enum grants_kind kind)
{
    switch (kind) {
    case GRANTS_ROW_USER:
        return &draft->users;
    case GRANTS_ROW_ROLE:
        return &draft->roles;
    case GRANTS_ROW_ISSUER:
        return &draft->issuers;
    default:
        return NULL;
    }
}

int grants_draft_set(struct grants *draft, enum grants_kind kind, const char *name, const char *row,
                     size_t row_bytes)
{
    if (kind == GRANTS_ROW_SWITCH) {
        return switch_set(draft, row, row_bytes);
    }
    struct grants_items *items = items_of(draft, kind);
    if (items == NULL) {
        return GRANTS_DAMAGED;
    }
    if (!array_resize(&items->items, items->n + 1)) {
        return GRANTS_NO_MEMORY;
    }
    struct grants_item **array = items->items;
    struct grants_item *item = NULL;
    if (row != NULL) {
        const int error = grants_row_read(kind, name, row, row_bytes, &item);
        if (error != 0) {
            return error;
        }
    }
    bool found;
    const size_t i = item_place(items, name, &found);
    if (found) {
        row_release(kind, array[i]);
        memmove(&array[i], &array[i + 1], (--items->n - i) * sizeof(*array));
    }
    if (item != NULL) {
        memmove(&array[i + 1], &array[i], (items->n++ - i) * sizeof(*array));
        array[i] = item;
    }
    return 0;
}

int grants_draft_end(struct grants *draft, const struct grants *before)
{
    return token_table_derive(draft, before) ? 0 : GRANTS_NO_MEMORY;
}

/* Calls `visit` for each item that was added, changed or removed. */
static int items_differences(enum grants_kind kind, const struct grants_items *before,
                             const struct grants_items *after, grants_row_visit visit,
                             void *context)
{
    struct grants_comparison comparison = {.before = before, .after = after};
    const struct grants_item *old, *new;
    int error = 0;
    while (error == 0 && grants_comparison_next(&comparison, &old, &new)) {
        assert(old != NULL || new != NULL);
        error = visit(context, kind, new != NULL ? new->name : old->name,
                      new != NULL ? new->row : NULL);
    }
    return error;
}

int grants_differences(const struct grants *before, const struct grants *after,
                       grants_row_visit visit, void *context)
{
    int error = items_differences(GRANTS_ROW_ROLE, &before->roles, &after->roles, visit, context);
    if (error == 0) {
        error = items_differences(GRANTS_ROW_USER, &before->users, &after->users, visit, context);
    }
    if (error == 0) {
        error =
            items_differences(GRANTS_ROW_ISSUER, &before->issuers, &after->issuers, visit, context);
    }
    if (error != 0 || (before->version == after->version && before->enabled == after->enabled)) {
        return error;
    }
    /* Without a salt, the row has no such field: a replayed log must give the same state hash. */
    char row[128], salt[48] = "";
    if (after->session_salt != 0) {
        snprintf(salt, sizeof(salt), ",\"session_salt\":%" PRId64, (int64_t)after->session_salt);
    }
    snprintf(row, sizeof(row), "{\"enabled\":%s,\"version\":%" PRIu64 "%s}",
             after->enabled ? "true" : "false", after->version, salt);
    return visit(context, GRANTS_ROW_SWITCH, "", row);
}
