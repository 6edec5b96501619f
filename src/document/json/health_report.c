/* Builds the health report from the nodes' responses. It looks for a split into two
 * clusters, checks each member, and then checks versions, quotas and imports. Each problem becomes
 * a "finding" with a code, a message and advice. Last, it replaces advice that could lose data in
 * the present situation.
 *
 * A member counts as working only if its own responses prove it, so the report is never too
 * optimistic.
 */
#include "document/json/health_report.h"

#include "base/cluster_version_table.h"
#include "document/json/health_findings.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A node lists at most this many damaged values at a time. */
#define DAMAGED_LISTED_MAX 4096

#define LAG_ENTRIES_MAX 1000
#define SILENCE_MS_MAX  5000
/* An upgraded node tells the leader its release within this time after its start. */
#define REPORT_MS_MAX 60000
/* A node without data repeats its join request within this time. */
#define RETURN_MS_MAX         10000
#define DISK_FREE_PERCENT_MIN 10
/* The cold tier leaves 32 MiB of its disk free. On a small disk that is more than
 * DISK_FREE_PERCENT_MIN, so the warning needs an absolute threshold too. */
#define DISK_FREE_BYTES_MIN  (48 << 20)
#define CERTIFICATE_DAYS_MIN 14
#define SKEW_MS_MAX          1000
#define QUOTA_SHARE_MAX      0.8
#define ERASURES_MANY        1024
#define DAY_S                86400

enum weight {
    NOTICE,
    CAUTION, /* It speaks against a change of members: data or the quorum may depend on the others */
    OUTAGE,  /* Like CAUTION, and the member no longer counts as working */
};

enum finding {
#define X(id, code, weight, advice) FINDING_##id,
    HEALTH_FINDINGS(X)
#undef X
};

static const struct {
    const char *code;
    enum weight weight;
    const char *advice;
} kinds[] = {
#define X(id, code, weight, advice) {code, weight, advice},
    HEALTH_FINDINGS(X)
#undef X
};

struct judge {
    const struct health_survey *survey;
    uint64_t now_s;
    const char *leader; /* The leader's name, or NULL if no leader answers */
    json_t *findings, *members;
    int n_voters, n_working; /* The number of all voters, and of the working voters */
    bool states_differ, is_split, has_check, has_rebuild, refuses_writes, no_memory;
    /* The name of the member that is being checked, or NULL during checks of the whole cluster. */
    const char *name;
    bool works;
};

/* Returns the string field `name`, or "" if it is absent. */
static const char *text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text != NULL ? text : "";
}

static bool says(const json_t *object, const char *name, const char *text)
{
    return strcmp(text_of(object, name), text) == 0;
}

/* Returns the integer field `name`, or 0 if it is absent. */
static uint64_t number_of(const json_t *object, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(object, name));
}

/* Adds a finding about the member that is being checked, or about the cluster. */
__attribute__((format(printf, 3, 4))) static void note(struct judge *judge, enum finding finding,
                                                       const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    json_t *message = json_vsprintf(format, arguments);
    va_end(arguments);
    const char *advice = kinds[finding].advice, *gap = strstr(advice, "NAME");
    json_t *filled;
    if (gap != NULL && judge->name != NULL) {
        filled = json_sprintf("%.*s%s%s", (int)(gap - advice), advice, judge->name,
                              gap + strlen("NAME"));
    } else {
        filled = json_string(advice);
    }
    json_t *entry = json_pack("{s:s,s:s?,s:o?,s:o,s:b}", "code", kinds[finding].code, "member",
                              judge->name, "message", message, "advice", filled, "against_changes",
                              kinds[finding].weight != NOTICE);
    judge->no_memory |= json_array_append_new(judge->findings, entry) != 0;
    judge->works &= kinds[finding].weight != OUTAGE;
}

/* Returns the lowest value among the series of the Prometheus metric `name` that contain `label`,
 * or -1 if there is no such series. The label "" matches every series. */
static double metric(const struct health_node *node, const char *name, const char *label)
{
    double lowest = -1;
    for (const char *line = node->metrics; *line != '\0'; line += strspn(line, "\n")) {
        const size_t n = strcspn(line, " \n");
        if (strcspn(line, "{ ") == strlen(name) && strncmp(line, name, strlen(name)) == 0 &&
            memmem(line, n, label, strlen(label)) != NULL) {
            const double value = strtod(line + n, NULL);
            lowest = lowest < 0 || value < lowest ? value : lowest;
        }
        line = strchrnul(line, '\n');
    }
    return lowest;
}

