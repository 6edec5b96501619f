/* Formats the header and the lines of an access trace. Lines are built by hand, because printf
 * would cost more than all the rest of tracing. */
#include "runtime/access_trace/format.h"

#include "runtime/access_trace/trace.h"
#include "runtime/settings/config_number.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define MAGIC "# tierkv access trace 1 sample="

void access_head_write(uint32_t sample_millionths, uint32_t hash_id,
                       char ret_head[static ACCESS_HEAD_BYTES_MAX])
{
    char sample[CONFIG_VALUE_TEXT_BYTES];
    config_number_format(CONFIG_TYPE_fraction, sample_millionths, sample);
    snprintf(ret_head, ACCESS_HEAD_BYTES_MAX,
             MAGIC "%s\ntime_us,key,size,op,ttl\n# hash_id=%08" PRIx32 "\n", sample, hash_id);
}

enum access_likeness access_head_compare(const char *head, const char *beginning)
{
    if (strncmp(beginning, MAGIC, strlen(MAGIC)) != 0) {
        return ACCESS_NO_TRACE;
    }
    if (strncmp(beginning, head, strcspn(head, "\n") + 1) != 0) {
        return ACCESS_OTHER_SAMPLE;
    }
    return strncmp(beginning, head, strlen(head)) != 0 ? ACCESS_OTHER_SECRET : ACCESS_SAME;
}

/* Writes a number in decimal, without a NUL. Returns the position behind it. */
static char *decimal_write(char *out, uint64_t number)
{
    char digits[20];
    size_t first = sizeof(digits);
    do {
        digits[--first] = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    return mempcpy(out, digits + first, sizeof(digits) - first);
}

static char *name_write(char *out, uint64_t name)
{
    for (int shift = 60; shift >= 0; shift -= 4) {
        *out++ = "0123456789abcdef"[name >> shift & 15];
    }
    return out;
}

static char *listed_write(char *out, const struct access_event *event, uint64_t time_us)
{
    static const char kinds[][2] = {[ACCESS_LIST_LOOKS_UP] = {'a', 'A'},
                                    [ACCESS_LIST_FETCHES] = {'f', 'F'},
                                    [ACCESS_LIST_HEATS] = {'h', 'H'},
                                    [ACCESS_LIST_COUNTS] = {'s', 'S'}};
    out = decimal_write(stpcpy(out, "# list "), time_us);
    *out++ = ' ';
    out = name_write(out, event->name);
    *out++ = ' ';
    out = decimal_write(out, event->size);
    *out++ = ' ';
    *out++ = kinds[event->list.effect][event->list.is_cached];
    *out++ = ' ';
    return decimal_write(out, event->list.position);
}

static char *request_write(char *out, const struct access_event *event, uint64_t time_us)
{
    static const char ops[] = {[ACCESS_READ] = 'r', [ACCESS_WRITE] = 'w', [ACCESS_DELETE] = 'd'};
    out = decimal_write(out, time_us);
    *out++ = ',';
    out = name_write(out, event->name);
    *out++ = ',';
    if (event->size != ACCESS_SIZE_UNKNOWN) {
        out = decimal_write(out, event->size);
    }
    *out++ = ',';
    *out++ = ops[event->op];
    *out++ = ',';
    return decimal_write(out, event->ttl_s);
}

size_t access_line_write(const struct access_event *event, uint64_t time_us,
                         char ret_line[static ACCESS_LINE_BYTES_MAX])
{
    char *out;
    if (event->op == ACCESS_LIST) {
        out = listed_write(ret_line, event, time_us);
    } else {
        out = request_write(ret_line, event, time_us);
    }
    *out++ = '\n';
    return (size_t)(out - ret_line);
}
