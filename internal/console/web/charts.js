// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors
//
// This script draws the charts with uPlot, and selects their period. It uses the functions of app.js.
//
// The period is in the address of the page. To zoom is to change that address and to ask for the page again, because the
// server has finer values for a shorter period. Times are in seconds since 1970.
/* global all, clock, giveUpAfter, here, own, pressed, readPage, refresh, replaceLiveParts, replacing, uPlot */
"use strict";

const lang = document.documentElement.lang;
const marksBox = document.getElementById("marks");
const charts = new Map(); // has the data and the uPlot of each element with data-chart
const nearMark = 8; // pixels within which the cursor shows a mark
const historyLength = 14 * 24 * 3600;
let marks = [];
let cursor; // the time that all charts point at, and the chart that the user points at; undefined if there is none

const element = (tag, className, ...children) => {
  const e = document.createElement(tag);
  e.className = className;
  e.append(...children);
  return e;
};
const colourOf = e => getComputedStyle(e).color;
const timeText = (time, options) => new Date(time * 1000).toLocaleString(lang, options);
const day = { month: "short", day: "numeric" };
const exactly = { ...day, ...clock, second: "2-digit" };

// amountText returns a value with its unit.
function amountText(value, unit, digits) {
  const number = (n, options) => n.toLocaleString(lang, { maximumSignificantDigits: digits, ...options });
  if (unit === "s") {
    const [size, name] = [[86400, "day"], [3600, "hour"], [60, "minute"]].find(([size]) => value >= size) ?? [1, "second"];
    return number(value / size, { style: "unit", unit: name, unitDisplay: "narrow" });
  }
  if (unit.startsWith("B")) {
    const power = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), 5);
    return `${number(value / 1024 ** power)} ${["", "Ki", "Mi", "Gi", "Ti", "Pi"][power]}${unit}`;
  }
  return number(value, value >= 10000 ? { notation: "compact" } : {}) + { "/s": "/s", "ms": " ms", "%": " %", "messages": "" }[unit];
}

// tickText returns the label of a time on the axis: the day at midnight, and otherwise the time of day.
function tickText(time, distance) {
  const date = new Date(time * 1000);
  if (date.getHours() + date.getMinutes() + date.getSeconds() === 0) return timeText(time, day);
  return timeText(time, distance < 60 ? { ...clock, second: "2-digit" } : clock);
}

// stepsOf returns the allowed distances between the labels of the values, or undefined for any round number.
function stepsOf(unit) {
  if (unit === "s") return [1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21600, ...[0.5, 1, 2, 5, 10, 50, 500].map(days => days * 86400)];
  if (unit.startsWith("B")) return Array.from({ length: 60 }, (_, power) => 2 ** power);
  if (unit === "messages") return Array.from({ length: 16 }, (_, power) => [1, 2, 5].map(n => n * 10 ** power)).flat();
  return undefined;
}

// axesOf returns the options of both axes. The style sheet has their colours.
function axesOf(box, unit) {
  const grid = { stroke: () => getComputedStyle(box).borderTopColor, width: 1 };
  const common = { stroke: () => colourOf(box), font: `11.5px ${getComputedStyle(box).fontFamily}`, ticks: { show: false } };
  const times = { ...common, size: 26, space: 70, grid: { show: false }, values: (_u, all, _axis, _space, distance) => all.map(t => tickText(t, distance)) };
  const amounts = { ...common, size: unit.startsWith("B") ? 76 : 58, space: 34, grid, values: (_u, all) => all.map(value => amountText(value, unit, 3)) };
  if (stepsOf(unit)) amounts.incrs = stepsOf(unit);
  return [times, amounts];
}

// draw draws a chart into its element. A value is the average of a step, so its point is in the middle of that step.
function draw(box) {
  const data = JSON.parse(box.dataset.chart), small = box.classList.contains("spark");
  const step = data.stepSeconds, count = data.series[0].values.length;
  const since = Date.parse(data.start) / 1000, until = since + count * step;
  const keys = small ? [box] : all(".key", box.parentElement);
  const least = data.unit === "messages" || data.unit === "s" || data.unit.startsWith("B") ? 2 : 0;
  const plot = new uPlot({
    width: box.clientWidth,
    height: box.clientHeight,
    padding: small ? [2, 0, 1, 0] : [10, 18, 0, 0],
    legend: { show: false },
    cursor: { show: !small, y: false, drag: { setScale: false, dist: 5 }, bind: { dblclick: () => null } },
    scales: {
      x: { range: () => [since, until] },
      y: { range: (_u, _min, max) => [0, data.unit === "%" ? 100 : uPlot.rangeNum(0, Math.max(max, least) || 1, 0.1, true)[1]] },
    },
    axes: small ? [{ show: false }, { show: false }] : axesOf(box, data.unit),
    series: [{}, ...keys.map(key => ({
      stroke: () => colourOf(key),
      fill: keys.length < 3 ? () => colourOf(key).replace(")", ", 0.1)") : undefined,
      width: 1.5,
      dash: key.classList.contains("dashed") ? [5, 5] : undefined,
      points: { show: false, size: 4, fill: () => colourOf(key), filter: small ? undefined : lonePoints },
    }))],
    hooks: { setSelect: [zoomToSelection], ready: [showCursor] },
  }, [data.series[0].values.map((_, i) => since + (i + 0.5) * step), ...data.series.map(s => s.values)], box);
  const chart = { box, plot, data, small, keys, step, since, until, now: Date.parse(data.now) / 1000 };
  charts.set(box, chart);
  sizes.observe(box);
  if (small) return;
  plot.over.addEventListener("mousemove", () => pointAt(plot.posToVal(plot.cursor.left, "x"), chart));
  plot.over.addEventListener("mouseleave", () => pointAt());
  box.addEventListener("blur", () => { if (box.isConnected && !replacing) pointAt(); });
  box.addEventListener("keydown", event => onKey(event, chart));
}

