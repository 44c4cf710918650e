#include "node/client/spare.h"

#include <stdio.h>
#include "acl/indirect.h"
#include "base/numbers.h"
#include "base/words.h"
#include "wire/connectors.h"

enum {
    LEAD = 4,       // the hog has so many times the places of whoever takes one from it
    CANDIDATES = 8, // of the hog's connections, among which the longest silent is closed
};

static bool is_mqtt(const sk_client *client)
{
    return !sk_client_has_slots(client);
}

uint32_t sk_clients_hog(const sk_clients *clients)
{
    const sk_holder *hog = sk_places_hog(&clients->places);
    return hog ? hog->user : 0;
}

// The refusal says `what`, and names the hog.
static void dismiss(sk_client *client, uint32_t user, const char *what)
{
    sk_users *users = client->all->users;
    uint32_t hog = sk_clients_hog(client->all);
    char why[SK_REFUSED_TEXT_SIZE];
    (void)snprintf(why, sizeof why, "%s%s%s", what, hog ? SK_HOG_WORDS : "", hog ? sk_users_name(users, hog) : "");
    sk_place_leave(&client->all->places, &client->place);
    if (client->dialect->dismiss) {
        client->dialect->dismiss(client, why);
        return;
    }
    sk_refused refused = {.action = "connection",
                          .user = sk_slice_text(sk_users_name(users, user)),
                          .address = client->address,
                          .why = why};
    char shown[2 * SK_REFUSED_TEXT_SIZE];
    if (sk_refused_add(&users->refused_table, client->env->now, &refused))
        sk_log(client->env->sink, SK_LOG_WARN, "msg=\"client refused: %s\" from=%s",
               sk_log_escape(shown, sizeof shown, sk_slice_text(why)), client->address);
    sk_client_close(client);
}

// A leaked connection is silent, unlike the one that its program has used from the start. Those that are looked at go to
// the back, so that the next search sees others.
static sk_client *most_silent(sk_holder *holder)
{
    sk_client *found = NULL;
    for (int i = 0; i < CANDIDATES; i++) {
        sk_client *client = SK_CONTAINER(holder->places.next, sk_client, place.link);
        if (!found || client->active < found->active) found = client;
        sk_list_remove(&client->place.link);
        sk_list_push_back(&holder->places, &client->place.link);
    }
    return found;
}

static bool is_proven(sk_applicant applicant, const sk_user *user)
{
    return applicant.is_device || applicant.credential == SK_CREDENTIAL_CERTIFICATE ||
           (applicant.credential == SK_CREDENTIAL_PASSWORD && !user->nopass);
}

// How many of the spare places may be taken before this applicant gets none.
static uint32_t spare_for(const sk_client *client, sk_applicant applicant, bool is_hog)
{
    const sk_clients *clients = client->all;
    uint32_t most = clients->env->config.clients_max;
    uint32_t spare = (uint32_t)sk_min(most / SK_CLIENTS_SPARE_PART, clients->places.spare_max);
    bool yields = is_mqtt(client) && clients->places.of_programs > most / 2;              // programs, to devices
    if (yields && sk_user_by_id(&clients->users->table, SK_USER_ANONYMOUS)) return spare; // nobody has to log in
    if (applicant.replaces) return spare / 2 + spare / 8;                                 // it gives one back at once
    return is_hog && !yields ? 0 : spare / 2;
}

static bool finds_room(const sk_client *client, sk_applicant applicant, const sk_user *user)
{
    const sk_places *places = &client->all->places;
    const sk_holder *own = applicant.is_device ? NULL : sk_places_holder(places, applicant.user, is_mqtt(client));
    sk_holder *hog = sk_places_hog(places);
    if (places->taken < client->env->config.clients_max + spare_for(client, applicant, hog && hog == own)) return true;
    if (!hog || applicant.replaces || !is_proven(applicant, user) || LEAD * (own ? own->count + 1 : 1) >= hog->count)
        return false;
    dismiss(most_silent(hog), hog->user, "closed to make room, since clients-max is reached");
    return true;
}

static bool looks_after_site(const sk_user *user)
{
    return sk_acl_is_administrator(user) || sk_text_begins(sk_slice_text(user->name), sk_slice_text(SK_CONNECTOR_USER));
}

bool sk_client_lacks_place(sk_client *client, sk_applicant applicant)
{
    const sk_user *user = sk_user_by_id(&client->all->users->table, applicant.user);
    if (applicant.user == SK_USER_ANONYMOUS) applicant.user = SK_USER_DEFAULT;
    if (client->needs_no_place) return false;
    if (!client->place.holder && client->all->places.taken >= client->env->config.clients_max) {
        if (client->is_local_spare && looks_after_site(user)) return false; // the host counts these
        if (!finds_room(client, applicant, user)) {
            client->all->rejected++;
            dismiss(client, applicant.user, "clients-max is reached");
            return true;
        }
    }
    sk_place_take(&client->all->places, &client->place, applicant.is_device ? SK_USER_DEVICE : applicant.user,
                  is_mqtt(client));
    return false;
}
