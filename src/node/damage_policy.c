/* The table that decides what a node does about damaged data.
 *
 * The row is the problem that was found. The column says whether another member could send a state.
 * Each cell lists actions. The node takes the first action that is allowed and that it has not
 * tried yet. If none is left, the node refuses to start.
 */
#include "node/damage_policy.h"

#include <assert.h>

#define CHOICES_MAX 3

/* clang-format off */
#define REFUSE  DAMAGE_ACTION_REFUSE
#define SERVE   DAMAGE_ACTION_SERVE
#define ISOLATE DAMAGE_ACTION_ISOLATE
#define CHECK   DAMAGE_ACTION_CHECK
#define LOG     DAMAGE_ACTION_CHECK_LOG
#define REBUILD DAMAGE_ACTION_REBUILD
#define REINDEX DAMAGE_ACTION_REINDEX
#define LOSSY   DAMAGE_ACTION_REINDEX_LOSSY
#define PREVIEW DAMAGE_ACTION_PREVIEW
#define SALVAGE DAMAGE_ACTION_SALVAGE
#define REJOIN  DAMAGE_ACTION_REJOIN

static const enum damage_action table[DAMAGE_FINDINGS_N][DAMAGE_SOURCES_N][CHOICES_MAX] = {
    /* sources:                         some             none                       unknown          removed */
    [DAMAGE_FINDING_NOTHING]        = {{SERVE},         {PREVIEW, SALVAGE, SERVE}, {PREVIEW, SERVE}, {SERVE}},
    [DAMAGE_FINDING_NOTE]           = {{CHECK},         {PREVIEW, CHECK},          {PREVIEW, CHECK}, {CHECK}},
    [DAMAGE_FINDING_READ_ERROR]     = {{CHECK},         {CHECK},                   {CHECK},          {CHECK}},
    [DAMAGE_FINDING_STUCK_PAGE]     = {{REBUILD},       {REINDEX, CHECK},          {CHECK},          {REJOIN, REBUILD}},
    [DAMAGE_FINDING_BAD_SECTOR]     = {{REBUILD},       {LOSSY},                   {LOG},            {REJOIN, REBUILD}},
    [DAMAGE_FINDING_NO_INDEX]       = {{REBUILD},       {PREVIEW, SERVE},          {LOG},            {REJOIN, REBUILD}},
    [DAMAGE_FINDING_DAMAGED_BLOCKS] = {{REBUILD},       {PREVIEW, SALVAGE, SERVE}, {LOG},            {REJOIN, REBUILD}},
    [DAMAGE_FINDING_DAMAGED_STATE]  = {{REBUILD},       {REINDEX},                 {LOG},            {REJOIN, REBUILD}},
    [DAMAGE_FINDING_NO_SEGMENTS]    = {{REBUILD},       {REFUSE},                  {LOG},            {REJOIN, REBUILD}},
    [DAMAGE_FINDING_ORDER]          = {{REBUILD},       {PREVIEW, CHECK},          {LOG},            {REJOIN, REBUILD}},
    /* The same action in every column: the Raft log, which names the other members, may be on the
     * lost disk. To rejoin, the node asks the leader instead. */
    [DAMAGE_FINDING_LOST_DISK]      = {{REJOIN},        {REJOIN},                  {REJOIN},         {REJOIN}},
    [DAMAGE_FINDING_WRONG_DATA]     = {{ISOLATE},       {ISOLATE},                 {ISOLATE},        {ISOLATE}},
    [DAMAGE_FINDING_MISMATCH]       = {{REFUSE},        {REFUSE},                  {REFUSE},         {REFUSE}},
    [DAMAGE_FINDING_BAD_LOG]        = {{LOG},           {LOG},                     {LOG},            {LOG}},
    [DAMAGE_FINDING_OTHER]          = {{REFUSE},        {REFUSE},                  {REFUSE},         {REFUSE}},
};
/* clang-format on */

static bool is_allowed(enum damage_action action, const struct damage_facts *facts)
{
    switch (action) {
    case PREVIEW:
        return facts->salvage == DAMAGE_SALVAGE_PREVIEW;
    case SALVAGE:
        return facts->salvage == DAMAGE_SALVAGE_ON;
    case REINDEX:
    case LOSSY:
        return facts->salvage != DAMAGE_SALVAGE_PREVIEW;
    case LOG:
        return facts->is_log_in_doubt;
    case REJOIN:
        return facts->may_rejoin;
    default:
        return true;
    }
}

enum damage_action damage_policy_decide(const struct damage_facts *facts)
{
    static_assert(REFUSE == 0, "it fills the rest of each cell");
    assert(facts->finding < DAMAGE_FINDINGS_N && facts->sources < DAMAGE_SOURCES_N);
    for (size_t i = 0; i < CHOICES_MAX; i++) {
        const enum damage_action action = table[facts->finding][facts->sources][i];
        if (is_allowed(action, facts) && (facts->tried & 1u << action) == 0) {
            return action;
        }
    }
    return REFUSE;
}

enum damage_finding damage_finding_of(enum tiers_finding finding, uint64_t unreadable_ms)
{
    switch (finding) {
    case TIERS_FOUND_NOTHING:
        return DAMAGE_FINDING_NOTHING;
    case TIERS_FOUND_READ_ERROR:
        return DAMAGE_FINDING_READ_ERROR;
    case TIERS_FOUND_UNREADABLE_PAGE:
        return unreadable_ms >= DAMAGE_BAD_SECTOR_MS ? DAMAGE_FINDING_BAD_SECTOR
               : unreadable_ms >= DAMAGE_STUCK_MS    ? DAMAGE_FINDING_STUCK_PAGE
                                                     : DAMAGE_FINDING_READ_ERROR;
    case TIERS_FOUND_NO_INDEX:
        return DAMAGE_FINDING_NO_INDEX;
    case TIERS_FOUND_DAMAGED_BLOCKS:
        return DAMAGE_FINDING_DAMAGED_BLOCKS;
    case TIERS_FOUND_DAMAGED_INDEX:
        return DAMAGE_FINDING_DAMAGED_STATE;
    case TIERS_FOUND_NO_SEGMENTS:
        return DAMAGE_FINDING_NO_SEGMENTS;
    case TIERS_FOUND_MISMATCH:
        return DAMAGE_FINDING_MISMATCH;
    case TIERS_FOUND_OTHER:
        break;
    }
    return DAMAGE_FINDING_OTHER;
}
