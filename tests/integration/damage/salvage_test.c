/* A node without other members serves beside damage in its index, and a salvage gives up only what is damaged. */
#include "integration/damage/salvage_fixture.h"

#include "tiers/warm/lmdb/layout.h"

/* Returns the number of flushes so far. */
static uint64_t neighbours_write(const struct cluster *cluster)
{
    expect(NODE(cluster, 0), "PUT /key/k060 %s", 200, "", value_of(60));
    expect(NODE(cluster, 0), "PUT /key/k140 %s", 200, "", value_of(140));
    return cluster_status_number(cluster, 0, "tiers.flushes");
}

/* Gives a key of a stopped node the value that item_harm() looks for. */
static void large_put(struct cluster *cluster, int key)
{
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "PUT /key/k%03d %s", 200, "", key, large_of(key));
    cluster_node_stop(cluster, 0);
}

BACKUP_TEST(a_damaged_block_fails_only_its_keys)
{
    struct cluster *cluster = filled();
    harm(cluster, value_of(100), VALUE_BYTES, 0, DAMAGE_ZERO);
    cluster_node_run(cluster, 0);
    const size_t n_hidden = keys_expect(cluster, 500);
    assert_in_range(n_hidden, 1, 10);
    expect(NODE(cluster, 0, .headers = {"If-None-Match: *"}), "PUT /key/k100 new", 500, "~salvage");
    expect(NODE(cluster, 0), "GET /key/k100", 500, "~\"reason\":\"index\"");
    TIERKV(3, "salvage", cluster, "del", "--force", "--prefix", "k");
    TIERKV(3, "the list is incomplete\n", cluster, "list", "k", "--keys");
    TIERKV(3, "--skip-damaged", cluster, "backup", file);
    TIERKV(3, "salvage", cluster, "list", "k");
    TIERKV(0, "k001", cluster, "list", "k00");
    /* More flushes than the index has room for runs, on both sides of the block. */
    WAIT_UNTIL(neighbours_write(cluster) >= 60);
    fill(cluster); /* Its keys lie behind the block */
    WAIT_UNTIL(cluster_status_number(cluster, 0, "tiers.cold_bytes") >= 25u << 20);
    assert_int_equal(keys_expect(cluster, 500), n_hidden);
    cluster_wait_logged(cluster, 0, "has a block that fails its check", 1);
    TIERKV(1, "keys after \"k09", cluster, "health");
    TIERKV(0, "lacks what the damaged index hides", cluster, "backup", file, "--skip-damaged");
    TIERKV(0, "intact, but lacks", cluster, "backup", "--check", file);
    struct cluster *restored = cluster_restore(1);
    assert_int_equal(keys_expect(restored, 404), n_hidden);
    cluster_stop(restored);
    cluster_node_stop(cluster, 0);

    salvage_set(cluster, "preview");
    start_fails(cluster, "keys in a range are lost");
    salvage_set(cluster, "on");
    cluster_node_run(cluster, 0);
    assert_int_equal(keys_expect(cluster, 404), n_hidden);
    expect(NODE(cluster, 0), "PUT /key/k100 new", 200, "");
    TIERKV(0, "revision", cluster, "backup", file);
    cluster_stop(cluster);
}

/* The block's checksum covers such values, and they have no digest that could fail. */
BACKUP_TEST(a_damaged_tiny_value_fails_its_block)
{
    struct cluster *cluster = cluster_start(1, (const char *const[]){"--flush-interval=1m", NULL});
    for (int i = 0; i < KEYS; i++) {
        expect(NODE(cluster, 0), "PUT /key/k%03d %s", 200, "", i, value_of(i));
    }
    expect(NODE(cluster, 0), "PUT /key/k100-tiny a-tiny-value", 200, "");
    cluster_node_stop(cluster, 0);
    harm(cluster, "a-tiny-value", 12, 0, DAMAGE_FLIP);
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "GET /key/k100-tiny", 500, "~\"reason\":\"index\"");
    const size_t n_hidden = keys_expect(cluster, 500);
    assert_in_range(n_hidden, 1, 10);
    cluster_node_stop(cluster, 0);
    salvage_set(cluster, "on");
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "GET /key/k100-tiny", 404, "");
    assert_int_equal(keys_expect(cluster, 404), n_hidden);
    cluster_stop(cluster);
}

