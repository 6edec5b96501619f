/* Receives the whole state from another node. download.h has the interface, and transfer.h the
 * protocol.
 *
 * 1. Connect to the sender. If a part of its state is already on disk, ask it to resume there.
 * 2. Receive the manifest, which says where the state belongs in the log.
 * 3. Write the stream into new directories, beside the present state.
 * 4. Fill in the values that the sender has lost from the present state (last_copies.h).
 * 5. Store the manifest, and make the new state the one for the next start.
 *
 * Failure: after a broken connection, the download reconnects and resumes. If the attempt fails,
 * the partial state is kept only if a later attempt can resume it. A lack of disk space delays
 * later attempts (disk_shortage.h).
 */
#include "cluster/replica/transfer/download.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "base/dial.h"
#include "base/file.h"
#include "base/number.h"
#include "cluster/replica/transfer/last_copies.h"
#include "cluster/replica/transfer/transfer.h"
#include "runtime/log.h"
#include "runtime/resolver.h"
#include "security/tls/tls.h"

#include <errno.h>
#include <libgen.h>
#include <netdb.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>

#define CONNECT_MS_MAX 30000
#define RETRY_MS_LEAST 200
#define RETRY_MS_MOST  5000
#define RECALL_MS_MAX  120000
#define READ_BYTES_MAX (64u << 10)
#define LEAVES_BYTES   (8u << 20)
/* Error codes of this file's callbacks, chosen not to collide with the TIERS_ codes. */
#define SOURCE_BROKEN  -1000
#define SOURCE_LARGE   -1001
#define MARKER_REFUSED -1002

bool download_fail(struct download *download, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(download->reason, sizeof(download->reason), format, arguments);
    va_end(arguments);
    return false;
}

/* Closes the previous socket, and stores `fd` where download_cancel() can shut it down from another
 * thread. Returns false if the transfer is cancelled. */
static bool socket_publish(struct download *download, int fd)
{
    download->is_answered = false;
    thread_lock(&download->thread);
    link_close(&download->link);
    download->link.fd = fd;
    thread_unlock(&download->thread);
    return !download->thread.stopping;
}

/* Records when the wait for the sender began. The time is kept across reconnects, until bytes
 * arrive. */
static void wait_begin(struct download *download)
{
    if (atomic_load(&download->waits_since_ms) == 0) {
        atomic_store(&download->waits_since_ms, clock_now_ms());
    }
}

static bool socket_connect(struct download *download)
{
    struct address address;
    if (!address_parse(download->address, &address)) {
        return download_fail(download, "the address %s cannot be read", download->address);
    }
    struct addrinfo *found = NULL;
    if (resolver_wait(&address, RESOLVER_FOREVER, &download->thread.stopping, &found) != 0) {
        return download_fail(download, "the address %s cannot be resolved", download->address);
    }
    (void)socket_publish(download, -1); /* Closes the earlier connection */
    wait_begin(download);
    const int fd = dial(found, CONNECT_MS_MAX, &download->thread.stopping);
    free(found);
    download->is_refused = fd == -ECONNREFUSED;
    if (fd < 0) {
        return download_fail(download, "%s: %s", download->address, strerror(-fd));
    }
    transfer_socket_configure(fd);
    if (!socket_publish(download, fd)) {
        return download_fail(download, "%s: %s", download->address, strerror(ECANCELED));
    }
    return true;
}

/* Connects to the sender, and sends the preamble that requests the state. If TLS is optional and
 * the sender does not answer the handshake, connects again without TLS. */
static bool request_state(struct download *download)
{
    struct tls *tls = download->options->tls;
    const enum tls_mode mode = tls_mode(tls, TLS_PEERS);
    download->preamble.can_resume = true;
    download->preamble.ticket = download->place.ticket;
    download->preamble.offset = download->place.offset;
    if (!socket_connect(download)) {
        return false;
    }
    if (mode != TLS_OFF) {
        const enum link_greeted greeted = link_greet(&download->link, tls, &download->preamble,
                                                     download->reason, sizeof(download->reason));
        if (greeted != LINK_UNANSWERED || mode == TLS_REQUIRED) {
            return greeted == LINK_GREETED;
        }
        if (!socket_connect(download)) {
            return false;
        }
    }
    unsigned char bytes[PREAMBLE_BYTES];
    preamble_encode(&download->preamble, bytes);
    if (link_send(&download->link, bytes, sizeof(bytes)) != 0) {
        return download_fail(download, "%s: %s", download->address, strerror(errno));
    }
    return true;
}

