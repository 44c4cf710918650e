// The cluster's level: what every member's program understands, now and from now on. It only rises, and only when
// it is asked to, so that until then a node can go back to its old program.
//
//     all peers are linked and new enough --> pledge --> all pledges are on disk --> reached (env->level)
//
// A node that has *pledged* a level refuses links to lower programs, and its identity file gets a version that they do
// not open. Whoever hears of a pledge pledges too.
//
// Invariant: nothing of level L is sent or stored before every member has pledged L. So no older replica ever meets an
// entry that it would skip or apply differently. The one exception is a cluster that is being founded, which has nothing
// to go back to: it starts at the level of its programs and pledges meanwhile.
//
// A LEVEL frame (varints: pledged on disk, reached) is the first on a link and follows each change. So a leader knows
// the level before it gets a request that needs it. It writes the level into each entry (space/envelope.h), and the
// catalogue keeps it for restarts and backups.
#ifndef SK_NODE_MEMBERS_LEVEL_H
#define SK_NODE_MEMBERS_LEVEL_H

#include "node/members/members.h"

enum sk_level_answer { SK_LEVEL_REACHED, SK_LEVEL_WAIT, SK_LEVEL_REFUSED };
enum { SK_LEVEL_WHY_MAX = 240 };

// Begins to raise the level if it is lower. WAIT: ask again in a later turn, which will come; it lasts at most
// request-timeout. REFUSED: `why` is an error reply that names the member in the way. A pledge is never taken back, so
// a rise that has begun goes on after a refusal.
enum sk_level_answer sk_level_need(sk_members *members, unsigned level, char *why, size_t why_size);
// The same for an ordinary command, which raises the level no further than SK_LEVEL_AUTOMATIC_MAX.
enum sk_level_answer sk_level_admit(sk_members *members, unsigned level, char *why, size_t why_size);
bool sk_level_is_rising(const sk_members *members); // sk_level_need would say WAIT

void sk_level_pledge(sk_members *members, unsigned level); // as a peer has
void sk_level_reach(sk_members *members, unsigned level);  // as the catalogue or a peer says
// For a cluster that has no default space yet, and so no data. Takes the highest level that all its programs have.
void sk_level_found(sk_members *members);
void sk_level_found_if_all_are_empty(sk_members *members);    // for a node that has no data itself
void sk_level_link(sk_members *members, const sk_peer *peer); // a link has come up
void sk_level_receive(sk_members *members, sk_peer *peer, sk_slice payload);
void sk_level_turn(sk_members *members);
sk_ns sk_level_deadline(const sk_members *members);

#endif
