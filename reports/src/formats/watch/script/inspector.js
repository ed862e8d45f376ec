// Explains the selection, lists the key moments, and shows the state of the nodes at the selected moment.

const OPEN_CONNECTIONS_MAX = 6;
const LAST_LINES = 3;
const EXPLANATIONS = {
  [LOST]: "The client got an acknowledgement for this write, but the final state lacks it.",
  [UNSURE]: "The client cannot know whether this operation took effect.",
};

function blockElement(block, position) {
  const lines = block.lines.map(([text, matters]) => element(matters ? "mark" : "span", {}, text));
  const heading = block.heading && (block.row
    ? element("button", { className: "link", onclick: () => selectFinding(position, block) }, block.heading)
    : element("b", {}, block.heading));
  return element("div", { className: "block" },
    heading,
    block.note && element("small", {}, block.note),
    lines.length > 0 && element("pre", {}, ...lines),
    block.arrow && element("div", { className: "arrow" }, `\u2193 ${block.arrow}`));
}

function findingCard(position) {
  const finding = findings[position];
  const isDecisive = position === run.decisive && finding.look === "problem";
  return element("div", { className: `card ${finding.look}` },
    element("small", {}, `${isDecisive ? "Decisive moment" : "Key moment"}, at ${clock(finding.at)}`),
    element("h2", {}, pin(position), finding.title),
    finding.text && element("p", {}, ...withCode(finding.text)),
    ...finding.blocks.map((block) => blockElement(block, position)));
}

function rowCard({ tab, row }) {
  const table = tables[tab];
  const facts = Object.entries(COLUMNS[tab]).filter(([column]) => column !== "at" && column !== "what");
  const fact = ([column, heading]) => {
    const condition = column === "from" || column === "to" ? conditionOf(table[column][row], table.at[row]).join(", ") : "";
    const value = cell(table, column, row);
    return value ? [element("dt", {}, heading), element("dd", {}, value, condition && ` (${condition})`)] : [];
  };
  const explanation = tab === "operations" && EXPLANATIONS[table.tone[row]];
  return element("div", { className: `card ${isProblem(table.tone[row]) ? "problem" : ""}` },
    element("small", {}, `From the ${tab}, at ${clock(table.at[row])}`),
    element("pre", {}, table.what(row)),
    element("dl", {}, ...facts.flatMap(fact)),
    explanation && element("p", {}, explanation));
}

/** Returns the peers to which a node holds connections, with their number and the peer's present role. */
function openConnections(name) {
  const table = tables.connections;
  const peers = new Map();
  for (let row = rowsUpTo(table, state.time) - 1; row >= 0; row--) {
    if (table.from[row] !== name || table.tone[row] !== OK || !holds({ from: 0, until: endOf(table, row) }, state.time)) continue;
    const condition = conditionOf(table.to[row], state.time).join(", ");
    const peer = (nameOf(table.to[row]) || table.result(row)) + (condition && ` (${condition})`);
    peers.set(peer, (peers.get(peer) ?? 0) + 1);
  }
  const bound = table.leftOut || run.connections_note ? "at least " : "";
  return [...peers].slice(0, OPEN_CONNECTIONS_MAX).map(([peer, count]) => `${bound}${count} to ${peer}`);
}

function lastLines(name) {
  const { logs } = tables;
  const lines = [];
  for (let row = rowsUpTo(logs, state.time) - 1; row >= 0 && lines.length < LAST_LINES; row--) {
    if (logs.from[row] === name) lines.unshift(`${logs.at[row] ? clock(logs.at[row]) : "start-up"}  ${logs.what(row).slice(0, 200)}`);
  }
  return lines;
}

function showState() {
  const fact = (term, values) => (values.length ? [element("dt", {}, term), element("dd", {}, values.join("; "))] : []);
  const faults = allLanes.filter((lane) => lane.group === "faults").flatMap((lane) => bandsAt(lane, state.time));
  const inCondition = (word) => run.names.filter((_, name) => conditionOf(name, state.time).includes(word));
  const lines = state.name === NO_NAME ? [] : lastLines(state.name);
  const connections = state.name === NO_NAME ? [] : openConnections(state.name);
  fill($("state"),
    element("h2", {}, `State at ${clock(state.time)}`),
    element("dl", {},
      ...fact("faults", faults.length ? faults.map((band) => band.label) : ["none active"]),
      ...["primary", "leader", "down", "paused", "partitioned"].flatMap((word) => fact(word, inCondition(word))),
      ...fact(nameOf(state.name), connections.length ? [`open connections: ${connections.join("; ")}`] : [])),
    lines.length > 0 && element("small", {}, `Last lines of ${nameOf(state.name)}`),
    lines.length > 0 && element("pre", {}, lines.join("\n")));
}

function showSelection() {
  const card = state.finding !== null ? findingCard(state.finding) : state.picked && rowCard(state.picked);
  fill($("selected"), card);
  [...$("findings").children].forEach((item, position) => item.classList.toggle("chosen", position === state.finding));
  showState();
}

function startInspector() {
  $("story").hidden = !findings.length;
  fill($("findings"), ...findings.map((finding, position) => {
    const parts = [pin(position), element("time", {}, clock(finding.at)), element("span", {}, finding.title)];
    return element("li", {}, element("button", { onclick: () => selectFinding(position) }, ...parts));
  }));
  listen(["selection-changed"], showSelection);
}
