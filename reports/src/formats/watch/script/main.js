// Starts the parts, and lays the page out again when the window, the colours or the medium change.

function layOut() {
  layOutChart();
  followSelection();
}

/** A canvas cannot follow the styles for print, so the page takes the paper's width and colours before it is printed. */
function setPrinting(isPrinting) {
  list.isPrinting = isPrinting;
  document.documentElement.classList.toggle("printing", isPrinting);
  layOut();
}

startChart();
startPointer();
startList();
startInspector();
startCommands();
startKeys();
startAddress();
addEventListener("resize", layOut);
addEventListener("beforeprint", () => setPrinting(true));
addEventListener("afterprint", () => setPrinting(false));
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", layOut);
