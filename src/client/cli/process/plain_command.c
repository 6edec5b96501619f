/* Runs a command without a shell. wordexp() splits and expands the words, and refuses most of the
 * syntax that needs a shell. This file refuses the rest, which wordexp() takes for arguments. */
#include "client/cli/process/plain_command.h"

#include "client/cli/cli.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <wordexp.h>

#define BLANKS         " \t\n"
#define NAME_BYTES     "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"
#define NOT_EXECUTABLE 126
#define NOT_FOUND      127

bool plain_command_is_required(void)
{
    return access("/bin/sh", F_OK) != 0;
}

static bool begins_with_word(const char *text, const char *word)
{
    const size_t n = strcspn(text, BLANKS);
    return n == strlen(word) && memcmp(text, word, n) == 0;
}

/* Returns a copy of the command without the blanks around it, and without a leading "exec". A block
 * of YAML ends with a newline, for example. Returns NULL if out of memory. */
static char *trimmed_copy(const char *command)
{
    command += strspn(command, BLANKS);
    if (begins_with_word(command, "exec")) {
        command += strlen("exec");
        command += strspn(command, BLANKS);
    }
    size_t n = strlen(command);
    while (n > 0 && strchr(BLANKS, command[n - 1]) != NULL && (n < 2 || command[n - 2] != '\\')) {
        n--;
    }
    return strndup(command, n);
}

/* Whether the first word is an assignment, or a command that exists only within a shell. */
static bool begins_with_shell_word(const char *text)
{
    static const char *const words[] = {"!", ".", ":", "cd", "command", "eval", "exit", "export"};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (begins_with_word(text, words[i])) {
            return true;
        }
    }
    return text[strspn(text, NAME_BYTES)] == '=';
}

/* Returns why the text is no plain command, or NULL if it is one. Overwrites the text. */
static const char *objection_find(char *text)
{
    if (begins_with_shell_word(text)) {
        return "it does not begin with a program";
    }
    /* wordexp() knows no comments. A ";" in place of the "#" is refused unless it is quoted. */
    for (char *at = text; (at = strchr(at, '#')) != NULL; at++) {
        if (at == text || strchr(BLANKS, at[-1]) != NULL) {
            *at = ';';
        }
    }
    /* After a wildcard, wordexp() accepts anything in the rest of the word. A "+" is valid wherever a
     * wildcard is, also in ${NAME:?TEXT}. */
    for (char *at = text; (at = strpbrk(at, "*?[")) != NULL;) {
        *at = '+';
    }
    wordexp_t words = {0};
    switch (wordexp(text, &words, WRDE_NOCMD)) {
    case 0:
    case WRDE_NOSPACE:
        wordfree(&words);
        return NULL;
    case WRDE_BADCHAR:
        return "it has a second line, or one of | & ; < > ( ) { } # outside quotes";
    case WRDE_CMDSUB:
        return "it has $(...) or `...`";
    default:
        return "a quote or a variable in it is malformed";
    }
}

int plain_command_check(const char *option, const char *command)
{
    if (command == NULL || !plain_command_is_required()) {
        return CLI_OK;
    }
    char *text = trimmed_copy(command);
    if (text == NULL) {
        return cli_no_memory();
    }
    const char *objection = objection_find(text);
    free(text);
    if (objection == NULL) {
        return CLI_OK;
    }
    return cli_fail(CLI_USAGE,
                    "%s needs a shell, because %s. This system has no /bin/sh, so give one program "
                    "with its arguments",
                    option, objection);
}

void plain_command_execute(const char *option, const char *command)
{
    if (plain_command_check(option, command) != CLI_OK) {
        _exit(NOT_EXECUTABLE);
    }
    const char *text = trimmed_copy(command);
    wordexp_t words = {0};
    if (text == NULL || wordexp(text, &words, WRDE_NOCMD) != 0) {
        _exit(cli_no_memory());
    }
    if (words.we_wordc == 0) {
        _exit(CLI_OK);
    }
    execvp(words.we_wordv[0], words.we_wordv);
    const int code = errno == ENOENT ? NOT_FOUND : NOT_EXECUTABLE;
    fprintf(stderr, "tierkv: %s: cannot run %s: %s\n", option, words.we_wordv[0], strerror(errno));
    _exit(code);
}
