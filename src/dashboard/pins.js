// Pinning readings and queries to boards. src/base/boards.h says how they are stored.
import { ask } from "./client.js";
import { now } from "./clock.js";
import { openForm } from "./dialog.js";
import { code, decode, encode, text } from "./elements.js";
import { action } from "./rights.js";

const KEY = "skein:boards", NAME_MAX = 40;
export const PINS_MAX = 24;

// By name, each with its pins in their order.
export async function readBoards() {
  /** @type {Map<string, Pin[]>} */
  const boards = new Map();
  for (const member of await ask(["ZRANGE", KEY, 0, -1])) {
    const [, name, kind, what] = member.match(/^([^\t]+)\t(reading|query)\t(.+)$/s) ?? [];
    if (name) boards.set(name, [...(boards.get(name) ?? []), { member, kind, what }]);
  }
  return new Map([...boards].sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** @param {string} kind @param {string} what */
async function pin(kind, what) {
  const names = [...(await readBoards().catch(() => new Map())).keys()];
  openForm({
    title: "Pin to a board", about: code(what, 160), verb: "Pin",
    fields: [{ name: "board", label: "Board", suggestions: names, hint: "A new name makes a new board. Everybody sees it on the first page.",
      attributes: { required: "", maxlength: NAME_MAX, pattern: ".*\\S.*" } }],
    async run({ board }, act) {
      const name = decode(board).trim().replace(/\s/g, " ");
      if (what.includes("\0")) throw new Error("A name with a zero byte cannot be pinned, since the site's file could not hold it.");
      if ((await readBoards()).get(encode(name))?.length >= PINS_MAX) throw new Error(`A board has at most ${PINS_MAX} pins: begin another.`);
      await act(["ZADD", KEY, "NX", now(), [encode(name), kind, what].join("\t")]);
      return `Pinned to ${name}.`;
    },
  });
}

/** @param {string} kind @param {string} what @param {string} [style] */
export const drawPinButton = (kind, what, style) => action(["ZADD", KEY, 0, ""], "Pin", () => pin(kind, what), style);

/** @param {string} board @param {Pin} pin */
export const drawUnpinButton = (board, { member, what }) => action(["ZREM", KEY, ""], "Unpin", () => openForm({
  title: ["Take this off ", text(board)], about: [code(what, 160), ". A board ends with its last pin."], verb: "Unpin",
  run: (_, act) => act(["ZREM", KEY, member]).then(() => "Unpinned."),
}), "small");
