/* Reads the keys of several prefixes at one revision, and saves and loads them as a cache file. The
 * file is JSON:
 *
 *   {"cluster_id":"…","revision":N,
 *    "layers":[{"prefix":…,"keys":[{"key":…,"value":…,"flags":N}]}],
 *    "secret_rules":[{"prefix":…,"suffix":…}]}
 */
#include "client/cli/delivery/snapshot.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/key.h"
#include "client/cli/delivery/disk.h"
#include "client/cli/overlays/shape.h"
#include "client/cli/own_rights.h"
#include "client/cli/rollout/stage.h"
#include "client/cli/rows.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/call.h"
#include "client/library/row.h"
#include "document/schema/secrecy.h"

#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define START_PAUSE_MS 250
#define CACHE_PATTERN  "{\"cluster_id\":\"+([0-9a-f])\",\"revision\":+([0-9]),\"layers\":*"

bool snapshot_position_is_before(struct snapshot_position a, struct snapshot_position b)
{
    return a.revision < b.revision &&
           (a.cluster_id == b.cluster_id || a.cluster_id == 0 || b.cluster_id == 0);
}

bool snapshot_settings_equal(const struct settings *a, const struct settings *b)
{
    bool is_equal = a->n == b->n;

    for (size_t i = 0; is_equal && i < a->n; i++) {
        is_equal = strcmp(a->list[i].name, b->list[i].name) == 0 &&
                   key_compare(a->list[i].value, a->list[i].value_len, b->list[i].value,
                               b->list[i].value_len) == 0;
    }
    return is_equal;
}

void snapshot_free(struct snapshot *snapshot)
{
    for (size_t i = 0; i < SNAPSHOT_PREFIXES_MAX; i++) {
        settings_free(&snapshot->layers[i]);
    }
    json_decref(snapshot->secret_rules);
    snapshot->secret_rules = NULL;
    rule_index_free(snapshot->secret_index);
    snapshot->secret_index = NULL;
    snapshot->position = (struct snapshot_position){0};
}

bool snapshot_secret_rules_set(struct snapshot *snapshot, json_t *rules)
{
    struct rule_index *index = rule_index_new(rules);
    if (index == NULL) {
        return false;
    }
    rule_index_free(snapshot->secret_index);
    json_decref(snapshot->secret_rules);
    snapshot->secret_index = index;
    snapshot->secret_rules = json_incref(rules);
    return true;
}

static bool any_rule_matches(const void *index, const char *key, size_t key_len)
{
    struct rule_index_search search = rule_index_search(index, key, key_len);
    while (rule_index_next(&search)) {
        if (rulebook_matches(search.rule, key, key_len)) {
            return true;
        }
    }
    return false;
}

bool snapshot_is_secret(const struct snapshot *snapshot, const char *prefix,
                        const struct setting *setting)
{
    const size_t prefix_len = strlen(prefix);
    char *key = cli_joined(prefix, prefix_len, setting->name, setting->name_len);
    if (key == NULL) {
        return true;
    }
    const bool is_secret = secrecy_any_name(key, prefix_len + setting->name_len, any_rule_matches,
                                            snapshot->secret_index);
    free(key);
    return is_secret;
}

static uint64_t cluster_id_of(const json_t *object)
{
    return strtoull(row_text(object, "cluster_id"), NULL, 16);
}

/* ---- Reading from the cluster ---- */

/* Reads the keys of one prefix. Drops expiring keys in STAGE_FOLDER, where rollouts store the
 * changes that they are still testing. A host that reads all keys must not get those. Permanent
 * keys in that folder belong to the user, and stay. */
static int layer_read(struct cli *cli, const char *prefix, uint64_t *revision,
                      struct settings *layer)
{
    const int status =
        rows_to_settings(cli, prefix, false, revision, &(struct transients){0}, layer);
    const size_t skip = strlen(prefix);
    const bool covers_stage =
        skip < strlen(STAGE_FOLDER) && strncmp(prefix, STAGE_FOLDER, skip) == 0;
    size_t n = 0;
    for (size_t i = 0; i < layer->n; i++) {
        struct setting *setting = &layer->list[i];
        if (covers_stage && setting->loss != NULL &&
            strncmp(setting->name, &STAGE_FOLDER[skip], strlen(STAGE_FOLDER) - skip) == 0) {
            free(setting->name);
        } else {
            setting->loss = NULL;
            layer->list[n++] = *setting;
        }
    }
    layer->n = n;
    return status;
}

/* Returns whether the cluster's history (GET /history) proves that no key below the prefixes has
 * changed after `revision`. A watch request could tell too, but the node would then show this
 * process as an additional client in /watchers. */
