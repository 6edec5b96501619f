/* Parses DNS queries and encodes DNS responses. message.h explains the design. */
#include "front/dns/message.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* Bits in the flags field of a DNS header */
#define FLAG_RESPONSE          0x8000
#define FLAG_AUTHORITATIVE     0x0400
#define FLAG_TRUNCATED         0x0200
#define FLAG_RECURSION_DESIRED 0x0100
#define FLAG_CHECKING_DISABLED 0x0010
#define OPCODE_SHIFT           11
#define OPCODE_MASK            0xf

#define EDNS_BYTES       11 /* Size of an OPT record without options */
#define POINTER          0xc000
#define OFFSET_MAX       0x3fff
#define EDNS_BAD_VERSION 16
#define EDNS_DNSSEC_OK   0x8000

/* ---- Parsing queries ---- */

/* Reads the EDNS record (type OPT) into `query`, if there is one, and returns the response code. A
 * valid message has at most one OPT record, in the additional section, with the root as its name.
 */
static int edns_read(ns_msg *message, struct dns_query *query)
{
    int rcode = ns_r_noerror;
    for (ns_sect section = ns_s_an; section < ns_s_max; section++) {
        for (int i = 0; i < ns_msg_count(*message, section); i++) {
            ns_rr record;
            if (ns_parserr(message, section, i, &record) != 0) {
                return ns_r_formerr;
            }
            if (ns_rr_type(record) != ns_t_opt) {
                continue;
            }
            const bool is_second = query->has_edns;
            query->has_edns = true;
            if (is_second || section != ns_s_ar || strcmp(ns_rr_name(record), ".") != 0) {
                return ns_r_formerr;
            }
            query->dnssec_ok = (ns_rr_ttl(record) & EDNS_DNSSEC_OK) != 0;
            if (ns_rr_class(record) > DNS_RESPONSE_BYTES_MIN) {
                query->udp_bytes_max = (uint16_t)ns_rr_class(record);
            }
            rcode = (ns_rr_ttl(record) >> 16 & 0xff) == 0 ? ns_r_noerror : EDNS_BAD_VERSION;
        }
    }
    return rcode;
}

bool dns_query_read(const uint8_t *bytes, size_t n, struct dns_query *ret_query, int *ret_rcode)
{
    if (n < NS_HFIXEDSZ || n > DNS_MESSAGE_BYTES_MAX) {
        return false;
    }
    const unsigned flags = ns_get16(bytes + 2);
    if ((flags & FLAG_RESPONSE) != 0) {
        return false;
    }
    *ret_query = (struct dns_query){.id = (uint16_t)ns_get16(bytes),
                                    .opcode = flags >> OPCODE_SHIFT & OPCODE_MASK,
                                    .recursion_desired = (flags & FLAG_RECURSION_DESIRED) != 0,
                                    .checking_disabled = (flags & FLAG_CHECKING_DISABLED) != 0,
                                    .udp_bytes_max = DNS_RESPONSE_BYTES_MIN};
    if (ret_query->opcode != ns_o_query) {
        *ret_rcode = ns_r_notimpl;
        return true;
    }
    ns_msg message;
    ns_rr question;
    uint8_t packed[NS_MAXCDNAME];
    if (ns_initparse(bytes, (int)n, &message) != 0 || ns_msg_count(message, ns_s_qd) != 1 ||
        ns_parserr(&message, ns_s_qd, 0, &question) != 0 ||
        ns_name_pton(ns_rr_name(question), packed, sizeof(packed)) < 0) {
        *ret_rcode = ns_r_formerr;
        return true;
    }
    ret_query->has_question = true;
    ret_query->type = (uint16_t)ns_rr_type(question);
    ret_query->class = (uint16_t)ns_rr_class(question);
    snprintf(ret_query->name, sizeof(ret_query->name), "%s", ns_rr_name(question));
    *ret_rcode = edns_read(&message, ret_query);
    return true;
}

/* ---- Encoding responses ---- */

void dns_put(struct dns_response *response, const void *bytes, size_t n)
{
    if (response->fault == DNS_FAULT_NONE && n > response->size - response->length) {
        response->fault = DNS_FAULT_FULL;
    }
    if (response->fault == DNS_FAULT_NONE) {
        memcpy(response->bytes + response->length, bytes, n);
        response->length += n;
    }
}

