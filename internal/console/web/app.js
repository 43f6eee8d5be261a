// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors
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
const warningsOf = result => (result.warnings ?? []).map(w => `${w.text[0].toUpperCase()}${w.text.slice(1)}.`);
const offline = () => document.getElementById("toast").dataset.offline;
const lateAfter = 5000, giveUpAfter = 60000; // milliseconds without a response
const clock = { hour: "2-digit", minute: "2-digit", hourCycle: "h23" };
const notice = store.take("notice");
if (notice) toast(notice);

// Menu, theme, language, cluster and namespace.
document.addEventListener("click", event => {
  const on = selector => event.target.closest?.(selector);
  const account = document.querySelector(".account[open]");
  if (account && !account.contains(event.target)) account.open = false;
  let button;
  if (button = on("[data-toggle]")) {
    const open = document.getElementById(button.dataset.toggle).classList.toggle("open");
    button.setAttribute("aria-expanded", open);
  } else if (on("[data-theme-switch]")) {
    const root = document.documentElement;
    const dark = root.dataset.theme ? root.dataset.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
    root.dataset.theme = dark ? "light" : "dark";
    remember("theme", root.dataset.theme);
  } else if (button = on("[data-language]")) {
    remember("lang", button.dataset.language);
    location.reload();
  } else if (button = on("[data-open]")) {
    openDialog(button);
  } else if (button = on("[data-close]")) {
    button.closest("dialog").close();
  } else if (button = on("[data-copy]")) {
    navigator.clipboard?.writeText(button.dataset.copy).then(() => toast(button.dataset.copy));
  } else if (button = on("[role=tab]")) {
    showTab(button);
  }
});
for (const select of all("[data-cookie]")) select.addEventListener("change", () => { remember(select.dataset.cookie, select.value); location.href = own(select.dataset.then ?? "/"); });
document.addEventListener("keydown", event => {
  const account = document.querySelector(".account[open]");
  if (event.key === "Escape" && account) account.open = false;
  if (event.key !== "/" || event.ctrlKey || event.metaKey || event.altKey || event.target.closest("input, textarea, select")) return;
  event.preventDefault();
  document.querySelector("[data-hotkey='/']")?.focus();
});

// Dialogs. data-fill-NAME sets an input, data-show-NAME a text.
function openDialog(button) {
  const dialog = document.getElementById(button.dataset.open);
  for (const { name, value } of button.attributes) {
    if (name.startsWith("data-fill-")) dialog.querySelector(`[name="${name.slice(10)}"]`).value = value;
    if (name.startsWith("data-show-")) dialog.querySelector(`[data-shown="${name.slice(10)}"]`).textContent = value;
  }
  const places = dialog.querySelector("[data-places]");
  if (places) chooseSelected(places, !!button.closest(".selection"));
  dialog.showModal();
}

// ask shows the question of a form. Its answer has the text of the form's button.
function ask(form) {
  const dialog = document.getElementById("ask"), yes = dialog.querySelector("[value=yes]");
  dialog.querySelector("h2").textContent = form.dataset.ask;
  yes.textContent = form.querySelector("[type=submit]").textContent;
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise(done => { dialog.addEventListener("close", () => done(dialog.returnValue === "yes"), { once: true }); });
}

// Tabs.
function showTab(tab) {
  for (const other of all("[role=tab]", tab.closest("[data-tabs]"))) {
    const active = other === tab;
    other.setAttribute("aria-selected", active);
    other.tabIndex = active ? 0 : -1;
    document.getElementById(other.getAttribute("aria-controls")).hidden = !active;
  }
}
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

