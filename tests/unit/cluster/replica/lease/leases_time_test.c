/* How the leader measures the time of leases: without a replica around it, by a clock that the test
 * sets. The functions that leases.c calls are defined here. */
#include "lib/test.h"

#include "cluster/replica/leadership.h"
#include "cluster/replica/lease/leases.h"
#include "cluster/replica/lease/timekeeper.h"
#include "cluster/replica/operation_return.h"
#include "cluster/replica/parts.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/stage.h"
#include "state/command/codec.h"

#include <stdlib.h>
#include <string.h>

#define ELECTION_MS 1000
#define LEASE       77

static struct replica *tested;
static uint64_t now_ms;
static bool is_deposed; /* Another node leads, and this one has not noticed */
static bool leads;
static struct state_lease stored;  /* The only row; id 0: there is none */
static struct command_op proposed; /* The last operation that was proposed */
static enum command_type proposed_type;
static unsigned n_proposed;
static int returned; /* Status of the last operation that was returned */
static uint64_t returned_left_ms;

/* ---- What is around leases.c ---- */

uint64_t replica_now_ms(const struct replica *replica)
{
    return now_ms;
}

int replica_not_leader_status(struct replica *replica)
{
    return REPLICA_NO_LEADER;
}

bool leadership_is_established(const struct replica *replica)
{
    return leads;
}

bool timekeeper_is_ready(const struct replica *replica)
{
    return leads;
}

struct timekeeper_time timekeeper_now(const struct replica *replica)
{
    return (struct timekeeper_time){0};
}

int driver_confirm(struct driver *driver, driver_read_done done, void *owner)
{
    done(owner, leads && !is_deposed ? 0 : RAFT_NOTLEADER, 0);
    return 0;
}

int driver_read_witnessed(struct driver *driver, struct driver_witness witness,
                          driver_read_done done, void *owner)
{
    return driver_confirm(driver, done, owner);
}

int state_leases(struct state *state, state_lease_visit visit, void *context)
{
    return stored.id != 0 ? visit(context, &stored) : 0;
}

int state_lease_find(struct state *state, uint64_t lease, state_lease_visit visit, void *context)
{
    return visit(context, &stored);
}

int state_lease_keys(struct state *state, uint64_t lease, state_key_visit visit, void *context)
{
    return 0;
}

const struct state_import *state_import(const struct state *state)
{
    static const struct state_import none;
    return &none;
}

uint64_t state_expires_first_ms(const struct state *state)
{
    return UINT64_MAX;
}

bool state_leases_preload(struct state *state, uint64_t lease, size_t keys_max)
{
    return true;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): as state.h declares it */
bool state_expiring_preload(struct state *state, uint64_t *until_ms, size_t n_max)
{
    return true;
}

int state_expiring(struct state *state, uint64_t until_ms, size_t n_max, state_expiring_visit visit,
                   void *context)
{
    return 0;
}

void operation_return(struct replica *replica, struct replica_operation *operation, int status)
{
    returned = status;
    returned_left_ms = operation->lease->left_ms;
    free(operation->lease->text);
    free(operation->lease);
    free(operation);
}

/* Applies nothing yet: see applied(). */
raft_index write_own(struct replica *replica, void *command, size_t bytes)
{
    struct command_view view;
    assert_int_equal(command_decode(command, bytes, &view), 0);
    proposed_type = view.type;
    command_view_next(&view, &proposed);
    assert_int_equal(command_id_decode(proposed.key), LEASE);
    free(command);
    return ++n_proposed;
}

/* ---- Tests ---- */

/* The last command is committed, and changes the state. */
static void applied(void)
{
    stored.left_ms = proposed_type == COMMAND_LEASE_LEFT ? proposed.flags : 0;
    leases_changed(tested, &stored);
    stored.id = stored.left_ms != 0 ? stored.id : 0;
}

