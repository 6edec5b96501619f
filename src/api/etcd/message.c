/* Looks up the gRPC status code and the message of an etcd error. */
#include "api/etcd/message.h"

int etcd_error_code(enum etcd_error error)
{
    static const int codes[] = {
#define X(name, code, text) [name] = (code),
        ETCD_ERRORS(X)
#undef X
    };

    return codes[error];
}

const char *etcd_error_text(enum etcd_error error)
{
    static const char *const texts[] = {[ETCD_OK] = "",
#define X(name, code, text) [name] = (text),
                                        ETCD_ERRORS(X)
#undef X
    };

    return texts[error];
}
