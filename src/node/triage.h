/* Gathers the facts about a node's stored data, asks damage_policy.h, and carries out its action. Main thread; blocks.
 *
 * One opening takes one action. If that changes the facts, the node closes and opens again. So damage takes the same
 * path whether a start meets it, or the running node. */
#ifndef TIERKV_NODE_TRIAGE_H
#define TIERKV_NODE_TRIAGE_H

#include "node/membership_probe.h"
#include "node/node.h"

/* Begins as zeros, but for `node`, and lasts as long as the process. */
struct triage {
    struct node *node;
    unsigned tried;          /* See damage_facts */
    bool has_doubts;         /* A salvage has lost keys, and the log may have writes from before */
    struct rebuild *rebuild; /* While the node is resyncing */
    enum membership_type standing; /* What the leader has said of a node that has not served yet */
    uint64_t asked_ms;
    struct {
        uint64_t due_ms, pause_ms;
        uint64_t offset, unreadable_since_ms; /* Of the page that fails. Since 0: none does */
    } check;
    struct {
        bool is_awaited; /* The node is checking its log, not its index */
        uint64_t due_ms, failing_since_ms;
    } log;
};

enum triage_result {
    TRIAGE_FAILED = -1, /* The log has the cause */
    TRIAGE_OPEN,        /* The node's state says for what */
    TRIAGE_AGAIN,       /* Close the node, and open it again */
    TRIAGE_STOPPED      /* A signal has asked the node to stop */
};

/* For a node that is opening. Of `watches` it takes on_changes, on_compacted and on_erased. */
enum triage_result triage_open(struct triage *triage, const struct replica_options *watches);
/* Ten times a second while the node is open. True: it must close, and open again. */
bool triage_turn(struct triage *triage);
/* Any thread, while the node is checking or resyncing. The context is the triage. Says why it serves no client. */
void triage_describe(void *context, char *ret_text, size_t size);
void triage_close(struct triage *triage);

#endif
