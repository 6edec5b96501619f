/* Decides which addresses a health check may call: the networks in the setting check-networks, and
 * the address from which the check was registered.
 *
 * A client at 127.0.0.1 or ::1 runs on the same machine as the member that it calls, so all
 * addresses of that machine count as the client's. The leader may run on another machine. There,
 * some of these addresses, such as 127.0.0.1, would reach the leader's own machine, so the rule
 * excludes them.
 *
 * Address lists have the format of runtime/networks.h. The functions have no side effects, and any
 * thread may call them.
 */
#ifndef TIERKV_CORE_CHECKS_ALLOWED_ADDRESSES_H
#define TIERKV_CORE_CHECKS_ALLOWED_ADDRESSES_H

/* printf format of the error message. Its argument is the refused address. */
#define ALLOWED_ADDRESSES_REFUSAL                                                                  \
    "%s is not allowed: a check may call only the address from which it was registered, and the "  \
    "networks in the setting check-networks"

struct allowed_addresses {
    const char *networks; /* The value of the setting check-networks */
    const char *from;     /* The addresses of the client that registered the check */
    const char *excluded; /* Addresses that `from` does not allow, even if it lists them */
    /* Refuse loopback addresses even if `networks` allows them. Set if a loopback address in the
     * check refers to a different machine than the one that runs the check. */
    bool refuses_loopback;
};

bool allowed_addresses_include(const struct allowed_addresses *rule, const char *address);
/* Returns the addresses that count as the client's: `own` for a client on localhost, otherwise
 * `client`. `own` lists the addresses of the machine that received the request. */
const char *allowed_addresses_from(const char *client, const char *own);
/* Whether two members run on one machine, by the hosts of their peer addresses. `own` has the
 * addresses of the first member's machine. */
bool allowed_addresses_is_same_machine(const char *host, const char *own, const char *other_host);

#endif
