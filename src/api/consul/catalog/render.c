/* Encodes the results of catalog queries as Consul's JSON. For speed the text is written directly,
 * without a JSON tree, because many clients ask for the same long list after each change.
 *
 * The text may be collected in a blob: a reference-counted list of chunks, which is charged to the
 * memory budget.
 */
#include "api/consul/catalog/render.h"

#include "document/json/writer.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

static const char *const statuses[] = {"passing", "warning", "critical"};

const char *render_status_name(uint64_t status)
{
    return statuses[status];
}

bool render_status_read(const char *name, uint64_t *ret_status)
{
    for (size_t i = 0; i <= CATALOG_CRITICAL; i++) {
        if (strcmp(name, statuses[i]) == 0) {
            *ret_status = i;
            return true;
        }
    }
    return false;
}

static bool maintenance_note(void *context, const struct catalog_match *match)
{
    bool *found = context;
    *found = match->status == CATALOG_CRITICAL && strcmp(match->check->type, "maintenance") == 0;
    return !*found;
}

const char *render_verdict(const struct catalog *catalog, const struct catalog_match *match)
{
    bool in_maintenance = false;
    catalog_select_checks(catalog, match, maintenance_note, &in_maintenance);
    return in_maintenance ? "maintenance" : statuses[catalog_worst(catalog, match)];
}

struct page {
    struct text json;
    struct blob *blob; /* Receives `json` in chunks. NULL: all text stays in `json` */
    /* The bytes flushed from `json` so far, including those for which the blob had no room. */
    size_t flushed_bytes;
    bool is_short; /* The blob ran out of room, and is incomplete */
    const struct catalog *catalog;
    const struct catalog_query *query;
    const char *datacenter;
    bool by_id;    /* Results are a JSON object keyed by id, not an array */
    json_t *names; /* For RENDER_NAMES: maps each service name to its set of tags */
};

/* ---- Appending values. The parameter `before` is JSON text to write ahead of the value ---- */

static void put(struct page *page, const char *json)
{
    text_add_string(&page->json, json);
}

static void put_text(struct page *page, const char *before, const char *text)
{
    put(page, before);
    json_put_string(&page->json, NULL, text);
}

static void put_number(struct page *page, const char *before, uint64_t number)
{
    put(page, before);
    json_put_u64(&page->json, NULL, number);
}

static void put_texts(struct page *page, const char *before, struct catalog_texts texts, bool pairs)
{
    const char *text = texts.first;
    put(page, before);
    put(page, pairs ? "{" : "[");
    for (size_t i = 0; i < texts.n; i++, text = catalog_text_next(text)) {
        put_text(page, i == 0 ? "" : pairs && i % 2 == 1 ? ":" : ",", text);
    }
    put(page, pairs ? "}" : "]");
}

static void put_details(struct page *page, const char *before, const struct catalog_item *item)
{
    put(page, before);
    put(page, *item->details != '\0' ? item->details : "{}");
}

static void flush_chunk(struct page *page)
{
    page->flushed_bytes += page->json.n;
    if (page->is_short) {
        page->json.n = 0;
    } else {
        page->is_short = !blob_add(page->blob, &page->json);
    }
}

/* Flushes a full chunk to the blob. Returns false if rendering must stop, because memory has run
 * out or the response is too large. */
static bool has_room(struct page *page)
{
    if (page->blob != NULL && !page->json.failed && page->json.n > BLOB_PART_BYTES) {
        /* Keep the last byte in the buffer: element_begin() reads it to decide on a comma. */
        const char last = page->json.bytes[--page->json.n];
        flush_chunk(page);
        text_add(&page->json, &last, 1);
    }
    return !page->json.failed && page->flushed_bytes + page->json.n <= RENDER_BYTES_MAX;
}

/* Starts an element of an array or object: writes a comma if needed, and the field's name. `name`
 * is NULL in an array. */
static void element_begin(struct page *page, const char *name)
{
    if (page->json.n > 0 && strchr("[{", page->json.bytes[page->json.n - 1]) == NULL) {
        put(page, ",");
    }
    if (name != NULL) {
        put_text(page, "", name);
        put(page, ":");
    }
}

/* ---- Nodes and services ---- */

static bool item_end(struct page *page, const struct catalog_item *item)
{
    put_number(page, ",\"CreateIndex\":", item->created);
    put_number(page, ",\"ModifyIndex\":", item->modified);
    put(page, "}");
    return has_room(page);
}