BACKUP_TEST(a_damaged_item_becomes_a_lost_value)
{
    struct cluster *cluster = filled();
    large_put(cluster, 100);
    item_harm(cluster, 100);
    cluster_node_run(cluster, 0);
    assert_int_equal(keys_expect(cluster, 500), 1);
    eventually(NODE(cluster, 0), "GET /status", 200, "{'damage':{'hidden':[{'key':'k100'}]}}");
    TIERKV(0, "lacks the value of k100", cluster, "backup", file, "--skip-damaged");
    cluster_node_stop(cluster, 0);
    salvage_set(cluster, "on");
    cluster_node_run(cluster, 0);
    assert_int_equal(keys_expect(cluster, 500), 1);
    eventually(NODE(cluster, 0), "GET /status", 200, "~k100");
    TIERKV(0, "lacks the value of k100", cluster, "backup", file, "--skip-damaged");
    expect(NODE(cluster, 0), "PUT /key/k100 %s", 200, "", value_of(100));
    assert_int_equal(keys_expect(cluster, 500), 0);
    cluster_stop(cluster);
}

/* The node runs, so it does not know of the damage. One key is in the hot tier, and only its flush meets it. */
BACKUP_TEST(a_write_that_meets_the_damage_first_clears_its_key)
{
    for (int first = 0; first < 3; first++) {
        struct cluster *cluster = filled();
        cluster_node_run(cluster, 0);
        WAIT_UNTIL(cluster_status_number(cluster, 0, "tiers.warm_scrubs") > 0);
        if (first == 1) {
            expect(NODE(cluster, 0), "GET /key/k100?raw", 200, "");
        }
        harm(cluster, value_of(100), VALUE_BYTES, 0, DAMAGE_ZERO);
        if (first == 2) {
            expect(NODE(cluster, 0, .headers = {"If-None-Match: *"}), "PUT /key/k100 x", 500, "");
        }
        expect(NODE(cluster, 0), "PUT /key/k100 %s", 200, "", value_of(100));
        eventually(NODE(cluster, 0), "GET /status", 200, "{'damage':{'index':true}}");
        for (int i = 0; i < KEYS; i++) {
            if (ask(NODE(cluster, 0), "GET /key/k%03d?raw", i) == 500) {
                expect(NODE(cluster, 0), "DELETE /key/k%03d", 200, "", i);
                expect(NODE(cluster, 0), "GET /key/k%03d", 404, "", i);
            }
        }
        const size_t n_deleted = keys_expect(cluster, 404);
        assert_in_range(n_deleted, 1, 10);
        if (first == 0) {
            cluster_node_kill(cluster, 0);
        } else {
            cluster_node_stop(cluster, 0);
        }
        cluster_node_run(cluster, 0);
        assert_int_equal(keys_expect(cluster, 404), n_deleted);
        cluster_node_stop(cluster, 0);
        salvage_set(cluster, "on");
        cluster_node_run(cluster, 0);
        assert_int_equal(keys_expect(cluster, 404), n_deleted);
        TIERKV(0, "revision", cluster, "backup", file);
        cluster_stop(cluster);
    }
}

