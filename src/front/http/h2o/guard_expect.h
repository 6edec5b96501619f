/* Answers "Expect: 100-continue" over HTTP/2. libh2o ignores it there, so that clients would wait
 * for a second before they send the body. As with guard.h, nobody has to call this. */
#ifndef TIERKV_FRONT_HTTP_H2O_GUARD_EXPECT_H
#define TIERKV_FRONT_HTTP_H2O_GUARD_EXPECT_H

#include <stdbool.h>

/* See guard_is_linked(). */
bool guard_expect_is_linked(void);

#endif
