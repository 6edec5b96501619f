/* The command line with ID tokens, on one node whose sessions are short. The tests tell one story.
 * Most of them let a token expire by replacing it with a token whose time is over. */
#include "lib/cluster.h"
#include "lib/id_tokens.h"
#include "lib/port.h"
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

#define SESSION_FLAG "--login-ttl=4s"
#define LONGER       "5s" /* Than a session, and than BRIEF_S */

/* Lifetimes of ID tokens. A server accepts a token for 60 s after its end. */
#define VALID_S   3600
#define BRIEF_S   (4 - 60)
#define EXPIRED_S (-3600)

/* Scripts call tierkv as `t`, and as `root` to be the administrator. */
#define PRELUDE                                                                                    \
    "t() { \"$0\" -t 60s \"$@\"; }; root() { t --token-file root.token \"$@\"; }; "                \
    "issue() { root issuer set ci --url \"$ISSUER\" --audience tierkv \"$@\"; }; "

static struct cluster *cluster;
static struct process_result last;
static struct signing_key *key;
static char issuer[64];

static int shell_run(const char *script)
{
    char text[2048];
    snprintf(text, sizeof(text), PRELUDE "exec 2>&1; %s", script);
    process_result_free(&last);
    last = process_run_list(WAIT_MS_MAX, "/bin/sh", "-c", text, TIERKV_PATH, NULL);
    assert_null(strstr(last.output, "eyJ")); /* The beginning of each JWT */
    assert_null(strstr(last.output, "hunter2"));
    return last.status;
}

/* The script must end with this status, and print these words. */
static void expect(const char *script, int status, const char *words)
{
    if (shell_run(script) != status || strstr(last.output, words) == NULL) {
        fail_msg("%s: status %d, without \"%s\": %s", script, last.status, words, last.output);
    }
}

/* Starts tierkv with the token in NAME.jwt. It prints to NAME.log. */
static pid_t start(const char *name, const char *arguments)
{
    char script[1024], log[64];
    snprintf(script, sizeof(script), "exec \"$0\" --id-token-file %s.jwt %s", name, arguments);
    snprintf(log, sizeof(log), "%s.log", name);
    unlink(log);
    return process_start((const char *[]){"/bin/sh", "-c", script, TIERKV_PATH, NULL}, log);
}

static void stop(pid_t pid)
{
    assert_int_equal(kill(pid, SIGTERM), 0);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 0);
}

static bool file_has(const char *path, const char *words)
{
    char *text = whole_file_read(path, NULL);
    const bool has = strstr(text, words) != NULL;
    free(text);
    return has;
}

/* Writes NAME.jwt, with a token for the subject NAME. */
static void token_write(const char *name, const char *team, long ttl_s)
{
    char path[64];
    snprintf(path, sizeof(path), "%s.jwt", name);
    char *token = id_token_mint(key, ttl_s, "{'iss':'%s','aud':'tierkv','sub':'%s','team':'%s'}",
                                issuer, name, team);
    whole_file_write_text(path, token);
    free(token);
}

static int set_up(void **state)
{
    temp_folder_set_up(state);
    assert_int_equal(chdir(temp_folder), 0);
    cluster = cluster_start(1, (const char *[]){SESSION_FLAG, NULL});
    setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
    snprintf(issuer, sizeof(issuer), "https://127.0.0.1:%u", port_free());
    setenv("ISSUER", issuer, 1);
    key = signing_key_new("ES256", "k1");
    whole_file_write_text("keys.json", signing_key_set(key));
    expect("t user add admin --no-password && t user token admin >root.token && "
           "t user grant admin root",
           0, "rights are checked from now on");
    return 0;
}

static int tear_down(void **state)
{
    process_result_free(&last);
    signing_key_free(key);
    if (cluster != NULL) {
        cluster_stop(cluster);
    }
    return temp_folder_tear_down(state);
}

TEST_GROUP(set_up, tear_down)

TEST(an_administrator_adds_issuers_and_trusts)
{
    expect("issue --keys keys.json", 0, "");
    expect("root role add shop read,write,watch,lock --prefix shop/ --prefix .rollout/shop/ "
           "--prefix locks/ && "
           "root role trust shop --issuer ci --claim team=shop -f && root role show shop",
           0, "shop  trust                  --issuer ci --claim team=shop\n");
    expect(
        "t certificates init >/dev/null && echo hunter2 | root issuer set corp --url "
        "\"$ISSUER/corp\" "
        "--client-id console --client-secret-stdin --name-claim email --scope email,groups "
        "--authority certificates/ca.pem && "
        "root role trust shop --issuer corp --claim a=b=c --claim groups=shop && root issuer list",
        0,
        "  client-id      console\n"
        "  name-claim     email\n"
        "  scope          email\n"
        "  scope          groups\n"
        "  client-secret  yes\n"
        "  authority      yes\n"
        "  keys           fetched\n"
        "  role           shop --claim a=b=c --claim groups=shop\n");
    expect("t complete 5 tierkv --token-file=root.token -t60s issuer remove c", 0, "ci\ncorp\n");
    expect("root role distrust shop --issuer corp", 0, "");
    expect("root role distrust shop --issuer corp", 1, "no such trust");
    expect("root issuer remove corp", 0, "");
    expect("root issuer remove corp", 1, "no such issuer");
}

