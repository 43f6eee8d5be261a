// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This script opens dialogs, and sends forms to the API. Three rules hold for all of them:
//
//   - A dialog is read from the server when it opens. So it shows the present, and has nothing from its last use.
//   - A form that updates something (PUT) sends only the fields that the user has changed.
//   - A form with a plan makes a change only with a plan that was on the screen before the confirming press began.
//
// These attributes describe a form:
//
//   data-api      the method of its request
//   data-ask      a question that precedes the request; data-about says what it is about
//   data-plan     the change has a plan; with the value "open", the dialog shows it without a first click
//   data-stay     the page stays after the change; the value is the text of a link to the result
//
// And these describe a field:
//
//   data-always   it is sent, even if the user has not changed it
//   data-confirm  the text that the user must type
//   data-if-harm  with data-confirm: the field is shown only for a plan that loses something, or overrules the brokers
//   data-repeats  the name of the field whose text the user must repeat
//   data-selects  the value of the radio button that typing selects
/* global all, callAPI, fillFormat, giveUpAfter, here, onClick, own, readPage, refresh, replaceLiveParts, say, store, toast */
"use strict";

// Dialogs.

// openDialog opens the dialog that a button names in data-open. It is on the same page, or on that in data-from.
let opening = false;
async function openDialog(button) {
  if (opening) return;
  opening = true;
  button.setAttribute("aria-busy", true);
  const { open: id, from } = button.dataset;
  try {
    const page = await readPage(from ?? location.href);
    const dialog = page.getElementById(id);
    if (!dialog) {
      reloadWith(say("gone"));
      return;
    }
    if (!from) replaceLiveParts(page);
    document.getElementById(id)?.remove();
    document.querySelector("main").append(dialog);
    dialog.showModal();
    if (dialog.querySelector("[data-plan=open]")) review(dialog.querySelector("form"));
  } catch (error) {
    toast(error.message);
  } finally {
    opening = false;
    button.removeAttribute("aria-busy");
  }
}
onClick("[data-open]", openDialog);
onClick("[data-close]", button => button.closest("dialog").close());

// closing returns a promise that is fulfilled when a dialog closes.
const closing = dialog => new Promise(resolve => { dialog.addEventListener("close", resolve, { once: true }); });

function reloadWith(notice) {
  store.set("notice", notice);
  location.reload();
}

// ask shows the question of a form, and returns whether the user has agreed. The answer has the text of the form's button.
async function ask(form) {
  const dialog = document.getElementById("ask");
  dialog.querySelector("h2").textContent = form.dataset.ask;
  dialog.querySelector("p").textContent = form.dataset.about ?? "";
  dialog.querySelector("[value=yes]").textContent = form.querySelector("[type=submit]").textContent;
  dialog.returnValue = "";
  dialog.showModal();
  await closing(dialog);
  return dialog.returnValue === "yes";
}

// showKey shows a new secret key until its dialog is closed. The key is stored nowhere, also not in the history of the browser.
async function showKey({ accessKey, secretKey }) {
  const dialog = document.getElementById("new-key"), form = dialog.querySelector("form");
  form.elements.namedItem("accessKey").value = accessKey;
  form.elements.secretKey.value = secretKey;
  dialog.showModal();
  form.elements.secretKey.select();
  await closing(dialog);
  form.reset();
}

// Fields.

// untouched reports whether a field still has the value that the server has given it.
function untouched(field) {
  if (field.options) return field.selectedIndex === Math.max([...field.options].findIndex(option => option.defaultSelected), 0);
  if (field.type === "checkbox" || field.type === "radio") return field.checked === field.defaultChecked;
  return field.value === field.defaultValue;
}

// fieldsOf returns the parameters of a form. An update leaves out what is untouched, because somebody else may have changed
// it meanwhile, and because it may differ between brokers.
function fieldsOf(form) {
  const fields = new URLSearchParams(new FormData(form));
  if (form.dataset.api !== "PUT") return fields;
  for (const field of all("[name]:not([type=hidden], [data-always])", form)) if (untouched(field)) fields.delete(field.name);
  return fields;
}

// changesNothing reports whether a dialog would send an update without any of its visible fields.
function changesNothing(form, fields) {
  const visible = all("dialog [name]:not([type=hidden])", form);
  return form.dataset.api === "PUT" && visible.length > 0 && !visible.some(field => fields.has(field.name));
}

