/* Tests the simulation itself: a seed always gives the same story, and planted defects are
 * found. */
#include "lib/test.h"

#include "sim/sim_world.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define DURATION_MS     10000
#define BEFORE_TRIAL_MS 200 /* For the defects that a trial finds */

TEST(the_same_seed_is_the_same_story)
{
    uint64_t seed = random_seed();
    for (uint64_t i = 0; i < 5; i++) {
        struct sim_story story = {.seed = seed + i, .duration_ms = DURATION_MS};
        struct sim_result first = {0}, second = {0};
        if (!sim_story_run(&story, &first) || !sim_story_run(&story, &second)) {
            fail_msg("seed %llu: %s", (unsigned long long)story.seed, first.failure);
        }
        assert_true(first.events > 1000 && first.counts[SIM_COUNT_COMMITTED] > 10);
        assert_true(first.events == second.events);
        assert_true(first.hash == second.hash);
        assert_memory_equal(first.counts, second.counts, sizeof(first.counts));
    }
}

TEST(another_seed_is_another_story)
{
    struct sim_story story = {.seed = 1, .duration_ms = DURATION_MS};
    struct sim_result first = {0}, second = {0};
    assert_true(sim_story_run(&story, &first));
    story.seed = 2;
    assert_true(sim_story_run(&story, &second));
    assert_true(first.hash != second.hash);
}

/* Looks for a seed whose story has the expected violation. The same story again must have the same
 * result. */
static void is_found(enum sim_defect defect, enum sim_mood mood, uint64_t seeds, const char *by)
{
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct sim_story story = {
            .seed = seed, .duration_ms = DURATION_MS, .defect = defect, .mood = mood};
        struct sim_result result, again;
        if (sim_story_has(&story, SIM_PART_TRIAL)) {
            story.duration_ms = BEFORE_TRIAL_MS;
        }
        if (sim_story_run(&story, &result)) {
            continue;
        }
        print_message("found with seed %llu: %s\n", (unsigned long long)seed, result.failure);
        if (strstr(result.failure, by) == NULL) {
            continue; /* Another check has found it first */
        }
        assert_false(sim_story_run(&story, &again));
        assert_string_equal(again.failure, result.failure);
        assert_true(again.hash == result.hash);
        return;
    }
    fail_msg("not found with %llu seeds", (unsigned long long)seeds);
}

TEST(a_read_without_a_quorum_is_found)
{
    is_found(SIM_DEFECT_READ_WITHOUT_QUORUM, SIM_MOOD_ANY, 100, "not linearizable");
}

TEST(an_answer_before_the_commit_is_found)
{
    is_found(SIM_DEFECT_ANSWER_BEFORE_COMMIT, SIM_MOOD_ANY, 50, "not linearizable");
}

TEST(a_vote_that_is_not_stored_is_found)
{
    is_found(SIM_DEFECT_VOTE_NOT_STORED, SIM_MOOD_ELECTIONS, 500, "lead in term");
}

TEST(entries_that_were_confirmed_and_not_synced_are_found)
{
    is_found(SIM_DEFECT_ENTRIES_NOT_SYNCED, SIM_MOOD_ANY, 50, "which is committed");
}

TEST(an_entry_that_one_node_leaves_out_is_found)
{
    is_found(SIM_DEFECT_ENTRY_SKIPPED, SIM_MOOD_ANY, 50, "is not that of others");
}

TEST(an_entry_that_one_node_applies_twice_is_found)
{
    is_found(SIM_DEFECT_ENTRY_TWICE, SIM_MOOD_ANY, 50, "is not that of others");
}

TEST(a_session_that_goes_back_is_found)
{
    is_found(SIM_DEFECT_READ_ELSEWHERE, SIM_MOOD_ANY, 50, "and then");
}

TEST(a_trust_in_a_leader_that_does_not_end_is_found)
{
    is_found(SIM_DEFECT_TRUST_NOT_ENDED, SIM_MOOD_ANY, 100, "still counts as the leader");
}

TEST(a_default_read_without_promises_is_found)
{
    is_found(SIM_DEFECT_READ_BY_TRUST, SIM_MOOD_CALM, 50, "would answer default reads");
}

TEST(a_leader_that_cannot_write_and_leads_on_is_found)
{
    is_found(SIM_DEFECT_HANDOVER_IGNORED, SIM_MOOD_ANY, 50, "has come to lead");
}

TEST(a_guard_that_is_not_checked_is_found)
{
    is_found(SIM_DEFECT_GUARD_IGNORED, SIM_MOOD_ANY, 50, "was answered with");
}

TEST(a_request_that_is_forgotten_is_found)
{
    is_found(SIM_DEFECT_REQUEST_FORGOTTEN, SIM_MOOD_ANY, 50, "but its commands lead to");
}

