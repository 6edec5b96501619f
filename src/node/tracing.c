/* Sets up the access trace, a file that records the reads, writes and deletes of keys. */
#include "node/tracing.h"

#include "runtime/access_trace/trace.h"
#include "runtime/log.h"
#include "tiers/stats.h"

#define PATH_BYTES 4200
/* The trace pauses when free disk space comes within this margin of disk_free_bytes_min, at which
 * the node would refuse writes. */
#define MARGIN_BYTES (128u << 20)

static_assert(CONFIG_FRACTION_WHOLE == ACCESS_TRACE_SAMPLE_ALL, "both count in millionths");

int tracing_open(const struct config *config, const struct datadir *datadir,
                 struct access_trace **ret_trace, char *error_text, size_t error_text_size)
{
    if (*config->access_trace == '\0') {
        return 0;
    }
    char secret_path[PATH_BYTES];
    snprintf(secret_path, sizeof(secret_path), "%s/trace-secret", config->data_dir);
    const struct access_trace_options options = {
        .path = config->access_trace,
        .secret_path = secret_path,
        .sample_millionths = (uint32_t)config->access_trace_sample,
        .bytes_max = config->access_trace_bytes_max,
        .spared_directories = {config->data_dir, datadir->cold_directory},
        .spare_bytes = config->disk_free_bytes_min + MARGIN_BYTES};
    if (access_trace_open(&options, ret_trace, error_text, error_text_size) != 0) {
        return -1;
    }
    char keys[96] = "all; access-trace-sample chooses fewer";
    if (options.sample_millionths < ACCESS_TRACE_SAMPLE_ALL) {
        snprintf(keys, sizeof(keys), "%g%% of all; requests for the others leave no line",
                 100.0 * options.sample_millionths / ACCESS_TRACE_SAMPLE_ALL);
    }
    log_info("reads, writes and deletes are traced", LOG_TEXT("file", options.path),
             LOG_TEXT("keys", keys), LOG_U64("access_trace_bytes_max", options.bytes_max));
    return 0;
}

void tracing_describe(struct access_trace *trace, struct tiers *tiers)
{
    if (trace == NULL) {
        return;
    }
    struct tiers_stats stats;
    tiers_stats(tiers, &stats);
    access_trace_describe(trace, (struct access_store){.keys = stats.warm_keys,
                                                       .index_bytes = stats.warm_index_bytes,
                                                       .value_bytes = stats.warm_value_bytes,
                                                       .stored_bytes = stats.warm_stored_bytes});
}
