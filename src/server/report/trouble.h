// Problems of this node that an operator can fix. INFO names them; `skein status` and the log say what to do. They are
// checked at most once a second, and never wake the node.
#ifndef SK_NODE_TROUBLE_H
#define SK_NODE_TROUBLE_H

#include "node/health/vitals.h"
#include "server/command/command.h"

// Name and message. Nodes tell each other of them by their places (node/health/vitals.h), so a new one goes last.
#define SK_TROUBLES(X)                                                                                                 \
    X(disk_full, "its disk is full: make room there, and it resumes by itself")                                        \
    X(disk_failing, "its disk refuses writes: see what the kernel says (dmesg); it keeps trying; replace the disk if " \
                    "that does not end")                                                                               \
    X(disk_hanging, "its disk does not answer: see what the kernel says (dmesg); replace it if that does not end")     \
    X(at_risk, "it is at risk, so leadership and services move away: make room, or look at its disk or its link")      \
    X(snapshot_failing,                                                                                                \
      "it cannot store a snapshot, so its log grows or it stays behind the others: make room on its disk, or "         \
      "replace the disk if its log names another cause; it keeps trying. Remove other files first, since deleted "     \
      "keys and history may need a snapshot to leave the disk")                                                        \
    X(file_damaged, "a file was damaged or deleted, and is being replaced: keep this node and a majority running")     \
    X(history_damaged, "some of its history cannot be read: keep the other nodes running to repair it; if there are "  \
                       "none, its log names the period: see docs/manual/history.md")                                   \
    X(history_unwritten, "it cannot write history to its disk, so samples pile up in memory: its log says why")        \
    X(history_filling, "its history is 85 % full, so the oldest samples are to go, or writes be refused: "             \
                       "downsample, or see docs/manual/full-disk.md")                                                  \
    X(history_full,                                                                                                    \
      "its history is full and refuses writes: skein space alter NAME option history-max SIZE, or history-full drop")  \
    X(history_losing,                                                                                                  \
      "its history is so full that it drops unsent, downsampled or recent samples: raise history-max, or keep less")   \
    X(replicas_differ,                                                                                                 \
      "a peer holds other data than it does: its log says where; see 'The scrub' in docs/manual/recovery.md")          \
    X(refilling, "it has lost records and is fetching them from the other nodes: leave them running; if all run "      \
                 "and still elect no leader, see 'A lost majority' in docs/manual/recovery.md")                        \
    X(no_majority, "it reaches too few of the other nodes for a majority: start them, or repair the network. If "      \
                   "they are dead for good, run on its machine: sudo skein-setup --recover")                           \
    X(majority_replaced,                                                                                               \
      "too many nodes have a new or copied directory to elect a leader: bring the originals back, or stop "            \
      "this node and run 'skein recover --dir DIR' on it (writes that only the originals had are "                     \
      "lost)")                                                                                                         \
    X(voter_absent, "writes are acknowledged without an absent node, so there may be only one copy: bring it back "    \
                    "before stopping another")                                                                         \
    X(clock_wrong, "its clock is wrong according to most other nodes: set it, preferably with NTP")                    \
    X(clocks_differ, "the nodes' clocks differ and no majority says which is right: set them, preferably with NTP")    \
    X(certificate_expiring, "its certificate or its authority expires within 30 days: renew it (skein help pki)")      \
    X(certificate_refused,                                                                                             \
      "one of its TLS files is missing or of no use, so it keeps what it has: its log says which")                     \
    X(clients_memory,                                                                                                  \
      "its clients are close to their memory limit: find them with CLIENT LIST, or raise clients-memory-max")          \
    X(clients_max, "it has reached its connection limit: close some, or raise clients-max")                            \
    X(no_descriptors,                                                                                                  \
      "it had no file descriptor left: close some connections, or raise the limit (LimitNOFILE, ulimit -n)")           \
    X(log_unread, "nobody reads its log (standard error): lines are lost; read it, or write it to a file")             \
    X(audit_failing,                                                                                                   \
      "it cannot write its audit log, so records are lost: make room, or repair the folder 'audit' in its directory")  \
    X(space_full,                                                                                                      \
      "a space has reached its memory limit: delete keys, or skein space alter NAME option memory-max SIZE")           \
    X(mqtt_dropping, "stored MQTT sessions lose messages for want of room: see MQTT CLIENTS, and KICK id FORGET")      \
    X(link_failing, "an MQTT link cannot store its messages: skein link list says which, and skein link show why")     \
    X(link_zoneless,                                                                                                   \
      "an MQTT link gets times without a zone and cannot use them: see skein link list; give it a zone")               \
    X(link_commas, "an MQTT link gets values with a decimal comma, and cannot store them: see skein link list")        \
    X(link_hidden, "an MQTT link is older than the space that its keys belong to: give its MQTT LINK again")           \
    X(rule_failing, "a rule fails or cannot go on: see skein rule list, and skein rule show NAME for its error")       \
    X(uplink_stalled, "an uplink has delivered nothing for a minute: see INFO uplinks, and its sender's log")          \
    X(uplink_losing,                                                                                                   \
      "an uplink has lost records, or its receiver has rejected some: see INFO uplinks, and skein uplink rejected")    \
    X(connector_failing, "a connector fails on its machine, or is overdue: see skein connector list")                  \
    X(connectors_off,                                                                                                  \
      "its machine runs no connectors, and cannot take one over: systemctl enable --now skein-connectors")             \
    X(log_pinned, "its log cannot be shortened while a space is unavailable, and will fill the disk: repair that "     \
                  "space (skein status)")                                                                              \
    X(peer_behind,                                                                                                     \
      "old log is being kept for a node that is far behind: check its link; it gets a snapshot if it lags further")    \
    X(rollout_stopped, "a rollout has stopped, since too many devices failed: see skein device rollout list, and "     \
                       "resume or remove it")                                                                          \
    X(history_dropping, "its history is full, and the oldest samples have begun to go: if you need them, raise "       \
                        "history-max or memory-max, or make room on the disks")                                        \
    X(disk_small, "its disk is too small for the site's history: remove other files from it, replace it by a "         \
                  "larger one, or lower history-max")                                                                  \
    X(over_share, "a device or a login takes more than its share, and is refused or slowed: see skein device costs")   \
    X(clock_unset,                                                                                                     \
      "its clock has not been set, so readings get wrong times: give it a time server, or a clock battery")            \
    X(address_lost, "its machine has lost its address. After a new router, run on one machine: sudo skein-setup "      \
                    "NEW-ADDRESS --moved OTHER-ADDRESS,OTHER-ADDRESS --virtual-ip NEW-IP")                             \
    X(setup_unfinished, "skein-setup has not finished on its machine. Run there: sudo skein-setup --finish")           \
    X(site_succeeded,                                                                                                  \
      "it is retired, since a recovery or a restore has succeeded its site. Run sudo skein member add in the new "     \
      "site, and that line here with --anew. Its files are kept: see 'Retired machines' in docs/manual/recovery.md")   \
    X(disk_replaced, "it is retired, since another machine has taken its place. Switch it off, or add it again with "  \
                     "--anew. Its files are kept: see 'Retired machines' in docs/manual/recovery.md")                  \
    X(two_sites, "it runs twice since a recovery or a restore, and devices may reach either. Choose one, and switch "  \
                 "the other's machines off: see 'Two sites' in docs/manual/recovery.md")                               \
    X(disk_filling,                                                                                                    \
      "its disk is at least 90 % full, in bytes or in inodes: remove other programs' files, but none in Skein's "      \
      "directory; see docs/manual/full-disk.md")                                                                       \
    X(signing_key_missing,                                                                                             \
      "it lacks its signing key, so a pbft or chain space counts it as faulty, and may not survive "                   \
      "another loss: see 'A lost key' in docs/programming/pbft.md")                                                    \
    X(clock_behind, "the clocks show a date before the site's last write, so the site counts on by itself. Check "     \
                    "it with date. Only if it is right, run: sudo skein time confirm --force now")                     \
    X(retired_ahead, "a retired machine may have writes that the recovery lacks. Look at them before you erase it or " \
                     "add it anew: see 'Retired machines' in docs/manual/recovery.md")                                 \
    X(no_primary, "one of its spaces has no primary, as after a new card, and so stores nothing and runs no rules: "   \
                  "skein status says which, and what to do")                                                           \
    X(node_twice, "two machines run as the same node, as with a cloned card, and one is refused: switch off the one "  \
                  "whose address skein member list lacks. The other nodes' logs have that address")                    \
    X(old_ca_unusable, "its certificate, or the next that it issues, is from the new CA, which devices with only "     \
                       "the old one refuse: finish replacing the CA; sudo skein ca status says what is left")          \
    X(setup_missing, "it announces an address that its machine does not have, and cannot follow a new one since its "  \
                     "file setup is missing. Run there, with its present address: sudo skein-setup ADDRESS")           \
    X(memory_low, "it has little memory left, and stops when that is gone: delete keys, lower the spaces' "            \
                  "memory-max, end other programs on its machine, or give it more memory")

