/* Encodes, decodes and stores manifests, which say where a transferred state belongs in the Raft
 * log. manifest.h has the format. Any thread may call these functions. */
#include "cluster/replica/transfer/manifest.h"

#include "base/bytes.h"
#include "base/file.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#define MAGIC        "TKVMANI"
#define VERSION      1
#define HEADER_BYTES 56
#define HASH_BYTES   8

void manifest_close(struct manifest *manifest)
{
    raft_configuration_close(&manifest->configuration);
}

int manifest_encode(const struct manifest *manifest, void **ret_bytes, size_t *ret_n)
{
    struct raft_buffer configuration;
    if (raft_configuration_encode(&manifest->configuration, &configuration) != 0) {
        return RAFT_NOMEM;
    }
    size_t n = HEADER_BYTES + configuration.len + HASH_BYTES;
    unsigned char *bytes = malloc(n);
    if (bytes != NULL) {
        memcpy(bytes, MAGIC, 8);
        bytes_little_endian_put(bytes + 8, VERSION, 8);
        bytes_little_endian_put(bytes + 16, manifest->cluster_id, 8);
        bytes_little_endian_put(bytes + 24, manifest->index, 8);
        bytes_little_endian_put(bytes + 32, manifest->term, 8);
        bytes_little_endian_put(bytes + 40, manifest->configuration_index, 8);
        bytes_little_endian_put(bytes + 48, configuration.len, 8);
        memcpy(bytes + HEADER_BYTES, configuration.base, configuration.len);
        bytes_little_endian_put(bytes + n - HASH_BYTES, XXH3_64bits(bytes, n - HASH_BYTES), 8);
        *ret_bytes = bytes;
        *ret_n = n;
    }
    raft_free(configuration.base);
    return bytes != NULL ? 0 : RAFT_NOMEM;
}

int manifest_decode_sent(const void *bytes, size_t n, struct manifest *ret_manifest)
{
    const unsigned char *from = bytes;
    if (n < HEADER_BYTES + HASH_BYTES || n > MANIFEST_BYTES_MAX || memcmp(from, MAGIC, 8) != 0 ||
        bytes_little_endian_get(from + 8, 8) != VERSION ||
        bytes_little_endian_get(from + 48, 8) != n - HEADER_BYTES - HASH_BYTES ||
        bytes_little_endian_get(from + n - HASH_BYTES, 8) != XXH3_64bits(from, n - HASH_BYTES)) {
        return RAFT_MALFORMED;
    }
    struct manifest manifest = {.cluster_id = bytes_little_endian_get(from + 16, 8),
                                .index = bytes_little_endian_get(from + 24, 8),
                                .term = bytes_little_endian_get(from + 32, 8),
                                .configuration_index = bytes_little_endian_get(from + 40, 8)};
    if (manifest.index == 0 || manifest.configuration_index > manifest.index ||
        manifest.configuration_index == 0) {
        return RAFT_MALFORMED;
    }
    struct raft_buffer configuration;
    /* Give libraft's decoder a temporary copy, because its parameter is not const. It keeps no
     * pointer into the copy. */
    configuration.len = bytes_little_endian_get(from + 48, 8);
    configuration.base = malloc(configuration.len > 0 ? configuration.len : 1);
    if (configuration.base == NULL) {
        return RAFT_NOMEM;
    }
    memcpy(configuration.base, from + HEADER_BYTES, configuration.len);
    raft_configuration_init(&manifest.configuration);
    int rv = raft_configuration_decode(&configuration, &manifest.configuration);
    free(configuration.base);
    if (rv == 0) {
        *ret_manifest = manifest;
    }
    return rv;
}

int manifest_decode(const void *bytes, size_t n, struct manifest *ret_manifest)
{
    if (n < HEADER_BYTES || bytes_little_endian_get((const unsigned char *)bytes + 32, 8) == 0) {
        return RAFT_MALFORMED;
    }
    return manifest_decode_sent(bytes, n, ret_manifest);
}

int manifest_load(const char *path, struct manifest *ret_manifest)
{
    /* Two extra bytes: one to detect a file that is too long, and one for the NUL that file_load()
     * appends. */
    unsigned char *bytes = malloc(MANIFEST_BYTES_MAX + 2);
    if (bytes == NULL) {
        return RAFT_NOMEM;
    }
    const ssize_t n = file_load(AT_FDCWD, path, bytes, MANIFEST_BYTES_MAX + 2);
    int rv;
    if (n >= 0) {
        rv = manifest_decode(bytes, (size_t)n, ret_manifest);
    } else {
        rv = errno == ENOENT ? RAFT_NOTFOUND : RAFT_IOERR;
    }
    free(bytes);
    return rv;
}

int manifest_store(const char *path, raft_term term, const void *bytes, size_t n)
{
    if (term != 0) {
        return file_replace(path, bytes, n);
    }
    char draft_path[PATH_MAX];
    snprintf(draft_path, sizeof(draft_path), "%s.new", path);
    const int fd = file_open(AT_FDCWD, draft_path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    if (fd < 0) {
        return -1;
    }
    int result = -1;
    if (file_write(fd, bytes, n, 0) == 0) {
        result = file_sync(fd);
    }
    if (file_close(fd, result) != 0) {
        return -1;
    }
    return file_parent_sync(draft_path);
}

bool manifest_lacks_term(const char *path, raft_index index)
{
    char draft_path[PATH_MAX];
    unsigned char header[HEADER_BYTES + 1];
    snprintf(draft_path, sizeof(draft_path), "%s.new", path);
    const ssize_t n = file_load(AT_FDCWD, draft_path, header, sizeof(header));
    if (n < 0) {
        return errno != ENOENT;
    }
    return n == HEADER_BYTES && bytes_little_endian_get(header + 24, 8) == index;
}
