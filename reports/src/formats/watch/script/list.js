// Shows the rows of the chosen tab. Only the visible ones exist as elements.

/** `style/tables.css` has the same height. */
const ROW_HEIGHT = 22;
const PRINTED_ROWS = 30;
const list = { rows: [], words: [], isPrinting: false, keepsPlace: false };

function searchedText(table, row) {
  table.searched ??= new Array(table.count);
  return (table.searched[row] ??= ["from", "to", "what", "result"].map((column) => cell(table, column, row)).join(" ").toLowerCase());
}

function matches(table, row) {
  if (state.onlyProblems && !isProblem(table.tone[row])) return false;
  if (state.onlyName !== NO_NAME && table.from[row] !== state.onlyName && table.to[row] !== state.onlyName) {
    // An event names its nodes only in its text.
    if (table.from[row] !== NO_NAME || !searchedText(table, row).includes(nameOf(state.onlyName).toLowerCase())) return false;
  }
  return list.words.every((word) => searchedText(table, row).includes(word));
}

const pickedRow = () => (state.picked?.tab === state.tab ? state.picked.row : null);
const positionsUpToNow = () => upTo(list.rows.length, (position) => tables[state.tab].at[list.rows[position]], state.time);

/** Returns the position of the selected row in the list, or -1. */
function pickedPosition() {
  const position = upTo(list.rows.length, (at) => list.rows[at], pickedRow() ?? -1) - 1;
  return list.rows[position] === pickedRow() ? position : -1;
}

const currentPosition = () => (pickedPosition() < 0 ? positionsUpToNow() : pickedPosition());

function rowElement(position, past) {
  const table = tables[state.tab];
  const row = list.rows[position];
  const cells = Object.keys(COLUMNS[state.tab]).map((column) => {
    return element("span", { className: column, role: "gridcell" }, cell(table, column, row).slice(0, 400));
  });
  const classes = [TONES[table.tone[row]], position === past - 1 && "last-past", row === pickedRow() && "picked"];
  const created = element("div", { className: classes.filter(Boolean).join(" "), role: "row" }, ...cells);
  created.ariaSelected = String(row === pickedRow());
  created.ariaRowIndex = String(position + 2);
  created.dataset.row = row;
  return created;
}

function drawRows() {
  const count = list.isPrinting ? PRINTED_ROWS : Math.ceil($("list").clientHeight / ROW_HEIGHT) + 8;
  const wanted = list.isPrinting ? currentPosition() - count / 3 : Math.floor($("list").scrollTop / ROW_HEIGHT) - 4;
  const first = clamp(wanted, 0, Math.max(0, list.rows.length - count));
  const past = positionsUpToNow();
  const drawn = list.rows.slice(first, first + count).map((_, i) => rowElement(first + i, past));
  $("rows").style.paddingTop = `${first * ROW_HEIGHT}px`;
  fill($("rows"), ...drawn);
}

function followSelection() {
  const { scrollTop, clientHeight } = $("list");
  const top = currentPosition() * ROW_HEIGHT;
  // A reader who clicks or steps through the rows must not lose the place. The heading covers one row.
  const nearest = clamp(scrollTop, top + 2 * ROW_HEIGHT - clientHeight, top);
  $("list").scrollTop = list.keepsPlace ? nearest : top - Math.floor(clientHeight / 2 / ROW_HEIGHT - 1) * ROW_HEIGHT;
  drawRows();
}

function pickInPlace(row) {
  list.keepsPlace = true;
  selectRow(state.tab, row);
  list.keepsPlace = false;
}

function stepToRow(direction) {
  const position = pickedPosition() < 0 ? positionsUpToNow() - (direction < 0) : pickedPosition() + direction;
  if (position in list.rows) pickInPlace(list.rows[position]);
}

function describeList() {
  const { count, leftOut } = tables[state.tab];
  const sentences = [list.rows.length < count ? `${counted(list.rows.length)} of ${counted(count)} rows match.` : `${counted(count)} rows.`];
  if (leftOut) {
    const source = { logs: "replay --logs", events: "replay --all", messages: "replay -vvv" }[state.tab] ?? "replay --records";
    const lanes = state.tab === "operations" ? " from the table and the chart" : "";
    sentences.push(`To keep the page small, ${counted(leftOut)} more were left out${lanes}; \`${source}\` has them.`);
  }
  if (state.tab === "connections") sentences.push(run.connections_note);
  fill($("found"), element("span", {}, ...withCode(sentences.join(" "))));
}

function applyFilters() {
  const table = tables[state.tab];
  list.words = state.query.toLowerCase().split(/\s+/).filter(Boolean);
  list.rows = [];
  for (let row = 0; row < table.count; row++) if (matches(table, row)) list.rows.push(row);
  $("wanted").value = state.query;
  $("member").value = state.onlyName === NO_NAME ? "" : state.onlyName;
  $("problems").checked = state.onlyProblems;
  for (const tab of TABS) $(`tab-${tab}`).ariaSelected = String(tab === state.tab);
  Object.assign($("list"), { className: state.tab, ariaLabel: state.tab, ariaRowCount: String(list.rows.length + 1) });
  const heading = ([column, words]) => element("span", { className: column, role: "columnheader" }, words);
  fill($("head"), ...Object.entries(COLUMNS[state.tab]).map(heading));
  Object.assign($("rows").style, { height: `${list.rows.length * ROW_HEIGHT}px`, paddingTop: 0 });
  describeList();
  followSelection();
}

function startList() {
  fill($("tabs"), ...TABS.map((tab) => {
    const count = element("small", {}, counted(tables[tab].count));
    return element("button", { id: `tab-${tab}`, role: "tab", onclick: () => setFilters({ tab }) }, tab, count);
  }));
  $("member").append(...run.names.map((name, value) => element("option", { value }, name)));
  $("wanted").addEventListener("input", () => setFilters({ query: $("wanted").value }));
  $("member").addEventListener("change", () => setFilters({ onlyName: Number($("member").value || NO_NAME) }));
  $("problems").addEventListener("change", () => setFilters({ onlyProblems: $("problems").checked }));
  $("rows").addEventListener("click", (event) => {
    const row = event.target.closest("[data-row]")?.dataset.row;
    if (row !== undefined) pickInPlace(Number(row));
  });
  $("list").addEventListener("scroll", drawRows);
  listen(["filters-changed"], applyFilters);
  listen(["selection-changed"], followSelection);
}
