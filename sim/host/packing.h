// Compression in the simulator, with the preset `packed`. Its codec is a few lines of its own, so that no trace depends
// on a library's version. Each process draws a codec and a threshold, and some lack a library.
//
// Checked: packed and plain links deliver the same frames. A block holds whole frames of one space that may be packed,
// as many bytes as left the sender's queue; the receiver hands on all of them, and never cuts a link for a block.
#ifndef SIM_HOST_PACKING_H
#define SIM_HOST_PACKING_H

#include "sim/world/world.h"

void sim_packing_configure(sim_computer *computer, sk_node_config *config); // a process starts
sk_packer *sim_packing_open(sim_computer *computer, enum sk_codec codec);
void sim_packing_sent(sim_computer *computer, sk_node_id to, sk_slice frames);
void sim_packing_deliver(sim_computer *computer, sk_node_id from, const sk_frame *frame); // any frame, to its node

#endif
