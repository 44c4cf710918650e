// The keys that a proposer is working on. A key has one *job*, which takes its requests through the protocol, a batch
// at a time. Each time that it runs the batch on a value is an *attempt*.
#ifndef SK_PROTOCOL_PAXOS_JOBS_H
#define SK_PROTOCOL_PAXOS_JOBS_H

#include "base/hash.h"
#include "base/list.h"
#include "protocol/paxos/config.h"
#include "protocol/paxos/register.h"

typedef struct sk_paxos_request {
    struct sk_paxos_request *next;
    uint64_t id, seed;
    sk_ns deadline;
    uint8_t resp, level;
    bool writes;
    size_t size;
    uint8_t command[];
} sk_paxos_request;

typedef struct sk_paxos_attempt {
    struct sk_paxos_attempt *next;
    uint64_t id;
    size_t size;
    uint8_t replies[]; // for each request of the batch: u32 size, bytes
} sk_paxos_attempt;

// How old an acceptor has said that a timer is.
typedef struct sk_paxos_age {
    struct sk_paxos_age *next;
    sk_paxos_set acceptor;
    uint64_t timer, age_ms;
    sk_ns heard;
} sk_paxos_age;

enum sk_paxos_phase {
    SK_PAXOS_WAITING, // for the next tick, or for another proposer
    SK_PAXOS_READING,
    SK_PAXOS_REPAIRING, // a read sends the newest accept again
    SK_PAXOS_PREPARING,
    SK_PAXOS_ACCEPTING,
};

typedef struct sk_paxos_job {
    struct sk_paxos_job *next; // in its bucket
    uint64_t hash;
    sk_list link, ready, deferred;
    sk_slice key;

    sk_paxos_request *first, *last; // none: the job is a chore of sweep.c
    uint32_t batch;                 // so many of them are under way
    sk_paxos_attempt *attempts;
    const sk_paxos_attempt *proposed; // the one that `value` contains
    uint32_t losses, yields;          // of this batch, against other proposers
    bool must_prepare;
    bool chore; // sweep.c started it

    enum sk_paxos_phase phase;
    uint64_t nonce;
    uint32_t resends;
    sk_ns wake;
    sk_ballot ballot; // being prepared,
    sk_ns prepared;   // since then
    sk_ballot newest; // the highest that an acceptor holds, or the one being accepted
    sk_buffer value;  // its value's bytes, on which a batch runs in place; and the value's other parts:
    sk_buffer authors;
    sk_paxos_timer timer;
    sk_ballot before; // of the value that the one being accepted was made from
    sk_paxos_set heard, votes, refusals, signatures;
    sk_paxos_age *ages;
    size_t bytes, accept_bytes; // its share of the totals below
} sk_paxos_job;

typedef struct sk_paxos_jobs {
    sk_hash_key secret;
    sk_paxos_job **buckets;
    size_t bucket_count; // a power of two
    size_t count, chores, requests;
    sk_list all;
    sk_list ready;       // these begin at the next tick
    sk_list deferred;    // these have their quorum, and wait for room to run their batch
    sk_ns wake;          // no job wakes earlier
    size_t bytes;        // of the values and replies of jobs that are under way,
    size_t accept_bytes; // and of those that are ACCEPTING
    uint64_t work_from;  // the machine's work when the present budget began
} sk_paxos_jobs;

void sk_paxos_jobs_init(sk_paxos_jobs *jobs, sk_hash_key secret);
void sk_paxos_jobs_deinit(sk_paxos_jobs *jobs);
sk_paxos_job *sk_paxos_job_find(const sk_paxos_jobs *jobs, sk_slice key);       // NULL: none
sk_paxos_job *sk_paxos_job_open(sk_paxos_jobs *jobs, sk_slice key, bool chore); // the key has none; it is ready
void sk_paxos_job_close(sk_paxos_jobs *jobs, sk_paxos_job *job);
void sk_paxos_job_make_ready(sk_paxos_jobs *jobs, sk_paxos_job *job);  // ends its phase
void sk_paxos_job_count_bytes(sk_paxos_jobs *jobs, sk_paxos_job *job); // after its phase has changed
void sk_paxos_job_wake_at(sk_paxos_jobs *jobs, sk_paxos_job *job, sk_ns at);
void sk_paxos_job_push(sk_paxos_jobs *jobs, sk_paxos_job *job, const sk_event *submit, bool writes);
void sk_paxos_job_pop(sk_paxos_jobs *jobs, sk_paxos_job *job); // frees the first request
void sk_paxos_job_end_batch(sk_paxos_job *job);                // frees the attempts
void sk_paxos_job_set_value(sk_paxos_job *job, const sk_ballot *ballot, const sk_paxos_value *value);
sk_paxos_value sk_paxos_job_value(const sk_paxos_job *job);

#endif