// lonePoints returns the indexes of the values without a neighbour, which no line would show.
function lonePoints(plot, series) {
  const values = plot.data[series];
  return values.flatMap((value, i) => value !== null && (values[i - 1] ?? values[i + 1] ?? null) === null ? [i] : []);
}

const large = () => [...charts.values()].filter(chart => !chart.small);
const sizes = new ResizeObserver(entries => {
  for (const { target } of entries) {
    const plot = charts.get(target)?.plot;
    if (plot && plot.width !== target.clientWidth) plot.setSize({ width: target.clientWidth, height: target.clientHeight });
  }
});
const repaint = () => charts.forEach(({ plot }) => plot.redraw(false));
new MutationObserver(repaint).observe(document.documentElement, { attributeFilter: ["data-theme"] });
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", repaint);

// drawAll draws the charts that are new on the page, and frees those that were replaced.
function drawAll() {
  for (const [box, { plot }] of charts) {
    if (box.isConnected) continue;
    plot.destroy();
    sizes.unobserve(box);
    charts.delete(box);
  }
  for (const box of all("[data-chart]")) if (!charts.has(box)) draw(box);
  placeMarks();
  loadMarks();
}

// The cursor.
function pointAt(time, chart) {
  if (pressed && !chart) return; // to remove the cursor of a chart would change the selection that is being dragged
  cursor = chart && { time, id: chart.box.id };
  showCursor();
}

function showCursor() {
  for (const chart of large()) {
    const { plot, box } = chart, tip = box.querySelector(".tip");
    const shown = cursor !== undefined && cursor.time >= chart.since && cursor.time <= chart.until;
    const left = shown ? plot.valToPos(cursor.time, "x") : -10;
    if (!plot.over.matches(":hover") || !shown || Math.abs(plot.cursor.left - left) > 1) plot.setCursor({ left, top: shown ? 0 : -10 });
    tip.hidden = !shown;
    if (!shown) continue;
    tip.ariaLive = box === document.activeElement ? "polite" : "off";
    tip.replaceChildren(...tipLines(chart, left));
    const x = plot.over.offsetLeft + left;
    const beside = x > box.clientWidth / 2 ? x - tip.offsetWidth - 12 : x + 12;
    tip.style.left = `${Math.max(Math.min(beside, box.clientWidth - tip.offsetWidth), 0)}px`;
  }
}

// tipLines returns the time and the values at the cursor. The chart that the user points at also has the marks there.
function tipLines({ box, plot, data, keys, since, step }, left) {
  const at = Math.min(Math.floor((cursor.time - since) / step), data.series[0].values.length - 1);
  const lines = [element("div", "faint at", timeText(since + at * step, step < 60 ? exactly : { ...day, ...clock }))];
  data.series.forEach(({ values }, i) => {
    const value = values[at] === null ? "–" : amountText(values[at], data.unit, 4);
    lines.push(element("div", "", keys[i].cloneNode(), `${keys[i].nextSibling.textContent} `, element("b", "", value)));
  });
  if (cursor.id !== box.id) return lines;
  const near = marks.filter(mark => Math.abs(plot.valToPos(mark.at, "x") - left) <= nearMark);
  lines.push(...near.slice(0, 3).map(mark => element("div", "event", element("i", `sign ${mark.kind}`), mark.text)));
  if (near.length > 3) lines.push(element("div", "faint", `+${near.length - 3}`));
  return lines;
}

function onKey(event, chart) {
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  const { since, until, step } = chart, length = until - since;
  const direction = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
  const time = Math.min(Math.max(cursor?.time ?? (direction ? until : since + length / 2), since + step / 2), until - step / 2);
  if (direction && event.shiftKey) {
    const shift = Math.min(direction * length / 2, chart.now - until + step);
    showPeriod(periodOf(since + shift, until + shift, chart));
  } else if (direction) {
    const moved = time + (cursor ? direction * step * Math.ceil(length / step / 60) : 0);
    pointAt(Math.min(Math.max(moved, since + step / 2), until - step / 2), chart);
  } else if (event.key === "+" || event.key === "=") {
    showPeriod(periodOf((since + time) / 2, (until + time) / 2, chart));
  } else if (event.key === "-") {
    zoomOut(chart);
  } else if (event.key === "Escape") {
    pointAt();
  } else {
    return;
  }
  event.preventDefault();
}

