/* See answer.h. If a name is an alias of another one in the zone, that one is looked up next: stub
 * resolvers follow no alias themselves. */
#include "front/dns/answer.h"

#include "front/dns/records.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ALIASES_MAX              3
#define NAME_SERVERS_MAX         3
#define ADDRESS_RECORD_BYTES_MIN 16

struct dns_answer {
    struct dns_question question; /* To look up: a service or a node */
    size_t instances_max;         /* More never fit into the response */
    const char *datacenter;
    bool is_local, by_udp;
    bool is_of_zone;        /* The question is for the servers of the zone */
    char text[NS_MAXDNAME]; /* Of the question */
    struct dns_query query;
    struct dns_response response;
    struct dns_hosts hosts;
    int rcode;
    unsigned aliases; /* Followed so far */
    size_t zone;      /* Offset of the name "consul" in the response, if the question is below it */
    uint32_t serial;
};

/* Takes the latest records back if they failed. */
static void response_settle(struct dns_response *response, const struct dns_response *before)
{
    if (response->fault != DNS_FAULT_NONE) {
        const bool is_full = response->fault == DNS_FAULT_FULL;
        *response = *before;
        response->truncated = response->truncated || is_full;
    }
}

/* There is no such name, or it has no record of this type. */
static void refuse(struct dns_answer *answer, int rcode)
{
    if (answer->response.counts[ns_s_an] == 0 && !answer->response.truncated) {
        answer->rcode = rcode;
        dns_add_zone(&answer->response, ns_s_ns, answer->zone, answer->serial);
    }
}

/* ----------------------------------------------------------------------------------- questions */

/* `digits` are the bytes of an IP address. */
static void address_answer(struct dns_answer *answer, const char *digits)
{
    struct dns_place place = {.family = strlen(digits) == 2 * NS_INADDRSZ ? AF_INET : AF_INET6};
    const size_t n = place.family == AF_INET ? NS_INADDRSZ : NS_IN6ADDRSZ;
    if (strlen(digits) != 2 * n || strspn(digits, "0123456789abcdef") != 2 * n) {
        refuse(answer, ns_r_nxdomain);
        return;
    }
    for (size_t i = 0; i < n; i++) {
        sscanf(digits + 2 * i, "%2hhx", &place.address[i]);
    }
    if (dns_place_suits(&place, answer->query.type)) {
        dns_add_address(&answer->response, ns_s_an, answer->response.owner, &place);
    } else {
        refuse(answer, ns_r_noerror);
    }
}

/* Answers what needs no look-up. */
static void question_set(struct dns_answer *answer, const char *name)
{
    const size_t n = strlen(name);
    snprintf(answer->text, sizeof(answer->text), "%.*s", (int)n - (n > 0 && name[n - 1] == '.'),
             name);
    answer->question = dns_question_parse(answer->text, answer->query.type, answer->datacenter);
    switch (answer->question.subject) {
    case DNS_SUBJECT_FOREIGN:
        answer->rcode = answer->aliases == 0 ? ns_r_refused : ns_r_noerror;
        break;
    case DNS_SUBJECT_ZONE:
        answer->is_of_zone = true;
        answer->question = (struct dns_question){.subject = DNS_SUBJECT_SERVICE, .name = "consul"};
        break;
    case DNS_SUBJECT_INNER:
        refuse(answer, ns_r_noerror);
        break;
    case DNS_SUBJECT_NOTHING:
        refuse(answer, ns_r_nxdomain);
        break;
    case DNS_SUBJECT_ADDRESS:
        address_answer(answer, answer->question.name);
        break;
    case DNS_SUBJECT_SERVICE:
    case DNS_SUBJECT_NODE:
        break;
    }
}

