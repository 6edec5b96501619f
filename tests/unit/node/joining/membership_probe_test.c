/* Two clusters whose members both answer: only what the node's own one says counts. */
#include "node/joining/membership_probe.h"

#include "base/cluster_version_table.h"
#include "lib/http.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "runtime/log.h"
#include "unit/client/library/stub.h"
#include "unit/node/joining/joiner_fixture.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#define OWN     0xa1
#define FOREIGN 0xb2

/* A server that answers as a node does. All that is not atomic is set before it is asked. */
struct member {
    struct stub *stub;
    uint64_t cluster_id;
    bool leads;
    atomic_int cluster_version; /* Its release is the previous one */
    const char *leader;         /* Address; NULL: it knows none */
    const char *listed;         /* Name of another member; NULL: there is none */
    atomic_uint joins;          /* POST /join */
};

static void status_answer(const struct member *member, char *text, size_t size)
{
    snprintf(text, size,
             "{\"id\":\"m\",\"incarnation\":\"7\",\"run\":\"8\",\"cluster_id\":\"%" PRIx64 "\","
             "\"version\":\"%s\",\"cluster_version\":%d}",
             member->cluster_id, cluster_version_first_release(CLUSTER_VERSION_OLDEST),
             member->cluster_version);
}

static void members_answer(const struct member *member, char *text, size_t size)
{
    int used = snprintf(text, size, "{\"members\":[{\"id\":\"m\",\"httpAddr\":\"%s\"%s%s}",
                        member->leader != NULL ? member->leader : "127.0.0.1:1",
                        member->leader != NULL ? ",\"leader\":true" : "",
                        member->leads ? ",\"matchIndex\":5" : "");
    if (member->listed != NULL) {
        used += snprintf(text + used, size - (size_t)used,
                         ",{\"id\":\"%s\",\"httpAddr\":\"127.0.0.1:2\"}", member->listed);
    }
    snprintf(text + used, size - (size_t)used, "]}");
}

static void answer_as_node(void *context, const struct stub_request *request,
                           struct stub_answer *answer)
{
    static thread_local char text[1024];
    struct member *member = context;
    answer->status = 200;
    answer->body = text;
    if (strcmp(request->path, "/status") == 0) {
        status_answer(member, text, sizeof(text));
    } else if (strcmp(request->path, "/members") == 0) {
        members_answer(member, text, sizeof(text));
    } else {
        atomic_fetch_add(&member->joins, 1);
        snprintf(text, sizeof(text), "{}");
    }
}

static void member_start(struct member *member)
{
    member->stub = stub_start(answer_as_node, member);
    if (member->leads) {
        member->leader = stub_endpoint(member->stub);
    }
}

static struct membership find(const char *endpoints, uint64_t cluster_id)
{
    const struct membership_probe_options options = {
        .endpoints = endpoints, .name = "n5", .cluster_id = cluster_id};
    struct membership membership;
    membership_probe(&options, &membership);
    return membership;
}

TEST(another_clusters_leader_does_not_end_a_membership)
{
    struct member foreign = {.cluster_id = FOREIGN, .leads = true};
    member_start(&foreign);
    struct membership membership = find(stub_endpoint(foreign.stub), OWN);
    assert_int_equal(membership.type, MEMBERSHIP_UNKNOWN);
    assert_string_equal(membership.stranger, stub_endpoint(foreign.stub));
    membership = find(stub_endpoint(foreign.stub), FOREIGN);
    assert_int_equal(membership.type, MEMBERSHIP_NONE);
    assert_string_equal(membership.stranger, "");
    stub_stop(foreign.stub);
}

TEST(a_leaders_address_may_have_passed_to_another_cluster)
{
    struct member foreign = {.cluster_id = FOREIGN, .leads = true, .listed = "n5"};
    member_start(&foreign);
    struct member follower = {.cluster_id = OWN, .leader = stub_endpoint(foreign.stub)};
    member_start(&follower);
    struct membership membership = find(stub_endpoint(follower.stub), OWN);
    assert_int_equal(membership.type, MEMBERSHIP_UNKNOWN);
    assert_string_equal(membership.address, "");
    stub_stop(follower.stub);
    stub_stop(foreign.stub);
}

TEST(nobody_speaks_for_a_cluster_that_is_not_known_yet)
{
    struct member starting = {.cluster_id = 0, .leads = true};
    member_start(&starting);
    assert_int_equal(find(stub_endpoint(starting.stub), OWN).type, MEMBERSHIP_UNKNOWN);
    assert_int_equal(find(stub_endpoint(starting.stub), 0).type, MEMBERSHIP_UNKNOWN);
    stub_stop(starting.stub);
}

