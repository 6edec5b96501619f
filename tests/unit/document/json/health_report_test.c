/* Each finding of tierkv health, from the answers of the voters a, b and c, and the observer d. */
#include "document/json/health_report.h"

#include "client/library/row.h"
#include "lib/test.h"

#include <inttypes.h>
#include <string.h>

#define NOW_S 1000000000
#define EXPIRY(side, file)                                                                         \
    "tierkv_tls_expiry_timestamp_seconds{side=\"" side "\",file=\"" file "\"} "
#define DISK(disk, left, size) "\"" disk "\":{\"free_bytes\":" left ",\"size_bytes\":" size "}"
#define DISKS(disks)           "{\"disks\":{" disks "}}"

static const struct story {
    const char *who;      /* These members differ from a healthy one as follows */
    const char *expected; /* Status, failure tolerance, findings */
    const char *status, *row, *reason, *metrics;
    enum health_contact contact;
} stories[] = {
    {"", "healthy 1", .contact = HEALTH_ANSWERED},
    {"b", "warning 0 b:unreachable", .contact = HEALTH_SILENT},
    {"d", "warning 1 d:unreachable", .contact = HEALTH_SILENT},
    {"bc", "critical 0 b:no_access c:no_access", .contact = HEALTH_REFUSED},
    {"abcd", "critical 0 :no_leader", .status = "{\"role\":\"candidate\",\"leader\":\"\"}",
     .reason = "no_leader"},
    {"b", "warning 0 b:lost_data", .status = "{\"empty\":true}"},
    {"b", "warning 0 b:lost_data", .contact = HEALTH_REFUSED, .reason = "refused"},
    {"b", "warning 0 b:wrong_data", .reason = "wrong_data"},
    {"b", "critical 0 b:state_differs", .status = "{\"state_differs\":true}",
     .reason = "wrong_data"},
    {"b", "warning 0 b:foreign", .status = "{\"id\":\"c\"}"},
    {"b", "warning 0 b:foreign", .status = "{\"cluster_id\":\"2\",\"state_hash\":\"2\"}"},
    {"b", "warning 0 b:cut_off", .row = "{\"lastContactMs\":5001}"},
    {"b", "warning 0 b:cut_off b:cold_disk", .status = "{\"leader\":\"\"}", .reason = "cold_disk"},
    {"abcd", "critical 0 a:wrong_cluster b:wrong_cluster c:wrong_cluster d:wrong_cluster",
     .reason = "wrong_cluster"},
    {"b", "warning 0 b:not_ready", .reason = "of_a_later_release"},
    {"b", "warning 0 b:too_far_behind", .row = "{\"tooFarBehind\":true}"},
    {"b", "healthy 1", .row = "{\"lag\":1000}"},
    {"b", "warning 1 b:lagging", .row = "{\"lag\":1001}"},
    {"b", "warning 1 b:lagging",
     .status = "{\"raft\":{\"commit_index\":2000,\"applied_index\":7}}"},
    {"bc", "critical 0 b:disk_full c:disk_full", .reason = "no_space"},
    {"a", "critical 0", .status = "{\"raft\":{\"followers_full\":true}}", .reason = "no_space"},
    {"b", "warning 1 b:disk_short",
     .status = DISKS(DISK("data", "100", "1000") "," DISK("cold", "99", "1000"))},
    {"b", "warning 1 b:disk_short", .status = DISKS(DISK("data", "0", "1000"))},
    {"b", "warning 1 b:disk_short", .status = DISKS(DISK("cold", "34000000", "140000000"))},
    {"b", "warning 0 b:disk_hangs", .reason = "raft_silent"},
    {"b", "warning 1 b:cold_disk",
     .metrics = "# HELP tierkv_history_failing 0\ntierkv_history_failing 1"},
    {"b", "warning 1 b:history_incomplete",
     .status = "{\"history\":{\"oldest\":6,\"copying\":true}}"},
    {"b", "warning 1 b:history_incomplete",
     .status = "{\"history\":{\"oldest\":5,\"copying\":true}}"},
    {"b", "warning 1 b:history_incomplete",
     .status = "{\"history\":{\"oldest\":0,\"copying\":true}}"},
    {"b", "healthy 1", .status = "{\"history\":{\"oldest\":6,\"copying\":false}}"},
    {"b", "healthy 1",
     .status =
         "{\"tiers\":{\"scrub_damages\":1},\"damage\":{\"repaired_values\":1,\"rebuilds\":1}}"},
    {"b", "warning 1 b:disk_corrupt", .status = "{\"damage\":{\"values\":1,\"segments\":1}}"},
    {"b", "warning 1 b:disk_corrupt", .status = "{\"damage\":{\"segments\":1}}"},
    {"b", "warning 1 b:disk_corrupt", .status = "{\"damage\":{\"index\":true}}"},
    {"b", "warning 1 b:disk_corrupt",
     .status = "{\"damage\":{\"values\":1,\"lost_values\":1,\"segments\":1}}"},
    {"b", "warning 1 b:disk_corrupt", .status = "{\"damage\":{\"log_files\":1}}"},
    {"b", "warning 1 b:history_damaged", .status = "{\"damage\":{\"history_files\":1}}"},
    {"b", "warning 0 b:rebuilding", .contact = HEALTH_SILENT, .reason = "rebuilding"},
    {"a", "critical 0 :no_leader a:rebuilding", .status = "{\"role\":\"\"}",
     .reason = "rebuilding"},
    {"b", "warning 1 b:erasures_waiting", .status = "{\"erasures_pending\":1024}"},
    {"b", "warning 1 b:index_over_budget", .status = "{\"tiers\":{\"warm_index_over_budget\":1}}"},
    {"b", "warning 1 b:memory_short", .metrics = "tierkv_memory_short 1\n"},
    {"b", "healthy 1", .metrics = "tierkv_memory_short 0\ntierkv_memory_waste_bytes 1e9\n"},
    {"abcd", "healthy 1", .status = "{\"quotas\":[{\"share\":0.79}]}"},
    {"abcd", "warning 1 :quota_refuses_writes", .status = "{\"quotas\":[{\"refusing\":true}]}"},
    {"abcd", "warning 1 :quota_nearly_used",
     .status = "{\"quotas\":[{\"share\":0},{\"share\":0.8}]}"},
    {"b", "healthy 1", .metrics = EXPIRY("peers", "certificate") "1001209600\n"},
    {"b", "warning 1 b:certificate_expires",
     .metrics =
         EXPIRY("clients", "certificate") "2e9\n" EXPIRY("peers", "certificate") "1001209599\n"},
    {"b", "warning 1 b:authority_expires", .metrics = EXPIRY("peers", "authority") "5\n"},
    {"b", "warning 0 b:certificate_revoked", .metrics = "tierkv_tls_revoked 1\n"},
    {"ab", "warning 1 a:release_unreported b:release_unreported", .row = "{\"version\":\"0.1.0\"}",
     .status = "{\"cluster_version\":1,\"uptime_ms\":60001}"},
    {"ab", "healthy 1", .row = "{\"version\":\"0.1.0\"}",
     .status = "{\"cluster_version\":1,\"uptime_ms\":60000}"},
    {"ab", "healthy 1", .row = "{\"version\":\"0.2.0\"}",
     .status = "{\"cluster_version\":1,\"uptime_ms\":60001}"},
    {"bd", "warning 1 :mixed_versions", .status = "{\"version\":\"0.1.0\"}"},
    {"b", "critical 0 b:state_differs", .status = "{\"state_hash\":\"2\"}"},
    {"b", "healthy 1", .status = "{\"state_hash\":\"2\",\"applied_index\":8}"},
    {"a", "critical 0 a:state_differs", .status = "{\"state_hash\":\"2\",\"state_differs\":true}"},
    {"b", "warning 0 b:cut_off", .reason = "unheard"},
    {"b", "healthy 1", .status = "{\"clock_skew_ms\":1000}"},
    {"b", "warning 1 b:clock_skew", .status = "{\"clock_skew_ms\":-1001}"},
    {"bd", "critical 0 :two_clusters b:disk_corrupt d:disk_corrupt",
     .status = "{\"other_cluster\":{\"cluster_id\":\"2\"},\"damage\":{\"segments\":1}}"},
    {"d", "critical 0 :two_clusters d:foreign",
     .status = "{\"cluster_id\":\"2\",\"origin_id\":\"1\"}"},
    {"d", "critical 0 :two_clusters d:foreign", .row = "{\"raftAddr\":\"d:2\"}",
     .status = "{\"cluster_id\":\"2\",\"raft_address\":\"d:2\"}"},
    {"d", "warning 1 d:wrong_data", .row = "{\"raftAddr\":\"d:2\"}", .reason = "wrong_data",
     .status = "{\"cluster_id\":\"2\",\"raft_address\":\"d:2\"}"},
    {"d", "warning 1 d:lost_data", .row = "{\"raftAddr\":\"d:2\"}",
     .status = "{\"cluster_id\":\"000\",\"raft_address\":\"d:2\",\"empty\":true}"},
    {"d", "warning 1 d:foreign", .row = "{\"raftAddr\":\"d:2\"}",
     .status = "{\"id\":\"x\",\"cluster_id\":\"2\",\"raft_address\":\"d:2\","
               "\"other_cluster\":{\"cluster_id\":\"3\"}}"},
};

