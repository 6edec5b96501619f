/* tierkv rule and check, dry runs at the server, and masks. Each case is a shell script in a common
 * folder. */
#include "lib/cluster.h"
#include "lib/process.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "tierkv/client.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* `t` acts as root, and `as` as another user. `no` demands an exit code. */
static const char prelude[] =
    "exec 2>&1; t() { \"$0\" -t 60s --token-file root.token \"$@\"; };"
    "as() { \"$0\" -t 60s --token-file \"$1.token\" \"${@:2}\"; };"
    "no() { local code=0; \"${@:2}\" || code=$?; test $code = $1 || exit 99; }; eval \"$1\"";

static struct cluster *cluster;

static struct process_result run(const char *script)
{
    return process_run_list(300000, "/bin/bash", "-ec", prelude, TIERKV_PATH, script, NULL);
}

/* The script must end with the status, and have the text in its output. No value that is hunter2 is
 * ever shown. */
static void expect(const char *script, int status, const char *text)
{
    struct process_result result = run(script);
    if (result.status != status || strstr(result.output, text) == NULL ||
        strstr(result.output, "hunter2") != NULL) {
        fail_msg("%s: status %d: %s", script, result.status, result.output);
    }
    process_result_free(&result);
}

static bool holds(const char *script)
{
    struct process_result result = run(script);
    const bool has_passed = result.status == 0;
    process_result_free(&result);
    return has_passed;
}

static int set_up(void **state)
{
    cluster = cluster_start(1, NULL);
    setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
    assert_int_equal(chdir(cluster_folder(cluster)), 0);
    expect("t() { \"$0\" -t 60s \"$@\"; };"
           "t role add reader read,watch --prefix ''; t role add writer read,write --prefix '';"
           "for name in reader writer; do t user add $name --no-password --role $name; t user "
           "token $name >$name.token; done;"
           "echo the-password | t user add root --password-stdin; t user token root >root.token; t "
           "user grant root root",
           0, "rights are checked from now on");
    return 0;
}

static int tear_down(void **state)
{
    cluster_stop(cluster);
    return 0;
}

TEST_GROUP(set_up, tear_down)

TEST(set_changes_only_the_given_fields)
{
    expect("t rule set a/ --bytes 1.5GiB --keys 100 --write-bytes-per-second 1M; t rule set a/ "
           "--secret;"
           "t rule get a/ --json",
           0,
           "\"bytes\":1610612736,\"keys\":100,\"write_bytes_per_second\":1048576,\"secret\":true");
    expect(
        "t rule set a/ --keys none --no-secret >/dev/null; t rule get a/ --json | grep -v secret",
        0, "\"bytes\":1610612736,\"write_bytes_per_second\":1048576,");
    expect("echo '{\"multipleOf\": 0.1}' >tenth; t put a/1.json 0.3;"
           "t rule set a/ --suffix .json --format json --schema tenth;"
           "t rule set a/ --suffix .json --secret >/dev/null; t rule get 'a/*.json' | tr -s ' '",
           0, "format json\nschema {\"multipleOf\":0.1}\nbytes -\n");
    expect("t rule list | tr -s ' '", 0, "\na/*.json a/ .json json yes - - - yes\n");
    expect("t rule set b/ --name a/ --secret", 1, "guards the prefix 'a/'");
    expect(
        "for bad in '--bytes 0' '--bytes 1X' '--keys 1K' '--format toml'; do no 2 t rule set a/ "
        "$bad; done;"
        "no 2 t rule set '' --secret; no 2 t rule remove a/ --dry-run; no 2 t rule get a/ --secret",
        0, "--format cannot be 'toml'");
    expect("as writer rule set a/ --secret", 4, "admin");
    expect(
        "export TIERKV_TOKEN_FILE=root.token; t complete 4 tierkv -t60s rule get a; t complete 2 "
        "tierkv rule r",
        0, "a/\na/\\*.json\nremove\n");
    expect(
        "t rule set a/x/ --secret --dry-run; t rule remove a/; no 1 t rule get a/; t rule get a/x/",
        1, "no such rule");
}

