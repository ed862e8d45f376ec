// Keeps the view in the address, so that a link opens it again. Links of earlier releases have only `#t=MILLISECONDS`.

/** Browsers limit how often a page may change its address. */
const ADDRESS_DELAY = 150;
let addressTimer = 0;

function fragment() {
  const fields = new URLSearchParams({ t: state.time.toFixed(3), tab: state.tab });
  if (state.name !== NO_NAME) fields.set("node", nameOf(state.name));
  if (state.finding !== null) fields.set("moment", state.finding + 1);
  if (state.picked) fields.set("row", `${state.picked.tab}-${state.picked.row}`);
  if (viewLength() < END) fields.set("view", `${state.from.toFixed(3)}-${state.until.toFixed(3)}`);
  if (state.query) fields.set("search", state.query);
  if (state.onlyName !== NO_NAME) fields.set("only", nameOf(state.onlyName));
  if (state.onlyProblems) fields.set("problems", "1");
  return `#${fields}`;
}

function openAddress() {
  const fields = new URLSearchParams(location.hash.slice(1));
  const time = parseFloat(fields.get("t"));
  const [from, until] = (fields.get("view") ?? "").split("-").map(parseFloat);
  if (until > from) setView(from, until - from);
  else setView(0, END);
  if (Number.isFinite(time)) {
    const [tab, row] = (fields.get("row") ?? "").split("-");
    // A report links to a cause by its time alone.
    const atTime = findings.findLastIndex((finding) => Math.abs(finding.at - time) < 0.002);
    const moment = fields.has("tab") || fields.has("moment") ? Number(fields.get("moment")) - 1 : atTime;
    setFilters({
      tab: TABS.includes(fields.get("tab")) ? fields.get("tab") : "events",
      query: fields.get("search") ?? "",
      onlyName: run.names.indexOf(fields.get("only")),
      onlyProblems: fields.has("problems"),
    });
    select(time, {
      name: run.names.indexOf(fields.get("node")),
      picked: TABS.includes(tab) && /^\d+$/.test(row) && row < tables[tab].count ? { tab, row: Number(row) } : null,
      finding: moment in findings ? moment : null,
    });
  } else {
    setFilters({});
    selectDecisive();
  }
  clearTimeout(addressTimer);
}

function copyLink() {
  history.replaceState(null, "", fragment());
  copy(location.href, $("link"));
}

function startAddress() {
  listen(["selection-changed", "view-changed", "filters-changed"], () => {
    clearTimeout(addressTimer);
    addressTimer = setTimeout(() => history.replaceState(null, "", fragment()), ADDRESS_DELAY);
  });
  addEventListener("hashchange", openAddress);
  openAddress();
}
