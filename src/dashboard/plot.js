// Plots, drawn by dygraphs, which is loaded with the first. A view makes an element that carries the data; drawPlots then
// gives each such element its graph. Names from the cluster never reach the library: the legend is ours.
import { nameOfPeriod } from "./calendar.js";
import { now, timeOf } from "./clock.js";
import { reading, rounded } from "./description.js";
import { address, make, quiet, since, text, update } from "./elements.js";
import { colourOfState, drawBand, drawBars, statesIn } from "./shapes.js";

const COLOURS = 8, FEW_POINTS = 60, ZOOM_PIXELS_MIN = 12, DRAWN_MAX = 1e300, NOTE_STRIP_PIXELS = 5;

/** @typedef {{ legend: Element, graph?: Dygraph, hovered?: number }} Drawn `hovered` is the time under the pointer. */

/** @type {Map<Element, Drawn>} */
const graphs = new Map();
/** @type {ReturnType<typeof load>} */
let loading;

/** @param {number | string} value */
export const valueOf = (value) => String(Number.isFinite(+value) ? +(+value).toPrecision(10) : value);

// A plot is `bare` if its legend needs no names.
/** @param {Plot} plot */
export const drawPlot = (plot) => Object.assign(make("div", { class: "plot", role: "group", "aria-label": "Plot" }), { plot });

// The library writes its axes' labels as markup. This policy turns whatever is written so into plain text.
async function load() {
  window.trustedTypes?.createPolicy("default", { createHTML: (words) => words.replaceAll("&", "&amp;").replaceAll("<", "&lt;") });
  await import("./dygraph.min.js");
  const { Dygraph } = window;
  Dygraph.PLUGINS = [Dygraph.Plugins.Axes, Dygraph.Plugins.Grid];
  return Dygraph;
}

// ---- What the library is given ----

/** @param {PlotRange} plotRange */
const shiftOf = ({ unit, step }) => (unit ? Math.floor(step / 2) : 0);
/** @param {Line} line */
const isStepped = ({ series }) => series?.description.type === "state" || series?.description.hold === "change";

// Null stands where a line has no point of its own, and does not break it. A bar's point is in its middle.
/** @param {Plot} plot @returns {PlotRow[]} */
function rowsOf({ lines, range }) {
  const rows = new Map(), drawn = (/** @type {number} */ value) => Math.max(-DRAWN_MAX, Math.min(DRAWN_MAX, value));
  lines.forEach(({ points }, index) => {
    for (const [time, ...values] of points) {
      if (!rows.has(time)) rows.set(time, lines.map(() => null));
      rows.get(time)[index] = values.map(drawn);
    }
  });
  if (!rows.size) rows.set(range.from, lines.map(() => null));
  return [...rows].sort(([a], [b]) => a - b).map(([time, values]) => [new Date(time + shiftOf(range)), ...values]);
}

/** @param {PlotRow[]} rows @param {number[]} limits */
function levelsOf(rows, limits) {
  const values = [...rows.flatMap(([, ...cells]) => cells.flat()), ...limits].filter((value) => Number.isFinite(value) && Math.abs(value) <= DRAWN_MAX);
  const low = values.reduce((a, b) => Math.min(a, b), Infinity), high = values.reduce((a, b) => Math.max(a, b), -Infinity);
  const margin = high - low > Math.abs(high) * 1e-9 ? (high - low) / 10 : Math.abs(high) / 20 || 1;
  return values.length ? [low - margin, high + margin] : [0, 1];
}

/** @param {number} value */
function labelOfLevel(value) {
  const size = Math.abs(value);
  if (size >= 1e15 || (size < 1e-4 && size > 1e-12)) return value.toExponential(1);
  return size < 1e-12 ? "0" : value.toLocaleString("en", { notation: size >= 1e7 ? "compact" : "standard", maximumSignificantDigits: 8 });
}

/** @param {Date} date @param {Interval} interval */
function labelOfTime(date, { from, to }) {
  const days = (to - from) / 864e5, midnight = !date.getHours() && !date.getMinutes() && !date.getSeconds();
  if (days > 200) return date.toLocaleDateString("en-GB", { month: "short", year: "numeric" });
  if (midnight || days > 10) return date.toLocaleDateString("en-GB", { month: "short", day: "numeric" });
  return date.toLocaleTimeString("en-GB", { timeStyle: date.getSeconds() ? "medium" : "short" });
}

/** @param {Plot} plot */
const notesOf = ({ lines, notes = [] }) => [...notes, ...lines.flatMap((line) => line.notes ?? [])];

