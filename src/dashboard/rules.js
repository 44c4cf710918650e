// The rules of all spaces, and the alarms of one series.
import { askAll, fieldsOf, fromSpaces, isError, isSure } from "./client.js";
import { card, code, count, goTo, make, nothing, problem, quiet, table, tag, text } from "./elements.js";
import { counted, duration } from "./model.js";
import { action } from "./rights.js";
import { editRule, removeRule } from "./rule_forms.js";

const NAMED_MAX = 5; // series in a rule's row
const EVENTS_MAX = 1000, STREAMS_MAX = 4; // that are searched for a series' alarms
const KINDS = /** @type {const} */ (["firing", "absent"]);

/** @param {number} ms */
const interval = (ms) => (ms % 1000 ? `${ms} ms` : duration(ms));
/** @param {Rule} rule */
const limitOf = (rule) => rule.above ?? rule.below;

// ---- A series' alarms ----

// Pairs each beginning with its end. `from` is null if the beginning is older than the events; `to` while it lasts.
/** @param {RuleEvent[]} events @param {Rule[]} rules @param {string} key */
function periodsOf(events, rules, key) {
  /** @type {AlarmPeriod[]} */
  const periods = [];
  /** @type {Record<string, string[]>} */
  const ends = { resolved: ["firing"], present: ["absent"], dropped: ["firing", "absent"] };
  /** @param {string} rule @param {string} kind */
  const lasting = (rule, kind) => periods.find((period) => period.rule === rule && period.kind === kind && period.to === null);
  for (const { rule, event, time } of events) {
    if (event === "firing" || event === "absent") periods.push({ rule, kind: event, from: Number(time), to: null });
    for (const kind of Object.hasOwn(ends, event) ? ends[event] : []) {
      if (lasting(rule, kind)) lasting(rule, kind).to = Number(time);
      else if (event !== "dropped") periods.push({ rule, kind, from: null, to: Number(time) });
    }
  }
  for (const rule of rules) {
    for (const kind of KINDS) {
      if (rule[`${kind}_series`].includes(key) && !lasting(rule.name, kind)) periods.push({ rule: rule.name, kind, from: null, to: null });
    }
  }
  return periods;
}

// `listed` is the reply to RULE LIST for this series. The plot is drawn even if this fails, as it does in a space without rules.
/** @param {Flat<Rule>[] | Error} listed @param {string} key @param {string} space */
export async function alarmsOf(listed, key, space) {
  if (listed instanceof Error) return { limits: [], periods: [], failure: listed.message.startsWith("NOPERM") && listed };
  const rules = listed.map(fieldsOf).filter((rule) => limitOf(rule) !== null || rule.idle || rule.still || rule.outside?.length);
  const streams = [...new Set(rules.map((rule) => rule.to).filter(Boolean))].slice(0, STREAMS_MAX);
  /** @type {(Replies["XREVRANGE"] | Error)[]} */
  const replies = await askAll(streams.map((stream) => ["XREVRANGE", stream, "+", "-", "COUNT", EVENTS_MAX]), space).catch((error) => [error]);
  const events = replies.filter(isSure).flatMap((entries) => entries.reverse().map(([, fields]) => fieldsOf(fields)))
    .filter((event) => event.series === key && rules.some((rule) => rule.name === event.rule) && Number.isFinite(Number(event.time)));
  // A limit on a count or a sum is not in the unit of the samples.
  const comparable = rules.filter((rule) => !rule.change && [null, "avg", "twa", "min", "max", "first", "last"].includes(rule.aggregation));
  return {
    limits: comparable.flatMap((rule) => (rule.outside?.length ? rule.outside.slice(0, 2) : [limitOf(rule) ?? NaN])).map(Number).filter(Number.isFinite),
    periods: periodsOf(events, rules, key),
    failure: replies.find(isError)
      ?? (replies.filter(isSure).some((entries) => entries.length === EVENTS_MAX) && new Error(`Only the newest ${count(EVENTS_MAX)} events are searched for alarms.`)),
  };
}

// ---- The view ----

