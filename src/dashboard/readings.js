// The readings of devices: which each has, and their present values. They are the series of its entities, and all
// others that have the label device=ID. Those with the label __copy__ are of another site's device.
import { applianceOf, partsOf } from "./appliances.js";
import { askAll, askEvery, fieldsOf, isSure, sure } from "./client.js";
import { now, timeOf } from "./clock.js";
import { descriptionOf, NOT_VALID, rounded } from "./description.js";
import { goTo, make, problem, quiet, since, text } from "./elements.js";
import { isAhead, presentOf } from "./present.js";
import { drawOrders, drawSwitch, wordsToSend } from "./switches.js";

const LISTED_MS = 10000, TREND_MS = 30000; // how often those are read
const TREND_STEPS = 48, TREND_STEP_MS = 18e5;

// What people look for first, and what a device says about itself. A series that nobody has described has only its name.
const LEADING = [/leak|smoke|door|window|contact|lock|motion|occupancy/i, /temp/i, /humid/i, /power/i, /energy/i];
const HOUSEKEEPING = /(^|[_.:])(device|sys|wifi|mqtt|cloud|rssi|linkquality|uptime|heap|ts|id)([_.:]|$)/i;

/** @param {string} key */
const nameOf = (key) => key.split("{")[0];

// Commands take a key with its space's prefix, and the page of series takes the two apart.
/** @param {string} key @param {Space[]} spaces */
export function placeOf(key, spaces) {
  const home = spaces.filter(({ prefix }) => prefix && key.startsWith(prefix)).sort((a, b) => b.prefix.length - a.prefix.length)[0];
  return { space: home?.name ?? "default", key: key.slice(home?.prefix.length ?? 0) };
}

/** @param {Reading} reading */
function rankOf({ key, entity, housekeeping }) {
  const index = LEADING.findIndex((pattern) => pattern.test(nameOf(key)));
  return housekeeping ? LEADING.length + 1 : ["main", "part"].includes(entity?.role) ? -1 : index < 0 ? LEADING.length : index;
}

// A site below level 5 has no entities. An entity's series may be that of an older link, and then lacks the label.
/** @param {string} id @param {string[] | Error} found @param {Flat<Entity>[] | Error} listed */
function listOf(id, found, listed) {
  const keys = new Set(sure(found)), entities = Array.isArray(listed) ? listed.map(fieldsOf) : [];
  const known = entities.filter((entity) => entity.heard || (wordsToSend(entity).length && !entity.source.startsWith("profile:")));
  for (const { series } of known) keys.delete(series);
  /** @type {Reading[]} */
  const readings = [...known.map((entity) => ({ id, key: entity.series || `${entity.key}{device=${id}}`, entity, housekeeping: entity.housekeeping > 0 })),
    ...[...keys].map((key) => ({ id, key, housekeeping: HOUSEKEEPING.test(nameOf(key)) }))];
  return { readings: readings.sort((a, b) => rankOf(a) - rankOf(b) || (a.key < b.key ? -1 : 1)), unread: entities.filter((entity) => entity.problem && !known.includes(entity)) };
}

// For the first page: a device's appliances with their parts, and its most telling other readings. A device that has none,
// such as a button, shows its battery.
/** @param {Reading[]} readings @param {number} rows */
export function chiefOf(readings, rows) {
  const mains = readings.filter(({ entity, housekeeping }) => entity?.role === "main" && !housekeeping).slice(0, rows), parts = mains.flatMap((main) => partsOf(main, readings));
  /** @param {Reading} one */
  const isShown = (one) => mains.includes(one) || parts.some(({ entity }) => String(entity.topics) === String(one.entity?.topics));
  const others = readings.filter((one) => !one.housekeeping && !isShown(one) && (!one.entity || one.entity.series));
  const measured = others.filter((one) => one.entity?.role !== "setting" && (!mains.length || rankOf(one) < LEADING.length));
  const chosen = mains.length || measured.length ? measured : others.length ? others : readings.filter(({ key }) => nameOf(key) === "battery");
  return [...mains, ...parts, ...chosen.slice(0, rows - mains.length)];
}