TEST(a_team_sets_its_schema_and_an_administrator_takes_it_only_by_force)
{
    expect("t role add team read,write,watch,schema --prefix team/; t user add team --no-password "
           "--role "
           "team;"
           "t user token team >team.token; t put team/port 80; t rule set team/ --keys 9;"
           "echo '{\"properties\":{\"port\":{\"type\":\"string\"}}}' >team.schema;"
           "as team rule set team/ --format json --schema team.schema",
           4, "is an administrator's: give yours another name");
    expect("as team rule remove team/", 4, "only an administrator can remove it\n");
    expect("as team rule set team/ --name team/own --format json --schema team.schema >/dev/null;"
           "as team rule set team/ --name team/own --format yaml | tr -s ' '",
           0, "\nteam team\n");
    expect("as team rule list | tr -s ' '", 0, "\nteam/own team/ - yaml yes - - - - team\n");
    expect("as team export team/ --format json", 0, "\"port\": \"80\"");
    expect("t rule set team/ --format json "
           "--schema <(sed s/string/integer/ team.schema) >/dev/null;"
           "as team export team/ --format json",
           0, "\"port\": 80");
    expect("t put team/port 81 | cut -d' ' -f2 >before; t put team/port 82;"
           "as team rollback --prefix team/ $(<before); test $(t get team/port) = 81",
           0, "");
    expect("t rule set team/ --name team/own --keys 5", 1, "belongs to the team team");
    expect("t rule set team/ --name team/own --keys 5 --force; no 4 as team rule remove team/own;"
           "t rule remove team/own; t rule remove team/",
           0, "");
}

TEST(a_star_parts_prefix_and_suffix)
{
    expect("t put m/v/a.json 1; t rule set 'm/v/*' --secret 2>err; test ! -s err; t rule get m/v/ "
           "--json",
           0, "\"prefix\":\"m/v/\",\"secret\":true");
    expect("t rule set m/ --suffix '*.json' --format json 2>err; t rule set 'm/*.json' --keys 9 "
           "2>>err;"
           "test ! -s err; t rule get 'm/*.json' --json",
           0, "\"prefix\":\"m/\",\"suffix\":\".json\",\"format\":\"json\",\"keys\":9");
    expect(
        "no 2 t rule set 'm/*.a' --suffix .b --secret; no 2 t rule set m/ --suffix '.*' --secret;"
        "t rule set 'm/**/a' --secret",
        2, "only one *");
}

TEST(get_and_remove_take_what_set_takes)
{
    expect("t rule set 'g/*' --secret; t rule get 'g/*'; t rule remove 'g/*'; no 1 t rule get g/;"
           "t rule set 'g/*.a' --secret; t rule remove g/ --suffix .a; no 1 t rule get 'g/*.a';"
           "no 2 t rule remove; no 2 t rule remove '*'; no 2 t rule remove --name ''",
           0, "");
    expect("t rule set 'g/*.a' --name own --format json", 0, "");
    const char *hint = "the rule own has this prefix; use --name own";
    expect("t rule get 'g/*.a'", 1, hint);
    expect("t rule remove 'g/*.a'", 1, hint);
    expect("t rule set 'g/*.a' --keys none", 1, hint);
    expect("t rule set 'g/*.a' --schema <(echo {})", 1, hint);
    expect("t rule get g/", 1, "no such rule");
    expect("t rule remove h/ --name own", 1, "guards the prefix 'g/'");
    expect("t rule set 'g/*.a' --secret; t rule remove 'g/*.a'; t rule get own;"
           "t rule get --name own; t rule remove 'g/*.a' --name own; no 1 t rule get own",
           0, "");
}

TEST(set_warns_about_a_rule_that_does_nothing)
{
    expect("t rule set /n/ --secret", 0, "no stored key matches '/n/*'");
    expect("t rule set /n/ --no-secret", 2, "tierkv rule remove '/n/'");
    expect("t put n/a.yml 1; t rule set 'n/*.yaml' --secret", 0,
           "no stored key matches 'n/*.yaml'");
    expect("t rule set 'n/*.env' --format env --schema <(echo '{\"requried\":[]}')", 0,
           "at /requried: this unknown keyword checks nothing; did you mean required?");
}

TEST(a_new_rule_first_lists_what_breaks_it)
{
    expect("mkdir c; for i in {1000..2100}; do echo 1 >c/$i.json; done; echo hunter2 | tee "
           "c/x.json >c/x.txt;"
           "printf '[\\n hunter2' >c/y.json; t import c --into c --in-steps;"
           "no 1 t rule set c/ --suffix .json --format json >out; no 1 t rule get 'c/*.json';"
           "grep -q 'broken by 2 of 1103' <(t rule set c/ --suffix .json --format json 2>&1); cat "
           "out; cut -d: -f1 out",
           0, "c/x.json at line 1, column 1\nc/y.json at line 2, column 2\n");
    expect("t rule set c/ --suffix .json --format json --json", 1,
           "\"line\":2,\"column\":2,\"key\":\"c/y.json\"}]");
    expect(
        "t rule set c/ --suffix .json --format json --force; t rule set c/ --suffix .json --secret",
        0, "c/y.json at line 2");
    expect("t rule set c/ --keys 1103", 1, "exceeds the room: 1104 keys of 1103");
    /* The command and the server count alike. */
    expect("t rule set c/ --bytes 1GiB --json | sed 's/.*\"stored\":{[^,]*,\\([^,]*\\),.*/\\1/' "
           ">bytes; cat bytes",
           0, "\"bytes\":");
    WAIT_UNTIL(holds("t rule get c/ --json | grep -F \"\\\"usage\\\":{$(<bytes),\""));
}

