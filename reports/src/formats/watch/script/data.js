// Unpacks the run. `packing.rs` and `table.rs` describe the format.

const run = JSON.parse($("run").textContent);
const END = Math.max(run.end / 1000, 1);
const TONES = ["plain", "ok", "unsure", "failed", "lost", "anomaly", "fault", "key"];
const [PLAIN, OK, UNSURE, FAILED, LOST, ANOMALY, FAULT] = TONES.keys();
const isProblem = (tone) => tone >= UNSURE && tone <= FAULT;
/** A row or a selection without a node has this in the place of its name's position. */
const NO_NAME = -1;
const nameOf = (name) => run.names[name] ?? "";

const DIGITS = new Uint8Array(128);
[..."ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+-"].forEach((letter, value) => {
  DIGITS[letter.charCodeAt(0)] = value;
});

function unpackNumbers(packed) {
  const numbers = new Float64Array(packed.length);
  let count = 0;
  let weight = 1;
  for (let i = 0; i < packed.length; i++) {
    const digit = DIGITS[packed.charCodeAt(i)];
    numbers[count] += (digit & 31) * weight;
    weight = digit < 32 ? 1 : weight * 32;
    if (digit < 32) count++;
  }
  return numbers.slice(0, count);
}

/** Returns a function that builds the text of a row. Most rows are never shown, so none is built in advance. */
function unpackTexts(packed) {
  const templates = packed.templates.map((template) => template.split("0"));
  const rows = unpackNumbers(packed.rows);
  const numbers = unpackNumbers(packed.numbers);
  const starts = new Uint32Array(rows.length + 1);
  rows.forEach((template, row) => { starts[row + 1] = starts[row] + templates[template].length - 1; });
  return (row) => templates[rows[row]].reduce((text, part, i) => text + String(numbers[starts[row] + i - 1]).slice(1) + part);
}

function unpackTable(packed) {
  let micros = 0;
  return {
    count: packed.count,
    leftOut: packed.left_out,
    at: unpackNumbers(packed.at).map((step) => (micros += step) / 1000),
    took: unpackNumbers(packed.took).map((took) => (took ? (took - 1) / 1000 : NaN)),
    from: unpackNumbers(packed.from).map((name) => name - 1),
    to: unpackNumbers(packed.to).map((name) => name - 1),
    tone: unpackNumbers(packed.tone),
    what: unpackTexts(packed.what),
    result: unpackTexts(packed.result),
  };
}

/** The tabs, with the heading of each column that they have. */
const COLUMNS = {
  operations: { at: "Time", from: "Client", to: "Target", what: "Operation", result: "Result", took: "Latency" },
  logs: { at: "Time", from: "Node", what: "Line" },
  connections: { at: "Time", from: "Client", to: "Server", what: "Event", result: "Details", took: "Duration" },
  events: { at: "Time", what: "Event" },
  messages: { at: "Time", from: "From", to: "To", what: "Message", result: "Result", took: "Delay" },
};
const tables = Object.fromEntries(Object.keys(COLUMNS).map((tab) => [tab, unpackTable(run[tab])]));
const TABS = Object.keys(COLUMNS).filter((tab) => tab !== "messages" || tables.messages.count);
const findings = run.findings.map((finding) => ({ ...finding, at: finding.at / 1000, node: finding.node ?? NO_NAME }));

const rowsUpTo = (table, time) => upTo(table.count, (row) => table.at[row], time);
/** Returns the time at which a row ends. A row without an end lasts as long as the run. */
const endOf = (table, row) => (Number.isNaN(table.took[row]) ? END : table.at[row] + table.took[row]);

function cell(table, column, row) {
  if (column === "at") return clock(table.at[row]);
  if (column === "took") return duration(table.took[row]);
  return column === "from" || column === "to" ? nameOf(table[column][row]) : table[column](row);
}

/** Returns the row at exactly this time. Of several, it prefers one of this node, and one with a problem. */
function rowAt(table, time, name) {
  const rank = (row) => 2 * (table.from[row] === name || table.to[row] === name) + isProblem(table.tone[row]);
  let best = null;
  for (let row = rowsUpTo(table, time) - 1; row >= 0 && table.at[row] === time; row--) {
    if (best === null || rank(row) >= rank(best)) best = row;
  }
  return best;
}