static void node_begin(struct page *page, const struct catalog_item *node)
{
    put_text(page, "{\"ID\":", node->id);
    put_text(page, ",\"Node\":", node->node);
    put_text(page, ",\"Address\":", node->address);
    put_text(page, ",\"Datacenter\":", page->datacenter);
    put_details(page, ",\"TaggedAddresses\":", node);
}

static bool node_write(struct page *page, const char *before, const struct catalog_item *node)
{
    put(page, before);
    node_begin(page, node);
    put_texts(page, ",\"Meta\":", node->meta, true);
    return item_end(page, node);
}

/* The JSON name of a service's field. It gets the prefix "Service" if the node's and the service's
 * fields share one object (`is_flat`). */
#define MEMBER(name) (is_flat ? ",\"Service" name "\":" : ",\"" name "\":")

static void service_begin(struct page *page, const struct catalog_item *service, bool is_flat)
{
    put_text(page, is_flat ? ",\"ServiceKind\":\"\",\"ServiceID\":" : "{\"ID\":", service->id);
    put_text(page, is_flat ? ",\"ServiceName\":" : ",\"Service\":", service->name);
    put_texts(page, MEMBER("Tags"), service->tags, false);
    put_text(page, MEMBER("Address"), service->address);
    put_details(page, MEMBER("TaggedAddresses"), service);
    put_texts(page, MEMBER("Meta"), service->meta, true);
    put_number(page, MEMBER("Port"), service->port);
    put(page, MEMBER("Weights"));
    put_number(page, "{\"Passing\":", service->weight_passing);
    put_number(page, ",\"Warning\":", service->weight_warning);
    put(page, "}");
    put(page, MEMBER("EnableTagOverride"));
    put(page, (service->flags & CATALOG_TAG_OVERRIDE) != 0 ? "true" : "false");
}

/* ---- Callbacks that write one result each ---- */

static bool node_visit(void *context, const struct catalog_match *match)
{
    element_begin(context, NULL);
    return node_write(context, "", match->node);
}

static bool service_visit(void *context, const struct catalog_match *match)
{
    struct page *page = context;
    element_begin(page, page->by_id ? match->service->id : NULL);
    service_begin(page, match->service, false);
    if (page->query->id != NULL) {
        char hash[17];
        snprintf(hash, sizeof(hash), "%" PRIx64, catalog_fingerprint(page->catalog, page->query));
        put_text(page, ",\"ContentHash\":", hash);
    }
    return item_end(page, match->service);
}

static bool instance_visit(void *context, const struct catalog_match *match)
{
    struct page *page = context;
    element_begin(page, NULL);
    node_begin(page, match->node);
    put_texts(page, ",\"NodeMeta\":", match->node->meta, true);
    service_begin(page, match->service, true);
    return item_end(page, match->service);
}

static bool check_visit(void *context, const struct catalog_match *match)
{
    static const struct catalog_item none = {.name = ""};
    struct page *page = context;
    const struct catalog_item *check = match->check;
    const struct catalog_item *service = match->service != NULL ? match->service : &none;
    element_begin(page, page->by_id ? check->id : NULL);
    put_text(page, "{\"Node\":", check->node);
    put_text(page, ",\"CheckID\":", check->id);
    put_text(page, ",\"Name\":", check->name);
    put_text(page, ",\"Status\":", statuses[check->status]);
    put_text(page, ",\"Notes\":", check->notes);
    put_text(page, ",\"Output\":", check->output);
    put_text(page, ",\"ServiceID\":", check->service);
    put_text(page, ",\"ServiceName\":", service->name);
    put_texts(page, ",\"ServiceTags\":", service->tags, false);
    put_text(page, ",\"Type\":", check->type);
    put(page, ",\"Definition\":{}");
    return item_end(page, check);
}

static bool health_end(struct page *page, const struct catalog_match *match)
{
    put(page, ",\"Service\":");
    service_begin(page, match->service, false);
    item_end(page, match->service);
    put(page, ",\"Checks\":[");
    catalog_select_checks(page->catalog, match, check_visit, page);
    put(page, "]}");
    return has_room(page);
}

static bool health_visit(void *context, const struct catalog_match *match)
{
    struct page *page = context;
    element_begin(page, NULL);
    node_write(page, "{\"Node\":", match->node);
    return health_end(page, match);
}

