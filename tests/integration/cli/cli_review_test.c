/* What a reviewer and an operator read: authors and notes, changed lines, and layers of fields. Each case is a
 * shell script in a common folder. */
#include "lib/cluster.h"
#include "lib/http.h"
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/test.h"

#include <stdlib.h>
#include <string.h>

static struct cluster *cluster;
static char folder[TEMP_FOLDER_PATH_BYTES];

/* The script must end with the status, and have the text in its output or its errors. `t` runs tierkv. */
static void expect(const char *script, int status, const char *text)
{
    struct process_result result =
        process_run_list(300000, "/bin/bash", "-ec",
                         "exec 2>&1; t() { \"$0\" -t 60s \"$@\"; }; cd \"$1\"; eval \"$2\"",
                         TIERKV_PATH, folder, script, NULL);
    if (result.status != status || strstr(result.output, text) == NULL) {
        fail_msg("%s: status %d: %s", script, result.status, result.output);
    }
    process_result_free(&result);
}

static int start(void **state)
{
    cluster = cluster_start(1, (const char *const[]){NULL});
    temp_folder_make(folder);
    return setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
}

static int stop(void **state)
{
    cluster_stop(cluster);
    temp_folder_remove(folder);
    return 0;
}

TEST_GROUP(start, stop)

TEST(each_write_records_author_and_note)
{
    expect(
        "w() { t \"$@\" --by Zoë --note \"$1\"; t history n/a --limit 1 | grep \"by Zoë: $1 \"; };"
        "w put n/a '{}'; w patch n/a '{\"b\":1}'; EDITOR='sed -i s/1/2/' w edit n/a; w del n/a;"
        "r=$(t put n/a 1 | tr -dc 0-9); echo a=2 >n.env; w import n.env --into n;"
        "w rollback n/a $r; w del n/ --prefix; w rollback n/ $r --prefix;"
        "echo '{\"then\":[{\"put\":\"n/a\",\"value\":\"3\"}]}' | w txn -",
        0, "");
    expect("seq -f K%g=1 4200 >n.env; t --note steps import n.env --into s --in-steps;"
           "t history s/K1 | grep steps; t history s/K999 | grep steps",
           0, "");
    expect("t put n/b 1; t put n/b 2 --by ann --note ''; t history n/b", 0, "  by ann  2\n");
    expect("t put n/c 1 --by 'import etcd 0123456789abcdef'; t history n/c | grep -c import", 1,
           "0");
}

TEST(a_note_is_any_text_and_a_long_one_is_cut)
{
    expect("t put o/a 1 --note $' \"a+b\" %41\\r\\ntierkv-by: x\\n'; t history o/a --json", 0,
           "\"note\":\" \\\"a+b\\\" %41");
    expect("t history o/a", 0, "   \"a+b\" %41\\x0d\\ntierkv-by: x\\n  1\n");
    expect(
        "n=$(printf 'é%.0s' {1..100}) b=$(printf 'é%.0s' {1..32}); t put o/a 2 --note $n --by $b;"
        "t history o/a | grep \"by $b: $n  2\"",
        0, "");
    expect("n=$(printf 'é%.0s' {1..99}) b=$(printf %064d 0); t put o/a 3 --note x${n}é --by ${b}1;"
           "t history o/a | grep \"by $b: x$n  *3\"",
           0, "warning: --note has 201 bytes");
    expect("t put o/b 1 --by $'Zo\\xeb'", 2, "--by is not UTF-8");
    expect("t import --from-etcd 127.0.0.1:1 --by ann", 2, "use --note");
    expect("t get o/b", 1, "");
}

