/* See nodes.h. */
#include "chaos/nodes.h"

#include "chaos/disks.h"
#include "chaos/foreign.h"
#include "chaos/report.h"
#include "chaos/round.h"
#include "lib/certificates.h"
#include "lib/cluster.h"
#include "lib/healing.h"
#include "lib/hosts.h"
#include "lib/http.h"
#include "lib/test.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#define LOOK_MS     20
#define EAGER_MS    500 /* Longer waits look less often */
#define STOP_MS_MAX 120000
#define CRASHES_MAX 30 /* Of a round; then it ends */
#define CHOICES_MAX 4
/* With so much log, no history falls too far behind, however slow the machine is. */
#define LOG_AMPLE "128MiB"

/* A round takes one value of each. */
static const struct {
    const char *name, *values[CHOICES_MAX];
} settings[] = {
    {"heartbeat", {"20ms", "50ms", "50ms", "100ms"}},
    {"hot-bytes", {"1MiB", "1MiB", "2MiB"}},
    {"warm-bytes", {"1MiB"}},
    {"cold-segment-bytes", {"1MiB"}},
    {"flush-interval", {"100ms", "1s", "1s", "5s"}},
    {"history-bytes", {"64KiB", "1MiB", "2MiB", "8MiB"}},
    {"log-cache-bytes", {"1MiB", "4MiB"}},
    {"log-retained-bytes", {"0", "4MiB", LOG_AMPLE, LOG_AMPLE}},
    {"http-loops", {"1", "2", "4"}},
    {"policy", {"lru", "s3fifo", "auto"}},
    {"memory-bytes", {"256MiB"}},
    {"disk-free-bytes-min", {"0"}},
    {"warm-reader-threads", {"2"}},
    {"request-timeout", {"2s"}},
    {"drain-timeout", {"1s"}},
    {"scrub-interval", {"1s"}},
    /* Until an interrupted backup ends, compaction removes no damaged segment. */
    {"backup-keep", {"2s"}},
};

static struct cluster *cluster;
static struct client admin;
static uint64_t election_ms;
static size_t n_crashes;
static size_t logged_bytes[HOSTS_MAX]; /* Before the last start */
static pid_t last_pids[HOSTS_MAX];
static bool is_history_excused[HOSTS_MAX];
static size_t judged_bytes[HOSTS_MAX]; /* Of its log, for gaps in the history */
static struct excuse excuses[HOSTS_MAX];
static bool has_tls, hangs;

static __attribute__((format(printf, 2, 3))) void flag_add(size_t node, const char *format, ...)
{
    char flag[1024];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(flag, sizeof(flag), format, arguments);
    va_end(arguments);
    cluster_node_flag(cluster, node, flag);
}

/* From its next start on, the process on this host is that node. */
static void identity_give(size_t host, size_t node)
{
    static const char *const replaced[] = {"--node-id=",  "--data-dir=",        "--cold-dir=",
                                           "--observer=", "--tls-certificate=", "--tls-key="};

    for (size_t i = 0; i < sizeof(replaced) / sizeof(replaced[0]); i++) {
        cluster_node_drop_flags(cluster, host, replaced[i]);
    }
    flag_add(host, "--node-id=n%zu", node);
    flag_add(host, "--data-dir=%s/node", disk_folder(disk_of(node, DISK_DATA)));
    flag_add(host, "--cold-dir=%s/node", disk_folder(disk_of(node, DISK_COLD)));
    flag_add(host, "--observer=%s", node < nodes_voters() ? "false" : "true");
    if (has_tls) {
        char name[24], hosts[256];
        snprintf(name, sizeof(name), "n%zu", node);
        snprintf(hosts, sizeof(hosts), "DNS:%s.node.tierkv,IP:%s,IP:%s", name, hosts_address(node),
                 hosts_address(host));
        const struct certificate_files files =
            certificates_make(cluster_folder(cluster),
                              (struct certificate_options){
                                  .kind = CERTIFICATE_NODE, .name = name, .alternatives = hosts});
        flag_add(host, "--tls-certificate=%s", files.certificate);
        flag_add(host, "--tls-key=%s", files.key);
    }
}

