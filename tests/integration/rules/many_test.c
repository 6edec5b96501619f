/* Real processes: a cluster with 2,000 rules. */
#include "lib/expect.h"
#include "lib/test.h"

#include <pthread.h>
#include <stdatomic.h>

#define SETTERS 32
#define FIRST   NODE(cluster, 0)

static struct cluster *cluster;

/* Runs in several threads, whose changes share their syncs. */
static void *rules_set(void *next)
{
    for (int i; (i = atomic_fetch_add((atomic_int *)next, 1)) < 2000;) {
        (void)ask(FIRST,
                  "PUT /rules/%d {'prefix':'%d/','format':'json','schema':{'const':%d},'keys':1}",
                  i, i, i);
    }
    return NULL;
}

TEST_WITH(two_thousand_rules_outlast_a_crash, NULL, cluster_teardown)
{
    pthread_t setters[SETTERS];
    atomic_int next = 0;
    cluster = cluster_start(1, NULL);
    for (size_t i = 0; i < SETTERS; i++) {
        assert_int_equal(pthread_create(&setters[i], NULL, rules_set, &next), 0);
    }
    for (size_t i = 0; i < SETTERS; i++) {
        pthread_join(setters[i], NULL);
    }
    /* The write gets 503 if the leader is still counting the keys of the new quotas. */
    eventually(FIRST, "PUT /key/1999/a.json 1999", 200, "");
    cluster_kill(cluster);
    cluster_restart(cluster);
    eventually(FIRST, "GET /rules", 200, "{'version':2000}");
    assert_int_equal(json_array_size(answered_json("rules")), 2000);
    for (int i = 0; i < 2000; i += 37) {
        eventually(FIRST, "PUT /key/%d/a.json -1", 422, textf("{'error':{'rule':'%d'}}", i), i);
    }
    eventually(FIRST, "PUT /key/1999/b.json 1999", 429, "{'error':{'rule':'1999'}}");
    eventually(FIRST, "GET /rules/1999", 200, "{'usage':{'keys':1}}");
    cluster_stop(cluster);
}
