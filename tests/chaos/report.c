/* See report.h. One round runs at a time, so that a lock of its process guards the counts. */
#include "chaos/report.h"

#include "base/clock.h"
#include "lib/test.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define COUNTS_MAX    64 /* Of a section. Further names count with the last */
#define PRINTED_MAX   2  /* Findings of one kind in a round */
#define JOURNALED_MAX 50

struct count {
    char name[120];
    uint64_t total, in_round;
};

static struct count (*counts)[COUNTS_MAX];
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static FILE *journal;
static uint64_t began_us;

void report_open(void)
{
    counts = mmap(NULL, SECTIONS_N * sizeof(*counts), PROT_READ | PROT_WRITE,
                  MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_true(counts != MAP_FAILED);
}

void report_begin_round(const char *folder)
{
    char path[1024];

    if (journal != NULL) {
        fclose(journal);
    }
    snprintf(path, sizeof(path), "%s/journal", folder);
    journal = fopen(path, "ae");
    assert_non_null(journal);
    setvbuf(journal, NULL, _IOLBF, 0);
    began_us = clock_now_us();
    for (size_t i = 0; i < COUNTS_MAX; i++) {
        counts[SECTION_FINDINGS][i].in_round = 0;
    }
}

/* Returns the count of this round. */
static uint64_t count_add(enum section section, const char *name, uint64_t n)
{
    struct count *count = counts[section];

    pthread_mutex_lock(&mutex);
    while (count < &counts[section][COUNTS_MAX - 1] && count->name[0] != '\0' &&
           strncmp(count->name, name, sizeof(count->name) - 1) != 0) {
        count++;
    }
    if (count->name[0] == '\0') {
        snprintf(count->name, sizeof(count->name), "%s", name);
    }
    count->total += n;
    const uint64_t in_round = count->in_round += n;
    pthread_mutex_unlock(&mutex);
    return in_round;
}

void report_count(enum section section, const char *name, uint64_t n)
{
    count_add(section, name, n);
}

uint64_t report_total(enum section section, const char *name)
{
    uint64_t total = 0;

    pthread_mutex_lock(&mutex);
    for (size_t i = 0; i < COUNTS_MAX; i++) {
        if (name == NULL || strcmp(counts[section][i].name, name) == 0) {
            total += counts[section][i].total;
        }
    }
    pthread_mutex_unlock(&mutex);
    return total;
}

double report_seconds(uint64_t time_us)
{
    return (double)(time_us - began_us) / 1e6;
}

void report_note(const char *format, ...)
{
    const uint64_t wall_ms = clock_wall_ms();
    char text[1024];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    /* The time of day is that of the nodes' logs. */
    fprintf(journal, "%02" PRIu64 ":%02" PRIu64 ":%02" PRIu64 ".%03" PRIu64 "Z %7.3f s  %s\n",
            wall_ms / 3600000 % 24, wall_ms / 60000 % 60, wall_ms / 1000 % 60, wall_ms % 1000,
            report_seconds(clock_now_us()), text);
}

void report_finding(const char *kind, const char *format, ...)
{
    const uint64_t n = count_add(SECTION_FINDINGS, kind, 1);
    va_list arguments;
    char *text;

    va_start(arguments, format);
    assert_true(vasprintf(&text, format, arguments) >= 0);
    va_end(arguments);
    if (n <= JOURNALED_MAX) {
        report_note("FOUND %s", kind);
        fprintf(journal, "    %s\n", text);
    }
    if (n <= PRINTED_MAX) {
        printf("  %s: %s\n", kind, text);
    }
    free(text);
}

static int by_name(const void *left, const void *right)
{
    return strcmp(((const struct count *)left)->name, ((const struct count *)right)->name);
}

void report_print(void)
{
    static const char *const titles[] = {"disturbances", "acknowledged writes", "judged",
                                         "findings"};

    for (enum section section = 0; section < SECTIONS_N; section++) {
        size_t n = 0;
        while (n < COUNTS_MAX && counts[section][n].name[0] != '\0') {
            n++;
        }
        qsort(counts[section], n, sizeof(struct count), by_name);
        printf("%s:%s\n", titles[section], n == 0 ? " none" : "");
        for (size_t i = 0; i < n; i++) {
            printf("%10" PRIu64 "  %s\n", counts[section][i].total, counts[section][i].name);
        }
    }
}