TEST(check_asks_the_server_and_writes_nothing)
{
    expect("echo '{\"properties\":{\"port\":{\"type\":\"integer\"}}}' >schema;"
           "t rule set d/ --suffix .json --format json --schema schema;"
           "echo '{\"port\":1}' >good; as writer check d/a.json good --json; t get d/a.json",
           1, "{\"rules\":[\"d/*.json\"],\"key\":\"d/a.json\"}");
    expect("echo '{\"port\":\"hunter2\"}' | t check d/a.json -", 4,
           "key \"d/a.json\" breaks rule \"d/*.json\" at /port");
    expect("as reader check d/a.json good", 4, "write");
    expect("t check d/a.jsn good", 0, "no rule demands a format");
}

TEST(a_dry_import_names_all_broken_files)
{
    expect("t rule set e/ --suffix .json --format json; mkdir e; for i in {1..9}; do echo $i "
           ">e/$i.json; done;"
           "as writer import e --into e --dry-run; no 1 t get e/1.json; as reader import e --into "
           "e --dry-run --need-write",
           4, "write");
    expect("echo hunter2 | tee e/2.json >e/9.json; truncate -s 2M e/big;"
           "for how in --dry-run --json --in-steps; do no 4 t import e --into e $how 2>out "
           ">/dev/null; cat out;"
           "grep -c -e 'e/[29].json\" breaks rule' -e 'e/big has 2097152' out | grep -x 3; done; t "
           "get e/1.json",
           1, "nothing was written: 3 of 10 changes are refused");
}

TEST(a_dry_run_needs_only_the_right_to_read)
{
    expect(
        "t put pr/a.json x | cut -d' ' -f2 >broken; t put pr/a.json 1 | cut -d' ' -f2 >good; t put "
        "pr/a.json 2;"
        "t rule set pr/ --suffix .json --format json; mkdir pr; echo 1 >pr/a.json;"
        "for line in 'import pr --into pr' \"rollback pr/a.json $(<good)\" \"rollback --prefix pr/ "
        "$(<good)\";"
        "do as reader $line --dry-run >out; grep '^+ pr/a.json.1' out; no 4 as reader $line; done",
        0, "the dry run assumes the right to write");
    expect("echo hunter2 >pr/b.json; no 4 as reader rollback pr/a.json $(<broken) --dry-run;"
           "as reader import pr --into pr --dry-run >/dev/null",
           4, "key \"pr/b.json\" breaks rule \"pr/*.json\"");
    expect(
        "rm pr/b.json; truncate -s 2M pr/big; as reader import pr --into pr --dry-run >/dev/null",
        4, "pr/big has 2097152");
    expect("seq -f K%g=1 5000 >pr.env; as reader import pr.env --into pr --in-steps --dry-run "
           ">/dev/null;"
           "t rule set pr/ --keys 5000; as reader import pr.env --into pr --in-steps --dry-run "
           ">/dev/null",
           4, "5001 keys of 5000");
}

TEST(an_export_is_imported_with_only_the_right_to_write)
{
    expect(
        "t role add blind write --prefix n/; t user add blind --no-password --role blind;"
        "t user token blind >blind.token; t put n/a 1; t put n/timed 1 --ttl 1h; t export n/ >dump;"
        "t del n/timed; t put n/a 2 --ttl 1h; as blind import dump;"
        "t export n/ | grep expires_ms | cut -d'\"' -f4 | xargs",
        0, "\nn/timed\n");
}

TEST(steps_are_tried_before_the_first_is_written)
{
    expect("seq -f K%g=1 1000 5999 >f.env; echo Z=hunter2 >>f.env; t rule set f/Z --format json;"
           "no 4 t import f.env --into f --in-steps; t list f/ --keys | wc -l",
           0, "its folder, or use tierkv put KEY < FILE\n0\n");
    expect("t rule remove f/Z; t import f.env --into f --in-steps; t export f/ >dump; t del "
           "--prefix f/;"
           "t rule set f/Z --format json; no 4 t import dump; t rule remove f/Z; t get f/K1000",
           1, "key \"f/Z\" breaks rule");
}

TEST(steps_are_summed_against_a_quota)
{
    expect("t rule set g/ --keys 5000; seq -f A%g=1 1000 6000 >g.env;"
           "no 4 t import g.env --into g --in-steps --dry-run >/dev/null; no 4 t import g.env "
           "--into g --in-steps; t get g/A1000",
           1, "rule \"g/\": they reach 5001 keys of 5000");
    expect("sed -i 1d g.env; t import g.env --into g --in-steps", 0, "5000 keys");
    /* In a full quota, a key may change, or take the place of one that an earlier step deletes. */
    expect("sed -i s/=1/=2/ g.env; t import g.env --into g --in-steps; sed -i s/A/B/ g.env;"
           "t import g.env --into g --in-steps --delete",
           0, "10000 keys");
    /* The new keys come before the old ones. */
    expect("sed -i s/B/A/ g.env; t import g.env --into g --in-steps --delete; t get g/A6000; no 1 "
           "t get g/B6000",
           0, "the deletes come first");
    expect("seq -f A0%g=1 1000 6000 >more.env;"
           "no 4 t import more.env --into g --in-steps --delete; t get g/A6000",
           0, "5001 keys of 5000");
    expect("echo C=1 | t import - --format env --into g --dry-run", 4,
           "exceeds the quota of rule \"g/\"");
}