static bool has_reason(const struct health_node *node, const char *reason)
{
    return strcmp(node->reason, reason) == 0;
}

/* ---- Detecting a split: two running clusters whose data has the same origin ---- */

static bool ids_equal(const json_t *one, const char *name, const json_t *other,
                      const char *other_name)
{
    const char *id = text_of(one, name);
    return id[strspn(id, "0")] != '\0' && says(other, other_name, id);
}

/* Returns whether the node belongs to the other side of a split: it serves another cluster whose
 * data has the same origin as that of the cluster being checked. An unrelated node that merely took
 * over a member's address does not count, because its name differs. */
static bool is_rival(const struct health_survey *survey, const struct health_node *node)
{
    const json_t *own = survey->view->status, *other = node->status;
    if (!ids_equal(other, "cluster_id", other, "cluster_id") || has_reason(node, "wrong_data") ||
        ids_equal(other, "cluster_id", own, "cluster_id")) {
        return false;
    }
    for (size_t i = 0; i < survey->n_members; i++) {
        const json_t *row = survey->members[i].row;
        if (says(other, "id", text_of(row, "id")) &&
            ids_equal(other, "raft_address", row, "raftAddr")) {
            return true;
        }
    }
    return ids_equal(other, "origin_id", own, "cluster_id") ||
           ids_equal(other, "origin_id", own, "origin_id") ||
           ids_equal(other, "cluster_id", own, "origin_id") ||
           ids_equal(json_object_get(other, "other_cluster"), "cluster_id", own, "cluster_id");
}

/* Reports if two clusters with a common ancestor are running. Adds at most one finding, however
 * many nodes show the split. */
static void split_judge(struct judge *judge)
{
    const struct health_survey *survey = judge->survey;
    const json_t *own = survey->view->status;
    for (size_t i = 0; i < survey->n_nodes && !judge->is_split; i++) {
        const struct health_node *node = &survey->nodes[i];
        const json_t *told = json_object_get(node->status, "other_cluster");
        const bool tells = told != NULL && ids_equal(node->status, "cluster_id", own, "cluster_id");
        judge->is_split = tells || is_rival(survey, node);
        if (judge->is_split) {
            note(
                judge, FINDING_TWO_CLUSTERS,
                "two clusters of one origin run: this one (%s), and another (%s) with a node at %s",
                text_of(own, "cluster_id"), text_of(tells ? told : node->status, "cluster_id"),
                tells ? text_of(told, "address") : node->address);
        }
    }
}

/* ---- Checks of a single member ---- */

/* Whether the member's entry in /members shows a recent join request, and no contact with the
 * leader since. That means that the node runs, but has lost its data. A relayed survey
 * cannot ask such a node, because no member passes requests on to it. */
static bool asks_to_return(const json_t *row)
{
    const uint64_t age_ms = number_of(row, "lastReturnMs");
    return json_is_integer(json_object_get(row, "lastReturnMs")) && age_ms <= RETURN_MS_MAX &&
           (json_is_null(json_object_get(row, "lastContactMs")) ||
            age_ms < number_of(row, "lastContactMs"));
}

/* Checks that the member itself answers at its address, and has its data. If not, adds a finding
 * and returns false. */
