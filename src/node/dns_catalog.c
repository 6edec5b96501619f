/* The index of the service catalog for DNS queries.
 *
 * Each instance without a critical check has an *entry*, with the fields that its
 * records need. A *group* is a tree of the entries that one DNS name finds. The tree is sorted by
 * the kind of address, and then by a hash of the address. So a query picks its entries by their
 * positions.
 *
 * An update compares the old catalog with the new one. For each instance that a difference affects,
 * it removes the old entry from its groups, and adds the new one.
 *
 * The catalog limits the memory of this index in advance: see state/catalog/dns_charge.h.
 */
#include "node/dns_catalog.h"

#include "front/dns/records.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <xxhash.h>

/* ---- Groups ---- */

enum group_kind {
    GROUP_SERVICE,     /* The instances of a service */
    GROUP_TAG,         /* Those that have the tag `text` */
    GROUP_TAG_SUFFIX,  /* Those that have a tag which ends with a dot and `text` */
    GROUP_NODE_SUFFIX, /* Not entries, but the nodes whose names end with a dot and `text` */
};

struct group_name {
    enum group_kind kind;
    const char *service, *text;
};

struct group {
    struct group_name name; /* Must be first, because group_order() compares groups too */
    struct catalog_tree *members;
};

enum address_kind { ADDRESS_IPV4, ADDRESS_IPV6, ADDRESS_HOST };
#define ADDRESS_HASH_BITS 62

/* A value from catalog_shared_new(). Its strings are stored behind it. */
struct dns_entry {
    const char *node, *node_address;
    const char *id, *address; /* The instance's own; its address may be empty */
    const char *place;        /* The address that clients get: one of the two above */
    /* An enum address_kind in the highest bits, and a hash of `place` below. */
    uint64_t place_key;
    uint16_t port, weight;
    bool node_has_meta; /* The metadata may be large, so it is looked up in the catalog */
};

static struct catalog_key by_place(const void *member)
{
    const struct dns_entry *entry = member;
    return (struct catalog_key){.number = entry->place_key,
                                .texts = {entry->place, entry->node, entry->id}};
}

static struct catalog_key by_node(const void *member)
{
    const struct catalog_item *node = member;
    return (struct catalog_key){.texts = {node->node}};
}

static catalog_key_of key_of(enum group_kind kind)
{
    return kind == GROUP_NODE_SUFFIX ? by_node : by_place;
}

static int group_order(const void *first, const void *second)
{
    const struct group_name *a = first, *b = second;
    if (a->kind != b->kind) {
        return a->kind < b->kind ? -1 : 1;
    }
    const int order = strcasecmp(a->service, b->service);
    return order != 0 ? order : strcasecmp(a->text, b->text);
}

static struct group *group_find(const struct dns_catalog *index, const struct group_name *wanted)
{
    struct group *const *found = tfind(wanted, &index->groups, group_order);
    return found != NULL ? *found : NULL;
}

static void group_free(void *group)
{
    catalog_tree_release(((struct group *)group)->members);
    free(group);
}

/* Adds an empty group with a copy of the names. Returns NULL if memory runs out. */
static struct group *group_new(struct dns_catalog *index, const struct group_name *wanted)
{
    const size_t service_size = strlen(wanted->service) + 1, text_size = strlen(wanted->text) + 1;
    struct group *group = malloc(sizeof(*group) + service_size + text_size);
    if (group == NULL) {
        return NULL;
    }
    char *names = (char *)(group + 1);
    *group = (struct group){.name = {wanted->kind, names, names + service_size}};
    memcpy(names, wanted->service, service_size);
    memcpy(names + service_size, wanted->text, text_size);
    if (tsearch(group, &index->groups, group_order) == NULL) {
        free(group);
        return NULL;
    }
    return group;
}

/* Adds a member to a group, or removes it. Returns false if memory runs out. */
typedef bool group_edit(struct dns_catalog *index, struct group_name wanted, const void *member);

static bool member_add(struct dns_catalog *index, struct group_name wanted, const void *member)
{
    struct group *group = group_find(index, &wanted);
    if (group == NULL) {
        group = group_new(index, &wanted);
    }
    return group != NULL && catalog_tree_put(&group->members, key_of(wanted.kind), member);
}

