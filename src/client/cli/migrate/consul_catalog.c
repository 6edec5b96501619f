/* Copies Consul's nodes, services and health checks into the cluster's catalog.
 *
 * Each copied node is tagged with the source's id in its metadata. A repeated import overwrites
 * only nodes with this tag. Likewise, --delete removes stale entries only from such nodes.
 *
 * No Consul agent updates the copied checks, so a dead service would pass for ever. Each check that
 * an agent ran therefore becomes a TTL check. Its TTL is long, which leaves time to register the
 * service again or to send a heartbeat. A check without a type, which no agent ran, and maintenance
 * keep their status.
 *
 * In this file, `there` is Consul's data, and `here` is the cluster's.
 */
#include "client/cli/migrate/catalog_read.h"
#include "client/cli/migrate/summary.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <string.h>

#define MARK        "tierkv-import"
#define AGENT_CHECK "serfHealth"
#define TTL         "10m"

#define EACH(at, object)                                                                           \
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at))

struct copy {
    struct extras *extras;
    char mark[17];
    bool has_failed;
    size_t n_nodes, n_services, n_checks, n_timed, n_stale;
    /* JSON arrays with the names of skipped items, one for each reason. */
    json_t *foreign, *failed, *mesh, *refused;
};

/* Sends one catalog write to the cluster, unless an earlier write has failed. Always releases
 * `body`. Returns whether the write succeeded. */
static bool change(struct copy *copy, const char *path, json_t *body, const char *name)
{
    if (copy->has_failed) {
        json_decref(body);
        return false;
    }
    const enum extras_result result = extras_put(copy->extras, path, NULL, body, name);
    copy->has_failed = result == EXTRAS_FAILED;
    if (result == EXTRAS_REFUSED) {
        (void)json_array_append_new(copy->refused, json_string(name));
    }
    return result == EXTRAS_DONE;
}

static bool is_own(const struct copy *copy, const json_t *entry)
{
    return row_says(json_object_get(json_object_get(entry, "Node"), "Meta"), MARK, copy->mark);
}

/* ---- Skipping entries that cannot be copied ---- */

/* Removes Consul's own service, the agent's health check and all Connect services from a node's
 * entry. Returns false if the whole node must be skipped. */
static bool node_trim(struct copy *copy, const char *name, json_t *entry)
{
    json_t *services = json_object_get(entry, "Services"), *service;
    json_t *checks = json_object_get(entry, "Checks");
    const char *id;
    void *next;
    /* Skip a node whose agent has failed. The agent's check is not copied, so the services of a
     * dead host would seem healthy. */
    if (row_says(json_object_get(checks, AGENT_CHECK), "Status", "critical")) {
        (void)json_array_append_new(copy->failed, json_string(name));
        return false;
    }
    (void)json_object_del(checks, AGENT_CHECK);
    const bool is_server = json_object_del(services, "consul") == 0;
    json_object_foreach_safe(services, next, id, service)
    {
        if (*row_text(service, "Kind") != '\0' ||
            json_is_true(json_object_get(json_object_get(service, "Connect"), "Native"))) {
            (void)json_array_append_new(copy->mesh, json_string(id));
            (void)json_object_del(services, id);
        }
    }
    return !is_server || json_object_size(services) > 0;
}

/* ---- Registering nodes and services in the cluster's catalog ---- */

/* Registers a node or a service together with its checks. Releases the body. */
static bool item_register(struct copy *copy, json_t *body, const json_t *entry, const char *service,
                          const char *name)
{
    json_t *all = json_object_get(entry, "Checks"), *checks = json_array();
    size_t n = 0, n_timed = 0;
    bool good = json_object_set_new(body, "Checks", checks) == 0;
    EACH(at, all)
    {
        json_t *check = json_object_iter_value(at);
        if (!good || !row_says(check, "ServiceID", service)) {
            continue;
        }
        good = json_array_append(checks, check) == 0;
        if (good && !row_says(check, "Type", "") && !row_says(check, "Type", "maintenance")) {
            good = json_object_set_new(check, "Type", json_string("ttl")) == 0 &&
                   json_object_set_new(check, "HeartbeatTTL", json_string(TTL)) == 0;
            n_timed++;
        }
        n++;
    }
    if (!good) {
        json_decref(body);
    }
    if (!change(copy, "/v1/catalog/register", good ? body : NULL, name)) {
        return false;
    }
    copy->n_checks += n;
    copy->n_timed += n_timed;
    return true;
}

static void node_copy(struct copy *copy, const char *name, const json_t *entry)
{
    const json_t *node = json_object_get(entry, "Node");
    json_t *services = json_object_get(entry, "Services"), *meta = json_object();
    (void)json_object_update(meta, json_object_get(node, "Meta"));
    json_t *body = NULL;
    if (json_object_set_new(meta, MARK, json_string(copy->mark)) == 0) {
        body = json_pack("{ss ss ss sO* sO}", "Node", name, "ID", row_text(node, "ID"), "Address",
                         row_text(node, "Address"), "TaggedAddresses",
                         json_object_get(node, "TaggedAddresses"), "NodeMeta", meta);
    }
    json_decref(meta);
    if (!item_register(copy, body, entry, "", name)) {
        return;
    }
    copy->n_nodes++;
    EACH(at, services)
    {
        const char *id = json_object_iter_key(at);
        json_t *service = json_object_iter_value(at);
        (void)json_object_del(service, "Connect");
        body = json_pack("{ss sb sO}", "Node", name, "SkipNodeUpdate", true, "Service", service);
        copy->n_services += item_register(copy, body, entry, id, id);
    }
}

