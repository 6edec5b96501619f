/* The baseline for disk space and written bytes. Writes to RocksDB the same keys and JSON values
 * that the benchmark tiers_load writes to TierKV's engine. Prints its results as lines of NAME
 * VALUE. With only FOLDER and KEYS it writes those of small_keys.h instead, and compacts them fully.
 *
 * RocksDB has its default settings, but compresses with zstd. Its write-ahead log is off, because
 * the engine has none either. The program flushes, and waits until no compaction is left. It exits
 * with 1 after any error.
 */
#include "suite/compare/documents.h"
#include "suite/compare/small_keys.h"
#include "tierbench/load/workload.h"
#include "tierbench/run/process_usage.h"

#include <inttypes.h>
#include <rocksdb/c.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define POLL_US   100000
#define POLLS_MAX 6000

static void check(const char *error)
{
    if (error != NULL) {
        fprintf(stderr, "rocksdb_alone: %s\n", error);
        exit(1);
    }
}

static uint64_t property(rocksdb_t *db, const char *name)
{
    uint64_t value = 0;

    check(rocksdb_property_int(db, name, &value) != 0 ? "a property is unknown" : NULL);
    return value;
}

static void write_documents(rocksdb_t *db, uint64_t keys, size_t bytes, bool scattered)
{
    static char value[DOCUMENT_BYTES_MAX];
    char key[DOCUMENT_KEY_BYTES + 1], *error = NULL;
    rocksdb_writeoptions_t *writing = rocksdb_writeoptions_create();
    rocksdb_flushoptions_t *flushing = rocksdb_flushoptions_create();

    rocksdb_writeoptions_disable_WAL(writing, 1);
    for (uint64_t i = 0; i < keys; i++) {
        uint64_t number = scattered ? workload_scatter(i, keys) : i;
        document_key(number, key);
        document_value(number, value, bytes);
        rocksdb_put(db, writing, key, DOCUMENT_KEY_BYTES, value, bytes, &error);
        check(error);
    }
    rocksdb_flush(db, flushing, &error);
    check(error);
    rocksdb_flushoptions_destroy(flushing);
    rocksdb_writeoptions_destroy(writing);
}

static void write_small_keys(rocksdb_t *db, uint64_t keys)
{
    char key[SMALL_KEYS_KEY_BYTES_MAX], value[SMALL_KEYS_VALUE_BYTES_MAX], *error = NULL;
    rocksdb_writeoptions_t *writing = rocksdb_writeoptions_create();

    rocksdb_writeoptions_disable_WAL(writing, 1);
    for (uint64_t i = 0; i < keys; i++) {
        size_t key_bytes = small_keys_key(i, key);
        size_t value_bytes = small_keys_value(key, 0, value);
        rocksdb_put(db, writing, key, key_bytes, value, value_bytes, &error);
        check(error);
    }
    rocksdb_compact_range(db, NULL, 0, NULL, 0);
    rocksdb_writeoptions_destroy(writing);
}

int main(int argc, char **argv)
{
    size_t bytes = argc == 5 ? strtoul(argv[3], NULL, 10) : 0;
    struct process_usage usage;
    char *error = NULL;

    if (argc != 3 && (bytes < DOCUMENT_BYTES_MIN || bytes > DOCUMENT_BYTES_MAX)) {
        check("usage: rocksdb_alone FOLDER KEYS [VALUE_BYTES SCATTERED]");
    }
    rocksdb_options_t *options = rocksdb_options_create();
    rocksdb_options_set_create_if_missing(options, 1);
    rocksdb_options_set_compression(options, rocksdb_zstd_compression);
    rocksdb_t *db = rocksdb_open(options, argv[1], &error);
    check(error);
    uint64_t keys = strtoull(argv[2], NULL, 10);
    if (argc == 3) {
        write_small_keys(db, keys);
    } else {
        write_documents(db, keys, bytes, strcmp(argv[4], "0") != 0);
    }
    for (int i = 0; property(db, "rocksdb.compaction-pending") > 0 ||
                    property(db, "rocksdb.num-running-compactions") > 0;
         i++) {
        check(i == POLLS_MAX ? "compaction does not end" : NULL);
        usleep(POLL_US);
    }
    process_usage(&usage);
    printf("file_bytes %" PRIu64 "\nwritten_bytes %" PRIu64 "\n",
           property(db, "rocksdb.live-sst-files-size"), usage.written_bytes);
    rocksdb_close(db);
    rocksdb_options_destroy(options);
    return fflush(stdout) == 0 ? 0 : 1;
}
