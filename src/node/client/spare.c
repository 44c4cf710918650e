#include "node/client/spare.h"

#include <stdio.h>
#include "acl/indirect.h"
#include "base/numbers.h"
#include "base/words.h"
#include "wire/connectors.h"

enum { LEAD = 4 }; // a holder has so many times the places of whoever takes one from it

enum use { IDLE, BUSY, LISTENING }; // in the order in which connections are closed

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

static enum use use_of(const sk_client *client)
{
    if (is_mqtt(client)) return client->dialect->shared && client->dialect->shared(client) ? LISTENING : IDLE;
    if (client->wait || client->gates[SK_GATE_SUBSCRIBER] || !sk_list_empty(&client->monitor)) return LISTENING;
    return client->slots.count || client->input_left || client->gates[SK_GATE_TRANSACTION] ? BUSY : IDLE;
}

// A program opens what it needs first, and leaks later. The very newest it is probably still using.
static sk_client *least_needed(const sk_holder *holder)
{
    sk_client *found = NULL;
    enum use least = LISTENING;
    for (sk_list *at = holder->places.previous; at != &holder->places && least != IDLE; at = at->previous) {
        sk_client *client = SK_CONTAINER(at, sk_client, place.link);
        enum use use = use_of(client);
        if (!found && use == IDLE) use = BUSY;
        if (found && use >= least) continue;
        found = client;
        least = use;
    }
    return found;
}

static bool goes_before(const sk_client *one, const sk_client *other)
{
    if ((use_of(one) == LISTENING) != (use_of(other) == LISTENING)) return use_of(other) == LISTENING;
    if (is_mqtt(one) != is_mqtt(other)) return is_mqtt(other);
    return one->place.holder->count > other->place.holder->count;
}

// It may be a fleet.
static bool is_spared(const sk_client *client, const sk_holder *holder)
{
    uint32_t most = client->env->config.clients_max;
    return holder->is_mqtt && (!is_mqtt(client) || holder->count <= most - most / 4);
}

// Whom to close for a client whose holder may come to have `count` places. NULL: nobody.
static sk_client *find_leaked(const sk_client *client, uint32_t count)
{
    const sk_list *large = &client->all->places.large;
    sk_client *found = NULL;
    for (sk_list *at = large->next; at != large; at = at->next) {
        const sk_holder *holder = SK_CONTAINER(at, sk_holder, large);
        if (is_spared(client, holder) || LEAD * count >= holder->count) continue;
        sk_client *one = least_needed(holder);
        if (!found || goes_before(one, found)) found = one;
    }
    // Even a fleet gives way to a login's only connection. That is one device for another.
    const sk_holder *hog = sk_places_hog(&client->all->places);
    if (!found && count == 1 && is_mqtt(client) && hog && hog->count > LEAD) return least_needed(hog);
    return found;
}

static bool is_proven(sk_applicant applicant, const sk_user *user)
{
    return applicant.is_device || applicant.credential == SK_CREDENTIAL_CERTIFICATE ||
           (applicant.credential == SK_CREDENTIAL_PASSWORD && !user->nopass);
}

// How many of the `spare` places may be taken before this client gets none.
static uint32_t spare_for(const sk_client *client, const sk_holder *own, uint32_t spare)
{
    const sk_places *places = &client->all->places;
    uint32_t most = client->env->config.clients_max, programs = places->of_programs;
    bool is_hog = own && own == sk_places_hog(places);
    if (!is_mqtt(client)) return is_hog || programs > most / 3 ? 0 : spare / 2;
    if (!own || own->count <= places->large_above || programs > most / 2) return spare;
    // If a smaller leak got the place that a device leaves, each return of that device would cost the hog another.
    if (!is_hog) return spare - spare / 4;
    return programs > most / 3 ? spare / 2 : 0;
}

static bool finds_room(const sk_client *client, sk_applicant applicant, const sk_user *user)
{
    if (applicant.replaces) return true;
    const sk_places *places = &client->all->places;
    const sk_holder *own = applicant.is_device ? NULL : sk_places_holder(places, applicant.user, is_mqtt(client));
    uint32_t most = client->env->config.clients_max, beyond = places->taken - most;
    uint32_t spare = (uint32_t)sk_min(most / SK_CLIENTS_SPARE_PART, places->spare_max);
    uint32_t allowed = spare_for(client, own, spare), left = allowed > beyond ? allowed - beyond : 0;
    if (left && beyond < spare / 2) return true;
    sk_client *leaked = is_proven(applicant, user) ? find_leaked(client, (own ? own->count : 0) + 1 + left) : NULL;
    if (!leaked || (left && use_of(leaked) == LISTENING)) return left > 0;
    dismiss(leaked, leaked->place.holder->user, "closed to make room, since clients-max is reached");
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
