// The words of `skein device`. Each returns an exit code.
#ifndef SK_CLI_DEVICE_WORDS_H
#define SK_CLI_DEVICE_WORDS_H

#include "cli/device/session.h"

int sk_device_run_with_secret(sk_device_session *session); // login.c: add, secret, invite
int sk_device_run_certificate(sk_device_session *session);
int sk_device_run_revoke(sk_device_session *session);
int sk_device_run_list(sk_device_session *session); // list.c: list, find, export
int sk_device_run_show(sk_device_session *session);
int sk_device_run_import(sk_device_session *session);                                     // import.c
int sk_device_run_all(sk_device_session *session);                                        // all.c
int sk_device_run_rollout(sk_device_session *session);                                    // rollout.c
int sk_device_run_orders(sk_device_session *session);                                     // orders.c
int sk_device_run_release(sk_device_session *session);                                    // release, discard
int sk_device_check_patch(sk_device_session *session, const char *id, const char *patch); // before it is desired
int sk_device_run_switch(sk_device_session *session);                                     // switch.c
int sk_device_run_replace(sk_device_session *session);                                    // replace.c
int sk_device_run_clear(sk_device_session *session);                                      // clear.c
int sk_device_run_costs(sk_device_session *session);                                      // costs.c

int sk_device_run_discover(sk_device_session *session); // readings.c
int sk_device_run_reading(sk_device_session *session);
void sk_device_add_readings(sk_device_session *session, json_t *device); // for show
void sk_device_print_readings(const json_t *device);

#endif