bool nodes_open(struct random *random, const char *folder, bool is_secure)
{
    if (!disks_open(folder)) {
        return false;
    }
    cluster = cluster_new(hosts_count(), NULL);
    for (size_t i = 0; i < sizeof(settings) / sizeof(settings[0]); i++) {
        const char *value = NULL;
        while (value == NULL) {
            value = settings[i].values[random_below(random, CHOICES_MAX)];
        }
        report_note("%s: %s", settings[i].name, value);
        for (size_t node = 0; node < hosts_count(); node++) {
            flag_add(node, "--%s=%s", settings[i].name, value);
            is_history_excused[node] |= strcmp(settings[i].name, "log-retained-bytes") == 0 &&
                                        strcmp(value, LOG_AMPLE) != 0;
        }
    }
    election_ms = random_below(random, 2) == 0 ? 600 : 1000;
    /* A short one makes watches report their progress. With TLS, new connections cost too much. */
    const int idle_s = is_secure || random_below(random, 4) == 0 ? 60 : 1;
    const char *election_timeout = election_ms == 600 ? "600ms" : "auto";
    report_note("election-timeout: %s, idle-timeout: %ds", election_timeout, idle_s);
    for (size_t node = 0; node < hosts_count(); node++) {
        const unsigned priority = (unsigned)random_below(random, 3);
        report_note("leader-priority of n%zu: %u", node, priority);
        flag_add(node, "--leader-priority=%u", priority);
        flag_add(node, "--election-timeout=%s", election_timeout);
        flag_add(node, "--idle-timeout=%ds", idle_s);
        flag_add(node, "--etcd-listen=%s:%d", hosts_address(node), CLIENT_GRPC_PORT);
    }
    has_tls = is_secure;
    if (is_secure) {
        cluster_use_tls(cluster);
        certificates_client(cluster_folder(cluster), "app");
    }
    for (size_t node = 0; node < hosts_count(); node++) {
        identity_give(node, node);
    }
    client_prepare(is_secure ? cluster_folder(cluster) : NULL);
    client_open(&admin, 0, random_next(random));
    admin.identity = IDENTITY_ROOT;
    return true;
}

struct client *nodes_admin(void)
{
    return &admin;
}

size_t nodes_voters(void)
{
    return hosts_count() - 1;
}

uint64_t nodes_election_ms(void)
{
    return election_ms;
}

bool nodes_predate_rejoin(void)
{
    return cluster_logged(cluster, 0, " version=0.2.") > 0;
}

/* ---- Ends ---- */

/* The line of the log since the last start that tells most about an end; or "". The caller frees it. */
static char *last_words(size_t node)
{
    static const char *const marks[] = {"Sanitizer", "runtime error:", "Assertion", "level=error"};
    char *log = cluster_log(cluster, node), *own = log + logged_bytes[node];
    const char *words = NULL;

    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]) && words == NULL; i++) {
        for (const char *at = own; (at = strstr(at, marks[i])) != NULL; at++) {
            words = at;
        }
    }
    char *line = words != NULL ? strndup(words, strcspn(words, "\n")) : strdup("");
    assert_non_null(line);
    free(log);
    return line;
}

/* Of all assertions, only LMDB's own may fail on a damaged page. */
static bool signal_is_excused(size_t node, int signal, const char *words)
{
    const pid_t pid = last_pids[node];

    if (signal == SIGBUS && excuses[node].may_miss_page) {
        return true;
    }
    return pid == excuses[node].crashing_pid && pid != 0 &&
           (signal == SIGSEGV || signal == SIGBUS ||
            (signal == SIGABRT && strstr(words, " failed in mdb_") != NULL));
}

static bool refusal_is_excused(size_t node, const char *words)
{
    const size_t length = strlen(excuses[node].refused_path);

    for (const char *at = words; length > 0 && *at != '\0'; at++) {
        if (strncmp(at, excuses[node].refused_path, length) == 0 &&
            strchr(" \":,", at[length]) != NULL) {
            return true;
        }
    }
    return false;
}

