/* See leader.h. */
#include "lib/leader.h"

#include "lib/http.h"
#include "lib/test.h"
#include "lib/wait.h"

#include <stdio.h>
#include <string.h>

size_t leader_wait_successor(struct cluster *cluster, size_t old, size_t n_nodes)
{
    struct wait wait = wait_new();

    for (size_t node = 0;; node = (node + 1) % n_nodes) {
        json_t *status = node != old ? cluster_status(cluster, node) : NULL;
        const char *role = json_string_value(json_object_get(status, "role"));
        bool leads = role != NULL && strcmp(role, "leader") == 0;
        json_decref(status);
        if (leads) {
            return node;
        }
        assert_true(clock_now_ms() < wait.end_ms);
        wait_pause(&wait, 5);
    }
}

void leader_make(struct cluster *cluster, size_t node)
{
    uint64_t deadline = clock_now_ms() + WAIT_MS_MAX;
    char body[32];

    snprintf(body, sizeof(body), "{\"id\":\"n%zu\"}", node);
    for (size_t leader; (leader = cluster_wait_leader(cluster)) != node;) {
        http_status((struct http_request){.method = "POST",
                                          .address = cluster_address(cluster, leader),
                                          .path = "/transfer",
                                          .body = body});
        assert_true(clock_now_ms() < deadline);
    }
}
