/* After a salvage the records agree with the keys and with each other, and a new member gets that same state. */
#include "integration/damage/salvage_fixture.h"

#define LONG_NAME "a-name-that-only-its-records-have-in-full-"

/* One flush takes all, so that the records fill whole blocks. */
static struct cluster *started(void)
{
    return cluster_start(1, (const char *const[]){"--flush-interval=10m", NULL});
}

static void salvage_run(struct cluster *cluster, const char *loss)
{
    salvage_set(cluster, "on");
    cluster_node_run(cluster, 0);
    cluster_wait_logged(cluster, 0, loss, 1);
    cluster_node_drop_flags(cluster, 0, "--salvage");
}

/* The leases in the middle have a lock and a key. The others keep records of other kinds out of their blocks. */
static struct cluster *locked(void)
{
    struct cluster *cluster = started();
    for (int i = 1; i <= 3 * KEYS; i++) {
        expect(NODE(cluster, 0), "POST /lease {'lease':'%d','ttl':'%s'}", 200, "", i,
               i == 301 ? "4913688ms" : "1h");
    }
    for (int i = KEYS + 1; i <= 2 * KEYS; i++) {
        expect(NODE(cluster, 0), "POST /lock/" LONG_NAME "%03d {'lease':'%d'}", 200, "", i, i);
        expect(NODE(cluster, 0), "PUT /key/k%03d?lease=%d x", 200, "", i, i);
    }
    cluster_node_stop(cluster, 0);
    return cluster;
}

static void locks_expect(const struct cluster *cluster)
{
    for (int i = 290; i <= 310; i++) {
        expect(NODE(cluster, 0), "POST /lock/" LONG_NAME "%03d {}", 409, "", i);
        expect(NODE(cluster, 0), "GET /key/k%03d", 200, "", i);
        expect(NODE(cluster, 0), "DELETE /lease/%d", 200, "", i);
        expect(NODE(cluster, 0), "GET /key/k%03d", 404, "", i);
        expect(NODE(cluster, 0), "POST /lock/" LONG_NAME "%03d {}", 200, "", i);
    }
}

BACKUP_TEST(lost_leases_keep_their_keys_and_locks)
{
    static const unsigned char ttl_ms[8] = {0x18, 0xfa, 0x4a}; /* 4,913,688 */
    struct cluster *cluster = locked();
    harm(cluster, ttl_ms, sizeof(ttl_ms), 0, DAMAGE_ZERO);
    salvage_run(cluster, "kinds=lease after=\"lease ");
    locks_expect(cluster);
    cluster_stop(cluster);
}

BACKUP_TEST(a_lock_outlasts_its_record_but_no_restore)
{
    struct cluster *cluster = locked();
    harm(cluster, LONG_NAME "301", strlen(LONG_NAME "301"), 0, DAMAGE_ZERO);
    cluster_node_run(cluster, 0);
    TIERKV(0, "lacks what", cluster, "backup", file, "--skip-damaged");
    cluster_node_stop(cluster, 0);
    salvage_run(cluster, "kinds=\"key of a lease\"");
    cluster_node_kill(cluster, 0);
    cluster_node_run(cluster, 0);
    locks_expect(cluster);
    cluster_stop(cluster);

    cluster = cluster_restore(1);
    for (int i = 290; i <= 310; i++) {
        eventually(NODE(cluster, 0), "GET /key/k%03d", 404, "", i);
        eventually(NODE(cluster, 0), "POST /lock/" LONG_NAME "%03d {}", 200, "", i);
    }
    cluster_stop(cluster);
}

