/* The sentence of `tierkv tiers` on whether more memory or a larger SSD would help more. */
#ifndef TIERKV_CLIENT_CLI_SIZE_ADVICE_H
#define TIERKV_CLIENT_CLI_SIZE_ADVICE_H

#include <jansson.h>
#include <stdio.h>

/* Prints an empty line and the sentence, from the responses of /tiers/curve and /tiers/cost. Either
 * may be NULL. Prints nothing if they lack what it needs. */
void size_advice_print(FILE *out, const json_t *curve, const json_t *cost);

#endif
