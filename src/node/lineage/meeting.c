// What two nodes conclude from each other's hellos. Both have the same facts, so neither needs to be told a verdict.
#include "node/lineage/lineage.h"

#include <stdio.h>
#include "node/members/level.h"

// A successor dials its former members several times within this time.
static const sk_ns rival_memory = 60 * SK_S;

// Of two voters neither can pass the other's seat on, so a new mark stops the site. Nor is one needed while the sound
// node's vote decides. But the winner of a tie asks for no vote, and would overwrite the only good copy.
static bool must_be_current(const sk_lineage *lineage, sk_node_id node, sk_node_id other)
{
    size_t voters = sk_members_count_voters(lineage->members, 0, true).all;
    bool wins_tie = node == lineage->env->identity.node && lineage->env->config.tie_break && node < other;
    return voters >= 3 || (voters == 2 && wins_tie);
}

void sk_lineage_greet(const sk_lineage *lineage, sk_hello *hello)
{
    if (lineage->env->identity.level < SK_LEVEL_6) return;
    sk_lineage_hello own = {.acts = !sk_members_is_retired(lineage->members),
                            .knows_successor = lineage->record.successor.successions != 0,
                            .runs = lineage->record.runs,
                            .sightings = lineage->record.sightings,
                            .replaced = sk_lineage_past(lineage)->replaced,
                            .ancestry = sk_lineage_past(lineage)->ancestry,
                            .is_ahead = sk_lineage_is_retired_ahead(lineage)};
    sk_buffer bytes = {0};
    sk_lineage_hello_write(&own, &bytes);
    memcpy(hello->lineage, bytes.data, bytes.size);
    hello->lineage_size = (uint16_t)bytes.size;
    sk_buffer_deinit(&bytes);
}

static void meet_other_site(sk_lineage *lineage, uint64_t founding, const sk_hello *hello, const sk_lineage_hello *said)
{
    const sk_ancestry *own = &sk_lineage_past(lineage)->ancestry;
    const sk_ancestor *us = sk_ancestry_find(&said->ancestry, lineage->env->identity.cluster.bytes, founding);
    if (us) {
        sk_successor successor = {.successions = said->ancestry.successions, .fork = us->fork};
        memcpy(successor.cluster.bytes, hello->cluster, SK_CLUSTER_ID_SIZE);
        sk_lineage_learn_successor(lineage, &successor);
    }
    // An ancestor that hears of us only now may still retire.
    bool is_ancestor = sk_ancestry_find(own, hello->cluster, hello->founding) != NULL;
    bool is_rival = is_ancestor ? said->knows_successor : us || sk_ancestries_meet(own, &said->ancestry);
    if (is_rival && said->acts) lineage->contested_until = lineage->env->now + rival_memory;
    if (is_ancestor && said->is_ahead) lineage->ancestor_ahead_until = lineage->env->now + rival_memory;
}

static bool is_outdated(const sk_lineage *lineage, const sk_hello *hello, const sk_lineage_hello *said)
{
    return sk_runs_have_forgotten(&said->runs, hello->mark, sk_sightings_find(&lineage->record.sightings, hello->node));
}

// Clones of all cards may have run together elsewhere. One of them has then seen runs that the originals never had. So
// we believe neither a directory that is outdated itself, nor the sightings of one that has no seat here.
static void meet_member(sk_lineage *lineage, const sk_hello *hello, const sk_lineage_hello *said)
{
    static const sk_runs no_runs;
    const sk_identity *identity = &lineage->env->identity;
    sk_lineage_record *record = &lineage->record;
    if (is_outdated(lineage, hello, said) || record->is_copy) return;
    sk_lineage_learn_replaced(lineage, &said->replaced);
    if (!must_be_current(lineage, identity->node, hello->node)) return;
    const sk_seat *seat = sk_catalogue_seat(&lineage->engines->spaces->cache.known, hello->node);
    const sk_runs *runs = identity->level >= SK_LEVEL_6 ? &record->runs : &no_runs;
    if (record->is_replaced || (seat && seat->mark != hello->mark) ||
        !sk_runs_have_forgotten(runs, identity->mark, sk_sightings_find(&said->sightings, identity->node)))
        return;
    sk_log(lineage->env->sink, SK_LOG_ERROR,
           "msg=\"this directory is an outdated copy: the node must start again, and its peers then refill it\" "
           "seen_by=%u",
           hello->node);
    record->is_copy = lineage->must_save = true;
    sk_level_pledge(lineage->members, SK_LEVEL_6); // the record needs it, and the original had pledged it
}

void sk_lineage_meet(sk_lineage *lineage, uint64_t founding, const sk_hello *hello)
{
    sk_lineage_hello said;
    sk_lineage_hello_read(sk_slice_make(hello->lineage, hello->lineage_size), &said);
    if (memcmp(hello->cluster, lineage->env->identity.cluster.bytes, SK_CLUSTER_ID_SIZE) != 0)
        meet_other_site(lineage, founding, hello, &said);
    else if (sk_members_peer(lineage->members, hello->node)) meet_member(lineage, hello, &said);
}

int sk_lineage_judge(const sk_lineage *lineage, const sk_hello *hello, char *why, size_t why_size)
{
    const sk_lineage_record *record = &lineage->record;
    sk_node_id self = lineage->env->identity.node;
    sk_lineage_hello said;
    sk_lineage_hello_read(sk_slice_make(hello->lineage, hello->lineage_size), &said);
    if (record->is_replaced || sk_replaced_is_over(&sk_lineage_past(lineage)->replaced, hello->mark))
        (void)snprintf(why, why_size, "node %u runs on a disk that has been replaced: switch that machine off",
                       record->is_replaced ? self : hello->node);
    else if (record->is_copy || (must_be_current(lineage, hello->node, self) && is_outdated(lineage, hello, &said)))
        (void)snprintf(why, why_size,
                       "node %u runs on an outdated copy of its disk: if a restart does not mend that, start it on an "
                       "empty directory",
                       record->is_copy ? self : hello->node);
    else return 0;
    return SK_EPROTOCOL;
}