/* `wanted`: the status that the test has asked for; -1: none. Returns whether the end was in order. */
static bool end_judge(size_t node, int status, int wanted)
{
    const bool has_failed_disk =
        disk_has_failed(disk_of(node, DISK_DATA)) || disk_has_failed(disk_of(node, DISK_COLD));
    char *words = last_words(node), kind[120];
    const bool is_error = strncmp(words, "level=error", strlen("level=error")) == 0;
    const bool names_damage = refusal_is_excused(node, words);
    const bool is_right = (status == wanted && (is_error || words[0] == '\0')) ||
                          signal_is_excused(node, status - 128, words) ||
                          (status == EXIT_FAILURE && is_error &&
                           (has_failed_disk || names_damage || excuses[node].may_stop ||
                            strstr(words, "The node keeps the rest") != NULL));

    if (is_right) {
        report_note("n%zu has ended with status %d %s", node, status, words);
    } else {
        snprintf(kind, sizeof(kind), "crash by %s %d%s%.80s", status > 128 ? "signal" : "status",
                 status > 128 ? status - 128 : status, is_error || words[0] == '\0' ? "" : ": ",
                 is_error ? "" : words);
        report_finding(kind, "n%zu at %.3f s %s", node, report_seconds(clock_now_us()), words);
        hangs |= ++n_crashes >= CRASHES_MAX;
    }
    report_count(SECTION_JUDGED, "ends of nodes", 1);
    free(words);
    return is_right;
}

static void supervise(void)
{
    for (size_t node = 0; node < hosts_count() && cluster != NULL;
         node++) { /* A trial has its own */
        int status;
        if (!cluster_node_running(cluster, node) || !cluster_node_ended(cluster, node, &status)) {
            continue;
        }
        const bool stays_down =
            end_judge(node, status, -1) || disk_has_failed(disk_of(node, DISK_DATA)) ||
            disk_has_failed(disk_of(node, DISK_COLD)) || excuses[node].refused_path[0] != '\0';
        if (!stays_down || excuses[node].restarts) {
            node_start(node);
        }
    }
}

void node_start(size_t node)
{
    if (!cluster_node_running(cluster, node)) {
        char *log = cluster_log(cluster, node);
        logged_bytes[node] = strlen(log);
        free(log);
        report_note("n%zu starts", node);
        cluster_node_start(cluster, node);
        last_pids[node] = cluster_node_pid(cluster, node);
    }
}

size_t node_logged(size_t node, const char *text)
{
    return cluster_logged(cluster, node, text);
}

pid_t node_pid(size_t node)
{
    return cluster_node_running(cluster, node) ? cluster_node_pid(cluster, node) : 0;
}

void node_signal(size_t node, int signal)
{
    if (cluster_node_running(cluster, node)) {
        kill(cluster_node_pid(cluster, node), signal);
    }
}

void node_kill(size_t node)
{
    if (cluster_node_running(cluster, node)) {
        node_signal(node, SIGKILL);
        end_judge(node, cluster_node_wait_exit(cluster, node, STOP_MS_MAX), 128 + SIGKILL);
    }
}

static void stop_await(size_t node)
{
    const uint64_t until_ms = clock_now_ms() + STOP_MS_MAX;
    int status;

    while (cluster_node_running(cluster, node)) {
        if (cluster_node_ended(cluster, node, &status)) {
            /* A node that has only just started has no handler yet. */
            end_judge(node, status, status == 128 + SIGTERM ? status : EXIT_SUCCESS);
        } else if (clock_now_ms() > until_ms) {
            report_finding("hang: a node does not stop", "n%zu, after SIGTERM", node);
            node_kill(node);
        } else {
            test_sleep_ms(LOOK_MS);
        }
    }
}

void node_stop(size_t node)
{
    node_signal(node, SIGTERM);
    stop_await(node);
}

