/* See tenure.h. */
#include "chaos/tenure.h"

#include "chaos/nodes.h"
#include "chaos/report.h"

#include <inttypes.h>

#define WRITE_EVERY_MS 20
#define WRITE_MS_MAX   400
/* Nodes read their clocks once for each turn of their loops. */
#define TIMEOUT_PERCENT 80

static struct tenure {
    size_t leader;
    const char *fault;
    uint64_t term;
    uint64_t heard_ms; /* When the last write was sent that the term has committed; 0: none */
    bool has_finding;
} tenure;

static void write_try(void)
{
    const uint64_t sent_ms = clock_now_ms();
    struct client *client = nodes_admin();

    client->node = tenure.leader;
    const long status =
        client_request(client, &(struct request){.method = "PUT",
                                                 .path = "/key/tenure",
                                                 .body = "1",
                                                 .headers = {"tierkv-forward: false"},
                                                 .timeout_ms = WRITE_MS_MAX,
                                                 .stays = true,
                                                 .is_probe = true});
    const uint64_t term = status != 0 ? client_header_number(client, "tierkv-term") : 0;
    const uint64_t since_ms = clock_now_ms() - tenure.heard_ms;

    if (status == 200 && term == tenure.term) {
        tenure.heard_ms = sent_ms;
    } else if (term > tenure.term && tenure.heard_ms != 0 && !tenure.has_finding &&
               since_ms < nodes_election_ms() * TIMEOUT_PERCENT / 100) {
        tenure.has_finding = true;
        report_finding("a needless election",
                       "%s: the term %" PRIu64 " of n%zu had ended by %.3f s, %" PRIu64
                       " ms after a write of it began",
                       tenure.fault, tenure.term, tenure.leader, report_seconds(clock_now_us()),
                       since_ms);
    }
}

void tenure_begin(size_t leader, const char *fault)
{
    tenure = (struct tenure){
        .leader = leader, .fault = fault, .term = node_metric(leader, "tierkv_raft_term")};
    write_try();
}

void tenure_watch(uint64_t duration_ms)
{
    const uint64_t until_ms = clock_now_ms() + duration_ms;

    do {
        write_try();
        nodes_sleep(WRITE_EVERY_MS);
    } while (clock_now_ms() < until_ms);
}

bool tenure_judge(void)
{
    const bool lasts = nodes_leader() == tenure.leader &&
                       node_metric(tenure.leader, "tierkv_raft_term") == tenure.term;

    if (lasts) {
        report_count(SECTION_JUDGED, "leaders that had to stay", 1);
    } else if (!tenure.has_finding) {
        report_note("the term %" PRIu64 " of n%zu has ended", tenure.term, tenure.leader);
        report_count(SECTION_JUDGED, "elections that a timeout may explain", 1);
    }
    return lasts || tenure.has_finding;
}
