/* Loads users and roles from the engine, applies their changes, and publishes the result to other
 * threads. */
#include "state/machine/access.h"

#include "state/grants/change.h"

#include <stdio.h>
#include <string.h>

#define KEY_HEAD_BYTES 2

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
    static const char from[] = {STORE_ROW_ACCESS}, to[] = {STORE_ROW_ACCESS + 1};
    *access = (struct access){
        .store = store, .grants = grants_draft(grants_empty()), .registry = grants_registry_new()};
    if (access->grants == NULL || access->registry == NULL) {
        return TIERS_NO_MEMORY;
    }
    int error =
        tiers_scan(store->tiers, TIERS_SPACE_SYSTEM, from, 1, to, 1, row_load, access->grants);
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

static int row_store(void *context, enum grants_kind kind, const char *name, const char *row)
{
    char key[KEY_HEAD_BYTES + GRANTS_NAME_BYTES_MAX + 1];
    const size_t n = (size_t)snprintf(key, sizeof(key), "%c%c%s", STORE_ROW_ACCESS, kind, name);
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
    struct command_op op = {0};
    for (size_t i = 0; i < command.n_ops; i++) {
        /* Skip to the last operation, which holds the change. */
        command_view_next(&command, &op);
    }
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
        ret_result->status = STATE_REFUSED;
        ret_result->present = (uint64_t)refusal;
        return 0;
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