static bool presence_judge(struct judge *judge, const json_t *row, const struct health_node *node)
{
    const json_t *status = node->status;
    const bool is_empty = json_is_true(json_object_get(status, "empty"));
    if (is_rival(judge->survey, node)) {
        note(judge, FINDING_FOREIGN, "a node of the other cluster answers at its address");
    } else if (node->contact == HEALTH_ANSWERED && !says(status, "id", judge->name)) {
        note(judge, FINDING_FOREIGN, "the node %s answers at its address", text_of(status, "id"));
    } else if (has_reason(node, "wrong_data") &&
               json_is_true(json_object_get(status, "state_differs"))) {
        note(judge, FINDING_OUTVOTED,
             "its state hash differs from that of most members, so it serves nothing");
    } else if (has_reason(node, "wrong_data")) {
        note(judge, FINDING_WRONG_DATA, "its data is not what the cluster expects");
    } else if (has_reason(node, "checking")) {
        judge->has_check = true;
        note(judge, FINDING_CHECKING, "%s", node->cause);
    } else if (has_reason(node, "rebuilding")) {
        judge->has_rebuild = true;
        note(judge, FINDING_REBUILDING, "it replaces its damaged state: %s", node->cause);
    } else if (is_empty && has_reason(judge->survey->view, "forming")) {
        note(judge, FINDING_CUT_OFF, "it has asked to join, but the leader has not reached it");
    } else if (is_empty || (judge->survey->is_relayed && status == NULL && asks_to_return(row))) {
        note(judge, FINDING_LOST_DATA, "it runs, but has no data");
    } else if (has_reason(node, "refused")) {
        note(judge, FINDING_LOST_DATA, "the cluster refuses it: %s", node->cause);
    } else if (node->contact == HEALTH_REFUSED) {
        note(judge, FINDING_NO_ACCESS, "it cannot be asked (%s)", node->error_text);
    } else if (node->contact == HEALTH_SILENT) {
        note(judge, FINDING_UNREACHABLE, "it does not answer (%s)", node->error_text);
    } else if (!says(status, "cluster_id", text_of(judge->survey->view->status, "cluster_id"))) {
        note(judge, FINDING_FOREIGN, "a node of another cluster answers at its address");
    }
    return judge->works;
}

/* Adds a finding if the member is in the wrong cluster, hangs, has no contact with the leader, is
 * not ready, or lags behind. */
static void replication_judge(struct judge *judge, const json_t *row,
                              const struct health_node *node)
{
    const json_t *raft = json_object_get(node->status, "raft");
    const uint64_t committed = number_of(raft, "commit_index"),
                   applied = number_of(raft, "applied_index");
    /* The total lag is the replication lag from /members, plus the entries that the member has
     * committed but not yet applied. Neither number mixes the responses of two nodes, because
     * different nodes answer at different times. */
    const uint64_t lag = number_of(row, "lag") + (committed > applied ? committed - applied : 0);
    const bool is_unheard = json_is_null(json_object_get(row, "lastContactMs")) ||
                            number_of(row, "lastContactMs") > SILENCE_MS_MAX;
    const bool is_told_elsewhere = has_reason(node, "cold_disk") || has_reason(node, "no_space") ||
                                   (has_reason(node, "no_leader") && judge->leader == NULL);

    if (has_reason(node, "wrong_cluster")) {
        note(judge, FINDING_WRONG_CLUSTER, "%s", node->cause);
    } else if (has_reason(node, "disk_hangs") || has_reason(node, "raft_silent")) {
        note(judge, FINDING_DISK_HANGS, "%s", node->cause);
    } else if (has_reason(node, "too_far_behind") ||
               json_is_true(json_object_get(row, "tooFarBehind"))) {
        note(judge, FINDING_FAR_BEHIND, "it is too far behind for the leader's log");
    } else if (judge->leader != NULL &&
               (is_unheard || has_reason(node, "unheard") || says(node->status, "leader", ""))) {
        note(judge, FINDING_CUT_OFF, "it runs, but has no contact with the leader");
    } else if (!node->is_ready && !is_told_elsewhere) {
        note(judge, FINDING_NOT_READY, "%s", node->cause);
    } else if (lag > LAG_ENTRIES_MAX) {
        note(judge, FINDING_LAGGING, "it is %" PRIu64 " log entries behind", lag);
    }
}

static void space_judge(struct judge *judge, const struct health_node *node, const char *name,
                        const char *setting)
{
    const json_t *disk = json_object_get(json_object_get(node->status, "disks"), name);
    const double left = (double)number_of(disk, "free_bytes");
    const double size = (double)number_of(disk, "size_bytes");
    if (left * 100 < size * DISK_FREE_PERCENT_MIN ||
        (left < DISK_FREE_BYTES_MIN && size > DISK_FREE_BYTES_MIN)) {
        note(judge, FINDING_DISK_SHORT, "the disk of %s has %d %% free (%.1f GiB)", setting,
             (int)(left * 100 / size), left / (1 << 30));
    }
}

static const char *plural(uint64_t n)
{
    return n == 1 ? "" : "s";
}

