/* Which addresses a health check may call: those of the setting check-networks, and the one from which it
 * was registered.
 *
 * A client at 127.0.0.1 or ::1 runs on the machine of the member that it asks, so all addresses of that machine
 * are its own. The leader may run on another machine. Then some of them, such as 127.0.0.1, would mean the
 * leader's machine: the rule excludes those.
 *
 * All lists are as in runtime/networks.h. Pure; any thread. */
#ifndef TIERKV_CORE_CHECKS_RULE_H
#define TIERKV_CORE_CHECKS_RULE_H

#include <stdbool.h>

/* For printf, with the address. */
#define CHECK_RULE_REFUSAL                                                                         \
    "%s is not allowed: a check may call only the address from which it was registered, and the "  \
    "networks in the setting check-networks"

struct check_rule {
    const char *networks;  /* The setting */
    const char *from;      /* The client's addresses */
    const char *excluded;  /* From the client's addresses */
    bool refuses_loopback; /* Even if the setting has it: the check means another machine by it */
};

bool check_rule_allows(const struct check_rule *rule, const char *address);
/* The addresses of this client. `own` has those of the machine that took its request. */
const char *check_rule_from(const char *client, const char *own);
/* Whether two members run on one machine, by the hosts of their peer addresses. `own` has the addresses of
 * the first member's machine. */
bool check_rule_is_same_machine(const char *host, const char *own, const char *other_host);

#endif