static bool bytes_receive(struct download *download, void *bytes, size_t n)
{
    wait_begin(download);
    if (link_receive(&download->link, bytes, n) != 0) {
        download->is_damaged = errno == EPROTO;
        download->is_answered = false;
        return false;
    }
    atomic_store(&download->waits_since_ms, 0);
    return true;
}

/* Receives the header before the manifest. It has the "ticket", an id of the sender's snapshot with
 * which a broken download can be resumed, and the size of the manifest. *ret_ticket is 0 if the
 * sender gives no ticket. */
static bool head_receive(struct download *download, uint64_t *ret_ticket,
                         uint32_t *ret_manifest_bytes)
{
    unsigned char ticket[8] = {0}, word[4] = {0};
    bool ok = bytes_receive(download, word, sizeof(word));
    if (ok && bytes_little_endian_get(word, sizeof(word)) == TRANSFER_TICKET_MAGIC) {
        ok = bytes_receive(download, ticket, sizeof(ticket)) &&
             bytes_receive(download, word, sizeof(word));
    }
    download->is_answered = ok;
    *ret_ticket = bytes_little_endian_get(ticket, sizeof(ticket));
    *ret_manifest_bytes = (uint32_t)bytes_little_endian_get(word, sizeof(word));
    if (!ok) {
        return download_fail(download, "the request was refused: %s", strerror(errno));
    }
    return true;
}

static void resumption_log(const struct download *download)
{
    log_info("state transfer resumes", LOG_TEXT("address", download->address),
             LOG_U64("bytes", download->place.offset));
}

/* Reconnects after a broken connection, and returns true if the sender continues with the same
 * snapshot. Retries for no longer than the download has taken so far, because starting anew with
 * another member might then be faster. */
static bool reconnect(struct download *download)
{
    const uint64_t now_ms = clock_now_ms();
    const uint64_t until_ms = now_ms + number_min(now_ms - download->began_ms, RECALL_MS_MAX);
    for (uint64_t pause_ms = RETRY_MS_LEAST; download->place.ticket != 0 && !download->is_damaged &&
                                             thread_pause(&download->thread, pause_ms);
         pause_ms = download_pause_ms(pause_ms)) {
        unsigned char manifest[MANIFEST_BYTES_MAX];
        uint64_t ticket;
        uint32_t n;
        if (request_state(download) && head_receive(download, &ticket, &n)) {
            if (ticket != download->place.ticket || n != download->encoded_bytes) {
                download->place.ticket = ticket;
                return false;
            }
            if (bytes_receive(download, manifest, n)) {
                resumption_log(download);
                return true;
            }
        }
        if (download->is_refused || clock_now_ms() >= until_ms) {
            break;
        }
    }
    return false;
}

/* The engine's callback that reads the next `n` bytes of the stream. Reconnects if necessary. Fails
 * before the data disk is full, because the Raft log needs the remaining space. */
static int state_read(void *context, void *bytes, size_t n)
{
    struct download *download = context;
    if (disk_shortage_free_bytes(download->data_disk.directory) < LEAVES_BYTES) {
        disk_shortage_note(&download->shortage, &download->data_disk, 0, clock_now_ms());
        return SOURCE_LARGE;
    }
    for (size_t at = 0; at < n;) {
        const size_t part = number_min(n - at, READ_BYTES_MAX);
        if (bytes_receive(download, (unsigned char *)bytes + at, part)) {
            download->place.offset += part;
            at += part;
        } else if (!reconnect(download)) {
            return SOURCE_BROKEN;
        }
    }
    return 0;
}

static bool has_one_disk(const struct download *download)
{
    struct stat data, cold;
    return stat(download->data_disk.directory, &data) == 0 &&
           stat(download->cold_disk.directory, &cold) == 0 && data.st_dev == cold.st_dev;
}

/* The engine's callback (tiers_checkpoint_room) that checks whether the cold disk has space for
 * `cold_bytes` more. If not, records the shortage and ends the download. */
