/* See damage.h. */
#include "api/ops/damage.h"

#include "base/base64.h"
#include "base/utf8.h"
#include "front/loop/caller.h"
#include "runtime/metrics.h"
#include "state/damage/salvage.h"
#include "tiers/repair.h"

#include <stdlib.h>
#include <string.h>

#define LOST_KEYS_MAX 100

/* Many parsers refuse a NUL in a string. */
static json_t *lost_json(const struct tiers_damaged *lost)
{
    char base64[BASE64_BYTES(TIERS_LONG_KEY_BYTES_MAX)];
    const char *key = (const char *)lost->key;
    const size_t n = lost->key_len;
    const bool is_text = utf8_prefix(key, n) == n && memchr(key, '\0', n) == NULL;

    return json_pack("{so sI}", is_text ? "key" : "key_base64",
                     is_text ? json_stringn(key, n)
                             : json_stringn(base64, base64_encode(base64, key, n)),
                     "revision", (json_int_t)lost->revision);
}

/* Records of the node's own are named only by their kind, which needs no right. */
static void lost_add(json_t *object, const struct report *report, bool has_any)
{
    struct tiers *tiers = report->loop->server->options.tiers;
    struct tiers_damaged *lost = has_any ? malloc(LOST_KEYS_MAX * sizeof(*lost)) : NULL;
    const size_t n = lost != NULL ? tiers_repair_lost(tiers, lost, LOST_KEYS_MAX) : 0;
    json_t *keys = json_array(), *records = json_array();

    for (size_t i = 0; i < n; i++) {
        if (lost[i].space != TIERS_SPACE_USER) {
            json_array_append_new(records,
                                  json_string(salvage_row_kind(lost[i].key, lost[i].key_len)));
        } else if (caller_has(report->loop, report->caller, RIGHT_READ,
                              scope_key(lost[i].key, lost[i].key_len))) {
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
    json_object_set_new(object, "history_files", json_integer(status->history_damaged_files));
    json_object_set_new(object, "repaired_values", json_integer(stats->repaired_values));
    json_object_set_new(object, "history_damages", json_integer(status->history_damages));
    json_object_set_new(object, "rebuilds", json_integer(status->rebuilds));
    return object;
}

void damage_render(struct text *text, const struct tiers *tiers,
                   const struct replica_status *status)
{
    metrics_render_one(text, "tierkv_index_damaged", "gauge",
                       "1 if a read has met damage in this node's index",
                       tiers_index_is_damaged(tiers));
    metrics_render_one(text, "tierkv_rebuilds_total", "counter",
                       "Times that this process has replaced a damaged state with a member's",
                       (double)status->rebuilds);
    metrics_render_one(text, "tierkv_repair_received_values_total", "counter",
                       "Good copies of damaged values that other members have sent",
                       (double)status->copies_received);
    metrics_render_one(text, "tierkv_repair_sent_values_total", "counter",
                       "Values sent to members whose own copy is damaged",
                       (double)status->copies_sent);
    metrics_render_one(text, "tierkv_history_damaged_files", "gauge",
                       "Files of the history whose damage is not healed",
                       (double)status->history_damaged_files);
    metrics_render_one(text, "tierkv_history_damages_total", "counter",
                       "Times that damage was found in the history",
                       (double)status->history_damages);
    metrics_render_one(text, "tierkv_history_scrubbed_bytes_total", "counter",
                       "Bytes of the history read by its scrubber",
                       (double)status->history_scrubbed_bytes);
}
