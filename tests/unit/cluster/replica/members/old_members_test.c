/* The search for running members of an earlier release, before a node with old data starts. */
#include "unit/cluster/replica/nodes_fixture.h"

#include "base/cluster_version_table.h"
#include "cluster/peer/preamble.h"
#include "cluster/replica/members/old_members.h"

#include <netinet/in.h>
#include <sys/socket.h>

static char text[512];

static bool finds_old_member(const struct node *node)
{
    char log[sizeof(node->directory) + 8], identity[sizeof(node->directory) + 8];
    snprintf(log, sizeof(log), "%s/raft", node->directory);
    snprintf(identity, sizeof(identity), "%s/node", node->directory);
    const struct replica_options options = {.directory = log,
                                            .identity_path = identity,
                                            .name = node->name,
                                            .raft_address = node->raft_address,
                                            .version = TIERKV_VERSION};
    return old_members_find(&options, text, sizeof(text));
}

static int listener_open(const char *address)
{
    const struct sockaddr_in name = {.sin_family = AF_INET,
                                     .sin_port = htons(strtol(strchr(address, ':') + 1, NULL, 10)),
                                     .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int yes = 1, fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)), 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&name, sizeof(name)), 0);
    assert_int_equal(listen(fd, 8), 0);
    return fd;
}

/* Keeps a connection open if an earlier release would, until the listener is shut down. */
static void *serve_as_earlier_release(void *listener)
{
    for (int fd; (fd = accept4(*(int *)listener, NULL, NULL, SOCK_CLOEXEC)) >= 0; close(fd)) {
        unsigned char bytes[PREAMBLE_BYTES];
        struct preamble preamble;
        if (recv(fd, bytes, sizeof(bytes), MSG_WAITALL) == sizeof(bytes) &&
            preamble_decode(bytes, &preamble) &&
            preamble.version_needed <= CLUSTER_VERSION_OLDEST) {
            (void)recv(fd, bytes, 1, 0);
        }
    }
    return NULL;
}

NODES_TEST(only_a_member_that_runs_an_earlier_release_is_found)
{
    struct fixture *fixture = *test_state;
    struct node *starts = &fixture->nodes[1], *old = &fixture->nodes[2];
    three_nodes(fixture);
    wait_for_agreement(fixture);
    node_stop(starts);
    node_stop(old);
    assert_false(finds_old_member(starts));

    int listener = listener_open(old->raft_address);
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, serve_as_earlier_release, &listener), 0);
    const bool is_found = finds_old_member(starts);
    shutdown(listener, SHUT_RDWR);
    pthread_join(thread, NULL);
    close(listener);
    assert_true(is_found);
    assert_non_null(strstr(text, old->raft_address));
}
