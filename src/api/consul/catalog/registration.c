/* Validates the JSON bodies that register or deregister nodes, services and health checks, and
 * turns them into the steps of a catalog command (builder.h).
 *
 * The client's node, `agent` in the code, is the catalog node that stands for the client's machine.
 *
 * builder.h defines the terms.
 */
#include "api/consul/catalog/registration.h"

#include "api/consul/catalog/probed_check.h"
#include "api/consul/catalog/render.h"
#include "api/consul/decode.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>
#include <xxhash.h>

/* The limit for a service's name and id. It leaves room for the ids of the service's checks, which
 * contain the service's id. */
#define SERVICE_BYTES_MAX 255
#define ADDRESS_BYTES_MAX 255
#define META_PAIRS_MAX    64
#define META_NAME_MAX     128
#define META_VALUE_MAX    512
#define META_LETTERS      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

/* The JSON fields that Consul 1.21's agent accepts. Other fields are refused: if a misspelt check
 * were ignored, its service would stay healthy forever. */
/* clang-format off */
static const char *const service_members[] = {
    "Kind", "ID", "Name", "Tags", "Address", "TaggedAddresses", "Meta", "Port", "SocketPath",
    "Check", "Checks", "Weights", "Token", "EnableTagOverride", "Locality", "Proxy", "Connect",
    "Namespace", "Partition", NULL};
static const char *const check_members[] = {
    "ID", "CheckID", "Name", "ServiceID", "Token", "Status", "Notes", "TTL",
    "DeregisterCriticalServiceAfter", "Interval", "Timeout", "Script", "Args", "ScriptArgs",
    "Shell", "DockerContainerID", "HTTP", "Header", "Method", "Body", "DisableRedirects",
    "H2PING", "H2PingUseTLS", "TCP", "TCPUseTLS", "UDP", "GRPC", "GRPCUseTLS", "OSService",
    "AliasNode", "AliasService", "TLSServerName", "TLSSkipVerify", "ProxyHTTP", "ProxyGRPC",
    "SuccessBeforePassing", "FailuresBeforeWarning", "FailuresBeforeCritical", "OutputMaxSize",
    "Namespace", "Partition", NULL};
static const char *const weight_members[] = {
    "Passing", "Warning", NULL};
/* clang-format on */

/* ---- Fields that the agent and catalog endpoints share ---- */

/* Validates one pair of a service's metadata. Returns Consul's error text, or NULL. */
static const char *meta_pair_check(const char *name, const char *value)
{
    if (*name == '\0') {
        return "Key cannot be blank";
    }
    if (name[strspn(name, META_LETTERS)] != '\0') {
        return "Key contains invalid characters";
    }
    if (strlen(name) > META_NAME_MAX) {
        return "Key is too long (limit: 128 characters)";
    }
    if (strlen(value) > META_VALUE_MAX) {
        return "Value is too long (limit: 512 characters)";
    }
    return NULL;
}

static void meta_check(struct builder *builder, struct catalog_texts meta)
{
    if (meta.n > 2 * META_PAIRS_MAX) {
        builder_fail(builder, 400, "Invalid Service Meta: more than %d key/value pairs",
                     META_PAIRS_MAX);
    }
    const char *name = meta.first;
    for (size_t i = 0; i < meta.n; i += 2) {
        const char *value = catalog_text_next(name);
        const char *fault = meta_pair_check(name, value);
        if (fault != NULL) {
            builder_fail(
                builder, 400,
                "Invalid Service Meta: Couldn't load metadata pair ('%.128s', '%.128s'): %s", name,
                value, fault);
        }
        name = catalog_text_next(value);
    }
}

static const char *address_read(struct builder *builder, json_t *object)
{
    const char *address = decode_text(builder, object, "Address", "");
    if (strlen(address) > ADDRESS_BYTES_MAX) {
        builder_fail(builder, 400, "An address has at most %d bytes", ADDRESS_BYTES_MAX);
    }
    return address;
}

/* Validates a service's TaggedAddresses, and returns them as normalized JSON. That JSON is copied
 * into responses, so a wrong type in it would break the parsers of all clients. */
