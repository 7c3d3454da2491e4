// @ts-check
// Shows times in UTC, as the server writes them, or in the browser's zone.

const storageKey = "weir-zone";
let isLocal = false;
try {
  isLocal = localStorage.getItem(storageKey) === "local";
} catch {
  // Storage is blocked: every page begins with UTC.
}

/**
 * Returns a time such as 2026-01-31 15:00:01.158+01:00, which the console's forms read back.
 * @param {Date} time
 */
function localText(time) {
  const offset = -time.getTimezoneOffset() * 60000;
  const zone = (offset < 0 ? "-" : "+") + new Date(Math.abs(offset)).toISOString().slice(11, 16);
  return utcText(new Date(time.getTime() + offset)) + zone;
}

const utcText = (/** @type {Date} */ time) => time.toISOString().slice(0, -1).replace("T", " ");

/**
 * Rewrites the times below root for the chosen zone. Their tooltips show both.
 * @param {ParentNode} root
 */
export function showTimes(root) {
  for (const element of root.querySelectorAll("time")) {
    const time = new Date(element.dateTime);
    if (!(time.getUTCFullYear() > 0 && time.getUTCFullYear() < 9999)) continue; // a record's timestamp can be any number
    element.title = `${utcText(time)} UTC\n${localText(time)}`;
    const text = isLocal ? localText(time) : utcText(time);
    if (element.dataset.format === "full") element.textContent = text;
    else if (element.dataset.format === "clock") element.textContent = text.slice(11, 19);
  }
  for (const element of root.querySelectorAll("[data-zone]")) element.textContent = isLocal ? "local" : "UTC";
}

export function toggleZone() {
  isLocal = !isLocal;
  showTimes(document);
  try {
    localStorage.setItem(storageKey, isLocal ? "local" : "utc");
  } catch {
    // Storage is blocked: the choice lasts for this page.
  }
}