static bool verdict_visit(void *context, const struct catalog_match *match)
{
    struct page *page = context;
    element_begin(page, NULL);
    put_text(page, "{\"AggregatedStatus\":", render_verdict(page->catalog, match));
    return health_end(page, match);
}

/* ---- Service names with their tags ---- */

static bool name_visit(void *context, const struct catalog_match *match)
{
    struct page *page = context;
    const struct catalog_item *service = match->service;
    if (json_object_get(page->names, service->name) == NULL) {
        page->json.failed |= json_object_set_new(page->names, service->name, json_object()) != 0;
    }
    json_t *tags = json_object_get(page->names, service->name);
    const char *tag = service->tags.first;
    for (size_t i = 0; i < service->tags.n; i++, tag = catalog_text_next(tag)) {
        page->json.failed |= json_object_set_new(tags, tag, json_null()) != 0;
    }
    return has_room(page);
}

static void names_write(struct page *page)
{
    json_t *names = page->names;
    for (void *at = json_object_iter(names); at != NULL; at = json_object_iter_next(names, at)) {
        json_t *tags = json_object_iter_value(at);
        element_begin(page, json_object_iter_key(at));
        put(page, "[");
        for (void *tag = json_object_iter(tags); tag != NULL && has_room(page);
             tag = json_object_iter_next(tags, tag)) {
            json_put_string(&page->json, NULL, json_object_iter_key(tag));
        }
        put(page, "]");
    }
    json_decref(names);
}

/* ---- Whole responses ---- */

static const struct {
    const char *begin;
    catalog_visit visit;
    const char *end;
} shapes[] = {
    [RENDER_NODES] = {"[", node_visit, "]"},
    [RENDER_NODE] = {"{", service_visit, "}}"},
    [RENDER_NODE_WITH_LIST] = {"[", service_visit, "]}"},
    [RENDER_NAMES] = {"{", name_visit, "}"},
    [RENDER_INSTANCES] = {"[", instance_visit, "]"},
    [RENDER_HEALTH] = {"[", health_visit, "]"},
    [RENDER_CHECKS] = {"[", check_visit, "]"},
    [RENDER_CHECKS_BY_ID] = {"{", check_visit, "}"},
    [RENDER_SERVICES_BY_ID] = {"{", service_visit, "}"},
    [RENDER_SERVICE] = {"", service_visit, ""},
    [RENDER_VERDICT] = {"", verdict_visit, ""},
    [RENDER_VERDICTS] = {"[", verdict_visit, "]"},
};

static void page_write(struct page *page, enum render_shape shape)
{
    const struct catalog_query *query = page->query;
    if (shape == RENDER_NODE || shape == RENDER_NODE_WITH_LIST) {
        const struct catalog_item *node =
            catalog_node_shown(page->catalog, query->filter, query->name);
        if (node == NULL) {
            put(page, "null");
            return;
        }
        node_write(page, "{\"Node\":", node);
        put(page, ",\"Services\":");
    }
    page->by_id = *shapes[shape].begin == '{';
    if (shape == RENDER_NAMES) {
        page->names = json_object();
    }
    put(page, shapes[shape].begin);
    catalog_select(page->catalog, query, shapes[shape].visit, page);
    if (shape == RENDER_NAMES) {
        names_write(page);
    }
    put(page, shapes[shape].end);
}

struct text render_answer(const struct catalog *catalog, const struct catalog_query *query,
                          enum render_shape shape, const char *datacenter)
{
    struct page page = {.catalog = catalog, .query = query, .datacenter = datacenter};
    page_write(&page, shape);
    return page.json;
}

struct blob *render_blob(const struct catalog *catalog, const struct catalog_query *query,
                         enum render_shape shape, const char *datacenter,
                         struct budget_account *account, size_t *ret_bytes)
{
    struct page page = {
        .blob = blob_new(account), .catalog = catalog, .query = query, .datacenter = datacenter};
    *ret_bytes = 0;
    if (page.blob == NULL) {
        return NULL;
    }
    page_write(&page, shape);
    const bool failed = page.json.failed;
    flush_chunk(&page);
    free(page.json.bytes);
    *ret_bytes = failed ? 0 : page.flushed_bytes;
    if (page.is_short || page.flushed_bytes > RENDER_BYTES_MAX) {
        blob_release(page.blob);
        return NULL;
    }
    blob_complete(page.blob);
    return page.blob;
}
