// What a node keeps for its runner (runner.h).
#ifndef SK_SERVER_COMMAND_RUNNER_LINK_H
#define SK_SERVER_COMMAND_RUNNER_LINK_H

#include "base/bytes.h"
#include "base/time.h"
#include "node/health/vitals.h"
#include "wire/connectors.h"

typedef struct sk_runner_login {
    uint8_t key[SK_CONNECTOR_KEY_SIZE];
    char mqtt[64];                       // where connectors find the broker; empty: nowhere
    uint16_t ports[SK_VITALS_PORTS_MAX]; // as in sk_address_vitals
} sk_runner_login;

typedef struct sk_runner_link {
    const sk_runner_login *login; // NULL: no runner gets in
    uint64_t client;              // the id of its connection
    sk_ns heard_at;
    sk_buffer states; // objects of JSON
    bool alerts;
    bool has_ordered; // a change of the definitions, since it started: no runner can know later ones
    uint8_t found;    // as in sk_site_vitals
    // Sets of connectors as in sk_site_vitals, by the definitions of `states_version`.
    uint64_t states_version, holding, working, failing, fresh, no_ca, ready;
    sk_ns *sending_until; // for each definition, from CONNECTOR WATCH; NULL: none has asked

    uint64_t applied, version; // the system space's position when we last looked, and the definitions' version there
    size_t count;
    uint64_t certified; // the version whose addresses the host has

    struct {
        uint64_t id;
        char name[SK_CONNECTOR_NAME_MAX + 1]; // empty: none is under way
        bool sent, answered, passed;
        sk_buffer answer;
    } probe;
} sk_runner_link;

#endif
