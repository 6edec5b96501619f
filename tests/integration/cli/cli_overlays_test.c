/* How an overlay ends on the hosts, and what an allowed command leaves in the audit log. Each test
 * has a node of its own. */
#include "lib/cluster.h"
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

/* `hosts VALUE` runs each kind of host once, and demands that all deliver this value. `begin` gives
 * the overlay two keys in one revision, and sets $before. */
#define PRELUDE                                                                                    \
    "t() { \"$0\" -t 60s \"$@\"; }\n"                                                              \
    "hosts() {\n"                                                                                  \
    "  t render web/base web/own --to plain.env; grep -x A=$1 plain.env\n"                         \
    "  t render web/base web/own --to cached.env --cache render.cache; grep -x A=$1 cached.env\n"  \
    "  test $(t exec web/base web/own --cache exec.cache -- printenv A) = $1; }\n"                 \
    "begin() {\n"                                                                                  \
    "  before=$(t put web/base/a base | cut -d' ' -f2)\n"                                          \
    "  printf 'a: own\\nb: own\\n' >own.yaml; t import own.yaml --into web/own/; hosts own; }\n"   \
    "leased() { t put web/own/a own --lease $1; t put web/own/b own --lease $1; }\n"               \
    ": >empty.env; exec 2>&1\n"

static struct cluster *cluster;

static void run(const char *said, const char *script)
{
    char text[4096];
    snprintf(text, sizeof(text), "%s%s", PRELUDE, script);
    struct process_result result =
        process_run_list(WAIT_MS_MAX, "/bin/sh", "-ec", text, TIERKV_PATH, NULL);
    if (result.status != 0 || strstr(result.output, said) == NULL) {
        fail_msg("%s: status %d, without \"%s\": %s", script, result.status, said, result.output);
    }
    process_result_free(&result);
}

static bool has(const char *path, const char *part)
{
    char *text = whole_file_read(path, NULL);
    const bool found = strstr(text, part) != NULL;
    free(text);
    return found;
}

static void node_start(const char *flag)
{
    cluster = cluster_start(1, (const char *[]){flag, NULL});
    setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
}

static pid_t follower_start(void)
{
    return process_start((const char *[]){TIERKV_PATH, "render", "web/base", "web/own", "--to",
                                          "live.env", "--follow", "--settle=0", "--rollout",
                                          "--cache=live.cache", "--instance=live", NULL},
                         "log");
}

static void follower_stop(pid_t pid)
{
    assert_int_equal(kill(pid, SIGTERM), 0);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 0);
}

static int set_up(void **state)
{
    temp_folder_make(temp_folder);
    return chdir(temp_folder);
}

static int tear_down(void **state)
{
    cluster_stop(cluster);
    temp_folder_remove(temp_folder);
    return 0;
}

TEST_WITH(a_lease_or_a_ttl_ends_an_overlay_even_without_a_history, set_up, tear_down)
{
    node_start("--history-bytes=0");
    run("", "t put web/base/a base; t lease grant 1h >lease; leased $(cat lease); hosts own");
    const pid_t pid = follower_start();
    WAIT_UNTIL(has("live.env", "A=own"));
    run("", "t lease end $(cat lease); hosts base; hosts base");
    WAIT_UNTIL(has("live.env", "A=base"));
    follower_stop(pid);
    run("", "for k in a b; do t put web/own/$k own --ttl 1h; done; hosts own\n"
            "for k in a b; do t put web/own/$k own --ttl 100ms; done\n"
            "while t list web/own/ | grep own; do :; done; hosts base");
    run("The history does not show why", "begin; t del --prefix web/own/; hosts own");
}

TEST_WITH(a_host_that_was_away_learns_of_a_lease_from_the_history, set_up, tear_down)
{
    node_start(NULL);
    run("", "begin; lease=$(t lease grant 1h); leased $lease; t lease end $lease; hosts base");
    run("", "begin; lease=$(t lease grant 1h); leased $lease; t put web/own/c own; hosts own\n"
            "t del web/own/c; t lease end $lease; hosts base");
    run("", "begin; leased $(t lease grant 1h); hosts own; t del --prefix web/own/; hosts base");
    run("Several were deleted at once",
        "begin; leased $(t lease grant 1h); t put web/own/c own; hosts own\n"
        "t del --prefix web/own/; hosts own");
}

