/* The table of cluster versions: the first release that supports each, and the features it adds.
 *
 * A *feature* is anything that a member of an earlier release would not understand, or would apply
 * differently: a command, a message between members, or a stored format. Code uses a feature only
 * if the cluster's version is at least the feature's constant.
 *
 * A cluster serves only from CLUSTER_VERSION_OLDEST on, so the features up to that version are
 * always on. Those that are still listed matter to the state machine alone: a stored log must be
 * replayed by the rules under which it was written.
 *
 * VERSION(number, major, minor)  begins a version. major.minor is its first release.
 * FEATURE(name)                  defines `name` as the number of the version above it.
 *
 * A version never changes after its release. docs/internals/raft.md says how to add one. The table
 * is in base/ because several layers need it that may not include each other. */
#ifndef TIERKV_BASE_CLUSTER_VERSION_TABLE_H
#define TIERKV_BASE_CLUSTER_VERSION_TABLE_H

/* clang-format off */
#define CLUSTER_VERSION_TABLE(VERSION, FEATURE)                                                    \
    VERSION(0, 0, 1)                                                                               \
                                                                                                   \
    VERSION(1, 0, 2)                                                                               \
    FEATURE(CLUSTER_VERSION_OF_TXN)            /* COMMAND_TXN to COMMAND_GRANT, and leases */      \
    FEATURE(CLUSTER_VERSION_OF_IDLE_WRITES)    /* A write without effect takes no revision */      \
    FEATURE(CLUSTER_VERSION_OF_RESET_BUMP)     /* A reset of the cluster skips revisions */        \
    FEATURE(CLUSTER_VERSION_OF_MANY_MEMBERS)   /* More than 16 members */                          \
                                                                                                   \
    VERSION(2, 0, 3)                                                                               \
    FEATURE(CLUSTER_VERSION_OF_LIMITS)         /* An entry's work is bounded; CATALOG_PROBE */      \
    FEATURE(CLUSTER_VERSION_OF_KEEP_EXPIRY)    /* COMMAND_KEEP_EXPIRY and COMMAND_OP_NOTE */       \
                                                                                                   \
    VERSION(3, 0, 4)                                                                               \
    FEATURE(CLUSTER_VERSION_OF_ERASE)          /* COMMAND_ERASE */                                 \
    FEATURE(CLUSTER_VERSION_OF_RULES)          /* COMMAND_RULE */                                  \
    FEATURE(CLUSTER_VERSION_OF_IMPORT)         /* COMMAND_IMPORT */                                \
    FEATURE(CLUSTER_VERSION_OF_STRICT_IDS)     /* A request id is never applied twice */           \
                                                                                                   \
    VERSION(4, 0, 5)                                                                               \
    FEATURE(CLUSTER_VERSION_OF_MANY_ERASURES)  /* More erasures may be pending */                  \
                                                                                                   \
    VERSION(5, 0, 7)                                                                               \
    FEATURE(CLUSTER_VERSION_OF_MANY_RULES)     /* More than RULES_FEW_MAX rules */                 \
    FEATURE(CLUSTER_VERSION_OF_FILE_FORMATS)   /* Today's formats of index, log and history */     \
                                                                                                   \
    VERSION(6, 0, 8)                                                                               \
                                                                                                   \
    VERSION(7, 0, 9)                                                                               \
    FEATURE(CLUSTER_VERSION_OF_NEW_BEGINNING)  /* A reset ends leases and session tokens */        \
    FEATURE(CLUSTER_VERSION_OF_NO_LOCKOUT)     /* An administrator keeps a way to sign in */       \
    FEATURE(CLUSTER_VERSION_OF_FINAL_ENDS)     /* No expired key or ending lease is revived */     \
    FEATURE(CLUSTER_VERSION_OF_FORMAT_FLAGS)   /* A put without flags keeps format flags */        \
    FEATURE(CLUSTER_VERSION_OF_DNS_LIMIT)      /* The catalog's index for DNS has a limit */       \
                                                                                                   \
    VERSION(8, 0, 10)                                                                              \
    FEATURE(CLUSTER_VERSION_OF_CHECK_NOTES)    /* A check's output changes without its status */   \
    FEATURE(CLUSTER_VERSION_OF_CLOCK_STEPS)    /* The state records when the clock was set */      \
    FEATURE(CLUSTER_VERSION_OF_SPLIT_ENTRIES)  /* The history stores large entries in pieces */    \
    FEATURE(CLUSTER_VERSION_OF_FAREWELL)       /* A member is warned before its removal */         \
    FEATURE(CLUSTER_VERSION_OF_PRIORITIES)     /* Members tell their leader-priority */           \
    FEATURE(CLUSTER_VERSION_OF_FRAMES)         /* Packed puts, their dictionary and digests */
/* clang-format on */

/* Expands to nothing, for a use of the table that needs only one kind of row. */
#define CLUSTER_VERSION_SKIP(...)

/* An enumerator without a value is one above its predecessor. So each version counts up by one. A
 * feature does so too, and then steps back to the number of its version. */
#define CLUSTER_VERSION_COUNT(number, major, minor) CLUSTER_VERSION_ROW_##number,
#define CLUSTER_VERSION_REPEAT(name)                name##_ABOVE, name = name##_ABOVE - 1,
enum {
    CLUSTER_VERSION_TABLE(CLUSTER_VERSION_COUNT, CLUSTER_VERSION_REPEAT)
    /* The number of versions, and the newest one, which is the highest that this program knows. */
    CLUSTER_VERSION_ROWS,
    CLUSTER_VERSION_NOW = CLUSTER_VERSION_ROWS - 1,
    /* The version of the previous release, the only one that runs in a cluster with this one. */
    CLUSTER_VERSION_OLDEST = CLUSTER_VERSION_NOW - 1,
};

/* Returns the highest cluster version that a release, such as "0.4.0", supports. Returns 0 for an
 * empty string, which stands for an unknown release. */
unsigned cluster_version_of_release(const char *release);
/* Returns the oldest release that knows this cluster version. */
const char *cluster_version_first_release(unsigned version);

#endif
