// How much room history has, and for how long.
import { make, meter, nothing, quiet } from "./elements.js";
import { bytes, duration } from "./model.js";

// A space's figures from a node that knows its growth, with the nodes whose disks are full first. Undefined: it keeps no history.
/** @param {SpaceViews} spaceViews */
export function historyOf({ views }) {
  const all = [...views].filter(([, view]) => view.history).map(([id, view]) => ({ id, ...view.history }));
  const history = all.find((one) => one.daily_bytes > 0) ?? all.sort((a, b) => b.bytes - a.bytes)[0];
  return history && { ...history, disks: all.filter((one) => one.disk_full_in_ms > 0) };
}

/** @param {HistoryReport} historyReport */
function reachOf({ oldest_ms: ms }) {
  const oldest = new Date(ms);
  return !Number.isNaN(oldest.getTime()) && `back to ${oldest.toLocaleDateString("en-GB", { dateStyle: "medium" })}`;
}

/** @param {HistoryReport} historyReport */
const forecastOf = ({ full_in_ms: left }) => (left === 0 ? "full, so the oldest samples go" : left > 0 && `full in ${duration(left)}`);
/** @param {ReturnType<typeof historyOf>} history */
const drawDisks = ({ disks }) => disks.map((one) => make("p", "toned warn", `It fills the disk of node ${one.id} first, in ${duration(one.disk_full_in_ms)}.`));

/** @param {SpaceViews} space */
export function drawHistoryLine(space) {
  const history = historyOf(space);
  const size = history && `History: ${bytes(history.bytes)}${history.limit > 0 ? ` of ${bytes(history.limit)}` : ""}`;
  return history && [make("p", "quiet history", [size, reachOf(history), forecastOf(history)].filter(Boolean).join(" · ")), drawDisks(history)];
}

// For the page Site: the space that has the least room left.
/** @param {SpaceViews[]} spaces */
export function drawRoom(spaces) {
  const kept = spaces.map((space) => ({ name: space.name, ...historyOf(space) })).filter(({ limit }) => limit > 0);
  const [history] = kept.sort((a, b) => b.bytes / b.limit - a.bytes / a.limit);
  if (!history) return [make("p", "figure", make("b", "", "Off")), nothing("Series are kept in memory, until their space has a history-max.")];
  const notes = [kept.length > 1 && `in ${history.name}`, reachOf(history), forecastOf(history)].filter(Boolean).join(" · ");
  return [
    make("p", "figure", make("b", "", bytes(history.bytes)), quiet(`of ${bytes(history.limit)}`)),
    meter([[history.disks.length ? "warn" : "good", history.bytes]], history.limit),
    nothing(notes || "No samples yet"), kept.flatMap(drawDisks),
  ];
}