/* Goes through the new lines of the node's log. */
static void history_judge(size_t node, bool may_have_gap)
{
    char *log = cluster_log(cluster, node);
    const char *loss = strstr(log + judged_bytes[node], "event=\"history begins\"");
    const char *transfer = strstr(log, "event=\"state is being fetched\"");

    if (!is_history_excused[node] && !may_have_gap && loss != NULL &&
        (transfer == NULL || loss < transfer)) {
        report_finding("a node loses its history", "n%zu logs %.*s", node, (int)strcspn(loss, "\n"),
                       loss);
    }
    judged_bytes[node] = strlen(log);
    free(log);
}

void node_excuse_history(size_t node)
{
    if (!is_history_excused[node]) {
        history_judge(node, false);
        report_count(SECTION_JUDGED, "histories that had to last", 1);
        is_history_excused[node] = true;
    }
}

void node_excuse(size_t node, const struct excuse *next)
{
    history_judge(node, excuses[node].allows_gap);
    excuses[node] = *next;
}

void nodes_close(void)
{
    for (size_t node = 0; node < hosts_count(); node++) {
        node_signal(node, SIGTERM);
    }
    for (size_t node = 0; node < hosts_count(); node++) {
        stop_await(node);
        node_excuse_history(node);
    }
}

/* ---- Waiting ---- */

void nodes_sleep(uint64_t ms)
{
    const uint64_t until_ms = clock_now_ms() + ms;

    for (uint64_t now_ms = clock_now_ms(); now_ms < until_ms; now_ms = clock_now_ms()) {
        test_sleep_ms(until_ms - now_ms < LOOK_MS ? until_ms - now_ms : LOOK_MS);
        supervise();
    }
}

/* A probe that times out loses its connection. On an overloaded machine each new handshake may then take longer than
 * a client waits, so probes wait longer as the patience runs out. */
static uint64_t probe_more_ms;

static long probe(size_t node, const char *path)
{
    admin.node = node;
    return client_request(&admin,
                          &(struct request){.path = path,
                                            .is_probe = true,
                                            .timeout_ms = CLIENT_TIMEOUT_MS + probe_more_ms});
}

bool nodes_hang(void)
{
    return hangs;
}

void nodes_be_patient(uint64_t since_ms, const char *format, ...)
{
    char wanted[256], kind[120];
    va_list arguments;

    probe_more_ms = (clock_now_ms() - since_ms) / 3;
    if (clock_now_ms() - since_ms < PATIENCE_MS) {
        nodes_sleep(clock_now_ms() - since_ms < EAGER_MS ? LOOK_MS : 3 * LOOK_MS);
        return;
    }
    va_start(arguments, format);
    vsnprintf(wanted, sizeof(wanted), format, arguments);
    va_end(arguments);
    snprintf(kind, sizeof(kind), "hang: %.100s", wanted);
    for (char *at = kind; (at = strpbrk(at, "0123456789")) != NULL;) {
        *at = 'N';
    }
    report_finding(kind, "not so after %d s, at %.3f s: %s", PATIENCE_MS / 1000,
                   report_seconds(clock_now_us()), wanted);
    for (size_t node = 0; node < hosts_count(); node++) {
        const long leader = probe(node, "/leader"), ready = probe(node, "/readyz");
        report_note("n%zu: /leader %ld, /readyz %ld %.*s", node, leader, ready,
                    (int)strcspn(admin.body, "\n"), admin.body);
    }
    hangs = true;
}

bool node_leads(size_t node)
{
    return probe(node, "/leader") == 200;
}

void node_ask_to_hand_over(size_t node, size_t successor)
{
    char body[32];

    snprintf(body, sizeof(body), "{\"id\":\"n%zu\"}", successor);
    admin.node = node;
    client_request(
        &admin,
        &(struct request){.method = "POST", .path = "/transfer", .body = body, .timeout_ms = 50});
}

bool node_is_ready(size_t node)
{
    return probe(node, "/readyz") == 200;
}

const char *node_metrics(size_t node)
{
    return probe(node, "/metrics") == 200 ? admin.body : NULL;
}

uint64_t node_metric(size_t node, const char *name)
{
    const char *metrics = node_metrics(node);

    return metrics != NULL ? healing_metric(metrics, name) : 0;
}