/* Merges remove the damaged item, so only the state hash is wrong in the end. */
BACKUP_TEST(an_overwritten_item_can_still_be_salvaged)
{
    struct cluster *cluster = filled();
    large_put(cluster, 100);
    item_harm(cluster, 100);
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "PUT /key/k100 %s", 200, "", value_of(100));
    WAIT_UNTIL(neighbours_write(cluster) >= 60);
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 0);
    TIERKV(0, "revision", cluster, "backup", file, "--skip-damaged");
    TIERKV(0, "complete", cluster, "backup", "--check", file);
    cluster_node_stop(cluster, 0);
    salvage_set(cluster, "on");
    cluster_node_run(cluster, 0);
    assert_int_equal(keys_expect(cluster, 500), 0);
    expect(NODE(cluster, 0), "GET /status", 200, "{'damage':{'index':false}}");
    cluster_stop(cluster);
}

BACKUP_TEST(hidden_keys_do_not_stop_leases_and_expiry)
{
    struct cluster *cluster = cluster_start(1, flags);
    expect(NODE(cluster, 0), "POST /lease {'lease':'7','ttl':'1h'}", 200, "");
    expect(NODE(cluster, 0), "PUT /key/leased?lease=7 %s", 200, "", large_of(1));
    expect(NODE(cluster, 0), "PUT /key/also-leased?lease=7 x", 200, "");
    expect(NODE(cluster, 0), "PUT /key/rewritten?ttl=8s %s", 200, "", large_of(2));
    expect(NODE(cluster, 0), "PUT /key/ends?ttl=8s %s", 200, "", large_of(3));
    expect(NODE(cluster, 0), "PUT /key/last?ttl=9s x", 200, "");
    cluster_node_stop(cluster, 0);
    for (int i = 1; i <= 3; i++) {
        item_harm(cluster, i);
    }
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "PUT /key/rewritten stays", 200, "");
    expect(NODE(cluster, 0), "DELETE /lease/7", 200, "");
    expect(NODE(cluster, 0), "GET /key/also-leased", 404, "");
    expect(NODE(cluster, 0), "GET /key/leased", 500, "");
    eventually(NODE(cluster, 0), "GET /key/last", 404, "");
    eventually(NODE(cluster, 0), "GET /key/ends", 404, "");
    expect(NODE(cluster, 0), "GET /key/rewritten?raw", 200, "=stays");
    cluster_stop(cluster);
}

BACKUP_TEST(damaged_records_are_named_and_given_up)
{
    static const unsigned char ttl_ms[8] = {0x18, 0xfa, 0x4a}; /* 4,913,688 */
    struct cluster *cluster = cluster_start(1, flags);
    expect(NODE(cluster, 0), "POST /lease {'lease':'7','ttl':'4913688ms'}", 200, "");
    expect(NODE(cluster, 0), "PUT /key/leased?lease=7 x", 200, "");
    expect(NODE(cluster, 0),
           "PUT /roles/staff {'grants':[{'prefix':'of-the-role/','allow':['read']}]}", 200, "");
    expect(NODE(cluster, 0), "PUT /users/ann {'roles':['staff']}", 200, "");
    expect(NODE(cluster, 0), "PUT /rules/few {'prefix':'of-the-rule/','keys':1}", 200, "");
    TIERKV(1, "", cluster, "erase", "--prefix", "of-the-erasure/");
    cluster_wait_logged(cluster, 0, "erased versions have left the files", 1);
    cluster_node_stop(cluster, 0);
    harm(cluster, ttl_ms, sizeof(ttl_ms), 0, DAMAGE_FLIP);
    harm(cluster, "of-the-", 7, 0, DAMAGE_FLIP);
    harm(cluster, "6f662d7468652d726f6c652f", 24, 0, DAMAGE_FLIP); /* The role's prefix */
    start_fails(cluster, "--salvage=preview");

    salvage_set(cluster, "on");
    cluster_node_run(cluster, 0);
    assert_int_equal(cluster_logged(cluster, 0, "a record is lost"), 4);
    expect(NODE(cluster, 0), "GET /roles/staff", 404, "");
    expect(NODE(cluster, 0), "GET /users/ann", 200, "");
    expect(NODE(cluster, 0), "GET /rules/few", 404, "");
    expect(NODE(cluster, 0), "GET /key/leased?raw", 200, "=x");
    expect(NODE(cluster, 0), "DELETE /lease/7", 200, "");
    expect(NODE(cluster, 0), "GET /key/leased", 404, "");
    TIERKV(1, "", cluster, "erase", "--prefix", "other/");
    eventually(NODE(cluster, 0), "GET /status", 200, "{'erasures':2,'erasures_pending':0}");
    cluster_stop(cluster);
}