// Forms with data-api send a request of the API. A name that must be typed is compared here.
document.addEventListener("input", event => {
  const input = event.target;
  if (input.dataset.confirm) input.setCustomValidity(input.value === input.dataset.confirm ? "" : input.dataset.confirm);
  if (input.dataset.selects) input.form.querySelector(`[value="${input.dataset.selects}"]`).checked = true;
});
for (const input of all("[data-confirm]")) input.setCustomValidity(input.dataset.confirm);
document.addEventListener("submit", async event => {
  const form = event.target;
  if (form.dataset.tail !== undefined) { event.preventDefault(); submitTail(form); return; }
  if (!form.dataset.api) return;
  event.preventDefault();
  if (form.dataset.ask && !await ask(form)) return;
  const fault = form.querySelector(".error");
  const fail = text => { if (fault) { fault.textContent = text; fault.hidden = false; } else toast(text); };
  const decision = form.querySelector("[data-decision]");
  decision?.replaceChildren();
  const buttons = all("button", form);
  buttons.forEach(b => { b.disabled = true; });
  try {
    const fields = new URLSearchParams(new FormData(form));
    if (form.dataset.changes !== undefined) // what the user has not touched may differ between brokers, and stays as it is
      for (const e of form.elements) if (e.name && (e.selectedOptions ? e.selectedOptions[0]?.defaultSelected : e.value === e.defaultValue)) fields.delete(e.name);
    if (form.dataset.plan !== undefined && form.dataset.warned !== String(fields)) { // submitting the same values again confirms them
      const plan = await planOf(form, fields);
      if (plan.error) { fail(`${document.getElementById("toast").dataset.unchecked} ${plan.error}`); return; }
      form.dataset.warned = fields;
      if (plan.warnings) { fail([...warningsOf(plan), form.dataset.plan].join(" ")); return; }
    }
    const plain = form.dataset.api === "DELETE" || form.dataset.api === "GET";
    const query = plain && [...fields].length ? "?" + fields : "";
    const response = await fetch(here(form.getAttribute("action") + query), { method: form.dataset.api, body: plain ? undefined : fields });
    const result = await response.json();
    if (!response.ok) { fail(result.error); return; }
    if (decision) {
      fault.hidden = true;
      decision.textContent = `${result.message} (${result.reason})`;
      decision.classList.toggle("warn", !result.allowed);
      return;
    }
    if (result.secretKey) { form.closest("dialog").close(); await showKey(result); }
    if (form.dataset.api === "GET") { location.href = here(form.getAttribute("action").replace("/api/v1/", "/") + query); return; } // the page of the result
    if (form.dataset.stay) {
      if (fault) fault.hidden = true;
      form.closest("dialog").close();
      for (const e of all("[data-once]", form)) e.value = "";
      toast(result.message, result.location, form.dataset.stay);
      refresh(() => true);
      return;
    }
    if (result.message) store.set("notice", [result.message, ...plain ? [] : warningsOf(result)].join(" "));
    if (result.location) location.href = own(result.location); else location.reload();
  } catch {
    fail(offline());
  } finally {
    buttons.forEach(b => { b.disabled = false; });
  }
});
for (const form of all("form[data-auto]")) {
  form.querySelector("button[type=submit]").hidden = !form.querySelector("input");
  form.addEventListener("change", event => { if (event.target.tagName === "SELECT") form.requestSubmit(); });
}

// planOf returns the warnings about the change in a form. If the server has not checked the change, the result has an error.
async function planOf(form, fields) {
  try {
    const response = await fetch(here(`${form.getAttribute("action")}/plan?${fields}`), { signal: AbortSignal.timeout(giveUpAfter) });
    const plan = await response.json();
    return response.ok ? plan : { error: plan.error || offline() };
  } catch {
    return { error: offline() };
  }
}

// showKey shows a new secret key until its dialog is closed. The key is stored nowhere, also not in the history of the browser.
async function showKey({ accessKey, secretKey }) {
  const dialog = document.getElementById("new-key"), form = dialog.querySelector("form");
  form.elements.namedItem("accessKey").value = accessKey;
  form.elements.secretKey.value = secretKey;
  dialog.showModal();
  form.elements.secretKey.select();
  await new Promise(resolve => { dialog.addEventListener("close", resolve, { once: true }); });
  form.reset();
}