TEST(a_rate_limit_stops_no_import_halfway)
{
    expect("mkdir l; truncate -s 400K l/a l/b; t import l --into l; t export l/ >l.dump; t del "
           "--prefix l/;"
           "t rule set l/ --write-bytes-per-second 1; touch l.log",
           0, "");
    const pid_t pid = process_start(
        (const char *[]){"/bin/bash", "-ec", prelude, TIERKV_PATH, "t import l.dump", NULL},
        "l.log");
    WAIT_UNTIL(holds("grep 'the next step waits' l.log"));
    expect("t rule remove l/", 0, "");
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 0);
    expect("t list l/ --keys", 0, "l/a\nl/b\n");
}

TEST(a_held_lock_breaks_no_new_rule_without_a_suffix)
{
    expect("t lock v/lock \"$0\" -t 60s --token-file root.token rule set v/ --format json", 0, "");
    expect(
        "t lock v/lock \"$0\" -t 60s --token-file root.token rule set v/ --suffix k --format json",
        1, "broken by 1 of 1");
}

TEST(a_lock_says_why_it_waits)
{
    expect("t rule set w/ --write-bytes-per-second 1; touch w.log", 0, "");
    const pid_t pid = process_start(
        (const char *[]){"/bin/bash", "-ec", prelude, TIERKV_PATH,
                         "until test -e w.end; do t lock w/$(printf %0200d 1) true; done", NULL},
        "w.log");
    WAIT_UNTIL(holds("grep 'waiting: .*rule \"w/\"' w.log"));
    expect("touch w.end; t rule remove w/", 0, "");
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 0);
}

TEST(a_split_document_is_held_against_the_rule_for_its_file)
{
    expect(
        "t rule set h/ --suffix .json --format json --schema <(echo '{\"required\":[\"port\"]}');"
        "echo '{\"host\":\"hunter2\"}' >app.json; no 4 t import - --format json --into h <app.json;"
        "no 4 t import app.json --into h --dry-run; t get h/host",
        1, "app.json breaks rule \"h/*.json\" at the top level");
    expect("t import - --format json --into h <app.json", 4,
           "the document on standard input breaks rule");
    expect(
        "echo '{\"port\":\"1\",\"host\":\"db\"}' >app.json; t import app.json --into h/deep; t get "
        "h/deep/host",
        0, "the rule does not guard those");
}

TEST(a_schema_guards_the_settings_of_a_split_file)
{
    expect("echo '{\"additionalProperties\":false,\"properties\":{\"name\":{},\"http\":{"
           "\"required\":[\"port\"],\"maxProperties\":2,\"properties\":{\"port\":{\"type\":"
           "\"integer\"}}}}}' >web.json;"
           "t rule set sa/ --format yaml --schema web.json; t rule set 'sb/*.yaml' --format yaml "
           "--schema web.json",
           0, "");
    for (int i = 0; i < 2; i++) {
        setenv("P", i == 0 ? "sa/" : "sb/", 1);
        expect("echo '{name: a, http: {port: 1, a: 1}}' >web.yaml; t import web.yaml --into $P; t "
               "put ${P}http/port 2;"
               "t put ${P}http/port hunter2",
               4, "at /http/port: must have the type integer");
        expect(
            "api() { curl -s -H \"Authorization: Bearer $(<root.token)\" -X $1 "
            "\"$TIERKV_ENDPOINTS$2\" -d \"$3\"; };"
            "put='\"'$(printf ${P}http/port | base64)'\",\"value\":\"eA==\"';"
            "{ api PUT /v1/kv/${P}http/port x; echo; api POST /v3/kv/put \"{\\\"key\\\":$put}\"; "
            "echo;"
            "api POST /v3/kv/txn \"{\\\"success\\\":[{\\\"request_put\\\":{\\\"key\\\":$put}}]}\"; "
            "} | tee /dev/stderr | grep -c 'type integer' | grep -x 3",
            0, "");
        expect("echo 'http: {b: 1}' >web.yaml; no 4 t import web.yaml --into $P --dry-run", 0,
               "web.yaml, with the stored keys that stay, breaks rule");
        expect(
            "echo 'name: b' >web.yaml; t import web.yaml --into $P; echo 'http: {a: 2}' >web.yaml;"
            "t import web.yaml --into $P; as reader import web.yaml --into $P --delete --dry-run",
            4, "at /http: the required property \"port\" is missing");
    }
    expect("t rule set sx/ --format json --schema <(echo '{\"type\":\"object\"}'); echo "
           "'{\"a\":1}' >x.json;"
           "t import x.json --into sx/; echo text | t check sx/a -",
           0, "ok");
    expect("t put sc/http/port x; t rule set 'sc/*.yaml' --format yaml --schema web.json", 1,
           "sc/http/port at /http/port");
}

