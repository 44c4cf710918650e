// Who belongs to the cluster, and this node's links to them. No other room keeps a list of members or works out what a
// majority is. A *peer* is a member other than this node. Members come and go, and the others then move in `list` and
// `peers`. So keep state for a peer by its id or its slot, and no pointer to it beyond one input or turn.
//
//   table.h        the members, as data
//   members.c      the list, links coming and going, frames in and out
//   send_queue.h   what waits to be sent to one peer
//   compression.h  what of it goes packed
//   handshake.h    whether to accept a new link
//   runs.h         whether a directory has forgotten something
//   ancestry.h     which sites this one has succeeded
//   level.h        what all members' programs understand
//   wall.h         the time of day according to the members' clocks
#ifndef SK_NODE_MEMBERS_MEMBERS_H
#define SK_NODE_MEMBERS_MEMBERS_H

#include "node/env/env.h"
#include "node/members/clock_trust.h"
#include "node/members/send_queue.h"
#include "node/members/table.h"
#include "store/replace.h"

typedef struct sk_own_wall {
    bool known;
    int64_t ahead_ms;  // wall clock minus monotonic clock, at the last reading
    uint32_t sets;     // how often the wall clock has jumped since the start
    uint64_t vouched;  // `sets` plus 1 when we last saw a time server vouch for it; 0: never
    sk_ns warned;      // when we last logged that it is wrong; 0: never
    int64_t logged_ms; // the default space's time of day minus the monotonic clock, if `is_logged`
    bool is_logged;
    int64_t settled_ms; // the same for sk_wall.settled_ms, if `has_settled`
    bool has_settled;
    sk_ns leapt_at; // when the majority's time left that behind; 0: it has not
    sk_clock_watch watch;
    bool is_back;           // since its start, this node has had the default space's time from a leader
    bool is_guess;          // as that space says
    bool runs_slow;         // at the last look
    uint64_t slow_until_ms; // as the default space says; before that time it may be ahead of right clocks
    uint64_t shown_ms;      // `now` at the last look at which the clocks or the log have decided it
    sk_ns shown_at;
    bool is_bare;                      // that space has no readings or other state of a site, so clocks may fall
    uint64_t lone_from_ms, lone_to_ms; // it has written to mergeable spaces by a lone guess, and has yet to say so
    uint64_t guessed_from_ms, guessed_to_ms; // likewise by the site's guess, whose end it may miss
    int64_t guessed_logged_ms;               // `logged_ms` at the last of those writes
    int64_t spaces_ms; // as `logged_ms`, by the latest of the other ordered spaces, until it is back; 0: none
} sk_own_wall;

typedef struct sk_peer_wall {
    bool known;
    int64_t ahead_ms; // its wall clock minus ours
    uint64_t sets;    // its sk_own_wall.sets plus 1; 0: no reading on this link yet
    enum sk_clock_trust trust;
    int64_t lone_ms; // the lone guess by which it has written, minus our monotonic clock; 0: none
} sk_peer_wall;

// Versions of the table of users, as exchanged on the current link (access/spread.h).
typedef struct sk_peer_users {
    uint32_t has, durable; // the peer's
    uint32_t told_durable; // ours
} sk_peer_users;

// This node's part in raising the cluster's level (level.h).
typedef struct sk_pledge {
    unsigned level;   // identity.level follows when it is on disk
    unsigned writing; // 0: nothing is being written
    bool look;        // a pledge has changed
    sk_ns until;      // requests wait for the level until then
    sk_ns retry_at;
    sk_replacement file;
} sk_pledge;

typedef struct sk_peer {
    sk_node_id id;
    uint32_t slot; // 1 to SK_NODES_MAX - 1; it does not change, and is used again after the peer's removal
    char seen[SK_ADDRESS_SIZE_MAX]; // its peer port according to the link, until that is compared with the table
    char client_address[SK_HELLO_ADDRESS_MAX];
    uint16_t feature_level; // of its latest hello
    uint16_t pledged;       // the level on its disk; 0: none that we know of
    bool founded;           // by its latest hello it has data of this cluster
    bool votes;             // sk_member_is_voting
    bool linked;
    bool relayed;       // its latest link runs over a circuit (relay/relay.h)
    char why[200];      // why there is no link; empty: unknown
    sk_mark mark;       // identifies the data directory at the other end of the latest link
    uint64_t boot;      // that directory's latest boot number
    sk_ns round_trip;   // as the failure detector has measured it; 0: not yet
    sk_ns heard_at;     // its latest frame
    sk_ns down_at;      // when the latest link was lost
    sk_ns others_until; // another directory may have been linked under this id until then
    sk_mark displaced;  // a directory whose address another has taken, or that a join has replaced; else 0
    // Hashes of `seen`, for the latest link and for one that is coming up; 0: unknown.
    uint64_t place, place_coming;
    sk_send_queue queue;
    sk_unfinished parts;
    sk_peer_wall wall;
    sk_peer_users users;
    uint32_t caught_up; // the `since` of its record, once it has caught up in all spaces; see sk_engine_vote_waits
    uint32_t told_sets; // sk_own_wall.sets when we last sent it our wall time
} sk_peer;