// Names while typing.
for (const input of all("[data-suggest]")) {
  let timer;
  input.addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(async () => {
      const response = await fetch(here(own("/api/v1/search?q=" + encodeURIComponent(input.value))));
      if (!response.ok) return;
      const found = await response.json();
      input.list.replaceChildren(...[...new Set(input.dataset.suggest.split(" ").flatMap(kind => found[kind]))].map(name => new Option(name, name)));
    }, 200);
  });
}

// Selected dead letters.
const table = document.querySelector("[data-select]");
const selected = () => table ? all("tbody input:checked", table) : [];
function showSelected() {
  const bar = document.querySelector(".selection");
  if (!bar) return;
  bar.hidden = selected().length === 0;
  bar.querySelector("[data-count]").textContent = selected().length;
  for (const button of all(".head [data-open=resend]")) button.hidden = !bar.hidden; // two buttons to resend would be confusing
}
table?.addEventListener("change", event => {
  if (event.target.dataset.all !== undefined) all("tbody input", table).forEach(box => { box.checked = event.target.checked; });
  showSelected();
});
showSelected(); // boxes can be checked before this script runs
function chooseSelected(form, only) {
  all("[name=places]", form).forEach(input => input.remove());
  const what = form.querySelector("[data-what]");
  what.dataset.text ??= what.textContent;
  what.textContent = only ? `${selected().length} ${what.dataset.selected}` : what.dataset.text;
  if (only) {
    for (const box of selected()) {
      const input = document.createElement("input");
      input.type = "hidden"; input.name = "places"; input.value = box.value;
      form.append(input);
    }
  }
}

// Parts with data-live are replaced by their newest version, but only while somebody can see them.
const idle = () => !document.hidden && !document.querySelector("dialog[open]") && !selected().length && getSelection().isCollapsed
  && !pressed && !inUse(document.activeElement);
// A control of a form would lose its new value, and without an id also the focus.
const inUse = e => e?.closest("[data-live] form") && (!e.id || (e.matches("input") && e.value !== e.defaultValue));
let pressed = false; // a replacement would end a drag in a chart, or swallow a click
document.addEventListener("pointerdown", event => { pressed = event.button === 0; });
for (const type of ["pointerup", "pointercancel"]) document.addEventListener(type, () => { pressed = false; });
let replacing = false; // an element that loses the focus now gets it back
function replaceLiveParts(html) {
  const next = new DOMParser().parseFromString(html, "text/html");
  replacing = true;
  for (const old of all("[data-live], #freshness")) {
    const part = next.getElementById(old.id);
    if (!part || part.innerHTML === old.innerHTML) continue;
    const focused = old.contains(document.activeElement) ? document.activeElement : null;
    const scrolls = all(".scroll", old).map(e => [e.scrollTop, e.scrollLeft]);
    old.replaceWith(part);
    all(".scroll", part).forEach((e, i) => { if (scrolls[i]) [e.scrollTop, e.scrollLeft] = scrolls[i]; });
    const name = focused?.id ? "id" : "href", value = focused?.getAttribute(name);
    if (value) part.querySelector(`[${name}="${CSS.escape(value)}"]`)?.focus({ preventScroll: true });
  }
  replacing = false;
  document.dispatchEvent(new Event("replaced"));
}

// showStale says since when the page has had no answer. cause is "silent", "failed", or "" to remove the notice.
const staleNotice = document.getElementById("stale");
let answered = new Date();
function showStale(cause) {
  const since = answered.toLocaleString(document.documentElement.lang, { month: "short", day: "numeric", ...clock, second: "2-digit" });
  const text = cause && staleNotice.dataset[cause].replace("%s", since);
  if (staleNotice.textContent !== text) staleNotice.textContent = text; // a screen reader announces each change
  document.body.classList.toggle("stale", cause !== "");
}

