// The open alarms, at the top of the first page. Reports have their counts; the texts are read with the user's own rights.
import { askAll, fieldsOf, isError, isSure, session, spaces } from "./client.js";
import { timeOf } from "./clock.js";
import { openForm } from "./dialog.js";
import { card, count, goTo, link, make, problem, since, tag, text } from "./elements.js";
import { action } from "./rights.js";

const SHOWN_AT_FIRST = 5;
const REFRESH_MS = 15000; // of texts, while the counts stay the same
const STATES = ["firing", "acknowledged", "resolved", "shelved"], SEVERITIES = ["critical", "warning", "none", "info"];
/** @type {Choices} */
const SHELVES = [["1h", "an hour"], ["8h", "8 hours"], ["24h", "a day"], ["168h", "a week"]];

/** @type {OpenAlarms & { key: string, until: number }} */
let known = null;

// ---- Reading ----

// The page that shows what an alarm is about, as the arguments of goTo.
/** @param {Alarm} alarm @param {Rule} rule @param {string} space @returns {Subject} */
function subjectOf({ series }, rule, space) {
  /** @type {Record<string, Subject>} */
  const subjects = {
    series: ["series", { space, key: series }, "Plot"], query: ["series", { space, query: rule?.when }, "Plot"],
    devices: ["devices", { id: series }, "Device"], health: ["cluster", {}, "Cluster"],
  };
  return subjects[rule?.type];
}

// Commands name a rule with its space's prefix. A numbered database has none, so its alarms are only shown.
/** @param {Space} space @param {string} [beginning] @returns {Promise<(OpenAlarm | Error)[]>} */
async function readSpace({ name, prefix = "", readable }, beginning) {
  if (beginning && !beginning.startsWith(prefix)) return [];
  if (readable === 0) return [new Error(`This node cannot read the alarms of the space ${name}.`)];
  const only = beginning ? [beginning.slice(prefix.length)] : [];
  const [reply, listed] = await askAll([["ALARM", "LIST", ...only], ["RULE", "LIST", ...only]], name).catch((/** @type {Error} */ error) => [error]);
  if (reply instanceof Error) return [reply];
  const rules = new Map((Array.isArray(listed) ? listed : []).map(fieldsOf).map((rule) => [rule.name, rule]));
  return reply.map(fieldsOf).map((alarm) => ({
    ...alarm, rule: prefix + alarm.rule, id: prefix || name === "default" ? alarm.id : 0, subject: subjectOf(alarm, rules.get(alarm.rule), name),
  }));
}

// `counts` are the report's, or null for a user who gets none. `beginning` is that of the rules' names.
/** @param {AlarmCounts[]} counts @param {string} [beginning] @returns {Promise<OpenAlarms>} */
export async function readAlarms(counts, beginning) {
  const key = JSON.stringify([session, counts, beginning]);
  if (counts?.length === 0) return { alarms: [], failures: [] };
  if (counts && known?.key === key && Date.now() < known.until) return known;
  /** @param {Space} space */
  const has = (space) => (counts ? counts.some((rule) => rule.space === space.name) : ["raft", "primary"].includes(space.protocol) && space.name !== "system");
  const all = await spaces().catch(() => [{ name: "default", protocol: "raft" }]);
  const found = (await Promise.all(all.filter(has).map((space) => readSpace(space, beginning)))).flat();
  /** @param {Alarm} alarm */
  const rank = (alarm) => STATES.indexOf(alarm.state) * SEVERITIES.length + SEVERITIES.indexOf(alarm.severity);
  const alarms = found.filter(isSure).sort((a, b) => rank(a) - rank(b)), failures = found.filter(isError);
  known = { alarms, failures, key, until: failures.length ? 0 : Date.now() + REFRESH_MS };
  return known;
}

addEventListener("changed", () => (known = null));

// ---- Changing ----

const COMMENT = { name: "comment", label: "Comment", hint: "Optional. It is kept with your name." };

/** @param {Alarm} alarm */
const acknowledge = (alarm) => openForm({
  title: "Acknowledge this alarm", about: text(alarm.text, 512), fields: [COMMENT], verb: "Acknowledge",
  run: async ({ comment }, act) =>
    (await act(["ALARM", "ACK", alarm.rule, alarm.id, ...(comment ? [comment] : [])]) ? "Acknowledged." : "Somebody has acknowledged it already."),
});

