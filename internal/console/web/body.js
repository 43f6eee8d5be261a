// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// The body of a message: colours for JSON, and the tab that decodes protobuf.
/* global callAPI, showTab */
"use strict";

const jsonTokens = /(?<name>"(?:[^"\\]|\\.)*"(?=:))|(?<string>"(?:[^"\\]|\\.)*")|(?<number>-?\d[\d.eE+-]*)|(?<literal>true|false|null)/gs;
const maxColouredTokens = 20000; // more elements would make the page slow
const maxDescriptorSet = 1 << 20;

// showJSON shows JSON in colours. It does not parse the text, because that would round numbers and reorder keys.
function showJSON(element, text) {
  const parts = document.createDocumentFragment();
  let shown = 0, count = 0;
  for (const match of text.matchAll(jsonTokens)) {
    if (++count > maxColouredTokens) break;
    const token = document.createElement("span");
    token.className = "json-" + Object.keys(match.groups).find(kind => match.groups[kind]);
    token.textContent = match[0];
    parts.append(text.slice(shown, match.index), token);
    shown = match.index + match[0].length;
  }
  element.replaceChildren(parts, text.slice(shown));
}

// The browser remembers a schema for each topic: { file, descriptorSet, types, type }.
function setUpProtobuf(form) {
  const { file, type, forget } = form.elements;
  const output = form.querySelector("pre"), note = form.querySelector(".notice");
  const key = `protobuf ${document.documentElement.dataset.cluster ?? ""} ${form.dataset.topic}`;
  let schema = null;

  function show(json, problem) {
    type.replaceChildren(type.options[0], ...(schema?.types ?? []).map(name => new Option(name, name)));
    type.value = schema?.type ?? "";
    type.disabled = !schema?.types;
    forget.hidden = !schema;
    forget.querySelector("span").textContent = schema?.file ?? "";
    note.textContent = problem ?? "";
    output.hidden = !json;
    showJSON(output, json ?? "");
  }

  function save() {
    try {
      localStorage.removeItem(key);
      if (schema) localStorage.setItem(key, JSON.stringify(schema));
    } catch { /* the storage is full or disabled, so the next page asks for the file again */ }
  }

  async function decode(chosen) {
    schema = chosen;
    show();
    const body = JSON.stringify({ descriptorSet: chosen.descriptorSet, type: chosen.type });
    const result = await callAPI("POST", form.getAttribute("action"), body, AbortSignal.timeout(30000))
      .catch(error => ({ error: error.message }));
    if (schema !== chosen) return; // the user has made another choice meanwhile
    if (result.types) {
      schema.types = result.types;
      if (result.types.length === 1) [schema.type] = result.types;
      save();
    }
    show(result.json, result.error ?? result.warning);
  }

  file.addEventListener("change", async () => {
    const [chosen] = file.files;
    if (!chosen) return;
    if (chosen.size > maxDescriptorSet) { show("", form.dataset.large); return; }
    const bytes = new Uint8Array(await chosen.arrayBuffer());
    decode({ file: chosen.name, descriptorSet: btoa(Array.from(bytes, b => String.fromCharCode(b)).join("")) });
  });
  type.addEventListener("change", () => decode({ ...schema, type: type.value }));
  forget.addEventListener("click", () => {
    schema = null;
    form.reset();
    save();
    show();
  });
  try { schema = JSON.parse(localStorage.getItem(key)); } catch { /* the storage is disabled */ }
  if (schema) {
    if (!document.getElementById("as-json")) showTab(document.getElementById("tab-protobuf"));
    decode(schema);
  }
}

const jsonBody = document.getElementById("as-json");
if (jsonBody) showJSON(jsonBody, jsonBody.textContent);
setUpProtobuf(document.querySelector("#as-protobuf form"));