TEST(an_imported_field_must_have_the_right_type_in_its_file)
{
    static const char *const wrong[] = {"name: null", "name:",    "name: 1.10",
                                        "name: [a]",  "name: {}", "port: \"81\""};

    expect(
        "echo '{\"properties\":{\"name\":{\"type\":\"string\"},\"port\":{\"type\":\"integer\"}}}' "
        ">typed.json; t rule set ty/ --format yaml --schema typed.json",
        0, "");
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
        setenv("LINE", wrong[i], 1);
        expect("echo \"$LINE\" >typed.yaml; t import typed.yaml --into ty/", 4,
               "must have the type");
    }
    expect("echo '{name: \"1.10\", port: 81}' >typed.yaml; t import typed.yaml --into ty/", 0,
           "2 keys, ");
}

TEST(a_folder_has_files_and_a_split_file_has_settings)
{
    expect("echo '{\"type\":\"object\",\"properties\":{\"n\":{\"type\":\"integer\"},\"env\":{},"
           "\"db\":{\"additionalProperties\":false}}}' >k.json; echo 'n: 1' >k.yaml;"
           "for r in ka/ 'kb/*.yaml'; do t rule set \"$r\" --format yaml --schema k.json;"
           "t import k.yaml --into ${r%/*}/; done; mkdir -p ka/env kb/db",
           0, "");
    expect("printf 'Not Found' >ka/env/prod; t import ka --into ka/", 4, "type object");
    expect("echo 'n: 2' >ka/env/prod; t import ka --into ka/; t put ka/env/prod n", 4,
           "type object");
    expect("printf 1.2 >kb/db/VERSION; touch kb/db/NOTES; as reader import kb --into kb/ --dry-run;"
           "t import kb --into kb/; t put kb/db/VERSION 1.3; t import k.yaml --into kb/",
           0, "");
    expect(
        "t del ka/n; t del kb/n; mkdir kc; printf 5 >kc/n; t import kc --into ka/; printf x >kc/n;"
        "no 4 t import kc --into kb/",
        0, "at /n");
    expect("t del ka/n; t put ka/n 3; t put ka/n 'n: 2'", 4, "at /n");
    expect("t import k.yaml --into ka/prod/; echo 'n: x' >k.yaml; no 4 t import k.yaml --into "
           "ka/prod/",
           0, "the schema's root is 'ka/'");
    expect("t import k.yaml --into ka/prod/ --force; no 4 t import k.yaml --into ka/ --force", 0,
           "at /n");
}

TEST(a_map_of_single_values_has_fields)
{
    expect("echo '{\"type\":\"object\",\"properties\":{\"n\":{\"type\":\"integer\"},\"any\":{},"
           "\"tls\":{\"additionalProperties\":{\"type\":\"string\"}},"
           "\"env\":{\"patternProperties\":{\".*\":{\"type\":\"string\"}}}}}' >m.json;"
           "for r in ma mb mc; do t rule set $r/ --format yaml --schema m.json; done;"
           "mkdir certs; printf 'a\\nb\\n' >certs/a.pem; touch certs/empty;"
           "for map in tls env; do t put ma/$map/a <certs/a.pem; t put ma/$map/b '';"
           " as reader import certs --into mb/$map/ --dry-run;"
           " t import certs --into mb/$map/; done",
           0, "");
    expect("t put mb/n 1; t import certs --into mb/any/; mkdir data; echo '- a' >data/a.yaml;"
           "t import data --into mb/tls/",
           0, "");
    expect(
        "t put ma/whole 'n: 1'; t export ma/ --to both; echo c >>both/tls/a;"
        "t import both --into ma/; echo 'Not Found' >both/tls/new; no 4 t import both --into ma/",
        0, "type object");
    expect("no 4 t put mc/tls/app 'n: [1'; t put mc/tls/app 'n: 1';"
           "no 4 t import certs --into mc/tls/",
           0, "type object");
}