BACKUP_TEST(a_damaged_key_of_a_lease_leads_to_the_salvage)
{
    struct cluster *cluster = cluster_start(1, (const char *const[]){"--flush-interval=1m", NULL});
    expect(NODE(cluster, 0), "POST /lease {'lease':'7','ttl':'1h'}", 200, "");
    /* In one block the index shortens the second key, so only the record has all of it. */
    expect(NODE(cluster, 0), "PUT /key/leased-key-first x", 200, "");
    expect(NODE(cluster, 0), "PUT /key/leased-key-number-two?lease=7 x", 200, "");
    cluster_node_stop(cluster, 0);
    harm(cluster, "leased-key-number-two", 21, 0, DAMAGE_FLIP);
    cluster_node_run(cluster, 0);
    TIERKV(3, "--salvage", cluster, "lease", "get", "7");
    eventually(NODE(cluster, 0), "GET /status", 200,
               "{'damage':{'lost_records':['key of a lease']}}");
    TIERKV(1, "record of its own: key of a lease", cluster, "health");
    TIERKV(1, "--salvage", cluster, "health");
    TIERKV(3, "--salvage", cluster, "backup", file);
    cluster_wait_logged(cluster, 0, "an internal record", 1);
    TIERKV(0, "lacks what", cluster, "backup", file, "--skip-damaged");
    struct cluster *restored = cluster_restore(1);
    expect(NODE(restored, 0), "GET /lease/7", 200, "");
    cluster_stop(restored);
    cluster_node_stop(cluster, 0);

    salvage_set(cluster, "on");
    cluster_node_run(cluster, 0);
    assert_int_equal(cluster_logged(cluster, 0, "name=7"), 2); /* By the backup, too */
    expect(NODE(cluster, 0), "GET /lease/7", 200, "");
    cluster_stop(cluster);
}

BACKUP_TEST(a_lease_ends_without_its_damaged_record)
{
    struct cluster *cluster = cluster_start(1, (const char *const[]){"--flush-interval=1m", NULL});
    expect(NODE(cluster, 0), "POST /lease {'lease':'7','ttl':'1h'}", 200, "");
    for (int i = 0; i < 10; i++) {
        expect(NODE(cluster, 0), "PUT /key/leased-key-number-%d?lease=7 x", 200, "", i);
    }
    cluster_node_stop(cluster, 0);
    harm(cluster, "leased-key-number-5", 19, 0, DAMAGE_FLIP);
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "DELETE /lease/7", 200, "");
    for (int i = 0; i < 10; i++) {
        expect(NODE(cluster, 0), "GET /key/leased-key-number-%d", i == 5 ? 200 : 404, "", i);
    }
    cluster_stop(cluster);
}

