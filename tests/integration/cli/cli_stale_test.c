/* Delivery with --allow-stale, by hosts that sign in with ID tokens. The tests tell one story: a
 * node of three falls behind, the quorum is lost, and it returns. */
#include "lib/cluster.h"
#include "lib/id_tokens.h"
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "lib/whole_file.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ISSUER "https://127.0.0.1" /* Never asked, since the keys are given */

/* A pod waits for its whole timeout before it takes a stale state. */
#define PRELUDE                                                                                    \
    "t() { \"$0\" -t 60s \"$@\"; }; root() { t --token-file root.token \"$@\"; }; "                \
    "pod() { TIERKV_ID_TOKEN_FILE=web.jwt \"$0\" -t 2s \"$@\"; }; exec 2>&1; "

static struct cluster *cluster;
static struct process_result last;

static bool says(const char *script, int status, const char *words)
{
    char text[2048];
    snprintf(text, sizeof(text), PRELUDE "%s", script);
    process_result_free(&last);
    last = process_run_list(WAIT_MS_MAX, "/bin/sh", "-ec", text, TIERKV_PATH, NULL);
    return last.status == status && strstr(last.output, words) != NULL;
}

static void expect(const char *script, int status, const char *words)
{
    if (!says(script, status, words)) {
        fail_msg("%s: status %d, without \"%s\": %s", script, last.status, words, last.output);
    }
}

static bool has(const char *path, const char *part)
{
    char *text = whole_file_read(path, NULL);
    const bool found = strstr(text, part) != NULL;
    free(text);
    return found;
}

static void token_write(const struct signing_key *key, const char *name)
{
    char path[64];
    snprintf(path, sizeof(path), "%s.jwt", name);
    char *token = id_token_mint(
        key, 3600, "{'iss':'" ISSUER "','aud':'tierkv','sub':'%s','team':'web'}", name);
    whole_file_write_text(path, token);
    free(token);
}

static int set_up(void **state)
{
    temp_folder_make(temp_folder);
    assert_int_equal(chdir(temp_folder), 0);
    cluster = cluster_start(3, NULL);
    setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
    struct signing_key *key = signing_key_new("ES256", "k1");
    whole_file_write_text("keys.json", signing_key_set(key));
    token_write(key, "web");
    token_write(key, "other");
    signing_key_free(key);
    expect("t user add admin --no-password; t user token admin >root.token; "
           "t user grant admin root; "
           "root issuer set pods --url " ISSUER " --audience tierkv --keys keys.json; "
           "root role add web read,watch --prefix web/; "
           "root role trust web --issuer pods --claim team=web --force",
           0, "");
    return 0;
}

static int tear_down(void **state)
{
    process_result_free(&last);
    if (cluster != NULL) {
        cluster_stop(cluster);
    }
    return temp_folder_tear_down(state);
}

TEST_GROUP(set_up, tear_down)

TEST(a_quorum_makes_the_option_idle)
{
    expect("root put web/a old; t --id-token-file web.jwt exec web --allow-stale -- printenv A", 0,
           "old");
    assert_null(strstr(last.output, "stale"));
    WAIT_UNTIL(says("pod -e ${TIERKV_ENDPOINTS%%,*} get web/a --stale", 0, "old"));
    cluster_node_stop(cluster, 0);
    expect("root put web/late/a late; root put web/a new; root render web --to ahead.env --cache "
           "ahead.cache",
           0, "");
}

TEST(a_new_pod_starts_from_a_lonely_node)
{
    cluster_node_stop(cluster, 1);
    cluster_node_stop(cluster, 2);
    cluster_node_start(cluster, 0);
    WAIT_UNTIL(says("pod get web/a --stale", 0, "old"));
    expect("pod render web --to new.env", 3, "");
    expect("pod render web --to new.env --allow-stale --cache new.cache", 0, "the stale revision");
    assert_true(has("new.env", "A=old"));
    assert_true(has("new.cache", "old"));
    expect("pod sync web folder --allow-stale; cat folder/a", 0, "old");
}

TEST(a_first_sign_in_names_what_it_lacks)
{
    expect("pod --id-token-file other.jwt exec web --allow-stale -- true", 3, "signed in before");
}

TEST(a_stale_state_never_leads_back)
{
    expect("pod exec web --allow-stale --cache ahead.cache -- printenv A", 0, "cache\nnew\n");
    expect("pod render web --to ahead.env --allow-stale", 3, "older than the delivered");
    assert_true(has("ahead.env", "A=new"));
}

TEST(a_prefix_that_the_node_lacks_is_an_outage)
{
    expect("pod render web/late --to late.env --allow-stale", 3, "stale revision has no key below");
    assert_null(strstr(last.output, "--optional"));
}

TEST(a_follower_goes_on_when_the_quorum_returns)
{
    const pid_t pid =
        process_start((const char *[]){TIERKV_PATH, "-t2s", "--id-token-file=web.jwt", "render",
                                       "web", "--to=live.env", "--follow", "--allow-stale", NULL},
                      "log");
    const pid_t late = process_start(
        (const char *[]){TIERKV_PATH, "-t2s", "--id-token-file=web.jwt", "render", "web/late",
                         "--to=late.env", "--follow", "--allow-stale", NULL},
        "late.log");
    WAIT_UNTIL(has("live.env", "A=old") && has("late.log", "waiting for a quorum"));
    cluster_node_start(cluster, 1);
    WAIT_UNTIL(has("late.env", "A=late"));
    assert_int_equal(kill(late, SIGTERM), 0);
    assert_int_equal(process_wait(late, WAIT_MS_MAX), 0);
    WAIT_UNTIL(has("live.env", "A=new"));
    expect("root put web/a newest", 0, "");
    WAIT_UNTIL(has("live.env", "A=newest") && has("log", "the cluster serves again"));
    assert_int_equal(kill(pid, SIGTERM), 0);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 0);
}