// Whether this node is the site's present or its past. Only lineage/lineage.h decides that.
enum sk_standing {
    SK_STANDING_PRESENT,
    SK_STANDING_UNSURE,    // it has just started, and is asking a missing member. Connectors wait for that
    SK_STANDING_CONTESTED, // a site of the same lineage acts too, and the owner must choose
    SK_STANDING_RETIRED,   // it serves no clients or devices, and runs no connectors
};

typedef struct sk_members {
    sk_env *env;
    sk_member_table table;               // the newest known, from the catalogue or from a peer
    const sk_member_record *list, *self; // in `table`; the list includes this node
    uint32_t count;
    bool removed;   // this node is no longer a member. It keeps the last table that listed it, and accepts no link
    bool announced; // the host knows this table
    uint8_t dropped[(SK_NODE_ID_MAX + 1) / 8]; // the part of table.removed that the host knows
    uint32_t slot_end;                         // above every peer's slot
    sk_peer peers[SK_NODES_MAX - 1];
    size_t peer_count;
    uint32_t still_voting; // a bit for each leaving member in `list` that votes until those that stay have taken over
    sk_own_wall wall;
    sk_pledge pledge;
    enum sk_standing standing;
    sk_packers packers;
} sk_members;

typedef struct sk_voter_count {
    size_t all, reachable;
    bool majority; // is reachable
} sk_voter_count;

bool sk_members_init(sk_members *members, sk_env *env); // false: the identity does not list its own node
void sk_members_deinit(sk_members *members);
// Takes a newer table. Peers that it does not list must be unlinked first, and all of them if it does not list us.
void sk_members_take(sk_members *members, const sk_member_table *table);
void sk_members_announce(sk_members *members);                // tells the host about changes; once a turn
sk_peer *sk_members_peer(sk_members *members, sk_node_id id); // NULL: not a peer
uint32_t sk_members_majority(const sk_members *members);      // of the voters
bool sk_members_reach_majority(const sk_members *members);    // of the voters, or of those and `still_voting`
// The voters other than `without` (0: nobody), and how many of them are this node or linked to it.
sk_voter_count sk_members_count_voters(const sk_members *members, sk_node_id without, bool with_witnesses);
bool sk_members_is_voter(const sk_members *members, sk_node_id id);
uint32_t sk_members_linked(const sk_members *members); // the number of peers with a link

static inline bool sk_members_are_behind(const sk_members *members, const sk_member_table *table)
{
    return table->version > members->table.version && !members->removed;
}

static inline bool sk_members_still_votes(const sk_members *members, const sk_member_record *member)
{
    return members->still_voting >> (member - members->list) & 1;
}

static inline bool sk_members_is_retired(const sk_members *members)
{
    return members->standing == SK_STANDING_RETIRED;
}

// This node takes no more requests for data.
static inline bool sk_members_is_leaving(const sk_members *members)
{
    return members->removed || members->self->state == SK_STATE_LEAVING || sk_members_is_retired(members);
}

// ---- Links ----

void sk_peer_up(sk_members *members, sk_peer *peer, const sk_hello *hello);
void sk_peer_down(sk_members *members, sk_peer *peer); // drops what was queued
// Why the link is plain in spite of peer-compression, to follow "node N"; empty: it is not, as far as is known.
const char *sk_peer_why_plain(const sk_peer *peer);
bool sk_peer_linked(const sk_members *members, sk_node_id id);

// ---- Frames ----

// Handles a flow control frame. False: the frame is of another kind.
bool sk_peer_flow_control(sk_members *members, sk_peer *peer, const sk_frame *frame);
// Queues a frame for the end of the turn. It is dropped if the peer has no link.
void sk_peer_queue(sk_members *members, sk_node_id to, enum sk_frame_kind kind, uint32_t space, sk_slice payload,
                   bool urgent);
// Frames queued before this time have arrived or are lost. Later ones may still be on their way.
sk_ns sk_peer_arrived(const sk_members *members, sk_node_id id);
// Sends urgent frames now, ahead of some long piece of work. Does nothing outside a turn.
void sk_peers_hurry(sk_members *members);
// Drops queued bulk frames, so that a deposed leader's log does not delay what it forwards to its successor.
void sk_peers_forget(sk_members *members, enum sk_frame_kind kind, uint32_t space);
void sk_peers_flush(sk_members *members); // at the end of a turn
sk_ns sk_peers_deadline(const sk_members *members);

static inline bool sk_members_is_witness(const sk_members *members, sk_node_id id)
{
    const sk_member_record *member = sk_member_table_find(&members->table, id);
    return member && member->role == SK_MEMBER_WITNESS;
}

#endif