/* The test cannot tell the record from its twin. So one node has damage in the first, and one in the second. */
BACKUP_TEST(a_damaged_record_is_repaired_from_its_twin)
{
    for (int copy = 0; copy < 2; copy++) {
        struct cluster *cluster =
            cluster_start(1, (const char *const[]){"--flush-interval=1m", NULL});
        size_t offsets[2];
        expect(NODE(cluster, 0), "PUT /rules/few {'prefix':'of-the-rule/','keys':1}", 200, "");
        cluster_node_stop(cluster, 0);
        glob_t files = damage_files(damage_node_of(cluster, 0), DAMAGE_WARM);
        const char *path = files.gl_pathv[0];
        assert_int_equal(damage_live_copies(path, "of-the-rule/", offsets), 2);
        assert_int_equal(damage_place(path, offsets[copy], DAMAGE_FLIP), 1);
        assert_int_equal(damage_live_copies(path, "of-the-rule/", offsets), 1);
        vital_lose(cluster);
        cluster_node_run(cluster, 0);
        expect(NODE(cluster, 0), "GET /rules/few", 200, "{'prefix':'of-the-rule/'}");
        /* Either the scrubber has the record repaired, or a merge copies the sound one first. */
        WAIT_UNTIL(damage_live_copies(path, "of-the-rule/", offsets) >= 2);
        globfree(&files);
        TIERKV(0, "revision", cluster, "backup", file);
        assert_int_equal(remove(file), 0);
        cluster_stop(cluster);
    }
}

BACKUP_TEST(a_large_value_without_its_first_sector_fails_only_its_key)
{
    struct cluster *cluster = cluster_start(1, flags);
    expect(NODE(cluster, 0), "PUT /key/large %s", 200, "", large_of(0));
    cluster_node_stop(cluster, 0);
    harm(cluster, large_of(0), VALUE_BYTES, 0, DAMAGE_ZERO);
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "GET /key/large", 500, "");
    eventually(NODE(cluster, 0), "GET /status", 200, "{'damage':{'hidden':[{'key':'large'}]}}");
    expect(NODE(cluster, 0), "PUT /key/large new", 200, "");
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "GET /key/large?raw", 200, "=new");
    cluster_stop(cluster);
}

/* Zeros the first sector of each leaf of LMDB that begins with a block: a row on pages of its own, whose key is no number and no text. */
static void leaves_harm(const struct cluster *cluster)
{
    glob_t files = damage_files(damage_node_of(cluster, 0), DAMAGE_WARM);
    const char *path = files.gl_pathv[files.gl_pathc - 1];
    size_t size, hits = 0;
    char *image = whole_file_read(path, &size);
    for (size_t at = 0; at < size; at += PAGE_BYTES) {
        const unsigned char *page = (const unsigned char *)image + at;
        const unsigned char *node =
            page + layout_number_get(page, LAYOUT_PAGE_HEADER_BYTES, 2) % (PAGE_BYTES - 10);
        if (layout_number_get(page, LAYOUT_PAGE_FLAGS_AT, 2) == LAYOUT_PAGE_LEAF &&
            layout_number_get(node, 4, 2) == LAYOUT_NODE_ELSEWHERE &&
            layout_number_get(node, 6, 2) != 8 && node[LAYOUT_NODE_HEADER_BYTES] < ' ') {
            hits += damage_place(path, at, DAMAGE_ZERO);
        }
    }
    assert_true(hits > 0);
    free(image);
    globfree(&files);
    vital_lose(cluster);
}

BACKUP_TEST(a_damaged_leaf_is_mended_at_a_start_and_while_the_node_runs)
{
    struct cluster *cluster = cluster_start(1, flags);
    expect(NODE(cluster, 0), "POST /lease {'lease':'7','ttl':'1h'}", 200, "");
    for (int i = 0; i < KEYS; i++) {
        expect(NODE(cluster, 0), "PUT /key/k%03d?lease=7 %s", 200, "", i, value_of(i));
    }
    cluster_node_stop(cluster, 0);
    leaves_harm(cluster);
    cluster_node_flag(cluster, 0, "--scrub-interval=1s");
    cluster_node_run(cluster, 0);
    assert_int_equal(cluster_logged(cluster, 0, "index mended: no key is lost"), 1);
    assert_int_equal(keys_expect(cluster, 500), 0);

    WAIT_UNTIL(cluster_status_number(cluster, 0, "tiers.flushes") > 0);
    leaves_harm(cluster);
    cluster_wait_logged(cluster, 0, "index mended: no key is lost", 2);
    eventually(NODE(cluster, 0), "GET /status", 200, "{'damage':{'index':false}}");
    eventually(NODE(cluster, 0), "GET /lease/7", 200, "");
    assert_int_equal(keys_expect(cluster, 500), 0);
    TIERKV(0, "revision", cluster, "backup", file);
    cluster_stop(cluster);
}