static int cold_room_check(void *context, uint64_t cold_bytes)
{
    struct download *download = context;
    const struct disk_shortage_disk *disk = &download->cold_disk;
    const uint64_t rest_bytes = cold_bytes + (has_one_disk(download) ? LEAVES_BYTES : 0);
    const uint64_t free_bytes = disk_shortage_free_bytes(disk->directory);
    if (free_bytes >= rest_bytes) {
        return 0;
    }
    const uint64_t taken_bytes = disk->free_bytes - number_min(free_bytes, disk->free_bytes);
    disk_shortage_note(&download->shortage, disk, taken_bytes + rest_bytes, clock_now_ms());
    return SOURCE_LARGE;
}

/* Records the free space on the disk of `path`. Uses the parent directory, because that still
 * exists after the attempt. */
static void measure_disk(const char *path, struct disk_shortage_disk *ret_disk)
{
    char copy[PATH_MAX];
    snprintf(copy, sizeof(copy), "%s", path);
    snprintf(ret_disk->directory, sizeof(ret_disk->directory), "%s", dirname(copy));
    ret_disk->free_bytes = disk_shortage_free_bytes(ret_disk->directory);
    ret_disk->at_ms = clock_now_ms();
}

static const struct disk_shortage_disk *fuller_disk(const struct download *download)
{
    const struct disk_shortage_disk *data = &download->data_disk, *cold = &download->cold_disk;
    return disk_shortage_free_bytes(cold->directory) < disk_shortage_free_bytes(data->directory)
               ? cold
               : data;
}

static bool manifest_receive(struct download *download)
{
    uint64_t ticket;
    uint32_t n;
    if (!head_receive(download, &ticket, &n)) {
        return false;
    }
    if (ticket != download->place.ticket) {
        download->place.ticket = ticket;
        download->place.offset = 0;
    }
    void *bytes = NULL;
    if (n <= MANIFEST_BYTES_MAX) {
        bytes = malloc(n > 0 ? n : 1);
    }
    if (bytes == NULL) {
        download->is_damaged = n > MANIFEST_BYTES_MAX;
        return download_fail(download, "the manifest has %u bytes", n);
    }
    const bool is_whole = bytes_receive(download, bytes, n);
    if (!is_whole || manifest_decode_sent(bytes, n, &download->manifest) != 0) {
        download->is_damaged = download->is_damaged || is_whole;
        free(bytes);
        return download_fail(download, "the manifest is damaged");
    }
    download->encoded = bytes;
    download->encoded_bytes = n;
    return true;
}

struct tiers_checkpoint_place download_part(const struct download *download)
{
    const struct replica_options *options = download->options;
    struct tiers_checkpoint_place part = {0};
    struct replica_state_paths paths;
    if (options->state_find != NULL && options->state_find(options->context, &paths)) {
        tiers_checkpoint_installed(paths.warm, &part);
    }
    return part;
}

bool download_begin(struct download *download)
{
    if (disk_shortage_lasts(&download->shortage, clock_now_ms())) {
        return download_fail(download, "%s", download->shortage.text);
    }
    download->place = download_part(download);
    if (download->place.sender != download->preamble.destination) {
        download->place = (struct tiers_checkpoint_place){.sender = download->preamble.destination};
    }
    download->began_ms = clock_now_ms();
    download->is_damaged = download->may_resume = false;
    return request_state(download) && manifest_receive(download);
}

static int marker_note(void *context, const struct tiers_damaged *marker)
{
    return last_copies_note(context, marker) ? 0 : MARKER_REFUSED;
}

/* Writes the stream into the directories of `paths`, and fills in the values that the sender has
 * lost. After a failure, download->may_resume tells whether a later attempt can continue the
 * partial state on disk. */
