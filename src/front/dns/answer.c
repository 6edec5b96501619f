/* Builds the response to one DNS query:
 *
 * - Parse the query. A malformed or unsupported query gets an error code and no records.
 * - Look up the service or node that the name asks for, and add its records. If the look-up fails,
 *   the code is SERVFAIL.
 * - If the result is an alias (CNAME) of another name in the zone "consul", look that name up next,
 *   at most ALIASES_MAX times. Stub resolvers do not follow aliases themselves.
 * - Add the addresses of SRV and NS targets that name a node, as far as there is room.
 *
 * Answer records that do not fit are left out. Only a response over UDP is then marked as
 * truncated, because resolvers discard a truncated response over TCP.
 */
#include "front/dns/answer.h"

#include "base/number.h"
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
    struct dns_question question; /* The next look-up, if its subject is a service or a node */
    /* The largest number of service instances whose records can fit into the response. */
    size_t instances_max;
    const char *datacenter;
    bool is_local, by_udp;
    bool is_of_zone;        /* The query asks for the name servers of the zone */
    char text[NS_MAXDNAME]; /* Buffer that the strings of `question` point into */
    struct dns_query query;
    struct dns_response response;
    struct dns_hosts hosts;
    int rcode;
    unsigned aliases; /* Number of aliases followed so far */
    /* Offset of the name "consul" in the response. Valid only if the queried name ends with
     * "consul". */
    size_t zone;
    uint32_t serial;
};

/* Rolls the response back to `before` if the records added since then could not be written. Marks
 * the response as truncated if they did not fit. */
static void roll_back_on_fault(struct dns_response *response, const struct dns_response *before)
{
    if (response->fault != DNS_FAULT_NONE) {
        const bool is_full = response->fault == DNS_FAULT_FULL;
        *response = *before;
        response->truncated = response->truncated || is_full;
    }
}

/* Gives a negative answer: sets `rcode` and adds the zone's SOA record. NXDOMAIN means that the
 * name does not exist, and NOERROR that it has no record of the queried type. Does nothing if the
 * response already has an answer record or is truncated. */
static void refuse(struct dns_answer *answer, int rcode)
{
    if (answer->response.counts[ns_s_an] == 0 && !answer->response.truncated) {
        answer->rcode = rcode;
        dns_add_zone(&answer->response, ns_s_ns, answer->zone, answer->serial);
    }
}

/* ---- Parsing the query, and answering names that need no look-up ---- */

/* Answers a query for HEX.addr.consul. `digits` is the HEX part: an IPv4 or IPv6 address in
 * hexadecimal. */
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
        const struct dns_response before = answer->response;
        dns_add_address(&answer->response, ns_s_an, answer->response.owner, &place);
        roll_back_on_fault(&answer->response, &before);
    } else {
        refuse(answer, ns_r_noerror);
    }
}

/* Parses `name` into answer->question. If the question needs no look-up, answers it at once. */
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

/* Parses the query, begins the response, and sets the first question. Returns false if the query
 * must get no response. */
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
    answer->instances_max = number_min(size / ADDRESS_RECORD_BYTES_MIN, DNS_INSTANCES_MAX);
    answer->question = (struct dns_question){.subject = DNS_SUBJECT_NOTHING};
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
        /* Find the name "consul" by counting back from the end of the response so far. The response
         * ends with the queried name, followed by a type and a class of two bytes each. */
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

/* ---- Looking up services and nodes, and adding their records ---- */

/* Adds a CNAME record that points to `host`. Then makes `host` the next question, unless the query
 * asks for the CNAME itself or ALIASES_MAX is reached. */
static void alias_answer(struct dns_answer *answer, const char *host)
{
    struct dns_response *response = &answer->response;
    const struct dns_response before = *response;
    dns_add_alias(response, response->owner, host);
    roll_back_on_fault(response, &before);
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
    roll_back_on_fault(response, &before);
}

static int addresses_compare(const void *left, const void *right)
{
    const struct dns_instance *const *a = left, *const *b = right;
    return strcmp(dns_address_of(*a), dns_address_of(*b));
}

static int servers_compare(const void *left, const void *right)
{
    const struct dns_instance *const *a = left, *const *b = right;
    if ((*a)->port != (*b)->port) {
        return (*a)->port - (*b)->port;
    }
    const int order = addresses_compare(left, right);
    return order != 0 ? order : strcmp((*a)->node, (*b)->node);
}