/* One of the two is the newer. The log then brings the last flush again. */
BACKUP_TEST(either_meta_page_may_be_lost)
{
    for (size_t page = 0; page < 2; page++) {
        struct cluster *cluster = unflushed();
        const uint64_t revision = revision_put(cluster, "last", "x");
        cluster_node_stop(cluster, 0);
        glob_t files = damage_files(damage_node_of(cluster, 0), DAMAGE_WARM);
        assert_int_equal(
            damage_place(files.gl_pathv[files.gl_pathc - 1], page * PAGE_BYTES, DAMAGE_ZERO), 1);
        globfree(&files);
        vital_lose(cluster);
        cluster_node_run(cluster, 0);
        assert_int_equal(keys_expect(cluster, 500), 0);
        expect(NODE(cluster, 0), "GET /key/last?raw", 200, "=x");
        assert_int_equal(cluster_status_number(cluster, 0, "revision"), revision);
        cluster_stop(cluster);
    }
}

BACKUP_TEST(both_meta_pages_and_both_twins_may_be_lost)
{
    struct cluster *cluster = unflushed();
    size_t size;
    expect(NODE(cluster, 0), "PUT /rules/few {'prefix':'of-the-rule/','keys':1}", 200, "");
    cluster_node_stop(cluster, 0);
    glob_t files = damage_files(damage_node_of(cluster, 0), DAMAGE_WARM);
    const char *path = files.gl_pathv[files.gl_pathc - 1];
    char *image = whole_file_read(path, &size);
    size_t hits = 0;
    for (size_t at = 0; at < size; at += PAGE_BYTES) {
        if (at < 2 * PAGE_BYTES || memmem(image + at, PAGE_BYTES, "of-the-rule/", 12) != NULL) {
            hits += damage_place(path, at, DAMAGE_ZERO);
        }
    }
    assert_true(hits >= 4);
    free(image);
    globfree(&files);
    cluster_node_run(cluster, 0);
    assert_int_equal(cluster_logged(cluster, 0, "restored from their copies"), 1);
    expect(NODE(cluster, 0), "GET /rules/few", 200, "{'prefix':'of-the-rule/'}");
    assert_int_equal(keys_expect(cluster, 500), 0);
    cluster_stop(cluster);
}

BACKUP_TEST(neither_a_quota_nor_a_join_spreads_the_failure)
{
    struct cluster *cluster = filled();
    harm(cluster, value_of(100), VALUE_BYTES, 0, DAMAGE_ZERO);
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "PUT /rules/many {'prefix':'k','keys':1000}", 200, "");
    expect(NODE(cluster, 0),
           "POST /join {'id':'new','httpAddr':'127.0.0.1:1','raftAddr':'127.0.0.1:2'}", 409,
           "~Salvage it first");
    TIERKV(0, "revision", cluster, "put", "k100", "new");
    TIERKV(0, "", cluster, "del", "--force", "--prefix", "k00");
    expect(NODE(cluster, 0), "PUT /key/k999 new", 200, "");
    cluster_stop(cluster);
}