TEST(options_are_listed_and_kept_and_a_wide_trust_is_refused)
{
    expect("root issuer set more --url u --audience a --keys keys.json --longest-session 90m "
           "--audit-claim actor --audit-claim /a/b --accept-unverified-email && root issuer list",
           0,
           "  audit-claim    actor\n"
           "  audit-claim    /a/b\n"
           "  longest-session 90m\n"
           "  accept-unverified-email yes\n");
    expect("root role trust shop --issuer more --claim /a~2=b --force", 0, "no valid JSON Pointer");
    expect("root issuer set more --name-claim /a~", 0, "no valid JSON Pointer");
    expect("root issuer set more --unset accept-unverified-email --unset name-claim && root issuer "
           "list",
           0,
           "  audience       a\n"
           "  audit-claim    actor\n"
           "  audit-claim    /a/b\n"
           "  longest-session 90m\n"
           "  keys           1 stored\n");
    expect("root issuer set more --unset key", 2, "as issuer list prints it");
    expect("root issuer set more --audience b --unset audience", 2, "named twice");
    expect("! root role trust shop --issuer more --claim aud=a && root issuer remove more", 0,
           "any customer");
    expect("issue --longest-session 31d", 2, "from 1s to 30d");
}

TEST(files_must_be_utf8)
{
    token_write("windows", "shop", VALID_S);
    expect("{ printf '\\357\\273\\277'; cat keys.json; } | issue --keys -", 0, "");
    expect("! iconv -t UTF-16 keys.json | issue --keys -", 0,
           "line 1, column 1: this is not UTF-8");
    expect("iconv -t UTF-16LE windows.jwt >wide.jwt && ! t --id-token-file wide.jwt whoami", 0,
           "line 1, column 2: this is not UTF-8");
    expect("echo secret | iconv -t UTF-16 >wide.txt && ! t --token-file wide.txt whoami", 0,
           "line 1, column 1: this is not UTF-8");
    expect("echo {} | iconv -t UTF-16 >wide.json && ! root rule set wide/ --format json --schema "
           "wide.json --dry-run",
           0, "line 1, column 1: this is not UTF-8");
    expect("printf '{\\n\"keys\" []}' >bad.json && ! issue --keys bad.json", 0, "line 2, column 8");
}

TEST(mistakes_are_explained)
{
    expect("root issuer set x --audience a", 2, "needs --url");
    expect("root issuer set x --url \"$ISSUER\"", 2, "--audience or --client-id");
    expect("issue --keys root.token", 6, "no JSON Web Key Set");
    expect("issue --authority certificates/ca.key", 6, "private key");
    expect("t --authority certificates/ca.pem issuer list", 6, "does not speak TLS");
    expect("root role trust shop --issuer ci", 2, "needs a --claim");
    expect("root role trust shop --claim a=b", 2, "needs --issuer");
    expect("root role trust shop --issuer ci --claim team", 2, "NAME=VALUE");
    expect("root role trust shop --issuer ci --claim a=b --claim a=c", 2, "one value");
    expect("root user add bob --no-password --ttl 1h", 2, "user add takes no --ttl");
    expect("root --id-token-file job.jwt get a", 2, "excludes");
    token_write("job", "shop", VALID_S);
    expect("t --id-token-file \"$(cat job.jwt)\" get a", 6, "the file of the ID token");
    expect("t --token-file job.jwt get a", 4, "sign in with --id-token-file");
    expect("t --token wrong get a", 4, "401");
    assert_null(strstr(last.output, "--id-token-file"));
    expect("t --id-token-file certificates/ca.key get a", 6, "a JWT and nothing else");
    token_write("job", "shop", EXPIRED_S);
    expect("t --id-token-file job.jwt lock shop/lock true", 4, "cannot sign in");
    assert_non_null(strstr(last.output, "expired"));
    token_write("job", "bank", VALID_S);
    expect("t login --id-token-file job.jwt", 4, "no_trust");
}