static bool is_unchanged(struct cli *cli, const struct snapshot_prefixes *prefixes,
                         uint64_t revision)
{
    bool is_proven = revision != 0;
    for (size_t i = 0; i < prefixes->n && is_proven; i++) {
        char *target = endpoint_key_target("/history?prefix=", prefixes->texts[i],
                                           strlen(prefixes->texts[i]), "&limit=1&values=false");
        json_t *root = NULL;
        is_proven =
            call_write_at(cli->client, target, (struct call){.method = "GET"}, &root) == 0 &&
            row_number(json_array_get(json_object_get(root, "revisions"), 0), "revision") <=
                revision &&
            row_number(root, "next") <= revision + 1 && json_object_get(root, "oldest") != NULL &&
            row_number(root, "oldest") <= revision + 1;
        json_decref(root);
    }
    return is_proven;
}

/* Checks that the user may read each prefix whole, and gets the ID of the cluster. */
static int rights_check(struct cli *cli, const struct snapshot_prefixes *prefixes,
                        struct snapshot *snapshot, uint64_t *ret_cluster_id)
{
    json_t *self = NULL;
    int status =
        call_write(cli->client, &(struct call){.method = "GET", .target = "/whoami"}, &self);
    for (size_t i = 0; i < prefixes->n && status == 0; i++) {
        status = own_rights_demand_read(cli, self, prefixes->texts[i]);
        snapshot->unreadable = status != 0 ? prefixes->texts[i] : NULL;
    }
    *ret_cluster_id = cluster_id_of(self);
    json_decref(self);
    return status;
}

/* The rules belong to the snapshot, so that it can be judged again during an outage. */
static int secret_rules_read(struct cli *cli, struct snapshot *snapshot)
{
    const struct call call = {
        .method = "GET", .target = "/rules", .anywhere = cli->level == TIERKV_LEVEL_STALE};
    json_t *root = NULL;
    int status = call_write(cli->client, &call, &root);
    const json_t *rules = json_object_get(root, "rules");
    json_t *secret_rules = json_array();
    for (size_t i = 0; i < json_array_size(rules) && status == 0; i++) {
        const json_t *rule = json_array_get(rules, i);
        if (json_is_true(json_object_get(rule, "secret")) &&
            json_array_append_new(secret_rules,
                                  json_pack("{ss ss}", "prefix", row_text(rule, "prefix"), "suffix",
                                            row_text(rule, "suffix"))) != 0) {
            status = TIERKV_NO_MEMORY;
        }
    }
    if (status == 0 && !snapshot_secret_rules_set(snapshot, secret_rules)) {
        status = TIERKV_NO_MEMORY;
    }
    json_decref(secret_rules);
    json_decref(root);
    return status;
}

/* Makes one attempt to read the snapshot. If `snapshot` holds an earlier read whose keys are
 * unchanged, only advances its revision to `least`. The cluster ID is read before the keys, in case
 * the cluster is replaced in between. In the other order, the new cluster's ID could be stored with
 * the old cluster's higher revision, and all later snapshots would look outdated. */
static int snapshot_try(struct cli *cli, const struct snapshot_prefixes *prefixes, uint64_t least,
                        struct snapshot *snapshot)
{
    uint64_t cluster_id = 0;
    int status = rights_check(cli, prefixes, snapshot, &cluster_id);
    if (status == 0 && cluster_id == snapshot->position.cluster_id &&
        snapshot->position.revision <= least &&
        is_unchanged(cli, prefixes, snapshot->position.revision)) {
        snapshot->position.revision = least;
        return 0;
    }
    snapshot_free(snapshot);
    snapshot->position.cluster_id = cluster_id;
    for (size_t i = 0; i < prefixes->n && status == 0; i++) {
        status =
            layer_read(cli, prefixes->texts[i], &snapshot->position.revision, &snapshot->layers[i]);
    }
    if (status == 0 && prefixes->needs_secret_rules) {
        status = secret_rules_read(cli, snapshot);
    }
    if (status == 0) { /* Each page was filtered by the rights of its own moment. */
        status = rights_check(cli, prefixes, snapshot, &cluster_id);
    }
    return status;
}

int snapshot_read(struct cli *cli, const struct snapshot_prefixes *prefixes,
                  snapshot_prelude prelude, void *context, struct snapshot *snapshot)
{
    const uint64_t until_ms = clock_now_ms() + cli->timeout_ms;
    for (;;) {
        uint64_t least = 0;
        snapshot->unreadable = NULL;
        int status = prelude(context, &least);
        if (status == 0) {
            status = snapshot_try(cli, prefixes, least, snapshot);
        }
        if (status == 0 && snapshot->position.revision < least) {
            status = TIERKV_GONE;
        }
        /* Retry two temporary failures: the history may drop the revision between two pages of a
         * list, and at boot the nodes may not be listening yet. */
        const bool may_pass =
            status == TIERKV_GONE || (status == TIERKV_UNREACHABLE && !cli->client->met);
        if (!may_pass || clock_now_ms() + START_PAUSE_MS >= until_ms) {
            return status == TIERKV_GONE ? TIERKV_UNAVAILABLE : status;
        }
        snapshot_free(snapshot);
        call_sleep(cli->client, START_PAUSE_MS);
    }
}

