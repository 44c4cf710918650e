// The registry: devices by presence, a search, and one device with its twin.
import { askAll, fieldsOf, nextOf, PAGE, paging, pairsOf, sure } from "./client.js";
import { ago, card, choice, code, count, facts, link, make, nothing, pager, problem, quiet, table, tag, text } from "./elements.js";
import { capital, duration } from "./model.js";

const tones = { online: "good", sleeping: "good", offline: "none", lost: "bad", unknown: "none" };
const fields = [
  { name: "by", label: "Search by", options: ["id", "kind", "capability", "label", "place", "via"] },
  { name: "match", label: "Search devices" },
];
const since = (ms) => ms > 0 && ago(Math.max(0, Date.now() - ms));

function searchOf({ by = "id", match, presence, after }) {
  // Ids are ASCII below "~", so this lies just before all that begin with `match`.
  const before = by === "id" && match && `${match.slice(0, -1)}${String.fromCharCode(Math.max(1, match.charCodeAt(match.length - 1) - 1))}~`;
  return ["DEVICE", "FIND", ...(presence ? ["PRESENCE", presence] : []), ...(match && by !== "id" ? [by, match] : []), ...paging(after ?? before), "FULL"];
}

function drawList(reply, { by = "id", match = "", id }) {
  if (reply instanceof Error) return problem(reply);
  const list = reply.map(fieldsOf).filter((device) => by !== "id" || device.id.startsWith(match));
  const rows = list.slice(0, PAGE).map((device) => [
    [choice(device.id === id, { id: device.id }, text(device.id)), device.name && quiet([" ", text(device.name, 60)])],
    tag(tones[device.presence], device.presence), since(device.since), device.kind && text(device.kind, 40), device.place && text(device.place, 60),
    device.disabled ? tag("none", "disabled") : !device.synced && tag("warn", "differs"),
  ]);
  return [rows.length ? table(["Device", "Presence", "Since", "Kind", "Place", "Twin"], rows) : nothing("No device found."), pager(nextOf(list, "id"))];
}

function drawDevice(reply) {
  if (reply instanceof Error || !reply) return reply ? problem(reply) : nothing("There is no such device.");
  const device = fieldsOf(reply);
  const described = ["name", "kind", "manufacturer", "model", "firmware", "place", "longitude", "latitude", "via", "user", "adopted"];
  const state = (title, json, version) =>
    [make("h3", "", title, version > 0 && quiet(` version ${version}`)), make("div", "block", code(json, 32768))];
  return [
    facts([
      ["Presence", tag(tones[device.presence], device.presence)],
      ["Last seen", device.presence !== "online" && since(device.seen)],
      ["Wakes every", device.every > 0 && duration(device.every * 1000)],
      ...described.map((name) => [capital(name), device[name] && text(device[name])]),
      ["Capabilities", device.capabilities.length > 0 && text(device.capabilities.join(", "), 2000)],
      ...pairsOf(device.labels).map(([name, value]) => [text(name), text(value)]),
    ]),
    state("Desired", device.desired, device["desired-version"]),
    state("Reported", device.reported, device["reported-version"]),
    !device.synced && state("Desired and not reported", device.delta),
    make("p", "pager", link({ id: null }, "Close")),
  ];
}

function headlineOf(stats) {
  if (!stats) return { title: "Devices" };
  if (!stats.devices) return { title: "No devices yet", detail: "Register one with: skein device add ID" };
  const all = `${count(stats.devices)} device${stats.devices > 1 ? "s" : ""}`, detail = `${count(stats.online)} online, ${count(stats.sleeping)} sleeping.`;
  return stats.lost ? { tone: "warn", title: `${count(stats.lost)} of ${all} ${stats.lost > 1 ? "are" : "is"} lost`, detail } : { title: all, detail };
}

export async function devices(state) {
  const [counts, found, one] = await askAll([["DEVICE", "STATS"], searchOf(state), ...(state.id ? [["DEVICE", "GET", state.id]] : [])]);
  const stats = counts instanceof Error ? null : fieldsOf(counts);
  if (!stats && !state.id) sure(found);
  const filters = [null, ...Object.keys(tones)].map((presence) => choice((state.presence ?? null) === presence, { presence, after: null },
    capital(presence ?? "all"), stats && quiet(` ${count(stats[presence ?? "devices"])}`)));
  return {
    ...headlineOf(stats),
    fields,
    cards: [
      card(state.id ? "wide" : "full", null, make("div", "choices", filters), drawList(found, state)),
      state.id && card("detail", text(state.id), drawDevice(one)),
    ],
  };
}
