/* Switches transparent huge pages on and off for the process.
 *
 * The allocator always asks for huge pages (memory.c), but the process flag PR_SET_THP_DISABLE
 * overrules it. Existing huge pages stay huge until the allocator returns a part of them.
 *
 * A *turn* is one call of huge_pages_turn, ten times a second. Each turn sets the flag from the
 * load and the size of the process. When huge pages become allowed, or the heap's size has settled,
 * a *pass* over the heap merges (*collapses*) small pages into huge ones, a few in each turn.
 * *Waste* is untouched memory that huge pages make resident.
 */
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

/* The node uses huge pages only with this base page size. With larger base pages, a huge page has
 * 32 or 512 MiB. */
#define PAGE_BYTES 4096u
#define HUGE_BYTES (2ull << 20)
/* The expected waste: a fixed amount for the program, plus an amount for each event loop's
 * allocator cache and stack. */
#define WASTE_BYTES      (64ull << 20)
#define WASTE_LOOP_BYTES (32ull << 20)
/* The process counts as busy after sustained load. Each turn (100 ms) adds its CPU time to a total,
 * and subtracts CALM_TURN_US, a third of a core. The total stays between 0 and BUSY_US. The process
 * becomes busy when the total reaches BUSY_US. */
#define CALM_TURN_US 33000
#define BUSY_US      1500000ull
/* The most huge pages to collapse in one turn. Each collapse blocks page faults while the kernel
 * copies. */
#define COLLAPSES_MAX 8
/* The heap has settled if its size has changed by at most one huge page for this many turns. */
#define SETTLED_TURNS 20
/* Mappings larger than this are skipped: they are reserved address space, not heap. */
#define MAPPING_BYTES_MAX (16ull << 30)

static struct {
    bool are_forbidden; /* The process was started with huge pages disabled */
    bool are_allowed;
    uint64_t waste_bytes; /* The expected waste, or 0 if the process must not use huge pages */
    uint64_t processor_us, excess_us;
    uint64_t steady_bytes, steady_turns;
    uintptr_t collapse_at;
    /* Resident memory that the current pass over the heap may still add. 0 if no pass is running.
     */
    uint64_t collapse_room_bytes;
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

/* Decides whether huge pages may be used at all. The kernel must offer them, and the node's memory
 * budget, `memory_bytes`, must be at least 1 GiB. The waste must fit into an eighth of that budget,
 * the part that is not assigned to other uses. */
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

/* Asks the kernel to collapse the small pages at `start` into one huge page. Returns false without
 * asking if less than a quarter of them is resident, or if the pass may not add that much memory.
 */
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

/* Continues the pass over the heap, and collapses up to COLLAPSES_MAX huge pages. Left to itself,
 * the kernel converts only about 100 MiB a minute for the whole host. */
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
    /* The first call adds no CPU time to the total, so that the CPU time of the startup does not
     * count. */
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

/* Returns true once after each change of the heap's size, when the size has been stable for
 * SETTLED_TURNS. While the heap still changes, the allocator would split huge pages again. */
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
    /* Check the peak resident size first, so that a small idle process need not read its size from
     * /proc. */
    const bool may_want = waste != 0 && (has_load || (uint64_t)usage.ru_maxrss >= waste >> 10);
    uint64_t bytes = 0;
    if (may_want) {
        bytes = anonymous_bytes();
    }
    const bool is_wanted = may_want && (has_load || bytes >= waste);
    const bool changes = is_wanted != pages.are_allowed;
    if (changes) {
        pages_allow(is_wanted);
    }
    /* A pass adds resident memory, so start one only while the process is smaller than 4 * waste.
     * That is half of the smallest budget for which huge_pages_plan allows huge pages. */
    if (is_wanted && (changes || has_settled(bytes)) && bytes < 4 * waste) {
        pages.collapse_at = 0;
        pages.collapse_room_bytes = waste / 2;
    }
    if (pages.collapse_room_bytes != 0) {
        heap_collapse();
    }
}