/* Lists the instances that `compare` tells apart, in random order. Returns their number. */
static size_t distinct_shuffle(const struct dns_instance *instances, size_t n,
                               int (*compare)(const void *, const void *),
                               const struct dns_instance **ret_list)
{
    const struct dns_instance *last = NULL;
    size_t n_distinct = 0;
    for (size_t i = 0; i < n; i++) {
        ret_list[i] = &instances[i];
    }
    qsort(ret_list, n, sizeof(*ret_list), compare);
    for (size_t i = 0; i < n; i++) {
        if (last == NULL || compare(&last, &ret_list[i]) != 0) {
            const size_t place = (size_t)random() % (n_distinct + 1);
            last = ret_list[i];
            ret_list[n_distinct++] = ret_list[place];
            ret_list[place] = last;
        }
    }
    return n_distinct;
}

/* Adds an SRV record for each instance. If the query is about the zone, adds NS records
 * instead, and the SOA record unless only NS was asked for. */
static void servers_answer(struct dns_answer *answer, const struct dns_instance **instances,
                           size_t n)
{
    const uint16_t type = answer->query.type;
    /* Over UDP, an SRV or NS record is added only if its target's address fits too, because a
     * resolver can retry a truncated response over TCP. Over TCP, the SRV and NS records take
     * priority over the addresses. */
    struct dns_servers servers = {.section = ns_s_an,
                                  .owner = answer->response.owner,
                                  .type = ns_t_srv,
                                  .datacenter = answer->datacenter,
                                  .need_addresses = answer->by_udp};
    if (answer->is_of_zone) {
        servers.section = type == ns_t_soa ? ns_s_ns : ns_s_an;
        servers.owner = answer->zone;
        servers.type = ns_t_ns;
        n = number_min(n, NAME_SERVERS_MAX);
    }
    if (answer->is_of_zone && type != ns_t_ns) {
        const struct dns_response before = answer->response;
        dns_add_zone(&answer->response, ns_s_an, answer->zone, answer->serial);
        roll_back_on_fault(&answer->response, &before);
    }
    dns_add_servers(&answer->response, &servers, instances, n, &answer->hosts);
}

/* Adds an A or AAAA record for the address of each instance. A CNAME must not stand
 * beside other records, so an instance with a host name is used only if no instance has an address
 * of the queried type. */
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
        } else if (dns_place_suits(&place, answer->query.type)) {
            const struct dns_response before = *response;
            dns_add_address(response, ns_s_an, response->owner, &place);
            roll_back_on_fault(response, &before);
            n_added++;
        }
    }
    if (n_added == 0 && host != NULL) {
        alias_answer(answer, host);
    }
}

/* Whether there may be subdomains of a name that has no record itself. The answer must then not be
 * NXDOMAIN, which would deny all subdomains too (RFC 8020). Returns true for a name such as
 * _tcp.service.consul without a look-up, because any service name may precede it. */
static bool is_inner(const struct dns_answer *answer, const struct dns_names *names,
                     struct dns_question question, struct dns_instance *instances)
{
    if (question.subject == DNS_SUBJECT_SERVICE && question.tag == NULL) {
        return *question.name == '_';
    }
    question.is_suffix = true;
    return names->find(names->context, &question, answer->is_local, instances) != 0;
}

/* Looks up the current question, and adds the records found or a negative answer. An alias among
 * the results may set a new question. */
static void lookup_answer(struct dns_answer *answer, const struct dns_names *names)
{
    struct dns_instance instances[DNS_INSTANCES_MAX];
    struct dns_question question = answer->question;
    question.type = answer->is_of_zone ? ns_t_srv : answer->query.type;
    question.instances_max = answer->instances_max;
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
        const size_t n = number_min((size_t)n_found, question.instances_max);
        if (question.type == ns_t_srv) {
            servers_answer(answer, shuffled,
                           distinct_shuffle(instances, n, servers_compare, shuffled));
        } else {
            addresses_answer(answer, shuffled,
                             distinct_shuffle(instances, n, addresses_compare, shuffled));
        }
        if ((size_t)n_found > n && !answer->is_of_zone && answer->response.counts[ns_s_an] > 0) {
            answer->response.truncated = true;
        }
    }
    if (!needs_lookup(answer)) {
        refuse(answer, ns_r_noerror);
    }
}

/* Adds the address of an SRV or NS target as an additional record, if the target names a node.
 * `host` is the offset of the target's name in the response. A record that does not fit is left
 * out, because the resolver can ask for it separately. */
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
    answer.response.truncated &= by_udp;
    return dns_response_end(&answer.response, &answer.query, answer.rcode);
}
