/* See proto_write.h. */
#include "api/etcd/proto_write.h"

void proto_write_header(struct text *text, const struct etcd_header *header)
{
    char *to = text_room(text, 5 * PROTO_NUMBER_BYTES), *begin = to;

    if (to == NULL) {
        return;
    }
    *to++ = (char)PROTO_BYTES(1);
    to++; /* The length: less than 128 */
    to = proto_number_at(to, 1, header->cluster_id);
    to = proto_number_at(to, 2, header->member_id);
    to = proto_number_at(to, 3, header->revision);
    to = proto_number_at(to, 4, header->raft_term);
    begin[1] = (char)(to - begin - 2);
    text->n += (size_t)(to - begin);
}

/* ---- Keys ---- */

/* Without the head of the inner message. */
static size_t kv_size(const struct kv_row *kv)
{
    return proto_bytes_size(1, kv->key.n) + proto_number_size(2, kv->create_revision) +
           proto_number_size(3, kv->mod_revision) + proto_number_size(4, kv->version) +
           proto_bytes_size(5, kv->value.n) + proto_number_size(6, kv->claims.lease);
}

void proto_write_kv(struct text *text, unsigned field, const struct kv_row *kv)
{
    size_t size = kv_size(kv);
    char *to = text_room(text, PROTO_NUMBER_BYTES + size), *begin = to;

    if (to == NULL) {
        return;
    }
    to = proto_head_at(to, field, size);
    to = proto_bytes_at(to, 1, kv->key);
    to = proto_number_at(to, 2, kv->create_revision);
    to = proto_number_at(to, 3, kv->mod_revision);
    to = proto_number_at(to, 4, kv->version);
    to = proto_bytes_at(to, 5, kv->value);
    to = proto_number_at(to, 6, kv->claims.lease);
    text->n += (size_t)(to - begin);
}

void proto_write_listed(struct text *text, const struct kv_row *row, bool is_first)
{
    (void)is_first;
    proto_write_kv(text, 2, row);
}

void proto_write_range_end(struct text *text, const struct kv_result *answer)
{
    proto_put_number(text, 3, answer->more);
    proto_put_number(text, 4, answer->count);
}

void proto_write_op(struct text *text, const struct kv_result *answer)
{
    unsigned field = answer->type == KV_DELETE ? 3 : 2;

    if (answer->type == KV_DELETE) {
        proto_put_number(text, 2, answer->count);
    }
    for (size_t i = 0; i < answer->kvs.n; i++) {
        proto_write_kv(text, field, &answer->kvs.rows[i]);
    }
    if (answer->type == KV_RANGE) {
        proto_write_range_end(text, answer);
    } else if (answer->type == KV_BRANCH) {
        proto_write_txn(text, answer->succeeded, answer->answers, answer->n_answers);
    }
}

void proto_write_txn(struct text *text, bool succeeded, const struct kv_result *answers, size_t n)
{
    static const unsigned fields[] = {
        [KV_RANGE] = 1, [KV_PUT] = 2, [KV_DELETE] = 3, [KV_BRANCH] = 4};

    proto_put_number(text, 2, succeeded);
    for (size_t i = 0; i < n; i++) {
        const struct etcd_header header = {.revision = answers[i].revision};
        size_t response = proto_begin(text, 3);
        size_t answer = proto_begin(text, fields[answers[i].type]);
        proto_write_header(text, &header);
        proto_write_op(text, &answers[i]);
        proto_end(text, answer);
        proto_end(text, response);
    }
}

/* ---- Leases ---- */

void proto_write_lease(struct text *text, const struct etcd_lease_answer *lease)
{
    proto_put_number(text, 2, lease->id);
    proto_put_number(text, 3, (uint64_t)lease->ttl);
    proto_put_number(text, 4, (uint64_t)lease->granted_ttl);
    for (size_t i = 0; i < lease->n_keys; i++) {
        proto_put_bytes(text, 5, lease->keys[i]);
    }
}

void proto_write_leases(struct text *text, const struct kv_lease *leases, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        size_t status = proto_begin(text, 2);
        proto_put_number(text, 1, leases[i].id);
        proto_end(text, status);
    }
}

/* An answer has only one of these. */
void proto_write_auth(struct text *text, const struct etcd_auth *auth)
{
    proto_put_number(text, 2, auth->enabled);
    proto_put_number(text, 3, auth->version);
    proto_put_bytes(text, 2, auth->token);
    for (size_t i = 0; i < auth->n_names; i++) {
        proto_put_bytes(text, 2, auth->names[i]);
    }
    for (size_t i = 0; i < auth->n_permissions; i++) {
        const size_t begin = proto_begin(text, 2);
        proto_put_number(text, 1, auth->permissions[i].type);
        proto_put_bytes(text, 2, auth->permissions[i].key);
        proto_put_bytes(text, 3, auth->permissions[i].range_end);
        proto_end(text, begin);
    }
}
