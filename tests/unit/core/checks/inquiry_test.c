/* Whom the leader of five voters waits for, and how large its questions get. The test plays the replica. */
#include "core/checks/inquiry.h"

#include "lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OTHERS 4

static struct inquiries inquiries;
static struct inquiry inquiry;
static struct replica_operation *questions[OTHERS];
static const struct catalog_item *passing, *critical;

uint64_t replica_raft_id(const struct replica *replica)
{
    return OTHERS + 1;
}

/* The sixth member is an observer. */
void replica_status(const struct replica *replica, struct replica_status *ret_status)
{
    *ret_status = (struct replica_status){.n_members = OTHERS + 2};
    for (size_t i = 0; i < OTHERS + 2; i++) {
        ret_status->members[i] = (struct replica_member){
            .raft_id = i + 1,
            .role = i <= OTHERS ? REPLICA_MEMBER_VOTER : REPLICA_MEMBER_OBSERVER,
            .answers = true};
    }
}

int replica_submit(struct replica *replica, struct replica_operation *operation)
{
    assert_in_range(operation->asked, 1, OTHERS);
    assert_null(questions[operation->asked - 1]);
    questions[operation->asked - 1] = operation;
    return 0;
}

struct replica_operation *replica_ask_new(const char *member, const void *question, size_t bytes)
{
    struct replica_operation *operation = calloc(1, sizeof(*operation));
    operation->message = strndup(question, bytes);
    return operation;
}

void replica_operation_free(struct replica_operation *operation)
{
    if (operation != NULL) {
        free(operation->message);
        free(operation);
    }
}

/* The voter gives this vote on all that it is asked for. Returns how many checks those are. */
static size_t answer(size_t voter, enum witness_vote vote, int status)
{
    inquiries_turn(&inquiries, "leader");
    struct replica_operation *operation = questions[voter];
    assert_non_null(operation);
    json_t *question = json_loads(operation->message, 0, NULL), *votes = json_array();
    const json_t *checks = json_object_get(question, "checks");
    const size_t n = json_array_size(checks);
    for (size_t i = 0; i < n; i++) {
        const json_t *entry = json_array_get(checks, i);
        const json_t *ticket = json_is_array(entry) ? json_array_get(entry, 0) : entry;
        json_array_append_new(votes, json_pack("[Iis]", json_integer_value(ticket), (int)vote, ""));
    }
    free(operation->message);
    operation->message = json_dumps(votes, 0);
    operation->message_bytes = strlen(operation->message);
    operation->status = status;
    inquiries_take(&inquiries, operation);
    replica_operation_free(operation);
    questions[voter] = NULL;
    json_decref(question);
    json_decref(votes);
    return n;
}

/* The voters in the mask go on answering. */
static enum inquiry_verdict verdict_after(uint64_t ms, unsigned answering)
{
    (void)inquiry_judge(&inquiries, &inquiry, true);
    inquiries.now_ms += ms;
    for (size_t i = 0; i < OTHERS; i++) {
        if ((answering >> i & 1) != 0) {
            inquiries.seats[i].answered_ms = inquiries.now_ms;
        }
    }
    return inquiry_judge(&inquiries, &inquiry, true);
}

static int set_up(void **state)
{
    struct catalog_item check = {
        .kind = CATALOG_CHECK, .node = "n", .id = "c", .type = "tcp", .output = "x"};
    passing = catalog_item_copy(&check);
    check.status = CATALOG_CRITICAL;
    critical = catalog_item_copy(&check);
    inquiries = (struct inquiries){.now_ms = 1};
    inquiry = (struct inquiry){0};
    inquiry_open(&inquiries, &inquiry, passing);
    return 0;
}

static int tear_down(void **state)
{
    while (inquiries.first != NULL) {
        inquiry_close(&inquiries, inquiries.first);
    }
    for (size_t i = 0; i < OTHERS; i++) {
        replica_operation_free(questions[i]);
        questions[i] = NULL;
    }
    catalog_shared_release(passing);
    catalog_shared_release(critical);
    return 0;
}

TEST_WITH(two_blind_voters_do_not_decide, set_up, tear_down)
{
    answer(0, WITNESS_CRITICAL, 0);
    assert_int_equal(verdict_after(4000, 0xf), INQUIRY_PENDING);
    answer(3, WITNESS_PASSING, 0);
    assert_int_equal(verdict_after(0, 0xf), INQUIRY_REACHED);
    assert_int_equal(inquiry.voter, 4);
}

TEST_WITH(a_majority_waits_only_briefly_for_two_blind_voters, set_up, tear_down)
{
    answer(0, WITNESS_CRITICAL, 0);
    answer(1, WITNESS_CRITICAL, 0);
    assert_int_equal(verdict_after(0, 0xf), INQUIRY_PENDING);
    assert_int_equal(verdict_after(2000, 0xf), INQUIRY_FAILED);
}

TEST_WITH(the_voter_that_saw_the_service_last_gets_its_time, set_up, tear_down)
{
    inquiry.voter = 4;
    answer(0, WITNESS_CRITICAL, 0);
    answer(1, WITNESS_CRITICAL, 0);
    assert_int_equal(verdict_after(4000, 0xf), INQUIRY_PENDING);
    answer(3, WITNESS_CRITICAL, 0);
    assert_int_equal(verdict_after(0, 0xf), INQUIRY_FAILED);
}

TEST_WITH(nobody_waits_for_abstaining_silent_or_lagging_voters, set_up, tear_down)
{
    answer(0, WITNESS_ABSTAINS, 0);
    answer(1, WITNESS_PASSING, REPLICA_UNREACHABLE);
    answer(2, WITNESS_ABSTAINS, 0);
    answer(3, WITNESS_UNKNOWN, 0);
    assert_int_equal(verdict_after(3000, 0xd), INQUIRY_PENDING);
    for (int i = 1; i < 30; i++) {
        answer(3, WITNESS_UNKNOWN, 0);
    }
    assert_int_equal(verdict_after(0, 0xd), INQUIRY_FAILED);
}

TEST_WITH(ten_thousand_failures_take_turns_and_delay_no_news, set_up, tear_down)
{
    static struct inquiry many[10000];
    inquiry_close(&inquiries, &inquiry);
    for (size_t i = 0; i < 10000; i++) {
        inquiry_open(&inquiries, &many[i], critical);
    }
    inquiry_open(&inquiries, &inquiry, passing);
    size_t n = answer(0, WITNESS_PASSING, 0);
    assert_int_equal(verdict_after(0, 0xf), INQUIRY_REACHED);
    while (n <= 10000) {
        const size_t more = answer(0, WITNESS_PASSING, 0);
        assert_in_range(more, 1, WITNESS_CHECKS_MAX / 2);
        n += more;
    }
    assert_int_equal(inquiry_judge(&inquiries, &many[9999], true), INQUIRY_REACHED);
}
