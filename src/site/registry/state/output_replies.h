// Outputs as people are told of them (outputs.h): who wants what, and what is wrong.
#ifndef SK_SITE_REGISTRY_STATE_OUTPUT_REPLIES_H
#define SK_SITE_REGISTRY_STATE_OUTPUT_REPLIES_H

#include "redis/arguments.h"
#include "site/registry/state/output_rows.h"

size_t sk_outputs_reply(sk_command_call *call, sk_slice id); // writes a map for each output; returns how many
// Appends what rules have yet to order of the device, as a patch. False: there is nothing.
bool sk_outputs_append_owed(const sk_keyspace *keyspace, sk_slice id, sk_buffer *out);
// Appends a sentence about the switch, such as "its rule frost is blind, so it stays as it is".
void sk_output_explain(const sk_keyspace *keyspace, sk_slice id, sk_slice key, enum sk_output_trouble trouble,
                       sk_buffer *out);

#endif
