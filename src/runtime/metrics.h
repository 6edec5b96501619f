/* Counters and latency histograms of the server. Tables below define them, and GET /metrics returns
 * them as Prometheus text. Figures of the storage engine and of Raft are not counted here: they are
 * read from those modules for each GET /metrics.
 *
 * Any thread may call metrics_add() and metrics_observe(). They never wait. Threads count in
 * separate copies of the counters, so that they rarely share cache lines.
 */
#ifndef TIERKV_RUNTIME_METRICS_H
#define TIERKV_RUNTIME_METRICS_H

#include "base/text.h"

#include <stddef.h>
#include <stdint.h>

/* The table of counters. A row is X(identifier, public name with labels, help text). */
#define METRICS_COUNTERS(X)                                                                        \
    X(METRIC_REQUESTS_GET, "tierkv_http_requests_total{method=\"GET\"}", "Requests received")      \
    X(METRIC_REQUESTS_PUT, "tierkv_http_requests_total{method=\"PUT\"}", "Requests received")      \
    X(METRIC_REQUESTS_POST, "tierkv_http_requests_total{method=\"POST\"}", "Requests received")    \
    X(METRIC_REQUESTS_DELETE, "tierkv_http_requests_total{method=\"DELETE\"}",                     \
      "Requests received")                                                                         \
    X(METRIC_REQUESTS_OTHER, "tierkv_http_requests_total{method=\"other\"}", "Requests received")  \
    X(METRIC_RESPONSES_2XX, "tierkv_http_responses_total{class=\"2xx\"}", "Responses sent")        \
    X(METRIC_RESPONSES_3XX, "tierkv_http_responses_total{class=\"3xx\"}", "Responses sent")        \
    X(METRIC_RESPONSES_4XX, "tierkv_http_responses_total{class=\"4xx\"}", "Responses sent")        \
    X(METRIC_RESPONSES_5XX, "tierkv_http_responses_total{class=\"5xx\"}", "Responses sent")        \
    X(METRIC_REQUESTS_VANISHED, "tierkv_http_requests_vanished_total",                             \
      "Requests whose client disconnected before the answer")                                      \
    X(METRIC_REFUSED_BUSY, "tierkv_http_refused_total{reason=\"busy\"}", "Requests refused")       \
    X(METRIC_REFUSED_CONNECTIONS, "tierkv_http_refused_total{reason=\"connections\"}",             \
      "Requests refused")                                                                          \
    X(METRIC_FORM_REFUSED, "tierkv_form_refused_total",                                            \
      "Writes refused because a value breaks a rule")                                              \
    X(METRIC_FORM_TOO_SLOW, "tierkv_form_too_slow_total",                                          \
      "Requests refused because checking a rule or schema took too much CPU time")                 \
    X(METRIC_RULE_CHANGES_LIMITED, "tierkv_rule_changes_limited_total",                            \
      "Rule changes by non-administrators that were refused by the rate limit")                    \
    X(METRIC_MEMORY_WAITS, "tierkv_buffers_waits_total",                                           \
      "Bodies, responses and watch events that waited for memory")                                 \
    X(METRIC_GRPC_OK, "tierkv_grpc_calls_total{result=\"ok\"}", "Finished gRPC calls")             \
    X(METRIC_GRPC_REFUSED, "tierkv_grpc_calls_total{result=\"refused\"}", "Finished gRPC calls")   \
    X(METRIC_GRPC_FAILED, "tierkv_grpc_calls_total{result=\"failed\"}", "Finished gRPC calls")     \
    X(METRIC_GRPC_CANCELLED, "tierkv_grpc_calls_total{result=\"cancelled\"}",                      \
      "Finished gRPC calls")                                                                       \
    X(METRIC_WATCHES, "tierkv_watch_requests_total", "Requests that waited for changes")           \
    X(METRIC_WATCHES_REFUSED, "tierkv_watch_refused_total",                                        \
      "Watches refused because too many were waiting")                                             \
    X(METRIC_RANGE_READINGS, "tierkv_range_readings_total",                                        \
      "Lists and ranges that were read from the tiers")                                            \
    X(METRIC_RANGES_SHARED, "tierkv_range_shared_total",                                           \
      "Lists and ranges that reused the result of another request")                                \
    X(METRIC_WATCH_EVENTS, "tierkv_watch_events_total", "Changes sent to watches")                 \
    X(METRIC_WATCH_HISTORY_READS, "tierkv_watch_history_reads_total",                              \
      "Times that a watch read earlier changes from the history")                                  \
    X(METRIC_CONNECTIONS_CUT, "tierkv_http_connections_cut_total",                                 \
      "Connections closed because they were stalled or held too much memory")                      \
    X(METRIC_CONNECTIONS_ACCEPTED, "tierkv_http_connections_accepted_total",                       \
      "Connections accepted")                                                                      \
    X(METRIC_DENIED_UNKNOWN, "tierkv_access_denied_total{reason=\"identity\"}",                    \
      "Requests that failed authentication or authorization")                                      \
    X(METRIC_DENIED_RIGHT, "tierkv_access_denied_total{reason=\"right\"}",                         \
      "Requests that failed authentication or authorization")                                      \
    X(METRIC_LOGINS_OK, "tierkv_logins_total{result=\"ok\"}", "Sign-in attempts")                  \
    X(METRIC_LOGINS_WRONG, "tierkv_logins_total{result=\"wrong\"}", "Sign-in attempts")            \
    X(METRIC_LOGINS_SLOWED, "tierkv_logins_total{result=\"slowed\"}", "Sign-in attempts")          \
    X(METRIC_AUDIT_LOST, "tierkv_audit_lines_lost_total", "Lines lost from the audit log")         \
    X(METRIC_ACCESS_TRACE_LOST, "tierkv_access_trace_lost_total",                                  \
      "Requests that could not be written to the access-trace file")                               \
    X(METRIC_TLS_RELOADS_OK, "tierkv_tls_reloads_total{result=\"ok\"}", METRIC_RELOADS_HELP)       \
    X(METRIC_TLS_RELOADS_FAILED, "tierkv_tls_reloads_total{result=\"failed\"}",                    \
      METRIC_RELOADS_HELP)                                                                         \
    X(METRIC_HANDSHAKES_OK, "tierkv_tls_handshakes_total{result=\"ok\"}", METRIC_HANDSHAKES_HELP)  \
    X(METRIC_HANDSHAKES_RESUMED, "tierkv_tls_handshakes_total{result=\"resumed\"}",                \
      METRIC_HANDSHAKES_HELP)                                                                      \
    X(METRIC_HANDSHAKES_FAILED, "tierkv_tls_handshakes_total{result=\"failed\"}",                  \
      METRIC_HANDSHAKES_HELP)                                                                      \
    X(METRIC_HANDSHAKES_ABANDONED, "tierkv_tls_handshakes_total{result=\"abandoned\"}",            \
      METRIC_HANDSHAKES_HELP)                                                                      \
    X(METRIC_HANDSHAKES_REFUSED, "tierkv_tls_handshakes_total{result=\"refused\"}",                \
      METRIC_HANDSHAKES_HELP)                                                                      \
    X(METRIC_HANDSHAKES_SLOWED, "tierkv_tls_handshakes_slowed_total",                              \
      "Handshakes delayed or refused by the rate limit of their address")                          \
    X(METRIC_CHECKS_PASSING, "tierkv_check_runs_total{result=\"passing\"}", METRIC_CHECKS_HELP)    \
    X(METRIC_CHECKS_WARNING, "tierkv_check_runs_total{result=\"warning\"}", METRIC_CHECKS_HELP)    \
    X(METRIC_CHECKS_CRITICAL, "tierkv_check_runs_total{result=\"critical\"}", METRIC_CHECKS_HELP)  \
    X(METRIC_CHECKS_LATE, "tierkv_check_late_total",                                               \
      "Health checks that started at least a second late")                                         \
    X(METRIC_CHECKS_REFUSED, "tierkv_check_refused_total",                                         \
      "Health checks that failed because their target is not allowed")                             \
    X(METRIC_CHECKS_OVERRULED, "tierkv_check_overruled_total",                                     \
      "Health checks that failed on this leader, but passed on another voter")                     \
    X(METRIC_CHECKS_WITNESSED, "tierkv_check_confirmation_runs_total",                             \
      "Failed health checks that this voter repeated for the leader")                              \
    X(METRIC_CHECKS_WRITES, "tierkv_check_writes_total",                                           \
      "Changed results of health checks that this leader has stored")                              \
    X(METRIC_DNS_QUERIES_UDP, "tierkv_dns_queries_total{protocol=\"udp\"}",                        \
      "DNS queries received")                                                                      \
    X(METRIC_DNS_QUERIES_TCP, "tierkv_dns_queries_total{protocol=\"tcp\"}", "DNS queries received")