/* False: no response is due. */
static bool answer_begin(struct dns_answer *answer, const uint8_t *query, size_t n, bool by_udp,
                         uint8_t *response)
{
    int rcode = ns_r_noerror;
    if (!dns_query_read(query, n, &answer->query, &rcode)) {
        return false;
    }
    const uint16_t taken = answer->query.udp_bytes_max;
    const size_t size = !by_udp                     ? DNS_MESSAGE_BYTES_MAX
                        : taken < DNS_UDP_BYTES_MAX ? taken
                                                    : DNS_UDP_BYTES_MAX;
    dns_response_begin(&answer->response, response, size, &answer->query);
    answer->by_udp = by_udp;
    answer->instances_max = size / ADDRESS_RECORD_BYTES_MIN;
    answer->question = (struct dns_question){.subject = DNS_SUBJECT_NOTHING};
    answer->aliases = 0;
    answer->serial = (uint32_t)time(NULL);
    answer->rcode = rcode;
    if (rcode != ns_r_noerror) {
        return true;
    }
    const uint16_t type = answer->query.type, class = answer->query.class;
    if (type == ns_t_axfr || type == ns_t_ixfr) {
        answer->rcode = ns_r_notimpl;
    } else if (class != ns_c_in && class != ns_c_any) {
        answer->rcode = ns_r_refused;
    } else {
        /* Behind the name "consul" in the question come its type and its class. */
        answer->zone = answer->response.length - 2 * NS_INT16SZ - (sizeof("consul") + 1);
        question_set(answer, answer->query.name);
    }
    return true;
}

static bool needs_lookup(const struct dns_answer *answer)
{
    return answer->question.subject == DNS_SUBJECT_SERVICE ||
           answer->question.subject == DNS_SUBJECT_NODE;
}

/* ------------------------------------------------------------------------------------- results */

static void alias_answer(struct dns_answer *answer, const char *host)
{
    struct dns_response *response = &answer->response;
    const struct dns_response before = *response;
    dns_add_alias(response, response->owner, host);
    response_settle(response, &before);
    if (response->counts[ns_s_an] == before.counts[ns_s_an]) {
        return;
    }
    response->owner = response->record;
    if (answer->query.type != ns_t_cname && answer->aliases < ALIASES_MAX) {
        answer->aliases++;
        question_set(answer, host);
    }
}

static void node_answer(struct dns_answer *answer, struct dns_instance node)
{
    struct dns_response *response = &answer->response;
    const uint16_t type = answer->query.type;
    node.address = "";
    const struct dns_place place = dns_place_of(&node);
    const struct dns_response before = *response;
    if (place.family == AF_UNSPEC && type != ns_t_srv && type != ns_t_txt) {
        alias_answer(answer, place.text);
        return;
    }
    if (dns_place_suits(&place, type)) {
        dns_add_address(response, ns_s_an, response->owner, &place);
    }
    if (type == ns_t_any || type == ns_t_txt) {
        dns_add_metadata(response, ns_s_an, response->owner, &node);
    }
    response_settle(response, &before);
}

/* By address; servers also by port and node. */
static bool is_repeated(const struct dns_instance *const *instances, size_t n,
                        const struct dns_instance *instance, bool is_server)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(dns_address_of(instances[i]), dns_address_of(instance)) == 0 &&
            (!is_server || (instances[i]->port == instance->port &&
                            strcmp(instances[i]->node, instance->node) == 0))) {
            return true;
        }
    }
    return false;
}

static void instances_shuffle(const struct dns_instance *instances, size_t n,
                              const struct dns_instance **ret_shuffled)
{
    for (size_t i = 0; i < n; i++) {
        const size_t place = (size_t)random() % (i + 1);
        ret_shuffled[i] = place < i ? ret_shuffled[place] : NULL;
        ret_shuffled[place] = &instances[i];
    }
}

static void servers_answer(struct dns_answer *answer, const struct dns_instance **instances,
                           size_t n)
{
    const uint16_t type = answer->query.type;
    size_t n_servers = 0;
    for (size_t i = 0; i < n && n_servers < answer->instances_max; i++) {
        if (!is_repeated(instances, n_servers, instances[i], true)) {
            instances[n_servers++] = instances[i];
        }
    }
    /* By UDP a resolver can still get everything, by TCP. There the servers count before their addresses. */
    struct dns_servers servers = {.section = ns_s_an,
                                  .owner = answer->response.owner,
                                  .type = ns_t_srv,
                                  .datacenter = answer->datacenter,
                                  .need_addresses = answer->by_udp};
    if (answer->is_of_zone) {
        servers.section = type == ns_t_soa ? ns_s_ns : ns_s_an;
        servers.owner = answer->zone;
        servers.type = ns_t_ns;
        n_servers = n_servers < NAME_SERVERS_MAX ? n_servers : NAME_SERVERS_MAX;
    }
    if (answer->is_of_zone && type != ns_t_ns) {
        const struct dns_response before = answer->response;
        dns_add_zone(&answer->response, ns_s_an, answer->zone, answer->serial);
        response_settle(&answer->response, &before);
    }
    dns_add_servers(&answer->response, &servers, instances, n_servers, &answer->hosts);
}

