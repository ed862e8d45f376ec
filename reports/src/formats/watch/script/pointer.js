// Lets a mouse or a finger select, zoom and pan in the chart.

/** A pointer that moves fewer pixels than this has clicked. */
const DRAG_MIN = 5;

function pointIn(plot, event) {
  const box = plot.getBoundingClientRect();
  const x = clamp(event.clientX - box.left, 0, box.width);
  return { x, y: event.clientY - box.top, share: x / box.width, time: state.from + (x / box.width) * viewLength() };
}

/** Calls `move` and `end` with the point at which a drag began and with the present one. */
function onDrag(plot, move, end = () => {}) {
  let start = null;
  plot.addEventListener("pointerdown", (event) => {
    if (event.button || event.target.closest("button")) return;
    plot.setPointerCapture(event.pointerId);
    start = pointIn(plot, event);
    move(start, start);
  });
  plot.addEventListener("pointermove", (event) => { if (start) move(start, pointIn(plot, event)); });
  plot.addEventListener("pointerup", (event) => { if (start) end(start, pointIn(plot, event)); });
  plot.addEventListener("lostpointercapture", () => {
    start = null;
    $("brush").hidden = true;
  });
}

const laneAt = (point) => chart.lanes[Math.floor(point.y / chart.laneHeight)];

/** Returns the operation of a lane under a point, or null. One with a problem goes before a nearer one without. */
function operationAt(lane, point) {
  const table = tables.operations;
  const reach = (3 * viewLength()) / $("lanes").clientWidth;
  const distance = (row) => Math.max(0, table.at[row] - point.time, point.time - endOf(table, row));
  const cost = (row) => distance(row) + (isProblem(table.tone[row]) ? 0 : reach);
  const near = lane.rows.filter((row) => distance(row) <= reach);
  return near.reduce((best, row) => (best === null || cost(row) <= cost(best) ? row : best), null);
}

const TARGETS = {
  lanes: (point) => (laneAt(point) ? operationAt(laneAt(point), point) : null),
  latency: (point) => dotNear(point.x, point.y),
};

function clickPlot(id, point) {
  const row = TARGETS[id](point);
  const name = id === "lanes" ? laneAt(point)?.name ?? NO_NAME : NO_NAME;
  if (row === null) return select(point.time, name === NO_NAME ? {} : { name });
  if (!matches(tables.operations, row)) setFilters(NO_FILTERS);
  selectRow("operations", row);
}

function showTip(id, event) {
  const point = pointIn($(id), event);
  const row = TARGETS[id](point);
  const lines = id === "lanes" && laneAt(point) ? bandsAt(laneAt(point), point.time).map((band) => band.label) : [];
  if (row !== null) lines.unshift(["from", "what", "result", "took"].map((column) => cell(tables.operations, column, row)).join(" \u00b7 "));
  const tip = $("tip");
  fill(tip, element("b", {}, clock(point.time)), ...lines.map((line) => element("div", {}, line.slice(0, 300))));
  tip.hidden = false;
  tip.style.left = `${Math.min(event.clientX + 14, innerWidth - tip.offsetWidth - 8)}px`;
  tip.style.top = `${event.clientY + 16}px`;
}

function turnWheel(event) {
  const sideways = event.shiftKey ? event.deltaX || event.deltaY : Math.abs(event.deltaX) > Math.abs(event.deltaY) ? event.deltaX : 0;
  if (event.ctrlKey || event.metaKey) zoom(Math.exp(clamp(event.deltaY, -50, 50) / 100), pointIn($("lanes"), event).time);
  else if (sideways) pan(sideways / $("lanes").clientWidth);
  else return;
  event.preventDefault();
}

function startPointer() {
  onDrag($("timeline"), (_, point) => select(point.time));
  onDrag($("pan"), (_, point) => setView(point.share * END - viewLength() / 2, viewLength()));
  for (const id of Object.keys(TARGETS)) {
    const brush = (start, point) => {
      $("brush").hidden = Math.abs(point.x - start.x) < DRAG_MIN;
      Object.assign($("brush").style, { left: `${Math.min(start.x, point.x)}px`, width: `${Math.abs(point.x - start.x)}px` });
    };
    onDrag($(id), brush, (start, point) => {
      if (Math.abs(point.x - start.x) < DRAG_MIN) clickPlot(id, point);
      else setView(Math.min(start.time, point.time), Math.abs(point.time - start.time));
    });
    $(id).addEventListener("pointermove", (event) => { if (event.pointerType === "mouse") showTip(id, event); });
    $(id).addEventListener("pointerleave", () => { $("tip").hidden = true; });
  }
  $("strips").addEventListener("wheel", turnWheel, { passive: false });
}
