/* The frames by which a node fetches a good copy of a damaged value from another member. Their
 * fields, with sizes in bytes:
 *
 *   question   digest 8, revision 8, value length 4, offset 4, largest part size 4,
 *              key space 2, key length 2, key
 *   answer     applied index 8, verdict 4, offset 4, part length 4, part
 *
 * Numbers are little-endian. Bytes after the end are ignored. The functions do no I/O.
 */
#ifndef TIERKV_CLUSTER_REPLICA_REPAIR_MESSAGE_H
#define TIERKV_CLUSTER_REPLICA_REPAIR_MESSAGE_H

#include "cluster/replica/messages/coder.h"
#include "tiers/repair.h"

#define REPAIR_PART_BYTES_MAX (1u << 20)

struct repair_question {
    struct tiers_damaged value;
    uint32_t offset;         /* Where the wanted part begins in the value; 0 for an empty value */
    uint32_t part_bytes_max; /* 1 to REPAIR_PART_BYTES_MAX */
};

enum repair_verdict {
    /* The member's copy has the requested hash (digest), and the answer carries a part of that
     * copy. */
    REPAIR_PART,
    REPAIR_OTHER,      /* The member has another version of the key, or none */
    REPAIR_UNREADABLE, /* The member cannot read the key */
    REPAIR_LATER,      /* The member is still reading, or has too many requests */
    REPAIR_VERDICTS_N
};

struct repair_answer {
    uint64_t applied_index; /* The member's applied log index, after its read */
    enum repair_verdict verdict;
    uint32_t offset;
    size_t part_bytes;
    const void *part; /* The part's bytes; borrowed */
};

/* The coder_function of a struct repair_question, and that of a struct repair_answer. Decoding fails
 * if the frame is truncated, or if a field is out of range. */
void repair_question_code(struct coder *coder, void *subject);
void repair_answer_code(struct coder *coder, void *subject);

#endif
