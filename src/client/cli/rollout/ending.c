/* Finds out from the history how a rollout ended. Every rollout ends with the deletion of the key
 * that holds its plan (stage.h). If the same revision changed a key under the prefix, the rollout
 * was *promoted*: its values were written. Otherwise it was aborted. A *note* is the free text that
 * the history stores with a write.
 *
 * The console has the same logic in src/api/console/page/rollouts/ends.js.
 */
#include "client/cli/rollout/ending.h"

#include "client/cli/rollout/stage.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* The most versions of a plan's key that are searched for the end of one rollout. The versions of
 * all later rollouts count too. */
#define VERSIONS_MAX 100

/* Asks the history whether `revision` changed a key under `prefix`. Returns false if the request
 * fails. */
static bool change_find(struct tierkv_client *client, const char *prefix, size_t prefix_len,
                        uint64_t revision, bool *ret_is_changed)
{
    char query[64];
    json_t *root = NULL;
    snprintf(query, sizeof(query), "&values=false&limit=1&before=%" PRIu64, revision + 1);
    char *target = endpoint_key_target("/history?prefix=", prefix, prefix_len, query);
    const bool is_known = call_write_at(client, target, (struct call){.method = "GET"}, &root) == 0;
    *ret_is_changed =
        row_number(json_array_get(json_object_get(root, "revisions"), 0), "revision") == revision;
    json_decref(root);
    return is_known;
}

/* Returns why a rollout was aborted, or "" if the cause is unknown. `end` is the deletion of the
 * plan key in the history, and `last` is the version before it.
 *
 * An explicit abort has its cause in the note of `end`. A deletion that has a time but no note or
 * author means that the lease has ended. The history does not say whether it was revoked.
 */
static const char *cause_of(const json_t *end, const json_t *last)
{
    const char *note = row_text(end, "note"), *value = row_text(last, "value");
    if (*note != '\0' || *row_text(end, "from") != '\0' || *row_text(end, "user") != '\0' ||
        *row_text(end, "time") == '\0') {
        return note;
    }
    /* Parse the plan. The result may be NULL, because the server omits a value from the history if
     * the key is configured as secret. */
    json_t *plan = row_json_load(value, strlen(value));
    const char *cause = plan == NULL ? "its lease was revoked or ran out"
                        : json_object_get(plan, "steps") == NULL
                            ? "its lease was revoked, or nobody promoted it within --hold"
                            : "its lease was revoked, or the import stopped renewing it";
    json_decref(plan);
    return cause;
}

/* Returns the warning to show for a promoted rollout, or "". `last` is the last version of its
 * plan. */
static const char *caveat_of(const json_t *last)
{
    const char *value = row_text(last, "value");
    json_t *plan = row_json_load(value, strlen(value));
    const bool is_untested = json_is_true(json_object_get(plan, "untested"));
    json_decref(plan);
    return is_untested ? "not tested, since it affected no host that took part" : "";
}

/* Reads the newest `limit` versions of the plan's key. Returns them as a JSON array, newest first,
 * or NULL after any failure. The caller releases the array. */
static json_t *versions_read(struct tierkv_client *client, const char *prefix, size_t limit)
{
    struct tierkv_versions *found = NULL;
    char *key = stage_key(prefix);
    json_t *root = NULL;
    if (key != NULL &&
        tierkv_history(client, key, strlen(key), TIERKV_LEVEL_DEFAULT, 0, limit, &found) == 0) {
        root = row_json_load(found->json, strlen(found->json));
    }
    json_t *versions = json_incref(json_object_get(root, "versions"));
    json_decref(root);
    tierkv_versions_free(found);
    free(key);
    return versions;
}

/* Describes the end of a rollout. `end` is a version of the plan's key, and `last` is the version
 * before it. The outcome is ENDING_UNKNOWN unless `end` is a deletion. A promotion changes a key
 * that begins with `changed`. */
static struct ending ending_of(struct tierkv_client *client, const char *changed,
                               size_t changed_len, const json_t *end, const json_t *last)
{
    struct ending ending = {.revision = row_number(end, "revision")};
    bool is_promoted = false;
    if (!json_is_true(json_object_get(end, "deleted")) ||
        !change_find(client, changed, changed_len, ending.revision, &is_promoted)) {
        return ending;
    }
    ending.outcome = is_promoted ? ENDING_PROMOTED : ENDING_ABORTED;
    snprintf(ending.time, sizeof(ending.time), "%s", row_text(end, "time"));
    snprintf(ending.user, sizeof(ending.user), "%s", row_text(end, "user"));
    snprintf(ending.cause, sizeof(ending.cause), "%s",
             is_promoted ? caveat_of(last) : cause_of(end, last));
    return ending;
}

struct ending ending_read(struct tierkv_client *client, const char *prefix)
{
    json_t *versions = versions_read(client, prefix, 2);
    const struct ending ending = ending_of(
        client, prefix, strlen(prefix), json_array_get(versions, 0), json_array_get(versions, 1));
    json_decref(versions);
    return ending;
}

struct ending ending_find(struct tierkv_client *client, const char *prefix, uint64_t plan_revision,
                          const char *key, size_t key_len)
{
    json_t *versions = versions_read(client, prefix, VERSIONS_MAX);
    const json_t *end = NULL, *last = NULL;
    struct ending ending = {0};

    /* Walk back to the given version. The deletion that is passed last has ended its rollout. */
    for (size_t i = 0; i < json_array_size(versions); i++) {
        const json_t *version = json_array_get(versions, i);
        if (row_number(version, "revision") == plan_revision) {
            ending = ending_of(client, key, key_len, end, last);
            break;
        }
        if (json_is_true(json_object_get(version, "deleted"))) {
            end = version;
            last = json_array_get(versions, i + 1);
        }
    }
    json_decref(versions);
    return ending;
}