static bool state_receive(struct download *download, const struct replica_state_paths *paths)
{
    struct tiers_position position = {0};
    const struct tiers_checkpoint_place from = download->place;
    char reason[400] = "";
    measure_disk(download->options->directory, &download->data_disk);
    measure_disk(paths->cold, &download->cold_disk);
    bool map_is_full = false;
    const struct tiers_checkpoint_choices choices = {.from = from,
                                                     .lost = marker_note,
                                                     .room = cold_room_check,
                                                     .warm_map_bytes =
                                                         download->options->warm_map_bytes,
                                                     .ret_map_is_full = &map_is_full};
    int error = tiers_checkpoint_install(paths->warm, paths->cold, state_read, download, &choices,
                                         &position, reason, sizeof(reason));
    /* Resume after a broken connection. After corrupt data, resume only if this attempt has made
     * progress: corruption that recurs at the same offset does not come from the network. */
    const struct tiers_checkpoint_place part = download_part(download);
    download->may_resume =
        part.ticket != 0 && part.ticket == download->place.ticket &&
        (error == SOURCE_BROKEN || (error == TIERS_CORRUPT && part.offset > from.offset));
    if (map_is_full) {
        disk_shortage_note_limit(&download->shortage, &download->data_disk, reason, clock_now_ms());
    } else if (error == TIERS_NO_SPACE) {
        disk_shortage_note(&download->shortage, fuller_disk(download), 0, clock_now_ms());
    }
    if (error == SOURCE_LARGE || error == TIERS_NO_SPACE) {
        return download_fail(download, "%s", download->shortage.text);
    }
    if (error == MARKER_REFUSED) {
        return false;
    }
    if (error != 0) {
        download->is_damaged = download->is_damaged || error == TIERS_CORRUPT;
        return download_fail(download, "%s",
                             error == SOURCE_BROKEN ? "the connection broke" : reason);
    }
    if (position.index != download->manifest.index) {
        return download_fail(download, "the state does not belong to its manifest");
    }
    return last_copies_carry(download, paths);
}

/* Receives the state and stores its manifest, so that only the switch to it is left. A resumed
 * download continues in the existing directories, and any other gets empty ones. */
static bool prepare_new_state(struct download *download, bool (*is_wanted)(struct download *))
{
    const struct replica_options *options = download->options;
    struct replica_state_paths paths;
    if (download->place.offset != 0) {
        resumption_log(download);
        if (!options->state_find(options->context, &paths)) {
            return false;
        }
    } else if (options->state_begin(options->context, &paths, download->reason,
                                    sizeof(download->reason)) != 0) {
        return false;
    }
    if (!state_receive(download, &paths)) {
        return false;
    }
    if (is_wanted != NULL && !is_wanted(download)) {
        return false;
    }
    if (manifest_store(paths.manifest, download->manifest.term, download->encoded,
                       download->encoded_bytes) != 0) {
        return download_fail(download, "%s: %s", paths.manifest, strerror(errno));
    }
    return true;
}

bool download_finish(struct download *download, bool (*is_wanted)(struct download *))
{
    const struct replica_options *options = download->options;
    if (prepare_new_state(download, is_wanted)) {
        download->has_part = false;
        return options->state_commit(options->context, download->reason,
                                     sizeof(download->reason)) == 0;
    }
    download->has_part = true;
    if (!download->may_resume) {
        download_discard(download);
    }
    return false;
}

void download_discard(struct download *download)
{
    const struct replica_options *options = download->options;
    struct replica_state_paths paths;
    char ignored[1];
    download->has_part =
        options->state_begin(options->context, &paths, ignored, sizeof(ignored)) != 0 &&
        download_part(download).ticket != 0;
}

void download_release(struct download *download)
{
    if (download->encoded != NULL && download->place.ticket != 0 && !download->may_resume &&
        download->is_answered) {
        (void)link_send(&download->link, "", 1);
    }
}

void download_cancel(struct download *download)
{
    thread_ask_to_stop(&download->thread);
    thread_lock(&download->thread);
    if (download->link.fd >= 0) {
        shutdown(download->link.fd, SHUT_RDWR);
    }
    thread_unlock(&download->thread);
}

void download_end(struct download *download)
{
    (void)socket_publish(download, -1);
    if (download->markers != NULL) {
        fclose(download->markers);
        download->markers = NULL;
    }
    if (download->encoded != NULL) {
        manifest_close(&download->manifest);
        free(download->encoded);
        download->encoded = NULL;
    }
}

uint64_t download_pause_ms(uint64_t before_ms)
{
    return 2 * before_ms < RETRY_MS_LEAST  ? RETRY_MS_LEAST
           : 2 * before_ms > RETRY_MS_MOST ? RETRY_MS_MOST
                                           : 2 * before_ms;
}
