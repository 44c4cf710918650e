// Any series as a plot: stored ones, alone or together, or the result of a query.
import { sparingly } from "./client.js";
import { now, timeOf } from "./clock.js";
import { drawSaveButton } from "./csv.js";
import { reading } from "./description.js";
import { address, card, choice, code, count, decode, facts, heading, make, nothing, problem, table, tag, text } from "./elements.js";
import { browse } from "./keys.js";
import { bytes, duration } from "./model.js";
import { drawPinButton } from "./pins.js";
import { drawPlot, valueOf } from "./plot.js";
import { queryRange, sampleTimesOf } from "./promql.js";
import { action } from "./rights.js";
import { addQueryRule, addRule } from "./rule_forms.js";
import { isAhead } from "./present.js";
import { readLines, readSeries, withGaps } from "./samples.js";
import { drawSpans, rangeOf, spanOf } from "./spans.js";

const LINES_MAX = 8, ALARMS_LISTED = 10, COARSE_STEP_MS = 3e5, DECADE_MS = 3652 * 864e5;

// The address has the first key as `key`, and the others in `also`, since a key may hold any separator.
/** @param {State} state @returns {string[]} */
function othersOf({ also }) {
  try {
    return JSON.parse(also).filter((/** @type {unknown} */ key) => typeof key === "string");
  } catch {
    return [];
  }
}

/** @param {string[]} keys @returns {Changes} */
const choosing = ([key = null, ...others]) => ({ key, also: others.length ? JSON.stringify(others) : null, query: null });

/** @param {string} key @param {string[]} chosen */
function drawName(key, chosen) {
  const shown = chosen.includes(key), words = shown ? "Take it out of the plot" : "Add it to the plot";
  const href = address(choosing(shown ? chosen.filter((one) => one !== key) : [...chosen, key]));
  return make("div", "name", choice(shown, choosing([key]), code(key, 120)),
    (shown ? chosen.length > 1 : chosen.length > 0 && chosen.length < LINES_MAX) && make("a", { href, title: words, "aria-label": words }, shown ? "−" : "+"));
}

/** @param {Line} line */
function drawAlarms({ periods = [], failure }) {
  const rows = periods.slice(-ALARMS_LISTED).reverse().map(({ rule, kind, from, to }) =>
    [text(rule), tag(to === null ? "bad" : "none", to === null ? kind : `was ${kind}`), from === null ? "earlier" : timeOf(from), to !== null && timeOf(to)]);
  return [rows.length > 0 && table(["Rule", "Alarm", "From", "Until"], rows), failure && problem(failure)];
}

/** @param {Series} one */
function drawFacts(one) {
  const { title, type, hold, valid, offset, scale } = one.description;
  return facts([
    ["Newest", [reading(valueOf(one.value), one.description), `, ${timeOf(one.last)}`]],
    ["In the future", one.lastTimestamp > one.last && isAhead(one.lastTimestamp) && `samples up to ${timeOf(one.lastTimestamp)}`],
    ["Title", title && text(title)],
    ["Type", type !== "gauge" && type],
    ["A value holds", hold === "change" ? "until it changes" : hold && hold !== "auto" && `for ${hold}`],
    ["Valid readings", valid && valid.replace(",", " to ")],
    ["Calibration", [scale && `scale ${scale}`, offset && `offset ${offset}`].filter(Boolean).join("; ")],
    ["Samples", `${count(one.totalSamples)} in ${bytes(one.memoryUsage)}`],
    ["Kept for", one.retentionTime > 0 && duration(one.retentionTime)],
    ...one.labels.filter(([name]) => name !== "__name__").map(([name, value]) => [text(name), text(value)]),
  ]);
}

// Rules run in spaces that have a leader, and a rule's name chooses its space by the prefix.
/** @param {Space} space @param {(prefix: string) => void} add @param {string} [style] */
export function drawRuleButton(space, add, style) {
  const able = ["raft", "primary"].includes(space?.protocol) && (space.prefix || space.name === "default");
  return able && action(["RULE", "CREATE", `${space.prefix}rule`, "WHEN", "a > 0"], "Add a rule", () => add(space.prefix), style);
}

