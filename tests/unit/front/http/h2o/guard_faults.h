/* What is known to be wrong in libh2o 2.2.5 (Debian's 2.2.5+dfsg2-7) as far as this server uses it,
 * from what its authors mended in later versions, and from our own tests. Each row has either the
 * test that fails without our mend, as FILE: NAME, or the reason why nothing is needed.
 *
 * Left out are its proxy, files, scripts, logs, server push, HTTP/3 and TLS, which this server does
 * not use. Whoever begins to use TLS looks at what was mended in h2o's lib/common/socket.c. */
#ifndef TIERKV_TESTS_HTTP_GUARD_FAULTS_H
#define TIERKV_TESTS_HTTP_GUARD_FAULTS_H

#include <stddef.h>

struct guard_fault {
    const char *fault, *shows;
    const char *test;       /* NULL: none is needed */
    const char *not_needed; /* Why */
};

static const struct guard_fault guard_faults[] = {
    /* HTTP/2 */
    {"a stream that has sent all is still linked when its window opens again", "assertion",
     "guard_test: a_window_may_open_while_the_end_of_an_answer_is_on_its_way", NULL},
    {"a CONTINUATION after the last GOAWAY is looked at again and again", "the loop never ends",
     "../../server/stop_test: a_stop_between_the_frames_of_a_request_comes_to_an_end", NULL},
    {"a CONTINUATION may belong to another stream than its HEADERS", "requests get mixed up",
     "guard_test: nothing_may_stand_between_the_frames_of_a_request", NULL},
    {"a field of one byte takes 70, and there is no limit to them", "gigabytes of memory",
     "guard_test: too_many_fields_are_answered", NULL},
    {"Cache-Digest is decoded, at 48 bytes for each character", "gigabytes of memory",
     "guard_headers_test: a_cache_digest_takes_no_more_memory_than_other_headers", NULL},
    {"a request may go on in CONTINUATION frames without end", "processor time, memory",
     "guard_test: a_request_with_endless_fields_ends_the_connection", NULL},
    {"requests that are cancelled cost the client nothing (CVE-2023-44487)", "others wait",
     "guard_test: who_cancels_ever_more_requests_is_cut", NULL},
    {"the client has the server cancel them (CVE-2025-8671)", "others wait",
     "guard_test: who_cancels_ever_more_requests_is_cut", NULL},
    {"an upgrade whose 101 is on its way has no socket", "segmentation fault at a stop",
     "guard_test: an_upgrade_is_answered_by_http_1_and_the_connection_stays", NULL},
    {"bodies are ignored after the last GOAWAY", "an upload is lost at a stop",
     "../../server/stop_test: an_upload_over_http_2_gets_its_answer_during_a_stop", NULL},
    {"the connection closes when the last bytes are given to the socket, not when they have left",
     "an answer is cut off at a stop",
     "../../server/stop_test: a_slow_answer_over_http_2_is_not_cut_off_by_a_stop", NULL},
    {"SETTINGS_HEADER_TABLE_SIZE is passed over", "the client can read no answer",
     "guard_test: a_client_may_keep_no_table_of_fields", NULL},
    {"a tree of priorities is kept, of streams that do not exist as well",
     "clients are refused, assertions", "guard_test: priorities_are_passed_over", NULL},
    {"each frame of an unknown type writes a line to stderr", "the loop waits for its reader",
     "guard_test: frames_of_unknown_types_are_passed_over", NULL},
    {"a body that is too large has its stream reset", "clients do not learn the limit",
     "guard_body_test: a_body_that_is_far_too_large_gets_the_same_answer_as_others", NULL},
    {"Expect: 100-continue is passed over", "clients wait for a second before they send the body",
     "guard_headers_test: a_client_of_http_2_is_told_to_go_on_and_then_gets_its_answer", NULL},
    {"a connection has at most 100 streams", "watches block other requests",
     "guard_streams_test: a_connection_has_as_many_streams_as_the_setting_says", NULL},
    {"malformed fields end the connection, trailers with the code 254", "other requests are lost",
     "guard_streams_test: malformed_fields_reset_their_stream", NULL},
    {"trailers of a stream that has ended end the connection", "other requests are lost",
     "guard_streams_test: trailers_may_come_after_the_end_of_their_stream", NULL},
    {"a request may have an empty path", "the handler gets no byte of it",
     "guard_test: a_request_without_a_path_is_answered", NULL},
    {"answers to PING and SETTINGS gather without bound (CVE-2019-9512, 9514, 9515)", "memory",
     NULL, "mended in Debian's package"},
    {"a window that becomes negative is opened wrongly", "assertion", NULL, "mended in 2.2.5"},
    {"requests that wait for their turn are begun while their connection closes", "assertion", NULL,
     "none waits: the setting allows more at once than a connection has streams"},
    {"a field whose name had an invalid value before counts as invalid", "400", NULL,
     "only for a client that has sent an invalid one"},

    /* HTTP/1 */
    {"the time-out of a request goes on while its body comes", "slow uploads are cut",
     "../../loop/buffers_test: an_upload_may_take_longer_than_a_connection_may_idle", NULL},
    {"chunks may end in LF alone, or in several CR", "a proxy sees other requests than we do",
     "guard_http1_test: chunks_that_do_not_end_as_they_must_are_refused", NULL},
    {"what stands beside the data of chunks has no limit", "an upload that never ends",
     "guard_http1_test: what_stands_beside_the_data_of_chunks_is_bounded", NULL},
    {"a line that continues a field is a field without a name", "a proxy sees another request",
     "guard_http1_test: a_field_over_several_lines_is_refused", NULL},
    {"blanks after a value belong to it", "\"content-length: 3 \" is refused",
     "guard_http1_test: blanks_after_a_value_are_no_part_of_it", NULL},
    {"of several lengths of a body the first counts", "a proxy sees other requests than we do",
     "../../server/connection_test: "
     "a_request_whose_end_is_not_certain_is_refused_and_nothing_follows_it",
     NULL},
    {"an answer whose last part is empty ends at once, and the next request begins within it",
     "use after free", NULL, "answers are sent in one part"},

    /* The event loop and its buffers */
    {"timers follow the wall clock", "connections are cut when it is set forward",
     "guard_clock_test: a_clock_that_is_set_forward_cuts_no_connection", NULL},
    {"timers follow the wall clock", "idle connections stay when it is set back",
     "guard_clock_test: a_clock_that_is_set_back_keeps_no_idle_connection", NULL},
    {"buffers from 32 MiB on are files in /tmp", "large bodies are refused without it",
     "guard_test: large_bodies_need_no_file", NULL},
    {"one read takes all that a fast client sends", "others wait", NULL,
     "the kernel's receive buffer bounds it"},
    {"the queue of a context is not freed at its end", "a leak of 88 bytes", NULL,
     "the process ends then"},
};

#define GUARD_FAULTS_N (sizeof(guard_faults) / sizeof(guard_faults[0]))

#endif
