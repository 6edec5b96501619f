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

/* `hosts VALUE` runs each kind of host once, with an optional overlay, and demands that all deliver
 * this value. `begin` gives the overlay two keys in one revision, and sets $before. */
#define PRELUDE                                                                                    \
    "t() { \"$0\" -t 60s \"$@\"; }\n"                                                              \
    "hosts() { both='web/base web/own --optional web/own/'\n"                                      \
    "  t render $both --to plain.env; grep -x A=$1 plain.env\n"                                    \
    "  t render $both --to cached.env --cache render.cache; grep -x A=$1 cached.env\n"             \
    "  test $(t exec $both --cache exec.cache -- printenv A) = $1; }\n"                            \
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

static pid_t follower_start(const char *option)
{
    return process_start((const char *[]){TIERKV_PATH, "render", "web/base", "web/own", "--to",
                                          "live.env", "--follow", "--settle=0", "--rollout",
                                          "--cache=live.cache", "--instance=live", option, NULL},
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

TEST_WITH(an_optional_overlay_leaves_however_its_keys_go, set_up, tear_down)
{
    static const char *const ends[] = {
        "t del --prefix web/own/", "t import empty.env --into web/own/ --delete --allow-empty",
        "lease=$(t lease grant 1h); leased $lease; t lease end $lease",
        "t rollback --prefix web/own/ $(cat before)"};
    node_start(NULL);
    run("", "t put web/base/a base; hosts base");
    const pid_t pid = follower_start("--optional=web/own");
    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++) {
        run("", "begin; echo $before >before");
        WAIT_UNTIL(has("live.env", "A=own"));
        run("", ends[i]);
        WAIT_UNTIL(has("live.env", "A=base"));
        run("", "hosts base");
    }
    follower_stop(pid);
    cluster_kill(cluster);
    run("base\n", "t -t 100ms exec web/base web/own --optional web/own --cache exec.cache -- "
                  "printenv A | grep -x base");
}

TEST_WITH(any_other_empty_prefix_is_refused_or_counts_as_an_outage, set_up, tear_down)
{
    node_start(NULL);
    run("add --optional 'web/onw/'",
        "begin; t render web/base web/onw --to new.env || test $? = 1; test ! -e new.env");
    run("must repeat one of", "t exec web/base --optional web/own -- true || test $? = 2");
    const pid_t pid = follower_start(NULL);
    WAIT_UNTIL(has("live.env", "A=own"));
    run("live: a prefix has no keys",
        "until t put web/base/c 1 --wait; do :; done\n"
        "t import empty.env --into web/own/ --delete --allow-empty --wait || test $? = 1");
    follower_stop(pid);
    assert_true(has("live.env", "A=own"));
    run("exit 1", "t render web/base web/own --to live.env || echo exit $?");
    run("from the cache", "t exec web/base web/own --cache live.cache -- printenv A | grep -x own");
    run("exit 1", "t del --prefix web/base/\n"
                  "t render web/base web/own --optional web/own --to new.env || echo exit $?");
}

TEST_WITH(a_rollout_begins_and_ends_an_overlay, set_up, tear_down)
{
    node_start(NULL);
    run("", "t put web/base/a base; printf 'a: own\\nb: own\\n' >own.yaml");
    const pid_t pid = follower_start("--optional=web/own");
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