/* Writes the text `before`, and then the key that the JSON object `row` has in its field `name` or
 * NAME_base64. The key is quoted as in JSON, so that it stays on one line. Returns false if `row`
 * has neither field. */
static bool key_write(FILE *out, const char *before, const json_t *row, const char *name)
{
    char other_name[16];
    snprintf(other_name, sizeof(other_name), "%s_base64", name);
    if (json_object_get(row, name) != NULL) {
        fputs(before, out);
        json_dumpf(json_object_get(row, name), out, JSON_ENCODE_ANY);
    } else if (json_object_get(row, other_name) != NULL) {
        fprintf(out, "%s%s (Base64)", before, text_of(row, other_name));
    } else {
        return false;
    }
    return true;
}

#define KEYS_ELSEWHERE    " (tierkv health names the keys)"
#define HIDDEN_LISTED_MAX 16 /* /status lists at most this many unreadable key ranges */

/* Adds the finding for a damaged index, with the keys and key ranges that may be unreadable. */
static void report_damaged_index(struct judge *judge, const json_t *places)
{
    char *names = NULL;
    size_t bytes = 0;
    FILE *out = open_memstream(&names, &bytes);
    if (out == NULL) {
        judge->no_memory = true;
        return;
    }
    for (size_t i = 0; i < json_array_size(places); i++) {
        const json_t *row = json_array_get(places, i);
        fputs(i == 0 ? ": " : "; ", out);
        if (!key_write(out, "", row, "key")) {
            fputs("keys", out);
            const bool has_after = key_write(out, " after ", row, "after");
            if (!key_write(out, " up to ", row, "last") && !has_after) {
                fputs(" of any name", out);
            }
        }
    }
    if (judge->survey->omits_keys) {
        fputs(KEYS_ELSEWHERE, out);
    } else if (json_array_size(places) < HIDDEN_LISTED_MAX) {
        fputs("; the scrubber may find more", out);
    } else {
        fputs("; further places are not listed", out);
    }
    judge->no_memory |= fclose(out) != 0;
    note(judge, FINDING_INDEX_CORRUPT, "its index is damaged, so some keys may be unreadable%s",
         names != NULL ? names : "");
    free(names);
}

/* Adds the finding for `n_lost` values that could not be repaired, with their keys. */
static void report_lost_values(struct judge *judge, uint64_t n_lost, const json_t *keys)
{
    char *names = NULL;
    size_t bytes = 0;
    FILE *out = open_memstream(&names, &bytes);
    if (out == NULL) {
        judge->no_memory = true;
        return;
    }
    const size_t n = json_array_size(keys);
    for (size_t i = 0; i < n; i++) {
        (void)key_write(out, i == 0 ? ": " : ", ", json_array_get(keys, i), "key");
    }
    if (judge->survey->omits_keys) {
        fputs(KEYS_ELSEWHERE, out);
    } else if (n < n_lost) {
        fprintf(out, " (%" PRIu64 " not named: beyond 100, internal, or not yours to read)",
                n_lost - n);
    }
    judge->no_memory |= fclose(out) != 0;
    note(judge, judge->survey->n_members > 1 ? FINDING_LOST : FINDING_LOST_ALONE,
         "it has found no good copy of %s%" PRIu64 " damaged value%s%s",
         n_lost >= DAMAGED_LISTED_MAX ? "at least " : "", n_lost, plural(n_lost),
         names != NULL ? names : "");
    free(names);
}

