/* Iterates over the elements of a validated JSON array that has no white space. See body_list.h. */
#include "document/json/body_list.h"

bool body_list_open(const struct body_member *member, struct body_list *ret_list)
{
    if (member->kind != BODY_NESTED || member->value[0] != '[') {
        return false;
    }
    *ret_list =
        (struct body_list){.at = member->value + 1, .end = member->value + member->value_len - 1};
    return true;
}

/* Returns the position after the string whose opening quote is at `at`. */
static const char *text_skip(const char *at)
{
    for (at++; *at != '"'; at++) {
        at += *at == '\\';
    }
    return at + 1;
}

bool body_list_next(struct body_list *list, const char **ret_text, size_t *ret_n)
{
    const char *at = list->at;
    unsigned depth = 0;

    if (at >= list->end) {
        return false;
    }
    while (at < list->end && (depth > 0 || *at != ',')) {
        if (*at == '"') {
            at = text_skip(at);
            continue;
        }
        depth += *at == '{' || *at == '[';
        depth -= *at == '}' || *at == ']';
        at++;
    }
    *ret_text = list->at;
    *ret_n = (size_t)(at - list->at);
    list->at = at + 1;
    return true;
}
