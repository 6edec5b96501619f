/* DNS messages: reads queries, writes responses (RFC 1035, RFC 6891). No I/O. Any thread.
 *
 * The C library does what is difficult with bytes of strangers: ns_initparse() checks the whole
 * message, ns_parserr() unpacks names, and ns_name_pton() packs them. It bounds every step, allocates
 * nothing, and needs no package. Debian's libldns would make dozens of allocations for each message,
 * and adds a dependency for these three calls.
 *
 * A response compresses only the owners of records: a pointer to the question or to an earlier
 * target. That saves most of the space without a search for equal names. */
#ifndef TIERKV_FRONT_DNS_MESSAGE_H
#define TIERKV_FRONT_DNS_MESSAGE_H

#include <arpa/nameser.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Fits into a packet on every usual network. */
#define DNS_QUERY_BYTES_MAX 1232
/* Of a response, if the client takes so much. HAProxy does, and never asks again by TCP. */
#define DNS_UDP_BYTES_MAX     8192
#define DNS_MESSAGE_BYTES_MAX 65535

struct dns_query {
    uint16_t id;
    uint16_t type, class;
    uint8_t opcode;
    bool recursion_desired;
    bool checking_disabled, dnssec_ok; /* The response only repeats these */
    bool has_question;
    bool has_edns;
    uint16_t udp_bytes_max; /* That the client takes */
    char name[NS_MAXDNAME]; /* As sent, without the last dot. Special characters are escaped */
};

/* Reads a query. *ret_rcode is ns_r_noerror, or what to refuse it with. Returns false if it deserves no
 * answer: it is a response, or shorter than a header. */
bool dns_query_read(const uint8_t *bytes, size_t n, struct dns_query *ret_query, int *ret_rcode);

enum dns_fault {
    DNS_FAULT_NONE,
    DNS_FAULT_FULL, /* The record does not fit */
    DNS_FAULT_NAME, /* A name is impossible in DNS */
};

/* A response that is being written. A copy of the struct is a mark to which the writer may return. */
struct dns_response {
    uint8_t *bytes;
    size_t length, size;
    uint16_t counts[ns_s_max]; /* Records in each section */
    size_t record;             /* Where the data of the current record begins */
    size_t owner;              /* Offset of the name to which answers belong */
    enum dns_fault fault;      /* The first one. Nothing is written after it */
    bool truncated;
};

/* Writes the question. `size` is at least DNS_RESPONSE_BYTES_MIN. */
#define DNS_RESPONSE_BYTES_MIN 512
void dns_response_begin(struct dns_response *response, uint8_t *bytes, size_t size,
                        const struct dns_query *query);
/* Adds the header, and the EDNS record if the query had one. Returns the length of the message. */
size_t dns_response_end(struct dns_response *response, const struct dns_query *query, int rcode);

/* Begins a record that belongs to the name at this offset. Its data follows, and then the end. All
 * records have the TTL 0, as Consul's. */
void dns_record_begin(struct dns_response *response, size_t owner, uint16_t type);
void dns_record_end(struct dns_response *response, ns_sect section);
void dns_put(struct dns_response *response, const void *bytes, size_t n);
void dns_put_u16(struct dns_response *response, uint16_t number);
void dns_put_u32(struct dns_response *response, uint32_t number);
void dns_put_name(struct dns_response *response, const char *name);

#endif