// refresh asks for the page again. A page without live parts asks for the icon, only to learn whether the server answers.
async function refresh(mayReplace) {
  const live = document.querySelector("[data-live]");
  const page = location.href;
  const address = live ? here(page) : document.querySelector("link[rel=icon]").href;
  const late = setTimeout(showStale, lateAfter, "silent");
  try {
    const response = await fetch(address, { cache: "no-store", signal: AbortSignal.timeout(giveUpAfter) });
    const html = await response.text();
    if (response.redirected && mayReplace()) { location.reload(); return; } // to the login
    if (!response.ok || response.redirected) { showStale("failed"); return; }
    if (live && page === location.href && mayReplace()) replaceLiveParts(html);
    answered = new Date();
    showStale("");
  } catch {
    showStale("silent");
  } finally {
    clearTimeout(late);
  }
}
if (staleNotice) {
  let last = Date.now(), waiting = false;
  setInterval(async () => {
    const wait = document.querySelector("[data-fast]") ? 1000 : 10000;
    if (waiting || document.hidden || Date.now() - last < wait) return;
    last = Date.now();
    waiting = true;
    await refresh(idle);
    waiting = false;
  }, 1000);
}

// New messages of a topic.
let source;
function stopTail(form) {
  source?.close();
  source = undefined;
  const button = form.querySelector("button");
  button.textContent = button.dataset.start;
}
function submitTail(form) {
  if (!source) { startTail(form); return; }
  if (form.querySelector("input:focus")) return; // Enter in the filter: the change of the filter has started a new stream
  stopTail(form);
  form.closest(".card").querySelector("[data-tail-state]").textContent = "";
}
document.addEventListener("change", event => {
  const { form } = event.target;
  if (!source || form?.dataset.tail === undefined) return;
  stopTail(form);
  startTail(form);
});
function startTail(form) {
  const button = form.querySelector("button"), card = form.closest(".card");
  const rows = card.querySelector("table"), state = card.querySelector("[data-tail-state]");
  button.textContent = button.dataset.stop;
  state.textContent = form.dataset.none;
  state.classList.remove("error");
  rows.hidden = true;
  rows.tBodies[0].replaceChildren(); // they match the filter before
  const fail = text => { stopTail(form); state.textContent = text; state.classList.add("error"); };
  source = new EventSource(form.dataset.tail + "?" + new URLSearchParams(new FormData(form)));
  source.addEventListener("message", event => {
    const m = JSON.parse(event.data);
    const row = rows.tBodies[0].insertRow(0);
    const link = document.createElement("a");
    link.href = own(m.path);
    link.textContent = new Date(m.stored).toLocaleTimeString(document.documentElement.lang, { ...clock, second: "2-digit" });
    row.insertCell().append(link);
    row.insertCell().textContent = [...(m.keys ?? []), m.tag ?? ""].join(" ");
    const body = row.insertCell();
    body.className = "body";
    body.textContent = m.preview;
    rows.hidden = false;
    state.textContent = "";
    while (rows.rows.length > 200) rows.deleteRow(-1);
  });
  source.addEventListener("skipped", event => { state.textContent = `${event.data} ${form.dataset.skipped}`; });
  source.addEventListener("fault", event => fail(JSON.parse(event.data)));
  source.onerror = async () => { // a refused request; the browser connects again after other errors
    if (source?.readyState !== EventSource.CLOSED) return;
    const { url } = source, request = new AbortController(); // an EventSource does not show the reason
    stopTail(form);
    try {
      const response = await fetch(url, { signal: request.signal });
      fail(response.ok ? offline() : (await response.json()).error);
    } catch {
      fail(offline());
    }
    request.abort();
  };
}
// Browsers open only a few connections to a server, so a page that nobody looks at ends its stream after a while.
let unseen;
document.addEventListener("visibilitychange", () => {
  clearTimeout(unseen);
  if (document.hidden && source) unseen = setTimeout(() => { if (source) stopTail(document.querySelector("[data-tail]")); }, 600000);
});
