// Keeps the view that the address names up to date. A view is a function from the address's state to a headline with
// its buttons, the fields of its search, and cards. Without those, the cards that are there stay.
import { clients } from "./clients.js";
import { connectors } from "./connectors.js";
import { devices } from "./devices.js";
import { address, decode, encode, make, problem, update } from "./elements.js";
import { home } from "./home.js";
import { keys } from "./keys.js";
import { alarms } from "./past_alarms.js";
import { drawPlots } from "./plot.js";
import { refusals } from "./refusals.js";
import { removeForbidden } from "./rights.js";
import { rules } from "./rules.js";
import { series } from "./series.js";
import { site } from "./site.js";
import { topics } from "./topics.js";
import { uplinks } from "./uplinks.js";
import { users } from "./users.js";

const INTERVAL_MS = 2000;

const views = new Map(Object.entries({ home, alarms, users, site, devices, clients, refusals, topics, series, rules, uplinks, connectors, keys }));
const [headline, content] = ["headline", "content"].map((id) => document.getElementById(id)), search = document.forms.namedItem("search");
/** @type {WeakMap<Element, string>} */
const settled = new WeakMap(); // what the address has for a field; what is typed over that stays
/** @type {Place} */
let shown = null;
/** @type {Place} */
let busy = null; // the place that is being read
let timer = 0, outdated = false; // outdated: that place has changed since its reading began

/** @param {SearchField} searchField */
function drawField({ name, label, options }) {
  if (!options) return make("input", { name, type: "search", placeholder: label, "aria-label": label, autocapitalize: "none" });
  return make("select", { name, "aria-label": label }, options.map((option) => make("option", "", option)));
}

/** @param {View & { buttons: Element, cards?: Element }} view @param {State} state */
function draw({ tone = "none", title, detail, buttons, fields = [], verb = "Search", cards }, state) {
  update(headline, [make("h1", tone, title), make("p", "quiet", detail), buttons]);
  update(search, fields.length ? [...fields.map(drawField), make("button", "", verb)] : []);
  for (const { name, options } of fields) {
    const field = /** @type {HTMLInputElement} */ (search.elements.namedItem(name)), value = decode(state[name] ?? options?.[0] ?? "");
    if (settled.get(field) !== value) field.value = value;
    settled.set(field, value);
  }
  if (cards) update(content, [...cards.children]);
}

/** @param {Place} place */
async function read({ view, state }) {
  const drawn = await views.get(view)(state), buttons = make("div", "buttons", drawn.buttons), cards = make("div", "", drawn.cards);
  await removeForbidden(buttons, cards);
  return { ...drawn, buttons, cards: drawn.cards && cards };
}

// The next request waits for this one, and the longer for a node that is slow.
/** @param {Place} mine @param {boolean} first */
async function refresh(mine, first) {
  const began = performance.now();
  clearTimeout(timer);
  [busy, outdated] = [mine, false];
  if (first || !document.hidden) {
    const view = await read(mine).catch((/** @type {Error} */ error) => error);
    if (shown !== mine) return;
    const failed = view instanceof Error;
    if (failed) update(headline, [make("h1", "warn", "This cannot be shown"), problem(view)]);
    else draw(view, mine.state);
    if (failed && (first || /^NO(PERM|AUTH)/.test(view.message))) content.replaceChildren();
    content.classList.toggle("stale", failed || Boolean(view.stale));
    drawPlots();
  }
  busy = null;
  const rest = Math.max(INTERVAL_MS, Math.min(4 * (performance.now() - began), 5 * INTERVAL_MS));
  timer = setTimeout(refresh, outdated ? 0 : rest, mine, false);
}

export function refreshView() {
  if (busy === shown) outdated = true;
  else if (shown) refresh(shown, false);
}

// False: the place names no view, or is null.
/** @param {Place | null} here */
export function showView(here) {
  clearTimeout(timer);
  if (here?.view !== shown?.view || here?.state.id !== shown?.state.id) {
    for (const part of [headline, search, content]) part.replaceChildren();
    drawPlots();
  }
  shown = views.has(here?.view) ? here : null;
  if (shown) refresh(shown, true);
  return Boolean(shown);
}

/** @param {Event} event */
function submit(event) {
  event.preventDefault();
  const values = Object.fromEntries([...new FormData(search)].map(([name, value]) => [name, value ? encode(String(value)) : null]));
  for (const field of search) settled.set(field, /** @type {HTMLInputElement} */ (field).value);
  location.hash = address({ ...values, after: null, key: null, also: null, id: null });
}

search.addEventListener("submit", submit);
search.addEventListener("change", (event) => event.target instanceof HTMLSelectElement && submit(event));

// On a phone the details are above the list.
content.addEventListener("click", ({ target }) => /** @type {Element} */ (target).closest(".names a, .topic a, td a") && content.getBoundingClientRect().top < 0 && scrollTo(0, 0));
