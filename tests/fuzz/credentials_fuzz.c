/* Any bytes as the field Authorization, as a token, and as a change of users and roles. The first byte
 * chooses. Nobody gets an identity without its secret, and no change leaves a cluster without an
 * administrator. */
#include "base/cluster_version_table.h"
#include "front/http/authenticate.h"
#include "front/loop/credentials.h"
#include "security/grant_json.h"
#include "security/token.h"
#include "state/grants/change.h"

#include <assert.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct grants *grants_make(void)
{
    const struct grants_change change = {.verb = GRANTS_USER_ADD,
                                         .name = "ann",
                                         .roles = (const char *const[]){GRANTS_ROOT},
                                         .n_roles = 1,
                                         .password = "a hash",
                                         .enables = true};
    struct grants *grants = NULL;
    char *text = grants_change_encode(&change);
    assert(grants_change_apply(grants_empty(), text, strlen(text), CLUSTER_VERSION_NOW, &grants) ==
           GRANTS_ACCEPTED);
    free(text);
    return grants;
}

static void field_read(const struct grants *grants, h2o_iovec_t value)
{
    h2o_mem_pool_t pool;
    h2o_iovec_t name, password;
    h2o_mem_init_pool(&pool);
    if (credentials_basic_read(&pool, value, &name, &password)) {
        assert(name.len + password.len <= value.len && memchr(name.base, ':', name.len) == NULL);
        (void)grants_name_valid(name.base, name.len);
    }
    h2o_mem_clear_pool(&pool);
    const h2o_iovec_t token = credentials_bearer_read(value);
    struct grants_identity identity = {0};
    token_identify(grants, token.base, token.len, 0, &identity);
    assert(authorize(grants, &identity, GRANTS_RIGHT_SELF,
                     (struct grants_scope){.shape = GRANTS_SCOPE_CLUSTER}) ==
           GRANTS_VERDICT_UNKNOWN);
}

static void change_apply(const struct grants *grants, const char *text, size_t n)
{
    struct grants *after;
    struct grants_change *change = grants_change_decode(text, n);
    if (change != NULL) {
        json_decref(grant_json_change(change));
    }
    free(change);
    if (grants_change_apply(grants, text, n, CLUSTER_VERSION_NOW, &after) != GRANTS_ACCEPTED) {
        return;
    }
    bool has_admin = false;
    for (size_t i = 0; i < after->users.n; i++) {
        has_admin = has_admin || grants_is_admin(after, grants_user_at(after, i));
    }
    assert(has_admin || !after->enabled);
    grants_release(after);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct grants *grants;
    grants = grants != NULL ? grants : grants_make();
    if (size > 0 && data[0] % 2 == 0) {
        field_read(grants, h2o_iovec_init(data + 1, size - 1));
    } else if (size > 0) {
        change_apply(grants, (const char *)data + 1, size - 1);
    }
    return 0;
}