// Only those that were listed when the button was pressed, so none is acknowledged unseen that began since.
/** @param {Alarm[]} alarms */
const acknowledgeAll = (alarms) => openForm({
  title: `Acknowledge ${count(alarms.length)} alarms`, about: "Their reminders end.", fields: [COMMENT], verb: "Acknowledge",
  async run({ comment }, act) {
    for (const { rule, id } of alarms) await act(["ALARM", "ACK", rule, id, ...(comment ? [comment] : [])]);
    return "Acknowledged.";
  },
});

/** @param {Alarm} alarm */
const shelve = (alarm) => openForm({
  title: "Shelve this alarm", about: [text(alarm.text, 512), ". Nobody is notified of it meanwhile."], verb: "Shelve",
  fields: [{ name: "time", label: "For", options: SHELVES }, COMMENT],
  run: ({ time, comment }, act) => act(["ALARM", "SHELVE", alarm.rule, alarm.series, time, ...(comment ? [comment] : [])]).then(() => "Shelved."),
});

/** @param {Alarm} alarm */
const unshelve = (alarm) => openForm({
  title: "Take this alarm off the shelf", about: text(alarm.text, 512), verb: "Unshelve",
  async run(_, act) {
    const end = (/** @type {string[]} */ ...more) => act(["ALARM", "SHELVE", alarm.rule, alarm.series, 0, ...more]);
    const remains = await end("", "COUNT").catch((/** @type {Error} */ error) =>
      (error.message.includes("level 6") ? end() : Promise.reject(error))); // below it, an alarm has only one shelf
    if (remains === 1) throw new Error("This shelf has ended, but another one still silences the alarm.");
    return "It is off the shelf.";
  },
});

// ---- Drawing ----

/** @param {Alarm} alarm @returns {Command} */
const toAcknowledge = ({ rule }) => ["ALARM", "ACK", rule, 1];
/** @param {Alarm} alarm @returns {Command} */
const toShelve = ({ rule }) => ["ALARM", "SHELVE", rule, "", 0];
/** @param {Alarm} alarm */
const isUnseen = ({ id, state }) => id > 0 && ["firing", "resolved"].includes(state);

/** @param {OpenAlarm} alarm */
function drawAlarm(alarm) {
  const { id, state, severity, user, comment, subject } = alarm;
  const tone = state === "firing" ? (severity === "info" ? "warn" : "bad") : state === "acknowledged" ? "warn" : "none";
  const buttons = id > 0 && [
    state === "firing" && action(toShelve(alarm), "Shelve", () => shelve(alarm)),
    state === "shelved" && action(toShelve(alarm), "Unshelve", () => unshelve(alarm)),
    isUnseen(alarm) && action(toAcknowledge(alarm), "Acknowledge", () => acknowledge(alarm), state === "firing" ? "primary" : ""),
  ];
  return make("div", `alarm ${tone}`, make("div", "",
    make("p", "", make("b", "", text(alarm.text, 512))),
    make("p", "quiet", tag(tone, severity === "none" ? state : `${severity}, ${state}`), " ", text(alarm.rule), alarm.since > 0 && ` · began ${since(alarm.since)}`, alarm.note && " (a guess)",
      state === "shelved" && ` · until ${timeOf(alarm.shelved_until, false)}`, user && [" · ", text(user), comment && [": ", text(comment)]],
      subject && [" · ", goTo(...subject)])),
  make("div", "buttons", buttons));
}

// `open` is their number, which may be more than a list has.
/** @param {OpenAlarms} openAlarms @param {number} open @param {boolean} all */
export function drawAlarms({ alarms, failures }, open, all) {
  // Alarms that are over leave the first screen to the values. The list still has a first row, to show that they exist.
  const first = alarms.filter(({ state }, i) => i === 0 || state !== "resolved").slice(0, SHOWN_AT_FIRST);
  const shown = all ? alarms : first, more = Math.max(open, alarms.length) - shown.length, unseen = alarms.filter(isUnseen);
  const toggle = all ? link({ alarms: null }, "Show fewer", more > 0 && ` (${count(more)} less urgent ones are not listed)`)
    : link({ alarms: "all" }, `Show ${count(more)} more`);
  return (alarms.length > 0 || failures.length > 0) && card("full alarms", null, shown.map(drawAlarm), failures.map(problem),
    alarms.length > first.length && make("p", "item row", toggle,
      unseen.length > 1 && action(unseen.map(toAcknowledge), `Acknowledge all ${count(unseen.length)}`, () => acknowledgeAll(unseen), "small")));
}
