/* Answers one query, from its bytes to those of the response. No I/O. */
#ifndef TIERKV_FRONT_DNS_ANSWER_H
#define TIERKV_FRONT_DNS_ANSWER_H

#include "front/dns/message.h"
#include "front/dns/names.h"

/* `ret_response` has room for DNS_UDP_BYTES_MAX or, by TCP, for DNS_MESSAGE_BYTES_MAX. The order of instances is
 * random. Returns the length of the response; 0: none is due. `is_local`: the query comes from this machine. */
size_t dns_answer(const struct dns_names *names, const uint8_t *query, size_t n, bool by_udp,
                  bool is_local, uint8_t *ret_response);

#endif