enum sk_trouble {
#define X(name, text) SK_TROUBLE_##name,
    SK_TROUBLES(X)
#undef X
        SK_TROUBLE_COUNT
};

#define SK_DISK_PATIENCE     (2 * SK_S) // before a disk counts as hanging
#define SK_TROUBLE_BIT(name) (UINT64_C(1) << SK_TROUBLE_##name)

const char *sk_trouble_name(enum sk_trouble trouble);
const char *sk_trouble_message(enum sk_trouble trouble);
bool sk_troubles_snapshot_fails(const sk_node *node);
bool sk_troubles_is_unfounded(const sk_node *node); // it has never been part of a cluster, so it has nothing to recover
enum { SK_TROUBLE_TEXT_MAX = 320 };
// The message for the member that has these vitals. It lies in `room`, or is a constant.
const char *sk_trouble_message_of(const sk_node *node, const sk_vitals *vitals, enum sk_trouble trouble,
                                  char room[SK_TROUBLE_TEXT_MAX]);
// Its message, with what else is known. May use `room`.
const char *sk_trouble_text(const sk_node *node, enum sk_trouble trouble, char room[SK_TROUBLE_TEXT_MAX]);
void sk_troubles_note_twin(sk_node *node); // it has refused a machine that has the number of a linked member
void sk_troubles_turn(sk_node *node);
sk_ns sk_troubles_deadline(const sk_troubles *troubles);      // a node without peers may have no other turn
void sk_troubles_look(sk_node *node);                         // checks now
void sk_troubles_names(const sk_node *node, sk_buffer *out);  // with commas between them
void sk_troubles_reply(const sk_node *node, sk_reply *reply); // an array of texts

#endif