static void pass(uint64_t ms)
{
    for (uint64_t end_ms = now_ms + ms; now_ms < end_ms;) {
        now_ms += REPLICA_HOUSEKEEPING_MS;
        leases_turn(tested);
    }
}

static void lease_make(uint64_t ttl_ms)
{
    stored = (struct state_lease){.id = LEASE, .ttl_ms = ttl_ms, .left_ms = ttl_ms, .text = ""};
    leases_changed(tested, &stored);
}

static int ask(enum replica_operation_type type)
{
    struct replica_operation *operation = calloc(1, sizeof(*operation));
    struct replica_lease *lease = calloc(1, sizeof(*lease));
    assert_true(operation != NULL && lease != NULL);
    lease->id = LEASE;
    operation->type = type;
    operation->lease = lease;
    returned = 1;
    queue_activate(operation);
    leases_take(tested, operation);
    return returned;
}

static int renew(void)
{
    return ask(REPLICA_LEASE_RENEW);
}

static void leader_change(void)
{
    leads = false;
    leases_forget(tested, REPLICA_NO_LEADER);
    pass(REPLICA_HOUSEKEEPING_MS);
    leads = true;
    pass(REPLICA_HOUSEKEEPING_MS);
}

static int set_up(void **state)
{
    tested = calloc(1, sizeof(*tested));
    assert_non_null(tested);
    assert_true(parts_allocate(tested));
    tested->options.election_timeout_ms = ELECTION_MS;
    now_ms = 5000000;
    is_deposed = false;
    leads = true;
    stored = (struct state_lease){0};
    n_proposed = 0;
    leases_turn(tested);
    return 0;
}

static int tear_down(void **state)
{
    leases_forget(tested, REPLICA_SHUTDOWN);
    parts_free(tested);
    free(tested);
    return 0;
}

TEST_WITH(a_lease_ends_after_its_time, set_up, tear_down)
{
    lease_make(30000);
    pass(20000);
    assert_int_equal(renew(), 0);
    pass(30000);
    assert_int_equal(n_proposed, 0);
    pass(200);
    assert_int_equal(n_proposed, 1);
    assert_int_equal(proposed_type, COMMAND_LEASE_END);
    applied();
    assert_int_equal(renew(), REPLICA_NO_LEASE);
}

TEST_WITH(nobody_hears_of_an_end_before_it_is_applied, set_up, tear_down)
{
    lease_make(2000);
    pass(2500);
    assert_int_equal(ask(REPLICA_LEASE_GET), 0);
    assert_int_equal(returned_left_ms, 0);
    assert_int_equal(renew(), 1); /* No answer yet */
    leader_change();
    assert_int_equal(returned, REPLICA_NO_LEADER);
    assert_int_equal(renew(), 0);

    pass(2500 + ELECTION_MS);
    assert_int_equal(renew(), 1);
    applied();
    assert_int_equal(returned, REPLICA_NO_LEASE);
    assert_int_equal(ask(REPLICA_LEASE_GET), REPLICA_NO_LEASE);
}

TEST_WITH(a_lease_has_ended_with_the_first_part_of_its_keys, set_up, tear_down)
{
    lease_make(2000);
    pass(2500);
    assert_int_equal(renew(), 1);
    stored.left_ms = STATE_LEASE_ENDS;
    leases_changed(tested, &stored);
    assert_int_equal(returned, REPLICA_NO_LEASE);
    leader_change();
    assert_int_equal(renew(), REPLICA_NO_LEASE);
}

/* In the state, the remaining times 0 and 1 mean that the lease's end was applied. */
TEST_WITH(a_lease_at_its_deadline_gets_no_remaining_time, set_up, tear_down)
{
    lease_make(600000);
    struct leases *leases = tested->leases;
    const uint64_t deadline_ms = leases->first_ms;
    /* The end waits, as it does while too many others expire. */
    leases->first_ms = UINT64_MAX;
    for (leases->clock_ms = deadline_ms - 1; leases->clock_ms <= deadline_ms + 1;
         leases->clock_ms++) {
        leases->note_ms = 0;
        leases_turn(tested);
        assert_int_equal(n_proposed, 0);
    }
}

