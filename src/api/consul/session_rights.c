/* See session_rights.h. */
#include "api/consul/session_rights.h"

#include "api/consul/session.h"
#include "http/lease_maker.h"

#include <string.h>

#define TEXT_BEGIN ",\"Name\":"
#define ALL_KEYS   scope_keys("", 0, "", 0)

bool session_text_is_one(const char *text, size_t n)
{
    return n >= strlen(TEXT_BEGIN) && memcmp(text, TEXT_BEGIN, strlen(TEXT_BEGIN)) == 0;
}

bool session_is_master(const struct request *request)
{
    return caller_has(request->loop, request->caller, RIGHT_WRITE, ALL_KEYS);
}

static bool may(struct request *request, unsigned rights, struct scope scope)
{
    struct loop *loop = request->loop;
    const enum verdict verdict = caller_check(loop, request->caller, rights, scope);
    if (verdict != VERDICT_ALLOWED) {
        caller_refuse(request_take(request), loop, verdict, rights);
    }
    return verdict == VERDICT_ALLOWED;
}

/* Anybody who knows its id can make a session hold a key. That must not take it from its maker. The keys of
 * another kind of lease are data, and no locks. */
bool session_may_use(struct request *request, const struct replica_lease *lease)
{
    const bool is_session = session_text_is_one(lease->text, lease->text_len);
    const unsigned rights = is_session ? SESSION_RIGHTS_TO_CHANGE : RIGHT_WRITE;
    if (is_session && lease_maker_is(request->caller, lease->text, lease->text_len)) {
        return true;
    }
    if (lease->more_keys || lease->n_keys == 0) {
        return may(request, rights, ALL_KEYS);
    }
    for (size_t i = 0; i < lease->n_keys; i++) {
        if (!may(request, rights, scope_key(lease->keys[i].bytes, lease->keys[i].len))) {
            return false;
        }
    }
    return true;
}
