/* What a follower makes of the leader's read index, and what it then sends to others. */
#include "cluster/replica/parts.h"
#include "cluster/replica/replica_private.h"

#include "cluster/replica/health/agreement.h"
#include "cluster/replica/health/status_report.h"
#include "cluster/replica/transfer/manifest.h"
#include "lib/temp_folder.h"
#include "lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define START    10
#define REVISION 5
#define HASH     77

void wake_skip(struct replica *of) __asm__("__wrap_replica_loop_wake");
void position_tell(struct tiers *tiers,
                   struct tiers_position *ret_position) __asm__("__wrap_tiers_position_applied");

static struct replica replica;

void wake_skip(struct replica *of)
{
}

void position_tell(struct tiers *tiers, struct tiers_position *ret_position)
{
    *ret_position = (struct tiers_position){replica.driver.applied, REVISION, HASH};
}

static void follower_start(raft_index applied, const char *manifest_path)
{
    parts_free(&replica);
    memset(&replica, 0, sizeof(replica));
    assert_true(parts_allocate(&replica));
    log_cache_open(&replica.driver.log, 1);
    replica.driver.applied = applied;
    replica.options.manifest_path = manifest_path;
    agreement_open(&replica);
}

TEST(a_state_unlike_the_leaders_is_neither_read_nor_copied)
{
    follower_start(START, NULL);
    assert_false(agreement_allows_read(&replica, START, agreement_fingerprint(REVISION, HASH + 1)));
    assert_false(agreement_allows_read(&replica, START, agreement_fingerprint(REVISION + 1, HASH)));
    assert_false(agreement_allows_copy(&replica));
    /* The next leader may agree. */
    assert_true(agreement_allows_read(&replica, START, agreement_fingerprint(REVISION, HASH)));
    assert_true(agreement_allows_copy(&replica));
}

TEST(a_state_beyond_the_leaders_log_is_outvoted_for_good)
{
    follower_start(START, NULL);
    assert_false(agreement_allows_read(&replica, START - 1, 0));
    assert_false(agreement_allows_read(&replica, START, agreement_fingerprint(REVISION, HASH)));
    assert_int_equal(replica.agreement->standing, AGREEMENT_OUTVOTED);
}

TEST(a_report_without_a_fingerprint_holds_reads_back_but_stops_nobody)
{
    follower_start(START, NULL);
    replica.reports->state_differs = true;
    assert_false(agreement_allows_read(&replica, START, 0));
    replica.reports->state_differs = false;
    assert_true(agreement_allows_read(&replica, START, 0));
}

TEST(a_state_that_came_without_a_term_may_have_any_until_it_moves_on)
{
    char folder[TEMP_FOLDER_PATH_BYTES], path[TEMP_FOLDER_PATH_BYTES + 16];
    struct manifest manifest = {.index = START, .configuration_index = START};
    void *bytes;
    size_t n;
    temp_folder_make(folder);
    snprintf(path, sizeof(path), "%s/manifest", folder);
    assert_int_equal(raft_configuration_add(&manifest.configuration, 1, "a:1", RAFT_VOTER), 0);
    assert_int_equal(manifest_encode(&manifest, &bytes, &n), 0);
    assert_int_equal(manifest_store(path, manifest.term, bytes, n), 0);
    free(bytes);
    manifest_close(&manifest);

    assert_int_equal(manifest_load(path, &manifest), RAFT_NOTFOUND);
    follower_start(START, path);
    assert_int_equal(replica.driver.dissent.term_max, UINT64_MAX);
    follower_start(START + 1, path);
    assert_int_equal(replica.driver.dissent.term_max, replica.driver.disk_term);
    temp_folder_remove(folder);
}