TEST(a_review_shows_the_changed_lines)
{
    expect("mkdir d; seq 200 >d/f; t import d --into d | tr -dc 0-9 | cut -c2- >good;"
           "sed -i s/^120$/x/ d/f; t import d --into d --dry-run",
           0,
           "- d/f\t(200 lines)\n+ d/f\t(200 lines)\n    @@ -117 +117 @@\n      117\n      118\n"
           "      119\n    - 120\n    + x\n      121\n      122\n      123\n");
    expect("t diff d --into d", 1, "    - x\n    + 120\n");
    expect("t import d --into d; t rollback d/f $(<good) --dry-run", 0, "    - x\n    + 120\n");
    expect("t rollback d/ $(<good) --prefix --dry-run", 0, "    - x\n    + 120\n");
    expect("t diff d/ --revision $(<good)", 1, "    - 120\n    + x\n");
    expect("t put d/g $'a\\nb\\n'; t import d --into d --delete --dry-run", 0,
           "- d/g\t(2 lines)\n    - a\n    - b\n");
    expect("t import d --into d --delete --dry-run --json", 0, "- d/g\ta\\nb\\n\n");
    expect("echo a >d/h; t import d --into d --dry-run", 0, "+ d/h\ta\\n\n");
    expect(
        "t rule set d/ --secret; t diff d/ --revision $(<good) >out || grep -c '^ ' out || cat out",
        0, "0\n- d/f\t(secret)\n+ d/f\t(secret)\n");
}

TEST(later_prefixes_win_in_each_format)
{
    expect(
        "printf '%s\\n' 'z: 1' 'db: {port: 1, host: a}' 'tls: {cert: c}' 'log: off' 'v: \"1.10\"' "
        "'m: {k: 1}' 'k.io/n: 1' | t import - --format yaml --into base;"
        "printf '%s\\n' 'new: 1' 'log: {to: f, at: 2}' 'tls: [1]' 'db: {user: u, host: b}' 'm: {}' "
        "'k.io: 2' | t import - --format yaml --into prod; t put prod/v 1.20;"
        "t render base prod --to l.json; tr -d ' \\n\"' <l.json; grep '\"1.20\"' l.json",
        0,
        "{z:1,db:{port:1,host:b,user:u},tls:[1],log:{to:f,at:2},v:1.20,m:{k:1},k.io/"
        "n:1,new:1,k.io:2}");
    expect("t render prod base --to l.yaml; cat l.yaml", 0, "new: 1\nlog: off\ntls:\n  cert: c\n");
    expect("echo '{{db/host}}:{{db/port}} {{log}} {{log/to}}' >tpl;"
           "t render base prod --template tpl --to t.json; cat t.json",
           0, "b:1 off f\n");
    expect("printf 'HOST=a\\nURL=${HOST}/x\\nLAST=1\\n' | t import - --format env --into e1;"
           "printf 'ZONE=z\\nHOST=db.${ZONE}\\n' | t import - --format env --into e2;"
           "t render e1 e2 --to l.env; . ./l.env; echo $URL $(cut -d= -f1 l.env)",
           0, "db.z/x ZONE HOST URL LAST\n");
}

TEST(nested_names_become_dotted_properties)
{
    expect(
        "printf '%s\\n' 'server: {port: 1, \"[a.b]\": x, k.io/n: ~}' 'l: [a, {b: [1, null]}, []]' "
        "'q: \"[1]\"' 'e: {}' 'z: [0,1,2,3,4,5,6,7,8,9,10]' --- "
        "'spring: {config: {activate: {on-profile: p}}}' | t import - --format yaml --into j;"
        "t export j --format properties",
        0,
        "server.port=1\nserver[a.b]=x\nserver.k.io/n=\nl[0]=a\nl[1].b[0]=1\nl[1].b[1]=\nl[2]=\n"
        "q=[1]\nz[0]=0\nz[1]=1\nz[2]=2\n");
    expect("printf 'l[0]=x\\nserver.port=2\\n' | t import - --format properties --into k;"
           "t render j k --to j.properties; cat j.properties",
           0, "server.port=2\nserver[a.b]=x\nserver.k.io/n=\nl[0]=x\nq=[1]\n");
    expect("cat j.properties", 0, "z[10]=10\n#---\nspring.config.activate.on-profile=p\n");
    expect("t put j/server.port 4; t render j --to j.properties", 1, "both become server.port");
    expect("t render j --keep-case --to j.yaml", 2, "--keep-case only with the format env");
}