/* Adds a finding for each kind of damage in the "damage" object of a member's /status. */
static void damage_judge(struct judge *judge, const json_t *damage)
{
    const uint64_t n_values = number_of(damage, "values"),
                   n_lost = number_of(damage, "lost_values"),
                   n_waiting = number_of(damage, "waiting_values"),
                   n_segments = number_of(damage, "segments"),
                   n_files = number_of(damage, "history_files");
    if (json_is_true(json_object_get(damage, "index"))) {
        report_damaged_index(judge, json_object_get(damage, "hidden"));
    }
    const json_t *records = json_object_get(damage, "lost_records");
    const size_t n_records = json_array_size(records);
    const char *kind = json_string_value(json_array_get(records, 0));
    if (kind != NULL) {
        note(judge, FINDING_RECORD_LOST,
             "it has found no good copy of %zu damaged record%s of its own: %s%s", n_records,
             plural(n_records), kind, n_records > 1 ? ", and more" : "");
    }
    if (n_lost > n_records) {
        report_lost_values(judge, n_lost - n_records, json_object_get(damage, "lost_keys"));
    }
    if (n_waiting > 0) {
        note(judge, FINDING_REPAIR_WAITS,
             "the repair of %" PRIu64 " damaged value%s waits for an answer from %s", n_waiting,
             plural(n_waiting), text_of(damage, "waiting_for"));
    } else if (n_values > n_lost) {
        note(judge, FINDING_REPAIRING, "it is repairing %" PRIu64 " damaged value%s",
             n_values - n_lost, plural(n_values - n_lost));
    } else if (n_segments > 0 && n_lost == 0) {
        /* The node does not replace a damaged segment (a data file of the cold tier) that holds a
         * lost value. So report the replacement only if no value is lost. */
        note(judge, FINDING_REPAIRING, "it is replacing %" PRIu64 " damaged cold segment%s",
             n_segments, plural(n_segments));
    }
    const uint64_t n_log_files = number_of(damage, "log_files");
    if (n_log_files > 0) {
        note(judge, FINDING_LOG_CORRUPT,
             "its Raft log has %" PRIu64 " damaged or unreadable file%s", n_log_files,
             plural(n_log_files));
    }
    if (n_files > 0) {
        note(judge,
             judge->survey->n_members > 1 ? FINDING_HISTORY_CORRUPT : FINDING_HISTORY_LOST_ALONE,
             "its history has %" PRIu64 " damaged file%s", n_files, plural(n_files));
    }
}

/* Checks a member's storage: free space, the cold disk, damage, pending erasures and index size. */
static void disks_judge(struct judge *judge, const struct health_node *node)
{
    const json_t *tiers = json_object_get(node->status, "tiers");
    const json_t *raft = json_object_get(node->status, "raft");
    /* A leader whose own disk has room still refuses writes if its followers' disks are full. */
    if (json_is_true(json_object_get(raft, "followers_full"))) {
        judge->refuses_writes = true;
    } else if (has_reason(node, "no_space") || json_is_true(json_object_get(raft, "no_space"))) {
        note(judge, FINDING_DISK_FULL, "%s",
             has_reason(node, "no_space") ? node->cause
                                          : "it lacks disk space, and refuses writes");
    } else {
        space_judge(judge, node, "data", "data-dir");
    }
    space_judge(judge, node, "cold", "cold-dir");
    if (has_reason(node, "cold_disk")) {
        note(judge, FINDING_COLD_DISK, "%s", node->cause);
    } else if (metric(node, "tierkv_history_failing", "") > 0) {
        note(judge, FINDING_COLD_DISK, "it cannot write its history");
    }
    damage_judge(judge, json_object_get(node->status, "damage"));
    if (number_of(node->status, "erasures_pending") >= ERASURES_MANY) {
        note(judge, FINDING_ERASURES, "%" PRIu64 " erasures have yet to leave its files",
             number_of(node->status, "erasures_pending"));
    }
    if (number_of(tiers, "warm_index_over_budget") > 0) {
        note(judge, FINDING_INDEX,
             "its index takes %.1f MiB, over three quarters of warm-bytes (%.1f MiB), so few "
             "values stay on the SSD",
             (double)number_of(tiers, "warm_index_bytes") / (1 << 20),
             (double)number_of(tiers, "warm_budget_bytes") / (1 << 20));
    }
}

static void expiry_judge(struct judge *judge, const struct health_node *node, enum finding finding,
                         const char *file)
{
    const double end_s = metric(node, "tierkv_tls_expiry_timestamp_seconds", file);
    const double days = (end_s - (double)judge->now_s) / DAY_S;
    if (end_s > 0 && days <= 0) {
        note(judge, finding, "its %s has expired", file);
    } else if (end_s > 0 && days < CERTIFICATE_DAYS_MIN) {
        note(judge, finding, "its %s expires in %.1f days", file, days);
    }
}

static void memory_judge(struct judge *judge, const struct health_node *node)
{
    if (metric(node, "tierkv_memory_short", "") > 0) {
        note(judge, FINDING_MEMORY,
             "its memory is short: it uses %.0f of %.0f MiB, its hot tier has given up %.0f MiB, "
             "and the allocator wastes %.0f MiB",
             metric(node, "tierkv_memory_used_bytes", "") / (1 << 20),
             metric(node, "tierkv_memory_limit_bytes", "") / (1 << 20),
             metric(node, "tierkv_memory_hot_yielded_bytes", "") / (1 << 20),
             metric(node, "tierkv_memory_waste_bytes", "") / (1 << 20));
    }
}

