// One board: a plot for each pin, all of the same time. A pin that cannot be read says why, and the others stay.
import { askEvery, fieldsOf, spaces } from "./client.js";
import { drawSaveButton } from "./csv.js";
import { card, code, goTo, heading, make, nothing, problem, text } from "./elements.js";
import { drawUnpinButton, PINS_MAX } from "./pins.js";
import { drawPlot } from "./plot.js";
import { listReadings, placeOf, readValues } from "./readings.js";
import { readLines, readSeries } from "./samples.js";
import { readQueryPlot } from "./series.js";
import { drawSpans, spanOf } from "./spans.js";
import { drawOrder, drawSwitch } from "./switches.js";

const NAMED_MS = 30000;

/** @param {string} key @param {State} state @param {Space[]} allSpaces @param {Child} unpin */
async function drawReading(key, state, allSpaces, unpin) {
  const place = placeOf(key, allSpaces), series = await readSeries(place.key, place.space), { device: id, __name__: name = key } = Object.fromEntries(series.labels);
  const [device] = id ? await askEvery(NAMED_MS, [["DEVICE", "GET", id]]) : [], isKnown = Array.isArray(device);
  const [present] = isKnown ? await readValues((await listReadings([id]))[0].readings.filter((one) => one.key === key && one.entity?.command)) : [];
  const title = isKnown ? `${fieldsOf(device).name || id}: ${series.description.title || name}` : series.description.title || key;
  const plot = { ...await readLines([series], state), bare: true };
  return card("reading", null, heading(goTo("series", place, text(title, 120)), present && drawSwitch(present, title), drawSaveButton(plot, "small"), unpin),
    plot.lines.length ? drawPlot(plot) : nothing("It has no samples yet."), present && drawOrder(present));
}

/** @param {string} query @param {State} state @param {Space[]} _ @param {Child} unpin */
async function drawQuery(query, state, _, unpin) {
  const { plot, remarks } = await readQueryPlot(query, "default", state), bare = plot.lines.length === 1;
  return card(bare ? "reading" : "reading several", null, heading(goTo("series", { query }, text(query, 120)), drawSaveButton(plot, "small"), unpin),
    plot.lines.length ? drawPlot({ ...plot, bare }) : nothing("It finds nothing in this time."), remarks.map((words) => nothing(text(words))));
}

/** @param {string} name @param {Pin[]} pins @param {State} state */
export async function drawBoard(name, pins, state) {
  if (!pins) return card("full", null, nothing("This board has no pins. Press Pin at any plot."));
  const span = spanOf(state, []), allSpaces = await spaces();
  const cards = await Promise.all(pins.slice(0, PINS_MAX).map((pin) =>
    (pin.kind === "query" ? drawQuery : drawReading)(pin.what, { ...state, span }, allSpaces, drawUnpinButton(name, pin))
      .catch((error) => card("reading", null, heading(code(pin.what, 120), drawUnpinButton(name, pin)), problem(error)))));
  return make("div", "full", drawSpans(state, span), make("div", "halves", cards), pins.length > PINS_MAX && nothing(`Only the first ${PINS_MAX} pins are shown.`));
}