// Behind the lines: gaps are grey, and a strip at the top marks the times at which a line is less sure.
/** @type {Painter} */
function drawNotes(context, area, graph, plot, colourOf) {
  const paths = { gap: new Path2D(), other: new Path2D() };
  for (const { kind, from, to } of notesOf(plot)) {
    const [left, right] = [Math.max(from, plot.range.from), Math.min(to, plot.range.to)].map((time) => graph.toDomXCoord(time));
    if (right > left) paths[kind === "gap" ? kind : "other"].rect(left, area.y, Math.max(1, right - left), kind === "gap" ? area.h : NOTE_STRIP_PIXELS);
  }
  context.save();
  Object.assign(context, { fillStyle: colourOf("quiet"), globalAlpha: 0.14 }).fill(paths.gap);
  Object.assign(context, { globalAlpha: 0.45 }).fill(paths.other);
  context.restore();
}

// Behind the lines: the times of alarms, and the rules' limits.
/** @type {Painter} */
function drawRules(context, area, graph, { lines, range }, colourOf) {
  context.save();
  Object.assign(context, { fillStyle: colourOf("bad-soft"), strokeStyle: colourOf("bad") });
  for (const { from, to } of lines.flatMap((line) => line.periods ?? [])) {
    const [left, right] = [Math.max(from ?? 0, range.from), Math.min(to ?? now(), range.to)].map((time) => graph.toDomXCoord(time));
    if (right >= left) context.fillRect(left, area.y, Math.max(2, right - left), area.h);
  }
  context.setLineDash([4, 4]);
  for (const limit of lines.flatMap((line) => line.limits ?? [])) {
    const y = Math.round(graph.toDomYCoord(limit)) + 0.5;
    context.stroke(new Path2D(`M${area.x} ${y}h${area.w}`));
  }
  context.restore();
}

/** @param {Element} element @returns {DygraphOptions} */
function optionsOf(element) {
  const { plot } = element, { lines, range } = plot, file = rowsOf(plot), style = getComputedStyle(element);
  const colourOf = (/** @type {string} */ name) => style.getPropertyValue(`--${name}`).trim(), valueRange = levelsOf(file, range.unit ? [0] : lines.flatMap((line) => line.limits ?? []));
  const isBand = Boolean(statesIn(plot)), hasLines = !isBand && !range.unit;
  if (range.unit && lines.every(({ points }) => points.every(([, use]) => use >= 0))) valueRange[0] = 0;
  const small = element.closest(".reading"), widest = Math.max(...valueRange.map((level) => labelOfLevel(+level.toPrecision(3)).length));
  return {
    file, valueRange, dateWindow: [range.from, range.to], labels: ["time", ...lines.map((_, index) => String(index))],
    colors: lines.map((_, index) => colourOf(`line-${index % COLOURS}`)), drawPoints: hasLines && file.length < FEW_POINTS,
    strokeWidth: hasLines ? 1.6 : 0, fillAlpha: hasLines ? 0.18 : 0, highlightCircleSize: isBand ? 0 : 4,
    series: Object.fromEntries(lines.map((line, index) => [index, { stepPlot: isStepped(line) }])),
    gridLineColor: colourOf("line"), axisLineColor: colourOf("card"),
    axes: {
      x: { drawGrid: false, pixelsPerLabel: 58, axisLabelWidth: 56, axisLabelFormatter: (/** @type {Date} */ date) => labelOfTime(date, range) },
      y: { drawGrid: !isBand, pixelsPerLabel: small ? 24 : 36, axisLabelWidth: 6 + 7 * Math.max(3, widest), axisLabelFormatter: isBand ? () => "" : labelOfLevel },
    },
    underlayCallback: (context, area, graph) => [drawRules, drawNotes, drawBand, drawBars].forEach((draw) => draw(context, area, graph, plot, colourOf)),
  };
}

// ---- The legend ----

// The age is that of a sample. A query's result has none, but it may have ended.
/** @param {Line} line @param {number} hovered @param {PlotRange} plotRange */
function describe({ points, newest, until, silent, series }, hovered, { step, unit }) {
  if (unit) {
    const bars = points.filter(([time]) => hovered === undefined || time === hovered), use = bars.reduce((sum, [, one]) => sum + one, 0);
    return bars.length ? [make("b", "", reading(rounded(use), series.description)), hovered === undefined && [" ", quiet(`in all, by the ${unit}`)]] : quiet("–");
  }
  if (hovered === undefined) {
    const [time, value] = newest ?? [];
    const age = time === undefined ? until && `until ${timeOf(until)}` : time > now() + 6e4 ? `at ${timeOf(time)}` : since(time);
    return newest && [make("b", "", reading(valueOf(value), series?.description)), age && [" ", make("span", silent ? "toned warn" : "quiet", age)]];
  }
  const [, low, mean, high] = points.find(([time]) => time === hovered) ?? points.find(([time]) => Math.abs(time - hovered) <= 2 * step) ?? [];
  /** @param {number} value */
  const brief = (value) => valueOf(low < high ? value.toPrecision(6) : value);
  if (low < high && series?.description.type === "state") return make("b", "", "changes"); // a mean of words is none
  return Number.isFinite(mean) ? [make("b", "", reading(brief(mean), series?.description)), low < high && quiet(` ${brief(low)} to ${brief(high)}`)] : quiet("–");
}