static bool leader_find(size_t *ret_node)
{
    for (size_t node = 0; node < nodes_voters(); node++) {
        if (node_leads(node)) {
            *ret_node = node;
            return true;
        }
    }
    return false;
}

size_t nodes_leader(void)
{
    size_t node = 0;

    NODES_UNTIL(leader_find(&node), "a node leads");
    return node;
}

static void expect_ready(size_t node)
{
    NODES_UNTIL(node_is_ready(node), "n%zu is ready", node);
}

void nodes_expect_ready(void)
{
    for (size_t node = 0; node < hosts_count(); node++) {
        expect_ready(node);
    }
}

void nodes_found(void)
{
    for (size_t node = 0; node < hosts_count(); node++) {
        node_start(node);
        expect_ready(node);
    }
    flag_add(0, "--join=%s", cluster_address(cluster, 1)); /* Or it would found another cluster */
}

void nodes_restore(const char *path)
{
    disk_replace(disk_of(0, DISK_DATA));
    disk_replace(disk_of(0, DISK_COLD));
    foreign_plant(0);
    cluster_node_drop_flags(cluster, 0, "--join=");
    flag_add(0, "--restore=%s", path);
    node_start(0);
    expect_ready(0);
}

/* Copies members of /status, as JSON. */
static bool status_copy(size_t node, const char *const names[2], char ret_texts[2][64])
{
    const json_t *status = probe(node, "/status") == 200 ? client_json(&admin) : NULL;

    for (size_t i = 0; i < 2 && names[i] != NULL; i++) {
        const size_t n =
            json_dumpb(json_object_get(status, names[i]), ret_texts[i], 63, JSON_ENCODE_ANY);
        if (n == 0 || n > 63) {
            return false;
        }
        ret_texts[i][n] = '\0';
    }
    return true;
}

static bool replacement_ask(size_t node)
{
    char texts[2][64], path[64], body[256];

    if (!status_copy(node, (const char *const[2]){"incarnation"}, texts)) {
        return false;
    }
    snprintf(path, sizeof(path), "/members/n%zu/replace", node);
    snprintf(body, sizeof(body),
             "{\"id\":\"n%zu\",\"httpAddr\":\"%s\",\"raftAddr\":\"%s\",\"incarnation\":%s}", node,
             cluster_address(cluster, node), cluster_raft_address(cluster, node), texts[0]);
    admin.node = nodes_leader();
    return client_request(&admin,
                          &(struct request){.method = "POST", .path = path, .body = body}) == 200;
}

void node_replace(size_t node)
{
    node_kill(node);
    node_excuse_history(node);
    disk_replace(disk_of(node, DISK_DATA));
    disk_replace(disk_of(node, DISK_COLD));
    foreign_plant(node);
    node_start(node);
    if (node < nodes_voters()) { /* An observer joins by itself */
        NODES_UNTIL(replacement_ask(node), "n%zu is replaced", node);
    }
    expect_ready(node);
}

/* n0 is the first of initial-cluster, and so has the chance to found a second cluster. */
void node_rejoin(size_t node, bool loses_data, bool loses_cold, unsigned kills,
                 struct random *random)
{
    node_kill(node);
    node_excuse_history(node);
    if (loses_data) {
        disk_replace(disk_of(node, DISK_DATA));
    }
    if (loses_cold) {
        disk_replace(disk_of(node, DISK_COLD));
    }
    foreign_plant(node);
    flag_add(node, "--rejoin");
    flag_add(node, "--initial-cluster=%s", cluster_endpoints(cluster));
    for (node_start(node); kills > 0; kills--) {
        nodes_sleep(random_below(random, 3 * election_ms));
        node_kill(node);
        node_start(node);
    }
    /* It ends if it finds no leader in time. */
    NODES_UNTIL((node_start(node), node_is_ready(node)), "n%zu rejoins", node);
    cluster_node_drop_flags(cluster, node, "--rejoin");
    cluster_node_drop_flags(cluster, node, "--initial-cluster=");
}

