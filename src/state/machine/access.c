/* Loads users and roles from the engine, applies their changes, and publishes the result to other
 * threads. */
#include "state/machine/access.h"

#include "state/grants/change.h"
#include "state/grants/issuer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_HEAD_BYTES 2
#define KEY_BYTES_MAX  (KEY_HEAD_BYTES + GRANTS_NAME_BYTES_MAX + 1) /* With a NUL */

static int error_of(int grants_error)
{
    return grants_error == 0                  ? 0
           : grants_error == GRANTS_NO_MEMORY ? TIERS_NO_MEMORY
                                              : TIERS_CORRUPT;
}

static int row_load(void *context, const struct tiers_row *row)
{
    const char *key = row->key;
    char name[GRANTS_NAME_BYTES_MAX + 1] = "";
    if (row->key_len < KEY_HEAD_BYTES || row->key_len - KEY_HEAD_BYTES >= sizeof(name) ||
        row->value == NULL) {
        return TIERS_CORRUPT;
    }
    memcpy(name, key + KEY_HEAD_BYTES, row->key_len - KEY_HEAD_BYTES);
    return error_of(
        grants_draft_set(context, (enum grants_kind)key[1], name, row->value, row->value_len));
}

int access_open(struct access *access, struct store *store)
{
    *access = (struct access){
        .store = store, .grants = grants_draft(grants_empty()), .registry = grants_registry_new()};
    if (access->grants == NULL || access->registry == NULL) {
        return TIERS_NO_MEMORY;
    }
    int error = store_rows_scan(store, STORE_ROW_ACCESS, row_load, access->grants);
    if (error != 0) {
        return error;
    }
    error = error_of(grants_draft_end(access->grants, grants_empty()));
    if (error != 0) {
        return error;
    }
    grants_registry_publish(access->registry, access->grants);
    return 0;
}

void access_close(struct access *access)
{
    grants_release(access->grants);
    grants_registry_free(access->registry);
}

/* Writes the key of a row, and returns its length. */
static size_t row_key(enum grants_kind kind, const char *name, char ret_key[static KEY_BYTES_MAX])
{
    return (size_t)snprintf(ret_key, KEY_BYTES_MAX, "%c%c%s", STORE_ROW_ACCESS, kind, name);
}

static void row_announce(struct tiers_preload *preload, enum grants_kind kind, const char *name)
{
    char key[KEY_BYTES_MAX];
    (void)tiers_preload_key(preload, TIERS_SPACE_SYSTEM, key, row_key(kind, name, key));
}

static bool change_announce(struct tiers_preload *preload, const struct grants_change *change)
{
    row_announce(preload, GRANTS_ROW_SWITCH, "");
    if (change->adds_root) {
        row_announce(preload, GRANTS_ROW_USER, GRANTS_ROOT);
    }
    switch (change->verb) {
    case GRANTS_ENABLE:
    case GRANTS_DISABLE:
        return false;
    case GRANTS_USER_ADD:
    case GRANTS_USER_SET:
    case GRANTS_USER_UPDATE:
    case GRANTS_USER_REMOVE:
    case GRANTS_USER_GRANT:
    case GRANTS_USER_REVOKE:
    case GRANTS_TOKEN_ADD:
    case GRANTS_TOKEN_REMOVE:
    case GRANTS_SIGN_IN_AGAIN:
    case GRANTS_SIGN_OUT:
        row_announce(preload, GRANTS_ROW_USER, change->name);
        return false;
    case GRANTS_ROLE_ADD:
    case GRANTS_ROLE_SET:
    case GRANTS_ROLE_GRANT:
    case GRANTS_ROLE_REVOKE:
        row_announce(preload, GRANTS_ROW_ROLE, change->name);
        return false;
    case GRANTS_ROLE_TRUST:
        if (change->issuer != NULL && issuer_name_fits(change->issuer)) {
            row_announce(preload, GRANTS_ROW_ISSUER, change->issuer);
        }
        return false;
    default: /* It may take a role from users, end their sessions, or evict one */
        return true;
    }
}

bool access_rows_announce(struct tiers_preload *preload, const struct command_op *op)
{
    struct grants_change *change = grants_change_decode(op->value, op->value_len);
    if (change == NULL) {
        return false;
    }
    const bool writes_others = change_announce(preload, change);
    free(change);
    return writes_others;
}

static int row_store(void *context, enum grants_kind kind, const char *name, const char *row)
{
    char key[KEY_BYTES_MAX];
    const size_t n = row_key(kind, name, key);
    if (row == NULL) {
        return store_row_delete(context, key, n);
    }
    return store_row_put(context, key, n, row, strlen(row));
}

/* Stores and publishes the snapshot `after`, and takes over the reference to it. */
static int grants_replace(struct access *access, struct grants *after)
{
    const int error = grants_differences(access->grants, after, row_store, access->store);
    grants_release(access->grants);
    access->grants = after;
    grants_registry_publish(access->registry, after);
    return error;
}

int access_apply(struct access *access, struct command_view command, uint64_t cluster_version,
                 struct state_result *ret_result)
{
    const struct command_op op = command_last_op(command);
    struct grants *after;
    /* Count this change towards the limit on the work of one log entry. A change copies the list of
     * all users, so its cost grows with their number. */
    access->store->entry_work += access->grants->users.n / 4;
    const int refusal =
        grants_change_apply(access->grants, op.value, op.value_len, cluster_version, &after);
    if (refusal == GRANTS_NO_MEMORY) {
        return TIERS_NO_MEMORY;
    }
    if (refusal != GRANTS_ACCEPTED) {
        return state_refuse(ret_result, (uint64_t)refusal);
    }
    return grants_replace(access, after);
}

int access_sessions_end(struct access *access, uint64_t cluster_id)
{
    if (access->grants->users.n == 0) {
        return 0;
    }
    struct grants *after = grants_draft(access->grants);
    if (after == NULL) {
        return TIERS_NO_MEMORY;
    }
    after->session_salt = cluster_id;
    after->version++;
    const int error = error_of(grants_draft_end(after, access->grants));
    if (error != 0) {
        grants_release(after);
        return error;
    }
    return grants_replace(access, after);
}
