// @ts-check
// Regions that refresh, streams, and navigation within a page.
import { morph, parse } from "./morph.js";

const retryMs = 2000;
const timeoutMs = 35000; // longer than the server's own limit

/** @type {Map<HTMLElement, {src: string, abort: AbortController, wake: () => void}>} */
const regions = new Map();
/** @type {Map<HTMLElement, AbortController>} */
const streams = new Map();
let sessionEnded = false;

/** Shows the sign-in form, which the server sends for this address. A reload could repeat a POST. */
function endSession() {
  if (!sessionEnded) location.replace(location.origin + location.pathname + location.search);
  sessionEnded = true;
}

/**
 * Shows a problem above the page. An empty state hides it.
 * @param {"" | "unreachable" | "refused"} state
 */
function setBanner(state, text = "") {
  const banner = document.getElementById("connection");
  if (!banner || (document.body.dataset.connection === state && state !== "refused")) return;
  document.body.dataset.connection = state;
  banner.textContent = text;
  if (state === "refused") {
    const button = Object.assign(document.createElement("button"), { className: "button compact" });
    button.textContent = "Dismiss";
    button.addEventListener("click", () => setBanner(""));
    banner.append(button);
  }
}

/**
 * Returns the response, or nothing if the request was aborted, the console is unreachable or the session has ended.
 * @param {string} url
 * @param {RequestInit} init
 */
async function request(url, init) {
  try {
    const response = await fetch(url, { ...init, cache: "no-store", headers: { "Weir-Region": "1" } });
    if (response.status >= 500 && !response.headers.has("Weir-Console")) throw new Error("the proxy cannot reach the console");
    if (response.status === 401) {
      endSession();
      return undefined;
    }
    if (document.body.dataset.connection === "unreachable") setBanner("");
    return response;
  } catch (error) {
    if (!(error instanceof DOMException && error.name === "AbortError")) {
      setBanner("unreachable", "The console does not respond. This page may be out of date.");
    }
    return undefined;
  }
}

/**
 * Returns the response's content and status, or nothing if there was no complete response.
 * @param {string} url
 * @param {AbortSignal} signal
 * @param {RequestInit} init
 */
async function load(url, signal, init = {}) {
  const response = await request(url, { ...init, signal: AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]) });
  const text = await response?.text().catch(() => undefined);
  if (!response || text === undefined || signal.aborted) return undefined;
  if (response.headers.get("Content-Type")?.startsWith("text/html")) return { ok: response.ok, content: parse(text) };
  const content = new DocumentFragment();
  content.append(text);
  return { ok: response.ok, content };
}

/** Starts the regions and streams that are new in the page, and stops those that have left it. */
export function scan() {
  for (const [element, region] of regions) {
    if (element.isConnected && element.dataset.src === region.src) continue;
    region.abort.abort();
    region.wake();
    regions.delete(element);
  }
  for (const [element, abort] of streams) {
    if (element.isConnected) continue;
    abort.abort();
    streams.delete(element);
  }
  for (const element of document.querySelectorAll("[data-src], [data-stream]")) {
    if (!(element instanceof HTMLElement) || regions.has(element) || streams.has(element)) continue;
    if (element.dataset.stream) runStream(element, element.dataset.stream);
    else runRegion(element, element.dataset.src ?? "");
  }
}

// A child of <details> with data-lazy becomes a region when it is first opened.
document.addEventListener(
  "toggle",
  ({ target }) => {
    const lazy = target instanceof HTMLDetailsElement && target.open && target.querySelector(":scope > [data-lazy]:not([data-src])");
    if (!(lazy instanceof HTMLElement)) return;
    lazy.dataset.src = lazy.dataset.lazy;
    lazy.setAttribute("aria-busy", "true");
    scan();
  },
  true,
);

/** Makes the live regions refresh now. */
export function wakeRegions() {
  for (const region of regions.values()) region.wake();
}

/**
 * @param {HTMLElement} element
 * @param {string} src
 */
