/* Lists the versions of one key, newest first. The versions come from the replica's history. If the
 * key was last changed before the history begins, only the storage engine has the newest version,
 * so that version is added from there. */
#include "core/kv/versions.h"

#include "base/array.h"
#include "core/kv/secret.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define REPEATS_MAX      8
#define VALUES_BYTES_MAX (4u << 20)

static bool permit(struct kv_call *call)
{
    const struct kv_versions *versions = call->context;

    return kv_permit(call, GRANTS_RIGHT_READ, grants_scope_key(versions->key.at, versions->key.n));
}

/* Returns how many versions the call looks at. */
static size_t search_limit(const struct kv_versions *versions)
{
    return versions->author.n > 0 ? KV_AUTHOR_SEARCH_MAX : versions->limit;
}

/* Ends the call: keeps the wanted versions of those found, and notes where the next page begins. */
static enum kv_step page_end(struct kv_versions *versions)
{
    struct history_versions *found = &versions->found;
    size_t n = 0;

    versions->is_known = found->n > 0;
    versions->next = found->more && found->n > 0 ? found->versions[found->n - 1].revision : 0;
    for (size_t i = 0; i < found->n; i++) {
        const struct history_version *version = &found->versions[i];
        const bool is_wanted =
            versions->author.n == 0 ||
            history_authorship_is(&version->authorship, versions->author.at, versions->author.n);
        if (is_wanted && n < versions->limit) {
            found->versions[n++] = *version;
            continue;
        }
        if (is_wanted) {
            versions->next = found->versions[n - 1].revision;
        }
        free(version->value);
    }
    found->n = n;
    return KV_STEP_DONE;
}

/* Inserts the engine's current version at the front of the list, and drops the oldest version if
 * the list is at its limit. Returns false if out of memory. */
static bool present_add(struct kv_versions *versions, const struct kv_row *row)
{
    struct history_versions *found = &versions->found;
    const size_t value_len = versions->values ? row->value.n : 0;
    void *value = malloc(value_len + 1);

    if (value == NULL || !array_resize(&found->versions, found->n + 1)) {
        free(value);
        return false;
    }
    if (found->n == search_limit(versions)) {
        assert(found->n > 0); /* The limit is at least 1 */
        free(found->versions[--found->n].value);
        found->more = true;
    }
    struct history_version *all = found->versions;
    memmove(all + 1, all, found->n * sizeof(*all));
    all[0] = (struct history_version){.revision = row->mod_revision,
                                      .created = row->create_revision,
                                      .version = row->version,
                                      .flags = row->flags,
                                      .expires_ms = row->expires_ms,
                                      .claims = row->claims,
                                      .value_len = value_len,
                                      .value = value};
    if (value_len > 0) {
        memcpy(value, row->value.at, value_len);
    }
    if (found->later.revision == row->mod_revision) {
        all[0].time_ms = found->later.time_ms;
        all[0].authorship = found->later.authorship;
    }
    found->n++;
    return true;
}

static enum kv_step history_ask(struct kv_call *call);

/* Removes the values of all versions older than the current one, for a secret key whose earlier
 * values the caller may not see (secret.h). `present` is the current version's revision, or 0 if
 * the key is absent. */
static void secrets_hide(struct kv_versions *versions, uint64_t present)
{
    versions->secret_before = present != 0 ? present : UINT64_MAX;
    for (size_t i = 0; i < versions->found.n; i++) {
        struct history_version *version = &versions->found.versions[i];
        if (version->revision < versions->secret_before) {
            free(version->value);
            version->value = NULL;
            version->value_len = 0;
        }
    }
}

static bool has_secrets(struct kv_call *call)
{
    const struct kv_versions *versions = call->context;

    return versions->values && secret_hides(call, versions->key);
}

/* Merges the engine's current version with the history's versions.
 *
 * Unless the engine's version is older than the history, the key may have changed since the history
 * replied. The versions in between would then be missing, so the history is asked again, a limited
 * number of times.
 */
static enum kv_step present_taken(struct kv_call *call)
{
    struct kv_versions *versions = call->context;
    const struct history_versions *found = &versions->found;

    if (call->status != 0 && call->status != TIERS_NOT_FOUND) {
        return kv_fail_with(call, KV_TIERS, call->status);
    }
    const struct kv_row row = call->status == 0 ? row_of_record(call->record) : (struct kv_row){0};
    const bool is_listed = call->status == 0 &&
                           row.mod_revision > (found->n > 0 ? found->versions[0].revision : 0) &&
                           (versions->before == 0 || row.mod_revision < versions->before);
    if ((call->status != 0 || row.mod_revision >= found->oldest) &&
        versions->repeats++ < (is_listed ? REPEATS_MAX : 1)) {
        return history_ask(call);
    }
    versions->lacks_delete =
        call->status != 0 && versions->before == 0 && found->n > 0 && !found->versions[0].deleted;
    if (has_secrets(call)) {
        secrets_hide(versions, row.mod_revision);
    }
    if (is_listed && !present_add(versions, &row)) {
        return kv_fail_memory(call);
    }
    return page_end(versions);
}

static enum kv_step history_replied(struct kv_call *call)
{
    struct kv_versions *versions = call->context;

    if (call->status != 0) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    if (!permit(call)) {
        return KV_STEP_DONE;
    }
    versions->found = call->reply->history->versions;
    call->reply->history->versions = (struct history_versions){0};
    if (versions->found.n > 0 && !versions->found.may_lack_newest && !has_secrets(call)) {
        return page_end(versions);
    }
    call->key = versions->key;
    call->fetch.describes = !versions->values;
    return kv_go(call, present_taken, KV_STEP_GET);
}

static enum kv_step history_ask(struct kv_call *call)
{
    struct kv_versions *versions = call->context;
    struct replica_operation *operation = replica_history_new(
        versions->key.at, versions->key.n, versions->before != 0 ? versions->before : UINT64_MAX,
        search_limit(versions), versions->values ? VALUES_BYTES_MAX : 0);

    kv_attempt(call, NULL);
    history_versions_free(&versions->found);
    versions->found = (struct history_versions){0};
    if (operation != NULL) {
        operation->history->gaps = true;
    }
    return kv_submit(call, operation, history_replied);
}

static enum kv_step versions_begin(struct kv_call *call)
{
    if (!permit(call)) {
        return KV_STEP_DONE;
    }
    return kv_fresh(call, history_ask);
}

void kv_versions(struct kv_call *call, struct kv_versions *versions)
{
    call->context = versions;
    call->peeks = true;
    call->resume = versions_begin;
}
