/* Generates keys and JSON values for benchmarks. A value is a JSON object whose members are
 * expanded from randomly chosen templates. A last member pads the value to its exact size. */
#include "suite/compare/documents.h"

#include "tierbench/load/workload.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#define WORDS_LOG2   12
#define MEMBER_BYTES 512 /* Buffer size that fits any expanded template */
#define ENDING       "\"note\":\""

/* In these templates, @ stands for a random word, # for a decimal digit, and % for a hexadecimal
 * digit. */
static const char opening[] = "{\"uid\":\"%%%%%%%%%%%%%%%%\",\"name\":\"@-@\",";
static const char *const templates[] = {
    "\"@\":{\"apiVersion\":\"apps/v1\",\"kind\":\"ReplicaSet\",\"name\":\"@-%%%%%%%%\","
    "\"controller\":true,\"blockOwnerDeletion\":true},",
    "\"@\":{\"image\":\"images.example.org/@/@:#.##.#\",\"command\":[\"/usr/bin/@\",\"--@=@\"]},",
    "\"@\":{\"containerPort\":####,\"protocol\":\"TCP\",\"hostIP\":\"10.##.1##.##\"},",
    "\"@\":{\"manager\":\"@\",\"operation\":\"Update\",\"time\":\"202#-0#-1#T1#:2#:3#Z\"},",
    "\"@\":{\"valueFrom\":{\"secretKeyRef\":{\"name\":\"@-@\",\"key\":\"@\"}}},",
    "\"@\":{\"requests\":{\"cpu\":\"1#0m\",\"memory\":\"2##Mi\"},\"replicas\":1#},",
    "\"@\":{\"imageID\":\"sha256:%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%%"
    "\","
    "\"ready\":true,\"started\":true},",
    "\"@\":{\"key\":\"node.kubernetes.io/@\",\"operator\":\"Exists\",\"effect\":\"NoExecute\","
    "\"tolerationSeconds\":3#0},",
};

void document_key(uint64_t number, char key[DOCUMENT_KEY_BYTES + 1])
{
    snprintf(key, DOCUMENT_KEY_BYTES + 1, "config/services/zone-%06" PRIu64 "/app-%04" PRIu64,
             number / 1000 % 1000000, number % 1000);
}

/* Writes a random word of a fixed vocabulary, and returns its end. The words are numbered. The
 * groups of numbers 1, 2-3, 4-7 and so on are equally likely, so that a few words are frequent and
 * most are rare (Zipf's law). */
static char *write_word(char *out, uint64_t random)
{
    uint64_t first = UINT64_C(1) << random % WORDS_LOG2;
    uint64_t letters = (first + (random >> 32) % first) * UINT64_C(0x9e3779b97f4a7c15) >> 8;

    for (uint64_t n = 4 + letters % 6; n > 0; n--) {
        letters /= 26;
        *out++ = (char)('a' + letters % 26);
    }
    return out;
}

static size_t expand(const char *pattern, struct workload_random *random, char *member)
{
    char *out = member;

    for (; *pattern != '\0'; pattern++) {
        if (*pattern == '@') {
            out = write_word(out, workload_random_next(random));
        } else if (*pattern == '#') {
            *out++ = (char)('1' + workload_random_next(random) % 9);
        } else if (*pattern == '%') {
            *out++ = "0123456789abcdef"[workload_random_next(random) >> 60];
        } else {
            *out++ = *pattern;
        }
    }
    return (size_t)(out - member);
}

void document_value(uint64_t number, char *value, size_t bytes)
{
    struct workload_random random;
    char member[MEMBER_BYTES];
    size_t used = 0, end = bytes - strlen("\"}");

    assert(bytes >= DOCUMENT_BYTES_MIN && bytes <= DOCUMENT_BYTES_MAX);
    workload_random_init(&random, number);
    for (size_t n = expand(opening, &random, member); used + n + strlen(ENDING) <= end;) {
        memcpy(value + used, member, n);
        used += n;
        size_t next = workload_random_next(&random) % (sizeof(templates) / sizeof(templates[0]));
        n = expand(templates[next], &random, member);
    }
    for (size_t n = expand(ENDING, &random, member); used < end;
         n = expand("@ ", &random, member)) {
        n = n < end - used ? n : end - used;
        memcpy(value + used, member, n);
        used += n;
    }
    value[end] = '"';
    value[end + 1] = '}';
}