TEST_WITH(a_rollback_and_an_import_end_an_overlay_each_time, set_up, tear_down)
{
    node_start(NULL);
    run("", "for i in 1 2; do begin; t rollback --prefix web/ $before; hosts base; done");
    run("bad commit [intended]", "begin; t rollback --prefix web/ $before --note 'bad commit'\n"
                                 "hosts base; t history --prefix web/own/ --json");
    run("", "begin; t rollback --prefix web/ $before --note $(printf %0200d 0); hosts base");
    run("", "begin; t import empty.env --into web/own/ --delete --allow-empty; hosts base");
    run("", "begin; t rollback --prefix web/ $before; t rollback --prefix web/ $((before + 1))\n"
            "hosts own");
}

TEST_WITH(an_import_of_the_parent_ends_an_overlay, set_up, tear_down)
{
    node_start(NULL);
    run("", "t put web/base/a base; t export web/ >dump.json; echo 'base: {a: base}' >all.yaml\n"
            "mkdir -p tree/base; printf base >tree/base/a\n"
            "for source in 'all.yaml --into web/' 'tree --into web/' dump.json; do\n"
            "  begin; t import $source --delete; hosts base; done");
    run("", "begin; for k in own/c own/d one/x two/x; do t put web/$k 1; done\n"
            "echo 'own: {a: own}' >>all.yaml\n"
            "t import all.yaml --into web/ --delete --allow-empty --note tidy\n"
            "t history --prefix web/one/ --json | grep '\"tidy\"'");
}

TEST_WITH(a_rollout_of_the_parent_ends_an_overlay, set_up, tear_down)
{
    node_start(NULL);
    run("", "begin; echo 'base: {a: base, b: new}' >all.yaml");
    const pid_t pid =
        process_start((const char *[]){TIERKV_PATH, "render", "web", "--to=all.env", "--follow",
                                       "--rollout", "--instance=all", NULL},
                      "log");
    run("", "until t import all.yaml --into web/ --delete --hosts all; do :; done\n"
            "t rollout promote web/ --force; hosts base");
    follower_stop(pid);
}

TEST_WITH(an_unmarked_loss_stays_away_until_it_is_confirmed, set_up, tear_down)
{
    node_start(NULL);
    run("which had 2", "begin; t rollback --prefix web/ $before; begin\n"
                       "t del --prefix web/own/; hosts own; hosts own");
    run("", "t put web/own/x 1; t del web/own/x; hosts base");
    run("", "begin; t del --prefix web/own/ --note '[intended]'; hosts base");
    run("A=base", "begin; t del --prefix web/own/\n"
                  "t render web/base web/own --to plain.env --no-overlay-guard; cat plain.env");
    run("exit 1", "begin; t del --prefix web/base/\n"
                  "t render web/base web/own --to plain.env --no-overlay-guard || echo exit $?");
}

TEST_WITH(a_rollout_begins_and_ends_an_overlay, set_up, tear_down)
{
    node_start(NULL);
    run("", "t put web/base/a base; printf 'a: own\\nb: own\\n' >own.yaml");
    const pid_t pid = follower_start();
    run("", "until t import own.yaml --into web/own/ --hosts live; do :; done");
    WAIT_UNTIL(has("live.env", "A=own"));
    run("", "t rollout abort web/own/");
    WAIT_UNTIL(has("live.env", "A=base"));
    run("", "begin");
    WAIT_UNTIL(has("live.env", "A=own"));
    run("", "t import empty.env --into web/own/ --delete --allow-empty --hosts live");
    WAIT_UNTIL(has("live.env", "A=base"));
    run("", "hosts own; until t rollout promote web/own/; do :; done; hosts base");
    follower_stop(pid);
    assert_true(has("live.env", "A=base"));
}

TEST_WITH(allowed_commands_leave_no_refusal_in_the_audit_log, set_up, tear_down)
{
    char flag[TEMP_FOLDER_PATH_BYTES + 32];
    snprintf(flag, sizeof(flag), "--audit-log=%s/audit", temp_folder);
    node_start(flag);
    run("",
        "for who in ci:read,write,watch blind:write host:read; do name=${who%:*}\n"
        "  t role add $name ${who#*:} --prefix web/; t user add $name --no-password --role $name\n"
        "  t user token $name >$name.token; done\n"
        "t user add admin --no-password; t user token admin >admin.token\n"
        "t user grant admin root");
    run("", "export TIERKV_TOKEN_FILE=ci.token; begin; t diff own.yaml --into web/own/\n"
            "t export web/ >all.json; t rollback --prefix web/ $before\n"
            "TIERKV_TOKEN_FILE=host.token; hosts base\n"
            "TIERKV_TOKEN_FILE=blind.token; t import all.json; t del -f --prefix web/own\n"
            "t put elsewhere 1 || true");
    WAIT_UNTIL(has("audit", "elsewhere"));
    run("", "grep '\"forbidden\"' audit; test $(grep -c '\"forbidden\"' audit) = 1");
}
