/* A check reaches its target at any address of the name. */
#include "lib/several_addresses.h"

#include "core/checks/runs.h"
#include "lib/port.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

static enum probe_result last_result;

static void result_keep(struct run *run, enum probe_result result, const char *cause)
{
    print_message("%s\n", cause);
    last_result = result;
}

TEST(a_check_passes_although_the_first_addresses_are_silent)
{
    static const char *const addresses[] = {"127.0.0.2", "127.0.0.3", "127.0.0.4", NULL};
    const uint16_t port = (uint16_t)port_free();
    const int fds[] = {silent_listener(addresses[0], port), silent_listener(addresses[1], port),
                       bound_alone(addresses[2], port)};
    assert_int_equal(listen(fds[2], 8), 0);
    several_addresses = addresses;

    char url[64];
    snprintf(url, sizeof(url), "http://" SEVERAL ":%u", port);
    const struct check_definition definition = {.url = url,
                                                .method = "",
                                                .headers = "",
                                                .body = "",
                                                .server_name = "",
                                                .from = "",
                                                .member_host = "",
                                                .interval_ms = 20000,
                                                .timeout_ms = 20000};
    char *details = check_definition_write(&definition);
    struct runs *runs = runs_new("127.0.0.0/8", 1);
    struct run run = {.ended = result_keep};
    assert_true(
        run_begin(runs, &run, &(struct catalog_item){.type = "tcp", .details = details}, NULL));
    while (run.is_under_way) {
        poll(&(struct pollfd){.fd = runs_fd(runs), .events = POLLIN}, 1, 20);
        runs_work(runs);
        runs_turn(runs, 0);
    }
    run_forget(runs, &run);
    runs_free(runs);
    free(details);
    for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++) {
        close(fds[i]);
    }
    assert_int_equal(last_result, PROBE_PASSING);
}
