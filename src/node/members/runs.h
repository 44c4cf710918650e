// How a directory that was put back from an image is told from the original (docs/internals/lineage.md).
//
// A *run* lasts from one start to the next. A directory lists its last runs, each with the number of batches that its
// log had at that start. A peer keeps a *sighting*: the latest run and batch that the directory has reported.
//
// Invariant: a directory reports only a run and a batch that are on its disk. So whatever crashes it has had, it can
// account for every sighting of it. One that cannot has forgotten something, and must not vote under its mark.
#ifndef SK_NODE_MEMBERS_RUNS_H
#define SK_NODE_MEMBERS_RUNS_H

#include "node/members/table.h"

enum { SK_RUNS_MAX = 16 };

typedef struct sk_runs {
    uint32_t count; // 0: the directory is from before level 6
    struct {
        uint64_t boot, batches_before;
    } list[SK_RUNS_MAX]; // the present run is the last
} sk_runs;

typedef struct sk_sighting {
    sk_node_id node;
    sk_mark mark;
    uint64_t boot, batch;
} sk_sighting;

typedef struct sk_sightings {
    uint32_t count;
    sk_sighting list[SK_NODES_MAX];
} sk_sightings;

void sk_runs_begin(sk_runs *runs, uint64_t boot, uint64_t batches_before); // a full list drops its oldest
// Whether the directory with this mark and these runs lacks what was seen of it. `sighting` may be NULL.
bool sk_runs_have_forgotten(const sk_runs *runs, sk_mark mark, const sk_sighting *sighting);
void sk_runs_write(const sk_runs *runs, sk_buffer *out);
bool sk_runs_read(sk_runs *runs, sk_reader *reader); // false: malformed

const sk_sighting *sk_sightings_find(const sk_sightings *all, sk_node_id node); // NULL: none
// Replaces the sighting of that member, and drops those of nodes that the table no longer lists.
void sk_sightings_put(sk_sightings *all, sk_sighting sighting, const sk_member_table *table);
void sk_sightings_write(const sk_sightings *all, sk_buffer *out);
bool sk_sightings_read(sk_sightings *all, sk_reader *reader); // false: malformed

#endif
