------------------------------- MODULE Commit -------------------------------
(* Two-phase commit across spaces (docs/internals/commit.md). Each space, and the system *)
(* space, is one reliable state machine. The transactions have one coordinator *)
(* and need the same key in every space. PREPARE and DECIDE take effect once;  *)
(* COMMIT and ABORT arrive at any later time, any number of times. Recovery    *)
(* may start at any moment, also from a replica that is out of date.           *)
EXTENDS Naturals, Sequences
CONSTANTS TransactionCount, SpaceCount
Transactions == 1..TransactionCount
Spaces == 1..SpaceCount

VARIABLES phase,    \* of the coordinator: "active", "refused" (the client was told so) or "gone"
          votes,    \* the spaces that have prepared a transaction at some time
          lock,     \* of a space: the transaction that is prepared there, or 0
          ledger,   \* of a space: the transactions that it has run
          decided,  \* the system space's commit records
          floor,    \* no transaction up to this one can be decided any more
          sent      \* outcomes that are on their way to the spaces
vars == <<phase, votes, lock, ledger, decided, floor, sent>>

Init == /\ phase = [t \in Transactions |-> "active"] /\ votes = [t \in Transactions |-> {}]
        /\ lock = [s \in Spaces |-> 0] /\ ledger = [s \in Spaces |-> <<>>]
        /\ decided = {} /\ floor = 0 /\ sent = {}

Ran(t, s) == \E i \in DOMAIN ledger[s] : ledger[s][i] = t
IsNext(t, s) == votes[t] = 1..(s - 1)

\* In any phase, since it may arrive after the coordinator has given up.
Prepare(t, s) ==
    /\ IsNext(t, s) /\ lock[s] = 0
    /\ lock' = [lock EXCEPT ![s] = t] /\ votes' = [votes EXCEPT ![t] = @ \cup {s}]
    /\ UNCHANGED <<phase, ledger, decided, floor, sent>>

GiveUp(t) ==
    /\ phase[t] = "active"
    /\ phase' = [phase EXCEPT ![t] = "refused"] /\ sent' = sent \cup {<<"abort", t>>}
    /\ UNCHANGED <<votes, lock, ledger, decided, floor>>

\* What the coordinator does after this, recovery can do too. A crash is a coordinator that takes no more steps.
Decide(t) ==
    /\ phase[t] = "active" /\ votes[t] = Spaces /\ t > floor
    /\ phase' = [phase EXCEPT ![t] = "gone"] /\ decided' = decided \cup {t}
    /\ UNCHANGED <<votes, lock, ledger, floor, sent>>

Resolve(t) ==
    /\ votes[t] # {}
    /\ sent' = sent \cup {<<IF t \in decided THEN "commit" ELSE "abort", t>>}
    /\ floor' = IF t \notin decided /\ floor < t THEN t ELSE floor
    /\ UNCHANGED <<phase, votes, lock, ledger, decided>>

Finish(t, s) == \E outcome \in {"commit", "abort"} :
    /\ <<outcome, t>> \in sent /\ lock[s] = t
    /\ lock' = [lock EXCEPT ![s] = 0]
    /\ ledger' = IF outcome = "commit" THEN [ledger EXCEPT ![s] = Append(@, t)] ELSE ledger
    /\ UNCHANGED <<phase, votes, decided, floor, sent>>

Forget(t) ==
    /\ t \in decided /\ \A s \in Spaces : lock[s] # t
    /\ decided' = decided \ {t}
    /\ UNCHANGED <<phase, votes, lock, ledger, floor, sent>>

Recover == \E t \in Transactions : Resolve(t) \/ Forget(t) \/ \E s \in Spaces : Finish(t, s)
Next == Recover \/ \E t \in Transactions : GiveUp(t) \/ Decide(t) \/ \E s \in Spaces : Prepare(t, s)
Spec == Init /\ [][Next]_vars /\ WF_vars(Recover)

\* What one space has run, every other has run too, or still hides behind its lock.
NeverHalf == \A t \in Transactions, a, b \in Spaces : Ran(t, a) => Ran(t, b) \/ lock[b] = t
OneOrder == \A a, b \in Spaces : \A i \in DOMAIN ledger[a] \cap DOMAIN ledger[b] : ledger[a][i] = ledger[b][i]
RefusedNeverRuns == \A t \in Transactions, s \in Spaces : phase[t] = "refused" => ~Ran(t, s)
\* Timeouts are not needed to end a deadlock: some transaction that holds a lock can go on.
NoDeadlock == LET holders == {lock[s] : s \in Spaces} \ {0} IN
    holders = {} \/ \E t \in holders : votes[t] = Spaces \/ \E s \in Spaces : IsNext(t, s) /\ lock[s] = 0
NothingIsLeft == <>[](decided = {} /\ \A s \in Spaces : lock[s] = 0)
=============================================================================