static bool member_remove(struct dns_catalog *index, struct group_name wanted, const void *member)
{
    struct group *group = group_find(index, &wanted);
    if (group == NULL) {
        return true;
    }
    if (!catalog_tree_remove(&group->members, key_of(wanted.kind), member)) {
        return false;
    }
    if (group->members == NULL) {
        tdelete(group, &index->groups, group_order);
        group_free(group);
    }
    return true;
}

/* Edits the group of each suffix of name.text that follows a dot. */
static bool suffixes_edit(struct dns_catalog *index, struct group_name name, const void *member,
                          group_edit *edit)
{
    for (const char *dot = strchr(name.text, '.'); dot != NULL; dot = strchr(dot + 1, '.')) {
        name.text = dot + 1;
        if (!edit(index, name, member)) {
            return false;
        }
    }
    return true;
}

/* ---- Following the catalog ---- */

static uint64_t place_key(const struct dns_place *place)
{
    const uint64_t kind = place->family == AF_INET    ? ADDRESS_IPV4
                          : place->family == AF_INET6 ? ADDRESS_IPV6
                                                      : ADDRESS_HOST;
    const uint64_t hash = XXH3_64bits(place->text, strlen(place->text));
    return kind << ADDRESS_HASH_BITS | hash >> (64 - ADDRESS_HASH_BITS);
}

/* Returns the entry of an instance whose address for clients is `place`, or NULL if memory runs
 * out. */
static const struct dns_entry *entry_new(const struct catalog_item *node,
                                         const struct catalog_item *service,
                                         const struct dns_place *place, uint64_t weight)
{
    struct dns_entry entry = {.node = node->node,
                              .node_address = node->address,
                              .id = service->id,
                              .address = service->address,
                              .place = place->text,
                              .place_key = place_key(place),
                              .port = (uint16_t)service->port,
                              .weight = (uint16_t)weight,
                              .node_has_meta = node->meta.n > 0};
    const char **texts[] = {&entry.node, &entry.node_address, &entry.id, &entry.address,
                            &entry.place};
    size_t bytes = sizeof(entry);
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        bytes += strlen(*texts[i]) + 1;
    }
    struct dns_entry *copy = catalog_shared_new(bytes);
    if (copy == NULL) {
        return NULL;
    }
    char *at = (char *)(copy + 1);
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        *texts[i] = memcpy(at, *texts[i], strlen(*texts[i]) + 1);
        at += strlen(at) + 1;
    }
    *copy = entry;
    return copy;
}

/* Edits all groups of an instance of `catalog`. `service` may be NULL. */
static bool instance_edit(struct dns_catalog *index, const struct catalog *catalog,
                          const struct catalog_item *service, group_edit *edit)
{
    if (service == NULL) {
        return true;
    }
    const struct catalog_item *node = catalog_find(catalog, CATALOG_NODES, service->node, NULL);
    const enum catalog_status status =
        catalog_worst(catalog, &(struct catalog_match){.node = node, .service = service});
    if (status == CATALOG_CRITICAL) {
        return true;
    }
    const struct dns_place place = dns_place_of(
        &(struct dns_instance){.node_address = node->address, .address = service->address});
    if (place.family == AF_UNSPEC && !dns_is_host_name(place.text)) {
        return true; /* No record can hold this address */
    }
    const struct dns_entry *entry =
        entry_new(node, service, &place,
                  status == CATALOG_PASSING ? service->weight_passing : service->weight_warning);
    bool is_done =
        entry != NULL && edit(index, (struct group_name){GROUP_SERVICE, service->name, ""}, entry);
    const char *tag = service->tags.first;
    for (size_t i = 0; i < service->tags.n && is_done; i++, tag = catalog_text_next(tag)) {
        if (strlen(tag) >= NS_MAXCDNAME) {
            /* No query can name this tag. */
            continue;
        }
        is_done = edit(index, (struct group_name){GROUP_TAG, service->name, tag}, entry) &&
                  suffixes_edit(index, (struct group_name){GROUP_TAG_SUFFIX, service->name, tag},
                                entry, edit);
    }
    catalog_shared_release(entry);
    return is_done;
}

struct update {
    struct dns_catalog *index;
    const struct catalog *before, *after;
};

/* Replaces the entry of an instance. Doing that twice does no harm. */
static bool instance_changed(void *context, const struct catalog_item *before,
                             const struct catalog_item *after)
{
    const struct update *update = context;
    return instance_edit(update->index, update->before, before, member_remove) &&
           instance_edit(update->index, update->after, after, member_add);
}

