// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This script fills the tables whose messages are fetched after the page has loaded: the results of a search, and the
// newest messages of a topic. It also opens a row to show the whole body. It runs after app.js, and uses its functions.
/* global all, callAPI, fillFormat, here, own, say */
"use strict";

// storeTime returns a time in the form of the server's pages, which the fields for times accept.
function storeTime(time) {
  const t = new Date(time), two = n => String(n).padStart(2, "0");
  return `${t.getFullYear()}-${two(t.getMonth() + 1)}-${two(t.getDate())} ${[t.getHours(), t.getMinutes(), t.getSeconds()].map(two).join(":")}`;
}

const fetchMessages = (path, query, signal) => callAPI("GET", own(`/api/v1${path}`), query, signal);

// wholeBody returns the body of a message as text, or as hexadecimal bytes. path is that of the message's page.
async function wholeBody(path) {
  const m = await fetchMessages(path, "");
  if (m.bodyFault) throw new Error(m.bodyFault);
  const text = m.json ?? m.text ?? m.textGbk;
  if (text && !m.cut) return text;
  const response = await fetch(here(own(`/api/v1${path}/body`))).catch(() => null);
  if (!response?.ok) throw new Error(say("offline"));
  const bytes = new Uint8Array(await response.arrayBuffer());
  if (text) return new TextDecoder(m.textGbk ? "gbk" : "utf-8").decode(bytes);
  return Array.from(bytes, b => b.toString(16).padStart(2, "0")).join(" ");
}

// makeOpenable lets a click on a row show or hide the whole body below it.
function makeOpenable(row) {
  const cell = row.querySelector(".body");
  const button = Object.assign(document.createElement("button"), { type: "button", className: "opener" });
  button.setAttribute("aria-expanded", false);
  button.append(...cell.childNodes);
  cell.append(button);
  const path = row.querySelector("a").pathname.match(/\/messages\/[^/]+\/[^/]+$/)[0];
  let open = false;
  row.addEventListener("click", async event => {
    if (event.target.closest("a")) return;
    open = !open;
    button.setAttribute("aria-expanded", open);
    if (!open) {
      row.nextElementSibling.remove();
      return;
    }
    const body = Object.assign(document.createElement("pre"), { className: "tall wrap", tabIndex: 0, textContent: "…" });
    const below = row.parentElement.insertRow(row.sectionRowIndex + 1).insertCell();
    below.colSpan = row.cells.length;
    below.append(body);
    try {
      body.textContent = await wholeBody(path);
    } catch (error) {
      body.replaceWith(Object.assign(document.createElement("p"), { className: "error", textContent: error.message }));
    }
  });
}
for (const row of all("[data-openable] tr")) makeOpenable(row);

// appendMessages adds rows to the table in a card.
function appendMessages(card, messages) {
  const list = card.querySelector("table");
  for (const m of messages) {
    const row = card.querySelector("template").content.cloneNode(true);
    const link = row.querySelector("a");
    link.href = own(`/messages/${encodeURIComponent(m.topic)}/${encodeURIComponent(m.place)}`);
    link.textContent = storeTime(m.stored);
    row.querySelector(".topic").textContent = m.place;
    row.querySelector(".keys").textContent = [...(m.keys ?? []), m.tag ?? ""].join(" ");
    const binary = fillFormat(list.dataset.binary, `${m.size} B`);
    row.querySelector(".body").textContent = m.preview || m.previewGbk || binary;
    list.tBodies[0].append(row);
    makeOpenable(list.tBodies[0].lastElementChild);
  }
  list.hidden = list.tBodies[0].rows.length === 0;
}

// MessageSearch runs the search that the address of the page describes, as a series of short requests.
class MessageSearch {
  static pageSize = 50; // the search pauses after this number of matches
  static finalStatuses = [400, 403, 404, 413, 414, 431, 501]; // the same request would be refused again

  query = new URLSearchParams(location.search);
  found = 0;
  searched = 0;
  unread = 0; // the number of messages in gaps
  oldest = Infinity;
  newest = 0;

  constructor(card) {
    this.card = card;
    // Without controllers, a stopped broker leaves the route, so only the warning of the page knows that it is missing.
    this.hasGaps = "absent" in card.dataset;
    card.querySelector("button[data-state=running]").addEventListener("click", () => this.request.abort());
    card.querySelector("button[data-state=stopped]").addEventListener("click", () => this.run());
  }

  async run() {
    const fault = this.card.querySelector(".error");
    fault.hidden = true;
    this.request = new AbortController();
    this.showState("running");
    try {
      for (const wanted = this.found + MessageSearch.pageSize; this.found < wanted;) {
        this.query.set("limit", wanted - this.found);
        const part = await fetchMessages("/messages/search", this.query, this.request.signal);
        this.add(part);
        if (!part.cursor) {
          this.showState(this.hasGaps ? "incomplete" : "complete");
          return;
        }
        this.query.set("cursor", part.cursor);
      }
    } catch (error) {
      fault.textContent = error.message;
      fault.hidden = this.request.signal.aborted;
      if (MessageSearch.finalStatuses.includes(error.status)) {
        this.showState("refused");
        return;
      }
    }
    this.showState("stopped");
  }

  offerExport() {
    for (const link of all("[data-export]", this.card)) Object.assign(link, { href: here(link.href), hidden: false });
  }

  showState(state) {
    for (const element of all("[data-state]", this.card)) element.hidden = element.dataset.state !== state;
    this.card.querySelector("progress").hidden = state !== "running";
  }

  // add shows the result of one request.
  add(part) {
    appendMessages(this.card, part.messages);
    if (part.messages.length > 0) this.offerExport();
    this.found += part.messages.length;
    this.searched += part.searched;
    for (const text of part.notes ?? []) this.showNote(text, "notice");
    for (const text of part.hints ?? []) this.showNote(text, "notice warn");
    for (const gap of part.gaps ?? []) {
      this.hasGaps = true;
      this.unread += gap.count ?? 0;
      this.showNote(gap.text, "notice warn");
    }
    const total = this.searched + this.unread + part.remaining;
    this.card.querySelector("progress").value = 1 - part.remaining / Math.max(total, 1);
    const counts = this.card.querySelector("[data-counts]");
    counts.textContent = fillFormat(counts.dataset.counts, this.found, this.searched, total);
    if (part.searched === 0) return;
    this.oldest = Math.min(this.oldest, Date.parse(part.oldest));
    this.newest = Math.max(this.newest, Date.parse(part.newest));
    const times = this.card.querySelector("[data-times]");
    times.textContent = fillFormat(times.dataset.times, storeTime(this.oldest), storeTime(this.newest));
  }

  showNote(text, className) {
    const notes = this.card.querySelector("[data-notes]");
    if ([...notes.children].some(note => note.textContent === text)) return;
    notes.append(Object.assign(document.createElement("p"), { textContent: text, className }));
  }
}
for (const card of all("#scan")) new MessageSearch(card).run();

// showNewest shows the ten newest messages of a topic.
async function showNewest(card) {
  const state = card.querySelector("[data-empty]");
  try {
    const { messages } = await fetchMessages("/messages", new URLSearchParams({ topic: card.dataset.topic }));
    card.querySelector("tbody").replaceChildren();
    appendMessages(card, messages.slice(0, 10));
    state.textContent = messages.length ? "" : state.dataset.empty;
  } catch (error) {
    state.textContent = error.message;
  }
  state.hidden = !state.textContent;
}
for (const card of all("#newest")) {
  showNewest(card);
  document.addEventListener("changed", () => showNewest(card));
}
