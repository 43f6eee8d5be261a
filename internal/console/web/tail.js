// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This script shows the new messages of a topic as they arrive.
/* global clock, own, say */
"use strict";

let source;
function stopTail(form) {
  source?.close();
  source = undefined;
  const button = form.querySelector("button");
  button.textContent = button.dataset.start;
}
document.addEventListener("submit", event => {
  const form = event.target;
  if (!form.matches("[data-tail]")) return;
  event.preventDefault();
  if (!source) { startTail(form); return; }
  if (form.querySelector("input:focus")) return; // Enter in the filter: the change of the filter has started a new stream
  stopTail(form);
  form.closest(".card").querySelector("[data-tail-state]").textContent = "";
});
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
      fail(response.ok ? say("offline") : (await response.json()).error);
    } catch {
      fail(say("offline"));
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