/* Replaces the entries of a node's instances: all if `id` is NULL. Skips those that have changed
 * themselves, because instance_changed() gets them anyway. */
static bool instances_renew(struct update *update, const char *node, const char *id)
{
    struct catalog_cursor cursor;
    catalog_seek(update->after, CATALOG_SERVICES, node, id, &cursor);
    for (const struct catalog_item *service; (service = catalog_next(&cursor)) != NULL;) {
        if (catalog_find_same(update->before, service) == service &&
            !instance_changed(update, service, service)) {
            return false;
        }
    }
    return true;
}

static bool node_edit(struct dns_catalog *index, const struct catalog_item *node, group_edit *edit)
{
    return node == NULL ||
           suffixes_edit(index, (struct group_name){GROUP_NODE_SUFFIX, "", node->node}, node, edit);
}

static bool node_changed(void *context, const struct catalog_item *before,
                         const struct catalog_item *after)
{
    struct update *update = context;
    return node_edit(update->index, before, member_remove) &&
           node_edit(update->index, after, member_add) &&
           (after == NULL || instances_renew(update, after->node, NULL));
}

static bool checked_renew(struct update *update, const struct catalog_item *check)
{
    return check == NULL ||
           instances_renew(update, check->node, *check->service != '\0' ? check->service : NULL);
}

static bool check_changed(void *context, const struct catalog_item *before,
                          const struct catalog_item *after)
{
    if (before == NULL || after == NULL || strcasecmp(before->service, after->service) != 0) {
        return checked_renew(context, before) && checked_renew(context, after);
    }
    return before->status == after->status || checked_renew(context, after);
}

bool dns_catalog_update(struct dns_catalog *index, struct catalog catalog)
{
    struct catalog before = index->catalog;
    struct update update = {index, &before, &catalog};
    const bool is_done =
        catalog_differences(&before, &catalog, CATALOG_NODES, node_changed, &update) &&
        catalog_differences(&before, &catalog, CATALOG_SERVICES, instance_changed, &update) &&
        catalog_differences(&before, &catalog, CATALOG_CHECKS, check_changed, &update);
    catalog_free(&before);
    index->catalog = catalog;
    if (!is_done) {
        dns_catalog_free(index);
    }
    return is_done;
}

void dns_catalog_free(struct dns_catalog *index)
{
    tdestroy(index->groups, group_free);
    index->groups = NULL;
    catalog_free(&index->catalog);
}

/* ---- Answering a question ---- */

static struct dns_instance instance_of_node(const struct catalog_item *node)
{
    return (struct dns_instance){.node = node->node,
                                 .node_address = node->address,
                                 .node_meta = node->meta.first,
                                 .n_node_meta = node->meta.n / 2,
                                 .address = ""};
}

static struct dns_instance instance_of_entry(const struct dns_catalog *index,
                                             const struct dns_entry *entry)
{
    struct dns_instance instance = {.node = entry->node, .node_address = entry->node_address};
    if (entry->node_has_meta) {
        instance =
            instance_of_node(catalog_find(&index->catalog, CATALOG_NODES, entry->node, NULL));
    }
    instance.address = entry->address;
    instance.port = entry->port;
    instance.weight = entry->weight;
    return instance;
}

/* Picks up to `most` entries, evenly spaced from a random position. So each has the same chance,
 * and the entries of one address do not fill the answer. Returns the size of the group. */
static size_t servers_pick(const struct dns_catalog *index, const struct catalog_tree *entries,
                           size_t most, struct dns_instance *ret_instances)
{
    const size_t n = catalog_tree_size(entries), n_picked = n < most ? n : most;
    const size_t start = (size_t)random() % n;
    for (size_t i = 0; i < n_picked; i++) {
        const size_t position = (start + i * n / n_picked) % n;
        ret_instances[i] = instance_of_entry(index, catalog_tree_at(entries, position));
    }
    return n;
}

/* Returns the number of entries whose kind of address is at most `kind`. */
static size_t kind_end(const struct catalog_tree *entries, uint64_t kind)
{
    const struct catalog_key last = {.number = ((kind + 1) << ADDRESS_HASH_BITS) - 1};
    return catalog_tree_count_upto(entries, by_place, last);
}

static bool is_same_address(const struct dns_entry *a, const struct dns_entry *b)
{
    return a->place_key == b->place_key && strcasecmp(a->place, b->place) == 0;
}

