/* The tables of the fields (selectors) that ?filter= may name for each kind of response. The names
 * match the JSON fields that render.c writes. */
#include "api/consul/catalog/selectors.h"

#include <stddef.h>

/* clang-format off */
#define AT(name, kind, item, member) \
    {name, SELECTOR_##kind, SELECTOR_OF_##item, offsetof(struct catalog_item, member), NULL}
#define WITH(name, kind, item, members) {name, SELECTOR_##kind, SELECTOR_OF_##item, 0, members}
#define BLANK(name) AT(name, TEXT, NOTHING, id)

static const struct selector weights[] = {
    AT("Passing", NUMBER, SERVICE, weight_passing),
    AT("Warning", NUMBER, SERVICE, weight_warning),
    {0}};
static const struct selector address[] = {
    AT("Address", TEXT, SERVICE, address),
    AT("Port", NUMBER, SERVICE, port),
    {0}};
static const struct selector mesh[] = {
    AT("Native", TAG_OVERRIDE, NOTHING, flags),
    {0}};
static const struct selector proxy[] = {
    BLANK("DestinationServiceName"),
    BLANK("DestinationServiceID"),
    BLANK("LocalServiceAddress"),
    AT("LocalServicePort", NUMBER, NOTHING, port),
    BLANK("Mode"),
    AT("Upstreams", TAGS, NOTHING, tags),
    {0}};

#define NODE_MEMBERS \
    AT("ID", TEXT, NODE, id), \
    AT("Node", TEXT, NODE, node), \
    AT("Address", TEXT, NODE, address), \
    WITH("Datacenter", DATACENTER, NODE, NULL), \
    WITH("TaggedAddresses", ADDRESSES, NODE, NULL), \
    BLANK("PeerName")

#define SERVICE_MEMBERS(prefix) \
    AT(prefix "ID", TEXT, SERVICE, id), \
    AT(prefix "Tags", TAGS, SERVICE, tags), \
    AT(prefix "Address", TEXT, SERVICE, address), \
    WITH(prefix "TaggedAddresses", ADDRESSES, SERVICE, address), \
    AT(prefix "Meta", META, SERVICE, meta), \
    AT(prefix "Port", NUMBER, SERVICE, port), \
    WITH(prefix "Weights", OBJECT, SERVICE, weights), \
    AT(prefix "EnableTagOverride", TAG_OVERRIDE, SERVICE, flags), \
    BLANK(prefix "Kind"), \
    BLANK(prefix "SocketPath"), \
    WITH(prefix "Connect", OBJECT, NOTHING, mesh), \
    WITH(prefix "Proxy", OBJECT, NOTHING, proxy)

static const struct selector node[] = {
    NODE_MEMBERS,
    AT("Meta", META, NODE, meta),
    {0}};
static const struct selector service[] = {
    AT("Service", TEXT, SERVICE, name),
    SERVICE_MEMBERS(""),
    BLANK("PeerName"),
    {0}};
static const struct selector instance[] = {
    NODE_MEMBERS,
    AT("NodeMeta", META, NODE, meta),
    AT("ServiceName", TEXT, SERVICE, name),
    SERVICE_MEMBERS("Service"),
    {0}};
const struct selector selector_key = AT("", TEXT, CHECK, id);
const struct selector selector_value = AT("", TEXT, CHECK, name);

static const struct selector check[] = {
    AT("Node", TEXT, CHECK, node),
    AT("CheckID", TEXT, CHECK, id),
    AT("Name", TEXT, CHECK, name),
    WITH("Status", STATUS, CHECK, NULL),
    AT("Notes", TEXT, CHECK, notes),
    AT("Output", TEXT, CHECK, output),
    AT("ServiceID", TEXT, CHECK, service),
    AT("ServiceName", TEXT, SERVICE, name),
    AT("ServiceTags", TAGS, SERVICE, tags),
    AT("Type", TEXT, CHECK, type),
    BLANK("PeerName"),
    {0}};
static const struct selector health[] = {
    WITH("Node", OBJECT, NODE, node),
    WITH("Service", OBJECT, SERVICE, service),
    WITH("Checks", CHECKS, CHECK, check),
    {0}};
/* clang-format on */

const struct selector *selectors_of(enum render_shape shape)
{
    static const struct selector *const tables[RENDER_VERDICTS + 1] = {
        [RENDER_NODES] = node,     [RENDER_NODE] = service,       [RENDER_NODE_WITH_LIST] = service,
        [RENDER_NAMES] = instance, [RENDER_INSTANCES] = instance, [RENDER_HEALTH] = health,
        [RENDER_CHECKS] = check,   [RENDER_CHECKS_BY_ID] = check, [RENDER_SERVICES_BY_ID] = service,
    };
    return tables[shape];
}