BACKUP_TEST(an_observer_without_a_state_causes_no_rebuild)
{
    struct cluster *cluster = filled();
    struct cluster *joiner =
        cluster_new(1, (const char *const[]){"--node-id=new", "--observer", NULL});
    cluster_node_run(cluster, 0);
    WAIT_UNTIL(cluster_status_number(cluster, 0, "tiers.warm_scrubs") > 0);
    harm(cluster, value_of(100), VALUE_BYTES, 0, DAMAGE_ZERO);
    cluster_node_flag(joiner, 0, textf("--join=%s", cluster_address(cluster, 0)));
    cluster_node_start(joiner, 0);
    cluster_wait_logged(cluster, 0, "has a block that fails its check", 1);
    assert_in_range(keys_expect(cluster, 503), 1, 10);
    cluster_node_kill(joiner, 0);
    expect(NODE(cluster, 0), "DELETE /members/new", 200, "");
    expect(NODE(cluster, 0), "PUT /key/k100 new", 200, "");
    cluster_stop(joiner);
    cluster_stop(cluster);
}

BACKUP_TEST(a_purge_that_meets_the_damage_first_waits)
{
    struct cluster *cluster = filled();
    cluster_node_run(cluster, 0);
    WAIT_UNTIL(cluster_status_number(cluster, 0, "tiers.warm_scrubs") > 0);
    harm(cluster, value_of(100), VALUE_BYTES, 0, DAMAGE_ZERO);
    TIERKV(0, "", cluster, "erase", "k001");
    cluster_wait_logged(cluster, 0, "purge_paused", 1);
    expect(NODE(cluster, 0), "PUT /key/k001 new", 200, "");
    cluster_stop(cluster);
}

BACKUP_TEST(later_damage_is_named_too)
{
    struct cluster *cluster = filled();
    large_put(cluster, 50);
    large_put(cluster, 150);
    item_harm(cluster, 50);
    cluster_node_run(cluster, 0);
    WAIT_UNTIL(cluster_status_number(cluster, 0, "tiers.warm_scrubs") > 0);
    item_harm(cluster, 150);
    assert_int_equal(keys_expect(cluster, 500), 2);
    eventually(NODE(cluster, 0), "GET /status", 200,
               "{'damage':{'hidden':[{'key':'k050'},{'key':'k150'}]}}");
    cluster_stop(cluster);
}

BACKUP_TEST(so_are_long_keys)
{
    struct cluster *cluster = cluster_start(1, (const char *const[]){"--flush-interval=10m", NULL});
    for (int i = 0; i < KEYS; i++) {
        expect(NODE(cluster, 0), "PUT /key/k%03d/%0600d %s", 200, "", i, 0, value_of(i));
    }
    expect(NODE(cluster, 0), "PUT /key/short x", 200, "");
    cluster_node_stop(cluster, 0);
    harm(cluster, value_of(100), VALUE_BYTES, 0, DAMAGE_ZERO);
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "GET /key/k100/%0600d", 500, "", 0);
    eventually(NODE(cluster, 0), "GET /status", 200, "~after");
    assert_in_range(strtol(answered_text("damage.hidden.0.after") + 1, NULL, 10), 50, 99);
    assert_in_range(strtol(answered_text("damage.hidden.0.last") + 1, NULL, 10), 100, 150);
    cluster_stop(cluster);
}

BACKUP_TEST(root_replaces_a_lost_administrator)
{
    struct cluster *cluster = cluster_new(1, flags);
    cluster_use_tls(cluster);
    cluster_node_run(cluster, 0);
    const struct http_request root = NODE(cluster, 0, .as = "root");
    expect(NODE(cluster, 0), "PUT /users/ann {'roles':['root'],'password':'secret'}", 200, "");
    expect(root, "GET /users", 403, "");
    cluster_node_stop(cluster, 0);
    harm(cluster, "[\"root\"]", 8, 0, DAMAGE_FLIP);
    salvage_set(cluster, "on");
    cluster_node_run(cluster, 0);
    expect(NODE(cluster, 0), "GET /users", 403, "");
    expect(root, "PUT /users/bob {'roles':['root'],'password':'secret'}", 200, "");
    expect(root, "DELETE /users/root", 200, "");
    expect(root, "GET /users", 403, "");
    cluster_stop(cluster);
}
