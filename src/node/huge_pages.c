/* See huge_pages.h. The allocator always asks for them (memory.c), and a flag of the process overrules it. Pages that
 * are huge stay so until the allocator returns a part of them. */
#include "node/huge_pages.h"

#include "base/file.h"
#include "base/number.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#ifndef MADV_COLLAPSE
#define MADV_COLLAPSE 25 /* Since Linux 6.1 */
#endif

/* With larger pages, a huge one has 32 or 512 MiB, and the node takes none. */
#define PAGE_BYTES 4096u
#define HUGE_BYTES (2ull << 20)
/* Of the program, and of each loop's allocator cache and stack. */
#define WASTE_BYTES      (64ull << 20)
#define WASTE_LOOP_BYTES (32ull << 20)
/* A process is busy once it has used BUSY_US of processor time beyond a third of a core. */
#define CALM_TURN_US 33000
#define BUSY_US      1500000ull
/* In one turn. Each stops page faults while the kernel copies. */
#define COLLAPSES_MAX 8
/* The heap has settled if its size has kept within a huge page for this many turns. */
#define SETTLED_TURNS 20
/* A larger mapping is no heap, but reserved addresses. */
#define MAPPING_BYTES_MAX (16ull << 30)

static struct {
    bool are_forbidden; /* By whoever started the process */
    bool are_allowed;
    uint64_t waste_bytes; /* 0: the process gets none */
    uint64_t processor_us, excess_us;
    uint64_t steady_bytes, steady_turns;
    uintptr_t collapse_at;
    uint64_t collapse_room_bytes; /* That the pass over the heap may still add. 0: it is over */
} pages;

static void pages_allow(bool is_wanted)
{
    (void)prctl(PR_SET_THP_DISABLE, is_wanted ? 0ul : 1ul, 0ul, 0ul, 0ul);
    pages.are_allowed = is_wanted;
    pages.collapse_room_bytes = 0;
}

void huge_pages_open(void)
{
    pages.are_forbidden = prctl(PR_GET_THP_DISABLE, 0ul, 0ul, 0ul, 0ul) == 1;
    pages_allow(false);
}

/* The waste must fit into the eighth that the budget leaves free. */
void huge_pages_plan(uint64_t memory_bytes, unsigned loops)
{
    char mode[64];
    const uint64_t waste = WASTE_BYTES + loops * WASTE_LOOP_BYTES;
    const bool are_offered = !pages.are_forbidden && getpagesize() == PAGE_BYTES &&
                             file_load(AT_FDCWD, "/sys/kernel/mm/transparent_hugepage/enabled",
                                       mode, sizeof(mode)) > 0 &&
                             strstr(mode, "[never]") == NULL;
    pages.waste_bytes =
        are_offered && memory_bytes >> 30 != 0 && waste <= memory_bytes / 8 ? waste : 0;
}

/* Makes a huge page of small ones, if a quarter of them is in use. False: it has not tried. */
static bool page_collapse(void *start)
{
    unsigned char states[HUGE_BYTES / PAGE_BYTES];
    uint64_t used = 0;
    if (mincore(start, HUGE_BYTES, states) != 0) {
        return false;
    }
    for (size_t i = 0; i < sizeof(states); i++) {
        used += (states[i] & 1) != 0 ? PAGE_BYTES : 0;
    }
    if (used < HUGE_BYTES / 4 || HUGE_BYTES - used >= pages.collapse_room_bytes) {
        return false;
    }
    pages.collapse_room_bytes -= HUGE_BYTES - used;
    (void)madvise(start, HUGE_BYTES, MADV_COLLAPSE);
    return true;
}

/* One step of the pass. By itself, the kernel converts about 100 MiB a minute for the whole host. */
static void heap_collapse(void)
{
    static const char anonymous[] = " rw-p 00000000 00:00 0 ";
    unsigned n = 0;
    FILE *maps = fopen("/proc/self/maps", "re");
    char *line = NULL, *rest;
    size_t capacity = 0;
    if (maps == NULL) {
        return;
    }
    while (n < COLLAPSES_MAX && getline(&line, &capacity, maps) > 0) {
        const uintptr_t from = strtoull(line, &rest, 16), to = strtoull(rest + 1, &rest, 16);
        if (strncmp(rest, anonymous, strlen(anonymous)) != 0 || to - from > MAPPING_BYTES_MAX) {
            continue;
        }
        pages.collapse_at =
            number_most(pages.collapse_at, (from + HUGE_BYTES - 1) / HUGE_BYTES * HUGE_BYTES);
        for (; pages.collapse_at + HUGE_BYTES <= to && n < COLLAPSES_MAX;
             pages.collapse_at += HUGE_BYTES) {
            n += page_collapse((void *)pages.collapse_at);
        }
    }
    if (n < COLLAPSES_MAX) {
        pages.collapse_room_bytes = 0;
    }
    free(line);
    (void)fclose(maps);
}

static bool is_busy(const struct rusage *usage)
{
    const uint64_t us = (uint64_t)(usage->ru_utime.tv_sec + usage->ru_stime.tv_sec) * 1000000 +
                        (uint64_t)(usage->ru_utime.tv_usec + usage->ru_stime.tv_usec);
    /* The work of a start does not count. */
    const uint64_t excess =
        pages.excess_us + (pages.processor_us != 0 ? us - pages.processor_us : 0);
    pages.processor_us = us;
    pages.excess_us = number_least(excess - number_least(excess, CALM_TURN_US), BUSY_US);
    return pages.are_allowed ? pages.excess_us > 0 : pages.excess_us == BUSY_US;
}

static uint64_t anonymous_bytes(void)
{
    char text[128];
    uint64_t resident, shared;
    return file_load(AT_FDCWD, "/proc/self/statm", text, sizeof(text)) > 0 &&
                   sscanf(text, "%*s %" SCNu64 " %" SCNu64, &resident, &shared) == 2
               ? (resident - shared) * PAGE_BYTES
               : 0;
}

/* True once after each change. While the heap changes, the allocator splits huge pages again. */
static bool has_settled(uint64_t bytes)
{
    if (bytes > pages.steady_bytes + HUGE_BYTES || bytes + HUGE_BYTES < pages.steady_bytes) {
        pages.steady_bytes = bytes;
        pages.steady_turns = 0;
    }
    return ++pages.steady_turns == SETTLED_TURNS;
}

void huge_pages_turn(void)
{
    struct rusage usage = {0};
    (void)getrusage(RUSAGE_SELF, &usage);
    const uint64_t waste = pages.waste_bytes;
    const bool has_load = is_busy(&usage);
    /* The peak spares a small idle process the look at its size. */
    const bool may_want = waste != 0 && (has_load || (uint64_t)usage.ru_maxrss >= waste >> 10);
    const uint64_t bytes = may_want ? anonymous_bytes() : 0;
    const bool is_wanted = may_want && (has_load || bytes >= waste);
    const bool changes = is_wanted != pages.are_allowed;
    if (changes) {
        pages_allow(is_wanted);
    }
    /* A pass adds memory, so it begins only below half of the smallest budget that covers the waste. */
    if (is_wanted && (changes || has_settled(bytes)) && bytes < 4 * waste) {
        pages.collapse_at = 0;
        pages.collapse_room_bytes = waste / 2;
    }
    if (pages.collapse_room_bytes != 0) {
        heap_collapse();
    }
}
