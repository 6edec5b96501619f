/* The rule for the name of a new user, role, issuer or node, beside the limits of each kind. Names
 * that are already stored need not follow it. */
#ifndef TIERKV_BASE_NEW_NAME_H
#define TIERKV_BASE_NEW_NAME_H

/* Returns false for "." and "..", which a proxy removes from the path of a URL, and for a name with
 * a control character, or with a blank at either end. */
bool new_name_is_allowed(const char *name);

#endif
