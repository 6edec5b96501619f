/* Splits the memory of the process among its parts:
 *
 *   memory = the program itself
 *          + copies of the largest write
 *          + an eighth for the kernel, the page cache, and what the allocator cannot return
 *          + more page cache for the index
 *          + hot tier + buffers + waiting writes + cached log + recent changes + event loops
 *
 * Beyond a certain size, more room for buffers, waiting writes and the Raft log brings no gain, and
 * a longer log delays the start after a crash. The hot tier gets six sevenths of the rest. The last
 * seventh and the kernel's eighth together make about a quarter of a large memory, which the kernel
 * can use as page cache for the warm tier's index.
 */
#include "runtime/memory_budget.h"

#include "base/number.h"

#define MIB (1ull << 20)

/* Memory for code, background threads, flushes and the transactions of the warm index. */
#define PROGRAM_BYTES (64 * MIB)
/* A write is copied whole on its way, outside the limits of the parts. Each queue takes one write
 * beyond its limit: the waiting writes, the log cache, the hot tier's unflushed records and the
 * recent changes. A follower also receives the write, and forwards those of its clients. The flush,
 * the cold tier and the history each read, compress and write it. PROGRAM_BYTES covers the copies of
 * a write of MEMORY_BUDGET_WRITE_BYTES_USUAL. */
#define WRITE_COPIES 12
/* A request holds its body in several forms among the buffers: as received, parsed and decoded. */
#define BODY_COPIES 4
/* Memory of each event loop: its stack, spare buffers, and the allocator's cache for its thread. */
#define LOOP_BYTES (3 * MIB / 2)
/* The memory that the other parts leave goes to the hot tier, except for one seventh. That seventh
 * stays free as page cache for the warm tier's index. */
#define INDEX_DIVISOR 7
/* The Raft log's cache can grow to this many times log_cache_bytes while flushes to disk lag
 * behind. */
#define LOG_FACTOR 2
/* If the user has set the hot tier's size, the log cache shrinks to make room, but not below this.
 */
#define LOG_PRESSED_BYTES (8 * MIB)
/* The cache of recent changes is as large as the log cache, up to this limit. If the user has set
 * the hot tier's size, this cache gets no share of its own, and counts as part of PROGRAM_BYTES. */
#define RECENT_BYTES_MAX (8 * MIB)

struct share {
    /* A part's share, in thousandths, of the memory that is left after subtracting the program
     * and the eighth that is set aside for the kernel. For the hot tier, the other parts and the
     * seventh for the index are subtracted too. */
    uint64_t permille;
    uint64_t least, most;
};

static const struct share buffers_share = {300, 16 * MIB, 256 * MIB};
static const struct share operations_share = {100, 8 * MIB, 64 * MIB};
static const struct share log_cache_share = {40, 2 * MIB, 64 * MIB};
static const struct share hot_share = {1000, 8 * MIB, UINT64_MAX};

static struct share share_raised(struct share share, uint64_t least)
{
    share.least = number_max(share.least, least);
    share.most = number_max(share.most, least);
    return share;
}

static void part_fill(struct memory_part *part, const struct share *share, uint64_t left)
{
    if (part->fixed) {
        return;
    }
    const uint64_t bytes = left / 1000 * share->permille + left % 1000 * share->permille / 1000;
    part->bytes = number_clamp(bytes, share->least, share->most);
}

uint64_t memory_budget_default(uint64_t container_bytes, uint64_t machine_bytes, bool hot_fixed)
{
    if (container_bytes < machine_bytes) {
        return container_bytes;
    }
    return hot_fixed ? machine_bytes : machine_bytes / 4;
}

uint64_t memory_budget_recent(uint64_t log_cache_bytes)
{
    return number_min(log_cache_bytes, RECENT_BYTES_MAX);
}

uint64_t memory_budget_share(uint64_t memory_bytes, uint64_t write_bytes_max, uint64_t loops,
                             struct memory_budget *budget)
{
    const uint64_t excess = number_minus(write_bytes_max, MEMORY_BUDGET_WRITE_BYTES_USUAL);
    const uint64_t program = PROGRAM_BYTES + WRITE_COPIES * excess;
    const uint64_t left = number_minus(number_minus(memory_bytes, program), memory_bytes / 8);
    const struct share buffers =
        share_raised(buffers_share, buffers_share.least + BODY_COPIES * excess);
    const struct share operations = share_raised(operations_share, write_bytes_max);
    part_fill(&budget->buffers, &buffers, left);
    part_fill(&budget->operations, &operations, left);
    uint64_t others = budget->buffers.bytes + budget->operations.bytes + loops * LOOP_BYTES;
    struct share log_cache = log_cache_share;
    if (budget->hot.fixed) {
        const uint64_t room = number_minus(left, others + budget->hot.bytes) / LOG_FACTOR;
        log_cache.most =
            number_min(log_cache.most, room > LOG_PRESSED_BYTES ? room : LOG_PRESSED_BYTES);
    }
    part_fill(&budget->log_cache, &log_cache, left);
    others += LOG_FACTOR * budget->log_cache.bytes;
    others += budget->hot.fixed ? 0 : memory_budget_recent(budget->log_cache.bytes);
    const uint64_t rest = number_minus(left, others);
    part_fill(&budget->hot, &hot_share, rest - rest / INDEX_DIVISOR);
    return (program + others + budget->hot.bytes) / 7 * 8;
}

bool memory_budget_holds(uint64_t memory_bytes, uint64_t write_bytes_max, uint64_t loops,
                         struct memory_budget budget)
{
    return write_bytes_max <= MEMORY_BUDGET_WRITE_BYTES_USUAL ||
           memory_budget_share(memory_bytes, write_bytes_max, loops, &budget) <= memory_bytes;
}
