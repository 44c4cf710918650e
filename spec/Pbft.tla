-------------------------------- MODULE Pbft --------------------------------
(* Prepare, commit and the view change of src/protocol/pbft; the rules are numbered as in docs/internals/pbft.md.

   Only honest members have state. The liars lead every view and have signed everything, so a quorum needs only
   Quorum - Liars honest members. What was signed can be shown to anybody at any time, or never: that covers loss,
   delay and repeats. A batch is written as its whole chain, a sequence of <<view, content>>.

   Leaving a view and entering the next are one step, because every vote needs a proof of its view anyway. *)
EXTENDS Naturals, Sequences, FiniteSets, TLC
CONSTANTS Honest, Liars, MaxView, MaxLength, Contents, Restarts
VARIABLES view, lock, tip, mute,   \* of each member
          prepared, committed,     \* the batches that it has signed for
          claims                   \* by view: the rank of the lock in its TIMEOUT
vars == <<view, lock, tip, mute, prepared, committed, claims>>

Quorum == (Cardinality(Honest) + 2 * Liars) \div 2 + 1
Enough(members) == Cardinality(members) + Liars >= Quorum
ViewOf(b) == IF b = <<>> THEN 0 ELSE b[Len(b)][1]
Rank(b) == 10 * ViewOf(b) + Len(b)
Extends(b, a) == Len(a) <= Len(b) /\ SubSeq(b, 1, Len(a)) = a
WithQuorum(votes) == {b \in UNION {votes[m] : m \in Honest} : Enough({m \in Honest : b \in votes[m]})}
Certified == WithQuorum(prepared) \cup {<<>>}
Decided == WithQuorum(committed)
Begun(m) == ViewOf(tip[m]) = view[m]

\* Rule 5: a quorum has left the view before, with locks no higher than b.
IsBase(b, v) == ViewOf(b) < v /\ (v = 1 \/ Enough({m \in Honest : view[m] >= v /\ claims[m][v - 1] <= Rank(b)}))

Init == /\ view = [m \in Honest |-> 1] /\ mute = [m \in Honest |-> FALSE]
        /\ lock = [m \in Honest |-> <<>>] /\ tip = lock /\ claims = lock
        /\ prepared = [m \in Honest |-> {}] /\ committed = prepared

\* Rules 1, 2 and 6.
Prepare(m) ==
    \E parent \in IF Begun(m) THEN {tip[m]} ELSE {b \in Certified : IsBase(b, view[m])}, content \in Contents :
        /\ ~mute[m] /\ Len(parent) < MaxLength
        /\ tip' = [tip EXCEPT ![m] = Append(parent, <<view[m], content>>)]
        /\ prepared' = [prepared EXCEPT ![m] = @ \cup {tip'[m]}]
        /\ lock' = [lock EXCEPT ![m] = IF Begun(m) THEN @ ELSE parent]
        /\ UNCHANGED <<view, mute, committed, claims>>

\* Rules 3, 4 and 8. A certified chain is fetched if need be, and replaces the member's own.
Lock(m) ==
    \E b \in Certified :
        /\ Rank(b) > Rank(lock[m])
        /\ ViewOf(b) = view[m] \/ (ViewOf(b) < view[m] /\ ~Begun(m))
        /\ lock' = [lock EXCEPT ![m] = b]
        /\ tip' = [tip EXCEPT ![m] = IF Extends(@, b) THEN @ ELSE b]
        /\ committed' = [committed EXCEPT ![m] = IF ViewOf(b) = view[m] THEN @ \cup {b} ELSE @]
        /\ UNCHANGED <<view, mute, prepared, claims>>

TimeOut(m) ==
    /\ view[m] < MaxView
    /\ claims' = [claims EXCEPT ![m] = Append(@, Rank(lock[m]))]
    /\ view' = [view EXCEPT ![m] = @ + 1]
    /\ mute' = [mute EXCEPT ![m] = FALSE]
    /\ tip' = [tip EXCEPT ![m] = lock[m]]
    /\ UNCHANGED <<lock, prepared, committed>>

\* Only the view, the lock and its batches are certain to be on disk.
Restart(m) ==
    /\ Restarts
    /\ mute' = [mute EXCEPT ![m] = TRUE]
    /\ lock' = lock
    /\ tip' = [tip EXCEPT ![m] = lock'[m]]
    /\ UNCHANGED <<view, prepared, committed, claims>>

Spec == Init /\ [][\E m \in Honest : Prepare(m) \/ Lock(m) \/ TimeOut(m) \/ Restart(m)]_vars
Alike == Permutations(Honest) \cup Permutations(Contents)

Agreement == \A a, b \in Decided : Extends(a, b) \/ Extends(b, a)
OneChainPerView == \A a, b \in Certified : ViewOf(a) = ViewOf(b) => Extends(a, b) \/ Extends(b, a)
LaterCertificatesExtend == \A a \in Decided, b \in Certified : Rank(b) >= Rank(a) => Extends(b, a)
=============================================================================