document.addEventListener("input", ({ target }) => {
  if (!target.form) return;
  if (target.name && target.form.querySelector("[data-if-harm]:enabled")) { // The new values may be harmless.
    showPlan(target.form, null, null);
    askAgain(target.form, "");
  }
  if (target.dataset.selects) target.form.querySelector(`[value="${target.dataset.selects}"]`).checked = true;
  for (const field of all("[data-confirm]", target.form)) {
    field.setCustomValidity(field.value === field.dataset.confirm ? "" : fillFormat(say("typeName"), field.dataset.confirm));
  }
  for (const field of all("[data-repeats]", target.form)) {
    field.setCustomValidity(field.value === target.form.elements[field.dataset.repeats].value ? "" : say("differs"));
  }
});

// showError shows a text in a form, or removes it. A form without a place for it gets a toast.
function showError(form, text) {
  const place = form.querySelector(".error");
  if (place) Object.assign(place, { textContent: text, hidden: !text });
  else if (text) toast(text);
}

// errorText returns the text of an error. One about a parameter gets the label of its field instead of the API's name.
function errorText(form, error) {
  const field = all("[name]", form).find(e => e.name === error.result?.parameter);
  const label = field?.closest("fieldset")?.querySelector("legend") ?? field?.closest("label");
  const name = field?.getAttribute("aria-label") ?? [...label?.childNodes ?? []].find(node => node.nodeType === Node.TEXT_NODE)?.data;
  return name ? `${name.replace(/[:：]$/, "")}: ${error.result.problem}` : error.message;
}

// Plans.

// shownPlans has, by form, the plan that it shows and the fields for which that plan was made.
const shownPlans = new WeakMap();

// linesOf returns the sentences of a plan, each with its kind.
function linesOf(plan) {
  const lines = kind => (plan?.[kind] ?? []).map(item => ({ kind, text: sentence(item.text) }));
  const scope = plan?.scope ? [{ kind: "scope", text: sentence(plan.scope) }] : [];
  return [...scope, ...["lost", "warnings", "effects", "stays"].flatMap(lines)];
}

// sentence returns a text with a capital letter and a full stop.
function sentence(text) {
  const stop = document.documentElement.lang === "zh" ? "。" : ".";
  return text[0].toUpperCase() + text.slice(1) + (/[.。]$/.test(text) ? "" : stop);
}

const sameLines = (a, b) => JSON.stringify(linesOf(a)) === JSON.stringify(linesOf(b));

// showPlan shows the plan for some fields. The name is typed after the plan was read, so other sentences empty it.
function showPlan(form, plan, fields) {
  const same = sameLines(plan, shownPlans.get(form)?.plan);
  shownPlans.set(form, { plan, fields: String(fields) });
  const items = linesOf(plan).map(({ kind, text }) => Object.assign(document.createElement("li"), { className: kind, textContent: text }));
  form.querySelector(".plan").replaceChildren(...items);
  const harms = plan?.lost?.length || plan?.warnings?.some(warning => ["refused", "outage"].includes(warning.kind));
  for (const field of all("[data-confirm]", form)) {
    field.disabled = field.matches("[data-if-harm]") && !harms;
    if (!same) field.value = "";
  }
}

// askForPlan returns what the change would do now.
async function askForPlan(form, fields) {
  const address = form.getAttribute("action").replace("/api/v1/", "/api/v1/plans/");
  try {
    return (await callAPI(form.dataset.api, address, fields, AbortSignal.timeout(giveUpAfter))).plan;
  } catch (error) {
    throw error.status < 500 ? error : new Error(`${say("unchecked")} ${error.message}`, { cause: error });
  }
}

// review shows the plan for the present fields of a form.
async function review(form) {
  const fields = fieldsOf(form), list = form.querySelector(".plan");
  list.setAttribute("aria-busy", true);
  try {
    const plan = await askForPlan(form, fields);
    if (String(fields) !== String(fieldsOf(form))) return; // a later review has the newer fields
    showError(form, "");
    showPlan(form, plan, fields);
  } catch (error) {
    showError(form, errorText(form, error));
  } finally {
    list.removeAttribute("aria-busy");
  }
}
document.addEventListener("change", ({ target }) => {
  if (target.name && target.matches("dialog[open] [data-plan=open] *")) review(target.form);
});