static bool observer_change(const char *verb)
{
    char path[64];

    snprintf(path, sizeof(path), "/members/n%zu/%s", nodes_voters(), verb);
    admin.node = (admin.node + 1) % hosts_count();
    return client_request(&admin, &(struct request){.method = "POST", .path = path, .body = ""}) ==
           200;
}

void node_leave(size_t node)
{
    const size_t before = cluster_logged(cluster, node, "left the cluster");

    node_kill(node);
    flag_add(node, "--leave-on-stop");
    node_start(node);
    NODES_UNTIL(node >= nodes_voters() || observer_change("promote"), "the observer gets a vote");
    nodes_expect_ready();
    node_stop(node);
    report_count(SECTION_JUDGED, "nodes that have left",
                 cluster_logged(cluster, node, "left the cluster") - before);
}

void node_return(size_t node)
{
    node_start(node);
    expect_ready(node);
    NODES_UNTIL(observer_change("demote"), "the observer loses its vote");
    node_kill(node);
    cluster_node_drop_flags(cluster, node, "--leave-on-stop");
    node_start(node);
}

/* Whether the host's member list has each node at its present addresses. */
static bool addresses_are_listed(size_t host, const size_t nodes[HOSTS_MAX])
{
    const json_t *members = probe(host, "/members") == 200 ? client_json(&admin) : NULL, *member;
    size_t i, n = 0;

    members = json_object_get(members, "members");
    json_array_foreach(members, i, member)
    {
        for (size_t at = 0; at < hosts_count(); at++) {
            json_t *wanted =
                json_pack("[oss]", json_sprintf("n%zu", nodes[at]), cluster_address(cluster, at),
                          cluster_raft_address(cluster, at));
            n += json_equal(json_object_get(member, "id"), json_array_get(wanted, 0)) &&
                 json_equal(json_object_get(member, "httpAddr"), json_array_get(wanted, 1)) &&
                 json_equal(json_object_get(member, "raftAddr"), json_array_get(wanted, 2));
            json_decref(wanted);
        }
    }
    return n == hosts_count();
}

void nodes_move(const size_t nodes[HOSTS_MAX])
{
    static size_t present[HOSTS_MAX] = {0, 1, 2, 3, 4, 5, 6, 7};

    for (size_t host = 0; host < hosts_count(); host++) {
        if (nodes[host] != present[host]) {
            node_kill(host);
            node_excuse_history(host); /* Its log gets the lines of another node */
        }
    }
    for (size_t host = 0; host < hosts_count(); host++) {
        if (nodes[host] != present[host]) {
            report_note("the host of n%zu gets n%zu", host, nodes[host]);
            present[host] = nodes[host];
            identity_give(host, nodes[host]);
            cluster_node_drop_flags(cluster, host, "--join=");
            flag_add(host, "--join=%s", cluster_endpoints(cluster));
            node_start(host);
        }
    }
    for (size_t host = 0; host < hosts_count(); host++) {
        NODES_UNTIL(addresses_are_listed(host, nodes),
                    "the host of n%zu lists the members' new addresses", host);
    }
    nodes_expect_ready();
}

/* Returns whether all have applied the same entries. */
static bool states_compare(void)
{
    static const char *const names[2] = {"applied_index", "state_hash"};
    char texts[HOSTS_MAX][2][64];

    for (size_t node = 0; node < hosts_count(); node++) {
        if (!status_copy(node, names, texts[node]) || strcmp(texts[node][0], texts[0][0]) != 0) {
            return false;
        }
    }
    for (size_t node = 1; node < hosts_count(); node++) {
        if (strcmp(texts[node][1], texts[0][1]) != 0) {
            report_finding("states differ", "at index %s n0 has the hash %s, and n%zu %s",
                           texts[0][0], texts[0][1], node, texts[node][1]);
        }
    }
    report_count(SECTION_JUDGED, "final states", hosts_count());
    return true;
}

void nodes_expect_agreement(void)
{
    NODES_UNTIL(states_compare(), "all nodes have applied the same entries");
}
