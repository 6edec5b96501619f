/* Writes the audit trail on a background thread. Other threads queue events in a list. The writing
 * thread takes the whole list, and formats one line for each event. */
#include "security/audit_file.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/thread.h"
#include "runtime/log.h"
#include "runtime/metrics.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define WAITING_BYTES_MAX (16u << 20)
#define TAIL_BYTES        (1u << 20)
#define PIECE_EVENTS      1024 /* The most events in one write() */
#define GATHER_MS         10
#define SYNC_MS           1000
#define RETRY_MS          1000
/* The longest wait at a stop. A hanging disk or pipe must not delay the exit. */
#define STOP_MS 1000

struct waiting {
    struct waiting *next;
    size_t bytes;
    struct audit_event event;
    char texts[];
};

struct audit_file {
    char *path;           /* NULL: standard output */
    struct thread thread; /* The thread's lock guards the following fields */
    struct waiting *first, **end;
    size_t bytes; /* Size of the unwritten events, including those that the thread has taken */
    uint64_t lost;

    /* Only the writing thread uses the remaining fields. */
    int fd;
    int trouble;
    uint64_t unsynced_ms; /* Time of the oldest unsynced write, or 0 */
};

/* ---- Opening, syncing and reopening the audit file ---- */

static int path_open(const char *path)
{
    return file_open(AT_FDCWD, path, O_RDWR | O_APPEND | O_CREAT | O_NOCTTY, 0600);
}

/* Finds the Raft log position of the last applied command that is recorded in the file's last
 * TAIL_BYTES. If a crash has cut off the last line, appends a newline. */
static int tail_read(int fd, struct audit_change *ret_last)
{
    struct stat status;
    if (fstat(fd, &status) != 0 || !S_ISREG(status.st_mode) || status.st_size == 0) {
        return 0;
    }
    const size_t wanted = status.st_size < TAIL_BYTES ? (size_t)status.st_size : TAIL_BYTES;
    char *tail = malloc(wanted);
    if (tail == NULL) {
        return -1;
    }
    const ssize_t n = file_read(fd, tail, wanted, (uint64_t)status.st_size - wanted);
    for (size_t end = n > 0 ? (size_t)n : 0; end > 0;) {
        const char *before = memrchr(tail, '\n', end - 1);
        const size_t begin = before != NULL ? (size_t)(before + 1 - tail) : 0;
        end = audit_line_read(tail + begin, end - begin, ret_last) ? 0 : begin;
    }
    const bool failed =
        n < 0 || (n > 0 && tail[n - 1] != '\n' && file_write(fd, "\n", 1, FILE_STREAM) != 0);
    free(tail);
    return failed ? -1 : 0;
}

static void unsynced_sync(struct audit_file *file)
{
    if (file->unsynced_ms != 0) {
        (void)file_sync_data(file->fd); /* This fails on a pipe, which is fine */
    }
    file->unsynced_ms = 0;
}

static void rotation_follow(struct audit_file *file)
{
    if (file->path == NULL || !file_was_rotated(file->path, file->fd)) {
        return;
    }
    const int fd = path_open(file->path);
    if (fd >= 0) {
        unsynced_sync(file);
        close(file->fd);
        file->fd = fd;
    }
}

/* ---- The background thread that writes the queued events ---- */

static void text_write(struct audit_file *file, const char *text, size_t n)
{
    while (n > 0) {
        rotation_follow(file);
        const ssize_t written = write(file->fd, text, n);
        const int error = written < 0 ? errno : 0;
        if (error != file->trouble && error != 0 && error != EINTR && error != EAGAIN) {
            log_error("audit log not written: it tries again", LOG_TEXT("cause", strerror(error)));
        }
        file->trouble = error;
        if (written >= 0) {
            text += written;
            n -= (size_t)written;
        } else if (!thread_pause(&file->thread,
                                 error == EINTR || error == EAGAIN ? GATHER_MS : RETRY_MS)) {
            return;
        }
    }
    if (file->unsynced_ms == 0) {
        file->unsynced_ms = clock_now_ms();
    }
}

static bool line_add(FILE *lines, const struct audit_event *event)
{
    if (lines == NULL) {
        return false;
    }
    char *line = audit_line_write(event);
    const bool added = line != NULL && fputs(line, lines) >= 0 && fputc('\n', lines) >= 0;
    free(line);
    return added;
}

/* Writes and frees up to PIECE_EVENTS events from the head of the list. Returns the rest of the
 * list. */
