// Describes a peer frame for traces, such as "VOTE term 5 last 12@4".
#ifndef SIM_WORLD_FRAME_TEXT_H
#define SIM_WORLD_FRAME_TEXT_H

#include "sim/world/recorder.h"

enum sim_topic sim_frame_text(const sim_world *world, const sk_frame *frame, sk_buffer *out);
// The payload of a PROTOCOL frame, as its space's protocol describes it.
sk_message_facts sim_message_text(const sim_world *world, const sk_frame *frame, sk_buffer *out);

#endif