/* An alias must be alone: it counts only if no instance has an address of the right kind. */
static void addresses_answer(struct dns_answer *answer, const struct dns_instance **instances,
                             size_t n)
{
    struct dns_response *response = &answer->response;
    const char *host = NULL;
    size_t n_added = 0;
    for (size_t i = 0; i < n && !response->truncated; i++) {
        const struct dns_place place = dns_place_of(instances[i]);
        if (place.family == AF_UNSPEC) {
            host = host == NULL ? place.text : host;
        } else if (dns_place_suits(&place, answer->query.type) &&
                   !is_repeated(instances, n_added, instances[i], false)) {
            const struct dns_response before = *response;
            dns_add_address(response, ns_s_an, response->owner, &place);
            response_settle(response, &before);
            instances[n_added++] = instances[i];
        }
    }
    if (n_added == 0 && host != NULL) {
        alias_answer(answer, host);
    }
}

/* Whether there may be names below one that has no record. NXDOMAIN would deny them all (RFC 8020). A label
 * such as _tcp may stand behind any service. */
static bool is_inner(const struct dns_answer *answer, const struct dns_names *names,
                     struct dns_question question, struct dns_instance *instances)
{
    if (question.subject == DNS_SUBJECT_SERVICE && question.tag == NULL) {
        return *question.name == '_';
    }
    question.is_suffix = true;
    return names->find(names->context, &question, answer->is_local, instances) != 0;
}

static void lookup_answer(struct dns_answer *answer, const struct dns_names *names)
{
    struct dns_instance instances[DNS_INSTANCES_MAX];
    const struct dns_question question = answer->question;
    const int n_found = names->find(names->context, &question, answer->is_local, instances);
    const struct dns_instance *shuffled[DNS_INSTANCES_MAX];
    answer->question = (struct dns_question){.subject = DNS_SUBJECT_NOTHING};
    if (n_found < 0) {
        answer->rcode = answer->aliases == 0 ? ns_r_servfail : ns_r_noerror;
        return;
    }
    if (n_found == 0 && !answer->is_of_zone) {
        refuse(answer, is_inner(answer, names, question, instances) ? ns_r_noerror : ns_r_nxdomain);
        return;
    }
    if (question.subject == DNS_SUBJECT_NODE) {
        node_answer(answer, instances[0]);
    } else {
        const size_t n = n_found < DNS_INSTANCES_MAX ? (size_t)n_found : DNS_INSTANCES_MAX;
        instances_shuffle(instances, n, shuffled);
        (answer->query.type == ns_t_srv || answer->is_of_zone ? servers_answer : addresses_answer)(
            answer, shuffled, n);
        if (n_found > DNS_INSTANCES_MAX && answer->response.counts[ns_s_an] > 0) {
            answer->response.truncated = true;
        }
    }
    if (!needs_lookup(answer)) {
        refuse(answer, ns_r_noerror);
    }
}

/* Adds the address of a target that names a node, if there is room: a resolver can also ask for it. */
static void host_describe(struct dns_answer *answer, const struct dns_names *names, size_t host)
{
    struct dns_response *response = &answer->response;
    struct dns_instance found[DNS_INSTANCES_MAX];
    if (ns_name_ntop(response->bytes + host, answer->text, sizeof(answer->text)) < 0) {
        return;
    }
    const struct dns_question question =
        dns_question_parse(answer->text, ns_t_a, answer->datacenter);
    if (question.subject != DNS_SUBJECT_NODE ||
        names->find(names->context, &question, answer->is_local, found) <= 0) {
        return;
    }
    found[0].address = "";
    const struct dns_place place = dns_place_of(&found[0]);
    const struct dns_response before = *response;
    if (place.family != AF_UNSPEC) {
        dns_add_address(response, ns_s_ar, host, &place);
    }
    if (response->fault != DNS_FAULT_NONE) {
        *response = before;
    }
}

size_t dns_answer(const struct dns_names *names, const uint8_t *query, size_t n, bool by_udp,
                  bool is_local, uint8_t *ret_response)
{
    struct dns_answer answer = {.datacenter = names->datacenter, .is_local = is_local};
    if (!answer_begin(&answer, query, n, by_udp, ret_response)) {
        return 0;
    }
    while (needs_lookup(&answer)) {
        lookup_answer(&answer, names);
    }
    for (size_t i = 0; i < answer.hosts.n; i++) {
        host_describe(&answer, names, answer.hosts.names[i]);
    }
    return dns_response_end(&answer.response, &answer.query, answer.rcode);
}
