// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Tests worker.js with a server of its own. The program goddard is on the PATH, or in the variable GODDARD.
const assert = require("node:assert/strict");
const { execFileSync, spawn } = require("node:child_process");
const { once } = require("node:events");
const { createInterface } = require("node:readline");
const { afterEach, beforeEach, test } = require("node:test");
const worker = require("./worker.js");

const PROGRAM = process.env.GODDARD ?? "goddard";
const NAMESPACE = "media";
const INVISIBLE_MS = 3000;

/** @type {import("node:child_process").ChildProcessWithoutNullStreams} */
let server;
/** @type {string} */
let address;
/** @type {AbortController} */
let stop;
/** @type {import("rocketmq-client-nodejs").SimpleConsumer[]} */
const consumers = [];

/**
 * Starts an empty server on free ports, and returns its address for commands and gRPC clients.
 * @returns {Promise<string>}
 */
async function startServer() {
  const ports = ["--nameserver-listen=:0", "--broker-listen=:0", "--grpc-listen=:0", "--http-listen="];
  server = spawn(PROGRAM, ["server", "--dev", "--log-format=json", ...ports]);
  let log = "";
  for await (const line of createInterface(server.stderr)) {
    log += line + "\n";
    const started = /"name_server":"([^"]+)"/.exec(line);
    if (started) {
      return started[1];
    }
  }
  throw new Error("the server has not started: " + log);
}

/**
 * @param {...string} args
 * @returns {string}
 */
function goddard(...args) {
  return execFileSync(PROGRAM, [...args, "--namespace", NAMESPACE, "-n", address], { encoding: "utf8" });
}

/** @returns {Promise<import("rocketmq-client-nodejs").SimpleConsumer>} */
async function connect() {
  const consumer = await worker.connect(address, NAMESPACE);
  consumers.push(consumer);
  return consumer;
}

/**
 * Runs a worker until the handler aborts stop, and checks that no job is left.
 * @param {import("./worker.js").Handler} handle
 * @returns {Promise<void>}
 */
async function work(handle) {
  await worker.work(await connect(), handle, AbortSignal.any([stop.signal, AbortSignal.timeout(60_000)]), INVISIBLE_MS);
  assert.match(goddard("group", "describe", "workers"), / 0 messages behind/);
}

beforeEach(async () => {
  address = await startServer();
  server.stderr.resume();
  goddard("topic", "create", "jobs");
  goddard("produce", "jobs", "clip");
  stop = new AbortController();
});

afterEach(async () => {
  await Promise.all(consumers.splice(0).map((consumer) => consumer.shutdown()));
  if (server.kill()) {
    await once(server, "exit");
  }
});

test("a long job stays with its worker", async () => {
  const rival = await connect();
  let stolen;
  await work(async () => {
    // The rival waits for 5 s, which is longer than the invisible time.
    stolen = await rival.receive(1, INVISIBLE_MS);
    stop.abort();
  });
  assert.deepEqual(stolen, []);
});

test("a failed job comes again", async () => {
  const attempts = [];
  await work(async (job) => {
    attempts.push(job.deliveryAttempt);
    if (attempts.length === 1) {
      throw new Error("the first attempt fails");
    }
    stop.abort();
  });
  assert.deepEqual(attempts, [1, 2]);
});
