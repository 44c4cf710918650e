// A button that changes something is shown only if the node says that this user has the right to its commands.
import { askEvery } from "./client.js";
import { button } from "./elements.js";

const KNOWN_MS = 30000;

// `needs` is a command like the one that it will send, or a list of such.
/** @param {Command | Command[]} needs @param {Child} words @param {() => void} onclick @param {string} [style] */
export const action = (needs, words, onclick, style) => Object.assign(button(words, onclick, style), { needs: Array.isArray(needs[0]) ? needs : [needs] });

// Without an answer none is offered, since the same node would have to take the change.
/** @param {...Element} parents */
export async function removeForbidden(...parents) {
  const buttons = parents.flatMap((parent) => [...parent.querySelectorAll("button")]).filter(({ needs }) => needs);
  const answers = await askEvery(KNOWN_MS, buttons.flatMap(({ needs }) => needs), "may").catch(() => []);
  for (const one of buttons) {
    if (answers.splice(0, one.needs.length).filter((answer) => answer === 1).length < one.needs.length) one.remove();
  }
}
