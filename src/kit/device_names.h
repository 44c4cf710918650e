// People know a device by its name, and requests need its id. Results live in the arena.
// A user who may not search the registry gets no error here: the word is then taken for an id.
#ifndef SK_KIT_DEVICE_NAMES_H
#define SK_KIT_DEVICE_NAMES_H

#include "kit/request.h"

// The word itself if it is an id, or no device's name. NULL: the server has failed, as when several have that name.
const char *sk_device_id_of(sk_server *server, sk_arena *arena, sk_slice word);
// The two steps of sk_device_id_of, for a caller that knows of more devices, or rules some out.
// True: the word is one device's id and another's name. The id counts, and standard error has been told so.
bool sk_device_ids_add(sk_server *server, sk_slice word, sk_word_list *ids);
const char *sk_device_ids_choose(sk_server *server, sk_slice word, sk_word_list *ids);

// Says how this id and name, which may be NULL, would clash with another device's name or id. NULL: they would not.
const char *sk_device_clash(sk_server *server, sk_arena *arena, const char *id, const char *name);

// The name, fit for a terminal; empty if it is absent or hidden. This ends the server's last reply, but sets no failure.
const char *sk_device_name_of(sk_server *server, sk_arena *arena, sk_slice id);
const char *sk_device_called(sk_server *server, sk_arena *arena, const char *id); // that name, or else the id

#endif
