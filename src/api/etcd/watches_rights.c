/* Whether the caller of a stream may watch: see watches_private.h. */
#include "api/etcd/watches_private.h"
#include "base/clock.h"

/* Earlier values are no changes, so that they need the right read, too. */
static enum verdict previous_check(struct watch *watch, const struct range_keys *keys)
{
    const struct watches *watches = watch->watches;

    return watch->filter.prev_kv
               ? caller_check(watches->loop, watches->caller, RIGHT_READ, subscriber_scope(keys))
               : VERDICT_ALLOWED;
}

int watch_check(struct watch *watch)
{
    const int refusal = subscriber_check(&watch->subscriber);

    if (refusal != 0 || !watch->filter.prev_kv) {
        return refusal;
    }
    const enum verdict verdict = previous_check(watch, watcher_keys(&watch->subscriber.watcher));
    return verdict == VERDICT_ALLOWED   ? 0
           : verdict == VERDICT_UNKNOWN ? SUBSCRIBER_UNKNOWN
                                        : SUBSCRIBER_DENIED;
}

const char *watch_refusal(struct watch *watch, const struct range_keys *keys)
{
    const struct watches *watches = watch->watches;
    enum verdict verdict =
        caller_check(watches->loop, watches->caller, RIGHT_WATCH, subscriber_scope(keys));

    verdict = verdict == VERDICT_ALLOWED ? previous_check(watch, keys) : verdict;
    return verdict == VERDICT_ALLOWED   ? NULL
           : verdict == VERDICT_UNKNOWN ? REASON_NO_IDENTITY
                                        : REASON_DENIED;
}

bool watches_identity_has_ended(const struct watches *watches)
{
    const struct grants *grants = loop_grants(watches->loop);
    const struct client_identity *identity = &watches->caller->identity;

    return identity_is_checked(grants, identity) &&
           (!identity_holds(grants, identity) || clock_wall_ms() >= watches->login_until_ms);
}