/* ---- The cache file ---- */

static bool layer_load(const json_t *object, const char *prefix, struct settings *layer)
{
    const json_t *keys = json_object_get(object, "keys");
    char *found = NULL;
    size_t n;
    bool is_good = json_is_array(keys) && row_bytes_read(object, "prefix", &found, &n) == 0 &&
                   found != NULL && strcmp(found, prefix) == 0;
    free(found);
    for (size_t i = 0; is_good && i < json_array_size(keys); i++) {
        struct tierkv_row row = {0};
        is_good = row_read(json_array_get(keys, i), &row) == 0 && row.value != NULL &&
                  row_to_setting(&row, 0, layer);
        row_close(&row);
    }
    return is_good && settings_sort(layer) == NULL;
}

bool snapshot_load(const char *path, const struct snapshot_prefixes *prefixes,
                   struct snapshot *snapshot)
{
    if (access(path, R_OK) != 0) {
        if (errno != ENOENT) {
            cli_report_errno(path);
        }
        return false;
    }
    json_t *root = json_load_file(path, JSON_ALLOW_NUL, NULL);
    const json_t *layers = json_object_get(root, "layers");
    bool is_good = json_array_size(layers) == prefixes->n;
    for (size_t i = 0; is_good && i < prefixes->n; i++) {
        const json_t *layer = json_array_get(layers, i);
        is_good = layer_load(layer, prefixes->texts[i], &snapshot->layers[i]);
    }
    if (is_good && !snapshot_secret_rules_set(snapshot, json_object_get(root, "secret_rules"))) {
        (void)cli_no_memory();
        is_good = false;
    } else if (is_good) {
        snapshot->position =
            (struct snapshot_position){cluster_id_of(root), row_number(root, "revision")};
        snapshot->is_cached = true;
    } else {
        fprintf(stderr, "tierkv: warning: %s is damaged, or the cache of other prefixes\n", path);
    }
    json_decref(root);
    return is_good;
}

static bool layer_append(json_t *layers, const char *prefix, const struct settings *layer)
{
    json_t *object = json_pack("{s[]}", "keys");
    json_t *keys = json_object_get(object, "keys");
    bool is_good = json_array_append_new(layers, object) == 0 &&
                   row_bytes_set(object, "prefix", prefix, strlen(prefix));
    for (size_t i = 0; is_good && i < layer->n; i++) {
        const struct setting *setting = &layer->list[i];
        json_t *row =
            json_pack("{sI}", "flags", (json_int_t)shape_to_flags(setting->shape, setting->place));
        is_good = json_array_append_new(keys, row) == 0 &&
                  row_bytes_set(row, "key", setting->name, setting->name_len) &&
                  row_bytes_set(row, "value", setting->value, setting->value_len);
    }
    return is_good;
}

/* Whether `path` exists, and is neither a cache file nor an empty file. */
static bool is_foreign(const char *path)
{
    char found[96] = "";
    const int fd = file_open(AT_FDCWD, path, O_RDONLY | O_NONBLOCK, 0);
    struct stat status;
    if (fd < 0) {
        return lstat(path, &status) == 0;
    }
    ssize_t n = -1;
    if (fstat(fd, &status) == 0 && S_ISREG(status.st_mode)) {
        n = read(fd, found, sizeof(found) - 1);
    }
    close(fd);
    return n != 0 && fnmatch(CACHE_PATTERN, found, FNM_EXTMATCH) != 0;
}

int snapshot_save(const char *path, const struct snapshot_prefixes *prefixes,
                  const struct snapshot *snapshot)
{
    if (is_foreign(path)) {
        return cli_file_fail(path, "is no cache, so it is not replaced");
    }
    json_t *root = json_pack("{so sI s[] sO*}", "cluster_id",
                             json_sprintf("%016" PRIx64, snapshot->position.cluster_id), "revision",
                             (json_int_t)snapshot->position.revision, "layers", "secret_rules",
                             snapshot->secret_rules);
    for (size_t i = 0; i < prefixes->n; i++) {
        if (!layer_append(json_object_get(root, "layers"), prefixes->texts[i],
                          &snapshot->layers[i])) {
            json_decref(root);
            return cli_no_memory();
        }
    }
    char *text = row_json_take(root);
    if (text == NULL) {
        return cli_no_memory();
    }
    int code = CLI_OK;
    if (!disk_replace(path, text, strlen(text))) {
        code = cli_report_errno(path);
    }
    free(text);
    return code;
}
