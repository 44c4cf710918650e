// What a plot shows, as a file that the user's spreadsheet opens without questions.
import { localDate, localTime, zone } from "./calendar.js";
import { button, decode, make } from "./elements.js";

const KEPT_MS = 60000; // for the browser to take the file

// Where numbers have a decimal comma, spreadsheets expect semicolons between the cells.
const hasComma = (1.5).toLocaleString(navigator.language).includes(",");

/** @param {number} value */
const numberCell = (value) => (Number.isFinite(value) ? String(+value.toPrecision(12)).replace(".", hasComma ? "," : ".") : "");
// Devices choose titles and words, so none may become a formula.
/** @param {string} words */
const textCell = (words) => (words ? `"${words.replace(/^(?=\s*[=+\-@]|[\t\r'])/, "'").replaceAll('"', '""')}"` : "");

/** @typedef {[heading: string, cellOf: (point: Point) => string]} Column */

/** @param {Line} line @param {PlotRange} plotRange @returns {Column[]} */
function columnsOf({ name, series, points }, { unit: period }) {
  /** @type {Description} */
  const { unit, type, words = [] } = series?.description ?? {};
  /** @param {string} what @param {number} index @returns {Column} */
  const column = (what, index) => [`${decode(name)}${what}${unit ? ` (${decode(unit)})` : ""}`, (point) => numberCell(point[index])];
  if (period) return [column("", 2)];
  if (type === "state") return [[decode(name), ([, low, , high]) => (low < high ? textCell("changes") : words[low] ? textCell(decode(words[low])) : numberCell(low))]];
  return points.some(([, low, , high]) => low < high) ? [column(", mean", 2), column(", least", 1), column(", greatest", 3)] : [column("", 2)];
}

/** @param {Plot} plot */
function tableOf({ lines, range, notes = [] }) {
  const parts = lines.map((line) => ({ columns: columnsOf(line, range), byTime: new Map(line.points.map((point) => [point[0], point])) }));
  const periods = range.periods ?? [...new Set(parts.flatMap(({ byTime }) => [...byTime.keys()]))].sort((a, b) => a - b).map((time) => [time, time + range.step]);
  const all = [...notes, ...lines.flatMap((line) => line.notes ?? [])];
  /** @param {number} start @param {number} end */
  const noteOf = (start, end) => [...new Set(all.filter(({ from, to }) => from < end && to > start).map(({ kind }) => kind))].join(" ");
  const timeCell = ["day", "month"].includes(range.unit) ? localDate : (/** @type {number} */ time) => localTime(time).slice(0, range.step < 1000 ? 23 : 19);
  // Spreadsheets read no time with an offset, so a further column tells the two 02:30 at the end of summer time apart.
  /** @param {number} time */
  const offsetOf = (time) => -new Date(time).getTimezoneOffset() / 60;
  const hasOffsets = timeCell !== localDate && periods.some(([start]) => offsetOf(start) !== offsetOf(periods[0][0]));
  return [
    [`${range.unit ?? "time"} (${zone})`, ...parts.flatMap(({ columns }) => columns.map(([title]) => title)), "note", ...hasOffsets ? ["hours ahead of UTC"] : []].map(textCell),
    ...periods.map(([start, end]) => [timeCell(start),
      ...parts.flatMap(({ columns, byTime }) => columns.map(([, cellOf]) => (byTime.has(start) ? cellOf(byTime.get(start)) : ""))), textCell(noteOf(start, end)),
      ...hasOffsets ? [numberCell(offsetOf(start))] : []]),
  ];
}

/** @param {Plot} plot */
function save(plot) {
  const rows = tableOf(plot).map((row) => `${row.join(hasComma ? ";" : ",")}\r\n`);
  const href = URL.createObjectURL(new Blob(["\ufeff", ...rows], { type: "text/csv" }));
  const name = `${decode(plot.lines[0].name).slice(0, 60)} ${localDate(plot.range.from)}`.replace(/[^\p{L}\d]+/gu, "-").replace(/^-/, "");
  make("a", { href, download: `${name}.csv` }).click();
  setTimeout(() => URL.revokeObjectURL(href), KEPT_MS);
}

/** @param {Plot} plot @param {string} [style] */
export const drawSaveButton = (plot, style) => plot.lines.length > 0 && button("CSV", () => save(plot), style);
