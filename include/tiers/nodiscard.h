/* TIERS_NODISCARD marks the functions that return an error code. In TierKV's own build, a call that
 * drops such a code does not compile. In other programs the macro has no effect. */
#ifndef TIERS_NODISCARD_H
#define TIERS_NODISCARD_H

#ifdef TIERKV_OWN_BUILD
#define TIERS_NODISCARD [[nodiscard]]
#else
#define TIERS_NODISCARD
#endif

#endif