static const char *service_addresses_read(struct builder *builder, json_t *object)
{
    json_t *all = decode_member(builder, object, "TaggedAddresses", JSON_OBJECT);
    for (void *at = json_object_iter(all); at != NULL; at = json_object_iter_next(all, at)) {
        json_t *one = json_object_iter_value(at);
        if (!json_is_object(one)) {
            builder_fail(builder, 400, DECODE_FAILED "expected objects in TaggedAddresses");
        }
        json_t *spelt = json_pack("{s:s, s:i}", "Address", address_read(builder, one), "Port",
                                  (int)decode_u16(builder, one, "Port"));
        if (json_object_iter_set_new(all, at, spelt) != 0) {
            builder_fail(builder, 500, "out of memory");
        }
    }
    return decode_json(builder, object, "TaggedAddresses");
}

/* Reads one field of a service's "Weights". If no weight is set, each defaults to 1. */
static uint16_t weight_read(struct builder *builder, json_t *weights, const char *name)
{
    if (!decode_is_set(weights)) {
        return 1;
    }
    return decode_u16(builder, weights, name);
}

static struct catalog_item service_read(struct builder *builder, json_t *object, const char *node,
                                        const char *name)
{
    json_t *weights = decode_member(builder, object, "Weights", JSON_OBJECT);
    const struct catalog_item service = {
        .kind = CATALOG_SERVICE,
        .node = node,
        .id = decode_text(builder, object, "ID", name),
        .name = name,
        .address = address_read(builder, object),
        .details = service_addresses_read(builder, object),
        .tags = decode_list(builder, object, "Tags"),
        .meta = decode_pairs(builder, object, "Meta"),
        .flags = decode_flag(builder, object, "EnableTagOverride") ? CATALOG_TAG_OVERRIDE : 0,
        .port = decode_u16(builder, object, "Port"),
        .weight_passing = weight_read(builder, weights, "Passing"),
        .weight_warning = weight_read(builder, weights, "Warning")};
    meta_check(builder, service.meta);
    json_t *connect = decode_member(builder, object, "Connect", JSON_OBJECT);
    if (decode_has(object, "Kind") || decode_is_set(connect) ||
        decode_member(builder, connect, "SidecarService", JSON_OBJECT) != NULL) {
        builder_fail(builder, 400, "Connect is not supported: leave out Kind and Connect");
    } else if (strlen(name) > SERVICE_BYTES_MAX || strlen(service.id) > SERVICE_BYTES_MAX) {
        builder_fail(builder, 400, "A service's name and ID have at most %d bytes",
                     SERVICE_BYTES_MAX);
    } else if (service.weight_passing == 0) {
        builder_fail(builder, 400, "Invalid Weights: Passing must be greater than 0");
    } else if (strcmp(service.address, "0.0.0.0") == 0 || strcmp(service.address, "::") == 0 ||
               strcmp(service.address, "[::]") == 0) {
        builder_fail(builder, 400, "Invalid service address");
    }
    return service;
}

static struct catalog_item check_read(struct builder *builder, json_t *object, const char *node)
{
    const char *name = decode_text(builder, object, "Name", "");
    struct catalog_item check = {.kind = CATALOG_CHECK,
                                 .node = node,
                                 .id = decode_text(builder, object, "CheckID", name),
                                 .name = name,
                                 .service = decode_text(builder, object, "ServiceID", ""),
                                 .notes = decode_text(builder, object, "Notes", "")};
    if (!render_status_read(decode_text(builder, object, "Status", "critical"), &check.status)) {
        builder_fail(builder, 400, "Bad check status");
    }
    return check;
}

/* Collects the objects of the fields "Check" and "Checks", and returns their number. An empty
 * "Check" is skipped. */