/* Returns the position after the last entry that has the same address as the one at `position`. */
static size_t address_end(const struct catalog_tree *entries, size_t position)
{
    const struct dns_entry *entry = catalog_tree_at(entries, position);
    if (position + 1 == catalog_tree_size(entries) ||
        !is_same_address(entry, catalog_tree_at(entries, position + 1))) {
        return position + 1;
    }
    const struct catalog_key address = {.number = entry->place_key, .texts = {entry->place}};
    return catalog_tree_count_upto(entries, by_place, address);
}

/* Picks one entry for each of up to `most` addresses among the positions [from, to), starting at a
 * random one. Returns their number, or one more if there are further addresses. */
static size_t distinct_pick(const struct dns_catalog *index, const struct catalog_tree *entries,
                            size_t from, size_t to, size_t most, struct dns_instance *ret_instances)
{
    size_t position = from + (size_t)random() % (to - from), n = 0;
    const struct dns_entry *first = catalog_tree_at(entries, position), *entry = first;
    do {
        if (n == most) {
            return n + 1;
        }
        ret_instances[n++] = instance_of_entry(index, entry);
        const size_t next = address_end(entries, position);
        position = next < to ? next : from;
        entry = catalog_tree_at(entries, position);
    } while (!is_same_address(entry, first));
    return n;
}

/* Picks the entries whose addresses suit the type of the query. If there is none, one entry is
 * enough: a host name for an alias, or any entry to show that the name exists. */
static size_t addresses_pick(const struct dns_catalog *index, const struct catalog_tree *entries,
                             const struct dns_question *question,
                             struct dns_instance *ret_instances)
{
    const size_t ipv6 = kind_end(entries, ADDRESS_IPV4), hosts = kind_end(entries, ADDRESS_IPV6);
    const bool takes_ipv4 = dns_place_suits(&(struct dns_place){.family = AF_INET}, question->type);
    const bool takes_ipv6 =
        dns_place_suits(&(struct dns_place){.family = AF_INET6}, question->type);
    const size_t from = takes_ipv4 ? 0 : ipv6, to = takes_ipv6 ? hosts : ipv6;
    if (from < to) {
        return distinct_pick(index, entries, from, to, question->instances_max, ret_instances);
    }
    const size_t n_hosts = catalog_tree_size(entries) - hosts;
    const size_t position = n_hosts > 0 ? hosts + (size_t)random() % n_hosts : 0;
    ret_instances[0] = instance_of_entry(index, catalog_tree_at(entries, position));
    return 1;
}

static int service_find(const struct dns_catalog *index, const struct dns_question *question,
                        struct dns_instance *ret_instances)
{
    const enum group_kind kind = question->is_suffix     ? GROUP_TAG_SUFFIX
                                 : question->tag != NULL ? GROUP_TAG
                                                         : GROUP_SERVICE;
    const struct group *group =
        group_find(index, &(struct group_name){kind, question->name,
                                               question->tag != NULL ? question->tag : ""});
    if (group == NULL || question->is_suffix) {
        return group != NULL;
    }
    if (question->type == ns_t_srv) {
        return (int)servers_pick(index, group->members, question->instances_max, ret_instances);
    }
    return (int)addresses_pick(index, group->members, question, ret_instances);
}

/* Whether the name of a visible node is a subdomain of `suffix`. */
static bool has_node_below(const struct dns_catalog *index, const struct catalog_filter *filter,
                           const char *suffix)
{
    const struct group *group =
        group_find(index, &(struct group_name){GROUP_NODE_SUFFIX, "", suffix});
    for (size_t i = 0; group != NULL && i < catalog_tree_size(group->members); i++) {
        const struct catalog_item *node = catalog_tree_at(group->members, i);
        if (catalog_node_shown(&index->catalog, filter, node->node) != NULL) {
            return true;
        }
    }
    return false;
}

int dns_catalog_find(const struct dns_catalog *index, const struct dns_question *question,
                     const struct catalog_filter *filter, struct dns_instance *ret_instances)
{
    if (question->subject == DNS_SUBJECT_SERVICE) {
        if (filter != NULL && !filter->shows(filter, question->name)) {
            return 0;
        }
        return service_find(index, question, ret_instances);
    }
    if (question->is_suffix) {
        return has_node_below(index, filter, question->name);
    }
    const struct catalog_item *node = catalog_node_shown(&index->catalog, filter, question->name);
    if (node != NULL) {
        ret_instances[0] = instance_of_node(node);
    }
    return node != NULL;
}
