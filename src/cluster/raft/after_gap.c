/* Finds the position after the last gap of a damaged log at which the log can begin again. See
 * after_gap.h. */
#include "cluster/raft/after_gap.h"

#include "cluster/raft/driver/driver.h"

#include <errno.h>

void remainder_close(struct remainder *remainder)
{
    raft_configuration_close(&remainder->base.configuration);
    raft_configuration_close(&remainder->newest);
    *remainder = (struct remainder){0};
}

/* Records the configuration of `found` as the newest, and takes ownership of it. If it is the first
 * configuration since the last gap, `found` also becomes the position at which the log can begin.
 */
static int configuration_take(struct remainder *remainder, const struct segment_base *found)
{
    raft_configuration_close(&remainder->newest);
    remainder->newest = found->configuration;
    remainder->newest_index = found->configuration_index;
    if (remainder->base.configuration.n > 0) {
        return 0;
    }
    struct segment_base base = *found;
    const int rv = driver_configuration_copy(&found->configuration, &base.configuration);
    if (rv == 0) {
        remainder->base = base;
    }
    return rv;
}

static int entry_add(struct remainder *remainder, raft_index index, const struct log_entry *entry)
{
    if (remainder->base.index == 0) {
        /* If the term is the same on both sides of the gap, the missing entries have it too. The
         * log can then begin with this entry, instead of after it. */
        remainder->base.index = entry->term == remainder->term_before ? index - 1 : index;
        remainder->base.term = entry->term;
    }
    if (entry->type != RAFT_CHANGE) {
        return 0;
    }
    struct segment_base found = {.index = index, .term = entry->term, .configuration_index = index};
    const struct raft_buffer payload = {(void *)(uintptr_t)entry->payload, entry->bytes};
    const int rv = raft_configuration_decode(&payload, &found.configuration);
    if (rv != 0) {
        return rv;
    }
    return configuration_take(remainder, &found);
}

static int header_add(struct remainder *remainder, const struct log_segment_header *header)
{
    if (remainder->base.index == 0) {
        remainder->base.index = header->index;
        remainder->base.term = header->term;
    }
    if (header->bytes == 0) {
        return 0;
    }
    struct segment_base found;
    const int rv = segment_bases_decode(header, &found);
    if (rv != 0) {
        return rv;
    }
    if (found.configuration_index <= remainder->base.index) {
        found.index = remainder->base.index;
        found.term = remainder->base.term;
    }
    return configuration_take(remainder, &found);
}

int remainder_add(struct remainder *remainder, const struct log_finding *finding)
{
    if (finding->entry == NULL && finding->header == NULL) {
        raft_configuration_close(&remainder->base.configuration);
        remainder->base = (struct segment_base){0};
        remainder->term_before = finding->at.term;
        return 0;
    }
    int rv;
    if (finding->entry != NULL) {
        rv = entry_add(remainder, finding->at.index, finding->entry);
    } else {
        rv = header_add(remainder, finding->header);
    }
    return rv == 0 ? 0 : rv == RAFT_NOMEM ? -ENOMEM : -EBADMSG;
}
