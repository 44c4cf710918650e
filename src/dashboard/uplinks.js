// The uplinks of all spaces.
import { fromSpaces } from "./client.js";
import { now } from "./clock.js";
import { card, code, count, make, nothing, problem, since, table, tag, text } from "./elements.js";
import { counted, duration } from "./model.js";

const STALLED_MS = 60000; // as in the node's troubles

/** @param {Uplink} uplink */
const isStalled = (uplink) => uplink.age >= STALLED_MS && now() - uplink["last-success"] >= STALLED_MS;
/** @param {number} value */
const loss = (value) => make("span", value ? "toned bad" : "", count(value));

/** @param {InSpace<Uplink>} uplink */
function rowOf(uplink) {
  const { name, space, type, source, depth, age, sent, lost, rejected, "last-success": success } = uplink;
  return [
    text(space.prefix + name), isStalled(uplink) ? tag("warn", "stalled") : depth ? tag("none", "waiting") : tag("good", "up to date"),
    [`${type} `, source.length > 0 && code([source].flat().join(" "), 120)], count(depth), depth > 0 && duration(age), count(sent), loss(lost), loss(rejected),
    since(success) || "never",
  ];
}

/** @returns {Promise<View>} */
export async function uplinks() {
  const { items, failures } = await fromSpaces(["UPLINK", "LIST"], ["raft", "primary", "pbft"]);
  const sum = (/** @type {"depth" | "lost" | "rejected"} */ name) => items.reduce((total, uplink) => total + uplink[name], 0), stalled = items.filter(isStalled).length;
  const headings = ["Uplink", "State", "Source", "#Depth", "#Age", "#Sent", "#Lost", "#Rejected", "#Last success"];
  return {
    tone: stalled || failures.length || sum("lost") || sum("rejected") ? "warn" : "none",
    title: stalled ? `${counted(stalled, "uplink")} ${stalled > 1 ? "are" : "is"} stalled` : counted(items.length, "uplink"),
    detail: `${counted(sum("depth"), "record")} waiting, ${count(sum("lost"))} lost, ${count(sum("rejected"))} rejected.`,
    cards: [card("full", null, items.length ? table(headings, items.map(rowOf)) : nothing("UPLINK CREATE makes one."), failures.map(problem))],
  };
}