static json_t *changed(json_t *object, const char *changes)
{
    assert_int_equal(
        json_object_update_new(object, json_loads(changes != NULL ? changes : "{}", 0, NULL)), 0);
    return object;
}

static json_t *story_judge(const struct story *story)
{
    struct health_node nodes[4];
    struct health_member members[4];
    const struct health_survey survey = {
        .view = nodes, .members = members, .n_members = 4, .nodes = nodes, .n_nodes = 4};
    json_t *owner = json_array();
    for (size_t i = 0; i < survey.n_members; i++) {
        const char name[] = {"abcd"[i], '\0'};
        const struct story *own = strstr(story->who, name) != NULL ? story : &stories[0];
        json_t *row = json_pack("{s:s,s:s}", "id", name, "role", i < 3 ? "voter" : "observer");
        json_t *status =
            json_pack("{s:s,s:s,s:s,s:s,s:s,s:s,s:i,s:{s:i}}", "id", name, "role",
                      i == 0 ? "leader" : "follower", "leader", "a:1", "cluster_id", "1", "version",
                      "0.2.0", "state_hash", "1", "applied_index", 7, "history", "oldest", 5);
        json_array_append_new(owner, changed(row, own->row));
        json_array_append_new(owner, changed(status, own->status));
        nodes[i] = (struct health_node){.address = "host:1",
                                        .contact = own->contact,
                                        .error_text = "",
                                        .status = own->contact == HEALTH_ANSWERED ? status : NULL,
                                        .metrics = own->metrics != NULL ? own->metrics : "",
                                        .is_ready = own->reason == NULL,
                                        .reason = own->reason != NULL ? own->reason : "",
                                        .cause = ""};
        members[i] = (struct health_member){row, &nodes[i]};
    }
    json_t *report = health_report_make(&survey, NOW_S);
    json_decref(owner);
    return report;
}