/* The second one also loses the record of its lock. */
BACKUP_TEST(a_lost_session_frees_its_keys_for_all_to_see)
{
    struct cluster *cluster = started();
    char ids[2][64];
    expect(NODE(cluster, 0), "PUT /key/" LONG_NAME " x", 200, "");
    for (int i = 0; i < 2; i++) {
        eventually(NODE(cluster, 0), "PUT /v1/session/create {'Name':'of-the-session'}", 200, "");
        snprintf(ids[i], sizeof(ids[i]), "%s", answered_text("ID"));
        expect(NODE(cluster, 0), "PUT /v1/kv/" LONG_NAME "%d?acquire=%s x", 200, "~true", i,
               ids[i]);
    }
    cluster_node_stop(cluster, 0);
    harm(cluster, "of-the-session", 14, 0, DAMAGE_FLIP);
    harm(cluster, LONG_NAME "1", strlen(LONG_NAME "1"), 0, DAMAGE_FLIP);
    salvage_run(cluster, "kind=lease");
    expect(NODE(cluster, 0), "PUT /v1/session/renew/%s", 200, "[{'Name':'salvaged'}]", ids[0]);
    expect(NODE(cluster, 0), "PUT /v1/session/renew/%s", 404, "", ids[1]);
    expect(NODE(cluster, 0), "PUT /v1/session/destroy/%s", 200, "", ids[0]);
    for (int i = 0; i < 2; i++) {
        WAIT_UNTIL(ask(NODE(cluster, 0), "GET /v1/kv/" LONG_NAME "%d", i) == 200 &&
                   strstr(answer.body, ids[i]) == NULL);
    }
    cluster_stop(cluster);
}

BACKUP_TEST(a_key_ends_without_its_record)
{
    struct cluster *cluster = started();
    expect(NODE(cluster, 0), "PUT /key/" LONG_NAME "1 x", 200, "");
    expect(NODE(cluster, 0), "PUT /key/" LONG_NAME "2?ttl=8s x", 200, "");
    cluster_node_stop(cluster, 0);
    harm(cluster, LONG_NAME "2", strlen(LONG_NAME "2"), 0, DAMAGE_FLIP);
    salvage_run(cluster, "end of a key");
    eventually(NODE(cluster, 0), "GET /key/" LONG_NAME "2", 404, "");
    cluster_stop(cluster);
}

BACKUP_TEST(a_lost_node_of_the_catalog_takes_its_services)
{
    struct cluster *cluster = started();
    for (int i = 1; i <= 2; i++) {
        expect(NODE(cluster, 0),
               "PUT /v1/catalog/register {'Node':'host%d','Address':'10.11.12.%d',"
               "'Service':{'Service':'web'},'Check':{'Name':'up','ServiceID':'web'}}",
               200, "", i, i);
    }
    cluster_node_stop(cluster, 0);
    harm(cluster, "10.11.12.1", 10, 0, DAMAGE_FLIP);
    salvage_run(cluster, "item of the catalog");
    expect(NODE(cluster, 0), "GET /v1/health/service/web", 200, "[{'Node':{'Node':'host2'}}]");
    expect(NODE(cluster, 0), "GET /v1/health/checks/web", 200, "[{'Node':'host2'}]");
    cluster_stop(cluster);
}

/* The log has had every write, so it would bring the lost keys back. */
BACKUP_TEST(a_new_member_gets_the_salvaged_state)
{
    struct cluster *cluster = started();
    struct cluster *joiner = cluster_new(1, (const char *const[]){"--node-id=new", NULL});
    for (int i = 0; i < KEYS; i++) {
        expect(NODE(cluster, 0), "PUT /key/k%03d %s", 200, "", i, value_of(i));
    }
    cluster_node_stop(cluster, 0);
    harm(cluster, value_of(100), VALUE_BYTES, 0, DAMAGE_ZERO);
    salvage_run(cluster, "some keys in a range are lost");
    cluster_node_flag(joiner, 0, textf("--join=%s", cluster_address(cluster, 0)));
    cluster_node_run(joiner, 0);
    expect(NODE(cluster, 0), "PUT /key/later x", 200, "");
    eventually(NODE(joiner, 0), "GET /key/later?level=stale", 200, "");
    expect(NODE(joiner, 0), "GET /key/k100?level=stale", 404, "");
    cluster_stop(joiner);
    cluster_stop(cluster);
}
