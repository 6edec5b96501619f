/* What a name below "consul" asks for, by Consul's rules. No I/O. Any thread. */
#ifndef TIERKV_FRONT_DNS_QUESTION_H
#define TIERKV_FRONT_DNS_QUESTION_H

#include <stdbool.h>
#include <stdint.h>

enum dns_subject {
    DNS_SUBJECT_FOREIGN, /* Outside of "consul" */
    DNS_SUBJECT_ZONE,    /* Who serves the names: "consul" with the types SOA, NS and ANY */
    DNS_SUBJECT_INNER,   /* It has no record, but there may be names below it */
    DNS_SUBJECT_NOTHING, /* Nothing can have this name */
    DNS_SUBJECT_SERVICE,
    DNS_SUBJECT_NODE,
    DNS_SUBJECT_ADDRESS, /* `name` is an address in hexadecimal digits */
};

struct dns_question {
    enum dns_subject subject;
    const char *name; /* In lower case, as the tag */
    const char *tag;  /* NULL: any */
    bool is_suffix;   /* Asks for tags or nodes that end with a dot and this one */
};

/* Changes the text. The result points into it. */
struct dns_question dns_question_parse(char *text, uint16_t type, const char *datacenter);
/* Whether the name ends with a dot and the suffix, in any case of letters. */
bool dns_name_is_below(const char *name, const char *suffix);

#endif
