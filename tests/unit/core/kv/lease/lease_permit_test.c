/* Who may use a lease. Ann writes the keys that begin with a and c, Bob those with b and c. */
#include "unit/core/kv/runner_fixture.h"

#define LARGE 400 /* Keys of a lease */

/* Each lease has an id of its own, since the memos outlast a test. */
static uint64_t lease_new(const char *maker, const char *kind)
{
    static uint64_t ids;

    rig.page_keys_max = SIZE_MAX;
    allow("ann", GRANTS_RIGHT_WRITE, "ac");
    allow("bob", GRANTS_RIGHT_WRITE, "bc");
    call_as(maker);
    kv_lease_grant(call, &(struct kv_grant){.id = ++ids, .ttl_ms = 60000, .kind = kind});
    assert_int_equal(play(), KV_OK);
    return ids;
}

static bool may_use(const char *user, uint64_t lease, const char *key)
{
    call_as(user);
    kv_lease_permit(call, (struct kv_lease_use){.lease = lease, .key = {key, strlen(key)}});
    const enum kv_error error = play();
    assert_true(error == KV_OK || error == KV_LEASE_DENIED);
    assert_int_equal(rig.refusals, error != KV_OK);
    return error == KV_OK;
}

static uint64_t large_lease_new(void)
{
    const uint64_t lease = lease_new("ann", NULL);
    char key[16];

    for (unsigned i = 0; i < LARGE; i++) {
        snprintf(key, sizeof(key), "a%u", i);
        change(leased(put(key, "v"), lease));
    }
    assert_true(may_use("ann", lease, ""));
    assert_true(rig.rows_read > LARGE);
    return lease;
}

ON_RIG(an_empty_lease_is_its_makers_unless_that_has_no_name)
{
    const uint64_t own = lease_new("ann", NULL);

    assert_true(may_use("ann", own, "a"));
    assert_false(may_use("bob", own, "c"));
    assert_true(may_use(NULL, own, "b"));
    assert_true(may_use("bob", lease_new(NULL, NULL), "b"));
    assert_false(may_use("bob", lease_new(NULL, ",{}"), "b"));
    assert_true(may_use("bob", 1000, "b")); /* There is no such lease */
}

ON_RIG(the_keys_of_a_lease_decide_who_may_use_it)
{
    const uint64_t lease = lease_new("ann", NULL), session = lease_new("ann", ",{}");

    change(leased(put("c1", "v"), lease));
    assert_true(may_use("bob", lease, "c2"));
    assert_false(may_use("bob", lease, "b1")); /* It would lock Ann out */
    change(leased(put("a1", "v"), lease));
    assert_false(may_use("bob", lease, ""));
    change(lock("b1", lease, 0));
    assert_false(may_use("ann", lease, ""));

    change(lock("b2", session, 0));
    assert_true(may_use("ann", session, ""));
}

ON_RIG(the_keys_of_a_large_lease_are_checked_once)
{
    const uint64_t lease = large_lease_new();

    for (unsigned i = 0; i < 3; i++) {
        assert_true(may_use("ann", lease, "c"));
        assert_true(rig.rows_read < LARGE / 2);
        change(leased(put("c", "v"), lease));
        change(put("b", "of no lease"));
    }
}

/* Its row lies behind those that are always read. */
ON_RIG(a_foreign_key_that_a_large_lease_gets_later_is_noticed)
{
    const uint64_t lease = large_lease_new();
    char key[16];

    for (unsigned i = 0; i < 8; i++) { /* The rows need not be in the order of the keys */
        snprintf(key, sizeof(key), "b%u", i);
        change(i % 2 == 0 ? leased(put(key, "v"), lease) : lock(key, lease, 0));
        assert_false(may_use("ann", lease, ""));
        assert_false(may_use("ann", lease, ""));
        change(about(COMMAND_OP_DELETE, key));
        assert_true(may_use("ann", lease, ""));
    }
}

ON_RIG(a_memo_holds_neither_for_other_users_nor_for_other_rights)
{
    const uint64_t lease = large_lease_new();

    allow("bob", GRANTS_RIGHT_WRITE, "a");
    change(leased(put("c", "v"), lease));
    assert_true(may_use("ann", lease, ""));
    assert_false(may_use("bob", lease, ""));
    allow("ann", GRANTS_RIGHT_WRITE, "a");
    assert_false(may_use("ann", lease, ""));
}
