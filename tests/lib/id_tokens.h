/* Mints signed tokens (JWTs) as an identity provider would, with OpenSSL alone. Fails the test if
 * it cannot. In JSON texts, ' stands for ".
 *
 *     struct signing_key *key = signing_key_new("ES256", "k1");
 *     expect(node, "PUT /issuers/ci {'url':'https://ci','audience':'kv','keys':%s}", 200, "",
 *            signing_key_set(key));
 *     char *token = id_token_mint(key, 300, "{'iss':'https://ci','aud':'kv','sub':'job'}");
 */
#ifndef TIERKV_TESTS_ID_TOKENS_H
#define TIERKV_TESTS_ID_TOKENS_H

struct signing_key;

/* Generates a key for "RS256", "PS256" or "ES256". The last is the quickest. */
struct signing_key *signing_key_new(const char *algorithm, const char *id);
void signing_key_free(struct signing_key *key);
/* A JSON Web Key Set with the public key. Borrowed. */
const char *signing_key_set(const struct signing_key *key);

/* Returns a token with the claims, which are a format as for printf(). The caller frees it. It
 * expires in `ttl_s` seconds. A server allows 60 s of skew: with -58 it accepts the token for about
 * two seconds, and with -60 not at all. */
__attribute__((format(printf, 3, 4))) char *id_token_mint(const struct signing_key *key, long ttl_s,
                                                          const char *claims, ...);
/* Signs exactly this header and this payload. The caller frees the result. */
char *id_token_sign(const struct signing_key *key, const char *header, const char *payload);

#endif
