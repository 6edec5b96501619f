/* Backups. Each is whole, and has all writes that were acknowledged before it was asked for. At the
 * end a node restores the last one, and the chronicle judges its keys. */
#include "chaos/disks.h"
#include "chaos/nodes.h"
#include "chaos/report.h"
#include "chaos/workloads.h"
#include "lib/test.h"
#include "lib/whole_file.h"
#include "state/backup/reader.h"

#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define INTERVAL_MS 4000
/* A node keeps the snapshot of a sent backup for 10 s, and compacts nothing meanwhile. So some pauses are longer. */
#define LONG_INTERVAL_MS    14000
#define LONG_INTERVAL_EVERY 4

static char arrived[1024], path[1024];
static uint64_t revision; /* Of the file at `path`; 0: there is none */
static uint64_t first_revision;

static void begin(struct client *client)
{
    /* Beside the disks, so that it goes with them. */
    snprintf(path, sizeof(path), "%s.backup", disk_folder(disk_of(0, DISK_DATA)));
    snprintf(arrived, sizeof(arrived), "%s.arrived", disk_folder(disk_of(0, DISK_DATA)));
    first_revision = store_acknowledged();
}

/* Returns the revision; 0: the file is damaged. */
static uint64_t file_check(const struct client *client)
{
    const int fd = open(arrived, O_RDONLY | O_CLOEXEC);
    struct backup_reader reader;

    assert_true(fd >= 0);
    int result = backup_reader_open(&reader, fd) == 0 ? 1 : -1;
    while (result > 0) {
        result = backup_reader_next(&reader);
    }
    if (result < 0) {
        report_finding("a backup is damaged", "through n%zu at %.3f s: it %s", client->node,
                       report_seconds(clock_now_us()), reader.error_text);
    }
    const uint64_t of_file = result == 0 ? reader.head.revision : 0;
    backup_reader_close(&reader);
    close(fd);
    return of_file;
}

static void turn(struct client *client)
{
    static uint64_t next_ms; /* Also while the clients hurry */
    static unsigned n_backups;
    const uint64_t acknowledged = store_acknowledged();
    const bool is_stale = client_one_in(client, 4);

    client->identity = IDENTITY_ROOT;
    if (clock_now_ms() < next_ms ||
        client_request(client, &(struct request){.path = is_stale ? "/backup?level=stale"
                                                                  : "/backup"}) != 200) {
        return;
    }
    next_ms =
        clock_now_ms() + (++n_backups % LONG_INTERVAL_EVERY == 0 ? LONG_INTERVAL_MS : INTERVAL_MS);
    whole_file_write(arrived, client->body, client->body_len);
    const uint64_t of_file = file_check(client);
    if (!is_stale && of_file > 0 && of_file < acknowledged) {
        report_finding("a backup lacks an acknowledged write",
                       "through n%zu at %.3f s it has revision %" PRIu64 ", not %" PRIu64,
                       client->node, report_seconds(clock_now_us()), of_file, acknowledged);
    }
    /* A new node may have a state from before the accounts and the users. */
    if (of_file > 0 && of_file >= first_revision) {
        assert_int_equal(rename(arrived, path), 0);
        revision = of_file;
    }
    report_count(SECTION_JUDGED, "backups", 1);
}

/* Keys that have changed since the restore, at the end of their leases, are left out. */
static void keys_tell(struct client *client, const char *prefix, struct reading *ret_reading)
{
    char list[96];
    const json_t *row;
    size_t i;

    *ret_reading = (struct reading){.witness = store_witness(client, "a restored backup"),
                                    .revision = revision};
    snprintf(list, sizeof(list), "/key?prefix=%s", prefix);
    NODES_UNTIL(client_request(client, &(struct request){.path = list}) == 200,
                "a restored node lists its keys");
    const json_t *rows = json_object_get(client_json(client), "keys");
    json_array_foreach(rows, i, row)
    {
        const json_t *value = json_object_get(row, "value");
        const uint64_t written = (uint64_t)json_integer_value(json_object_get(row, "revision"));
        if (written <= revision) {
            reading_add(ret_reading, json_string_value(json_object_get(row, "key")), written,
                        json_string_value(value), json_string_length(value));
        }
    }
}

void backups_restore(void)
{
    struct client *admin = nodes_admin();
    struct reading reading;

    if (revision == 0 || nodes_hang()) {
        return;
    }
    nodes_restore(path);
    admin->node = 0;
    admin->api = &api_native;
    keys_tell(admin, ACCOUNTS_KEYS, &reading);
    if (!nodes_hang()) {
        accounts_judge(&reading, false);
    }
    keys_tell(admin, "", &reading);
    report_count(SECTION_JUDGED, "keys of restored backups", reading.n);
    nodes_close();
}

const struct workload workload_backups = {
    .n_clients = 1, .pause_ms = 2000, .turn = turn, .begin = begin};
