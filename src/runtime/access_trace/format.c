/* Formats the header and the lines of an access trace. Lines are built by hand, because printf
 * would cost more than all the rest of tracing. */
#include "runtime/access_trace/format.h"

#include "runtime/access_trace/trace.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define MAGIC "# tierkv access trace 1 sample="

void access_head_write(uint32_t sample_millionths, uint32_t hash_id,
                       char ret_head[static ACCESS_HEAD_BYTES_MAX])
{
    int decimals = 6;
    for (uint32_t rest = sample_millionths; decimals > 0 && rest % 10 == 0; rest /= 10) {
        decimals--;
    }
    snprintf(ret_head, ACCESS_HEAD_BYTES_MAX,
             MAGIC "%.*f\ntime_us,key,size,op,ttl\n# hash_id=%08" PRIx32 "\n", decimals,
             (double)sample_millionths / ACCESS_TRACE_SAMPLE_ALL, hash_id);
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

size_t access_line_write(const struct access_event *event, uint64_t time_us,
                         char ret_line[static ACCESS_LINE_BYTES_MAX])
{
    static const char ops[] = {[ACCESS_READ] = 'r', [ACCESS_WRITE] = 'w', [ACCESS_DELETE] = 'd'};
    char *out = decimal_write(ret_line, time_us);
    *out++ = ',';
    for (int shift = 60; shift >= 0; shift -= 4) {
        *out++ = "0123456789abcdef"[event->name >> shift & 15];
    }
    *out++ = ',';
    if (event->size != ACCESS_SIZE_UNKNOWN) {
        out = decimal_write(out, event->size);
    }
    *out++ = ',';
    *out++ = ops[event->op];
    *out++ = ',';
    out = decimal_write(out, event->ttl_s);
    *out++ = '\n';
    return (size_t)(out - ret_line);
}