// All kinds that the plot has, or what applies to the step under the pointer.
/** @param {Plot} plot @param {number} hovered */
function describeNotes(plot, hovered) {
  const notes = notesOf(plot).filter(({ from, to }) => hovered === undefined || (from < hovered + plot.range.step && to > hovered));
  return [...new Map(notes.map(({ kind, words }) => [kind, words]))].map(([kind, words]) => make("span", { class: `noted ${kind}`, title: words }, kind));
}

/** @param {Element} element */
function drawLegend(element) {
  const { legend, hovered } = graphs.get(element), { lines, range, bare } = element.plot;
  update(legend, [
    ...lines.map((line, index) => make("span", `key line-${index % COLOURS}`, !bare && [text(line.name, 120), " "], describe(line, hovered, range))),
    ...(statesIn(element.plot) ?? []).map((value) => make("span", `word ${colourOfState(value)}`, reading(value, lines[0].series.description))),
    ...(notesOf(element.plot).length ? [make("span", "notes quiet", describeNotes(element.plot, hovered))] : []),
    make("time", "", hovered === undefined ? !lines.some(({ points }) => points.length) && "Nothing in this time"
      : range.unit ? nameOfPeriod(range.unit, hovered) : timeOf(hovered, range.step < 6e4)),
  ]);
}

// ---- Zooming: drag across the plot, with a mouse or a finger ----

/** @param {HTMLElement} area @param {Dygraph} graph */
function listenForZoom(area, graph) {
  const band = make("div", "band"), place = (/** @type {PointerEvent} */ { clientX }) => clientX - area.getBoundingClientRect().left;
  /** @type {number} */
  let start;
  const end = () => {
    start = undefined;
    band.remove();
  };
  area.addEventListener("pointerdown", (event) => event.button === 0 && (start = place(event)));
  area.addEventListener("pointermove", (event) => {
    if (start === undefined || Math.abs(place(event) - start) < ZOOM_PIXELS_MIN) return band.remove();
    area.setPointerCapture(event.pointerId);
    Object.assign(band.style, { left: `${Math.min(start, place(event))}px`, width: `${Math.abs(place(event) - start)}px` });
    area.append(band);
  });
  area.addEventListener("pointerup", (event) => {
    const [first, last] = graph.xAxisRange(), timeAt = (/** @type {number} */ x) => Math.round(Math.max(first, Math.min(last, graph.toDataXCoord(x))));
    const [from, to] = [start, place(event)].map(timeAt).sort((a, b) => a - b);
    if (band.isConnected && to > from) location.hash = address({ from, to });
    end();
  });
  area.addEventListener("pointercancel", end);
  area.addEventListener("pointerleave", end);
  area.addEventListener("dblclick", () => (location.hash = address({ from: null, to: null })));
}

/** @param {Window["Dygraph"]} Dygraph @param {Element} element */
function open(Dygraph, element) {
  const area = make("div", "area"), legend = make("div", "legend"), state = /** @type {Drawn} */ ({ legend });
  element.replaceChildren(legend, area);
  graphs.set(element, state);
  /** @param {number} time */
  const hover = (time) => {
    state.hovered = time;
    drawLegend(element);
  };
  const { file, ...options } = optionsOf(element);
  state.graph = new Dygraph(area, file, {
    ...options, customBars: true, connectSeparatedPoints: true, pointSize: 2.5,
    axisLabelFontSize: 12, gridLineWidth: 1, rightGap: 0, xRangePad: 4, interactionModel: {}, resizable: "passive",
    highlightCallback: (_, time) => hover(time - shiftOf(element.plot.range)), unhighlightCallback: () => hover(undefined),
  });
  listenForZoom(area, state.graph);
}

export async function drawPlots() {
  for (const [element, { graph }] of graphs) {
    if (element.isConnected) continue;
    graphs.delete(element);
    graph.destroy();
  }
  if (!document.querySelector(".plot")) return;
  const Dygraph = await (loading ??= load());
  for (const element of document.querySelectorAll(".plot")) {
    const { graph, hovered } = graphs.get(element) ?? {};
    if (graph) graph.updateOptions(optionsOf(element));
    else open(Dygraph, element);
    if (hovered !== undefined) graph.setSelection(graph.getRowForX(hovered + shiftOf(element.plot.range)) ?? false);
    drawLegend(element);
  }
}

matchMedia("(prefers-color-scheme: dark)").addEventListener("change", drawPlots);
