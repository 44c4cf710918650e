// All kinds of fault. The class decides which failure models allow one (sim/config/preset.h). A RATE fault is drawn for
// each frame, turn or operation; a STRIKE is injected by the nemesis at a moment it picks.
#ifndef SIM_CONFIG_FAULT_H
#define SIM_CONFIG_FAULT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum sim_fault_class {
    SIM_CLASS_TIMING,           // delays, pauses, slow disks, drifting clocks
    SIM_CLASS_LINK,             // loss, duplicates, detectable corruption, partitions, resets
    SIM_CLASS_CRASH,            // a process ends and starts again on what its disk has synced
    SIM_CLASS_STORAGE,          // errors of the disk, and bytes that change at rest
    SIM_CLASS_SEND_OMISSION,    // a process loses messages that it sends
    SIM_CLASS_RECEIVE_OMISSION, // ... or that it should receive
    SIM_CLASS_WALL,             // wrong wall clocks
    SIM_CLASS_CLIENT,
    SIM_CLASS_LOSS,     // mergeable spaces only: weeks offline, an old disk
    SIM_CLASS_OPERATOR, // replaced, restored or copied data directories
    SIM_CLASS_MEMBERS,  // changes of members and leaders; only in the preset `churn`
    SIM_CLASS_END
};

enum sim_fault_domain { SIM_DOMAIN_NETWORK, SIM_DOMAIN_DISK, SIM_DOMAIN_PROCESS, SIM_DOMAIN_CLOCK, SIM_DOMAIN_CLIENT };

