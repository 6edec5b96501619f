/* See question.h. Reads a name from its end:
 *
 *   [TAG.]NAME.service[.dc1].consul      _NAME._TAG[.service][.dc1].consul (RFC 2782)
 *   NODE.node[.dc1].consul               HEX.addr[.dc1].consul
 *
 * Tags and nodes may contain dots. */
#include "dns/question.h"

#include <arpa/nameser.h>
#include <ctype.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>
#include <strings.h>

/* A dot within a label has a backslash before it. */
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
    return strcmp(label, "service") == 0 ? DNS_SUBJECT_SERVICE
           : strcmp(label, "node") == 0  ? DNS_SUBJECT_NODE
           : strcmp(label, "addr") == 0  ? DNS_SUBJECT_ADDRESS
                                         : DNS_SUBJECT_NOTHING;
}

/* Cuts the text down to what stands before the kind of the name. */
static enum dns_subject subject_cut(char *text, uint16_t type, const char *datacenter)
{
    bool has_datacenter = false, is_elsewhere = false;
    while (*text != '\0') {
        char *label = last_label(text);
        const enum dns_subject subject = subject_of(label);
        if (subject != DNS_SUBJECT_NOTHING) {
            label_cut(text, label);
            return is_elsewhere && subject != DNS_SUBJECT_ADDRESS ? DNS_SUBJECT_NOTHING : subject;
        }
        if (type == ns_t_srv && *label == '_') {
            return is_elsewhere ? DNS_SUBJECT_NOTHING : DNS_SUBJECT_SERVICE;
        }
        if (has_datacenter) {
            break;
        }
        has_datacenter = true;
        is_elsewhere = strcasecmp(label, datacenter) != 0;
        label_cut(text, label);
    }
    return DNS_SUBJECT_NOTHING;
}

static struct dns_question service_read(char *text)
{
    char *name = last_label(text);
    if (name == text) {
        return (struct dns_question){.subject = DNS_SUBJECT_SERVICE, .name = name};
    }
    label_cut(text, name);
    if (*text != '_' || *name != '_' || strchr(text, '.') != NULL) {
        return (struct dns_question){DNS_SUBJECT_SERVICE, name, text};
    }
    const char *tag = name + 1;
    const bool is_any = *tag == '\0' || strcmp(tag, "tcp") == 0;
    return (struct dns_question){DNS_SUBJECT_SERVICE, text + 1, is_any ? NULL : tag};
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
    if (type == ns_t_soa || type == ns_t_ns) {
        return (struct dns_question){.subject = DNS_SUBJECT_ZONE};
    }
    label_cut(text, label);
    /* Nobody registers names that need an escape. */
    const enum dns_subject subject =
        strchr(text, '\\') != NULL ? DNS_SUBJECT_NOTHING : subject_cut(text, type, datacenter);
    if (subject == DNS_SUBJECT_NOTHING || *text == '\0') {
        return (struct dns_question){.subject = DNS_SUBJECT_NOTHING};
    }
    return subject == DNS_SUBJECT_SERVICE ? service_read(text)
                                          : (struct dns_question){.subject = subject, .name = text};
}
