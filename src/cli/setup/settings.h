// The node's settings. skeind says which are in effect. Changes are made to a copy of the file's text, and saved all at
// once, so that a power cut leaves either the old file or the new one.
#ifndef SK_CLI_SETUP_SETTINGS_H
#define SK_CLI_SETUP_SETTINGS_H

#include "cli/setup/job.h"

void sk_setup_load_settings(sk_setup_job *job);                         // sets the job's `dir` and `port` too
const char *sk_setup_setting(const sk_setup_job *job, const char *key); // with the changes so far
void sk_setup_configure(sk_setup_job *job, const char *key, const char *value);
void sk_setup_save_settings(sk_setup_job *job);
// Saves any changes, and restarts the node with them. False: it does not start so, and has its old settings again.
bool sk_setup_restart_if_changed(sk_setup_job *job);

// The flags of skeind that put the node at the job's address, each followed by its value.
sk_word_list sk_setup_network_flags(const sk_setup_job *job);
// Moves the listeners that are bound to the host of `advertised` to the job's address.
const char *sk_setup_move_listeners(const sk_setup_job *job, const char *listeners, const char *advertised);
const char *sk_setup_new_mqtt_port(const sk_setup_job *job); // the mqtt-port that a new node gets

void sk_setup_check_options(sk_setup_job *job);     // fails unless skeind takes --labels and --listeners
void sk_setup_configure_options(sk_setup_job *job); // applies --labels and --listeners
void sk_setup_configure_address(sk_setup_job *job);
void sk_setup_configure_plain_port(sk_setup_job *job);              // as --plain-port says, if it is given
void sk_setup_open_plain_port(sk_setup_job *job, const char *port); // keeps the node's other listeners
void sk_setup_forget_cluster(sk_setup_job *job);                    // removes what named the cluster before, and saves

#endif