TEST(a_file_with_the_name_of_a_field_stays_a_file)
{
    expect("echo '{\"type\":\"object\",\"properties\":{\"n\":{\"type\":\"integer\"},"
           "\"s\":{\"type\":\"string\"}}}' >f.json; mkdir named;"
           "for r in fa fb; do t rule set $r/ --format yaml --schema f.json; done;"
           "t put fa/web 'n: 1'; no 4 t put fa/s 'n: [1'; t put fa/s 'n: 1';"
           "refused() { curl -s -H \"Authorization: Bearer $(<root.token)\" -X $1"
           " $TIERKV_ENDPOINTS/$2 -d \"$3\" | grep \"breaks rule\"; };"
           "for v in 'n: [1' 'n: x' 'Not Found' ''; do printf %s \"$v\" >named/s;"
           " no 4 t check fa/s named/s; no 4 t import named --into fa/;"
           " no 4 t import named --into fa/ --dry-run;"
           " no 4 as reader import named --into fa/ --dry-run;"
           " refused PUT key/fa/s \"$v\"; refused PUT v1/kv/fa/s \"$v\";"
           " put='\"key\":\"ZmEvcw==\",\"value\":\"'$(base64 named/s)'\"';"
           " refused POST v3/kv/put \"{$put}\";"
           " refused POST v3/kv/txn '{\"success\":[{\"request_put\":{'$put'}}]}';"
           " put='\"Key\":\"fa/s\",\"Value\":\"'$(base64 named/s)'\"';"
           " refused PUT v1/txn '[{\"KV\":{\"Verb\":\"set\",'$put'}}]'; done",
           0, "");
    expect("t put fb/n 1; t put fb/s 'n: 1'; t put fb/s hello; t put fb/s 'n: [1'", 0, "");
}

/* Puts with tierkv keep a key's format flags, and those in Consul's API drop them. */
TEST(an_accepted_put_renders_a_file_that_fits)
{
    expect(
        "echo "
        "'{\"required\":[\"s\"],\"properties\":{\"s\":{\"type\":\"string\"},\"n\":{\"type\":["
        "\"integer\",\"null\"]},"
        "\"b\":{\"type\":\"boolean\"},\"l\":{\"type\":\"array\",\"items\":{\"type\":\"string\"}},"
        "\"m\":{\"additionalProperties\":{\"type\":\"string\"}}}}' >ty.json;"
        "t rule set ty/ --format yaml --schema ty.json;"
        "t rule set 'tz/*.yaml' --format yaml --schema ty.json;"
        "echo '{s: \"1\", n: ~, b: True, l: [a], m: {a: no}}' >ty.yaml;"
        "t import ty.yaml --into ty/; t put ty/m/pin 123456; t put ty/m/k8s.io/name 1.0;"
        "t import ty.yaml --into ty/; t export ty/ --format yaml",
        0, "a: no\n  \"k8s.io/name\": \"1.0\"\n  pin: \"123456\"");
    expect("RANDOM=63; echo seed 63; keys=(s n b l m/a m/new m/x/y); n=0;"
           "values=(42 2.0 1e3 090 0x10 TRUE true '' '~' null '[1]' '[\"a\", \"c\"]' '[\"a\",]' {} "
           "no);"
           "for i in {1..80}; do k=ty/${keys[RANDOM%7]} v=${values[RANDOM%15]};"
           " if ((RANDOM%2)); then t put $k \"$v\"; else curl -sf -X PUT -d \"$v\""
           " -H \"Authorization: Bearer $(<root.token)\" $TIERKV_ENDPOINTS/v1/kv/$k;"
           " fi &>/dev/null || continue; echo \"$k=$v\"; n=$((n+1));"
           " t render ty/ --to out.yaml; t check tz/a.yaml out.yaml; done; test $n -gt 25",
           0, "");
}

TEST(a_refused_import_names_the_root_the_document_and_a_way_for_overlays)
{
    expect("echo '{\"required\":[\"a\"],\"properties\":{\"a\":{\"type\":\"integer\"}}}' >ov.json;"
           "t rule set ov/ --format yaml --schema ov.json; echo 'a: 1' >ov.yaml;"
           "t import ov.yaml --into ov/prod/",
           4, "the schema's root is 'ov/'");
    expect("t rule set ou/ --format yaml --schema <(echo "
           "'{\"properties\":{\"db\":{\"required\":[\"b\"]}}}');"
           "no 4 t import ov.yaml --into ou/db/ 2>said; grep -c root said",
           1, "");
    expect("printf 'a: 1\\n---\\na: x' >ov.yaml; t import ov.yaml --into ov/", 4,
           "(in document 2)");
    expect("echo 'b: 2x' >ov.yaml; t import ov.yaml --into ov/", 4, "only overlays another");
    expect("t import ov.yaml --into ow/; t render ow/ --to merged.yaml;"
           "no 4 t check ov/app.yaml merged.yaml; t put ov/a 1;"
           "t render ov/ ow/ --to merged.yaml; t check ov/app.yaml merged.yaml;"
           "test -z \"$(t export ow/ --format json 2>&1 >/dev/null)\"",
           0, "");
    expect("echo 'a: !reference [b]' >ov.yaml; t import ov.yaml --into ow/ || true", 0,
           "store the file as one value");
}

