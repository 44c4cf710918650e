// The system space's machine: a key space with the nodes' own records (node/N) and the catalogue as one value. So both
// are in its snapshots and its digest.
#ifndef SK_NODE_CATALOGUE_MACHINE_H
#define SK_NODE_CATALOGUE_MACHINE_H

#include "node/catalogue/catalogue.h"
#include "protocol/machine.h"

extern const sk_space_kind sk_space_kind_system;

sk_machine *sk_catalogue_machine_open(void);
sk_keyspace_facts sk_catalogue_machine_facts(const sk_machine *machine);
const sk_keyspace *sk_catalogue_machine_keyspace(const sk_machine *machine);
void sk_catalogue_machine_remove_connectors(sk_machine *machine); // in a restore
void sk_catalogue_machine_forget_backups(sk_machine *machine);    // see backups.h
// The applied catalogue. `*changes` counts changes since the start, including installed snapshots.
const sk_catalogue *sk_catalogue_machine_get(const sk_machine *machine, uint64_t *changes);

// A value of the key space; borrowed until the next change. False: there is none.
bool sk_catalogue_machine_find(const sk_machine *machine, sk_slice key, sk_slice *value);
// Replaces the catalogue, in a machine that is no replica yet.
void sk_catalogue_machine_set(sk_machine *machine, const sk_catalogue *catalogue);
void sk_catalogue_machine_put(sk_machine *machine, sk_slice key, sk_slice value); // likewise, any value

#endif