/** @param {string[]} keys @param {Space} space @param {State} state */
async function drawStored(keys, space, state) {
  const all = await Promise.all(keys.map((key) => readSeries(key, state.space ?? "default"))), alone = keys.length === 1;
  const { span, range, lines } = await readLines(all, state);
  return [
    heading(alone ? text(keys[0]) : `${keys.length} series`, drawSaveButton({ range, lines }),
      alone && (space?.prefix || space?.name === "default") && drawPinButton("reading", space.prefix + keys[0]),
      alone && drawRuleButton(space, (prefix) => addRule(all[0], prefix))),
    lines.length ? [drawSpans(state, span), drawPlot({ range, lines, bare: alone })] : nothing("It has no samples yet."),
    alone && lines.map((line) => [drawFacts(line.series), drawAlarms(line)]),
  ];
}

/** @param {string} query @param {PlotRange} range @param {string} space */
async function readQuery(query, range, space) {
  const options = { space: space !== "default" && space, limit: LINES_MAX + 1 }, answer = await queryRange(query, range, options);
  return { ...answer, times: await sampleTimesOf(query, answer.lines, range, options) };
}

/** @param {string} query @param {string} space @param {State} state */
export async function readQueryPlot(query, space, state) {
  const range = rangeOf(state, spanOf(state, []), now() - DECADE_MS);
  const { lines, notes, remarks, times } = await sparingly([query, space, range.name], () => readQuery(decode(query), range, space));
  /** @type {Line[]} */
  const drawn = lines.slice(0, LINES_MAX).map(({ name, points }, index) => {
    const [last, value] = points.at(-1), silent = last + 2 * range.step <= range.to;
    return { name, newest: [times[index], value], until: silent && last, silent, points: withGaps(points.map(([time, one]) => [time, one, one, one]), range.step) };
  });
  const said = [...(lines.length > LINES_MAX ? [`Only the first ${LINES_MAX} series are drawn: narrow the query, or use topk or avg by.`] : []),
    ...remarks.filter((words) => !words.startsWith("results truncated"))];
  return { plot: { range, lines: drawn, notes }, remarks: said };
}

/** @param {Space} home @param {State} state */
async function drawQuery(home, state) {
  const { query, space = "default" } = state, { plot, remarks } = await readQueryPlot(query, space, state), { range } = plot;
  const buttons = [drawSaveButton(plot), space === "default" && drawPinButton("query", query), drawRuleButton(home, (prefix) => addQueryRule(query, prefix))];
  return [heading(code(query, 2000), buttons), drawSpans(state, spanOf(state, [])),
    plot.lines.length ? drawPlot(plot) : nothing("It finds nothing in this time."),
    remarks.map((words) => nothing(text(words))),
    range.step > COARSE_STEP_MS && !query.includes("[") && nothing(["Each point is the value at one moment. ",
      code(`avg_over_time(NAME[${range.step / 6e4}m])`), " takes all the time between them."])];
}

/** @param {State} state @returns {Promise<View>} */
export async function series(state) {
  const { names, fields, list, space } = await browse(state, "TSDB-TYPE"), { key = names[0], query } = state;
  const keys = query || key === undefined ? [] : [...new Set([key, ...othersOf(state)])].slice(0, LINES_MAX);
  const plot = query ? drawQuery(space, state) : keys.length > 0 && drawStored(keys, space, state);
  return {
    title: "Series",
    detail: "Point at a plot for its values, and drag across it to zoom. Times are in this browser's zone.",
    fields: [...fields, { name: "query", label: "PromQL, such as avg by (room) (temp)" }],
    verb: "Show",
    cards: [list((one) => drawName(one, keys)), plot && card("wide detail", null, await plot.catch(problem))],
  };
}