void dns_put_u16(struct dns_response *response, uint16_t number)
{
    uint8_t bytes[NS_INT16SZ];
    ns_put16(number, bytes);
    dns_put(response, bytes, sizeof(bytes));
}

void dns_put_u32(struct dns_response *response, uint32_t number)
{
    dns_put_u16(response, (uint16_t)(number >> 16));
    dns_put_u16(response, (uint16_t)number);
}

/* Returns the size of an uncompressed name in wire format: labels with their lengths, and a final
 * zero. */
static size_t packed_bytes(const uint8_t *name)
{
    size_t n = 1;
    while (name[n - 1] != 0) {
        n += name[n - 1] + 1u;
    }
    return n;
}

void dns_put_name(struct dns_response *response, const char *name)
{
    uint8_t bytes[NS_MAXCDNAME];
    if (ns_name_pton(name, bytes, sizeof(bytes)) < 0) {
        response->fault = response->fault == DNS_FAULT_NONE ? DNS_FAULT_NAME : response->fault;
        return;
    }
    dns_put(response, bytes, packed_bytes(bytes));
}

void dns_record_begin(struct dns_response *response, size_t owner, uint16_t type)
{
    if (owner <= OFFSET_MAX) {
        dns_put_u16(response, (uint16_t)(POINTER | owner));
    } else if (response->fault == DNS_FAULT_NONE) {
        /* The offset is too large for a compression pointer, so repeat the name. */
        dns_put(response, response->bytes + owner, packed_bytes(response->bytes + owner));
    }
    dns_put_u16(response, type);
    dns_put_u16(response, ns_c_in);
    dns_put_u32(response, 0);
    dns_put_u16(response, 0);
    response->record = response->length;
}

void dns_record_end(struct dns_response *response, ns_sect section)
{
    if (response->fault == DNS_FAULT_NONE) {
        const size_t n = response->length - response->record;
        assert(n <= UINT16_MAX);
        ns_put16((unsigned)n, response->bytes + response->record - NS_INT16SZ);
        response->counts[section]++;
    }
}

void dns_response_begin(struct dns_response *response, uint8_t *bytes, size_t size,
                        const struct dns_query *query)
{
    assert(size >= DNS_RESPONSE_BYTES_MIN && size <= DNS_MESSAGE_BYTES_MAX);
    *response = (struct dns_response){.bytes = bytes,
                                      .size = size - (query->has_edns ? EDNS_BYTES : 0),
                                      .length = NS_HFIXEDSZ,
                                      .owner = NS_HFIXEDSZ};
    if (query->has_question) {
        dns_put_name(response, query->name);
        dns_put_u16(response, query->type);
        dns_put_u16(response, query->class);
        response->counts[ns_s_qd] = 1;
    }
}

size_t dns_response_end(struct dns_response *response, const struct dns_query *query, int rcode)
{
    assert(response->fault == DNS_FAULT_NONE);
    if (query->has_edns) {
        response->size += EDNS_BYTES;
        dns_put(response, "", 1); /* The record's name: the root */
        dns_put_u16(response, ns_t_opt);
        dns_put_u16(response, DNS_QUERY_BYTES_MAX);
        dns_put_u32(response, (uint32_t)rcode >> 4 << 24 | (query->dnssec_ok ? EDNS_DNSSEC_OK : 0));
        dns_put_u16(response, 0);
        response->counts[ns_s_ar]++;
    }
    const bool is_ours = rcode == ns_r_noerror || rcode == ns_r_nxdomain;
    const unsigned flags =
        FLAG_RESPONSE | (unsigned)query->opcode << OPCODE_SHIFT |
        (is_ours ? FLAG_AUTHORITATIVE : 0) | (response->truncated ? FLAG_TRUNCATED : 0) |
        (query->recursion_desired ? FLAG_RECURSION_DESIRED : 0) |
        (query->checking_disabled ? FLAG_CHECKING_DISABLED : 0) | ((unsigned)rcode & 0xf);
    ns_put16(query->id, response->bytes);
    ns_put16(flags, response->bytes + 2);
    for (int section = 0; section < ns_s_max; section++) {
        ns_put16(response->counts[section], response->bytes + 4 + section * NS_INT16SZ);
    }
    return response->length;
}
