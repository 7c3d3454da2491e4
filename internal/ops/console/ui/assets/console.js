// @ts-check
// The console's script: clicks, forms and keys. Pages opt in through the data attributes that package ui writes.
import { navigate, post, scan, stopStreams, wakeRegions } from "./live.js";
import { showTimes, toggleZone } from "./time.js";

const typingPauseMs = 200;

function toggleTheme() {
  const root = document.documentElement;
  const isDark = root.dataset.theme ? root.dataset.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  root.dataset.theme = isDark ? "light" : "dark";
  try {
    localStorage.setItem("weir-theme", root.dataset.theme);
  } catch {
    // Storage is blocked: the choice lasts for this page.
  }
}

function showHelp() {
  const dialog = document.getElementById("shortcuts");
  if (dialog instanceof HTMLDialogElement) dialog.showModal();
}

/** @param {Element} button */
async function copy(button) {
  const source = button.parentElement?.querySelector("pre");
  if (!source) return;
  let message = "Copied";
  try {
    await navigator.clipboard.writeText(source.textContent ?? "");
  } catch {
    // Browsers offer the clipboard only on HTTPS and localhost.
    getSelection()?.selectAllChildren(source);
    message = "Selected: copy it with the keyboard";
  }
  const toast = Object.assign(document.createElement("div"), { className: "toast", role: "status", textContent: message });
  document.body.append(toast);
  setTimeout(() => toast.remove(), 2000);
}

/**
 * @param {HTMLFormElement} form
 * @param {HTMLElement | null} submitter
 */
function fieldsOf(form, submitter) {
  return new URLSearchParams([...new FormData(form, submitter)].map(([name, value]) => [name, String(value)]));
}

// A field named "action" would shadow the property.
const actionOf = (/** @type {HTMLFormElement} */ form) => form.getAttribute("action") ?? location.pathname;

let typing = 0;

/**
 * @param {HTMLFormElement} form
 * @param {HTMLElement | null} submitter
 */
function applyFilter(form, submitter) {
  clearTimeout(typing);
  const query = String(new URLSearchParams([...fieldsOf(form, submitter)].filter(([, value]) => value !== "")));
  navigate(actionOf(form) + (query && "?" + query), "replaceState");
}

/** @param {string} selector */
function visible(selector) {
  return [...document.querySelectorAll(selector)].filter((e) => e instanceof HTMLElement).filter((e) => e.offsetParent !== null);
}

/** @param {1 | -1} step */
function moveRow(step) {
  const rows = visible("main tbody tr, main [data-row]").filter((row) => row.querySelector("a, summary, button"));
  const at = rows.findLastIndex((row) => row.contains(document.activeElement));
  const target = rows[at < 0 ? 0 : at + step]?.querySelector("a, summary, button");
  if (target instanceof HTMLElement) target.focus();
}

/** @type {Record<string, () => void>} */
const shortcuts = {
  "?": showHelp,
  "/": () => (visible("main input[type=search]")[0] ?? visible("main input[type=text]")[0])?.focus(),
  "[": () => visible("main a[rel=prev]")[0]?.click(),
  "]": () => visible("main a[rel=next]")[0]?.click(),
  j: () => moveRow(1),
  k: () => moveRow(-1),
  t: toggleTheme,
  z: toggleZone,
  Escape: () => stopStreams(),
};

let afterG = false;

document.addEventListener("keydown", (event) => {
  const altGraph = event.getModifierState("AltGraph"); // some layouts need it for brackets
  if (event.metaKey || ((event.ctrlKey || event.altKey) && !altGraph) || event.isComposing) return;
  if (document.querySelector("dialog[open]")) return;
  if (event.target instanceof HTMLElement && event.target.matches("input, textarea, select")) {
    if (event.key !== "Escape") return;
    event.preventDefault(); // a search field would be emptied
    event.target.blur();
    return;
  }
  const inChord = afterG;
  afterG = event.key === "g" && !inChord;
  if (inChord) {
    visible("a[data-go]").find((link) => link.dataset.go === event.key)?.click();
  } else if (Object.hasOwn(shortcuts, event.key)) {
    event.preventDefault();
    shortcuts[event.key]?.();
  }
});

document.addEventListener("click", (event) => {
  const target = event.target;
  if (!(target instanceof Element)) return;
  const copyButton = target.closest("[data-copy]");
  const link = target.closest("a[data-in-place]");
  if (copyButton) copy(copyButton);
  else if (target.closest("[data-theme-toggle]")) toggleTheme();
  else if (target.closest("[data-zone-toggle]")) toggleZone();
  else if (target.closest("[data-help]")) showHelp();
  else if (target.closest("[data-stop]")) stopStreams(target);
  else if (link instanceof HTMLAnchorElement && !(event.ctrlKey || event.metaKey || event.shiftKey || event.altKey)) {
    event.preventDefault();
    const table = link.closest(".table, .card");
    navigate(link.href, "pushState").then(() => link.rel && table?.scrollIntoView({ block: "nearest" }));
  }
});

document.addEventListener("input", (event) => {
  const form = event.target instanceof Element && event.target.closest("form[data-auto]");
  if (!(form instanceof HTMLFormElement)) return;
  clearTimeout(typing);
  typing = setTimeout(() => applyFilter(form, null), typingPauseMs);
});

document.addEventListener("submit", (event) => {
  const form = event.target;
  if (!(form instanceof HTMLFormElement)) return;
  if (form.hasAttribute("data-auto")) {
    event.preventDefault();
    applyFilter(form, event.submitter);
  } else if (form.hasAttribute("data-in-place")) {
    event.preventDefault();
    post(actionOf(form), fieldsOf(form, event.submitter));
  }
});

document.addEventListener("visibilitychange", wakeRegions);
addEventListener("popstate", () => navigate(location.href, "replaceState"));
const address = document.getElementById("page-address");
if (address instanceof HTMLAnchorElement) history.replaceState(null, "", address.href);
showTimes(document);
scan();