TEST(a_job_signs_in_and_is_named)
{
    token_write("job", "shop", VALID_S);
    expect("TIERKV_ID_TOKEN_FILE=job.jwt t put shop/port 1 && root history shop/port", 0, "ci:job");
    expect("cat job.jwt | t --id-token-file - whoami", 0, "issuer   ci\n");
    assert_non_null(strstr(last.output, "by       ID token\n"));
    expect("export TIERKV_ID_TOKEN_FILE=job.jwt TIERKV_TOKEN=old; TIERKV_TOKEN=$(t login) && "
           "rm job.jwt && t get shop/port",
           0, "1");
    expect("root user list", 0, "tokens  issuer\n");
    assert_non_null(strstr(last.output, "0       ci\n"));
}

TEST(processes_that_start_together_keep_their_sessions)
{
    token_write("twin", "shop", VALID_S);
    expect("for i in $(seq 12); do t --id-token-file twin.jwt lock locks/twins echo done & done | "
           "grep -c done",
           0, "12\n");
}

TEST(logout_ends_a_session_of_an_issuer_or_a_password)
{
    token_write("job", "shop", VALID_S);
    expect("t login --id-token-file job.jwt >job.token && t --token-file job.token logout && "
           "t --token-file job.token logout",
           0, "");
    expect("t --token-file job.token whoami", 4, "401");
    expect("echo a-password >password && root user add eve --password-stdin <password && "
           "t --password-file password login eve >eve.token && t --token-file eve.token logout && "
           "t -u eve --password-file password whoami",
           0, "eve");
    expect("t --token-file eve.token whoami", 4, "401");
    expect("root logout", 4, "only a session token can sign out");
    expect("t --id-token-file job.jwt logout", 2, "needs a session token");
}

TEST(an_api_token_shows_its_expiry_and_ends)
{
    expect("root user add bob --role shop --no-password && root user token bob --ttl 90d >long && "
           "t --token-file long get shop/port && root user show bob",
           0, "  expires 2");
    expect("root user list", 0, "issuer  first expiry\n");
    expect("root user token bob --ttl 1s >short", 0, "");
    WAIT_UNTIL(shell_run("t --token-file short get shop/port") == 4);
}

TEST(a_host_goes_on_beyond_the_longest_session)
{
    token_write("pod", "shop", VALID_S);
    expect("issue --keys keys.json --longest-session 2s", 0, "");
    const pid_t pod = start("pod", "render shop/ --to pod.yaml --follow");
    WAIT_UNTIL(access("pod.yaml", F_OK) == 0);
    expect("t --json login --id-token-file pod.jwt | tr -d ' '", 0, "\"ttl_ms\":2000");
    expect("t login --id-token-file pod.jwt >pod.token", 0, "");
    WAIT_UNTIL(shell_run("t --token-file pod.token whoami") == 4);
    expect("root put shop/port after-the-end", 0, "");
    WAIT_UNTIL(file_has("pod.yaml", "after-the-end"));
    stop(pod);
    expect("root put shop/port 1 && issue --unset longest-session", 0, "");
}

TEST(a_wait_for_a_lock_fails_without_a_new_id_token)
{
    token_write("first", "shop", VALID_S);
    token_write("second", "shop", VALID_S);
    const pid_t holder = start("first", "lock shop/turn");
    WAIT_UNTIL(shell_run("root get shop/turn") == 0);
    const pid_t waiter = start("second", "-t 2s lock shop/turn true");
    WAIT_UNTIL(shell_run("root user show ci:second") == 0);
    token_write("second", "shop", EXPIRED_S);
    expect("root user remove ci:second", 0, "");
    assert_int_equal(process_wait(waiter, WAIT_MS_MAX), 4);
    assert_true(file_has("second.log", "cannot sign in") && file_has("second.log", "expired"));
    assert_int_equal(unlink("second.log"), 0); /* A later test looks for refusals in all logs */
    stop(holder);
}

TEST(other_roles_are_named_beside_the_table)
{
    expect("root role add bank && root role trust bank --issuer ci --claim team=bank -f", 0, "");
    token_write("both", "bank", VALID_S);
    expect("t --id-token-file both.jwt whoami", 0, "");
    token_write("both", "shop", VALID_S);
    expect("t --id-token-file both.jwt whoami && root user list >/dev/null", 0,
           "other sessions of ci:both may have the roles bank\n");
    expect("root role remove bank", 0, "");
}

