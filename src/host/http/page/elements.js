// The parts that all views are made of. Text from the cluster only ever becomes text nodes.
import { capital, duration } from "./model.js";

const shapes = new Set(["svg", "g", "line", "polyline", "path", "circle", "rect", "text"]);

// `attributes` may be just the class. Children that are false, null or undefined are left out.
export function make(tag, attributes, ...children) {
  const element = shapes.has(tag) ? document.createElementNS("http://www.w3.org/2000/svg", tag) : document.createElement(tag);
  for (const pair of Object.entries(typeof attributes === "string" ? { class: attributes } : attributes)) element.setAttribute(...pair);
  element.append(...children.flat(Infinity).filter((child) => child || child === 0));
  return element;
}

// Replaces only what differs, so that selections, focus and scrolling survive.
export function update(parent, children) {
  children.forEach((child, index) => {
    const old = parent.childNodes[index];
    if (!old) parent.append(child);
    else if (old.cloneNode().isEqualNode(child.cloneNode())) update(old, [...child.childNodes]);
    else old.replaceWith(child);
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

export const quiet = (text) => make("span", "quiet", text);
export const ago = (ms) => `${duration(ms)} ago`;
export const tag = (tone, words) => make("span", `tag ${tone}`, words);
export const count = (value) => Number(value).toLocaleString("en");
export const card = (style, title, ...children) => make("section", `card ${style}`, title && make("h2", "", title), children);
export const nothing = (words) => make("p", "quiet", words);
export const facts = (pairs) => make("dl", "", pairs.filter((pair) => pair?.[1] || pair?.[1] === 0)
  .map(([name, value]) => [make("dt", "", name), make("dd", "", value)]));

// ---- Bytes. Names and values are kept as strings with one character for each byte ----

export const encode = (words) => Array.from(new TextEncoder().encode(words), (byte) => String.fromCharCode(byte)).join("");
export const decode = (bytes) => new TextDecoder("utf-8", { ignoreBOM: true }).decode(Uint8Array.from(bytes, (one) => one.charCodeAt(0)));
export const escaped = (bytes) => bytes.replace(/[^]/g, (one) => `\\x${one.charCodeAt(0).toString(16).padStart(2, "0")}`);

// UTF-8 as it is. Other bytes, and characters that hide or reorder text, as escapes in a colour of their own.
export function text(bytes, most = 300) {
  const parts = [""];
  for (const [one] of bytes.slice(0, most).matchAll(/[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^]/g)) {
    const character = one < "\x80" ? one : decode(one), odd = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\ufffd]/u.test(character);
    if (odd !== (parts.length % 2 === 0)) parts.push("");
    parts[parts.length - 1] += odd ? escaped(one) : character;
  }
  return make("bdi", "", parts.map((part, index) => (index % 2 ? make("span", "escape", part) : part)), bytes.length > most && quiet("…"));
}

export const code = (bytes, most) => make("code", "", bytes === "" ? quiet("(empty)") : text(bytes, most));
export const problem = (error) => make("p", "note warn", text(capital(error.message.replace(/^[A-Z]+ /, ""))));

// ---- Places. The part of the address behind # says what is shown, so links need no handlers ----

export function place() {
  const [view, query] = location.hash.slice(1).split("?");
  return { view, state: Object.fromEntries(new URLSearchParams(query)) };
}

// The present place with these changes. Null removes a part.
export function address(changes, view) {
  const here = place(), pairs = Object.entries({ ...(!view && here.state), ...changes }).filter(([, value]) => value !== null);
  return `#${view ?? here.view}?${new URLSearchParams(pairs)}`;
}

export const link = (changes, ...children) => make("a", { href: address(changes) }, children);
export const choice = (chosen, changes, ...children) => make("a", { href: address(changes), "aria-current": chosen }, children);

// `next` is where the following page begins, if there is one.
export function pager(next) {
  const later = "after" in place().state;
  return (later || next) && make("p", "pager", later && link({ after: null }, "First page"), next && link({ after: next }, "Next page"));
}

// A heading that begins with # is that of numbers. On a phone each row becomes a block, whose cells carry their headings.
export function table(headings, rows) {
  const style = (index) => (headings[index].startsWith("#") ? "number" : ""), name = (index) => headings[index].replace("#", "");
  return make("table", "", make("thead", "", make("tr", "", headings.map((_, index) => make("th", style(index), name(index))))),
    make("tbody", "", rows.map((row) =>
      make("tr", "", row.map((cell, index) => make("td", { class: style(index), "data-name": name(index) }, cell))))));
}