TEST(a_schema_keeps_its_digits_and_needs_no_room_for_annotations)
{
    expect("echo "
           "'{\"items\":[{\"maximum\":18446744073709551615},{\"multipleOf\":0.10}],\"default\":0."
           "3333333333333333}' >s;"
           "t rule set sd/ --format json --schema s; t rule set sd/ --secret; t rule get sd/ "
           "--json | grep -Ff s;"
           "t put sd/a '[18446744073709551615,0.3]'; t put sd/a '[18446744073709551616]'",
           4, "at most 18446744073709551615");
    expect("printf "
           "'{\"description\":\"%070000d\",\"properties\":{\"description\":{\"const\":{\"title\":1}"
           "}}}' 0 >s;"
           "t rule set se/ --format json --schema s",
           0, "{\"properties\":{\"description\":{\"const\":{\"title\":1}}}}");
    expect("for a in title format; do printf '{\"not\":{\"format\":\"uri\"},\"%s\":\"%070000d\"}' "
           "$a 0 >s;"
           "t rule set se/ --schema s 2>/dev/null | grep schema; done | tr -s ' '",
           0, "schema {\"not\":{\"format\":\"uri\"}}\nschema {\"not\":{}}");
}

TEST(local_files_of_a_schema_are_bundled)
{
    expect("mkdir -p sf/sub; echo '{\"items\":{\"$ref\":\"sub/a.json#/definitions/port\"}}' "
           ">sf/root.json;"
           "echo '{\"definitions\":{\"port\":{\"$ref\":\"../b.json\"}}}' >sf/sub/a.json;"
           "t rule set sf/ --format json --schema sf/root.json",
           4, "the $ref \"../b.json\" names no file");
    expect(
        "echo '{\"$ref\":\"#/definitions/n\",\"definitions\":{\"n\":{\"maximum\":9}}}' >sf/b.json;"
        "t rule set sf/ --format json --schema sf/root.json; t put sf/a [9]; t put sf/a [10]",
        4, "at /0: must be at most 9");
    expect("t rule set sf/ --schema <(echo '{\"$ref\":\"https://schemas.invalid/a.json\"}')", 4,
           "nothing is fetched");
    expect("echo '{\"$ref\":\"https://schemas.invalid/c.json\"}' >sf/c.json; t rule set sf/ "
           "--schema sf/c.json",
           4, "only points there");
    expect("echo '{\"items\":{\"$ref\":\"b#/definitions/n\"}}' >sf/c.json; t rule set sf/ --schema "
           "sf/c.json; t put sf/a [10]",
           4, "at most 9");
}

TEST(what_checks_nothing_or_stops_other_parsers_gets_a_warning)
{
    expect("t rule set 'sg/*.yaml' --format yaml --schema <(echo '{\"format\":\"uri\"}')", 0,
           "at /format: the keyword format checks nothing");
    expect("echo \"{\\\"allOf\\\":[$(printf '{\"format\":\"uri\"},%.0s' "
           "{1..30}){\\\"typ\\\":1}]}\" >s; t rule set si/ --format json --schema s",
           0, "did you mean type?");
    expect("printf '{\"title\":\"%070000d\",\"requird\":[]}' 0 >s; t rule set sh/ --format json "
           "--schema s",
           0, "did you mean required?");
    expect("printf 'a: \"\\t\" #\\t\\nb: !x\\nc:\\t1' | t check sg/a.yaml - 2>&1 | cut -d: -f3 | "
           "xargs",
           0, "in standard input at line 2, column 4 in standard input at line 3, column 3 ok");
    expect("mkdir sg; printf '\\xef\\xbb\\xbfa: 1' >sg/a.yaml; no 4 t put sg/a.yaml <sg/a.yaml;"
           "t import sg --into sg; test \"$(t get sg/a.yaml)\" = 'a: 1'",
           0, "dropped the byte-order mark of sg/a.yaml");
}

TEST(edit_keeps_a_refused_text)
{
    expect("t rule set i/ --format json; t put i/a 1; mkdir drafts;"
           "TMPDIR=drafts VISUAL='sed -i s/1/typo/' no 4 t edit i/a; grep -x typo drafts/*/i_a",
           0, "breaks rule \"i/\"");
}