// For each device its `readings`, the most telling first, and the entities that are `unread`.
/** @param {string[]} ids @param {number} everyMs */
export async function listReadings(ids, everyMs = LISTED_MS) {
  const replies = await askEvery(everyMs, ids.flatMap((id) => [["TS.QUERYINDEX", `device="${id}"`, "__copy__="], ["DEVICE", "ENTITIES", id]]));
  return ids.map((id) => listOf(id, .../** @type {[string[] | Error, Flat<Entity>[] | Error]} */ (replies.splice(0, 2))));
}

// Adds to each its description, its present value, the last day, and the order that it was last given.
/** @param {Reading[]} readings @returns {Promise<Present[]>} */
export async function readValues(readings) {
  const to = now() - (now() % TREND_MS), from = to - (to % TREND_STEP_MS) - (TREND_STEPS - 1) * TREND_STEP_MS;
  const switched = [...new Set(readings.filter(({ entity }) => wordsToSend(entity).length).map(({ id }) => id))];
  const described = (await askEvery(LISTED_MS, readings.map(({ key }) => ["TS.INFO", key, "DESCRIPTION"]))).map((reply, at) => descriptionOf(reply, readings[at].entity));
  const [newest, trends, orders] = await Promise.all([askAll(readings.map(({ key }) => ["TS.GET", key])),
    askEvery(TREND_MS, readings.map(({ key }, at) => ["TS.RANGE", key, from, to, "AGGREGATION", described[at].type === "counter" ? "increase" : "mean", TREND_STEP_MS, "NOTES"])),
    askAll(switched.map((id) => ["DEVICE", "ORDERS", id]))]);
  const given = orders.filter(isSure).flatMap((reply) => fieldsOf(reply).orders.map(fieldsOf));
  const outputs = orders.filter(isSure).flatMap((reply) => (fieldsOf(reply).outputs ?? []).map(fieldsOf));
  return Promise.all(readings.map(async (one, at) => {
    const isStored = one.entity?.series !== "", sample = isStored && newest[at], day = isStored && trends[at];
    const [time, value] = Array.isArray(sample) ? await presentOf(one.key, sample, described[at]) : [];
    /** @type {NotedSamples} */
    const [rows, notes] = Array.isArray(day) ? day : [[], []];
    const hasNewWord = described[at].type === "state" && time !== undefined && !described[at].words?.[Number(value)];
    return {
      ...one, time, value, failure: sample instanceof Error && !wordsToSend(one.entity).length && sample,
      description: hasNewWord ? descriptionOf((await askAll([["TS.INFO", one.key, "DESCRIPTION"]]))[0], one.entity) : described[at],
      isOld: (!rows.length && time < from) || notes.some(([kind, start, end]) => kind === "gap" && start >= time && end >= to),
      trend: rows.map(([start, total]) => [(start - from) / TREND_STEP_MS, Number(total)]).filter(([, total]) => Number.isFinite(total)),
      order: given.find(({ id, point }) => id === one.id && point === one.entity?.key),
      output: outputs.find(({ id, point }) => id === one.id && point === one.entity?.key),
    };
  }));
}

// ---- Drawing ----

