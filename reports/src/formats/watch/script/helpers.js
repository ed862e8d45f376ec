// Small functions for elements, times and texts. All times of the script are in milliseconds.

const $ = (id) => document.getElementById(id);
const clamp = (value, low, high) => Math.min(high, Math.max(low, value));

/** Replaces the characters that would be invisible. */
function visible(text) {
  const picture = (character) => String.fromCharCode(0x2400 + character.charCodeAt(0));
  return text.replace(/[\0-\x08\x0b-\x1f]/g, picture).replace(/[\x7f-\x9f]/g, "\ufffd");
}

/** Creates an element. A string among the children becomes text, and an empty child is left out. */
function element(tag, properties, ...children) {
  const created = Object.assign(document.createElement(tag), properties);
  created.append(...children.filter(Boolean).map((child) => (typeof child === "string" ? visible(child) : child)));
  return created;
}

function fill(parent, ...children) {
  parent.replaceChildren(...children.filter(Boolean));
}

/** Returns the parts of a sentence, with the words between backticks as code. */
function withCode(sentence) {
  const parts = sentence.split("`");
  return parts.length % 2 ? parts.map((part, i) => (i % 2 ? element("code", {}, part) : part)) : [sentence];
}

/** Returns how many of `count` ascending values are not greater than `limit`. */
function upTo(count, valueAt, limit) {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (valueAt(middle) <= limit) low = middle + 1;
    else high = middle;
  }
  return low;
}

const clock = (time) => `${(time / 1000).toFixed(3)} s`;
const counted = (number) => number.toLocaleString("en-US");

function duration(ms) {
  if (Number.isNaN(ms)) return "";
  if (ms < 1000) return `${ms.toFixed(ms < 10 ? 2 : ms < 100 ? 1 : 0)} ms`;
  return `${(ms / 1000).toFixed(ms < 10000 ? 2 : 1)} s`;
}

/** Copies a text, and lets the button say whether that has worked. */
async function copy(text, button) {
  button.dataset.label ??= button.textContent;
  try {
    await navigator.clipboard.writeText(text);
    button.textContent = "Copied";
  } catch {
    // A page that is served without TLS has no access to the clipboard.
    const area = document.body.appendChild(element("textarea", { value: text }));
    area.select();
    button.textContent = document.execCommand("copy") ? "Copied" : "Not copied";
    area.remove();
  }
  setTimeout(() => { button.textContent = button.dataset.label; }, 1500);
}
