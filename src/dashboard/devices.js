// The registry: devices by presence, a search, and rollouts.
import { askAll, fieldsOf, literally, nextOf, PAGE, paging, sure } from "./client.js";
import { costs } from "./costs.js";
import { device, TONES } from "./device.js";
import { drawAddDevice } from "./device_forms.js";
import { hasWords, readDirectory } from "./directory.js";
import { card, choice, code, count, goTo, make, meter, nothing, pager, problem, quiet, since, table, tag, text } from "./elements.js";
import { capital } from "./model.js";

const TERMS_MAX = 16;
const BY_PATTERN = ["id", "name", "model", "firmware"];
const fields = [
  { name: "by", label: "Search by", options: ["anything", ...BY_PATTERN, "kind", "capability", "label", "place", "via"] },
  { name: "match", label: "Search devices" },
];

/** @param {State} state @returns {["DEVICE", "FIND", ...Word[]]} */
function searchOf({ by, match, presence, after }) {
  const condition = match ? [by, BY_PATTERN.includes(by) && !/[*?[]/.test(match) ? `*${literally(match)}*` : match] : [];
  return ["DEVICE", "FIND", ...(presence ? ["PRESENCE", presence] : []), ...condition, ...paging(after), "FULL"];
}

// The registry finds a place or a kind only by its whole name, so the directory says which have these words.
/** @param {State} state */
async function find(state) {
  const { by = "anything", match } = state, isWide = by === "anything" && match, all = isWide ? await readDirectory() : [];
  /** @param {DeviceText} field */
  const termsOf = (field) => [...new Set(all.map((one) => one[field]))].filter((term) => term && hasWords(term, match)).slice(0, TERMS_MAX).map((term) => ({ by: field, match: term }));
  const searches = isWide ? [...BY_PATTERN.map((field) => ({ by: field })), ...termsOf("place"), ...termsOf("kind")] : [{}];
  const found = (await askAll(searches.map((search) => searchOf({ ...state, ...search })))).flatMap((reply) => sure(reply).map(fieldsOf));
  return [...new Map(found.map((one) => [one.id, one])).values()].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** @param {Device[] | Error} list */
function drawList(list) {
  if (list instanceof Error) return problem(list);
  const rows = list.slice(0, PAGE).map((one) => [
    [goTo("devices", { id: one.id }, text(one.id)), one.name && quiet([" ", text(one.name, 60)])],
    tag(TONES[one.presence], one.presence), since(one.since), one.kind && text(one.kind, 40), one.place && text(one.place, 60),
    one.disabled ? tag("none", "disabled") : !one.synced && tag("warn", "differs"),
  ]);
  return [rows.length ? table(["Device", "Presence", "Since", "Kind", "Place", "Twin"], rows) : nothing("No device found."), pager(nextOf(list, "id"))];
}

/** @param {DeviceStats} stats */
function headlineOf(stats) {
  if (!stats) return { title: "Devices" };
  if (!stats.devices) return { title: "No devices yet", detail: "A device gets a login of its own, a twin and a presence." };
  const all = `${count(stats.devices)} device${stats.devices > 1 ? "s" : ""}`, detail = `${count(stats.online)} online, ${count(stats.sleeping)} sleeping.`;
  return stats.lost ? { tone: "warn", title: `${count(stats.lost)} of ${all} ${stats.lost > 1 ? "are" : "is"} lost`, detail } : { title: all, detail };
}

/** @param {Rollout} rollout */
function rowOfRollout(rollout) {
  const { name, state, patch, devices: all, done } = rollout, failed = rollout.failed + rollout["timed-out"] + rollout.lost;
  return [text(name), tag({ running: "good", stopped: "bad", paused: "warn" }[state] ?? "none", state), code(patch, 120),
    meter([["good", done], ["bad", failed], ["none", rollout["under-way"]]], all), `${count(done)} of ${count(all)}`, count(failed)];
}

/** @param {State} state @returns {Promise<View>} */
export async function devices(state) {
  if (state.id) return device(state);
  if (state.show === "costs") return costs();
  const [[counts, rollouts], found] = await Promise.all([askAll([["DEVICE", "STATS"], ["DEVICE", "ROLLOUTS"]]), find(state).catch((/** @type {Error} */ error) => error)]);
  const stats = counts instanceof Error ? null : fieldsOf(counts);
  if (!stats) sure(found);
  const filters = [null, .../** @type {Presence[]} */ (Object.keys(TONES))].map((presence) => choice((state.presence ?? null) === presence, { presence, after: null },
    capital(presence ?? "all"), stats && quiet(` ${count(stats[presence ?? "devices"])}`)));
  return {
    ...headlineOf(stats),
    buttons: [goTo("devices", { show: "costs" }, "Costliest devices"), drawAddDevice("primary")],
    fields,
    cards: [
      Array.isArray(rollouts) && rollouts.length > 0 && card("full", "Rollouts",
        table(["Rollout", "State", "Desired", "Progress", "#Done", "#Failed"], rollouts.map(fieldsOf).map(rowOfRollout))),
      card("full", null, make("div", "choices", filters), drawList(found)),
    ],
  };
}
