/* Converts roles to and from the JSON of /roles. A role has rights on the cluster ("allow") and a
 * list of grants. A grant gives rights on one range of keys or service names. */
#include "api/access/role_json.h"

#include "base/key.h"
#include "security/grant_json.h"

/* ---- Encoding a role as JSON ---- */

json_t *role_json_write(const struct grants_role *role)
{
    const bool is_root = strcmp(role->item.name, GRANTS_ROOT) == 0;
    return json_pack("{ss so so}", "name", role->item.name, "allow",
                     grant_json_rights(is_root ? GRANTS_RIGHT_ADMIN : role->rights), "grants",
                     grant_json_list(role->grants, role->n_grants));
}

/* ---- Parsing a role from a request's JSON body ---- */

/* Converts the object's member "allow", a list of right names, into a bit mask. Returns false if it
 * is no such list, or a name is no right in the mask `known`. The caller then says which are. */
static bool rights_read(struct body_reader reader, const struct body_object *object, unsigned known,
                        unsigned *ret_rights)
{
    static const struct body_field fields[] = {
        {.name = "allow", .type = BODY_AS_STRINGS, .size = sizeof(struct body_slice)}, {0}};
    struct body_slice names = {0};

    reader.skips_unknown = true;
    if (!body_fields_read(&reader, fields, object, &names)) {
        return false;
    }
    *ret_rights = 0;
    for (; names.n > 0; names.n--, names.at += strlen(names.at) + 1) {
        unsigned left = known;
        while (left != 0 && strcmp(names.at, grants_right_name(left)) != 0) {
            left &= left - 1;
        }
        if (left == 0) {
            return false;
        }
        *ret_rights |= left & -left;
    }
    return true;
}

struct grant_fields {
    h2o_iovec_t names[GRANT_FORMS_N]; /* In the order of grant_forms */
    h2o_iovec_t to;
};

#define NAME_FIELD(name, member, bytes_max)                                                        \
    BODY_FIELD(name, BODY_AS_BYTES, struct grant_fields, member),                                  \
        .max = (bytes_max), .allowed = "a text of at most 2048 bytes"

/* Reads the range of keys or service names that a grant covers. Returns an error text, or NULL on
 * success. */
static const char *range_read(h2o_mem_pool_t *pool, const struct grant_fields *given,
                              struct grant *grant)
{
    h2o_iovec_t to = given->to;
    size_t chosen = 0, n = 0;
    for (size_t i = 0; i < GRANT_FORMS_N; i++) {
        if (given->names[i].base != NULL) {
            chosen = i;
            n++;
        }
    }
    const h2o_iovec_t from = given->names[chosen];
    const enum grant_extent extent = grant_forms[chosen].extent;
    if (n != 1 || (to.base != NULL && extent != GRANT_RANGE) ||
        (extent == GRANT_ONE && from.len == 0)) {
        return "needs one of prefix, key, from (with or without to), service and service_prefix";
    }
    if (grant_forms[chosen].space == GRANT_SERVICES) {
        h2o_strtolower(from.base, from.len); /* Service names are case-insensitive */
    }
    if (extent == GRANT_ONE) {
        to = h2o_iovec_init(from.base, from.len + 1);
    } else if (extent == GRANT_PREFIX) {
        to.base = h2o_mem_alloc_pool(pool, from.len + 1);
        to.len = grants_prefix_end(from.base, from.len, (unsigned char *)to.base);
    }
    *grant = (struct grant){.space = grant_forms[chosen].space,
                            .from = (unsigned char *)from.base,
                            .from_len = from.len,
                            .to = (unsigned char *)to.base,
                            .to_len = to.len};
    return to.len == 0 || key_compare(from.base, from.len, to.base, to.len) < 0
               ? NULL
               : "is empty: to must come after from";
}

/* Adds to grants[last] the rights of all earlier grants with the same range. They would be lost
 * otherwise, because a later grant replaces an earlier one with the same range. */
