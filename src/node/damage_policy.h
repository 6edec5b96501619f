/* Decides what a node does about its stored data. Pure: triage.h gathers the facts, and acts. */
#ifndef TIERKV_NODE_DAMAGE_POLICY_H
#define TIERKV_NODE_DAMAGE_POLICY_H

#include "tiers/finding.h"

/* How long one page must stay unreadable, while its disk reads others. A node may then replace its index without a loss, */
#define DAMAGE_STUCK_MS 10000
/* and then it may give up what that page had. */
#define DAMAGE_BAD_SECTOR_MS 90000

enum damage_finding {
    FINDING_NOTHING,

    /* No proof of damage */
    FINDING_NOTE,       /* An earlier process has left the file `damaged` */
    FINDING_READ_ERROR, /* The index cannot be read now */

    /* What this process has just seen of the state */
    FINDING_STUCK_PAGE, /* See DAMAGE_STUCK_MS */
    FINDING_BAD_SECTOR, /* See DAMAGE_BAD_SECTOR_MS */
    FINDING_NO_INDEX,
    FINDING_DAMAGED_BLOCKS, /* The node could serve the other keys */
    FINDING_DAMAGED_STATE,  /* It cannot run: LMDB's pages, or an internal record */
    FINDING_NO_SEGMENTS,
    FINDING_ORDER, /* The operator has made an empty file `damaged` */

    /* What a new state does not help */
    FINDING_LOST_DISK,  /* One of the two directories is empty, or the data is an old copy */
    FINDING_WRONG_DATA, /* The file `node.wrong` exists, as for a state that differs */
    FINDING_MISMATCH,   /* The two directories are of different stores or times */
    FINDING_BAD_LOG,    /* The replica cannot read its log, or cannot go on with it */
    FINDING_OTHER,      /* A disk that is not mounted, a missing right, a later format */
    FINDINGS_N
};

/* Whether a member could send a state. Not the same as whether this state is the only one (state/machine/store.h). */
enum damage_sources {
    SOURCES_SOME,
    SOURCES_NONE,
    SOURCES_UNKNOWN, /* The log or the identity cannot be read */
    SOURCES_REMOVED, /* The leader says that this node is no member */
    SOURCES_N
};

enum damage_salvage { SALVAGE_OFF, SALVAGE_PREVIEW, SALVAGE_ON, SALVAGE_SETTINGS_N };

enum damage_action {
    ACTION_REFUSE,    /* Exit with status 1, and change nothing */
    ACTION_SERVE,     /* Open the state as it is */
    ACTION_ISOLATE,   /* The same, but answer only probes */
    ACTION_CHECK,     /* Read the whole index, again each second while that fails */
    ACTION_CHECK_LOG, /* Read its bad blocks each second, until one returns or their proof grows */
    ACTION_REBUILD,   /* Get the whole state from another member */
    ACTION_REINDEX,   /* Write LMDB's pages anew, unless a read error would cost a key */
    ACTION_REINDEX_LOSSY, /* Write them anew without the pages that cannot be read */
    ACTION_PREVIEW,       /* Log what a salvage would lose, and exit */
    ACTION_SALVAGE,       /* Give up the damaged keys */
    ACTION_REJOIN,        /* Leave the cluster, delete the data, and join again */
    ACTIONS_N
};

struct damage_facts {
    enum damage_finding finding;
    enum damage_sources sources;
    enum damage_salvage salvage; /* The settings */
    bool may_rejoin;
    bool is_log_in_doubt; /* Blocks of it cannot be read, and time can prove more about them */
    unsigned tried; /* A bit for each action that is not to be repeated before the node serves */
};

enum damage_action damage_policy_decide(const struct damage_facts *facts);
/* `unreadable_ms`: how long the same page has been TIERS_FOUND_UNREADABLE_PAGE, without a break. */
enum damage_finding damage_finding_of(enum tiers_finding finding, uint64_t unreadable_ms);

#endif
