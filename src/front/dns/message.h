/* Parses DNS queries and encodes DNS responses (RFC 1035, RFC 6891). Does no I/O. Any thread may
 * call these functions.
 *
 * The C library does the risky parsing of untrusted input: ns_initparse() checks the whole message,
 * ns_parserr() unpacks names, and ns_name_pton() packs them. These functions check all bounds,
 * allocate nothing, and need no extra package. Debian's libldns would make dozens of allocations
 * for each message, and would add a dependency for these three calls.
 *
 * A response compresses only the owner name of each record, as a pointer to the question or to an
 * earlier target. That saves most of the space without a search for equal names.
 */
#ifndef TIERKV_FRONT_DNS_MESSAGE_H
#define TIERKV_FRONT_DNS_MESSAGE_H

#include <arpa/nameser.h>
#include <stddef.h>
#include <stdint.h>

/* The largest query that is accepted. This size fits into one packet on all common networks. */
#define DNS_QUERY_BYTES_MAX 1232
/* The largest UDP response, if the client announces that it accepts this size. HAProxy announces
 * this size, and never retries a truncated response over TCP. */
#define DNS_UDP_BYTES_MAX     8192
#define DNS_MESSAGE_BYTES_MAX 65535

struct dns_query {
    uint16_t id;
    uint16_t type, class;
    uint8_t opcode;
    bool recursion_desired;
    bool checking_disabled, dnssec_ok; /* Flags that the response only echoes */
    bool has_question;
    bool has_edns;
    uint16_t udp_bytes_max; /* The largest UDP response that the client accepts */
    /* The queried name as it was sent, without the final dot. Special characters are escaped. */
    char name[NS_MAXDNAME];
};

/* Parses a query. Sets *ret_rcode to ns_r_noerror, or to the code with which to refuse the query.
 * Returns false if the message must not be answered: it is itself a response, or has an impossible
 * length. */
bool dns_query_read(const uint8_t *bytes, size_t n, struct dns_query *ret_query, int *ret_rcode);

enum dns_fault {
    DNS_FAULT_NONE,
    DNS_FAULT_FULL, /* The record does not fit */
    DNS_FAULT_NAME, /* A name cannot be encoded in DNS */
};

/* A response that is being written. To undo writes, copy the struct before them, and assign the
 * copy back. */
struct dns_response {
    uint8_t *bytes;
    size_t length, size;
    uint16_t counts[ns_s_max]; /* Records in each section */
    size_t record;             /* Where the data of the current record begins */
    size_t owner; /* Offset in `bytes` of the domain name for which answer records are added */
    enum dns_fault fault; /* The first error. All later writes are ignored */
    bool truncated;
};

/* dns_response_begin() starts a response in `bytes`, and writes the question. `size` must be at
 * least DNS_RESPONSE_BYTES_MIN. */
#define DNS_RESPONSE_BYTES_MIN 512
void dns_response_begin(struct dns_response *response, uint8_t *bytes, size_t size,
                        const struct dns_query *query);
/* Adds the header, and the EDNS record if the query had one. Returns the length of the message. */
size_t dns_response_end(struct dns_response *response, const struct dns_query *query, int rcode);

/* Begins a record for the name at the offset `owner`. Write the record's data with the dns_put
 * functions, then call dns_record_end(). All records have a TTL of 0, as in Consul. */
void dns_record_begin(struct dns_response *response, size_t owner, uint16_t type);
void dns_record_end(struct dns_response *response, ns_sect section);
void dns_put(struct dns_response *response, const void *bytes, size_t n);
void dns_put_u16(struct dns_response *response, uint16_t number);
void dns_put_u32(struct dns_response *response, uint32_t number);
void dns_put_name(struct dns_response *response, const char *name);

#endif