#define METRIC_CHECKS_HELP     "Runs of HTTP, TCP and gRPC health checks"
#define METRIC_RELOADS_HELP    "Times that changed certificates, keys or authorities were read"
#define METRIC_HANDSHAKES_HELP "TLS handshakes of clients"

/* Latencies in seconds. The buckets are powers of two from 1 us to 16 s. Names may have a label. */
#define METRICS_HISTOGRAMS(X)                                                                      \
    X(METRIC_WRITE_LATENCY, "tierkv_write_latency_seconds",                                        \
      "Time from a write request to its answer")                                                   \
    X(METRIC_CONSISTENT_READ_LATENCY, "tierkv_consistent_read_latency_seconds",                    \
      "Time that a consistent read waits for the quorum's confirmation")                           \
    X(METRIC_FSYNC_LATENCY, "tierkv_raft_fsync_seconds", "Time of a synced write to the Raft log") \
    X(METRIC_GRPC_LATENCY, "tierkv_grpc_latency_seconds", "Latency of unary gRPC calls")           \
    X(METRIC_READ_LATENCY_HOT, "tierkv_read_latency_seconds{tier=\"hot\"}", METRIC_READ_HELP)      \
    X(METRIC_READ_LATENCY_WARM, "tierkv_read_latency_seconds{tier=\"warm\"}", METRIC_READ_HELP)    \
    X(METRIC_READ_LATENCY_COLD, "tierkv_read_latency_seconds{tier=\"cold\"}", METRIC_READ_HELP)