async function runRegion(element, src) {
  const region = { src, abort: new AbortController(), wake() {} };
  regions.set(element, region);
  const pause = (ms = Infinity) =>
    new Promise((resolve) => {
      region.wake = () => resolve(undefined);
      if (ms < Infinity) setTimeout(resolve, ms);
    });
  for (let failed = false; ; ) {
    const every = Number(element.dataset.every ?? 0);
    const pending = element.hasAttribute("aria-busy");
    if (!pending && !every) return;
    if (failed || !pending) await pause(failed ? retryMs : every);
    while (document.hidden && !region.abort.signal.aborted) await pause();
    if (sessionEnded || region.abort.signal.aborted) return;
    const result = await load(src, region.abort.signal);
    failed = !result;
    if (!result) continue;
    const { content } = result;
    morph(element, content.getElementById(element.id) ?? content.getElementById("main") ?? content);
    element.removeAttribute("aria-busy");
    scan();
  }
}

/**
 * Reads server-sent events. EventSource is not used: it hides the status, and would repeat a search by reconnecting.
 * @param {HTMLElement} element
 * @param {string} src
 */
async function runStream(element, src) {
  const abort = new AbortController();
  streams.set(element, abort);
  const response = await request(src, { signal: abort.signal });
  try {
    if (response?.body && response.headers.get("Content-Type")?.startsWith("text/event-stream")) {
      const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
      let rest = "";
      for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
        const events = (rest + chunk.value).split("\n\n");
        rest = events.pop() ?? "";
        for (const event of events) applyEvent(element, event.split("\n"));
        scan();
      }
    } else if (response) {
      element.prepend(alertOf(parse(await response.text())) ?? response.statusText);
    }
  } catch (error) {
    if (!abort.signal.aborted) console.warn("stream interrupted:", error);
  }
  if (element.dataset.state === "running") element.dataset.state = "failed";
}

/**
 * @param {HTMLElement} stream
 * @param {string[]} lines
 */
function applyEvent(stream, lines) {
  const field = (/** @type {string} */ name) => lines.filter((line) => line.startsWith(name)).map((line) => line.slice(name.length));
  const [op, id = "", keep = "0"] = field("event: ")[0]?.split(" ") ?? [];
  if (!op) return;
  const content = parse(field("data: ").join("\n"));
  const target = document.getElementById(id);
  if (op === "ended") {
    endSession();
  } else if (op === "done" || op === "failed") {
    stream.prepend(content);
    stream.dataset.state = op;
  } else if (target && op === "replace") {
    morph(target, content);
  } else if (target && (op === "append" || op === "prepend")) {
    target[op](content);
    while (Number(keep) > 0 && target.childElementCount > Number(keep)) {
      (op === "append" ? target.firstElementChild : target.lastElementChild)?.remove();
    }
  } else {
    console.error("unknown stream event:", op, id);
  }
}

/**
 * Stops the running streams that contain the element, or all of them.
 * @param {Element=} inner
 */
export function stopStreams(inner) {
  for (const [element, abort] of streams) {
    if (element.dataset.state !== "running" || (inner && !element.contains(inner))) continue;
    element.dataset.state = "stopped";
    abort.abort();
  }
}

/** @param {DocumentFragment} page */
function alertOf(page) {
  return page.querySelector("#main [role=alert]") ?? page.querySelector("[role=alert]");
}

let navigation = new AbortController();

/**
 * Shows another view of this page without reloading it.
 * @param {string} url
 * @param {"pushState" | "replaceState"} record
 */
export async function navigate(url, record) {
  navigation.abort();
  navigation = new AbortController();
  const result = await load(url, navigation.signal);
  if (!result) return;
  const main = document.getElementById("main");
  const fresh = result.content.getElementById("main");
  if (!main || !fresh) return location.assign(url);
  history[record](null, "", url);
  morph(main, fresh);
  scan();
}

/**
 * Posts a form without leaving the page.
 * @param {string} url
 * @param {URLSearchParams} body
 */
export async function post(url, body) {
  const result = await load(url, new AbortController().signal, { method: "POST", body });
  if (result && !result.ok) {
    const parts = [...(alertOf(result.content) ?? result.content).childNodes].map((node) => node.textContent);
    setBanner("refused", parts.filter(Boolean).join(": "));
  }
  wakeRegions();
}