/** @param {Rule} rule */
function conditionOf(rule) {
  const source = code(rule.when || [rule.source].flat().join(" "), 120);
  if (rule.type === "stream") return ["each entry of ", source, " calls ", code(rule.call)];
  if (rule.type === "devices") return ["lost devices", rule.source && [" of the kind ", source]];
  if (rule.type === "external") return "what ALARM SET reports";
  if (rule.type === "health") return "the nodes' own troubles";
  if (rule.type === "query") return code(rule.when, 300);
  const words = [
    rule.keys && `keys ${rule.keys}`,
    rule.change > 0 && `change in ${interval(rule.change)}`,
    rule.still > 0 && `unchanged for ${interval(rule.still)}`,
    !rule.when && rule.outside?.length > 0 && `outside ${rule.outside[0]} to ${rule.outside[1]}`,
    rule.aggregation && `${rule.aggregation} of ${interval(rule.window)}`,
    !rule.when && limitOf(rule) !== null && `${rule.above === null ? "below" : "above"} ${limitOf(rule)}`,
    rule.clear !== limitOf(rule) && `clear at ${rule.clear}`,
    rule.idle > 0 && `absent after ${interval(rule.idle)}`,
    rule.valid?.length > 0 && `valid from ${rule.valid[0]} to ${rule.valid[1]}`,
    rule.for > 0 && `for ${interval(rule.for)}`,
  ];
  return [source, make("div", "quiet", words.filter(Boolean).join(", "))];
}

// A node of release 0.4.0 counts only series.
/** @param {Rule} rule */
const alarmCount = (rule) => rule.alarms ?? rule.firing + rule.absent;

/** @param {Rule} rule */
function remarksOn(rule) {
  const misses = rule.severity && !rule.unknown_after && (rule.type === "query" || (rule.type === "series" && !rule.idle));
  const quietTimes = (rule.quiet ?? []).map(fieldsOf).map(({ pattern, during, zone, until }) =>
    ["quiet for ", code(pattern, 80), " ", text(during ? `${during} (${zone.split("=")[0]})` : `until ${new Date(until).toLocaleString()}`)]);
  return [...(rule.remarks ?? []).map((remark) => make("div", "toned warn", text(remark, 600))),
    ...[...(misses ? ["makes no alarm of a silent sensor"] : []), ...quietTimes].map((remark) => make("div", "quiet", remark))];
}

/** @param {InSpace<Rule>} rule */
function alarmsIn(rule) {
  const unknown = rule.unknown > 0 && make("div", "", tag("warn", `${count(rule.unknown)} unknown`));
  return [rule.type === "series" ? seriesIn(rule) : alarmCount(rule) > 0 && tag("bad", counted(alarmCount(rule), "alarm")), unknown];
}

/** @param {InSpace<Rule>} rule */
function seriesIn(rule) {
  return KINDS.filter((kind) => rule[kind]).map((kind) => make("div", "", tag("bad", `${count(rule[kind])} ${kind}`),
    rule[`${kind}_series`].slice(0, NAMED_MAX)
      .map((key) => [" ", goTo("series", { space: rule.space.name, key }, code(key, 80))]),
    rule[kind] > NAMED_MAX && quiet(" …")));
}

/** @param {InSpace<Rule>} rule */
function rowOf(rule) {
  const name = rule.space.prefix + rule.name, drop = /** @type {Command} */ (["RULE", "DROP", name]);
  const isEditable = (rule.severity || limitOf(rule) !== null) && (rule.space.prefix || rule.space.name === "default");
  const state = tag({ running: "good", failing: "bad", unmatched: "warn" }[rule.state] ?? "none", rule.state);
  return [
    text(name), [state, rule.state === "failing" && rule.error && make("div", "toned bad", text(rule.error))],
    [conditionOf(rule), remarksOn(rule)], alarmsIn(rule), ...(rule.type === "stream" ? [quiet("–"), count(rule.inputs)] : [count(rule.series), count(rule.events)]),
    make("span", rule.failed ? "toned bad" : "", count(rule.failed)),
    [isEditable && action([["RULE", "CREATE", name, "EXTERNAL"], drop], "Edit", () => editRule(rule), "small"), " ", action(drop, "Remove", () => removeRule(name, rule), "small")],
  ];
}

/** @returns {Promise<View>} */
export async function rules() {
  const { items, failures } = await fromSpaces(["RULE", "LIST"], ["raft", "primary"]);
  const alarms = items.reduce((sum, rule) => sum + alarmCount(rule), 0), failing = items.filter((rule) => rule.state === "failing").length;
  const headings = ["Rule", "State", "Watches", "Alarms", "#Series", "#Events", "#Failed", "#"];
  return {
    tone: alarms ? "bad" : failing || failures.length ? "warn" : "none",
    title: alarms ? counted(alarms, "alarm") : failing ? `${counted(failing, "rule")} ${failing > 1 ? "are" : "is"} failing`
      : failures.length ? "Not all rules can be read" : "No alarms",
    detail: `${counted(items.length, "rule")}.`,
    cards: [card("full", null, items.length ? table(headings, items.map(rowOf)) : nothing("Open a plot under Series, and press Add a rule."), failures.map(problem))],
  };
}
