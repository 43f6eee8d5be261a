// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This script keeps a page up to date. Parts with data-live are replaced by their newest version, but only while somebody
// can see them. If the server does not answer, the page says since when.
/* global all, clock, fillFormat, giveUpAfter, here, say, selected */
/* exported replacing */
"use strict";

// readPage returns the newest version of a page. A thrown error has a text for the user, and its kind: "silent", "failed"
// or "loggedOut".
async function readPage(address) {
  const fault = (kind, text, cause) => Object.assign(new Error(text, { cause }), { kind });
  let response, html;
  try {
    response = await fetch(here(address), { cache: "no-store", signal: AbortSignal.timeout(giveUpAfter) });
    html = await response.text();
  } catch (cause) {
    throw fault("silent", say("offline"), cause);
  }
  if (response.redirected) throw fault("loggedOut", say("loggedOut"));
  const page = new DOMParser().parseFromString(html, "text/html");
  if (!response.ok) throw fault("failed", page.getElementById("fault")?.textContent ?? say("offline"));
  return page;
}

let pressed = false; // a replacement would end a drag in a chart, or swallow a click
document.addEventListener("pointerdown", event => { pressed = event.button === 0; });
for (const type of ["pointerup", "pointercancel"]) document.addEventListener(type, () => { pressed = false; });

// A control of a form would lose its new value, and without an id also the focus.
const inUse = e => e?.closest("[data-live] form") && (!e.id || (e.matches("input") && e.value !== e.defaultValue));
const idle = () => !document.hidden && !document.querySelector("dialog[open]") && !selected().length && getSelection().isCollapsed
  && !pressed && !inUse(document.activeElement);

let replacing = false; // an element that loses the focus now gets it back
function replaceLiveParts(page) {
  replacing = true;
  for (const old of all("[data-live], #notices")) {
    const part = page.getElementById(old.id);
    if (part) replacePart(old, part);
  }
  replacing = false;
  document.dispatchEvent(new Event("replaced"));
}

// replacePart keeps what the user has unfolded, scrolled and focused.
function replacePart(old, part) {
  const unfolded = new Set(all("details[open] > summary", old).map(e => e.textContent));
  for (const summary of all("summary", part)) summary.parentElement.open = unfolded.has(summary.textContent);
  if (part.innerHTML === old.innerHTML) return;
  const focused = old.contains(document.activeElement) ? document.activeElement : null;
  const scrolls = all(".scroll", old).map(e => [e.scrollTop, e.scrollLeft]);
  old.replaceWith(part);
  all(".scroll", part).forEach((e, i) => { if (scrolls[i]) [e.scrollTop, e.scrollLeft] = scrolls[i]; });
  if (!focused) return;
  const name = ["id", "href", "data-open"].find(name => focused.hasAttribute(name));
  const same = name ? part.querySelector(`[${name}="${CSS.escape(focused.getAttribute(name))}"]`)
    : all("summary", part).find(e => e.textContent === focused.textContent);
  same?.focus({ preventScroll: true });
}

// showStale says since when the page has had no answer. kind is that of an error of readPage, or "" to remove the notice.
const staleNotice = document.getElementById("stale");
let answered = new Date();
function showStale(kind) {
  const since = answered.toLocaleString(document.documentElement.lang, { month: "short", day: "numeric", ...clock, second: "2-digit" });
  const text = kind && fillFormat(staleNotice.dataset[kind] ?? say(kind), since);
  if (staleNotice.textContent !== text) staleNotice.textContent = text; // a screen reader announces each change
  document.body.classList.toggle("stale", kind !== "");
}

// refresh asks for the page again. A page without live parts asks for the icon, only to learn whether the server answers.
const lateAfter = 5000; // milliseconds
async function refresh(mayReplace) {
  const live = document.querySelector("[data-live]"), address = location.href;
  const late = setTimeout(showStale, lateAfter, "silent");
  try {
    const page = await readPage(live ? address : document.querySelector("link[rel=icon]").href);
    if (live && address === location.href && mayReplace()) replaceLiveParts(page);
    answered = new Date();
    showStale("");
  } catch (error) {
    if (error.kind === "loggedOut" && mayReplace()) location.reload();
    else showStale(error.kind ?? "failed");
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
