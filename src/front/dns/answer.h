/* Turns the bytes of one DNS query into the bytes of its response. Does no I/O. */
#ifndef TIERKV_FRONT_DNS_ANSWER_H
#define TIERKV_FRONT_DNS_ANSWER_H

#include "front/dns/message.h"
#include "front/dns/names.h"

/* Writes the response to the query of `n` bytes, and returns its length. Returns 0 if no response
 * must be sent. Instances appear in random order.
 *
 * `ret_response` must have room for DNS_UDP_BYTES_MAX bytes, or for DNS_MESSAGE_BYTES_MAX over TCP.
 * `is_local` says that the query comes from this machine.
 */
size_t dns_answer(const struct dns_names *names, const uint8_t *query, size_t n, bool by_udp,
                  bool is_local, uint8_t *ret_response);

#endif
