/* What a start finds behind the last gap of a damaged log. The log can begin there if the term and the configuration of
 * some place are known. The gap may have changed both, so only later entries and segment headers count. Pure. */
#ifndef TIERKV_CLUSTER_RAFT_REMAINDER_H
#define TIERKV_CLUSTER_RAFT_REMAINDER_H

#include "cluster/raft/segment_bases.h"

/* Zeros: nothing is known. */
struct remainder {
    struct segment_base base; /* The first such place, if its configuration has servers */
    raft_term term_before;    /* Of the last entry before the gap */
    /* The newest configuration behind any gap. Index 0: there is none */
    struct raft_configuration newest;
    raft_index newest_index;
};

void remainder_close(struct remainder *remainder);
/* Takes what log_options.survey reports. 0, -ENOMEM or -EBADMSG. */
int remainder_add(struct remainder *remainder, const struct log_finding *finding);

#endif
