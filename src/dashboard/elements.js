// The parts that all views are made of. Text from the cluster only ever becomes text nodes.
import { now } from "./clock.js";
import { capital, duration, number } from "./model.js";

const shapes = new Set(["svg", "g", "line", "polyline", "path", "circle", "rect", "text"]);

// `attributes` may be just the class. Children that are false, null or undefined are left out.
/**
 * @template {string} Tag
 * @param {Tag} tag
 * @param {string | Attributes} attributes
 * @param {...Child} children
 */
export function make(tag, attributes, ...children) {
  const element = shapes.has(tag) ? document.createElementNS("http://www.w3.org/2000/svg", tag) : document.createElement(tag);
  for (const [name, value] of Object.entries(typeof attributes === "string" ? { class: attributes } : attributes)) element.setAttribute(name, String(value));
  element.append(.../** @type {unknown[]} */ (children).flat(Infinity).filter((child) => child || child === 0).map((child) => (child instanceof Node ? child : String(child))));
  return /** @type {ElementOf<Tag>} */ (element);
}

// Replaces only what differs, so that selections, focus and scrolling survive.
/** @param {Node} parent @param {Node[]} children */
export function update(parent, children) {
  children.forEach((node, index) => {
    const [old, child] = /** @type {(ChildNode & Partial<HTMLElement>)[]} */ ([parent.childNodes[index], node]);
    if (old?.ariaChecked && child.ariaChecked) old.ariaChecked = child.ariaChecked; // a switch keeps the focus as it moves
    if (!old) parent.appendChild(child);
    else if (!old.cloneNode().isEqualNode(child.cloneNode())) old.replaceWith(child);
    else if (child.plot) old.plot = child.plot; // plot.js draws its inside
    else update(Object.assign(old, old.onclick !== child.onclick && { onclick: child.onclick }), [...child.childNodes]);
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

/** @param {Child} text */
export const quiet = (text) => make("span", "quiet", text);
/** @param {number} ms */
export const ago = (ms) => `${duration(ms)} ago`;
/** @param {number} time */
export const since = (time) => time > 0 && ago(Math.max(0, now() - time));
/** @param {string} tone @param {Child} words */
export const tag = (tone, words) => make("span", `tag ${tone}`, words);
/** @param {number} value */
export const count = (value) => Number(value).toLocaleString("en");
/** @param {string} style @param {Child} title @param {...Child} children */
export const card = (style, title, ...children) => make("section", `card ${style}`, title && make("h2", "", title), children);
/** @param {Child} words */
export const nothing = (words) => make("p", "quiet", words);
/** @param {Child[][]} pairs */
export const facts = (pairs) => make("dl", "", pairs.filter((pair) => pair?.[1] || pair?.[1] === 0)
  .map(([name, value]) => [make("dt", "", name), make("dd", "", value)]));

/** @param {Child} words @param {() => void} onclick @param {string} style */
export const button = (words, onclick, style = "") => Object.assign(make("button", { type: "button", class: style }, words), { onclick });
/** @param {Child} title @param {...Child} asides */
export const heading = (title, ...asides) => make("div", "heading", make("h2", "", title), make("div", "buttons", asides));

// Parts of a whole, each a tone and a size. A part that is not empty is never too thin to be seen.
/** @param {[tone: string, size: number][]} parts @param {number} whole */
export function meter(parts, whole) {
  const widths = parts.map(([, size]) => (size > 0 ? Math.max(1, (100 * size) / whole) : 0));
  const total = Math.max(100, widths.reduce((sum, width) => sum + width, 0));
  return make("svg", { class: "meter", viewBox: `0 0 ${total} 1`, preserveAspectRatio: "none", "aria-hidden": true },
    parts.map(([tone], index) =>
      make("rect", { class: tone, x: widths.slice(0, index).reduce((sum, width) => sum + width, 0), width: widths[index], height: 1 })));
}

export const RATES_SHOWN = 45;

/** @param {number[]} rates @param {string} unit */
export function drawRate(rates, unit) {
  const top = 1.3 * Math.max(10, ...rates);
  const points = rates.map((rate, index) => `${(index * (RATES_SHOWN - 1)) / (rates.length - 1 || 1)},${1 - rate / top}`).join(" ");
  return make("div", "rate", make("b", "", rates.length ? number(rates.at(-1)) : "–"), quiet(unit),
    make("svg", { viewBox: `0 0 ${RATES_SHOWN - 1} 1`, preserveAspectRatio: "none", "aria-hidden": true },
      make("line", { x2: RATES_SHOWN - 1, y1: 1, y2: 1 }), rates.length > 1 && make("path", { d: `M0,1 ${points} V1` }), make("polyline", { points })));
}

// ---- Bytes. Names and values are kept as strings with one character for each byte ----

/** @param {string} words */
export const encode = (words) => Array.from(new TextEncoder().encode(words), (byte) => String.fromCharCode(byte)).join("");
/** @param {string} bytes */
export const decode = (bytes) => new TextDecoder("utf-8", { ignoreBOM: true }).decode(Uint8Array.from(bytes, (one) => one.charCodeAt(0)));
/** @param {string} bytes */
export const escaped = (bytes) => bytes.replace(/[^]/g, (one) => `\\x${one.charCodeAt(0).toString(16).padStart(2, "0")}`);

// UTF-8 as it is. Other bytes, and characters that hide or reorder text, as escapes in a colour of their own.
/** @param {string} bytes @param {number} most */
export function text(bytes, most = 300) {
  const parts = [""];
  for (const [one] of bytes.slice(0, most).matchAll(/[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^]/g)) {
    const character = one < "\x80" ? one : decode(one), odd = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\ufffd]/u.test(character);
    if (odd !== (parts.length % 2 === 0)) parts.push("");
    parts[parts.length - 1] += odd ? escaped(one) : character;
  }
  return make("bdi", "", parts.map((part, index) => (index % 2 ? make("span", "escape", part) : part)), bytes.length > most && quiet("…"));
}

/** @param {string} bytes @param {number} [most] */
export const code = (bytes, most) => make("code", "", bytes === "" ? quiet("(empty)") : text(bytes, most));
/** @param {Error} error */
export const problem = (error) => make("p", "note warn", text(capital(error.message.replace(/^[A-Z]+ /, ""))));

// ---- Places. The part of the address behind # says what is shown, so links need no handlers ----

/** @returns {Place} */
export function place() {
  const [view, query] = location.hash.slice(1).split("?");
  return { view: view || "home", state: Object.fromEntries(new URLSearchParams(query)) };
}

// The present place with these changes. Null removes a part.
/** @param {Changes} changes @param {string} [view] */
export function address(changes, view) {
  const here = place(), pairs = Object.entries({ ...(!view && here.state), ...changes }).filter(([, value]) => value !== null);
  return `#${view ?? here.view}?${new URLSearchParams(pairs.map(([name, value]) => [name, String(value)]))}`.replace(/\?$/, "");
}

/** @param {string} view @param {Changes} state @param {...Child} children */
export const goTo = (view, state, ...children) => make("a", { href: address(state, view) }, children);

// The place may have changed since the link was drawn, while the node has not answered yet.
/** @param {Changes} changes @param {Attributes} attributes @param {Child} children */
const changing = (changes, attributes, children) => Object.assign(make("a", { href: address(changes), ...attributes }, children),
  { onclick: (/** @type {{ currentTarget: Element }} */ { currentTarget }) => currentTarget.setAttribute("href", address(changes)) });
/** @param {Changes} changes @param {...Child} children */
export const link = (changes, ...children) => changing(changes, {}, children);
/** @param {boolean} chosen @param {Changes} changes @param {...Child} children */
export const choice = (chosen, changes, ...children) => changing(changes, { "aria-current": chosen }, children);

// `next` is where the following page begins, if there is one.
/** @param {string | number} next */
export function pager(next) {
  const later = "after" in place().state;
  return (later || next) && make("p", "pager", later && link({ after: null }, "First page"), next && link({ after: next }, "Next page"));
}

// A heading that begins with # is that of numbers. On a phone each row becomes a block, whose cells carry their headings.
/** @param {string[]} headings @param {Child[][]} rows */
export function table(headings, rows) {
  const style = (/** @type {number} */ index) => (headings[index].startsWith("#") ? "number" : ""), name = (/** @type {number} */ index) => headings[index].replace("#", "");
  return make("table", "", make("thead", "", make("tr", "", headings.map((_, index) => make(name(index) ? "th" : "td", style(index), name(index))))),
    make("tbody", "", rows.map((row) =>
      make("tr", "", row.map((cell, index) => make("td", { class: style(index), "data-name": name(index) }, cell))))));
}
