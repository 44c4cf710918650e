// The devices and logins that take most of what all share.
import { ask, fieldsOf, sparingly } from "./client.js";
import { card, code, count, nothing, quiet, table, tag, text } from "./elements.js";
import { bytes, counted } from "./model.js";

const SHOWN_MAX = 50;

/** @param {Cost} cost */
function rowOf({ kind, name, percent, series, memory, history, retained, queued, estimated, over, example }) {
  const about = estimated ? "~" : "";
  return [[text(name, 120), quiet(` ${kind}`)], `${about}${percent} %`, `${about}${count(series)}`,
    ...[memory, history, retained, queued].map((size) => size > 0 && bytes(size)), over && tag("warn", over), example && code(example, 120)];
}

/** @returns {Promise<View>} */
export async function costs() {
  const all = (await sparingly("costs", () => ask(["NODE", "COSTS", "COUNT", SHOWN_MAX]))).map(fieldsOf);
  const over = all.filter((one) => one.over).length;
  const headings = ["Name", "#Takes", "#Series", "#Memory", "#History", "#Retained", "#Queued", "Over its share", "Such as"];
  return {
    tone: over ? "warn" : "none",
    title: over ? `${counted(over, "device")} over ${over > 1 ? "their" : "its"} share` : "No device is over its share",
    detail: "The devices and logins that cost most, by their largest part of any of the site's limits.",
    cards: [card("full", null, all.length ? table(headings, all.map(rowOf)) : nothing("No device has stored anything yet."))],
  };
}