// A press can replace the plan before it ends: it takes the focus from a field, whose change asks for a new plan. So
// plansAtPress has, by form, the entry of shownPlans at the beginning of the press or key that submits the form.
const plansAtPress = new WeakMap();
function beginPress({ target }) {
  const form = target.closest("[data-plan]");
  if (form) plansAtPress.set(form, shownPlans.get(form));
}
document.addEventListener("pointerdown", event => { if (event.target.closest("[type=submit]")) beginPress(event); }, { capture: true });
document.addEventListener("keydown", event => {
  const submits = event.key === "Enter" || (event.key === " " && event.target.type === "submit");
  if (submits && !event.repeat) beginPress(event);
}, { capture: true });

// takeSeenPlan returns the entry of shownPlans that a submission confirms. Assistive technology submits without a press.
function takeSeenPlan(form) {
  const seen = (plansAtPress.has(form) ? plansAtPress : shownPlans).get(form);
  plansAtPress.delete(form);
  return seen;
}

// acceptedPlan returns the plan for some fields if the user has seen all that it says. Otherwise it shows the plan.
async function acceptedPlan(form, fields, seen) {
  if (shownPlans.get(form)?.fields !== String(fields)) showPlan(form, await askForPlan(form, fields), fields);
  const { plan } = shownPlans.get(form);
  if (sameLines(plan, seen?.plan) && form.checkValidity()) return seen?.fields === String(fields) ? seen.plan : plan;
  askAgain(form, say("confirmPlan"));
  return null;
}

function askAgain(form, text) {
  form.querySelector("[data-next]").textContent = text;
  form.querySelector("[data-confirm]")?.focus();
}

// The second click of a double click, and a key that is held down, would confirm a plan that nobody has read.
onClick("[data-plan] [type=submit]", (_, event) => { if (event.detail > 1) event.preventDefault(); });
document.addEventListener("keydown", event => {
  if (event.repeat && event.key === "Enter" && event.target.closest("[data-plan]")) event.preventDefault();
});

// Requests.

// change sends a form. If the server refuses it with a newer plan, the user is asked again.
async function change(form) {
  const fields = fieldsOf(form), planned = form.matches("[data-plan]");
  if (!planned && changesNothing(form, fields)) {
    form.closest("dialog").close();
    toast(say("unchanged"));
    return;
  }
  const plan = planned && await acceptedPlan(form, fields, takeSeenPlan(form));
  if (planned && (!plan || !form.closest("dialog").open)) return; // the user may have cancelled during the check
  const request = new URLSearchParams(fields);
  if (plan) request.set("confirm", plan.token);
  try {
    await showResult(form, fields, await callAPI(form.dataset.api, form.getAttribute("action"), request), plan);
  } catch (error) {
    if (!error.status && form.dataset.api !== "GET") throw new Error(say("unanswered"), { cause: error });
    if (!error.result?.plan) throw error;
    if (!planned) { // the page itself is the plan
      reloadWith(say("outdated"));
      return;
    }
    showPlan(form, error.result.plan, fields);
    askAgain(form, say("outdated"));
  }
}

// showResult goes on after a successful request. It does not repeat the warnings of a plan that the user has accepted.
async function showResult(form, fields, result, plan) {
  const decision = form.querySelector("[data-decision]");
  if (decision) {
    decision.textContent = `${result.message} (${result.reason})`;
    decision.classList.toggle("warn", !result.allowed);
  } else if (form.dataset.api === "GET") { // the result has a page
    location.href = here(`${form.getAttribute("action").replace("/api/v1/", "/")}?${fields}`);
  } else if (form.dataset.stay) {
    form.closest("dialog").close();
    toast(result.message, result.location, form.dataset.stay);
    document.dispatchEvent(new Event("changed"));
    refresh(() => true);
  } else {
    if (result.secretKey) {
      form.closest("dialog").close();
      await showKey(result);
    }
    const read = linesOf(plan).map(line => line.text);
    const warnings = (result.warnings ?? []).map(warning => sentence(warning.text)).filter(text => !read.includes(text));
    store.set("notice", [result.message, ...warnings].join(" "));
    if (result.location) location.href = own(result.location); else location.reload();
  }
}

// A form is busy during its request. Its buttons are not disabled, because they would lose the focus.
document.addEventListener("submit", async event => {
  const form = event.target;
  if (!form.dataset.api) return;
  event.preventDefault();
  if (form.hasAttribute("aria-busy") || (form.dataset.ask && !await ask(form))) return;
  form.setAttribute("aria-busy", true);
  showError(form, "");
  for (const text of all("[data-decision], [data-next]", form)) text.replaceChildren();
  try {
    await change(form);
  } catch (error) {
    showError(form, errorText(form, error));
  } finally {
    form.removeAttribute("aria-busy");
  }
});
