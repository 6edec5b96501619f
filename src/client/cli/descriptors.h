/* Keeps tierkv's own descriptors from the commands that it starts. libcurl opens some without close-on-exec.
 * Those that tierkv has inherited are passed on. */
#ifndef TIERKV_CLIENT_CLI_DESCRIPTORS_H
#define TIERKV_CLIENT_CLI_DESCRIPTORS_H

/* Call it at the start, before anything is opened. */
void descriptors_note(void);
/* Sets close-on-exec on all that were opened since. Call it after fork(), unless there is only one thread. */
void descriptors_seal(void);

#endif
