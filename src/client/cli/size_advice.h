/* The sentences of `tierkv tiers` on the cheapest sizes, and on which tier to enlarge. */
#ifndef TIERKV_CLIENT_CLI_SIZE_ADVICE_H
#define TIERKV_CLIENT_CLI_SIZE_ADVICE_H

#include <jansson.h>
#include <stdio.h>

/* Prints an empty line and the sentences, from the responses of /tiers/curve and /tiers/cost. Either
 * may be NULL. Prints nothing if they lack what it needs. */
void size_advice_print(FILE *out, const json_t *curve, const json_t *cost);

#endif
