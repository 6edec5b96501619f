/* Keys and locks end with their lease, or at their time. */
#include "node_fixture.h"

/* ---- Leases and locks ---- */

#define LEASE 7

static struct tiers_claims claims_of(struct node *node, const char *key)
{
    struct tiers_meta meta;
    struct tiers_claims claims = {0};
    (void)tiers_lookup(node->tiers, TIERS_SPACE_USER, key, strlen(key), &meta, &claims);
    return claims;
}

static int count_lease(void *context, const struct state_lease *lease)
{
    ++*(unsigned *)context;
    return 0;
}

IN_FOLDER(keys_end_with_their_lease)
{
    struct node *node = node_new();
    struct command_op ops[] = {leased(put("a", "1"), LEASE), leased(put("b", "1"), LEASE)};
    assert_int_equal(apply(node, COMMAND_TXN, ops, 2).status, STATE_NO_LEASE);
    assert_int_equal(
        apply_one(node, COMMAND_LEASE_SET, lease_op(COMMAND_OP_PUT, LEASE, 5000)).status, 0);
    assert_int_equal(
        apply_one(node, COMMAND_LEASE_SET, lease_op(COMMAND_OP_PUT, LEASE, 5000)).status,
        STATE_LEASE_EXISTS);
    assert_int_equal(apply(node, COMMAND_TXN, ops, 2).revision, 1);
    assert_int_equal(claims_of(node, "a").lease, LEASE);
    node_close(node);
    node_open(node, "a");
    assert_int_equal(apply_one(node, COMMAND_WRITE, put("b", "2")).revision, 2); /* Takes it off */
    unsigned n = 0;
    assert_int_equal(state_lease_keys(node->state, LEASE, count_key, &n), 0);
    assert_int_equal(n, 1);
    assert_int_equal(
        apply_one(node, COMMAND_LEASE_END, lease_op(COMMAND_OP_DELETE, LEASE, 0)).revision, 3);
    assert_int_equal(revision_of(node, "a"), 0);
    assert_int_equal(revision_of(node, "b"), 2);
    assert_int_equal(
        apply_one(node, COMMAND_LEASE_END, lease_op(COMMAND_OP_DELETE, LEASE, 0)).status,
        STATE_NO_LEASE);
    n = 0;
    assert_int_equal(state_leases(node->state, count_lease, &n), 0);
    assert_int_equal(n, 0);
    node_close(node);
}

IN_FOLDER(a_lock_has_one_holder_and_a_growing_token)
{
    struct node *node = node_new();
    for (uint64_t id = 1; id <= 2; id++) {
        (void)apply_one(node, COMMAND_LEASE_SET, lease_op(COMMAND_OP_PUT, id, 5000));
    }
    assert_int_equal(apply_one(node, COMMAND_TXN, lock("l", 1, 0)).revision, 1);
    assert_int_equal(apply_one(node, COMMAND_TXN, lock("l", 2, 0)).status, STATE_REFUSED);
    assert_int_equal(apply_one(node, COMMAND_TXN, lock("l", 1, 0)).revision, 2); /* Again */
    assert_int_equal(claims_of(node, "l").lock_token, 1);
    assert_int_equal(claims_of(node, "l").lock_index, 1);
    assert_int_equal(apply_one(node, COMMAND_WRITE, put("l", "x")).revision, 3); /* Stays locked */
    struct command_op fenced[] = {guard("l", COMMAND_LOCK_TOKEN, 1), put("data", "1")};
    assert_int_equal(apply(node, COMMAND_TXN, fenced, 2).status, 0);
    (void)apply_one(node, COMMAND_LEASE_END, lease_op(COMMAND_OP_DELETE, 1, 0));
    assert_int_equal(apply(node, COMMAND_TXN, fenced, 2).status, STATE_REFUSED);
    struct command_op sparing[] = {guard("l", COMMAND_IS_DATA, 0), lock("l", 2, COMMAND_LOCK_ENDS)};
    assert_int_equal(apply(node, COMMAND_TXN, sparing, 2).status, STATE_REFUSED);
    struct state_result result = apply_one(node, COMMAND_TXN, lock("l", 2, COMMAND_LOCK_ENDS));
    assert_int_equal(apply(node, COMMAND_TXN, sparing, 2).status, 0);
    assert_int_equal(result.status, 0);
    assert_int_equal(claims_of(node, "l").lock_token, result.revision);
    assert_int_equal(claims_of(node, "l").lock_index, 2);
    struct command_op unlock = lock("l", 1, 0);
    unlock.type = COMMAND_OP_UNLOCK;
    assert_int_equal(apply_one(node, COMMAND_TXN, unlock).status, STATE_REFUSED);
    (void)apply_one(node, COMMAND_LEASE_END, lease_op(COMMAND_OP_DELETE, 2, 0));
    assert_int_equal(revision_of(node, "l"), 0);
    node_close(node);
}

