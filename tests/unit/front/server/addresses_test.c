/* Clients reach the front end at every address of the name that it listens on. */
#include "lib/several_addresses.h"

#include "unit/front/server_fixture.h"

/* Each loop has sockets of its own, and the kernel chooses among them: asks more than once. */
static void expect_answers(void **state, const char *const *addresses)
{
    struct fixture *f = *state;
    several_addresses = addresses;
    f->options.listen = SEVERAL ":0";
    start(state);
    for (size_t i = 0; addresses[i] != NULL; i++) {
        snprintf(f->address, sizeof(f->address),
                 strchr(addresses[i], ':') != NULL ? "[%s]:%u" : "%s:%u", addresses[i],
                 f->server->port);
        for (int request = 0; request < 8; request++) {
            expect_status(f, "GET", "/livez", NULL, 200);
        }
    }
}

SERVER_TEST(every_address_of_the_name_answers)
{
    const char *const addresses[] = {"127.0.0.2", "127.0.0.1", NULL};
    expect_answers(test_state, addresses);
}

SERVER_TEST(a_name_for_both_loopback_addresses_answers_at_both)
{
    const char *const addresses[] = {"::1", "127.0.0.1", NULL};
    if (!has_ipv6_loopback()) {
        skip();
    }
    expect_answers(test_state, addresses);
}
