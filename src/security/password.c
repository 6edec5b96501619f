/* Hashes and verifies passwords with Argon2id. */
#include "security/password.h"

#include <argon2.h>
#include <openssl/rand.h>

#define PASSES     2
#define MEMORY_KIB 19456
#define SALT_BYTES 16
#define HASH_BYTES 32

bool password_hash(const void *password, size_t n,
                   char ret_hash[static GRANTS_PASSWORD_BYTES_MAX + 1])
{
    unsigned char salt[SALT_BYTES];
    return RAND_bytes(salt, sizeof(salt)) == 1 &&
           argon2id_hash_encoded(PASSES, MEMORY_KIB, 1, password, n, salt, sizeof(salt), HASH_BYTES,
                                 ret_hash, GRANTS_PASSWORD_BYTES_MAX + 1) == ARGON2_OK;
}

bool password_fits(const void *password, size_t n, const char *hash)
{
    if (hash[0] == '\0') {
        char unused[GRANTS_PASSWORD_BYTES_MAX + 1];
        (void)password_hash(password, n, unused);
        return false;
    }
    return argon2id_verify(hash, password, n) == ARGON2_OK;
}
