// Any series as a plot. The node sums it up, so the page gets as much for a billion samples as for a thousand.
import { ask, askAll, fieldsOf, sure } from "./client.js";
import { card, choice, count, facts, make, nothing, problem, table, tag, text } from "./elements.js";
import { browse } from "./keys.js";
import { bytes, duration } from "./model.js";
import { alarmsOf } from "./rules.js";

const BUCKETS = 400, WIDTH = 1000, HEIGHT = 100, LEVELS = 5, ALARMS_LISTED = 10;
const spans = new Map([["5 min", 3e5], ["1 h", 36e5], ["1 day", 864e5], ["7 days", 6048e5], ["30 days", 2592e6], ["All", Infinity]]);

const valueOf = (value) => String(Number.isFinite(+value) ? +(+value).toPrecision(10) : value);

function timeOf(ms, span = 0) {
  const date = new Date(ms), day = { month: "short", day: "numeric" };
  if (Number.isNaN(date.getTime())) return String(ms);
  if (span > 5 * 864e5) return date.toLocaleDateString("en-GB", { ...day, year: "numeric" });
  return date.toLocaleString("en-GB", { ...((!span || span > 36e6) && day), hour: "2-digit", minute: "2-digit", ...(span < 36e5 && { second: "2-digit" }) });
}

// Round numbers at equal distances, the first and last of which enclose the values. Highest first.
function levelsOf(least, most) {
  const rough = most / (LEVELS - 1) - least / (LEVELS - 1) || Math.abs(most) / 10 || 1, power = 10 ** Math.floor(Math.log10(rough));
  const step = power * ([1, 2, 5].find((factor) => factor * power >= rough) ?? 10);
  const top = Math.ceil(most / step), steps = Math.max(1, top - Math.floor(least / step));
  const levels = Array.from({ length: Math.min(steps, 2 * LEVELS) + 1 }, (_, index) => (top - index) * step);
  return levels.every(Number.isFinite) && levels[0] > levels.at(-1) ? levels : [most, least];
}

// The line joins the buckets' means, but not across a gap; behind it is each bucket's spread, so no spike is lost.
function drawPlot({ from, to, means, lows, highs, limits, periods }) {
  const values = [...means, ...lows, ...highs].map(([, value]) => value).concat(limits);
  const levels = levelsOf(Math.min(...values), Math.max(...values)), top = levels[0] / 2, range = top - levels.at(-1) / 2 || 1;
  const x = (time) => +Math.min(WIDTH, Math.max(0, to > from ? (WIDTH * (time - from)) / (to - from) : WIDTH / 2)).toFixed(1);
  const y = (value) => +((HEIGHT * (top - value / 2)) / range).toFixed(2);
  const distances = means.slice(1).map(([time], index) => time - means[index][0]);
  const gap = 5 * [...distances].sort((a, b) => a - b)[distances.length >> 1];
  const line = means.map(([time, value], index) => `${distances[index - 1] <= gap ? "L" : "M"}${x(time)} ${y(value)}h0`).join("");
  const highest = new Map(highs);
  const spread = lows.filter(([time, low]) => highest.get(time) > low).map(([time, low]) => `M${x(time)} ${y(low)}V${y(highest.get(time))}`).join("");
  return make("div", "plot", make("div", "levels", levels.map((level) => make("span", "", valueOf(level)))),
    make("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img", "aria-label": "Plot" },
      periods.map((period) => [x(period.from ?? from), x(period.to ?? to)]).filter(([left, right]) => right > 0 && left < WIDTH)
        .map(([left, right]) => make("rect", { x: left, width: Math.max(2, right - left), height: HEIGHT })),
      levels.map((level) => make("line", { x2: WIDTH, y1: y(level), y2: y(level) })),
      limits.map((limit) => make("line", { class: "bad", x2: WIDTH, y1: y(limit), y2: y(limit) })),
      make("path", { class: "spread", d: spread }), make("path", { class: "mean", d: line })),
    make("div", "row", [from, (from + to) / 2, to].map((time) => make("time", "", timeOf(time, to - from + 1)))));
}

function drawAlarms({ periods, failure }) {
  const rows = periods.slice(-ALARMS_LISTED).reverse().map(({ rule, kind, from, to }) =>
    [text(rule), tag(to === null ? "bad" : "none", to === null ? kind : `was ${kind}`), from === null ? "earlier" : timeOf(from), to !== null && timeOf(to)]);
  return [rows.length > 0 && table(["Rule", "Alarm", "From", "Until"], rows), failure && problem(failure)];
}

// A span ends with the newest sample, which may be old.
async function drawSeries(key, space, span) {
  const info = fieldsOf(await ask(["TS.INFO", key], space));
  if (!info.totalSamples) return nothing("It has no samples yet.");
  const to = info.lastTimestamp, from = Math.max(info.firstTimestamp, to - (spans.get(span) ?? Infinity));
  const range = (how) => ["TS.RANGE", key, from, "+", "COUNT", BUCKETS + 1, "ALIGN", "start", "AGGREGATION", how, Math.ceil((to - from + 1) / BUCKETS)];
  const [rules, ...replies] = await askAll([["RULE", "LIST"], ["TS.GET", key], ...["avg", "min", "max"].map(range)], space);
  const [newest, ...ranges] = replies.map(sure), alarms = await alarmsOf(rules, key, info.labels, space);
  const [means, lows, highs] = ranges.map((rows) => rows.map(([time, value]) => [time, Number(value)]).filter(([, value]) => Number.isFinite(value)));
  return [
    make("div", "choices", [...spans.keys()].map((name) => choice(name === span, { span: name }, name))),
    means.length + lows.length ? drawPlot({ from, to, means, lows, highs, ...alarms }) : nothing("No finite values in this time."),
    facts([
      ["Newest", `${valueOf(newest[1])}, ${timeOf(newest[0])}`],
      ["Samples", `${count(info.totalSamples)} in ${bytes(info.memoryUsage)}`],
      ["Kept for", info.retentionTime > 0 && duration(info.retentionTime)],
      ...info.labels.map(([name, value]) => [text(name), text(value)]),
    ]),
    drawAlarms(alarms),
  ];
}

export async function series(state) {
  const { names, fields, list } = await browse(state, "TSDB-TYPE"), { key = names[0], space = "default", span = "1 day" } = state;
  return {
    title: "Series",
    detail: "Times are in this browser's zone. A plot ends with the newest sample.",
    fields,
    cards: [list(key), key !== undefined && card("wide detail", text(key), await drawSeries(key, space, span).catch(problem))],
  };
}