/* ---- Stale entries, which Consul no longer has ---- */

/* Counts a stale entry, and deregisters it if --delete was given. `member` is "ServiceID" or
 * "CheckID". `member` and `id` are NULL if the whole node is stale. */
static void stale_note(struct copy *copy, const char *node, const char *member, const char *id)
{
    if (copy->extras->cli->delete) {
        json_t *body;
        if (member != NULL) {
            body = json_pack("{ss ss}", "Node", node, member, id);
        } else {
            body = json_pack("{ss}", "Node", node);
        }
        copy->n_stale += change(copy, "/v1/catalog/deregister", body, id != NULL ? id : node);
    } else {
        copy->n_stale++;
    }
}

static void stale_find(struct copy *copy, const char *name, const json_t *here, const json_t *there)
{
    static const char *const kinds[][2] = {{"Services", "ServiceID"}, {"Checks", "CheckID"}};
    if (there == NULL) {
        stale_note(copy, name, NULL, NULL);
        return;
    }
    /* Remove services before checks: a service without its failing check would seem healthy. */
    for (size_t i = 0; i < 2; i++) {
        json_t *items = json_object_get(here, kinds[i][0]);
        EACH(at, items)
        {
            const char *id = json_object_iter_key(at);
            if (json_object_get(json_object_get(there, kinds[i][0]), id) == NULL) {
                stale_note(copy, name, kinds[i][1], id);
            }
        }
    }
}

/* ---- Copying the whole catalog ---- */

/* Returns whether the cluster has a node of this name that was not imported from this source. Like
 * the cluster, it ignores the case of node names. */
static bool is_taken(const struct copy *copy, json_t *here, const char *name)
{
    const json_t *same = json_object_get(here, name);
    if (same != NULL) {
        return !is_own(copy, same);
    }
    EACH(at, here)
    {
        if (strcasecmp(json_object_iter_key(at), name) == 0) {
            return !is_own(copy, json_object_iter_value(at));
        }
    }
    return false;
}

/* Drops the entries that cannot be copied, handles stale entries of earlier imports, and registers
 * each remaining node. */
static void all_copy(struct copy *copy, json_t *there, json_t *here)
{
    const char *name;
    json_t *entry;
    void *next;
    json_object_foreach_safe(there, next, name, entry)
    {
        if (!node_trim(copy, name, entry)) {
            (void)json_object_del(there, name);
        }
    }
    /* Remove stale entries before registering. Otherwise, if a name has only changed its case, the
     * removal would delete the new entry. */
    EACH(at, here)
    {
        name = json_object_iter_key(at);
        if (is_own(copy, json_object_iter_value(at))) {
            stale_find(copy, name, json_object_iter_value(at), json_object_get(there, name));
        }
    }
    EACH(at, there)
    {
        name = json_object_iter_key(at);
        if (is_taken(copy, here, name)) {
            (void)json_array_append_new(copy->foreign, json_string(name));
        } else {
            node_copy(copy, name, json_object_iter_value(at));
        }
    }
}

static void counts_tell(const struct copy *copy)
{
    const struct cli *cli = copy->extras->cli;
    if (copy->n_nodes > 0) {
        summary_note("%s nodes: %zu, services: %zu, checks: %zu",
                     cli->dry_run ? "would register" : "registered", copy->n_nodes,
                     copy->n_services, copy->n_checks);
    }
    if (copy->n_timed > 0) {
        summary_note("checks that turn critical after " TTL " without a heartbeat: %zu",
                     copy->n_timed);
    }
    if (copy->n_stale > 0) {
        summary_note("copied nodes, services and checks that Consul no longer has: %zu (%s)",
                     copy->n_stale,
                     !cli->delete   ? "--delete removes them"
                     : cli->dry_run ? "would be removed"
                                    : "removed");
    }
}

/* Reads the cluster's catalog, copies Consul's catalog `there` into it, and reports the result. */
static bool copy_and_report(struct extras *extras, json_t *there)
{
    if (json_object_size(there) == 0) { /* A complete catalog has at least Consul's own servers */
        return extras_fail(extras, "Consul shows no node: the token may not read any");
    }
    json_t *here = catalog_read_cluster(extras);
    if (here == NULL) {
        return false;
    }
    struct copy copy = {.extras = extras,
                        .foreign = json_array(),
                        .failed = json_array(),
                        .mesh = json_array(),
                        .refused = json_array()};
    snprintf(copy.mark, sizeof(copy.mark), "%" PRIx64, extras->source->id);
    all_copy(&copy, there, here);
    if (extras->stage == EXTRAS_LAST) {
        counts_tell(&copy);
    }
    extras_refuse(extras, "nodes whose names the cluster has already", copy.foreign);
    extras_omit(extras, "nodes whose agents have failed", copy.failed);
    extras_refuse(extras, "services of Connect", copy.mesh);
    extras_refuse(extras, "nodes and services that the cluster refuses", copy.refused);
    json_decref(here);
    return !copy.has_failed;
}

bool extras_consul_catalog_copy(struct extras *extras)
{
    json_t *there = catalog_read_source(extras);
    if (there == NULL) {
        return false;
    }
    const bool good = copy_and_report(extras, there);
    json_decref(there);
    return good;
}
