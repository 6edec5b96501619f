/* Reports damaged data and its repair, as JSON for /status and as samples for /metrics. */
#include "api/ops/damage.h"

#include "base/base64.h"
#include "base/utf8.h"
#include "front/loop/caller.h"
#include "runtime/metrics.h"
#include "state/damage/salvage.h"
#include "tiers/repair.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LOST_KEYS_MAX 100

/* Adds a key to the object as the field NAME, unless the key is empty. A key that is not UTF-8
 * becomes NAME_base64. So does a key with a NUL, which many JSON parsers refuse in a string. */
static void key_set(json_t *object, const char *name, const unsigned char *bytes, size_t n)
{
    char base64[BASE64_BYTES(TIERS_LONG_KEY_BYTES_MAX)], other_name[16];
    const char *key = (const char *)bytes;

    snprintf(other_name, sizeof(other_name), "%s_base64", name);
    if (utf8_prefix(key, n) != n || memchr(key, '\0', n) != NULL) {
        json_object_set_new(object, other_name,
                            json_stringn(base64, base64_encode(base64, key, n)));
    } else if (n > 0) {
        json_object_set_new(object, name, json_stringn(key, n));
    }
}

static json_t *lost_json(const struct tiers_damaged *lost)
{
    json_t *object = json_object();

    key_set(object, "key", lost->key, lost->key_len);
    json_object_set_new(object, "revision", json_integer((json_int_t)lost->revision));
    return object;
}

static bool may_read(const struct report *report, const unsigned char *key, size_t key_len)
{
    return key_len == 0 || caller_has(report->loop, report->caller, GRANTS_RIGHT_READ,
                                      grants_scope_key(key, key_len));
}

/* Lists the keys and ranges that damage in the index makes unreadable, as far as the caller may
 * read them. */
static json_t *hidden_json(const struct report *report)
{
    struct tiers_hidden hidden[TIERS_HIDDEN_MAX];
    const size_t n = tiers_index_hidden(report->loop->server->options.tiers, hidden);
    json_t *places = json_array();

    for (const struct tiers_hidden *at = hidden; at < hidden + n; at++) {
        if (may_read(report, at->after, at->after_len) &&
            may_read(report, at->last, at->last_len)) {
            json_t *place = json_object();
            key_set(place, "after", at->after, at->after_len);
            key_set(place, at->is_range ? "last" : "key", at->last, at->last_len);
            json_array_append_new(places, place);
        }
    }
    return places;
}

/* Adds two fields about data that was lost through damage. "lost_keys" lists those lost keys that
 * the caller may read. "lost_records" lists the lost records that the server stores for its own
 * use. Only the kind of such a record is shown, so the caller needs no right to see it. */
static void lost_add(json_t *object, const struct report *report, bool has_any)
{
    struct tiers *tiers = report->loop->server->options.tiers;
    struct tiers_damaged *lost = NULL;
    size_t n = 0;

    if (has_any) {
        lost = malloc(LOST_KEYS_MAX * sizeof(*lost));
    }
    if (lost != NULL) {
        n = tiers_repair_lost(tiers, lost, LOST_KEYS_MAX);
    }
    json_t *keys = json_array(), *records = json_array();

    for (size_t i = 0; i < n; i++) {
        if (lost[i].space != TIERS_SPACE_USER) {
            json_array_append_new(records,
                                  json_string(salvage_row_kind(lost[i].key, lost[i].key_len)));
        } else if (may_read(report, lost[i].key, lost[i].key_len)) {
            json_array_append_new(keys, lost_json(&lost[i]));
        }
    }
    free(lost);
    json_object_set_new(object, "lost_keys", keys);
    json_object_set_new(object, "lost_records", records);
}

json_t *damage_json(const struct report *report, const struct replica_status *status,
                    const struct tiers_stats *stats)
{
    json_t *object = json_object();
    char awaited[TIERS_AWAITED_BYTES];
    const size_t n_waiting = tiers_repair_waiting(report->loop->server->options.tiers, awaited);

    json_object_set_new(object, "values", json_integer(stats->damaged_values));
    json_object_set_new(object, "lost_values", json_integer(stats->lost_values));
    lost_add(object, report, stats->lost_values > 0);
    json_object_set_new(object, "waiting_values", json_integer(n_waiting));
    json_object_set_new(object, "waiting_for", json_string(awaited));
    json_object_set_new(object, "segments", json_integer(stats->damaged_segments));
    json_object_set_new(object, "index",
                        json_boolean(tiers_index_is_damaged(report->loop->server->options.tiers)));
    json_object_set_new(object, "hidden", hidden_json(report));
    json_object_set_new(object, "history_files", json_integer(status->history_damaged_files));
    json_object_set_new(object, "repaired_values", json_integer(stats->repaired_values));
    json_object_set_new(object, "history_damages", json_integer(status->history_damages));
    json_object_set_new(object, "log_files", json_integer(status->log_damaged_files));
    json_object_set_new(object, "log_damages", json_integer(status->log_damages));
    json_object_set_new(object, "rebuilds", json_integer(status->rebuilds));
    return object;
}

void damage_render(struct text *text, const struct tiers *tiers,
                   const struct replica_status *status)
{
    metrics_render_one(text, "tierkv_index_damaged", "gauge",
                       "1 if damage was found in this node's index of keys",
                       tiers_index_is_damaged(tiers));
    metrics_render_one(text, "tierkv_repair_waiting_values", "gauge",
                       "Damaged values whose repair waits for a member that does not answer",
                       (double)tiers_repair_waiting(tiers, NULL));
    metrics_render_one(
        text, "tierkv_rebuilds_total", "counter",
        "Times that this process has replaced its damaged state with another member's copy",
        (double)status->rebuilds);
    metrics_render_one(text, "tierkv_repair_received_values_total", "counter",
                       "Good copies of damaged values that other members have sent",
                       (double)status->copies_received);
    metrics_render_one(text, "tierkv_repair_sent_values_total", "counter",
                       "Values sent to members whose own copy is damaged",
                       (double)status->copies_sent);
    metrics_render_one(text, "tierkv_raft_log_damaged_files", "gauge",
                       "Files of the Raft log that are damaged or cannot be read",
                       (double)status->log_damaged_files);
    metrics_render_one(text, "tierkv_raft_log_damages_total", "counter",
                       "Times that a file of the Raft log was found damaged or unreadable",
                       (double)status->log_damages);
    metrics_render_one(text, "tierkv_history_damaged_files", "gauge",
                       "Files of the history whose damage is not repaired",
                       (double)status->history_damaged_files);
    metrics_render_one(text, "tierkv_history_damages_total", "counter",
                       "Times that damage was found in the history",
                       (double)status->history_damages);
    metrics_render_one(text, "tierkv_history_scrubbed_bytes_total", "counter",
                       "Bytes of the history checked for damage",
                       (double)status->history_scrubbed_bytes);
}