TEST(each_fault_has_its_finding_and_its_cost)
{
    for (size_t i = 0; i < sizeof(stories) / sizeof(stories[0]); i++) {
        json_t *report = story_judge(&stories[i]);
        const json_t *findings = json_object_get(report, "findings");
        char text[1024];
        int n = sprintf(text, "%s %" PRIu64, row_text(report, "status"),
                        row_number(report, "failure_tolerance"));
        for (size_t j = 0; j < json_array_size(findings); j++) {
            const json_t *finding = json_array_get(findings, j);
            n +=
                sprintf(text + n, " %s:%s", row_text(finding, "member"), row_text(finding, "code"));
            assert_null(strstr(row_text(finding, "advice"), "NAME"));
            assert_false(row_says(report, "status", "critical") &&
                         strstr(row_text(finding, "advice"), "members replace") != NULL);
            assert_false(strstr(stories[i].expected, "rebuilding") != NULL &&
                         strstr(row_text(finding, "advice"), "--force-new-cluster") != NULL);
            assert_false(strstr(text, "two_clusters") != NULL &&
                         strstr(row_text(finding, "advice"), "empty") != NULL);
        }
        assert_string_equal(text, stories[i].expected);
        json_decref(report);
    }
}

TEST(only_findings_about_data_or_the_quorum_speak_against_a_change_of_members)
{
    static const struct story cases[] = {
        {"b", "true", .contact = HEALTH_SILENT},
        {"b", "true", .status = "{\"history\":{\"oldest\":6,\"copying\":true}}"},
        {"b", "true", .status = "{\"damage\":{\"values\":1}}"},
        {"b", "false", .status = "{\"clock_skew_ms\":1001}"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        json_t *report = story_judge(&cases[i]);
        const json_t *finding = json_array_get(json_object_get(report, "findings"), 0);
        assert_non_null(finding);
        assert_string_equal(json_is_true(json_object_get(finding, "against_changes")) ? "true"
                                                                                      : "false",
                            cases[i].expected);
        json_decref(report);
    }
}