static size_t checks_find(struct builder *builder, json_t *body,
                          json_t *ret_checks[static CATALOG_CHECKS_MAX])
{
    const json_t *list = decode_member(builder, body, "Checks", JSON_ARRAY);
    size_t n = 0;
    for (size_t i = 0; i <= json_array_size(list); i++) {
        json_t *check;
        bool counts;
        if (i == 0) {
            check = decode_member(builder, body, "Check", JSON_OBJECT);
            counts = decode_is_set(check);
        } else {
            check = decode_element(builder, list, i - 1, "Checks", JSON_OBJECT);
            counts = check != NULL;
        }
        if (counts && n == CATALOG_CHECKS_MAX) {
            builder_fail(builder, 400, "A request has at most %d checks", CATALOG_CHECKS_MAX);
        } else if (counts) {
            ret_checks[n++] = check;
        }
    }
    return builder->status == 0 ? n : 0;
}

/* ---- Registration through /v1/agent/ ---- */

/* Adds a step that creates the client's node, unless it exists. The node gets a UUID, because
 * Traefik uses it to tell apart services that have the same id. */
static void agent_add(struct builder *builder, const char *agent)
{
    char id[CATALOG_UUID_BYTES];
    catalog_uuid(XXH3_64bits(agent, strlen(agent)), id);
    const struct catalog_item node = {
        .kind = CATALOG_NODE, .node = agent, .id = id, .address = agent, .flags = CATALOG_OF_AGENT};
    builder_step(builder, CATALOG_ADD, &node);
}

static struct catalog_item agent_check_read(struct builder *builder, json_t *object,
                                            const char *agent,
                                            const struct front_server_options *options)
{
    static const char *const others[] = {"UDP",    "H2PING",    "Args",         "ScriptArgs",
                                         "Script", "AliasNode", "AliasService", "OSService"};
    decode_only(builder, object, check_members);
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        if (decode_has(object, others[i])) {
            builder_fail(
                builder, 400,
                "Invalid check: %s checks are not supported. Use a TTL check, or HTTP, TCP or GRPC",
                others[i]);
        }
    }
    struct catalog_item check = check_read(builder, object, agent);
    check.deregister_ms = decode_duration_ms(builder, object, "DeregisterCriticalServiceAfter");
    if (probed_check_read(builder, object, options, &check)) {
        return check;
    }
    check.type = "ttl";
    check.ttl_ms = decode_duration_ms(builder, object, "TTL");
    if (check.ttl_ms == 0) {
        builder_fail(builder, 400, "Invalid check: TTL must be > 0 for TTL checks");
    }
    return check;
}

static void agent_check_add(struct builder *builder, const struct catalog_item *check)
{
    builder_step(builder, (check->flags & CATALOG_PROBED) != 0 ? CATALOG_PROBE : CATALOG_DEFINE,
                 check);
}

static const char *maintenance_id(struct builder *builder, const char *service)
{
    if (*service == '\0') {
        return "_node_maintenance";
    }
    return builder_print(builder, "_service_maintenance:%s", service);
}

/* Adds steps that remove the service's checks that are not in `ids`, for ?replace-existing-checks.
 * That also ends maintenance mode, which Consul treats as one of the checks. */
static void other_checks_remove(struct builder *builder, const struct catalog_item *service,
                                struct catalog_texts ids)
{
    const struct catalog_item kept = {
        .kind = CATALOG_SERVICE, .node = service->node, .id = service->id, .tags = ids};
    const struct catalog_item maintenance = {
        .kind = CATALOG_CHECK, .node = service->node, .id = maintenance_id(builder, service->id)};
    builder_step(builder, CATALOG_TRIM, &kept);
    if (!catalog_has_tag(&kept, maintenance.id)) {
        builder_step(builder, CATALOG_REMOVE, &maintenance);
    }
}