static void rights_join(struct grant *grants, size_t last)
{
    struct grant *grant = &grants[last];
    for (const struct grant *other = grants; other < grant; other++) {
        if (other->space == grant->space &&
            key_compare(other->from, other->from_len, grant->from, grant->from_len) == 0 &&
            key_compare(other->to, other->to_len, grant->to, grant->to_len) == 0) {
            grant->rights |= other->rights;
        }
    }
}

/* The list "grants" while it is parsed. */
struct parsing {
    h2o_mem_pool_t *pool;
    bool needs_rights;
    H2O_VECTOR(struct grant) grants;
};

static bool grant_read(struct body_reader *reader, const struct body_object *object, void *context)
{
    static const struct body_field fields[] = {
        {.name = "allow"},
        {NAME_FIELD("key", names[0], GRANTS_BOUND_BYTES_MAX - 1)},
        {NAME_FIELD("prefix", names[1], GRANTS_BOUND_BYTES_MAX - 1)},
        {NAME_FIELD("from", names[2], GRANTS_BOUND_BYTES_MAX - 1)},
        {NAME_FIELD("to", to, GRANTS_BOUND_BYTES_MAX)},
        {NAME_FIELD("service", names[3], GRANTS_BOUND_BYTES_MAX - 1)},
        {NAME_FIELD("service_prefix", names[4], GRANTS_BOUND_BYTES_MAX - 1)},
        {0}};
    struct parsing *parsing = context;
    struct grant_fields given = {0};
    struct grant grant = {0};

    if (parsing->grants.size == GRANTS_ROLE_GRANTS_MAX) {
        return body_reader_refuse(reader, "grants must be a list of at most %d objects",
                                  GRANTS_ROLE_GRANTS_MAX);
    }
    if (!body_fields_read(reader, fields, object, &given)) {
        return false;
    }
    const char *fault = range_read(parsing->pool, &given, &grant);
    if (fault != NULL) {
        return body_reader_refuse(reader, "the grant %s", fault);
    }
    const bool of_keys = grant.space == GRANT_KEYS;
    if (!rights_read(*reader, object,
                     of_keys ? GRANTS_RIGHTS_ON_KEYS | GRANTS_RIGHT_SCHEMA
                             : GRANTS_RIGHT_READ | GRANTS_RIGHT_WRITE,
                     &grant.rights) ||
        (parsing->needs_rights && grant.rights == 0)) {
        return body_refuse(reader->error, 400, "invalid_body", "%s.allow must be a list of %s",
                           reader->place,
                           of_keys ? "read, write, watch, lock and schema" : "read and write");
    }
    if ((grant.rights & GRANTS_RIGHT_SCHEMA) != 0 && !grant_suits_schema(&grant)) {
        return body_reader_refuse(
            reader, "the grant allows schema, so it needs a prefix and must allow read");
    }
    h2o_vector_reserve(parsing->pool, &parsing->grants, parsing->grants.size + 1);
    parsing->grants.entries[parsing->grants.size] = grant;
    rights_join(parsing->grants.entries, parsing->grants.size++);
    return true;
}

bool role_json_read(h2o_req_t *req, struct loop *loop, struct grants_change *change)
{
    /* The name and the trusts are ignored, so that a role can be sent back as it was read. */
    static const struct body_field fields[] = {
        {.name = "allow"}, {.name = "grants"}, {.name = "name"}, {.name = "trusts"}, {0}};
    struct parsing parsing = {.pool = &req->pool,
                              .needs_rights = change->verb != GRANTS_ROLE_REVOKE};
    struct fields_body *body = input_body(req, loop, fields, NULL);
    if (body == NULL) {
        return false;
    }
    if (!rights_read(body->reader, &body->object, GRANTS_RIGHTS_ON_CLUSTER, &change->rights)) {
        return input_refuse(req, loop,
                            "allow must be a list of monitor, join and admin; rights on keys stand "
                            "in grants");
    }
    /* A change has an array of grants, even if that is empty. */
    h2o_vector_reserve(&req->pool, &parsing.grants, 1);
    if (!body_elements_read(&body->reader, body_object_find(&body->object, "grants"), grant_read,
                            &parsing)) {
        return fields_refuse(req, loop, &body->error);
    }
    change->grants = parsing.grants.entries;
    change->n_grants = parsing.grants.size;
    return true;
}
