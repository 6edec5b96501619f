/* The rules of the service catalog, on plain structs. */
#include "state/catalog/catalog_txn.h"

#include "lib/test.h"

#include <stdio.h>

static struct catalog_txn txn;
static const struct catalog no_members;

static uint64_t timer_new(void *context)
{
    static uint64_t timer = CATALOG_TIMER_FIRST;
    return timer++;
}

/* Each has a revision of its own. */
static enum catalog_refusal step(enum catalog_verb verb, struct catalog_item item)
{
    const struct catalog_item *copy = catalog_item_copy(&item);
    txn.revision++;
    const enum catalog_refusal refusal = catalog_txn_step(&txn, verb, copy);
    catalog_shared_release(copy);
    return refusal;
}

#define STEP(result, verb, ...)                                                                    \
    assert_int_equal(step(CATALOG_##verb, (struct catalog_item){.node = "n", __VA_ARGS__}),        \
                     CATALOG_##result)
#define CHECK .kind = CATALOG_CHECK, .id = "c", .service = "s", .ttl_ms = 10, .deregister_ms = 60

static const struct catalog_item *check(void)
{
    return catalog_find(&txn.catalog, CATALOG_CHECKS, "n", "c");
}

static int set_up(void **state)
{
    txn = (struct catalog_txn){.members = &no_members, .timer_new = timer_new};
    STEP(ACCEPTED, ADD, .kind = CATALOG_NODE, .flags = CATALOG_OF_AGENT);
    STEP(ACCEPTED, SET, .kind = CATALOG_SERVICE, .id = "s", .name = "web");
    STEP(ACCEPTED, DEFINE, CHECK);
    return 0;
}

static int tear_down(void **state)
{
    catalog_txn_free(&txn);
    return 0;
}

TEST_WITH(a_silent_service_turns_critical_and_then_leaves_nothing, set_up, tear_down)
{
    assert_int_equal(catalog_timer_ms(check()), 10);
    catalog_txn_lease_ended(&txn, check()->lease);
    assert_int_equal(check()->status, CATALOG_CRITICAL);
    assert_int_equal(catalog_timer_ms(check()), 60);
    catalog_txn_lease_ended(&txn, check()->lease);
    catalog_txn_end(&txn);
    assert_int_equal(txn.catalog.bytes, 0);
}

TEST_WITH(a_timer_that_ends_after_a_heartbeat_does_nothing, set_up, tear_down)
{
    for (uint64_t status = CATALOG_PASSING; status <= CATALOG_CRITICAL; status++) {
        STEP(ACCEPTED, REPORT, CHECK, .status = status);
        const uint64_t timer = check()->lease;
        STEP(ACCEPTED, REPORT, CHECK, .status = CATALOG_PASSING);
        catalog_txn_lease_ended(&txn, timer);
        assert_non_null(check());
        assert_int_equal(check()->status, CATALOG_PASSING);
    }
}

TEST_WITH(failing_again_does_not_put_off_the_end, set_up, tear_down)
{
    STEP(ACCEPTED, REPORT, CHECK, .status = CATALOG_CRITICAL);
    const size_t n = txn.n_changes;
    STEP(ACCEPTED, REPORT, CHECK, .status = CATALOG_CRITICAL);
    STEP(ACCEPTED, DEFINE, CHECK);
    assert_int_equal(txn.n_changes, n);
}

TEST_WITH(one_failed_check_ends_its_sessions_with_all_their_checks, set_up, tear_down)
{
    STEP(ACCEPTED, SET, .kind = CATALOG_SESSION_CHECK, .lease = 1);
    STEP(ACCEPTED, SET, .kind = CATALOG_SESSION_CHECK, .lease = 1, .id = "C");
    STEP(ACCEPTED, SET, .kind = CATALOG_SESSION_CHECK, .lease = 2);
    STEP(ACCEPTED, REPORT, CHECK, .status = CATALOG_WARNING);
    assert_non_null(catalog_find_lease(&txn.catalog, 1));
    STEP(ACCEPTED, REPORT, CHECK, .status = CATALOG_CRITICAL);
    assert_null(catalog_find_lease(&txn.catalog, 1));
    assert_non_null(catalog_find_lease(&txn.catalog, 2));
}

#define PROBED .kind = CATALOG_CHECK, .id = "c", .service = "s", .flags = CATALOG_PROBED

TEST_WITH(a_result_counts_only_for_the_definition_that_was_run, set_up, tear_down)
{
    STEP(ACCEPTED, PROBE, PROBED, .details = "1");
    const uint64_t first = check()->modified;
    STEP(ACCEPTED, RESULT, PROBED, .modified = first, .status = CATALOG_WARNING, .output = "slow");
    STEP(ACCEPTED, PROBE, PROBED, .details = "1");
    assert_string_equal(check()->output, "slow");
    const uint64_t second = check()->modified;
    STEP(ACCEPTED, PROBE, PROBED, .details = "2");
    STEP(ACCEPTED, RESULT, PROBED, .modified = second, .status = CATALOG_CRITICAL,
         .output = "late");
    assert_int_equal(check()->status, CATALOG_WARNING);
    assert_string_equal(check()->output, "");
    STEP(ACCEPTED, REMOVE, PROBED);
    STEP(ACCEPTED, RESULT, PROBED, .modified = second);
    assert_null(check());
}

TEST_WITH(a_note_changes_only_the_output_of_the_check_that_it_was_for, set_up, tear_down)
{
    const uint64_t created = check()->created;
    STEP(ACCEPTED, REPORT, CHECK, .output = "ignored");
    STEP(ACCEPTED, RESULT, CHECK, .created = created, .output = "ignored");
    assert_string_equal(check()->output, "");

    txn.renews_outputs = true;
    STEP(ACCEPTED, REPORT, CHECK, .output = "first");
    STEP(ACCEPTED, RESULT, CHECK, .created = created + 1, .output = "of another check");
    STEP(ACCEPTED, RESULT, CHECK, .created = created, .status = CATALOG_WARNING, .output = "late");
    assert_string_equal(check()->output, "first");
    const uint64_t timer = check()->lease;
    STEP(ACCEPTED, RESULT, CHECK, .created = created, .output = "second");
    assert_string_equal(check()->output, "second");
    assert_int_equal(check()->lease, timer);
}

TEST_WITH(a_service_has_a_limited_number_of_checks, set_up, tear_down)
{
    for (int i = 1; i < CATALOG_CHECKS_MAX; i++) {
        char id[16];
        snprintf(id, sizeof(id), "%d", i);
        STEP(ACCEPTED, SET, .kind = CATALOG_CHECK, .id = id, .service = "s");
    }
    STEP(ACCEPTED, SET, CHECK, .notes = "changed");
    STEP(TOO_MANY_CHECKS, SET, .kind = CATALOG_CHECK, .id = "more", .service = "s");
}

TEST_WITH(a_full_catalog_still_takes_heartbeats, set_up, tear_down)
{
    txn.catalog.bytes = CATALOG_BYTES_MAX;
    STEP(ACCEPTED, DEFINE, CHECK);
    STEP(ACCEPTED, REPORT, CHECK, .status = CATALOG_WARNING, .output = "slow");
    assert_int_equal(check()->status, CATALOG_WARNING);
    assert_int_equal(txn.catalog.bytes, CATALOG_BYTES_MAX);
    STEP(FULL, SET, .kind = CATALOG_SERVICE, .id = "more");
}

TEST_WITH(a_full_dns_index_refuses_only_what_enlarges_it, set_up, tear_down)
{
    txn.catalog.dns_bytes = CATALOG_DNS_BYTES_MAX;
    STEP(ACCEPTED, SET, .kind = CATALOG_SERVICE, .id = "more", .tags = {"a.b", 1});
    txn.limits_dns = true;
    STEP(ACCEPTED, DEFINE, CHECK);
    STEP(ACCEPTED, SET, .kind = CATALOG_SERVICE, .id = "more", .tags = {"a-b", 1});
    STEP(FULL, SET, .kind = CATALOG_SERVICE, .id = "more", .tags = {"a.b", 1});
}

TEST_WITH(a_limit_refuses_changes_of_services_that_it_does_not_list, set_up, tear_down)
{
    STEP(ACCEPTED, EXPECT, .flags = CATALOG_LIMIT, .tags = {"WEB", 1});
    STEP(ACCEPTED, SET, .kind = CATALOG_SERVICE, .id = "s", .name = "shop");
    STEP(BEYOND_LIMIT, EXPECT, .flags = CATALOG_LIMIT, .tags = {"shop", 1});
    STEP(BEYOND_LIMIT, EXPECT, .flags = CATALOG_LIMIT, .tags = {"web", 1});
    STEP(ACCEPTED, EXPECT, .flags = CATALOG_LIMIT, .tags = {"web\0shop", 2});
}
