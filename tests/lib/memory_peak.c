/* Samples the peak of a process's memory (memory_peak.h). */
#include "lib/memory_peak.h"

#include "base/number.h"
#include "lib/http.h"
#include "lib/test.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#define SAMPLE_MS 5

static struct {
    pthread_t thread;
    pid_t pid;
    atomic_bool is_over;
    uint64_t bytes;
} peak;

/* Returns the resident memory of a process without mapped files, or 0 if the process has ended. */
static uint64_t anonymous_bytes(pid_t pid)
{
    char path[64], line[128];
    uint64_t kib = 0;

    snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return 0;
    }
    while (fgets(line, sizeof(line), file) != NULL) {
        (void)sscanf(line, "RssAnon: %" SCNu64, &kib);
    }
    fclose(file);
    return kib << 10;
}

static void *peak_sample(void *unused)
{
    do {
        peak.bytes = number_max(peak.bytes, anonymous_bytes(peak.pid));
        test_sleep_ms(SAMPLE_MS);
    } while (!atomic_load(&peak.is_over));
    return NULL;
}

void memory_peak_begin(pid_t pid)
{
    peak.pid = pid;
    peak.bytes = 0;
    atomic_store(&peak.is_over, false);
    assert_int_equal(pthread_create(&peak.thread, NULL, peak_sample, NULL), 0);
}

uint64_t memory_peak_end(void)
{
    if (peak.pid == 0) {
        return 0;
    }
    atomic_store(&peak.is_over, true);
    pthread_join(peak.thread, NULL);
    peak.pid = 0;
    print_message("peak without mapped files: %" PRIu64 " MiB\n", peak.bytes >> 20);
    return peak.bytes;
}
