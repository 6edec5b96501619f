/* Divides the memory budget among the node's parts. */
#include "node/memory/memory.h"

#include "base/error_text.h"
#include "base/number.h"
#include "node/memory/allocator.h"
#include "node/memory/capacity.h"
#include "runtime/log.h"
#include "tiers/tiers.h"

#include <stdio.h>

static struct memory_part memory_part(uint64_t setting)
{
    return (struct memory_part){.bytes = setting, .fixed = setting != 0};
}

uint64_t memory_bytes_of(const struct config *config)
{
    uint64_t container_bytes, machine_bytes;
    if (config->memory_bytes != 0) {
        return config->memory_bytes;
    }
    tiers_memory_limits(&container_bytes, &machine_bytes);
    return memory_budget_default(container_bytes, machine_bytes, config->hot_bytes != 0);
}

struct memory_budget memory_parts_set(const struct config *config)
{
    return (struct memory_budget){.hot = memory_part(config->hot_bytes),
                                  .buffers = memory_part(config->buffers_bytes_max),
                                  .operations = memory_part(config->operations_bytes_max),
                                  .log_cache = memory_part(config->log_cache_bytes)};
}

/* Returns a memory in which the settings hold, even if it gives the node more event loops. */
static uint64_t memory_bytes_needed(const struct config *config, unsigned loops)
{
    enum { STEP_BYTES = 32 << 20 };
    uint64_t bytes = STEP_BYTES;
    while (!memory_budget_holds(bytes, config_write_bytes_max(config),
                                number_max(loops, bytes / CAPACITY_LOOP_MEMORY_BYTES),
                                memory_parts_set(config))) {
        bytes += (bytes / 64 / STEP_BYTES + 1) * STEP_BYTES;
    }
    return bytes;
}

/* Returns the largest max_value_bytes and max_body_bytes, in MiB, that hold in the node's memory. */
static uint64_t write_mib_allowed(const struct config *config, unsigned loops)
{
    const uint64_t bytes = memory_bytes_of(config);
    uint64_t write_bytes = MEMORY_BUDGET_WRITE_BYTES_USUAL;
    while (memory_budget_holds(bytes, write_bytes + (1 << 20), loops, memory_parts_set(config))) {
        write_bytes += 1 << 20;
    }
    return write_bytes >> 20;
}

int memory_check(const struct config *config, unsigned loops, char *error_text,
                 size_t error_text_size)
{
    const uint64_t bytes = memory_bytes_of(config);
    if (memory_budget_holds(bytes, config_write_bytes_max(config), loops,
                            memory_parts_set(config))) {
        return 0;
    }
    return error_text_print(
        error_text, error_text_size,
        "the largest write that max_value_bytes and max_body_bytes allow does not fit into "
        "%llu MiB%s. Raise memory_bytes, and any limit of the container, to %lluMiB, or lower "
        "those two settings to at most %lluMiB",
        (unsigned long long)(bytes >> 20), config->hot_bytes != 0 ? " beside hot_bytes" : "",
        (unsigned long long)(memory_bytes_needed(config, loops) >> 20),
        (unsigned long long)write_mib_allowed(config, loops));
}

void memory_share(const struct config *config, unsigned loops, struct memory_budget *ret_budget)
{
    const uint64_t bytes = memory_bytes_of(config);
    *ret_budget = memory_parts_set(config);
    const uint64_t needed =
        memory_budget_share(bytes, config_write_bytes_max(config), loops, ret_budget);
    allocator_tune(bytes);
    log_info("memory", LOG_U64("memory_bytes", bytes), LOG_U64("hot_bytes", ret_budget->hot.bytes),
             LOG_U64("buffers_bytes_max", ret_budget->buffers.bytes),
             LOG_U64("operations_bytes_max", ret_budget->operations.bytes),
             LOG_U64("log_cache_bytes", ret_budget->log_cache.bytes), LOG_U64("http_loops", loops));
    if (needed > bytes) {
        log_warning("the settings may need more memory than there is: lower hot_bytes, or raise "
                    "memory_bytes or the container's limit",
                    LOG_U64("needed_bytes", needed), LOG_U64("memory_bytes", bytes));
    }
}

int memory_reshare(const struct config *config, unsigned loops, struct memory_budget *budget,
                   char *error_text, size_t error_text_size)
{
    struct memory_budget next = *budget;
    const uint64_t bytes = memory_bytes_of(config);

    next.hot = memory_part(config->hot_bytes);
    next.buffers.fixed = next.operations.fixed = next.log_cache.fixed = true;
    const uint64_t needed =
        memory_budget_share(bytes, config_write_bytes_max(config), loops, &next);
    if (needed > bytes && next.hot.fixed && next.hot.bytes > budget->hot.bytes) {
        return error_text_print(
            error_text, error_text_size,
            "hot_bytes does not fit: the node would need %llu MiB of memory, and has %llu MiB. "
            "Lower hot_bytes, or restart with more memory_bytes",
            (unsigned long long)(needed >> 20) + 1, (unsigned long long)(bytes >> 20));
    }
    *budget = next;
    return 0;
}

struct hot_cap_plan memory_plan_of(const struct config *config, unsigned loops,
                                   const struct memory_budget *budget)
{
    const uint64_t bytes = memory_bytes_of(config);
    struct memory_budget others = *budget;
    uint64_t container_bytes, machine_bytes;

    others.hot = (struct memory_part){.bytes = 0, .fixed = true};
    others.buffers.fixed = others.operations.fixed = others.log_cache.fixed = true;
    const uint64_t needed =
        memory_budget_share(bytes, config_write_bytes_max(config), loops, &others);
    tiers_memory_limits(&container_bytes, &machine_bytes);
    return (struct hot_cap_plan){.memory_bytes = bytes,
                                 .physical_bytes = number_min(container_bytes, machine_bytes),
                                 .others_bytes = needed / 8 * 7,
                                 .buffers_bytes = budget->buffers.bytes,
                                 .operations_bytes = budget->operations.bytes};
}