TEST(a_lock_that_is_granted_twice_is_found)
{
    is_found(SIM_DEFECT_LOCK_GRANTED_TWICE, SIM_MOOD_ANY, 50, "is not as its commands say");
}

TEST(a_revision_for_the_delete_of_an_absent_key_is_found)
{
    is_found(SIM_DEFECT_DELETE_OF_NOTHING, SIM_MOOD_ANY, 100, "is not that of others");
}

TEST(a_version_that_the_previous_release_does_not_know_is_found)
{
    is_found(SIM_DEFECT_VERSION_IGNORED, SIM_MOOD_ANY, 50, "a version that it does not know");
}

TEST(a_watcher_that_misses_a_change_is_found)
{
    is_found(SIM_DEFECT_WATCH_MISSES, SIM_MOOD_ANY, 100, "which does not exist");
}

TEST(a_watcher_that_gets_a_change_twice_is_found)
{
    is_found(SIM_DEFECT_WATCH_REPEATS, SIM_MOOD_ANY, 100, "but it got");
}

TEST(a_repair_that_stores_other_bytes_is_found)
{
    is_found(SIM_DEFECT_COPY_NOT_VERIFIED, SIM_MOOD_ANY, 50, "has not repaired");
}

TEST(pages_that_are_not_rebased_are_found)
{
    is_found(SIM_DEFECT_PAGES_NOT_REBASED, SIM_MOOD_CALM, 50, "a page is not the store");
}

TEST(results_that_are_not_rebased_after_the_commit_are_found)
{
    is_found(SIM_DEFECT_RESULTS_NOT_REBASED, SIM_MOOD_CALM, 50, "has other results");
}

TEST(a_compare_without_its_guard_is_found)
{
    is_found(SIM_DEFECT_READ_NOT_GUARDED, SIM_MOOD_CALM, 50, "has other results");
}

TEST(a_wait_from_the_wrong_revision_is_found)
{
    is_found(SIM_DEFECT_WAIT_FROM_NOW, SIM_MOOD_CALM, 50, "has missed the change");
}

TEST(a_quota_that_overlooks_writes_in_flight_is_found)
{
    is_found(SIM_DEFECT_IN_FLIGHT_NOT_COUNTED, SIM_MOOD_CALM, 50, "exceeds a quota");
}

TEST(a_watcher_that_gets_an_erased_version_is_found)
{
    is_found(SIM_DEFECT_ERASED_WATCHED, SIM_MOOD_CALM, 100, "which is erased");
}

TEST(an_erased_value_that_stays_in_a_file_is_found)
{
    is_found(SIM_DEFECT_PURGE_OF_ONE_KEY, SIM_MOOD_CALM, 100, "has the erased value");
}

TEST(a_renewal_without_a_majority_is_found)
{
    is_found(SIM_DEFECT_RENEWAL_UNCONFIRMED, SIM_MOOD_CALM, 50, "confirms a renewal");
}

TEST(a_new_leader_that_adds_no_time_to_leases_is_found)
{
    is_found(SIM_DEFECT_LEASES_NOT_EXTENDED, SIM_MOOD_CALM, 50, "a lease has ended");
}

TEST(an_ended_connection_that_counts_as_proof_is_found)
{
    is_found(SIM_DEFECT_END_IS_PROOF, SIM_MOOD_CALM, 50, "has caused an election");
}

TEST(a_failover_that_waits_for_the_timeout_is_found)
{
    is_found(SIM_DEFECT_REFUSAL_IGNORED, SIM_MOOD_CALM, 50, "no successor has committed");
}

TEST(a_rebuild_that_refuses_a_state_from_before_its_join_is_found)
{
    is_found(SIM_DEFECT_EARLY_STATE_REFUSED, SIM_MOOD_CALM, 1, "wait for each other");
}

TEST(a_read_error_that_counts_as_damage_is_found)
{
    is_found(SIM_DEFECT_UNREADABLE_IS_DAMAGED, SIM_MOOD_CALM, 1, "do not return");
}

TEST(a_vote_that_forgets_a_damaged_entry_is_found)
{
    is_found(SIM_DEFECT_DAMAGED_IS_TORN, SIM_MOOD_CALM, 1, "which is committed");
}

TEST(a_member_that_serves_a_differing_state_is_found)
{
    is_found(SIM_DEFECT_STATE_NOT_COMPARED, SIM_MOOD_CALM, 1, "its state differs");
}

int main(void)
{
    if (access("/dev/shm", W_OK) == 0) {
        setenv("TMPDIR", "/dev/shm", 0);
    }
    return test_run();
}
