/* Answers DNS queries from this node's own copy of the service catalog. Like a `stale` read, this
 * works even while the cluster has no leader.
 *
 * A query carries no identity, so it finds only what the user `anonymous` may read. Lookups run on
 * the DNS server's thread.
 */
#include "node/dns_service.h"

#include "base/error_text.h"
#include "front/dns/server.h"
#include "runtime/log.h"
#include "security/services.h"
#include "state/grants/registry.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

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

static bool index_renew(struct dns_service *service)
{
    struct catalog catalog;
    catalog_registry_read(replica_catalog(service->replica), &catalog);
    return dns_catalog_update(&service->index, catalog);
}

static void names_changed(void *context)
{
    struct dns_service *service = context;
    eventfd_t count;
    (void)eventfd_read(service->listener.fd, &count);
    atomic_store(&service->listener.groups, 0);
    /* If memory runs out, the next query tries again. */
    (void)index_renew(service);
}

/* Implements dns_names.find. Returns -1 if the node may not answer. */
static int names_find(void *context, const struct dns_question *question, bool is_local,
                      struct dns_instance *ret_instances)
{
    struct dns_service *service = context;
    if (!may_answer(service) || !index_renew(service)) {
        return -1;
    }
    const bool of_node = question->subject == DNS_SUBJECT_NODE;
    const struct catalog_query query = {
        .subject = of_node ? CATALOG_OF_NODE_SERVICES : CATALOG_OF_HEALTH, .name = question->name};
    const struct grants_identity nobody = {.kind = GRANTS_IDENTITY_NONE,
                                           .trusted = is_local || service->trusts_all};
    struct services_reader reader;
    const struct catalog_filter *filter =
        services_filter(grants_registry_renew(replica_grants(service->replica), &service->grants),
                        &nobody, &query, &reader);
    return dns_catalog_find(&service->index, question, filter, ret_instances);
}

int dns_service_open(struct dns_service *service, const char *listen, const char *datacenter,
                     struct replica *replica, bool trusts_all, char *error_text,
                     size_t error_text_size)
{
    if (*listen == '\0') {
        return 0;
    }
    /* The descriptor is readable from the start, so that the server builds the index at once. */
    const int fd = eventfd(1, EFD_CLOEXEC | EFD_NONBLOCK);
    if (fd < 0) {
        return error_text_print(error_text, error_text_size, "cannot listen on %s: %s", listen,
                                strerror(errno));
    }
    service->listener = (struct catalog_listener){.fd = fd};
    catalog_listener_add(replica_catalog(replica), &service->listener);
    service->replica = replica;
    service->trusts_all = trusts_all;
    service->caught_up = false;
    service->names = (struct dns_names){.datacenter = datacenter,
                                        .find = names_find,
                                        .changed = names_changed,
                                        .changed_fd = fd,
                                        .context = service};
    if (dns_server_start(*service->listen != '\0' ? service->listen : listen, &service->names,
                         &service->server, error_text, error_text_size) != 0) {
        dns_service_close(service);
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
    dns_catalog_free(&service->index);
    if (service->replica != NULL) {
        catalog_listener_remove(replica_catalog(service->replica), &service->listener);
        close(service->listener.fd);
        service->replica = NULL;
    }
}