IN_FOLDER(a_new_lease_does_not_hold_the_locks_of_an_old_one_with_its_id)
{
    struct node *node = node_new();
    for (unsigned i = 0; i < 2; i++) {
        (void)apply_one(node, COMMAND_LEASE_SET, lease_op(COMMAND_OP_PUT, 1, 5000));
        (void)apply_one(node, COMMAND_LEASE_SET, lease_op(COMMAND_OP_PUT, 2, 5000));
        if (i == 0) {
            assert_int_equal(apply_one(node, COMMAND_TXN, lock("l", 1, 0)).status, 0);
            (void)apply_one(node, COMMAND_LEASE_END, lease_op(COMMAND_OP_DELETE, 1, 0));
        }
    }
    assert_int_equal(apply_one(node, COMMAND_TXN, lock("l", 2, 0)).status, 0);
    node_close(node);
}

/* ---- Keys that end at a time ---- */

static uint64_t expiring_revision;

static int expiring_see(void *context, const void *key, size_t key_len, uint64_t mod_revision,
                        uint64_t expires_ms)
{
    expiring_revision = mod_revision;
    assert_int_equal(key_len, 1);
    assert_int_equal(expires_ms, *(uint64_t *)context);
    return 0;
}

IN_FOLDER(a_key_ends_only_if_it_was_not_written_again)
{
    struct node *node = node_new();
    uint64_t ends = 5000;
    struct command_op op = put("t", "1");
    op.expires_ms = ends;
    assert_int_equal(apply(node, COMMAND_TXN, &op, 1).revision, 1);
    expiring_revision = 0;
    assert_int_equal(state_expiring(node->state, 4999, 10, expiring_see, &ends), 0);
    assert_int_equal(expiring_revision, 0);
    assert_int_equal(state_expiring(node->state, 5000, 10, expiring_see, &ends), 0);
    assert_int_equal(expiring_revision, 1);
    struct command_op expire = about(COMMAND_OP_DELETE, "t");
    expire.flags = 1;
    expire.expires_ms = ends;
    op.expires_ms = ends = 9000;
    assert_int_equal(apply(node, COMMAND_TXN, &op, 1).revision, 2);
    assert_int_equal(apply_one(node, COMMAND_EXPIRE, expire).revision, 2);
    expiring_revision = 0;
    assert_int_equal(state_expiring(node->state, 10000, 10, expiring_see, &ends), 0);
    assert_int_equal(expiring_revision, 2);
    expire.flags = 2;
    assert_int_equal(apply_one(node, COMMAND_EXPIRE, expire).revision, 3);
    assert_int_equal(revision_of(node, "t"), 0);
    expiring_revision = 0;
    assert_int_equal(state_expiring(node->state, 10000, 10, expiring_see, &ends), 0);
    assert_int_equal(expiring_revision, 0);
    node_close(node);
}

IN_FOLDER(a_transaction_waits_until_its_expired_key_is_deleted)
{
    struct node *node = node_new();
    struct command_op op = put("t", "1"), keeping = put("t", "2");
    op.expires_ms = 5000;
    keeping.options = COMMAND_KEEP_EXPIRY;
    assert_int_equal(apply_one(node, COMMAND_TXN, op).revision, 1);
    const struct command_op dependent[] = {guard("t", COMMAND_VERSION, 1), keeping,
                                           about(COMMAND_OP_DELETE, "t")};
    assert_int_equal(apply_one(node, COMMAND_TXN, dependent[0]).status, 0);
    clock_ahead_ms = 5000;
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(apply_one(node, COMMAND_TXN, dependent[i]).status, STATE_POSTPONED);
    }
    clock_ahead_ms = 0;
    assert_int_equal(revision_of(node, "t"), 1);
    node_close(node);
}

IN_FOLDER(a_late_renewal_does_not_revive_a_lease_that_is_ending)
{
    struct node *node = node_new();
    assert_int_equal(apply_one(node, COMMAND_LEASE_SET, lease_op(COMMAND_OP_PUT, 1, 9000)).status,
                     0);
    /* This leaves the row as the first part of a long end does. */
    apply_one(node, COMMAND_LEASE_LEFT, lease_op(COMMAND_OP_PUT, 1, STATE_LEASE_ENDS));
    assert_int_equal(apply_one(node, COMMAND_LEASE_LEFT, lease_op(COMMAND_OP_PUT, 1, 9000)).status,
                     STATE_NO_LEASE);
    node_close(node);
}
