// A thermostat, lamp, blind, lock or siren as one row. The node says which readings belong together.
import { NOT_VALID, reading, rounded } from "./description.js";
import { actAtOnce, openForm } from "./dialog.js";
import { make, quiet, text } from "./elements.js";
import { capital } from "./model.js";
import { action } from "./rights.js";
import { drawSwitch, fieldOf, giveOrder, needsOf, wordsToSend } from "./switches.js";

// Devices report the command that would bring their state about.
/** @type {Texts} */
const STATES = { lock: "locked", unlock: "unlocked", close: "closed" };
/** @type {Texts} */
const VERBS = { locked: "lock", unlocked: "unlock", closed: "close", stopped: "stop" };
const ASKS_FIRST = /^(garage|gate|door|gas|water)$/;

/** @param {Reading} reading @param {Reading[]} all */
export const partsOf = ({ entity }, all) => (entity?.role === "main" ? all.filter((one) => one.entity?.role === "part" && one.entity.appliance === entity.appliance) : []);

/** @param {Present} [present] @returns {string | undefined} */
function wordOf(present) {
  const word = present?.description.words?.[Number(present.value)]?.toLowerCase();
  return Object.hasOwn(STATES, word) ? STATES[word] : word;
}

/** @param {Present} [present] @returns {Child} */
const amountOf = (present) => present?.value !== undefined && reading(rounded(present.value), { unit: present.description.unit });
/** @param {string} [word] */
const drawState = (word) => (word ? make("b", "", text(word)) : quiet("–"));

/** @param {Present} present @param {string} title @param {string} word @param {string} verb @param {boolean} asks */
function drawCommand(present, title, word, verb, asks) {
  const form = { title: text(title), verb, run: (/** @type {Texts} */ _, /** @type {Act} */ act) => giveOrder(present, word, act) };
  return action(needsOf(present), verb, () => (asks ? openForm(form) : actAtOnce(form)), "small");
}

/** @param {string} word */
const verbOf = (word) => capital(VERBS[word.toLowerCase()] ?? word.toLowerCase());

/** @param {Present} [present] @param {string} [title] @param {string} [verb] */
function drawSlider(present, title, verb) {
  if (!wordsToSend(present?.entity).length) return false;
  const field = fieldOf(present), { low, high } = present.entity;
  return action(needsOf(present), verb, () => openForm({
    title: text(title), verb: "Set",
    fields: [{ ...field, name: "wanted", label: present.entity.title, attributes: { ...field.attributes, ...(low && high && { type: "range" }) } }],
    run: ({ wanted }, act) => giveOrder(present, Number(wanted), act),
  }), "small");
}

// Only what was changed is sent, since a new mode may bring its own set-point.
/** @param {Present} setpoint @param {Present | undefined} mode @param {string} title */
function setThermostat(setpoint, mode, title) {
  const modes = wordsToSend(mode?.entity), now = modes.find((word) => word.toLowerCase() === wordOf(mode)) ?? "";
  /** @type {Choices} */
  const options = [...(now ? [] : [""]), ...modes].map((word) => [word, word ? text(word) : "as it is"]);
  openForm({
    title: text(title), verb: "Set",
    fields: [{ ...fieldOf(setpoint), name: "wanted", label: "Set-point" }, ...(modes.length > 1 ? [{ name: "mode", label: "Mode", value: now, options }] : [])],
    async run({ wanted, mode: chosen }, act) {
      const changesMode = chosen && chosen !== now;
      if (changesMode) await giveOrder(mode, chosen, act);
      return changesMode && Number(wanted) === Number(setpoint.value) ? "" : giveOrder(setpoint, Number(wanted), act);
    },
  });
}

/** @type {Record<string, (main: Present, part: (name: string) => Present | undefined, title: string) => Appliance>} */
const KINDS = {
  climate(main, part, title) {
    const room = part("temperature"), target = wordOf(part("mode")) === "off" ? "off" : amountOf(main);
    const missing = room?.value === undefined ? "–" : room.value === "NaN" && NOT_VALID;
    return {
      title: "Thermostat", dated: room?.value === undefined ? main : room,
      value: [missing ? quiet(missing) : [make("b", "", rounded(room.value)), " ", quiet(text(room.description.unit))], target && make("small", "quiet", "set to ", target)],
      controls: action(needsOf(main), "Set", () => setThermostat(main, part("mode"), title), "small"),
    };
  },
  light(main, part, title) {
    const level = part("brightness"), percent = wordOf(main) === "on" && level?.entity.high && level.value !== undefined && Math.ceil((100 * Number(level.value)) / Number(level.entity.high));
    return level && {
      title: "Light", value: [drawState(wordOf(main)), percent > 0 && make("small", "quiet", `${percent} %`)], controls: [drawSlider(level, title, "Dim"), drawSwitch(main, title)],
    };
  },
  cover(main, part, title) {
    const [open, close, ...stop] = wordsToSend(main.entity), asks = main.entity.component === "valve" || ASKS_FIRST.test(main.entity.class), position = amountOf(part("position"));
    return {
      value: [drawState(wordOf(main)), position && make("small", "quiet", position)],
      below: [[open, ...stop, close].filter(Boolean).map((word) => drawCommand(main, title, word, verbOf(word), asks && verbOf(word) !== "Stop")), drawSlider(part("position"), title, "Position")],
    };
  },
  lock(main, _, title) {
    const others = wordsToSend(main.entity).filter((word) => (STATES[word.toLowerCase()] ?? word.toLowerCase()) !== wordOf(main));
    return { value: drawState(wordOf(main)), controls: others.map((word) => drawCommand(main, title, word, verbOf(word), true)) };
  },
  siren: (main, _, title) => ({
    value: wordOf(main) && drawState(wordOf(main)),
    controls: wordsToSend(main.entity).map((word) => drawCommand(main, title, word, word === "on" ? "Sound" : "Silence", word === "on")),
  }),
};

// Nothing for what is only on or off, or has no main entity.
/** @param {Present} main @param {Present[]} parts @param {string} title @returns {Appliance | undefined} */
export function applianceOf(main, parts, title) {
  if (main.entity?.role !== "main") return undefined;
  const kind = main.entity.component || main.entity.name, alike = /** @type {Texts} */ ({ valve: "cover", water_heater: "climate" });
  return KINDS[alike[kind] ?? kind]?.(main, (name) => parts.find(({ entity }) => entity.name === name), title);
}