// The period.
const exactTime = time => new Date(Math.round(time) * 1000).toISOString().replace(".000", "");

// periodOf returns the parameters of a period. One that reaches the present has no end, so that new values appear.
function periodOf(since, until, { now, step }) {
  const oldest = now - historyLength + 3600;
  const period = { since: exactTime(Math.min(Math.max(since, oldest), now - step)) };
  if (until < now) period.until = exactTime(Math.max(until, oldest + step));
  return period;
}

function zoomToSelection(plot) {
  const { left, width } = plot.select;
  if (width === 0) return;
  showPeriod(periodOf(plot.posToVal(left, "x"), plot.posToVal(left + width, "x"), charts.get(plot.root.parentElement)));
  plot.setSelect({ width: 0, height: 0 }, false);
  pointAt();
}

function zoomOut(chart) {
  const length = chart.until - chart.since, until = Math.min(chart.until + length / 2, chart.now);
  showPeriod(periodOf(until - 2 * length, until, chart));
}

// showPeriod shows the page with other parameters of the period. If the server refuses them, the page stays as it is.
let wanted;
async function showPeriod(period) {
  const url = wanted = new URL(location.href);
  for (const name of ["range", "since", "until"]) {
    if (period[name]) url.searchParams.set(name, period[name]); else url.searchParams.delete(name);
  }
  try {
    const page = await readPage(url);
    if (wanted !== url) return; // the user has chosen another period meanwhile
    if (url.href !== location.href) history.pushState(null, "", url);
    replaceLiveParts(page);
  } catch (error) {
    if (wanted !== url) return;
    if (error.kind === "loggedOut") location.href = url;
    else Object.assign(document.querySelector("#period .error"), { textContent: error.message, hidden: false });
  }
}

// shareable returns a typed date and time in UTC, so that the address means the same in another time zone. The server
// interprets all other texts, and explains those that are wrong.
function shareable(text) {
  const [, dayOfMonth] = /^\d{4}-\d\d-(\d\d) \d\d:\d\d(:\d\d)?$/.exec(text) ?? [];
  const date = new Date(text.replace(" ", "T"));
  return date.getDate() === Number(dayOfMonth) ? exactTime(date / 1000) : text;
}

document.addEventListener("submit", event => {
  if (event.target.id !== "period") return;
  event.preventDefault();
  const { since, until } = event.target.elements;
  showPeriod({ since: shareable(since.value.trim()), until: shareable(until.value.trim()) });
});
document.addEventListener("click", event => {
  const preset = event.target.closest?.("[data-range]");
  if (preset && !event.ctrlKey && !event.metaKey && !event.shiftKey) {
    event.preventDefault();
    showPeriod({ range: preset.dataset.range });
  } else if (event.target.closest?.("#zoom-out") && large().length > 0) {
    zoomOut(large()[0]);
  }
});
addEventListener("popstate", () => refresh(() => true));

// Marks.
function placeMarks() {
  for (const { plot, since, until } of large()) {
    all(".mark", plot.over).forEach(line => line.remove());
    for (const mark of marks.filter(mark => mark.at >= since && mark.at <= until)) {
      const line = element("div", `mark ${mark.kind}`, element("i", `sign ${mark.kind}`));
      line.style.left = `${100 * (mark.at - since) / (until - since)}%`;
      plot.over.append(line);
    }
  }
}

function listMarks(note) {
  marksBox.querySelector("ul").replaceChildren(...marks.map(mark => {
    const source = element("span", "faint", [mark.user, ...mark.servers ?? []].filter(Boolean).join(", "));
    const time = element("span", "faint nowrap", element("i", `sign ${mark.kind}`), timeText(mark.at, exactly));
    return element("li", "", time, element("span", "", `${mark.text} `, source));
  }));
  marksBox.querySelector("[data-note]").textContent = note ?? "";
  marksBox.hidden = marks.length === 0 && !note;
}

// loadMarks asks for the marks of the period that the charts show. It sends no second request for the same period.
let loading;
async function loadMarks() {
  const [chart] = large(), page = location.href;
  if (!chart || loading === page) return;
  loading = page;
  const { topic, group } = marksBox.dataset;
  const query = new URLSearchParams({ since: exactTime(chart.since), until: exactTime(chart.until), topic, group });
  let result = { note: marksBox.dataset.failed, marks };
  try {
    const response = await fetch(here(own(`/api/v1/marks?${query}`)), { signal: AbortSignal.timeout(giveUpAfter) });
    if (response.ok) result = await response.json();
  } catch { /* the note says so */ }
  if (loading !== page) return;
  loading = undefined;
  marks = result.marks.map(mark => ({ ...mark, at: Date.parse(mark.time) / 1000 }));
  placeMarks();
  listMarks(result.note);
}

document.addEventListener("replaced", drawAll);
drawAll();