static void clock_judge(struct judge *judge, const json_t *status)
{
    const double skew_ms = json_number_value(json_object_get(status, "clock_skew_ms"));
    const double seconds = (skew_ms < 0 ? -skew_ms : skew_ms) / 1000;
    if (seconds * 1000 > SKEW_MS_MAX) {
        note(judge, FINDING_CLOCK, "its clock is %.1f %s %s the cluster's",
             seconds < DAY_S ? seconds : seconds / DAY_S, seconds < DAY_S ? "seconds" : "days",
             skew_ms < 0 ? "behind" : "ahead of");
    }
}

static bool any_knows_that_it_differs(const struct health_survey *survey)
{
    for (size_t i = 0; i < survey->n_members; i++) {
        const json_t *status = survey->members[i].node->status;
        if (json_is_true(json_object_get(status, "state_differs")) &&
            ids_equal(status, "cluster_id", survey->view->status, "cluster_id")) {
            return true;
        }
    }
    return false;
}

/* Adds a finding if the hash of the member's data differs from that of other members. The members
 * compare their hashes themselves, and if any of them reports a mismatch, those reports decide.
 * Otherwise this function compares the hash with that of the first member already checked that has
 * applied the same Raft log index. */
static void hash_judge(struct judge *judge, const json_t *status)
{
    const json_t *index = json_object_get(status, "applied_index");
    if (any_knows_that_it_differs(judge->survey)) {
        judge->states_differ = true;
        if (json_is_true(json_object_get(status, "state_differs"))) {
            note(judge, FINDING_HASH, "%s",
                 says(status, "leader", "") ? "it disagrees with another member about the state"
                                            : "its state hash differs from that of most members");
        }
        return;
    }
    for (size_t i = 0; i < json_array_size(judge->members); i++) {
        const json_t *other = json_array_get(judge->members, i);
        if (!json_equal(json_object_get(other, "applied_index"), index)) {
            continue;
        }
        if (!says(other, "state_hash", text_of(status, "state_hash"))) {
            judge->states_differ = true;
            note(judge, FINDING_HASH, "its state hash differs from that of %s at log index %lld",
                 text_of(other, "id"), json_integer_value(index));
        }
        return;
    }
}

/* Warns if the member is still copying the history (the earlier versions of keys) from other
 * members, and another member has one. Even a history that reaches as far back may lack the
 * versions of rarely changed keys until the copy ends. */
static void history_judge(struct judge *judge, const json_t *history)
{
    const struct health_survey *survey = judge->survey;
    const char *furthest = NULL;
    uint64_t least = UINT64_MAX;
    for (size_t i = 0; i < survey->n_members; i++) {
        const json_t *status = survey->members[i].node->status;
        const uint64_t oldest = number_of(json_object_get(status, "history"), "oldest");
        if (oldest != 0 && oldest < least && !says(status, "id", judge->name) &&
            ids_equal(status, "cluster_id", survey->view->status, "cluster_id")) {
            furthest = text_of(status, "id");
            least = oldest;
        }
    }
    if (furthest != NULL && json_is_true(json_object_get(history, "copying"))) {
        note(judge, FINDING_HISTORY,
             "it still copies the history: its own begins at revision %" PRIu64
             ", that of %s at %" PRIu64,
             number_of(history, "oldest"), furthest, least);
    }
}

/* Whether the member keeps the cluster version down, because the leader lists another release for
 * it than it runs. `status` may be NULL. */
static bool is_unreported(const struct judge *judge, const json_t *row, const json_t *status)
{
    const json_t *version = json_object_get(judge->survey->view->status, "cluster_version");
    return status != NULL && judge->leader != NULL && json_is_integer(version) &&
           json_integer_value(version) < CLUSTER_VERSION_NOW && !says(row, "version", "") &&
           !says(row, "version", text_of(status, "version"));
}

