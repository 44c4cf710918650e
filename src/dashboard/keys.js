// A browser for the keys of one space.
import { ask, askAll, fieldsOf, PAGE, pairsOf, patternOf, session, spaces, sure } from "./client.js";
import { address, card, choice, code, count, facts, make, nothing, pager, problem, table, text } from "./elements.js";
import { bytes, counted, duration } from "./model.js";

const STRING_SHOWN = 16384, NAMES_MAX = 4 * PAGE, SCANS_MAX = 24, SCAN_COUNT_MAX = 8192, REST_MS = 1000;

// ---- Names ----

/** @typedef {{ names?: string[], next?: string, until?: number }} Found */

// Takes longer steps while it finds little, and gives up for this page after so many.
/** @param {string} space @param {string} pattern @param {string} type @param {string} cursor @returns {Promise<Found>} */
async function scan(space, pattern, type, cursor) {
  const names = new Set();
  let scans = 0;
  for (let step = PAGE; names.size < PAGE && scans < SCANS_MAX && (cursor !== "0" || !scans);) {
    const [next, found] = await ask(["SCAN", cursor, "MATCH", pattern, "COUNT", step, ...(type ? ["TYPE", type] : [])], space);
    scans++;
    if (found.length > NAMES_MAX && step > PAGE) {
      step = Math.max(PAGE, step >> 3);
      continue;
    }
    for (const name of found) names.add(name);
    cursor = next;
    step = Math.min(SCAN_COUNT_MAX, step * (found.length ? 1 : 4));
  }
  return { names: [...names].sort(), next: cursor !== "0" && cursor, until: Date.now() + scans * REST_MS };
}

/** @param {string} protocol @param {string} type */
function whyNotListed(protocol, type) {
  if (type && ["cache", "paxos"].includes(protocol)) return `A ${protocol} space holds no series.`;
  return protocol === "cache" && "A cache's keys cannot be listed, since no node has them all. Search for a key's whole name to see its value.";
}

/** @type {Found & { search: string }} */
let last = null; // a search that took many scans is repeated less often

// What this view shares with that of series: the choice of a space, and a page of its keys.
/** @param {State} state @param {string} [type] */
export async function browse({ space = "default", match, after = "0" }, type) {
  const all = await spaces(), search = JSON.stringify([session, space, match, after, type]);
  const about = all.find(({ name }) => name === space), unlisted = whyNotListed(about?.protocol, type);
  // A read there would wait for its timeout, with nothing on the page.
  if (!unlisted && about?.readable === 0) throw new Error(`Space ${space}: ${about.why || "it cannot be read here"}`);
  const known = last?.search === search && Date.now() < last.until;
  /** @type {Found | Error} */
  const found = unlisted ? {} : known ? last
    : await scan(space, patternOf(match), type, after).catch((error) => (about ? error : new Error("There is no such space.")));
  if (!(found instanceof Error)) last = { ...found, search };
  /** @type {Found} */
  const { names = [], next } = found instanceof Error ? {} : found;
  return {
    space: about,
    names,
    fields: [{ name: "space", label: "Space", options: all.map(({ name }) => name) }, { name: "match", label: "Key or *part*" }],
    // `entry` draws one name.
    list: (/** @type {(name: string) => Child} */ entry) => card("", null, unlisted ? nothing(unlisted) : found instanceof Error ? problem(found) : [
      make("div", "names", names.slice(0, 5 * NAMES_MAX).map(entry)),
      !names.length && nothing(next ? "None so far: the next page searches on." : "None found."), pager(next),
    ]),
  };
}

// ---- Values ----

/** @param {string[]} list */
const single = (list) => list.map((item) => [item]);

// Each `rows` takes the reply to its own `read`.
/** @type {Record<string, { size: string, read(key: string): Command, headings: string[], rows(reply: Reply): string[][] }>} */
const TYPES = {
  hash: { size: "HLEN", read: (key) => ["HSCAN", key, 0, "COUNT", PAGE], headings: ["Field", "Value"], rows: (/** @type {[string, Pairs<string, string>]} */ reply) => pairsOf(reply[1]) },
  set: { size: "SCARD", read: (key) => ["SSCAN", key, 0, "COUNT", PAGE], headings: ["Member"], rows: (/** @type {[string, string[]]} */ reply) => single(reply[1]) },
  list: { size: "LLEN", read: (key) => ["LRANGE", key, 0, PAGE - 1], headings: ["Element"], rows: single },
  zset: { size: "ZCARD", read: (key) => ["ZRANGE", key, 0, PAGE - 1, "WITHSCORES"], headings: ["Member", "#Score"], rows: (/** @type {Pairs<string, string>} */ reply) => pairsOf(reply) },
  ledger: { size: "LEDGER.INFO", read: (key) => ["LEDGER.RANGE", key, -PAGE, -1], headings: ["Newest entries"], rows: (/** @type {string[]} */ reply) => single(reply.reverse()) },
  stream: {
    size: "XLEN", read: (key) => ["XREVRANGE", key, "+", "-", "COUNT", PAGE], headings: ["Newest entries", "Fields"],
    rows: (/** @type {[string, Pairs<string, string>][]} */ reply) => reply.map(([id, fields]) => [id, pairsOf(fields).map((pair) => pair.join("=")).join("  ")]),
  },
};

/** @param {string} key @param {string} space */
async function drawValue(key, space) {
  const [typed, ms] = await askAll([["TYPE", key], ["PTTL", key]], space), type = sure(typed);
  /** @param {string} [size] */
  const about = (size) => facts([["Type", type === "TSDB-TYPE" ? "series" : type], ["Size", size], ["Expires in", typeof ms === "number" && ms > 0 && duration(ms)]]);
  if (type === "none") return nothing("There is no such key.");
  if (type === "TSDB-TYPE") return [about(), make("a", { href: address({ space, key }, "series") }, "Plot it")];
  if (type === "string") {
    const [size, value] = await askAll([["STRLEN", key], ["GETRANGE", key, 0, STRING_SHOWN]], space);
    return [about(bytes(sure(size))), make("div", { class: "block", tabindex: 0 }, code(sure(value), STRING_SHOWN))];
  }
  const how = TYPES[type];
  if (!how) return about();
  const [sized, reply] = (await askAll([[how.size, key], how.read(key)], space)).map(sure);
  const size = Array.isArray(sized) ? fieldsOf(/** @type {Flat<{ size: number }>} */ (sized)).size : Number(sized), rows = how.rows(reply).slice(0, PAGE);
  return [about(`${count(size)}${size > rows.length ? `, of which ${rows.length} are shown` : ""}`),
    table(how.headings, rows.map((row) => row.map((cell) => code(cell, 1000))))];
}

/** @param {State} state @returns {Promise<View>} */
export async function keys(state) {
  const { space, fields, list } = await browse(state), { space: name = "default" } = state;
  const { key = space?.protocol === "cache" ? state.match : undefined } = state;
  const partial = ["cache", "primary"].includes(space?.protocol); // this node may hold only some keys, or none
  const size = space && `${partial ? `this node holds ${counted(space.keys, "key")} in ` : ""}${bytes(space.bytes)}`;
  return {
    title: space ? `${partial ? "Keys" : counted(space.keys, "key")} in ${name}` : "Keys",
    detail: space && [`${space.protocol}, ${size}. `, space.prefix && ["They are shown without their prefix ", code(space.prefix), "."]],
    fields,
    cards: [list((one) => choice(one === key, { key: one }, code(one, 120))),
      key !== undefined && card("wide detail", text(key), await drawValue(key, name).catch(problem))],
  };
}
