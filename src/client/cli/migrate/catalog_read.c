/* Reads all nodes, services and health checks through Consul's HTTP API, from Consul or from the
 * cluster.
 *
 * It lists the nodes, the checks and the service names, and then reads the instances of each
 * service. An instance and its checks arrive in the same response, so a concurrent change cannot
 * make an instance appear without its checks.
 */
#include "client/cli/migrate/catalog_read.h"

#include "client/library/endpoint.h"
#include "client/library/row.h"

#include <stdlib.h>
#include <string.h>

#define ANSWER_BYTES_MAX (128u << 20) /* The cluster's catalog cannot hold more than this */

struct reader {
    struct extras *extras;
    struct fetch *fetch; /* The connection to Consul; NULL when reading from the cluster */
    const char *token;   /* The X-Consul-Token header line, or NULL */
};

/* ---- Sending GET requests to Consul or the cluster ---- */

/* Sends a GET request to Consul, and returns the parsed JSON. Returns NULL if the request fails, or
 * if ACLs hide a part of the result. */
static json_t *source_get(struct reader *reader, const char *path)
{
    struct fetch *fetch = reader->fetch;
    const struct fetch_request request = {
        .path = path, .headers = {reader->token}, .silence_ms = reader->extras->cli->timeout_ms};
    enum fetch_event event = fetch_start(fetch, &request) ? FETCH_QUIET : FETCH_FAILED;
    const char *text = "";
    size_t n = 0;
    while ((event == FETCH_QUIET || event == FETCH_BYTES) && n <= ANSWER_BYTES_MAX) {
        event = fetch_wait(fetch, 200);
        text = fetch_text(fetch, &n);
    }
    json_t *root = NULL;
    if (event != FETCH_ENDED) {
        extras_fail(reader->extras, "%s",
                    event == FETCH_FAILED ? fetch_error(fetch) : "Consul's answer is too long");
    } else if (fetch_status(fetch) != 200 || (root = row_json_load(text, n)) == NULL) {
        extras_fail(reader->extras, "Consul answered %ld: %.80s", fetch_status(fetch), text);
    }
    const char *hides = fetch_header(fetch, "X-Consul-Results-Filtered-By-ACLs");
    if (root != NULL && hides != NULL && strcmp(hides, "true") == 0) {
        extras_fail(reader->extras, "the token may not read all nodes and services");
        json_decref(root);
        root = NULL;
    }
    return root;
}

/* Reads the path `prefix` + `name`, and returns the parsed JSON. Returns NULL if the request fails,
 * or if the JSON is not of the given type. */
static json_t *get(struct reader *reader, const char *prefix, const char *name, json_type type)
{
    char *path = endpoint_key_target(prefix, name, strlen(name), "?consistent");
    if (path == NULL) {
        extras_fail(reader->extras, "out of memory");
        return NULL;
    }
    json_t *root;
    if (reader->fetch != NULL) {
        root = source_get(reader, path);
    } else {
        root = extras_get(reader->extras, path);
    }
    /* After a failure, try each of Consul's other endpoints once. */
    for (const char *comma = reader->fetch != NULL ? cli_copy_options.from_consul : "";
         root == NULL && (comma = strchr(comma, ',')) != NULL; comma++) {
        fetch_elsewhere(reader->fetch);
        root = source_get(reader, path);
    }
    if (root != NULL && json_typeof(root) != type) {
        extras_fail(reader->extras, "the answer to %s is not Consul's", path);
        json_decref(root);
        root = NULL;
    }
    free(path);
    return root;
}

/* ---- Building the catalog. The _add functions return false if out of memory ---- */

static bool node_add(json_t *catalog, json_t *node)
{
    const char *name = row_text(node, "Node");
    return json_object_get(catalog, name) != NULL ||
           json_object_set_new(catalog, name,
                               json_pack("{sO s{} s{}}", "Node", node, "Services", "Checks")) == 0;
}

static bool checks_add(json_t *catalog, const json_t *checks)
{
    bool good = true;
    for (size_t i = 0; i < json_array_size(checks) && good; i++) {
        json_t *check = json_array_get(checks, i);
        const json_t *entry = json_object_get(catalog, row_text(check, "Node"));
        good = entry == NULL || json_object_set(json_object_get(entry, "Checks"),
                                                row_text(check, "CheckID"), check) == 0;
    }
    return good;
}

static bool instance_add(json_t *catalog, const json_t *instance)
{
    json_t *node = json_object_get(instance, "Node");
    json_t *service = json_object_get(instance, "Service");
    return node_add(catalog, node) &&
           json_object_set(
               json_object_get(json_object_get(catalog, row_text(node, "Node")), "Services"),
               row_text(service, "ID"), service) == 0 &&
           checks_add(catalog, json_object_get(instance, "Checks"));
}

static bool fail_out_of_memory(const struct reader *reader)
{
    return extras_fail(reader->extras, "it cannot be read into memory");
}

/* Adds the listed nodes and checks to the catalog, and then reads and adds the instances of each
 * service in `names`. On failure, stores the reason and returns false. */
static bool catalog_fill(struct reader *reader, json_t *catalog, const json_t *nodes,
                         const json_t *checks, json_t *names)
{
    if (catalog == NULL) {
        return fail_out_of_memory(reader);
    }
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        if (!node_add(catalog, json_array_get(nodes, i))) {
            return fail_out_of_memory(reader);
        }
    }
    if (!checks_add(catalog, checks)) {
        return fail_out_of_memory(reader);
    }
    for (void *at = json_object_iter(names); at != NULL; at = json_object_iter_next(names, at)) {
        json_t *all = get(reader, "/v1/health/service/", json_object_iter_key(at), JSON_ARRAY);
        if (all == NULL) {
            return false;
        }
        bool fits = true;
        for (size_t i = 0; i < json_array_size(all) && fits; i++) {
            fits = instance_add(catalog, json_array_get(all, i));
        }
        json_decref(all);
        if (!fits) {
            return fail_out_of_memory(reader);
        }
    }
    return true;
}

static json_t *catalog_read(struct reader *reader)
{
    json_t *checks = NULL, *names = NULL, *catalog = NULL;
    json_t *nodes = get(reader, "/v1/catalog/nodes", "", JSON_ARRAY);
    if (nodes == NULL) {
        goto done;
    }
    checks = get(reader, "/v1/health/state/any", "", JSON_ARRAY);
    if (checks == NULL) {
        goto done;
    }
    names = get(reader, "/v1/catalog/services", "", JSON_OBJECT);
    if (names == NULL) {
        goto done;
    }
    catalog = json_object();
    if (!catalog_fill(reader, catalog, nodes, checks, names)) {
        json_decref(catalog);
        catalog = NULL;
    }
done:
    json_decref(names);
    json_decref(checks);
    json_decref(nodes);
    return catalog;
}

json_t *catalog_read_cluster(struct extras *extras)
{
    return catalog_read(&(struct reader){.extras = extras});
}

json_t *catalog_read_source(struct extras *extras)
{
    struct reader reader = {.extras = extras};

    reader.fetch = source_consul_side(extras->source, &reader.token);
    return catalog_read(&reader);
}
