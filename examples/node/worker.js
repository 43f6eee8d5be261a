// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Works on the long jobs in the topic jobs, one at a time. Usage: node worker.js [ENDPOINT]
// GODDARD_NAMESPACE names the namespace. The variables for keys and TLS are those of hello.js.
const { setTimeout: sleep } = require("node:timers/promises");
const { SimpleConsumer } = require("rocketmq-client-nodejs");

/** @typedef {import("rocketmq-client-nodejs").MessageView} Job */
/** @typedef {(job: Job) => Promise<void>} Handler A handler must not block the event loop, or the renewals stop. */

// If the worker dies or a job fails, the job is delivered again after at most this time.
const INVISIBLE_MS = 30_000;

/**
 * Returns a started member of the group workers.
 * @param {string} endpoints
 * @param {string} namespace
 * @returns {Promise<SimpleConsumer>}
 */
async function connect(endpoints, namespace) {
  const { GODDARD_ACCESS_KEY: accessKey, GODDARD_SECRET_KEY: accessSecret } = process.env;
  const consumer = new SimpleConsumer({
    endpoints,
    namespace,
    sslEnabled: process.env.GODDARD_TLS === "true",
    sessionCredentials: accessKey ? { accessKey, accessSecret } : undefined,
    consumerGroup: "workers",
    subscriptions: new Map([["jobs", "*"]]),
    awaitDuration: 5000,
    requestTimeout: 10_000,
    logger: { info() {}, warn: console.warn, error: console.error },
  });
  await consumer.startup();
  return consumer;
}

/**
 * Keeps a job invisible while its handler runs, and acknowledges it unless the handler throws.
 * @param {SimpleConsumer} consumer
 * @param {Job} job
 * @param {Handler} handle
 * @param {number} invisibleMs
 * @returns {Promise<void>}
 */
async function runJob(consumer, job, handle, invisibleMs) {
  // Each renewal replaces the receipt handle. So the renewals and the acknowledgement must not overlap.
  const done = handle(job);
  const ended = Promise.allSettled([done]);
  while (!(await Promise.race([ended, sleep(invisibleMs / 3, false, { ref: false })]))) {
    try {
      await consumer.changeInvisibleDuration(job, invisibleMs);
    } catch (error) {
      // The next renewal may reach another server.
      console.error("cannot renew", job.messageId, String(error));
    }
  }
  await done;
  await consumer.ack(job);
}

/**
 * Runs jobs until stop is aborted. It asks for a job only when it is free, so that other workers get the rest.
 * @param {SimpleConsumer} consumer
 * @param {Handler} handle
 * @param {AbortSignal} stop
 * @param {number} invisibleMs
 * @returns {Promise<void>}
 */
async function work(consumer, handle, stop, invisibleMs = INVISIBLE_MS) {
  while (!stop.aborted) {
    try {
      for (const job of await consumer.receive(1, invisibleMs)) {
        await runJob(consumer, job, handle, invisibleMs);
        console.log("finished", job.messageId);
      }
    } catch (error) {
      // Neither a failed job nor a failed server ends the worker.
      console.error("failed:", String(error));
      await sleep(1000);
    }
  }
}

/**
 * Stands for the real work. The body of a job is its duration in seconds.
 * @type {Handler}
 */
async function convert(job) {
  await sleep(1000 * Number(job.body.toString()));
}

/** @returns {Promise<void>} */
async function main() {
  const stop = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.once(signal, () => stop.abort());
  }
  const consumer = await connect(process.argv[2] ?? "127.0.0.1:8081", process.env.GODDARD_NAMESPACE ?? "");
  try {
    await work(consumer, convert, stop.signal);
  } finally {
    await consumer.shutdown();
  }
}

module.exports = { connect, work };
if (require.main === module) {
  main();
}