/* Runs all checks of one member, counts it if it is a voter, and adds it to the report. */
static void member_judge(struct judge *judge, const json_t *row, const struct health_node *node)
{
    judge->name = text_of(row, "id");
    judge->works = true;
    const json_t *status = presence_judge(judge, row, node) ? node->status : NULL;
    if (status != NULL) {
        replication_judge(judge, row, node);
        disks_judge(judge, node);
        memory_judge(judge, node);
        expiry_judge(judge, node, FINDING_CERTIFICATE, "certificate");
        expiry_judge(judge, node, FINDING_AUTHORITY, "authority");
        if (metric(node, "tierkv_tls_revoked", "") > 0) {
            note(judge, FINDING_REVOKED, "its certificate is revoked, so peers refuse it");
        }
        history_judge(judge, json_object_get(status, "history"));
        clock_judge(judge, status);
        hash_judge(judge, status);
    }
    /* Each upgrade passes through this state, so it becomes a finding only if it lasts. */
    const bool is_pending = is_unreported(judge, row, status);
    if (is_pending && number_of(status, "uptime_ms") > REPORT_MS_MAX) {
        note(judge, FINDING_UNREPORTED,
             "the cluster version is not raised: it runs %s, but the leader still lists it with %s",
             text_of(status, "version"), text_of(row, "version"));
    }
    if (says(row, "role", "voter")) {
        judge->n_voters++;
        judge->n_working += judge->works;
    }
    json_t *entry =
        json_pack("{s:s,s:s,s:s,s:b,s:s,s:O?,s:O?,s:O?,s:O?}", "id", judge->name, "address",
                  text_of(row, "httpAddr"), "role", text_of(row, "role"), "working", judge->works,
                  "version", text_of(status != NULL ? status : row, "version"), "applied_index",
                  json_object_get(status, "applied_index"), "state_hash",
                  json_object_get(status, "state_hash"), "history",
                  json_object_get(status, "history"), "damage", json_object_get(status, "damage"));
    if (is_pending) {
        judge->no_memory |=
            json_object_set(entry, "listed_version", json_object_get(row, "version")) != 0;
    }
    judge->no_memory |= json_array_append_new(judge->members, entry) != 0;
    judge->name = NULL;
}

/* ---- Checks of the cluster as a whole ---- */

static void versions_judge(struct judge *judge)
{
    const json_t *known = NULL;
    for (size_t i = 0; i < json_array_size(judge->members); i++) {
        const json_t *member = json_array_get(judge->members, i);
        const char *version = text_of(member, "version");
        if (*version != '\0' && known != NULL && !says(known, "version", version)) {
            note(judge, FINDING_VERSIONS, "%s runs version %s, but %s runs %s",
                 text_of(known, "id"), text_of(known, "version"), text_of(member, "id"), version);
            return;
        }
        known = *version != '\0' ? member : known;
    }
}

/* Warns of quotas that are nearly used up, or that refuse writes. All members count the same usage,
 * so `quotas` comes from one member: the leader, if it answers. */
static void quotas_judge(struct judge *judge, const json_t *quotas)
{
    for (size_t i = 0; i < json_array_size(quotas); i++) {
        const json_t *quota = json_array_get(quotas, i);
        const double share = json_number_value(json_object_get(quota, "share"));
        if (share < QUOTA_SHARE_MAX) {
            if (json_is_true(json_object_get(quota, "refusing"))) {
                note(judge, FINDING_THROTTLED,
                     "the quota of rule \"%s\" has refused writes to \"%s\" in the last minute",
                     text_of(quota, "rule"), text_of(quota, "prefix"));
            }
            continue;
        }
        const uint64_t keys_max = number_of(quota, "keys_max");
        const bool by_keys =
            keys_max != 0 && (double)number_of(quota, "keys") / (double)keys_max >= share;
        const char *unit = by_keys ? "keys" : "bytes";
        note(judge, FINDING_QUOTA,
             "the prefix \"%s\" uses %.0f %% of the quota of rule \"%s\": %" PRIu64 " of %" PRIu64
             " %s",
             text_of(quota, "prefix"), share * 100, text_of(quota, "rule"), number_of(quota, unit),
             by_keys ? keys_max : number_of(quota, "bytes_max"), unit);
    }
}

static void import_judge(struct judge *judge, const json_t *import)
{
    if (says(import, "state", "running")) {
        note(judge, FINDING_IMPORT, "an import of %s keeps other writers and watchers out",
             text_of(import, "source"));
    }
}

