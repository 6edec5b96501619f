/* The JSON format of users, roles and issuers in the state and in the log. Each is one *row*. The
 * row "switch" says whether access control is enabled. BYTES is a hexadecimal string.
 *
 *   user     {"roles":[NAME…],"password":HASH,"tokens":[{"digest":BYTES,"label":TEXT}…]}
 *   role     {"rights":N,"grants":[{"space":N,"rights":N,"from":BYTES,"to":BYTES}…]}
 *   issuer   {"version":N,"settings":{"url":TEXT,…},"trusts":[{"role":NAME,"claims":{…}}…]}
 *   switch   {"enabled":BOOLEAN,"version":N}
 *
 * The user of an issuer also has "signed_in":N, and a token that expires "expires_ms":N. issuer.h
 * lists the settings of an issuer. From cluster version 6 on, a user may have "signed_out":[N…],
 * and the user of an issuer "others":[{"roles":[NAME…],"password":SECRET}…].
 *
 * The functions have no side effects except allocation. Only src/state/grants uses them.
 */
#ifndef TIERKV_STATE_GRANTS_ROWS_H
#define TIERKV_STATE_GRANTS_ROWS_H

#include "state/grants/draft.h"

#include <jansson.h>

/* Every release has printed its edited rows like this. trust_append.c relies on that. */
#define ROW_PRINT_FLAGS (JSON_COMPACT | JSON_SORT_KEYS)

/* Parses a row into a new user, role or issuer, which the caller releases with row_release. Returns
 * 0 or an enum grants_error. */
int grants_row_read(enum grants_kind kind, const char *name, const char *row, size_t bytes,
                    struct grants_item **ret_item);
/* Like grants_row_read, for a valid name and a row that is parsed into `json` already. An issuer
 * keeps a reference to `json`, and the caller must have validated its trusts. */
int row_item_new(enum grants_kind kind, const char *name, const char *row, size_t bytes,
                 json_t *json, struct grants_item **ret_item);
/* Whether each trust of a parsed row has a role, and at least one claim, and only strings as
 * claims. */
bool row_trusts_are_valid(const json_t *json);
void row_release(enum grants_kind kind, struct grants_item *item);
/* Parses JSON into *ret_json, which the caller releases. Returns 0 or an enum grants_error. */
int row_parse(const char *row, size_t bytes, json_t **ret_json);

/* Convert a grant or a token to JSON. The result is NULL if memory runs out, a bound is too long,
 * or the label is not UTF-8. */
json_t *row_grant(const struct grant *grant);
json_t *row_token(const struct grants_token *token);
/* Read a grant or a token from JSON, and return false if it is invalid. row_grant_read stores the
 * range bounds at *buffer, and advances *buffer. */
bool row_grant_read(json_t *json, unsigned char **buffer, struct grant *ret_grant);
bool row_token_read(json_t *json, struct grants_token *ret_token);

#endif
