/* Reads the value of Authorization, which is a header in HTTP and metadata in gRPC. No I/O; any
 * thread. */
#ifndef TIERKV_FRONT_LOOP_CREDENTIALS_H
#define TIERKV_FRONT_LOOP_CREDENTIALS_H

#define H2O_USE_LIBUV 0
#include <h2o.h>

/* Decodes a value of the Basic scheme into a user name and a password, both allocated from `pool`.
 * Returns false if the value has another scheme. A malformed Basic value yields an empty name. */
bool credentials_basic_read(h2o_mem_pool_t *pool, h2o_iovec_t value, h2o_iovec_t *ret_name,
                            h2o_iovec_t *ret_password);
/* Returns the token in an Authorization value, without the optional "Bearer" prefix. */
h2o_iovec_t credentials_bearer_read(h2o_iovec_t value);

#endif
