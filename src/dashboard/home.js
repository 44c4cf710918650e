// The first page: the verdict, the open alarms, and each place with its devices and their present values.
import { drawBoard } from "./board.js";
import { askAll, fieldsOf, spaces, sure } from "./client.js";
import { drawAddDevice } from "./device_forms.js";
import { DIRECTORY_MAX, hasWords, readDirectory } from "./directory.js";
import { address, card, count, decode, goTo, heading, make, nothing, pager, problem, quiet, tag, text } from "./elements.js";
import { readBoards } from "./pins.js";
import { chiefOf, drawReadings, listReadings, readValues } from "./readings.js";
import { drawReplaceOffer, readWithdrawn } from "./replacement.js";
import { isDefaultReadable } from "./report.js";
import { withVerdict } from "./site.js";

const DEVICES_SHOWN = 24, ROWS_SHOWN = 4, PLACES_SHOWN = 24, SEARCHED_FROM = 9;

const { compare } = new Intl.Collator(undefined, { numeric: true });

/** @param {Device[]} devices */
function inOrder(devices) {
  const named = devices.map((one) => ({ one, place: decode(one.place ?? ""), name: decode(one.name || one.id) }));
  return named.sort((a, b) => Number(!a.place) - Number(!b.place) || compare(a.place, b.place) || compare(a.name, b.name)).map(({ one }) => one);
}

function drawFirstSteps() {
  /** @param {string} title @param {Child} words */
  const step = (title, words) => make("li", "", make("b", "", title), nothing(words));
  return card("full", "From a sensor to an alarm", make("ol", "steps",
    step("Add a device", "It gets a secret to log in with. Once it publishes, its readings are on this page."),
    step("Add a rule", "Press that button at a plot. Its alarms come to the top of this page."),
    step("Add a receiver", ["Under ", goTo("connectors", {}, "Connectors"), ", have the alarms sent to your phone or by mail."])));
}

/** @param {Device} device @param {Present[]} readings @param {boolean} hasAny @param {Space[]} allSpaces @param {Withdrawn[]} withdrawn */
function drawDevice(device, readings, hasAny, allSpaces, withdrawn) {
  const { id, name, presence } = device;
  /** @type {Partial<Record<Presence, [tone: string, words: string]>>} */
  const tags = { lost: ["bad", "lost"], offline: ["none", "offline"], unknown: !readings.length && ["none", "never seen"] };
  const title = make("h3", "", goTo("devices", { id }, text(name || id, 80)), tags[presence] && [" ", tag(...tags[presence])]);
  return make("div", "device", readings.length ? drawReadings(readings, allSpaces, device, title) : [title, !hasAny && nothing("No readings yet")],
    drawReplaceOffer(device, withdrawn));
}

// Only the devices on this page are read, so a large site costs no more than a small one.
/** @param {Device[]} shown */
async function drawPlaces(shown) {
  const ids = shown.map(({ id }) => id);
  const [lists, current, allSpaces, withdrawn] = await Promise.all([listReadings(ids), askAll(ids.map((id) => ["DEVICE", "GET", id])), spaces(), readWithdrawn()]);
  const values = await readValues(lists.flatMap(({ readings }) => chiefOf(readings, ROWS_SHOWN))), places = new Map();
  shown.forEach(({ id, place }, at) => {
    const own = values.filter((one) => one.id === id), hasAny = lists[at].readings.length > 0;
    if (current[at]) places.set(place || "", [...(places.get(place || "") ?? []), drawDevice(fieldsOf(sure(current[at])), own, hasAny, allSpaces, withdrawn)]);
  });
  return make("div", "full places", [...places].map(([place, devices]) => card(places.size === 1 || devices.length > DEVICES_SHOWN / 3 ? "place large" : "place", null,
    heading(place ? text(place, 80) : "No place yet"), make("div", "", devices))));
}

/** @param {string[]} places @param {string[]} boards @param {State} state */
function drawChoices(places, boards, { place, board }) {
  /** @param {boolean} chosen @param {State} state @param {Child} words @param {string} style */
  const one = (chosen, state, words, style = "") => make("a", { href: address(state, "home"), "aria-current": chosen, class: style }, words);
  return (places.length > 1 || boards.length > 0) && make("div", "full choices rooms", one(!place && !board, {}, "All places"),
    boards.map((name) => one(name === board, { board: name }, text(name, 60), "board")),
    places.length > 1 && places.slice(0, PLACES_SHOWN).map((name) => one(name === place, { place: name }, text(name, 60))),
    places.length > PLACES_SHOWN && quiet(`Search for the other ${count(places.length - PLACES_SHOWN)}`));
}

/** @param {State} state @returns {Promise<View>} */
async function drawHome(state) {
  if (!isDefaultReadable()) throw new Error("This node cannot read the present values. Try another node's page.");
  const { match, place, board } = state, first = Math.max(0, Math.floor(Number(state.after)) || 0);
  /** @type {Element[]} */
  const failures = [];
  /**
   * @template T
   * @param {T} empty
   * @param {unknown} matters
   * @returns {(error: Error) => T}
   */
  const orElse = (empty, matters) => (error) => {
    if (matters) failures.push(problem(error));
    return empty;
  };
  const [all, boards] = await Promise.all([readDirectory().then(inOrder, orElse(/** @type {Device[]} */ ([]), !board)), readBoards().catch(orElse(new Map(), board))]);
  const choices = drawChoices([...new Set(all.map((one) => one.place).filter(Boolean))], [...boards.keys()], state);
  if (failures.length) return { cards: [choices, card("full", null, failures)] };
  if (board) return { cards: [choices, await drawBoard(board, boards.get(board), state)] };
  const found = all.filter((one) => (!place || one.place === place) && (!match || [one.id, one.name, one.place, one.kind].some((words) => hasWords(words, match))));
  const shown = found.slice(first, first + DEVICES_SHOWN), next = first + shown.length;
  return {
    buttons: drawAddDevice(all.length ? "" : "primary"),
    fields: all.length >= SEARCHED_FROM || match ? [{ name: "match", label: "Device or place" }] : [],
    cards: [choices, !all.length ? drawFirstSteps() : shown.length ? await drawPlaces(shown) : card("full", null, nothing("No device found.")),
      found.length > shown.length && make("div", "full row", nothing(`Devices ${count(first + 1)} to ${count(next)} of ${count(found.length)}`), pager(next < found.length && next)),
      all.length >= DIRECTORY_MAX && make("p", "full quiet", `This page knows the first ${count(all.length)} devices. `, goTo("devices", {}, "Search all"))],
  };
}

/** @param {State} state */
export const home = (state) => withVerdict(state, () => drawHome(state).catch((error) => ({ cards: [card("full", null, problem(error))] })));
