/* Reads the value of Authorization, which is a header in HTTP and metadata in gRPC. No I/O; any thread. */
#ifndef TIERKV_FRONT_LOOP_CREDENTIALS_H
#define TIERKV_FRONT_LOOP_CREDENTIALS_H

#define H2O_USE_LIBUV 0
#include <h2o.h>

#include <stdbool.h>

/* Splits the value of the field Authorization into a user and a password, which lie in the pool. False:
 * it is not of the scheme Basic. If it is, but malformed, the name is empty. */
bool credentials_basic_read(h2o_mem_pool_t *pool, h2o_iovec_t value, h2o_iovec_t *ret_name,
                            h2o_iovec_t *ret_password);
/* The token in such a value. */
h2o_iovec_t credentials_bearer_read(h2o_iovec_t value);

#endif
