/* Reports the usage and limits of quota rules, as JSON for /status and as samples for /metrics. */
#include "api/ops/quotas.h"

#include "base/clock.h"
#include "cluster/replica/status.h"
#include "runtime/metrics.h"
#include "state/rules/rules.h"

#include <stdio.h>

#define LABEL_BYTES (2 * RULE_NAME_BYTES_MAX + 1)
#define RECENT_MS   60000

/* Returns the limit as a JSON number, or NULL if it is 0, which means no limit. */
static json_t *limit_json(uint64_t limit)
{
    if (limit == 0) {
        return NULL;
    }
    return json_integer((json_int_t)limit);
}

json_t *quotas_json(struct replica *replica)
{
    struct replica_quotas quotas;
    json_t *list = json_array();

    replica_quotas(replica, &quotas);
    for (const struct replica_quota *quota = quotas.items; quota < quotas.items + quotas.n;
         quota++) {
        const struct rule *rule = quota->rule;
        const bool is_refusing =
            quota->refused_ms != 0 && clock_now_ms() - quota->refused_ms < RECENT_MS;
        if (quota->is_counted) {
            json_array_append_new(
                list, json_pack("{ss ss sI so* sI so* sf so*}", "rule", rule->name, "prefix",
                                rule->prefix, "bytes", (json_int_t)quota->bytes, "bytes_max",
                                limit_json(rule->bytes_max), "keys", (json_int_t)quota->keys,
                                "keys_max", limit_json(rule->keys_max), "share", quota->share,
                                "refusing", is_refusing ? json_true() : NULL));
        }
    }
    rules_release(quotas.rules);
    return list;
}

/* ---- Metrics ---- */

enum sample {
    USED_BYTES,
    USED_KEYS,
    USED_RATIO,
    LIMIT_BYTES,
    LIMIT_KEYS,
    LIMIT_RATE,
    REFUSED_BYTES,
    REFUSED_KEYS,
    REFUSED_RATE,
    SAMPLES
};

#define REFUSED_HELP "Writes that this leader has refused because of the rule's quota"

static const struct {
    const char *name, *labels, *type, *help;
} samples[SAMPLES] = {
    {"tierkv_quota_used_bytes", "", "gauge",
     "Bytes of keys, values and index entries under the rule"},
    {"tierkv_quota_used_keys", "", "gauge", "Keys under the rule"},
    {"tierkv_quota_used_ratio", "", "gauge",
     "Used fraction of the rule's byte quota or key quota, whichever is higher"},
    {"tierkv_quota_limit_bytes", "", "gauge", "The rule's limit of bytes"},
    {"tierkv_quota_limit_keys", "", "gauge", "The rule's limit of keys"},
    {"tierkv_quota_limit_write_bytes_per_second", "", "gauge",
     "The rule's limit of the write rate"},
    {"tierkv_quota_refused_total", ",limit=\"bytes\"", "counter", REFUSED_HELP},
    {"tierkv_quota_refused_total", ",limit=\"keys\"", "counter", REFUSED_HELP},
    {"tierkv_quota_refused_total", ",limit=\"rate\"", "counter", REFUSED_HELP},
};

/* Returns the value of one metric for a quota. Returns -1 if the rule has no such limit, or its
 * usage is not counted. */
static double sample_value(const struct replica_quota *quota, enum sample sample)
{
    const struct rule *rule = quota->rule;
    const uint64_t limits[] = {rule->bytes_max, rule->keys_max, rule->write_bytes_per_second};
    const uint64_t refused[] = {quota->refused_bytes, quota->refused_keys, quota->refused_rate};
    const double used[] = {(double)quota->bytes, (double)quota->keys, quota->share};

    if (sample < LIMIT_BYTES) {
        return quota->is_counted ? used[sample] : -1;
    }
    const size_t at = (sample - LIMIT_BYTES) % 3;
    return limits[at] == 0 ? -1 : (double)(sample < REFUSED_BYTES ? limits[at] : refused[at]);
}

/* Escapes a rule's name for a Prometheus label, and returns `ret_label`. Only quotes and
 * backslashes need escaping, because names have no control characters. */
static const char *label_of(const char *name, char ret_label[static LABEL_BYTES])
{
    size_t n = 0;

    for (; *name != '\0'; name++) {
        if (*name == '"' || *name == '\\') {
            ret_label[n++] = '\\';
        }
        ret_label[n++] = *name;
    }
    ret_label[n] = '\0';
    return ret_label;
}

void quotas_render(struct text *text, struct replica *replica)
{
    struct replica_quotas quotas;

    replica_quotas(replica, &quotas);
    for (enum sample sample = 0; sample < SAMPLES; sample++) {
        for (size_t i = 0; i < quotas.n; i++) {
            const double value = sample_value(&quotas.items[i], sample);
            char label[LABEL_BYTES], name[LABEL_BYTES + 96];
            if (value >= 0) {
                snprintf(name, sizeof(name), "%s{rule=\"%s\"%s}", samples[sample].name,
                         label_of(quotas.items[i].rule->name, label), samples[sample].labels);
                metrics_render_one(text, name, samples[sample].type, samples[sample].help, value);
            }
        }
    }
    rules_release(quotas.rules);
}