TEST_WITH(an_end_that_got_lost_is_proposed_again, set_up, tear_down)
{
    lease_make(2000);
    pass(2500);
    assert_int_equal(n_proposed, 1);
    pass(1000);
    assert_int_equal(n_proposed, 2);
    applied();
    pass(5000);
    assert_int_equal(n_proposed, 2);
}

TEST_WITH(time_in_which_the_loop_stands_still_does_not_count, set_up, tear_down)
{
    lease_make(2000);
    pass(1000);
    now_ms += 60000;
    pass(500);
    assert_int_equal(n_proposed, 0);
    pass(1000);
    assert_int_equal(n_proposed, 1);
}

TEST_WITH(a_deposed_leader_that_has_not_noticed_renews_nothing, set_up, tear_down)
{
    lease_make(2000);
    is_deposed = true;
    assert_int_equal(renew(), REPLICA_NO_LEADER);
}

TEST_WITH(a_renewal_just_before_a_late_turn_gives_the_whole_time, set_up, tear_down)
{
    lease_make(2000);
    now_ms += 500;
    assert_int_equal(renew(), 0);
    leases_turn(tested);
    pass(1900);
    assert_int_equal(n_proposed, 0);
}

TEST_WITH(a_new_leader_gives_a_short_lease_its_whole_time, set_up, tear_down)
{
    lease_make(30000);
    pass(25000);
    leader_change();
    pass(30000);
    assert_int_equal(n_proposed, 0);
    pass(ELECTION_MS + 200);
    assert_int_equal(n_proposed, 1);
}

TEST_WITH(a_new_leader_goes_on_with_a_long_lease, set_up, tear_down)
{
    lease_make(600000);
    for (int i = 0; i < 5; i++) {
        pass(60000);
        assert_int_equal(proposed_type, COMMAND_LEASE_LEFT);
        applied();
    }
    assert_in_range(stored.left_ms, 300000, 360000);
    leader_change();
    n_proposed = 0;
    while (n_proposed == 0 || proposed_type != COMMAND_LEASE_END) {
        unsigned n = n_proposed;
        pass(REPLICA_HOUSEKEEPING_MS);
        if (n_proposed > n && proposed_type == COMMAND_LEASE_LEFT) {
            applied();
        }
    }
    assert_in_range(now_ms - 5000000, 600000, 600000 + 60000 + 3 * ELECTION_MS);
}

/* Even if none leads for long. */
TEST_WITH(a_long_lease_ends_though_leaders_change_often, set_up, tear_down)
{
    lease_make(600000);
    while (proposed_type != COMMAND_LEASE_END) {
        pass(10000);
        if (proposed_type == COMMAND_LEASE_LEFT) {
            applied();
        }
        leader_change();
        assert_true(now_ms < 5000000 + 2 * 600000);
    }
}

TEST_WITH(a_renewal_waits_until_the_next_leader_would_know, set_up, tear_down)
{
    lease_make(600000);
    pass(120000);
    applied();
    n_proposed = 0;
    assert_int_equal(renew(), 1); /* No answer yet */
    assert_int_equal(n_proposed, 1);
    assert_int_equal(proposed.flags, 600000);
    applied();
    assert_int_equal(returned, 0);
    assert_int_equal(renew(), 0);
    assert_int_equal(n_proposed, 1);
    assert_int_equal(stored.left_ms, 600000);
}

TEST_WITH(who_waits_for_a_renewal_hears_of_the_leader_s_end, set_up, tear_down)
{
    lease_make(600000);
    pass(120000);
    applied();
    assert_int_equal(renew(), 1);
    leases_forget(tested, REPLICA_NOT_LEADER);
    assert_int_equal(returned, REPLICA_NOT_LEADER);
    leads = false;
    assert_int_equal(renew(), REPLICA_NO_LEADER);
}