/* Sets `advice` in each finding whose present advice contains `text`. */
static void replace_advice(struct judge *judge, const char *text, const char *advice)
{
    for (size_t i = 0; i < json_array_size(judge->findings); i++) {
        json_t *finding = json_array_get(judge->findings, i);
        if (strstr(text_of(finding, "advice"), text) != NULL) {
            judge->no_memory |= json_object_set_new(finding, "advice", json_string(advice)) != 0;
        }
    }
}

/* Replaces advice that could lose data, or cannot work, in the cluster's present condition. */
static void replace_harmful_advice(struct judge *judge, bool has_quorum)
{
    static const char *const harms[] = {"members replace", "empty", "delete", "force-new-cluster"};
    for (size_t i = 0; judge->is_split && i < sizeof(harms) / sizeof(harms[0]); i++) {
        replace_advice(judge, harms[i], "Leave this as it is until only one cluster runs.");
    }
    if (judge->has_check) {
        replace_advice(judge, "force-new-cluster",
                       "Get the disks to work again. Do not force a new cluster meanwhile: a node "
                       "that checks its index may have the last writes.");
    }
    if (judge->has_rebuild) {
        replace_advice(judge, "force-new-cluster",
                       "Start the missing voters, or wait for the rebuild. Do not force a new "
                       "cluster meanwhile: the rebuilding node may have the last writes.");
    }
    if (!has_quorum) {
        replace_advice(judge, "members replace",
                       "Bring it back with its data if you can, and delete nothing: replacing it "
                       "needs a quorum.");
    }
}

static const char *overall_status(const struct judge *judge, bool is_safe)
{
    if (judge->survey->view == NULL) {
        return "unknown";
    }
    if (!is_safe) {
        return "critical";
    }
    return json_array_size(judge->findings) > 0 ? "warning" : "healthy";
}

bool health_report_knows_better(const json_t *status, const json_t *other)
{
    const bool leads = says(status, "role", "leader");
    const char *measure = leads ? "term" : "applied_index";
    return leads != says(other, "role", "leader")
               ? leads
               : number_of(status, measure) > number_of(other, measure);
}

json_t *health_report_make(const struct health_survey *survey, uint64_t now_s)
{
    struct judge judge = {
        .survey = survey, .now_s = now_s, .findings = json_array(), .members = json_array()};
    if (survey->view != NULL) {
        split_judge(&judge);
    }
    if (survey->view == NULL) {
        note(&judge, FINDING_NO_ANSWER, "no endpoint names the members");
    } else if (says(survey->view->status, "role", "leader")) {
        judge.leader = text_of(survey->view->status, "id");
    } else {
        note(&judge, FINDING_NO_LEADER, "no leader answers");
    }
    for (size_t i = 0; survey->view != NULL && i < survey->n_members; i++) {
        member_judge(&judge, survey->members[i].row, survey->members[i].node);
    }
    versions_judge(&judge);
    if (survey->view != NULL) {
        quotas_judge(&judge, json_object_get(survey->view->status, "quotas"));
        import_judge(&judge, json_object_get(survey->view->status, "import"));
    }

    const int quorum = judge.n_voters / 2 + 1;
    const bool has_quorum = judge.leader != NULL && judge.n_working >= quorum;
    replace_harmful_advice(&judge, has_quorum);
    const bool is_safe =
        has_quorum && !judge.states_differ && !judge.is_split && !judge.refuses_writes;
    const char *status = overall_status(&judge, is_safe);
    /* Disabled authentication is reported, but not as a finding, because a cluster may be open on
     * purpose. Only a leader is sure to know the current setting. */
    json_t *auth = survey->view != NULL && judge.leader != NULL
                       ? json_object_get(survey->view->status, "auth_enabled")
                       : NULL;
    json_t *report =
        json_pack("{s:s,s:b,s:i,s:s?,s:i,s:i,s:o,s:o,s:O*}", "status", status, "writes_safe",
                  is_safe, "failure_tolerance", is_safe ? judge.n_working - quorum : 0, "leader",
                  judge.leader, "voters", judge.n_voters, "voters_working", judge.n_working,
                  "findings", judge.findings, "members", judge.members, "auth_enabled", auth);
    if (judge.no_memory) {
        json_decref(report);
        return NULL;
    }
    return report;
}
