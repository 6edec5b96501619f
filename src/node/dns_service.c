/* Answers DNS queries from this node's own copy of the service catalog. Like a `stale` read, this
 * works even while the cluster has no leader.
 *
 * A query carries no identity, so it finds only what the user `anonymous` may read. Lookups run on
 * the DNS server's thread.
 */
#include "node/dns_service.h"

#include "front/dns/server.h"
#include "runtime/log.h"
#include "security/services.h"
#include "state/grants/registry.h"
#include "state/naming/registry.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct dns_instance instance_of(const struct naming_item *node)
{
    return (struct dns_instance){.node = node->node,
                                 .node_address = node->address,
                                 .node_meta = node->meta.first,
                                 .n_node_meta = node->meta.n / 2,
                                 .address = ""};
}

/* A random sample of at most DNS_INSTANCES_MAX service instances. Each instance seen has the same
 * chance to be in the sample (reservoir sampling). */
struct sample {
    struct dns_instance *instances;
    int n_seen;
};

static bool sample_add(void *context, const struct naming_match *match)
{
    struct sample *sample = context;
    const struct naming_item *service = match->service;
    long place = sample->n_seen;
    if (sample->n_seen >= DNS_INSTANCES_MAX) {
        place = random() % (sample->n_seen + 1);
    }
    sample->n_seen++;
    if (place < DNS_INSTANCES_MAX) {
        struct dns_instance *instance = &sample->instances[place];
        *instance = instance_of(match->node);
        instance->address = service->address;
        instance->port = (uint16_t)service->port;
        instance->weight = (uint16_t)(match->status == NAMING_PASSING ? service->weight_passing
                                                                      : service->weight_warning);
    }
    return true;
}

struct suffix_search {
    const char *suffix;
    bool is_found;
};

static bool tags_search(void *context, const struct naming_match *match)
{
    struct suffix_search *search = context;
    const char *tag = match->service->tags.first;
    for (size_t i = 0; i < match->service->tags.n && !search->is_found;
         i++, tag = naming_text_next(tag)) {
        search->is_found = dns_name_is_below(tag, search->suffix);
    }
    return !search->is_found;
}

/* Whether the name of a visible catalog node is a subdomain of `suffix`. Scans all nodes, because
 * there is no index by suffix. */
static bool has_node_below(const struct naming_catalog *catalog, const struct naming_filter *filter,
                           const char *suffix)
{
    struct naming_cursor cursor;
    naming_seek(catalog, NAMING_NODES, NULL, NULL, &cursor);
    for (const struct naming_item *node; (node = naming_next(&cursor)) != NULL;) {
        if (dns_name_is_below(node->node, suffix) &&
            naming_node_shown(catalog, filter, node->node) != NULL) {
            return true;
        }
    }
    return false;
}

/* Whether the node may answer. It must have caught up with the cluster since it started, or it would
 * report as nonexistent the names that were registered while it was down. And it must not be shut. */
static bool may_answer(struct dns_service *service)
{
    if (!service->caught_up ||
        service->status_version != replica_status_version(service->replica)) {
        struct replica_status status;
        replica_status(service->replica, &status);
        service->caught_up |= status.caught_up;
        service->is_shut = replica_shut_cause(&status) != NULL;
        service->status_version = status.version;
    }
    return service->caught_up && !service->is_shut;
}

/* Looks up a DNS question in the catalog. Returns the number of matches, of which at most
 * DNS_INSTANCES_MAX are stored in ret_instances. For a suffix question, only returns whether any
 * name matches. Returns -1 if the node may not answer. */
static int names_find(void *context, const struct dns_question *question, bool is_local,
                      struct dns_instance *ret_instances)
{
    struct dns_service *service = context;
    if (!may_answer(service)) {
        return -1;
    }
    naming_catalog_free(&service->catalog);
    naming_registry_read(replica_naming(service->replica), &service->catalog);
    const bool of_node = question->subject == DNS_SUBJECT_NODE;
    struct naming_query query = {.subject = of_node ? NAMING_OF_NODE_SERVICES : NAMING_OF_HEALTH,
                                 .name = question->name,
                                 .tags = {.first = question->tag, .n = question->tag != NULL},
                                 .unwanted = 1u << NAMING_CRITICAL};
    const struct grants_identity nobody = {.kind = GRANTS_IDENTITY_NONE,
                                           .trusted = is_local || service->trusts_all};
    struct services_reader reader;
    query.filter =
        services_filter(grants_registry_renew(replica_grants(service->replica), &service->grants),
                        &nobody, &query, &reader);
    if (question->is_suffix && of_node) {
        return has_node_below(&service->catalog, query.filter, question->name);
    }
    if (question->is_suffix) {
        struct suffix_search search = {.suffix = question->tag};
        query.tags.n = 0;
        naming_select(&service->catalog, &query, tags_search, &search);
        return search.is_found;
    }
    if (of_node) {
        const struct naming_item *node =
            naming_node_shown(&service->catalog, query.filter, question->name);
        if (node != NULL) {
            ret_instances[0] = instance_of(node);
        }
        return node != NULL;
    }
    struct sample sample = {.instances = ret_instances};
    naming_select(&service->catalog, &query, sample_add, &sample);
    return sample.n_seen;
}

int dns_service_open(struct dns_service *service, const char *listen, const char *datacenter,
                     struct replica *replica, bool trusts_all, char *error_text,
                     size_t error_text_size)
{
    if (*listen == '\0') {
        return 0;
    }
    service->replica = replica;
    service->trusts_all = trusts_all;
    service->caught_up = false;
    service->names =
        (struct dns_names){.datacenter = datacenter, .find = names_find, .context = service};
    if (dns_server_start(*service->listen != '\0' ? service->listen : listen, &service->names,
                         &service->server, error_text, error_text_size) != 0) {
        return -1;
    }
    snprintf(service->listen, sizeof(service->listen), "%.*s:%u",
             (int)(strrchr(listen, ':') - listen), listen, dns_server_port(service->server));
    log_info("DNS queries are served", LOG_TEXT("dns", service->listen));
    return 0;
}

void dns_service_close(struct dns_service *service)
{
    dns_server_stop(service->server);
    service->server = NULL;
    grants_release(service->grants);
    service->grants = NULL;
    naming_catalog_free(&service->catalog);
}
