/* Two clusters whose members both answer: only what the node's own one says counts. */
#include "node/joining/membership_probe.h"

#include "base/cluster_version_table.h"
#include "lib/http.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "node/joining/joiner.h"
#include "runtime/log.h"
#include "unit/client/library/stub.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#define OWN     0xa1
#define FOREIGN 0xb2

static const struct tierkv_node n5 = {
    .name = "n5", .http_address = "127.0.0.1:3", .raft_address = "127.0.0.1:4", .incarnation = 3};

/* A server that answers as a node does. All that is not atomic is set before it is asked. */
struct member {
    struct stub *stub;
    uint64_t cluster_id;
    bool leads;
    atomic_int cluster_version; /* Its release is the previous one */
    const char *leader;         /* Address; NULL: it knows none */
    const char *listed;         /* Name of another member; NULL: there is none */
    atomic_uint joins;          /* POST /join */
    atomic_uint refusals;       /* The node that asks has found the cluster too old */
    atomic_uint removals;       /* The node that asks has concluded that it was removed */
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

static bool never(void *context)
{
    return false;
}

static struct membership find(const char *endpoints, uint64_t cluster_id)
{
    const struct membership_probe_options options = {
        .endpoints = endpoints, .name = "n5", .cluster_id = cluster_id, .stopping = never};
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

static uint64_t own_cluster(void *context)
{
    return OWN;
}

/* It is as it would be once its own cluster has taken the new addresses. */
static bool is_registered(void *context)
{
    struct member *own = context;
    return atomic_load(&own->joins) > 0;
}

TEST(new_addresses_are_told_to_the_nodes_own_cluster_alone)
{
    struct member foreign = {.cluster_id = FOREIGN, .leads = true, .listed = "n5"};
    struct member own = {.cluster_id = OWN, .leads = true, .listed = "n5"};
    char endpoints[128];
    member_start(&foreign);
    member_start(&own);
    snprintf(endpoints, sizeof(endpoints), "%s,%s", stub_endpoint(foreign.stub),
             stub_endpoint(own.stub));
    const struct joiner_options options = {.endpoints = endpoints,
                                           .join = stub_endpoint(foreign.stub),
                                           .node = n5,
                                           .only_if_known = true,
                                           .cluster_id = own_cluster,
                                           .is_member = is_registered,
                                           .context = &own};
    struct joiner *joiner;
    assert_int_equal(joiner_start(&options, &joiner), 0);
    WAIT_UNTIL(atomic_load(&own.joins) + atomic_load(&foreign.joins) > 0);
    joiner_stop(joiner);
    assert_true(atomic_load(&own.joins) > 0);
    assert_int_equal(atomic_load(&foreign.joins), 0);
    stub_stop(own.stub);
    stub_stop(foreign.stub);
}

static void refusal_count(void *context, const char *reason)
{
    struct member *member = context;
    member->refusals += strstr(reason, "too old") != NULL;
}

TEST(a_new_node_asks_to_join_only_once_the_cluster_is_recent_enough)
{
    struct member own = {
        .cluster_id = OWN, .leads = true, .cluster_version = CLUSTER_VERSION_OLDEST - 1};
    member_start(&own);
    const struct joiner_options options = {.endpoints = stub_endpoint(own.stub),
                                           .node = n5,
                                           .is_member = is_registered,
                                           .refused = refusal_count,
                                           .context = &own};
    struct joiner *joiner;
    assert_int_equal(joiner_start(&options, &joiner), 0);
    WAIT_UNTIL(own.refusals + own.joins >= 2);
    const unsigned early_joins = own.joins;
    own.cluster_version = CLUSTER_VERSION_OLDEST;
    WAIT_UNTIL(own.joins > 0);
    joiner_stop(joiner);
    stub_stop(own.stub);
    assert_int_equal(early_joins, 0);
}

static bool always(void *context)
{
    return true;
}

static void own_endpoint(void *context, char *ret_endpoints, size_t size)
{
    const struct member *own = context;
    snprintf(ret_endpoints, size, "%s", stub_endpoint(own->stub));
}

static void no_copy_runs(void *context, const char *address)
{
    fail_msg("%s is taken for a copy", address);
}

static void removal_found(void *context)
{
    struct member *own = context;
    atomic_fetch_add(&own->removals, 1);
}

/* Runs a joiner until it has asked to be taken in, or believes that it is out. */
static void conclude(struct member *own, struct joiner_options options)
{
    struct joiner *joiner;
    options.node = n5;
    options.cluster_id = own_cluster;
    options.context = own;
    assert_int_equal(joiner_start(&options, &joiner), 0);
    WAIT_UNTIL(atomic_load(&own->joins) + atomic_load(&own->removals) > 0);
    joiner_stop(joiner);
}

/* It was taken in under the eyes of the operator, who removed it again at once. */
TEST(a_node_that_is_removed_while_it_joins_does_not_come_back)
{
    struct member own = {.cluster_id = OWN, .leads = true};
    member_start(&own);
    conclude(&own, (struct joiner_options){.endpoints = stub_endpoint(own.stub),
                                           .is_member = never,
                                           .is_taken_in = always,
                                           .removal_found = removal_found});
    assert_int_equal(atomic_load(&own.joins), 0);
    assert_int_equal(atomic_load(&own.removals), 1);
    stub_stop(own.stub);
}

TEST(a_member_that_is_removed_while_it_runs_finds_out)
{
    struct member own = {.cluster_id = OWN, .leads = true};
    member_start(&own);
    conclude(&own, (struct joiner_options){.endpoints = "",
                                           .is_member = always,
                                           .is_led = never,
                                           .members = own_endpoint,
                                           .removal_found = removal_found,
                                           .copy_found = no_copy_runs});
    assert_int_equal(atomic_load(&own.joins), 0);
    assert_int_equal(atomic_load(&own.removals), 1);
    stub_stop(own.stub);
}

TEST(a_place_that_a_copy_took_and_left_is_taken_back)
{
    struct member own = {.cluster_id = OWN, .leads = true, .listed = "n5"};
    member_start(&own);
    conclude(&own, (struct joiner_options){.endpoints = "",
                                           .is_member = always,
                                           .is_led = never,
                                           .members = own_endpoint,
                                           .copy_found = no_copy_runs});
    assert_true(atomic_load(&own.joins) > 0);
    stub_stop(own.stub);
}

int main(void)
{
    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_LOGFMT);
    return test_run();
}
