/* Parses a queried name, label by label from its end. These forms are known:
 *
 *   [TAG.]NAME.service[.dc1].consul      _NAME._TAG[.service][.dc1].consul (RFC 2782)
 *   NODE.node[.dc1].consul               HEX.addr[.dc1].consul
 *
 * Tags and nodes may contain dots.
 */
#include "front/dns/question.h"

#include <arpa/nameser.h>
#include <ctype.h>
#include <stddef.h>
#include <string.h>
#include <strings.h>

/* Returns the start of the last label. A dot that is escaped by a backslash does not separate
 * labels. */
static char *last_label(char *text)
{
    char *label = text;
    for (char *at = text; *at != '\0'; at++) {
        if (*at == '\\' && at[1] != '\0') {
            at++;
        } else if (*at == '.') {
            label = at + 1;
        }
    }
    return label;
}

/* Removes the last label, and the dot before it. */
static void label_cut(char *text, char *label)
{
    *(label == text ? label : label - 1) = '\0';
}

static enum dns_subject subject_of(const char *label)
{
    if (strcmp(label, "service") == 0) {
        return DNS_SUBJECT_SERVICE;
    }
    if (strcmp(label, "node") == 0) {
        return DNS_SUBJECT_NODE;
    }
    if (strcmp(label, "addr") == 0) {
        return DNS_SUBJECT_ADDRESS;
    }
    return DNS_SUBJECT_NOTHING;
}

/* Removes the optional datacenter and the label "service", "node" or "addr" from the end of `text`.
 * Returns the kind of name that this label indicates. */
static enum dns_subject subject_cut(char *text, const char *datacenter)
{
    char *label = last_label(text);
    if (subject_of(label) == DNS_SUBJECT_NOTHING && strcasecmp(label, datacenter) == 0) {
        label_cut(text, label);
        label = last_label(text);
    }
    if (*label == '_') {
        return DNS_SUBJECT_SERVICE;
    }
    const enum dns_subject subject = *text == '\0' ? DNS_SUBJECT_INNER : subject_of(label);
    label_cut(text, label);
    return subject != DNS_SUBJECT_NOTHING && *text == '\0' ? DNS_SUBJECT_INNER : subject;
}

static struct dns_question service_read(char *text)
{
    char *name = last_label(text);
    if (name == text) {
        return (struct dns_question){.subject = DNS_SUBJECT_SERVICE, .name = name};
    }
    label_cut(text, name);
    if (*text != '_' || *name != '_' || strchr(text, '.') != NULL) {
        return (struct dns_question){.subject = DNS_SUBJECT_SERVICE, .name = name, .tag = text};
    }
    const char *tag = name + 1;
    const bool is_any = *tag == '\0' || strcmp(tag, "tcp") == 0;
    return (struct dns_question){
        .subject = DNS_SUBJECT_SERVICE, .name = text + 1, .tag = is_any ? NULL : tag};
}

struct dns_question dns_question_parse(char *text, uint16_t type, const char *datacenter)
{
    for (char *at = text; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    char *label = last_label(text);
    if (strcmp(label, "consul") != 0) {
        return (struct dns_question){.subject = DNS_SUBJECT_FOREIGN};
    }
    if (label == text && (type == ns_t_soa || type == ns_t_ns || type == ns_t_any)) {
        return (struct dns_question){.subject = DNS_SUBJECT_ZONE};
    }
    label_cut(text, label);
    /* A name with an escaped character is treated as unknown, because nobody registers such names.
     */
    if (strchr(text, '\\') != NULL) {
        return (struct dns_question){.subject = DNS_SUBJECT_NOTHING};
    }
    const enum dns_subject subject = subject_cut(text, datacenter);
    if (subject == DNS_SUBJECT_NOTHING || subject == DNS_SUBJECT_INNER) {
        return (struct dns_question){.subject = subject};
    }
    if (subject == DNS_SUBJECT_SERVICE) {
        return service_read(text);
    }
    return (struct dns_question){.subject = subject, .name = text};
}
