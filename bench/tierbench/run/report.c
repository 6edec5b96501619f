/* Names and descriptions that all report formats of `tierbench run` share. */
#include "tierbench/run/report.h"

#include "tierbench/base/text.h"

const char *const run_call_names[RUN_CALLS] = {"hot", "warm", "cold", "write"};
const double run_quantiles[RUN_QUANTILES] = {0.5, 0.9, 0.99, 0.999};
const char *const run_quantile_names[RUN_QUANTILES] = {"p50", "p90", "p99", "p99.9"};

void run_report_cold(const struct run_report *report, char *text, size_t text_size)
{
    const struct run_options *options = report->options;
    const char *dir = options->cold_dir[0] != '\0' ? options->cold_dir : options->dir;

    if (options->cold_modelled) {
        text_format(text, text_size,
                    "MODELLED HDD (%g ms seek, %g MB/s, one request at a time; bytes go to %s)",
                    (double)options->disk.seek_us / 1000,
                    (double)options->disk.bytes_per_second / 1e6,
                    dir[0] != '\0' ? dir : "a temporary folder");
    } else {
        text_format(text, text_size, "%s, %s", dir[0] != '\0' ? dir : "a temporary folder",
                    options->direct_io != 0 ? "past the page cache where possible"
                                            : "through the page cache");
    }
}