// A line for a gauge, steps for a state, and for a meter bars of its use.
/** @param {Present} present */
function drawTrend({ trend, description: { type, hold, unit } }) {
  const follows = (/** @type {number} */ index) => trend[index - 1]?.[0] === trend[index][0] - 1, isMeter = type === "counter";
  const points = trend.map(([x, value]) => [x, type === "state" ? Math.ceil(value) : value]);
  const values = [...points.map(([, value]) => value), ...(type === "state" ? [0, 1] : isMeter ? [0] : [])], low = Math.min(...values), high = Math.max(...values);
  /** @param {number} value */
  const yOf = (value) => (high - low > Math.abs(high) * 1e-9 ? (high / 2 - value / 2) / (high / 2 - low / 2) : isMeter ? 1 : 0.5).toFixed(2);
  const d = points.map(([x, value], index) => (isMeter ? `M${x},1V${yOf(value)}` : !follows(index) ? `M${x},${yOf(value)}h.1`
    : type === "state" || hold === "change" ? `H${x}V${yOf(value)}` : `L${x},${yOf(value)}`)).join("");
  const colour = type === "state" ? 5 : /^[kM]?(W|Wh|V|A)$/.test(unit) ? 1 : unit === "%" ? 2 : 0;
  return make("svg", { class: `trend line-${colour}${isMeter ? " bars" : ""}`, viewBox: `0 0 ${TREND_STEPS} 1`, preserveAspectRatio: "none", "aria-hidden": true }, make("path", { d }));
}

/** @param {Present} present */
const plainTitleOf = ({ key, description }) => description.title || nameOf(key).replaceAll("_", " ").replace(/^[a-z]/, (first) => first.toUpperCase());

// Readings of one title are told apart by their other labels.
/** @param {Present} one @param {Present[]} all */
function titleAmong(one, all) {
  const labels = [...one.key.matchAll(/[{,](?!device=)[^=]*=([^,}]*)/g)].map(([, value]) => value);
  return [plainTitleOf(one), ...(all.some((other) => other !== one && plainTitleOf(other) === plainTitleOf(one)) ? labels : [])].join(" ");
}

/** @param {Present} present */
function drawValue({ value, description: { unit, words = [] } }) {
  if (value === undefined) return quiet("–");
  const word = value === "NaN" ? NOT_VALID : words[Number(value)];
  return word ? make("b", "", text(word)) : [make("b", "", rounded(value)), unit && [" ", quiet(text(unit))]];
}

// A row for each appliance and each other reading. The values of a lost device are all out of date.
// With a `heading` the first row has that in its title's place, which saves a phone a line.
/** @param {Present[]} readings @param {Space[]} spaces @param {Device} device @param {Child} [heading] */
export function drawReadings(readings, spaces, device, heading) {
  const rows = readings.map((one) => {
    const own = titleAmong(one, readings), parts = /** @type {Present[]} */ (partsOf(one, readings)), name = device.name || device.id;
    const appliance = applianceOf(one, parts, `${name}: ${own}`), isAlone = readings.filter(({ entity }) => entity?.role === "main").length === 1;
    return { one, appliance, parts: appliance ? parts : [], title: (isAlone && appliance?.title) || own, label: `${name}: ${own}` };
  });
  return rows.filter(({ one }) => !rows.some(({ parts }) => parts.includes(one))).map(({ one, appliance, parts, title, label }, index) => {
    const dated = appliance?.dated ?? one, { key, time, failure, entity } = dated, isOld = time !== undefined && (dated.isOld || device.presence === "lost");
    const isStored = entity?.series !== "", caption = isStored ? goTo("series", placeOf(key, spaces), text(title, 80)) : text(title, 80);
    const age = time === undefined ? !failure && (isStored ? "no value yet" : entity.disabled ? "not stored" : "reports no state") : isAhead(time) ? `at ${timeOf(time)}` : since(time);
    const dating = make("span", isOld ? "toned warn" : "", isOld && "out of date, ", age);
    return make("div", `present${isOld ? " old" : ""}${appliance ? " appliance" : ""}`,
      make("div", "", heading && !index ? [heading, make("small", "quiet", caption, age && " · ", dating)] : [caption, make("small", "quiet", dating)]),
      !appliance && drawTrend(one),
      make("div", "value", make("span", "", appliance ? appliance.value : drawValue(one)), appliance ? appliance.controls : drawSwitch(one, label)),
      appliance?.below && make("div", "buttons", appliance.below), drawOrders([one, ...parts]), failure && problem(failure));
  });
}
