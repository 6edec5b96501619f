/* Encodes etcd's responses as protobuf, driven by the tables of schema.h. See proto_write.h. */
#include "api/etcd/proto_write.h"

void proto_write_header(struct text *text, const struct etcd_header *header)
{
    char *to = text_room(text, 5 * PROTO_NUMBER_BYTES), *begin = to;

    if (to == NULL) {
        return;
    }
    *to++ = (char)PROTO_BYTES(1);
    to++; /* Leave one byte for the header's length, which is below 128 */
    to = proto_number_at(to, 1, header->cluster_id);
    to = proto_number_at(to, 2, header->member_id);
    to = proto_number_at(to, 3, header->revision);
    to = proto_number_at(to, 4, header->raft_term);
    begin[1] = (char)(to - begin - 2);
    text->n += (size_t)(to - begin);
}

/* ---- Encoding a key with its value and metadata ---- */

/* Returns the encoded size of a KeyValue message, without its own tag and length prefix. */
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

void proto_write_listed(struct text *text, const struct kv_row *row, bool)
{
    proto_write_kv(text, 2, row);
}

/* ---- Messages ---- */

static void value_write(struct text *text, const struct etcd_field *field, const void *value)
{
    if (field->kind == ETCD_FIELD_MESSAGE) {
        const size_t begin = proto_begin(text, field->number);
        proto_write(text, field->message, value);
        proto_end(text, begin);
    } else if (field->kind == ETCD_FIELD_ROW) {
        proto_write_kv(text, field->number, value);
    } else if (field->kind >= ETCD_FIELD_BYTES) {
        proto_put_bytes(text, field->number, etcd_bytes_of(field, value));
    } else {
        proto_put_number(text, field->number, etcd_number_of(field, value));
    }
}

void proto_write(struct text *text, const struct etcd_message *type, const void *object)
{
    for (size_t i = 0; type != NULL && i < type->n; i++) {
        const struct etcd_field *field = &type->fields[i];
        const struct etcd_values values = etcd_values_of(type, field, object);
        for (size_t k = 0; k < values.n && field->number != 0; k++) {
            value_write(text, field, values.at + k * values.size);
        }
    }
}
