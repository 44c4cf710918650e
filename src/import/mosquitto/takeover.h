// One run of `skein import mosquitto`. It reads all files, checks what it has made of them against the cluster, and only
// then writes. A rehearsal is the same run without the writes. Each write can be repeated, so a second run completes a
// first.
//
//   files.c          finds and reads the files
//   certificates.c   those of listeners and bridges
//   accounts.c       users: planned, checked, written
//   items.c          retained messages and sessions, likewise
//   import.c         the order of it all, and the report
#ifndef SK_IMPORT_MOSQUITTO_TAKEOVER_H
#define SK_IMPORT_MOSQUITTO_TAKEOVER_H

#include "kit/server.h"
#include "import/mosquitto/bridges.h"

// A user that Skein is to have.
typedef struct sk_takeover_account {
    sk_place place;
    sk_slice name, hash;
    sk_slice login;    // once it is checked: the rules that come before its topics
    sk_buffer topics;  // its rules, each after a blank
    uint8_t listeners; // a bit for each of sk_takeover.taken at which it logs in
    bool refused;
} sk_takeover_account;

// A file that the run makes.
typedef struct sk_takeover_output {
    const char *path;
    sk_slice bytes;
} sk_takeover_output;

typedef struct sk_takeover {
    const char *path, *bridge_file;
    const char *database; // NULL: there is none
    bool dry, revives;
    bool has_config; // else only a database
    bool offline;    // a rehearsal that has found no cluster
    sk_ring kept;    // of sk_buffer: files and their names
    sk_remarks remarks;
    sk_mosquitto_config config;
    sk_mosquitto_listener *taken[8];
    sk_mosquitto_users known[8]; // what the files of each of those say
    size_t taken_count;
    sk_ring accounts, items, outputs;
    sk_server skein;
    size_t users, retained, sessions, queued, present, bridges;
} sk_takeover;

// ---- files.c. What these return lasts as long as the run ----

sk_slice sk_takeover_keep(sk_takeover *job, sk_buffer bytes);
const char *sk_takeover_join(sk_takeover *job, sk_slice folder, sk_slice name);
const char *sk_takeover_absolute(sk_takeover *job, const char *path);
sk_slice sk_takeover_folder_of(const char *path); // with its slash; empty if it names none
// Where the file is that mosquitto.conf calls `folder`/`name`. If it is nowhere: that name.
const char *sk_takeover_locate(sk_takeover *job, sk_slice folder, sk_slice name);
sk_slice sk_takeover_read_text(sk_takeover *job, const char *path); // a failure is a fatal remark
void sk_takeover_read_given(sk_takeover *job);    // `path`: into `config`, or into `items` if it is a database
void sk_takeover_read_database(sk_takeover *job); // the one that `config` names
void sk_takeover_write_outputs(sk_takeover *job);

// ---- certificates.c ----

// Gives listeners and bridges the real names of their files, and opens those as they will.
void sk_takeover_check_certificates(sk_takeover *job);

// ---- accounts.c, in the order of their use ----

void sk_takeover_plan_users(sk_takeover *job);
void sk_takeover_plan_bridge_users(sk_takeover *job); // once the bridges have their client ids
void sk_takeover_check_users(sk_takeover *job);
void sk_takeover_write_users(sk_takeover *job);
void sk_takeover_list_users(sk_takeover *job); // gives the listeners their users=
// Whether the ACL file let the publisher of this retained message write it; true if that is unknown.
bool sk_takeover_may_have_published(const sk_takeover *job, const sk_mosquitto_item *item);

// ---- items.c ----

void sk_takeover_plan_items(sk_takeover *job); // also gives each bridge its client ids
void sk_takeover_write_items(sk_takeover *job);

void sk_takeover_append_literal(sk_buffer *out, sk_slice text); // as a glob pattern that matches only itself

// ---- announcements.c ----

void sk_takeover_read_announcements(sk_takeover *job);

#endif
