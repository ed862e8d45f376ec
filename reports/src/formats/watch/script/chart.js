// Lays the chart out, and keeps its labels, pins and cursor in step with the state.

const LEGEND = [[OK, "ok"], [FAILED, "failed"], [UNSURE, "unknown"], [LOST, "lost write"], [ANOMALY, "anomaly"], [PLAIN, "aborted"]];
const PIN_WIDTH = 19;
const chart = { lanes: foldedLanes(), laneHeight: 20, frame: 0 };

const percentOf = (time) => `${(100 * (time - state.from)) / viewLength()}%`;

function chooseLane(lane) {
  if (lane.isFolded) {
    chart.lanes = allLanes;
    layOutChart();
  } else {
    setFilters({ onlyName: state.onlyName === lane.name ? NO_NAME : lane.name });
    select(state.time, { name: lane.name });
  }
}

function laneLabel(lane, i) {
  const isFirst = lane.group !== chart.lanes[i - 1]?.group;
  const title = lane.isFolded ? "Show each client" : `Show only the rows of ${visible(lane.label)}`;
  const name = lane.name !== NO_NAME || lane.isFolded
    ? element("button", { title, onclick: () => chooseLane(lane) }, lane.label)
    : element("span", { title: visible(lane.label) }, lane.group === "faults" ? "" : lane.label);
  const className = `label${isFirst ? " first" : ""}${lane.is_detail ? " detail" : ""}`;
  return element("div", { className }, element("small", {}, isFirst ? lane.group : ""), name);
}

function layOutChart() {
  // The tables need their share of the screen. Lanes that do not fit at the least height scroll.
  chart.laneHeight = clamp(Math.floor((innerHeight * 0.35) / chart.lanes.length), 16, 24);
  $("labels").style.setProperty("--lane", `${chart.laneHeight}px`);
  fill($("labels"), ...chart.lanes.map(laneLabel));
  paintChart();
}

/** Returns the numbered marker of a finding. */
function pin(position, tag = "span") {
  return element(tag, { className: `pin ${findings[position].look}` }, String(position + 1));
}

/** Places a pin above each visible finding. A pin that would cover another moves aside. */
function placePins() {
  const width = $("timeline").clientWidth;
  const shown = [...findings.keys()].filter((position) => isInView(findings[position].at));
  let left = -PIN_WIDTH;
  fill($("pins"), ...shown.map((position, rank) => {
    const wanted = ((findings[position].at - state.from) / viewLength()) * width - PIN_WIDTH / 2;
    left = Math.min(Math.max(wanted, left + PIN_WIDTH), width - (shown.length - rank) * PIN_WIDTH);
    const title = visible(findings[position].title);
    return Object.assign(pin(position, "button"), { title, style: `left: ${left}px`, onclick: () => selectFinding(position) });
  }));
}

function placeCursor() {
  $("cursor").hidden = !isInView(state.time);
  $("cursor").style.left = percentOf(state.time);
  $("now").textContent = clock(state.time);
  $("timeline").setAttribute("aria-valuenow", state.time.toFixed(0));
  $("timeline").setAttribute("aria-valuetext", clock(state.time));
  [...$("labels").children].forEach((label, i) => {
    label.classList.toggle("chosen", state.name !== NO_NAME && chart.lanes[i].name === state.name);
  });
}

/** Scrolls the lanes to that of the selected node, without scrolling the page. */
function revealLane() {
  const top = chart.lanes.findIndex((lane) => state.name !== NO_NAME && lane.name === state.name) * chart.laneHeight;
  const { scrollTop, clientHeight } = $("scroller");
  const isHidden = top < scrollTop || top + chart.laneHeight > scrollTop + clientHeight;
  if (top >= 0 && isHidden) $("scroller").scrollTop = top - clientHeight / 2;
}

function paintChart() {
  paintLanes(chart.lanes, chart.laneHeight);
  paintAxis();
  paintLatency();
  placePins();
  placeCursor();
  Object.assign($("window").style, { left: `${(100 * state.from) / END}%`, width: `${(100 * viewLength()) / END}%` });
  $("overview").classList.toggle("whole", viewLength() >= END);
}

function startChart() {
  const tones = new Set(tables.operations.tone);
  const entry = ([tone, word]) => element("span", {}, element("i", { className: TONES[tone] }), word);
  fill($("legend"), ...LEGEND.filter(([tone]) => tones.has(tone)).map(entry));
  if (allLanes.some((lane) => lane.errors.length)) {
    $("legend").append(element("span", {}, element("i", { className: "failed tick" }), "logged error"));
  }
  $("timeline").setAttribute("aria-valuemax", END.toFixed(0));
  listen(["view-changed"], () => {
    cancelAnimationFrame(chart.frame);
    chart.frame = requestAnimationFrame(paintChart);
  });
  listen(["selection-changed"], placeCursor);
  listen(["selection-changed"], revealLane);
  layOutChart();
}
