
// ------------------------------------------------------------------------------------------------------ the logs

// A browser is slow with many thousand list items, so the list holds only this many lines around the present moment.
const WINDOW = 400;
const log = run.logs.lines.map(([at, node, text]) => ({ at, node, text, lower: `${run.nodes[node].name} ${text}`.toLowerCase() }));
let matching = log;
let matchingTimes = [];
let firstListed = -1;
let currentLine = -2;

function listedLine({ at, node, text }) {
  const [line, button, time, name, words] = ["li", "button", "time", "b", "span"].map((tag) => document.createElement(tag));
  time.textContent = clock(at);
  name.textContent = run.nodes[node].name;
  words.textContent = text;
  button.append(time, name, words);
  button.addEventListener("click", () => go(at));
  line.append(button);
  return line;
}

/** Marks the last line before the present moment, and scrolls to it. */
function followLog() {
  const current = upTo(matchingTimes, now) - 1;
  if (current === currentLine) return;
  currentLine = current;
  const list = $("lines");
  const first = Math.max(0, Math.floor((current - WINDOW / 4) / (WINDOW / 2)) * (WINDOW / 2));
  if (first !== firstListed) {
    firstListed = first;
    list.replaceChildren(...matching.slice(first, first + WINDOW).map(listedLine));
  }
  [...list.children].forEach((line, i) => {
    line.classList.toggle("later", first + i > current);
    line.classList.toggle("current", first + i === current);
  });
  const marked = list.children[current - first];
  list.scrollTop = marked ? marked.offsetTop - list.offsetTop - list.clientHeight / 2 : 0;
}

function search() {
  const [wanted, member] = [$("wanted").value.toLowerCase(), $("member").value];
  matching = log.filter((line) => line.lower.includes(wanted) && (member === "" || line.node === Number(member)));
  matchingTimes = matching.map((line) => line.at);
  lines.forEach((line, i) => { line.hidden = !run.events[i][1].toLowerCase().includes(wanted); });
  const leftOut = run.logs.left_out ? `; ${run.logs.left_out} more are only in replay --logs` : "";
  const part = matching.length > WINDOW ? `, ${WINDOW} around this moment` : "";
  $("found").textContent = `${matching.length} of ${log.length} lines${part}${leftOut}`;
  [firstListed, currentLine] = [-1, -2];
  followLog();
}

for (const node of [...new Set(log.map((line) => line.node))].sort((a, b) => a - b)) {
  $("member").append(new Option(run.nodes[node].name, node));
}
$("log").hidden = $("member").hidden = !log.length;
$("traffic").hidden = $("message").hidden = !messages.at.length;
$("wanted").addEventListener("input", search);
$("member").addEventListener("change", search);
document.addEventListener("moment", followLog);
search();
