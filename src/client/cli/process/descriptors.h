/* Prevents child processes from inheriting tierkv's own file descriptors. This is needed because
 * libcurl opens some without close-on-exec. Descriptors that tierkv has itself inherited are passed
 * on. */
#ifndef TIERKV_CLIENT_CLI_PROCESS_DESCRIPTORS_H
#define TIERKV_CLIENT_CLI_PROCESS_DESCRIPTORS_H

/* Records which descriptor numbers are free. Call this at program start, before anything is opened.
 */
void descriptors_note(void);
/* Sets close-on-exec on all descriptors that were opened since descriptors_note(). If the process
 * has several threads, call this after fork(). */
void descriptors_seal(void);

#endif