void registration_of_service(struct builder *builder, json_t *body, const char *agent,
                             const struct front_server_options *options, bool replaces_checks)
{
    decode_only(builder, body, service_members);
    decode_only(builder, decode_member(builder, body, "Weights", JSON_OBJECT), weight_members);
    const char *name = decode_text(builder, body, "Name", "");
    if (*name == '\0') {
        builder_fail(builder, 400, "Missing service name");
    }
    const struct catalog_item service = service_read(builder, body, agent, name);
    agent_add(builder, agent);
    builder_step(builder, CATALOG_SET, &service);

    json_t *objects[CATALOG_CHECKS_MAX];
    const char *ids[CATALOG_CHECKS_MAX];
    const size_t n = checks_find(builder, body, objects);
    for (size_t i = 0; i < n; i++) {
        const char *default_id;
        if (n == 1) {
            default_id = builder_print(builder, "service:%s", service.id);
        } else {
            default_id = builder_print(builder, "service:%s:%zu", service.id, i + 1);
        }
        ids[i] = decode_text(builder, objects[i], "CheckID", default_id);
    }
    if (replaces_checks) {
        other_checks_remove(builder, &service, builder_join(builder, ids, n));
    }
    for (size_t i = 0; i < n; i++) {
        struct catalog_item check = agent_check_read(builder, objects[i], agent, options);
        check.id = ids[i];
        if (*check.name == '\0') {
            check.name = builder_print(builder, "Service '%s' check", name);
        }
        check.service = service.id;
        agent_check_add(builder, &check);
    }
}

void registration_of_check(struct builder *builder, json_t *body, const char *agent,
                           const struct front_server_options *options)
{
    if (*decode_text(builder, body, "Name", "") == '\0') {
        builder_fail(builder, 400, "Missing check name");
    }
    struct catalog_item check = agent_check_read(builder, body, agent, options);
    check.id = decode_text(builder, body, "ID", check.id);
    agent_add(builder, agent);
    agent_check_add(builder, &check);
}

void registration_of_maintenance(struct builder *builder, const char *agent, const char *service,
                                 const char *reason)
{
    const bool of_node = *service == '\0';
    struct catalog_item check = {.kind = CATALOG_CHECK,
                                 .node = agent,
                                 .id = maintenance_id(builder, service),
                                 .name =
                                     of_node ? "Node Maintenance Mode" : "Service Maintenance Mode",
                                 .service = service,
                                 .type = "maintenance",
                                 .status = CATALOG_CRITICAL};
    if (!of_node) {
        builder_step(builder, CATALOG_EXPECT,
                     &(struct catalog_item){.kind = CATALOG_SERVICE, .node = agent, .id = service});
    }
    if (reason != NULL) {
        if (*reason != '\0') {
            check.notes = builder_output(builder, reason);
        } else {
            check.notes = "Maintenance mode is enabled";
        }
        agent_add(builder, agent);
    }
    builder_step(builder, reason != NULL ? CATALOG_ADD : CATALOG_REMOVE, &check);
}

/* ---- Registration through /v1/catalog/ ---- */

static const char *node_name_read(struct builder *builder, json_t *body)
{
    const char *name = decode_text(builder, body, "Node", "");
    if (*name == '\0') {
        builder_fail(builder, 500, "Must provide node");
    }
    return name;
}

