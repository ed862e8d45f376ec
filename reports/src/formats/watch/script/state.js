// Holds the selection, the visible period and the filters. The other parts listen to the events that announce their changes.

const state = {
  time: 0,
  name: NO_NAME,
  /** The selected row as `{ tab, row }`, and the position of the selected finding. Each may be null. */
  picked: null,
  finding: null,
  from: 0,
  until: END,
  tab: "events",
  query: "",
  onlyName: NO_NAME,
  onlyProblems: false,
};
const NO_FILTERS = { query: "", onlyName: NO_NAME, onlyProblems: false };
const SHORTEST_VIEW = Math.min(1, END);

const announce = (change) => document.dispatchEvent(new Event(change));
const listen = (changes, listener) => changes.forEach((change) => document.addEventListener(change, listener));

function setView(from, length) {
  const width = clamp(length, SHORTEST_VIEW, END);
  const start = clamp(from, 0, END - width);
  if (start === state.from && start + width === state.until) return;
  Object.assign(state, { from: start, until: start + width });
  announce("view-changed");
}

const viewLength = () => state.until - state.from;
const isInView = (time) => state.from <= time && time <= state.until;
const pan = (share) => setView(state.from + share * viewLength(), viewLength());

/** Changes the length of the view, and keeps one moment in its place. */
function zoom(factor, around = isInView(state.time) ? state.time : state.from + viewLength() / 2) {
  const length = clamp(viewLength() * factor, SHORTEST_VIEW, END);
  setView(around - ((around - state.from) * length) / viewLength(), length);
}

function zoomToSelection() {
  const took = state.picked && tables[state.picked.tab].took[state.picked.row];
  const length = took ? Math.max(5 * took, 100) : 10000;
  setView(state.time - 0.4 * length, length);
}

function setFilters(changes) {
  Object.assign(state, changes);
  announce("filters-changed");
}

function select(time, { name = state.name, picked = null, finding = null } = {}) {
  Object.assign(state, { time: clamp(time, 0, END), name, picked, finding });
  if (!isInView(state.time)) setView(state.time - viewLength() / 2, viewLength());
  announce("selection-changed");
}

function selectRow(tab, row) {
  const table = tables[tab];
  // The server of an operation is more worth looking into than Firedrill's own client.
  const name = tab === "operations" && table.to[row] !== NO_NAME ? table.to[row] : table.from[row];
  if (tab !== state.tab) setFilters({ tab });
  select(table.at[row], { name: name === NO_NAME ? state.name : name, picked: { tab, row } });
}

/** Selects a finding with its own row, or with the row of one of its blocks. */
function selectFinding(position, block = null) {
  const finding = findings[position];
  const [tab, micros] = (block ?? finding).row ?? ["events", null];
  const time = micros === null ? finding.at : micros / 1000;
  const row = rowAt(tables[tab], time, finding.node);
  setFilters({ ...NO_FILTERS, tab });
  select(block ? time : finding.at, { name: finding.node, picked: row === null ? null : { tab, row }, finding: position });
}

function selectDecisive() {
  if (run.decisive === null) select(0);
  else selectFinding(run.decisive);
}

/** Goes to the previous or the next event. The events of one moment are one step. */
function stepToEvent(direction) {
  const { events } = tables;
  const row = direction > 0 ? rowsUpTo(events, state.time) : rowsUpTo(events, state.time - 1e-4) - 1;
  if (row < 0 || row >= events.count) select(direction > 0 ? END : 0);
  else select(events.at[row], { picked: { tab: "events", row } });
}