TEST(a_rollout_a_watch_and_a_lock_outlast_their_id_tokens)
{
    static const char *const names[] = {"host", "watcher", "holder", "waiter"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        token_write(names[i], "shop", VALID_S);
    }
    const pid_t host = start("host", "render shop/ --to host.env --follow --rollout");
    const pid_t watcher = start("watcher", "watch shop/port --initial");
    const pid_t holder = start("holder", "lock --ttl 1h locks/a");
    WAIT_UNTIL(file_has("holder.log", "is locked") && file_has("watcher.log", "put"));
    const pid_t waiter = start("waiter", "lock locks/a true");
    WAIT_UNTIL(shell_run("root user show ci:waiter && "
                         "root put shop/port 1 --wait 2>&1 | grep '1 of 1 hosts'") == 0);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        token_write(names[i], "shop", EXPIRED_S);
    }
    token_write("job", "shop", BRIEF_S);
    expect("t --id-token-file job.jwt put shop/port 2 --rollout 100% --bake " LONGER, 0,
           "1 of 1 hosts healthy");
    expect("root get shop/port", 0, "2");
    /* During the rollout, only the host's watch threads have renewed the session. */
    expect("root put shop/late yes", 0, "");
    WAIT_UNTIL(file_has("host.env", "LATE") || file_has("host.log", "cannot sign in"));
    WAIT_UNTIL(file_has("watcher.log", "shop/port\t2"));
    assert_int_equal(process_wait(waiter, 0), -1);
    stop(holder);
    assert_int_equal(process_wait(waiter, WAIT_MS_MAX), 0);
    stop(host);
    kill(watcher, SIGKILL);
    process_wait(watcher, WAIT_MS_MAX);
    expect("! grep bad_id_token *.log", 0, "");
    expect("t --id-token-file job.jwt get shop/port", 4, "expired");
}

TEST(sync_and_exec_start_from_their_caches_with_an_expired_token)
{
    token_write("pod", "shop", VALID_S);
    expect("t --id-token-file pod.jwt exec shop/ --cache pod.cache -- printenv PORT", 0, "2\n");
    token_write("pod", "shop", EXPIRED_S);
    expect("root put shop/port 21 && t --id-token-file pod.jwt sync shop/ pod", 3, "expired");
    expect("t --id-token-file pod.jwt sync shop/ pod --cache pod.cache && grep -x 2 pod/port", 0,
           "from the cache");
    const pid_t pod = start("pod", "exec shop/ --cache pod.cache --follow -- "
                                   "sh -c 'echo port=$PORT.; exec sleep 600'");
    WAIT_UNTIL(file_has("pod.log", "port=2."));
    token_write("pod", "shop", VALID_S);
    WAIT_UNTIL(file_has("pod.log", "port=21."));
    assert_int_equal(kill(pod, SIGTERM), 0);
    assert_int_equal(process_wait(pod, WAIT_MS_MAX), 128 + SIGTERM);
}

#define RENDER "-t 2s render shop/ --to web.env --cache web.cache --follow --rollout"

/* Restarts the host without its output. It must deliver from its cache, and name the cause. */
static pid_t restart_from_cache(pid_t host, const char *cause)
{
    stop(host);
    assert_int_equal(unlink("web.env"), 0);
    host = start("web", RENDER);
    WAIT_UNTIL(file_has("web.env", "PORT"));
    assert_true(file_has("web.log", "from the cache") && file_has("web.log", cause));
    return host;
}

TEST(a_host_keeps_its_cache_until_no_trust_matches)
{
    token_write("web", "shop", VALID_S);
    pid_t host = start("web", RENDER);
    WAIT_UNTIL(file_has("web.env", "PORT"));

    token_write("web", "shop", EXPIRED_S);
    expect("root user remove ci:web && root put shop/port 31", 0, "");
    WAIT_UNTIL(file_has("web.log", "cannot sign in"));
    host = restart_from_cache(host, "bad_id_token");
    assert_int_equal(unlink("web.jwt"), 0);
    host = restart_from_cache(host, "No such file");
    token_write("web", "shop", VALID_S);
    WAIT_UNTIL(file_has("web.env", "31"));

    /* The node must now fetch the keys, and nothing listens at the issuer's address. */
    expect("issue --unset keys && root put shop/port 32", 0, "");
    WAIT_UNTIL(file_has("web.log", "provider_unavailable"));
    host = restart_from_cache(host, "provider_unavailable");
    expect("issue --keys keys.json", 0, "");
    WAIT_UNTIL(file_has("web.env", "32"));

    expect("test -s web.cache && root role distrust shop --issuer ci --claim team=shop", 0, "");
    assert_int_equal(process_wait(host, WAIT_MS_MAX), 4);
    expect("test ! -e web.cache && cat web.log", 0, "no_trust");
}