#define SIM_FAULTS(X)                                                            \
    X(NET_DELAY, "net-delay", NETWORK, TIMING, RATE)                             \
    X(NET_TAIL, "net-tail-delay", NETWORK, TIMING, RATE)                         \
    X(NET_LOSS, "net-loss", NETWORK, LINK, RATE)                                 \
    X(NET_DUPLICATE, "net-duplicate", NETWORK, LINK, RATE)                       \
    X(NET_REPLAY, "net-replay-old", NETWORK, LINK, RATE)                         \
    X(NET_REORDER, "net-reorder", NETWORK, TIMING, RATE)                         \
    X(NET_CORRUPT, "net-corrupt", NETWORK, LINK, RATE)                           \
    X(NET_TRUNCATE, "net-truncate", NETWORK, LINK, RATE)                         \
    X(NET_CLOG, "net-clog", NETWORK, TIMING, STRIKE)                             \
    X(NET_SWIZZLE, "net-swizzle", NETWORK, TIMING, STRIKE)                       \
    X(NET_SLOW_LINK, "net-slow-link", NETWORK, TIMING, STRIKE)                   \
    X(NET_BANDWIDTH, "net-bandwidth", NETWORK, TIMING, STRIKE)                   \
    X(NET_CAPACITY, "net-capacity", NETWORK, TIMING, STRIKE)                     \
    X(NET_MTU, "net-mtu-cut", NETWORK, LINK, STRIKE)                             \
    X(NET_ISOLATE, "partition-one", NETWORK, LINK, STRIKE)                       \
    X(NET_HALVES, "partition-halves", NETWORK, LINK, STRIKE)                     \
    X(NET_LEADER, "partition-leader", NETWORK, LINK, STRIKE)                     \
    X(NET_BRIDGE, "partition-bridge", NETWORK, LINK, STRIKE)                     \
    X(NET_RING, "partition-ring", NETWORK, LINK, STRIKE)                         \
    X(NET_RANDOM, "partition-random", NETWORK, LINK, STRIKE)                     \
    X(NET_ONE_WAY, "partition-one-way", NETWORK, LINK, STRIKE)                   \
    X(NET_FLAP, "partition-flapping", NETWORK, LINK, STRIKE)                     \
    X(NET_BY_KIND, "partition-by-message-kind", NETWORK, LINK, STRIKE)           \
    X(NET_RESET, "connection-reset", NETWORK, LINK, STRIKE)                      \
    X(NET_HALF_OPEN, "connection-half-open", NETWORK, LINK, STRIKE)              \
    X(NET_REFUSED, "connection-refused", NETWORK, LINK, STRIKE)                  \
    X(NET_SLOW_ACCEPT, "connection-slow-accept", NETWORK, LINK, RATE)            \
    X(DISK_SLOW, "disk-slow", DISK, TIMING, STRIKE)                              \
    X(DISK_STALL, "disk-stall", DISK, TIMING, STRIKE)                            \
    X(DISK_SYNC_STALL, "disk-sync-stall", DISK, TIMING, STRIKE)                  \
    X(DISK_WRITE_ERROR, "disk-write-error", DISK, STORAGE, STRIKE)               \
    X(DISK_SYNC_ERROR, "disk-sync-error", DISK, STORAGE, STRIKE)                 \
    X(DISK_READ_ERROR, "disk-read-error", DISK, STORAGE, STRIKE)                 \
    X(DISK_OPEN_ERROR, "disk-open-error", DISK, STORAGE, STRIKE)                 \
    X(DISK_NAME_ERROR, "disk-name-error", DISK, STORAGE, STRIKE)                 \
    X(DISK_READ_ONLY, "disk-read-only", DISK, STORAGE, STRIKE)                   \
    X(DISK_FULL, "disk-full", DISK, STORAGE, STRIKE)                             \
    X(DISK_QUOTA, "disk-quota", DISK, STORAGE, STRIKE)                           \
    X(DISK_SHORT, "disk-short-write", DISK, STORAGE, RATE)                       \
    X(DISK_POWER, "disk-unsynced-lost", DISK, CRASH, RATE)                       \
    X(DISK_TORN, "disk-torn-write", DISK, CRASH, RATE)                           \
    X(DISK_BIT_FLIP, "disk-bit-flip", DISK, STORAGE, STRIKE)                     \
    X(DISK_ZERO, "disk-zeroed-sector", DISK, STORAGE, STRIKE)                    \
    X(DISK_GARBAGE, "disk-garbage-sector", DISK, STORAGE, STRIKE)                \
    X(DISK_SWAP_SECTOR, "disk-swapped-sectors", DISK, STORAGE, STRIKE)           \
    X(DISK_COPY_SECTOR, "disk-misdirected-sector", DISK, STORAGE, STRIKE)        \
    X(DISK_SWAP_FILES, "disk-swapped-files", DISK, STORAGE, STRIKE)              \
    X(DISK_CUT, "disk-file-cut", DISK, STORAGE, STRIKE)                          \
    X(DISK_LOSE_FILE, "disk-file-lost", DISK, STORAGE, STRIKE)                   \
    X(DISK_ZERO_FILE, "disk-file-zeroed", DISK, STORAGE, STRIKE)                 \
    X(DISK_FOREIGN_FILE, "disk-file-of-another-node", DISK, STORAGE, STRIKE)     \
    X(DISK_DISASTER, "disks-ruined", DISK, STORAGE, RATE)                        \
    X(KILL, "process-kill", PROCESS, CRASH, STRIKE)                              \
    X(POWER, "power-cut", PROCESS, CRASH, STRIKE)                                \
    X(POWER_ALL, "power-cut-all", PROCESS, CRASH, STRIKE)                        \
    X(CRASH_LOOP, "crash-loop", PROCESS, CRASH, STRIKE)                          \
    X(CRASH_RECOVERY, "crash-in-recovery", PROCESS, CRASH, STRIKE)               \
    X(KILL_LEADER, "kill-leader", PROCESS, CRASH, STRIKE)                        \
    X(STOP_CLEAN, "clean-stop", PROCESS, CRASH, STRIKE)                          \
    X(CONFIG, "config-changed", PROCESS, CRASH, RATE)                            \
    X(PAUSE, "process-pause", PROCESS, TIMING, STRIKE)                           \
    X(PAUSE_LEADER, "pause-leader", PROCESS, TIMING, STRIKE)                     \
    X(PAUSE_ALL, "pause-all", PROCESS, TIMING, STRIKE)                           \
    X(SUSPEND, "machine-suspend", PROCESS, TIMING, STRIKE)                       \
    X(SLOW_CPU, "slow-cpu", PROCESS, TIMING, STRIKE)                             \
    X(SEND_OMISSION, "send-omission", PROCESS, SEND_OMISSION, STRIKE)            \
    X(RECEIVE_OMISSION, "receive-omission", PROCESS, RECEIVE_OMISSION, STRIKE)   \
    X(CLOCK_DRIFT, "clock-drift", CLOCK, TIMING, RATE)                           \
    X(CLOCK_WALL_JUMP, "clock-wall-jump", CLOCK, WALL, STRIKE)                   \
    X(CLOCK_WALL_STROBE, "clock-wall-strobe", CLOCK, WALL, STRIKE)               \
    X(CLOCK_WALL_1970, "clock-wall-1970", CLOCK, WALL, STRIKE)                   \
    X(CLOCK_BOOT_ZERO, "clock-boot-restarted", CLOCK, CRASH, RATE)               \
    X(TIMER_LATE, "timer-late", CLOCK, TIMING, RATE)                             \
    X(TIMER_EARLY, "timer-early", CLOCK, TIMING, RATE)                           \
    X(TIMER_COALESCED, "timer-coalesced", CLOCK, TIMING, RATE)                   \
    X(CLIENT_TIMEOUT, "client-timeout", CLIENT, CLIENT, RATE)                    \
    X(CLIENT_SWITCH, "client-switch-node", CLIENT, CLIENT, RATE)                 \
    X(CLIENT_ABANDON, "client-abandon", CLIENT, CLIENT, RATE)                    \
    X(CLIENT_RETRY, "client-retry", CLIENT, CLIENT, RATE)                        \
    X(CLIENT_DUPLICATE, "client-duplicate-id", CLIENT, CLIENT, RATE)             \
    X(CLIENT_SLOW_READ, "client-slow-read", CLIENT, CLIENT, RATE)                \
    X(CLIENT_PIPELINE, "client-pipeline", CLIENT, CLIENT, RATE)                  \
    X(CLIENT_HUGE, "client-huge-value", CLIENT, CLIENT, RATE)                    \
    X(CLIENT_HOT_KEY, "client-hot-key", CLIENT, CLIENT, RATE)                    \
    X(CLIENT_BURST, "client-idle-burst", CLIENT, CLIENT, RATE)                   \
    X(CLIENT_DRIBBLE, "client-byte-dribble", CLIENT, CLIENT, RATE)               \
    X(ASLEEP, "asleep-for-weeks", PROCESS, LOSS, STRIKE)                         \
    X(RESTORE, "backup-restored", PROCESS, LOSS, STRIKE)                         \
    X(OPERATOR_REPLACE, "disk-replaced", PROCESS, OPERATOR, STRIKE)              \
    X(OPERATOR_BACKUP, "old-backup-put-back", PROCESS, OPERATOR, STRIKE)         \
    X(OPERATOR_COPY, "directory-copied", PROCESS, OPERATOR, STRIKE)              \
    X(OPERATOR_SWAP, "other-directory-of-its-number", PROCESS, OPERATOR, STRIKE) \
    X(CLOCK_WALL_FAR, "clock-wall-far", CLOCK, WALL, STRIKE)                     \
    X(CLIENT_COSTLY, "client-costly-requests", CLIENT, CLIENT, RATE)             \
    X(CLIENT_UNREAD, "client-reads-nothing", CLIENT, CLIENT, RATE)               \
    X(CLIENT_UNFINISHED, "client-finishes-nothing", CLIENT, CLIENT, RATE)        \
    X(ROLLING_RESTART, "rolling-restart", PROCESS, CRASH, STRIKE)                \
    X(OPERATOR_REFOUND, "cluster-founded-again", PROCESS, OPERATOR, RATE)        \
    X(DISK_ROT, "disk-rot-while-running", DISK, STORAGE, STRIKE)                 \
    X(MEMBER_ADD, "member-added", PROCESS, MEMBERS, STRIKE)                      \
    X(MEMBER_REMOVE, "member-removed", PROCESS, MEMBERS, STRIKE)                 \
    X(MEMBER_REPLACE, "member-replaced", PROCESS, MEMBERS, STRIKE)               \
    X(MEMBER_PROMOTE, "member-promoted", PROCESS, MEMBERS, STRIKE)               \
    X(MEMBER_DEMOTE, "member-demoted", PROCESS, MEMBERS, STRIKE)                 \
    X(MEMBER_MOVE, "member-moved", PROCESS, MEMBERS, STRIKE)                     \
    X(MEMBER_TRANSFER, "leadership-transferred", PROCESS, MEMBERS, STRIKE)       \
    X(MEMBER_BATTERY, "battery-low", PROCESS, MEMBERS, STRIKE)                   \
    X(MEMBER_AMBUSH, "partition-at-member-change", PROCESS, MEMBERS, RATE)

enum sim_fault {
#define X(name, text, domain, class, when) SIM_FAULT_##name,
    SIM_FAULTS(X)
#undef X
        SIM_FAULT_END
};

const char *sim_fault_name(enum sim_fault fault);
enum sim_fault_class sim_fault_class_of(enum sim_fault fault);
enum sim_fault_domain sim_fault_domain_of(enum sim_fault fault);
bool sim_fault_strikes(enum sim_fault fault); // the nemesis picks the moment

#endif