#define METRIC_READ_HELP                                                                           \
    "Time to find a value. Of the reads that need no disk, every 17th is timed and counted 17 "    \
    "times"

enum metrics_counter {
#define X(id, name, help) id,
    METRICS_COUNTERS(X)
#undef X
        METRICS_COUNTERS_N
};
enum metrics_histogram {
#define X(id, name, help) id,
    METRICS_HISTOGRAMS(X)
#undef X
        METRICS_HISTOGRAMS_N
};

void metrics_add(enum metrics_counter counter, uint64_t n);
void metrics_observe(enum metrics_histogram histogram, uint64_t latency_us);
/* Counts one sample `n` times. */
void metrics_observe_many(enum metrics_histogram histogram, uint64_t latency_us, uint64_t n);

#define METRICS_BUCKETS_N 26

/* A snapshot of a histogram, with all samples since the start of the process. */
struct metrics_latencies {
    uint64_t n, sum_us, buckets[METRICS_BUCKETS_N];
};
struct metrics_latencies metrics_latencies(enum metrics_histogram histogram);
/* Returns a quantile of the samples that were added between two snapshots of a histogram, or 0 if
 * there are none. Interpolates within a bucket, as Prometheus does. */
uint64_t metrics_quantile_us(const struct metrics_latencies *later,
                             const struct metrics_latencies *earlier, double quantile);

#define METRICS_CONTENT_TYPE "text/plain; version=0.0.4; charset=utf-8"

/* Appends all counters and histograms to `text`. If memory runs out, whole lines are missing. */
void metrics_render(struct text *text);
/* Appends to `text` one sample of a figure that another module counts. `type` is "gauge" or
 * "counter". The name may have labels: NAME{label="value"}. HELP and TYPE are written only before
 * the first sample of a NAME, so the caller must add all samples of that NAME in a row. */
void metrics_render_one(struct text *text, const char *name, const char *type, const char *help,
                        double value);

#endif
