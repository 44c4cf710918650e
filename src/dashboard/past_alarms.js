// The page Alarms: those that are open, those that are over, and the one to which a notification links.
import { drawAlarms, readAlarms } from "./alarms.js";
import { askAll, fieldsOf, fromSpaces, PAGE, sparingly, sure } from "./client.js";
import { timeOf } from "./clock.js";
import { card, decode, encode, goTo, nothing, pager, problem, quiet, table, text } from "./elements.js";
import { capital, counted, duration } from "./model.js";
import { isDefaultReadable } from "./report.js";

const EVENTS_AT_ONCE = 500, SEARCHED_PAGES = 20;
const LISTED_MAX = 1000; // by ALARM LIST
const BEGINNINGS = new Map([["resolved", ["firing"]], ["present", ["absent"]], ["dropped", ["firing", "absent"]]]); // by the event that ends them

/** @param {PastEvent} a @param {PastEvent} b */
const newestFirst = (a, b) => parseInt(b.entry, 10) - parseInt(a.entry, 10) || Number(b.entry.split("-")[1]) - Number(a.entry.split("-")[1]);

// The stream `alarms` also has the events of rules that have been removed.
async function readStreams() {
  if (!isDefaultReadable()) throw new Error("This node cannot read the past. Try another node's page.");
  const { items, failures } = await fromSpaces(["RULE", "LIST"], ["raft", "primary"]);
  const own = items.filter(({ severity, to, space }) => severity && to && (space.prefix || space.name === "default"));
  return { streams: [...new Map([["alarms", ""], ...own.map(({ to, space: { prefix } }) => /** @type {const} */ ([prefix + to, prefix]))])], failures };
}

// The events before the entry `after`, as far back as all streams were read. `next` is where older ones begin.
/** @param {[key: string, prefix: string][]} streams @param {string} after */
async function readEvents(streams, after) {
  const lists = await Promise.all(streams.map(async ([key, prefix]) =>
    sure((await askAll([["XREVRANGE", key, after ? `(${after}` : "+", "-", "COUNT", EVENTS_AT_ONCE]]))[0]).map(([entry, fields]) =>
      ({ series: "", ...fieldsOf(fields), rule: prefix + fieldsOf(fields).rule, entry, at: parseInt(fieldsOf(fields).at ?? entry, 10) }))));
  const [horizon] = lists.filter((list) => list.length === EVENTS_AT_ONCE).map((list) => list.at(-1)).sort(newestFirst);
  return { events: lists.flat().filter((one) => one.event && (!horizon || newestFirst(one, horizon) <= 0)).sort(newestFirst), next: horizon?.entry };
}

/** @param {Omit<RuleEvent, "at">} ruleEvent */
const drawWho = ({ user, comment }) => user && [text(user), comment && [": ", text(comment)]];

/** @param {PastEvent} one @param {boolean} seconds */
const drawTime = ({ at, note }, seconds) => [timeOf(at, seconds), note && quiet(" (a guess)")];

/** @param {PastEvent} end @param {PastEvent[]} events */
function rowOf(end, events) {
  const { rule, id, series } = end, own = events.filter((one) => one.rule === rule && one.id === id && one.series === series);
  const begin = own.slice(own.indexOf(end)).find(({ event }) => BEGINNINGS.get(end.event).includes(event)), words = text((begin ?? end).text ?? series, 200);
  return [id ? goTo("alarms", { rule: decode(rule), id }, words) : words, text(rule), begin ? drawTime(begin, false) : quiet("earlier"), drawTime(end, false),
    begin && begin.note === end.note && duration(end.at - begin.at), drawWho(own.find(({ event }) => event === "acknowledged") ?? {})];
}

/** @param {string} after */
async function drawPast(after) {
  const { streams, failures } = await readStreams(), { events, next } = await readEvents(streams, after), ends = events.filter(({ event }) => BEGINNINGS.has(event));
  return [ends.length ? table(["Alarm", "Rule", "Began", "Ended", "#Lasted", "Acknowledged by"], ends.slice(0, PAGE).map((end) => rowOf(end, events)))
    : nothing(next || after ? "None has ended among these events." : "None so far."), pager(ends.length > PAGE ? ends[PAGE - 1].entry : next), failures.map(problem)];
}

/** @param {string} rule @param {string} id */
async function readStory(rule, id) {
  const { streams } = await readStreams(), story = [];
  for (let page = 0, after = ""; page < SEARCHED_PAGES && (!page || after) && !["firing", "absent"].includes(story.at(-1)?.event); page++) {
    const { events, next } = await readEvents(streams, after);
    story.push(...events.filter((one) => one.rule === rule && one.id === id));
    after = next;
  }
  return story;
}

/** @param {string} rule @param {string} id @returns {Promise<View>} */
async function oneAlarm(rule, id) {
  const { alarms: open, failures } = await readAlarms(null, rule), alarm = open.find((one) => one.rule === rule && String(one.id) === id);
  const story = await sparingly(["story", rule, id, alarm?.state], () => readStory(rule, id)).catch((/** @type {Error} */ error) => error);
  /** @param {PastEvent} one */
  const rowOfEvent = (one) => [drawTime(one, true), text(capital(one.event)), text(one.text ?? ""), ["acknowledged", "shelved"].includes(one.event) && drawWho(one)];
  const isOver = !alarm && !failures.length && Array.isArray(story) && BEGINNINGS.has(story.find(({ event }) => event !== "acknowledged")?.event);
  return {
    tone: alarm?.state === "firing" ? "bad" : isOver || alarm?.state === "resolved" ? "good" : "warn",
    title: alarm ? `This alarm is ${alarm.state}` : isOver ? "This alarm is over" : "This alarm is not among the open ones that were read",
    detail: goTo("alarms", {}, "All alarms"),
    cards: [drawAlarms({ alarms: alarm ? [alarm] : [], failures }, 0, true), card("full", "What has happened", story instanceof Error ? problem(story)
      : story.length ? table(["Time", "Event", "Text", "By"], story.map(rowOfEvent)) : nothing("The site keeps no event of it."))],
  };
}

/** @param {State} state @returns {Promise<View>} */
export async function alarms(state) {
  if (state.rule && state.id) return oneAlarm(encode(state.rule), state.id);
  const [open, past] = await Promise.all([readAlarms(null), drawPast(state.after).catch(problem)]);
  return {
    tone: open.alarms.some((one) => one.state === "firing") ? "bad" : open.alarms.length || open.failures.length ? "warn" : "none",
    title: open.failures.length ? "Not all alarms can be read"
      : open.alarms.length ? `${open.alarms.length >= LISTED_MAX ? "At least " : ""}${counted(open.alarms.length, "open alarm")}` : "No open alarm",
    detail: ["Receivers send them to a phone or by mail: see ", goTo("connectors", {}, "Connectors"), "."],
    cards: [drawAlarms(open, 0, state.alarms === "all"), card("full past", "Past alarms", past)],
  };
}
