/* Error messages for a read that has hit damage which this node cannot repair now. Thread-safe. */
#ifndef TIERKV_FRONT_LOOP_DAMAGE_H
#define TIERKV_FRONT_LOOP_DAMAGE_H

struct replica;
struct tiers;

enum damage_cause {
    DAMAGE_CAUSE_WAITS,
    DAMAGE_CAUSE_LOST,
    DAMAGE_CAUSE_LOST_ALONE,
    DAMAGE_CAUSE_INDEX,
    DAMAGE_CAUSE_REBUILDS
};

/* Determines why the damage is not repaired. Call this after a read has returned TIERS_CORRUPT. */
enum damage_cause damage_cause(const struct tiers *tiers, const struct replica *replica);
const char *damage_cause_text(enum damage_cause cause);

#endif
