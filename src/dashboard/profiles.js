// The built-in profiles. profiles.json has their rights and entities as `skein` reads them; script/profiles writes it.
import { ask, get } from "./client.js";
import { encode } from "./elements.js";

/** @type {Choices} */
export const FAMILIES = [["tasmota", "Tasmota"], ["shelly", "Shelly Plus, Pro, Gen3 or later"], ["shelly-gen1", "Shelly, first generation"], ["esphome", "ESPHome"]];

/** @param {string} words @param {Record<string, string | number>} values */
const filled = (words, values) => encode(words).replace(/\{(id|host|port|password)\}/g, (all, name) => String(values[name] ?? all));

// Returns the profile, once its user exists. One that exists stays as it is, since the owner may have narrowed it.
/** @param {string} name @param {string} id @param {Act} act */
export async function prepareProfile(name, id, act) {
  /** @type {Profile} */
  const profile = (await (await get("profiles.json")).json())[name];
  if (profile.refused_ids.includes(id)) throw new Error("The topics of other devices begin so: choose another id.");
  if (!(await ask(["ACL", "USERS"])).includes(profile.user)) await act(["ACL", "SETUSER", profile.user, "on", ...profile.rights]);
  return profile;
}

/** @param {Profile} profile @param {string} id @param {Act} act */
export async function declareProfile({ name, user, entities }, id, act) {
  try {
    for (const words of entities) await act(["DEVICE", "ENTITY", id, ...words.map((word) => filled(word, { id })), "SOURCE", user]);
  } catch (error) {
    throw new Error(`${error.message.replace(/\.$/, "")}. It lacks readings until you say: skein device set ${id} --profile ${name}`);
  }
}

// Few such devices can check the site's certificate. 0: no listener is without TLS, or the user may not know.
export const plainPortOf = () => ask(["CONFIG", "GET", "mqtt-listeners"]).then(([, all]) => Number(all.match(/(?:^|,)\s*mqtt:\/\/[^\s,]*:(\d+)/)?.[1] ?? 0), () => 0);

/** @param {Profile} profile @param {Record<string, string | number>} values */
export const setupOf = (profile, values) => filled(profile.setup.join("\n"), values);
