// What the nodes have refused their clients.
import { ask, fieldsOf, literally, pairsOf } from "./client.js";
import { ago, card, code, count, make, nothing, problem, table, tag, text } from "./elements.js";
import { counted } from "./model.js";

const SHOWN_MAX = 100, RECENT_MS = 60000;

/** @param {Refusal & { node: number }} refusal */
function rowOf({ node, action, id, user, address, object, why, count: times, age }) {
  return [
    id && text(id, 120), user && text(user, 120), text(address), tag(age < RECENT_MS ? "warn" : "none", action), object && code(object, 160),
    text(why), count(times), node, ago(age),
  ];
}

// The latest first, and an error for each node that has not answered.
/** @param {string} pattern */
export async function readRefusals(pattern) {
  const nodes = pairsOf(await ask(["NODE", "REFUSALS", "MATCH", pattern, "COUNT", SHOWN_MAX + 1]));
  const failures = nodes.flatMap(([node, rows]) =>
    (rows instanceof Error ? [new Error(`Those of node ${node} are missing: ${rows.message.replace(/^[A-Z]+ /, "")}`)] : []));
  const all = nodes.flatMap(([node, rows]) => (rows instanceof Error ? [] : rows.map((row) => ({ ...fieldsOf(row), node }))));
  return { all: all.sort((one, other) => one.age - other.age), failures };
}

/** @param {State} state @returns {Promise<View>} */
export async function refusals({ match = "" }) {
  const { all, failures } = await readRefusals(/[*?[]/.test(match) ? match : `*${literally(match)}*`);
  const recent = new Set(all.filter(({ age }) => age < RECENT_MS).map(({ id, user, address }) => `${id} ${user} ${address.replace(/:\d+$/, "")}`)).size;
  const headings = ["Client", "User", "Address", "Refused", "What", "Why", "#Times", "#Node", "#Last"];
  return {
    tone: recent || failures.length ? "warn" : "none",
    title: recent ? `${counted(recent, "client")} refused in the last minute` : "No refusal in the last minute",
    detail: "What all nodes have refused since they started, the latest first.",
    fields: [{ name: "match", label: "Client, user, host or topic" }],
    cards: [card("full", null, all.length ? table(headings, all.slice(0, SHOWN_MAX).map(rowOf)) : nothing("No refusal found."),
      all.length > SHOWN_MAX && make("p", "pager quiet", "There are older ones: search for them, or run skein refusals."), failures.map(problem))],
  };
}
