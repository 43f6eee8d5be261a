// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This script has what all pages and the other scripts share: addresses, requests, notices, the menu and tabs.
/* exported callAPI, clock, fillFormat, giveUpAfter */
"use strict";

const all = (selector, root = document) => [...root.querySelectorAll(selector)];
const remember = (name, value) => { document.cookie = `${name}=${encodeURIComponent(value)}; path=/; max-age=31536000; samesite=lax`; };
const store = { // sessionStorage can be disabled
  set(key, value) { try { sessionStorage.setItem(key, value); } catch { /* the notice is not shown */ } },
  take(key) { try { const value = sessionStorage.getItem(key); sessionStorage.removeItem(key); return value; } catch { return null; } },
};

// A proxy can serve the console below a path. This script is at assets/HASH/ below the root.
const consoleRoot = new URL("../../", document.currentScript.src);
const own = path => new URL("." + path, consoleRoot).href;

// Requests apply to the cluster that this page shows, also if another page has selected another one.
const { cluster } = document.documentElement.dataset;
function here(address) {
  const url = new URL(address, location.href);
  if (cluster) url.searchParams.set("cluster", cluster);
  return url;
}

// The server formats times for the time zone of this browser.
const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
if (zone) remember("zone", zone);

function toast(text, path, name) {
  const p = document.createElement("p");
  p.textContent = text;
  if (path) {
    const link = document.createElement("a");
    link.href = own(path);
    link.textContent = name;
    p.append(" ", link);
  }
  document.getElementById("toast")?.replaceChildren(p);
  setTimeout(() => { p.inert = true; }, 6000); // it fades out
}
const notice = store.take("notice");
if (notice) toast(notice);

// say returns a translated text of layout.html.
const say = name => document.getElementById("toast").dataset[name];

// fillFormat replaces each %s of a translated text by the next value.
const fillFormat = (format, ...values) => format.replace(/%s/g, () => values.shift().toLocaleString());

const giveUpAfter = 60000; // milliseconds without a response
const clock = { hour: "2-digit", minute: "2-digit", hourCycle: "h23" };

// callAPI returns the result of a request. A thrown error has a text for the user, and the status and result of a refusal.
async function callAPI(method, address, fields, signal) {
  const url = here(address), inQuery = method === "GET" || method === "DELETE";
  if (inQuery) for (const [name, value] of new URLSearchParams(fields)) url.searchParams.append(name, value);
  let response, result;
  try {
    response = await fetch(url, { method, body: inQuery ? undefined : fields, signal });
    result = await response.json();
  } catch (cause) {
    throw new Error(say("offline"), { cause });
  }
  if (response.ok) return result;
  const text = response.status === 401 ? say("loggedOut") : result.error;
  throw Object.assign(new Error(text || say("offline")), { status: response.status, result });
}

// onClick handles the clicks on elements with a selector, also on those that are added later.
function onClick(selector, handle) {
  document.addEventListener("click", event => {
    const element = event.target.closest?.(selector);
    if (element) handle(element, event);
  });
}

// Menu, theme, language, cluster and namespace.
document.addEventListener("click", event => {
  const account = document.querySelector(".account[open]");
  if (account && !account.contains(event.target)) account.open = false;
});
onClick("[data-toggle]", button => {
  const open = document.getElementById(button.dataset.toggle).classList.toggle("open");
  button.setAttribute("aria-expanded", open);
});
onClick("[data-theme-switch]", () => {
  const root = document.documentElement;
  const dark = root.dataset.theme ? root.dataset.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  root.dataset.theme = dark ? "light" : "dark";
  remember("theme", root.dataset.theme);
});
onClick("[data-language]", button => {
  remember("lang", button.dataset.language);
  location.reload();
});
onClick("[data-copy]", button => navigator.clipboard?.writeText(button.dataset.copy).then(() => toast(button.dataset.copy)));
for (const select of all("[data-cookie]")) {
  select.addEventListener("change", () => {
    remember(select.dataset.cookie, select.value);
    location.href = own(select.dataset.then ?? "/");
  });
}
document.addEventListener("keydown", event => {
  const account = document.querySelector(".account[open]");
  if (event.key === "Escape" && account) account.open = false;
  if (event.key !== "/" || event.ctrlKey || event.metaKey || event.altKey || event.target.closest("input, textarea, select")) return;
  event.preventDefault();
  document.querySelector("[data-hotkey='/']")?.focus();
});

// Tabs.
function showTab(tab) {
  for (const other of all("[role=tab]", tab.closest("[data-tabs]"))) {
    const active = other === tab;
    other.setAttribute("aria-selected", active);
    other.tabIndex = active ? 0 : -1;
    document.getElementById(other.getAttribute("aria-controls")).hidden = !active;
  }
}
onClick("[role=tab]", showTab);
for (const tabs of all("[data-tabs]")) {
  showTab(tabs.querySelector("[role=tab]"));
  tabs.addEventListener("keydown", event => {
    const step = { ArrowRight: 1, ArrowLeft: -1 }[event.key];
    if (!step || event.target.getAttribute("role") !== "tab") return;
    const list = all("[role=tab]", tabs);
    const next = list[(list.indexOf(event.target) + step + list.length) % list.length];
    showTab(next);
    next.focus();
  });
}

// Filters that apply as soon as something is selected.
for (const form of all("form[data-auto]")) {
  form.querySelector("button[type=submit]").hidden = !form.querySelector("input");
  form.addEventListener("change", event => { if (event.target.tagName === "SELECT") form.requestSubmit(); });
}

// Names while typing.
for (const input of all("[data-suggest]")) {
  let timer;
  input.addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(async () => {
      const found = await callAPI("GET", own("/api/v1/search"), { q: input.value }).catch(() => ({}));
      const names = new Set(input.dataset.suggest.split(" ").flatMap(kind => found[kind] ?? []));
      input.list.replaceChildren(...[...names].map(name => new Option(name, name)));
    }, 200);
  });
}

// Selected rows of a list.
const selected = () => all("[data-select] tbody input:checked");
function showSelected() {
  const bar = document.querySelector(".selection");
  if (!bar) return;
  bar.hidden = selected().length === 0;
  bar.querySelector("[data-count]").textContent = selected().length;
  for (const button of all(".head [data-open=resend]")) button.hidden = !bar.hidden; // two buttons to resend would be confusing
}

// The value of a box names its message. The browser would restore ticks by their position, where another message may be now.
// So the boxes have autocomplete="off", and the entry in the history has their values.
const selectable = document.querySelector("[data-select]");
if (selectable) {
  selectable.addEventListener("change", ({ target }) => {
    if (target.matches("[data-all]")) for (const box of all("tbody input", selectable)) box.checked = target.checked;
    keepSelected();
  });
  for (const box of all("tbody input", selectable)) box.checked ||= history.state?.selected?.includes(box.value) ?? false;
  keepSelected(); // boxes can be checked before this script runs
}
function keepSelected() {
  history.replaceState({ selected: selected().map(box => box.value) }, "");
  showSelected();
}