/* The node has the address of its own cluster's member, and hears from no leader. */
static void knows_cluster(void *context, struct replica_status *status)
{
    const struct member *own = context;
    status->cluster_id = OWN;
    status->n_members = 1;
    snprintf(status->members[0].http_address, sizeof(status->members[0].http_address), "%s",
             stub_endpoint(own->stub));
}

/* It is registered once its own cluster has taken its request. */
static void is_new(void *context, struct replica_status *status)
{
    struct member *own = context;
    status->registered = atomic_load(&own->joins) > 0;
}

static void has_moved(void *context, struct replica_status *status)
{
    knows_cluster(context, status);
    is_new(context, status);
}

TEST(new_addresses_are_told_to_the_nodes_own_cluster_alone)
{
    struct member foreign = {.cluster_id = FOREIGN, .leads = true, .listed = "n5"};
    struct member own = {.cluster_id = OWN, .leads = true, .listed = "n5"};
    member_start(&foreign);
    member_start(&own);
    struct replica replica = {.status_fill = has_moved, .context = &own, .was_member = true};
    struct joiner *joiner = joiner_begin(&replica, stub_endpoint(foreign.stub));
    WAIT_UNTIL(atomic_load(&own.joins) + atomic_load(&foreign.joins) > 0);
    joiner_stop(joiner);
    assert_true(atomic_load(&own.joins) > 0);
    assert_int_equal(atomic_load(&foreign.joins), 0);
    stub_stop(own.stub);
    stub_stop(foreign.stub);
}

TEST(a_new_node_asks_to_join_only_once_the_cluster_is_recent_enough)
{
    struct member own = {
        .cluster_id = OWN, .leads = true, .cluster_version = CLUSTER_VERSION_OLDEST - 1};
    member_start(&own);
    struct replica replica = {.status_fill = is_new, .context = &own};
    struct joiner *joiner = joiner_begin(&replica, stub_endpoint(own.stub));
    WAIT_UNTIL(replica.refusals + own.joins >= 2);
    const unsigned early_joins = own.joins;
    own.cluster_version = CLUSTER_VERSION_OLDEST;
    WAIT_UNTIL(own.joins > 0);
    joiner_stop(joiner);
    stub_stop(own.stub);
    assert_int_equal(early_joins, 0);
}

/* Its own member list has it, but not with its addresses. */
static void is_taken_in(void *context, struct replica_status *status)
{
    knows_cluster(context, status);
    status->members[status->n_members++].raft_id = OWN_RAFT_ID;
}

static void is_member(void *context, struct replica_status *status)
{
    knows_cluster(context, status);
    status->registered = true;
}

/* Runs a joiner until it has asked to be taken in, or believes that it is out. Returns how often it
 * has concluded that. */
static unsigned conclude(struct member *own, const char *join,
                         void (*status_fill)(void *context, struct replica_status *status))
{
    struct replica replica = {.status_fill = status_fill, .context = own};
    struct joiner *joiner = joiner_begin(&replica, join);
    WAIT_UNTIL(atomic_load(&own->joins) + atomic_load(&replica.removals) > 0);
    joiner_stop(joiner);
    return replica.removals;
}

/* It was taken in under the eyes of the operator, who removed it again at once. */
TEST(a_node_that_is_removed_while_it_joins_does_not_come_back)
{
    struct member own = {.cluster_id = OWN, .leads = true};
    member_start(&own);
    const unsigned removals = conclude(&own, stub_endpoint(own.stub), is_taken_in);
    assert_int_equal(atomic_load(&own.joins), 0);
    assert_int_equal(removals, 1);
    stub_stop(own.stub);
}

TEST(a_member_that_is_removed_while_it_runs_finds_out)
{
    struct member own = {.cluster_id = OWN, .leads = true};
    member_start(&own);
    const unsigned removals = conclude(&own, "", is_member);
    assert_int_equal(atomic_load(&own.joins), 0);
    assert_int_equal(removals, 1);
    stub_stop(own.stub);
}

TEST(a_place_that_a_copy_took_and_left_is_taken_back)
{
    struct member own = {.cluster_id = OWN, .leads = true, .listed = "n5"};
    member_start(&own);
    (void)conclude(&own, "", is_member);
    assert_true(atomic_load(&own.joins) > 0);
    stub_stop(own.stub);
}

int main(void)
{
    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_LOGFMT);
    return test_run();
}
