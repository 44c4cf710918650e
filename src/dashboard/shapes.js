// What plot.js draws in place of a line: a meter's bars, and a state's band.
import { now } from "./clock.js";

const BAND_WORDS_MAX = 8;

// A step in which the state changed counts as its greater value, so a door that was open for a second shows in a week.
/** @param {Point} point */
const stateOf = ([, , , high]) => Math.ceil(high);
/** @param {number} value */
export const colourOfState = (value) => (value === 0 ? "off" : `line-${(value - 1) % BAND_WORDS_MAX}`);

// The values of a plot that is one state, if colours can tell them apart. Otherwise it is drawn as steps.
/** @param {Plot} plot */
export function statesIn({ lines }) {
  const { type, words } = lines[0]?.series?.description ?? {};
  if (lines.length !== 1 || type !== "state") return undefined;
  const values = [...new Set(lines[0].points.map(stateOf))].filter(Number.isFinite).sort((a, b) => a - b);
  return values.every((value) => words?.[value]) && new Set(values.map(colourOfState)).size === values.length ? values : undefined;
}

/** @type {Painter} */
export function drawBand(context, area, graph, plot, colourOf) {
  const { lines: [{ points }], range } = plot, xOf = (/** @type {number} */ time) => Math.round(graph.toDomXCoord(Math.max(range.from, Math.min(time, range.to, now()))));
  for (const value of statesIn(plot) ?? []) {
    context.fillStyle = colourOf(colourOfState(value));
    for (const [time] of points.filter((point) => stateOf(point) === value)) {
      context.fillRect(xOf(time), area.y + area.h * 0.2, Math.max(2, xOf(time + range.step) - xOf(time)), area.h * 0.6);
    }
  }
}

/** @type {Painter} */
export function drawBars(context, _, graph, { lines, range }, colourOf) {
  if (!range.periods) return;
  const ends = new Map(range.periods), ground = graph.toDomYCoord(0);
  lines.forEach(({ points }, index) => {
    context.fillStyle = colourOf(`line-${index}`);
    for (const [time, , value] of points) {
      const left = graph.toDomXCoord(time), room = graph.toDomXCoord(ends.get(time)) - left, width = (0.76 * room) / lines.length;
      context.fillRect(left + 0.12 * room + index * width, ground, width, graph.toDomYCoord(value) - ground || -1);
    }
  });
}