static struct waiting *piece_write(struct audit_file *file, struct waiting *waiting, uint64_t lost)
{
    char *text = NULL;
    size_t n = 0, bytes = 0;
    uint64_t failed = 0;
    FILE *lines = open_memstream(&text, &n);
    for (size_t i = 0; i < PIECE_EVENTS && waiting != NULL; i++) {
        struct waiting *next = waiting->next;
        failed += !line_add(lines, &waiting->event);
        bytes += waiting->bytes;
        free(waiting);
        waiting = next;
    }
    if (lost > 0) {
        line_add(lines,
                 &(struct audit_event){.event = "lost", .time_ms = clock_wall_ms(), .count = lost});
    }
    if (lines != NULL && fclose(lines) == 0) {
        text_write(file, text, n);
    }
    free(text);
    metrics_add(METRIC_AUDIT_LOST, failed);
    thread_lock(&file->thread);
    file->bytes -= bytes;
    file->lost += failed;
    thread_unlock(&file->thread);
    return waiting;
}

static void file_free(void *owner)
{
    struct audit_file *file = owner;
    if (file->path != NULL && file->fd >= 0) {
        close(file->fd);
    }
    free(file->path);
    free(file);
}

/* Takes all queued events, and waits up to SYNC_MS if there are none. Returns false if the thread
 * must stop after these events. */
static bool events_take(struct audit_file *file, struct waiting **ret_events, uint64_t *ret_lost)
{
    const struct timespec until = clock_deadline(SYNC_MS);
    thread_lock(&file->thread);
    if (file->first == NULL && !file->thread.stopping) {
        thread_wait(&file->thread, &until);
    }
    *ret_events = file->first;
    *ret_lost = file->lost;
    file->first = NULL;
    file->end = &file->first;
    file->lost = 0;
    const bool goes_on = !file->thread.stopping;
    thread_unlock(&file->thread);
    return goes_on;
}

static void file_run(void *owner)
{
    struct audit_file *file = owner;
    for (bool goes_on = true; goes_on;) {
        struct waiting *events;
        uint64_t lost;
        goes_on = events_take(file, &events, &lost);
        while (events != NULL) {
            events = piece_write(file, events, 0);
        }
        if (lost > 0) {
            piece_write(file, NULL, lost);
        }
        if (!goes_on || clock_now_ms() >= file->unsynced_ms + SYNC_MS) {
            unsynced_sync(file);
        }
        thread_pause(&file->thread, GATHER_MS);
    }
}

/* ---- Queuing events, opening and closing: called by other threads ---- */

void audit_file_put(struct audit_file *file, const struct audit_event *event)
{
    size_t bytes = sizeof(struct waiting);
    for (size_t i = 0; i < AUDIT_TEXTS_MAX; i++) {
        bytes += event->texts[i].n;
    }
    struct waiting *waiting = malloc(bytes);
    if (waiting != NULL) {
        *waiting = (struct waiting){.bytes = bytes, .event = *event};
        char *at = waiting->texts;
        for (size_t i = 0; i < AUDIT_TEXTS_MAX; i++) {
            const struct audit_text *text = &event->texts[i];
            waiting->event.texts[i].bytes = NULL;
            if (text->n > 0) {
                waiting->event.texts[i].bytes = memcpy(at, text->bytes, text->n);
            }
            at += text->n;
        }
    }
    thread_lock(&file->thread);
    const bool fits = waiting != NULL && file->bytes + bytes <= WAITING_BYTES_MAX;
    if (fits) {
        if (file->first == NULL) {
            thread_notify(&file->thread);
        }
        *file->end = waiting;
        file->end = &waiting->next;
        file->bytes += bytes;
    } else {
        file->lost++;
    }
    thread_unlock(&file->thread);
    if (!fits) {
        metrics_add(METRIC_AUDIT_LOST, 1);
        free(waiting);
    }
}

/* Opens the file at `path`, or takes standard output for "-". Returns 0, or -1 with errno. */
static int output_open(struct audit_file *file, const char *path, struct audit_change *ret_last)
{
    if (strcmp(path, "-") == 0) {
        file->fd = STDOUT_FILENO;
        return 0;
    }
    file->path = strdup(path);
    if (file->path == NULL) {
        return -1;
    }
    file->fd = path_open(path);
    if (file->fd < 0) {
        return -1;
    }
    return tail_read(file->fd, ret_last);
}

int audit_file_open(const char *path, struct audit_file **ret_file, struct audit_change *ret_last)
{
    struct audit_file *file = calloc(1, sizeof(*file));
    if (file == NULL) {
        return -1;
    }
    file->fd = -1;
    file->end = &file->first;
    file->thread.release = file_free;
    if (output_open(file, path, ret_last) != 0 ||
        thread_start(&file->thread, "audit", file_run, file) != 0) {
        const int error = errno;
        file_free(file);
        errno = error;
        return -1;
    }
    *ret_file = file;
    return 0;
}

void audit_file_close(struct audit_file *file)
{
    thread_stop_or_leave(&file->thread, STOP_MS);
}