TEST(secret_values_are_masked)
{
    expect("t put j/open 1; t put j/s/key hunter2-old | cut -d' ' -f2 >first; t put j/s/key "
           "hunter2; t put j/open 2;"
           "t rule set j/s/ --secret; mkdir -p j/s; printf 3 >j/open; printf hunter2-new >j/s/key;"
           "t import j --into j --dry-run",
           0, "- j/open\t2\n+ j/open\t3\n- j/s/key\t(secret)\n+ j/s/key\t(secret)\n");
    expect("for line in 'import j --into j --dry-run' 'diff j --into j' \"diff j/ --revision "
           "$(<first)\" "
           "\"rollback j/s/key $(<first) --dry-run\" \"rollback --prefix j/ $(<first) --dry-run\" "
           "'history j/s/key' 'history j/s/key --json'; do "
           "t $line | grep secret; t $line --show-secrets | grep -q hunter2; done; t get j/open",
           0, "\n2");
    expect("t put .rollout/j/s/key hunter2; t history .rollout/j/s/key", 0, "(secret)");
    expect("for key in j/---2/s/key .rollout/j/---12/s/key; do t put $key hunter2; t history $key "
           "| grep '(secret)'; done; t put j/---2/open shown; t history j/---2/open; "
           "t del --prefix j/---2/ >/dev/null",
           0, "shown");
    expect("as reader history j/s/key --show-secrets | tail -1", 0, "(secret)");
    expect("as reader diff j/ --revision $(<first)", 1,
           "+ j/open\t2\n- j/s/key\t(secret)\n+ j/s/key\t(secret)\n");
    expect("t user grant writer reader; no 4 as writer rollback j/s/key $(<first)", 0,
           "a secret key need");
    expect("no 1 as writer rollback --prefix j/ $(<first); test $(t get j/open) = 1", 0, "j/s/key");
}

static struct tierkv_client *client_open(uint32_t timeout_ms)
{
    struct tierkv_client *client = NULL;
    const struct tierkv_security security = {
        .size = sizeof(security), .user = "root", .password = "the-password"};
    const struct tierkv_client_options options = {.endpoints = cluster_endpoints(cluster),
                                                  .timeout_ms = timeout_ms};
    assert_int_equal(tierkv_client_open_secure(&options, &security, &client), 0);
    return client;
}

TEST(the_library_waits_only_at_a_rate_limit)
{
    static const char large[20000];
    expect("t rule set k/form --format json; t rule set k/room --bytes 100;"
           "t rule set k/fast --write-bytes-per-second 20000; t rule set k/slow "
           "--write-bytes-per-second 1",
           0, "");
    struct tierkv_client *client = client_open(60000);
    assert_int_equal(tierkv_put(client, "k/form", 6, "{", 1, NULL), TIERKV_REFUSED);
    assert_string_equal(tierkv_client_error_code(client), "rule_violated");
    assert_non_null(strstr(tierkv_client_error_text(client), "rule \"k/form\" at line 1"));
    assert_int_equal(tierkv_put(client, "k/room", 6, large, 200, NULL), TIERKV_REFUSED);
    assert_string_equal(tierkv_client_error_code(client), "quota_exceeded");
    for (int i = 0; i < 2; i++) {
        assert_int_equal(tierkv_put(client, "k/fast", 6, large, sizeof(large), NULL), 0);
    }
    assert_int_equal(tierkv_put(client, "k/slow", 6, large, sizeof(large), NULL), 0);
    assert_int_equal(tierkv_put(client, "k/slow", 6, large, 1, NULL), TIERKV_UNAVAILABLE);
    assert_string_equal(tierkv_client_error_code(client), "quota_exceeded");
    tierkv_client_close(client);
    expect("t put k/slow 1", 3, "that is longer than --timeout");
}

TEST(a_web_page_is_not_split_into_keys)
{
    expect("echo '<html><h1>Error: 503</h1></html>' >page; no 6 t import page --format yaml --into "
           "wp/;"
           "t import page --format properties --into wp/",
           6, "this is HTML");
    expect("printf '\\357\\273\\277<title>Error: 503' >page; no 6 t import page --format yaml "
           "--into wp/;"
           "printf '<\\0h\\0001\\0>\\0' >page; t import page --format properties --into wp/",
           6, "this is HTML");
}

TEST(an_import_that_a_schema_cannot_check_needs_force)
{
    expect("echo '{\"properties\":{\"db\":{\"required\":[\"a\"]}}}' >db.json; echo 'db: {b: 1}' "
           ">db.yml;"
           "t rule set 'ya/*.yaml' --format yaml --schema db.json; t import db.yml --into ya/",
           4, "cannot be checked");
    expect("t import db.yml --into ya/ --force", 0, "1 key, ");
}

TEST(a_name_with_slashes_is_judged_as_the_file_has_it)
{
    expect("echo "
           "'{\"additionalProperties\":{\"additionalProperties\":false,\"properties\":{\"n\":{"
           "\"maximum\":9}}}}' >sl.json;"
           "t rule set sl/ --format yaml --schema sl.json; echo '{a/b: {n: 1}, a/1/c/no/e/f/g: {n: "
           "1}}' >sl.yaml;"
           "t import sl.yaml --into sl/; t put sl/a/1/c/no/e/f/g/n 2; t put sl/a/b/n 10",
           4, "at /a~1b/n: must be at most 9");
}