static const char *node_id_read(struct builder *builder, json_t *body)
{
    static const char pattern[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
    const char *id = decode_text(builder, body, "ID", "");
    bool fits = true;
    for (size_t i = 0; i < sizeof(pattern) && fits; i++) {
        fits = pattern[i] == 'x' ? isxdigit((unsigned char)id[i]) != 0 : id[i] == pattern[i];
    }
    if (!fits && *id != '\0') {
        builder_fail(builder, 500, "Bad node ID: \"%.64s\" is no UUID", id);
    }
    return id;
}

/* Adds a step that stores a health check from /v1/catalog/register. As in Consul, the server never
 * runs such a check, which keeps the status of its last registration. The field HeartbeatTTL is an
 * extension of TierKV for TTL checks that are imported from Consul. It lets the service go on
 * reporting the check's status periodically. */
static void catalog_check_add(struct builder *builder, json_t *object, const char *node)
{
    struct catalog_item check = check_read(builder, object, node);
    const char *own_node = decode_text(builder, object, "Node", node);
    if (strcasecmp(own_node, node) != 0) {
        builder_fail(builder, 500, "check node \"%s\" does not match node \"%s\"", own_node, node);
    } else if (*check.id == '\0') {
        builder_fail(builder, 500, "Must provide a check's CheckID or Name");
    }
    check.type = decode_text(builder, object, "Type", "");
    check.ttl_ms = decode_duration_ms(builder, object, "HeartbeatTTL");
    check.output = builder_output(builder, decode_text(builder, object, "Output", ""));
    builder_step(builder, CATALOG_SET, &check);
}

void registration_in_catalog(struct builder *builder, json_t *body)
{
    const struct catalog_item node = {.kind = CATALOG_NODE,
                                      .node = node_name_read(builder, body),
                                      .id = node_id_read(builder, body),
                                      .address = address_read(builder, body),
                                      .details = decode_json(builder, body, "TaggedAddresses"),
                                      .meta = decode_pairs(builder, body, "NodeMeta")};
    /* Only validates that all tagged addresses are strings. */
    (void)decode_pairs(builder, body, "TaggedAddresses");
    const bool keeps_node = decode_flag(builder, body, "SkipNodeUpdate");
    if (*node.address == '\0' && !keeps_node) {
        builder_fail(builder, 500, "Must provide address if SkipNodeUpdate is not set");
    }
    builder_step(builder, keeps_node ? CATALOG_ADD : CATALOG_SET, &node);

    json_t *object = decode_member(builder, body, "Service", JSON_OBJECT);
    if (decode_is_set(object)) {
        const char *name = decode_text(builder, object, "Service", "");
        if (*name == '\0') {
            builder_fail(builder, 500, "Must provide service name with ID");
        }
        const struct catalog_item service = service_read(builder, object, node.node, name);
        builder_step(builder, CATALOG_SET, &service);
    }
    json_t *checks[CATALOG_CHECKS_MAX];
    for (size_t i = 0, n = checks_find(builder, body, checks); i < n; i++) {
        catalog_check_add(builder, checks[i], node.node);
    }
}

void registration_out_of_catalog(struct builder *builder, json_t *body)
{
    const char *service = decode_text(builder, body, "ServiceID", "");
    const char *check = decode_text(builder, body, "CheckID", "");
    const struct catalog_item item = {.kind = *service != '\0' ? CATALOG_SERVICE
                                              : *check != '\0' ? CATALOG_CHECK
                                                               : CATALOG_NODE,
                                      .node = node_name_read(builder, body),
                                      .id = *service != '\0' ? service : check};
    builder_step(builder, CATALOG_REMOVE, &item);
}

/* ---- Making a session depend on a node and its health checks ---- */

void registration_of_session(struct builder *builder, json_t *body, const char *agent,
                             const char *member, uint64_t lease)
{
    static const char *const lists[] = {"Checks", "NodeChecks", "ServiceChecks"};
    struct catalog_item session_check = {.kind = CATALOG_SESSION_CHECK,
                                         .node = decode_text(builder, body, "Node", member),
                                         .address = agent,
                                         .lease = lease};
    const bool is_here = strcasecmp(session_check.node, member) == 0;
    if (!is_here) {
        builder_step(builder, CATALOG_SET, &session_check);
    }
    bool has_list = false;
    for (size_t k = 0; k < sizeof(lists) / sizeof(lists[0]); k++) {
        const json_t *list = decode_member(builder, body, lists[k], JSON_ARRAY);
        has_list = has_list || list != NULL;
        for (size_t i = 0; i < json_array_size(list); i++) {
            json_t *check = json_array_get(list, i);
            if (json_is_object(check)) {
                session_check.id = decode_text(builder, check, "ID", NULL);
            } else {
                session_check.id =
                    json_string_value(decode_element(builder, list, i, lists[k], JSON_STRING));
            }
            if (session_check.id == NULL || *session_check.id == '\0') {
                builder_fail(builder, 500, "Missing check '' registration");
            } else if (!is_here || strcmp(session_check.id, CATALOG_MEMBER_CHECK) != 0) {
                builder_step(builder, CATALOG_SET, &session_check);
            }
        }
    }
    if (!is_here && !has_list) {
        session_check.id = CATALOG_MEMBER_CHECK;
        builder_step(builder, CATALOG_SET, &session_check);
    }
}
