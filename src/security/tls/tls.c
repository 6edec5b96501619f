/* See tls.h. */
#include "security/tls/tls.h"

#include <stdio.h>

int tls_open(const struct tls_side_options sides[static TLS_SIDES], struct tls **ret_tls,
             char *error_text, size_t error_text_size)
{
    if (sides[TLS_CLIENTS].mode != TLS_OFF || sides[TLS_PEERS].mode != TLS_OFF) {
        snprintf(error_text, error_text_size, "this program has no TLS");
        return -1;
    }
    *ret_tls = NULL;
    return 0;
}

void tls_close(struct tls *tls)
{
    (void)tls;
}
