// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Sends a message to the topic orders and receives it. Usage: node hello.js [ENDPOINT]
// For a server with access control, set GODDARD_ACCESS_KEY and GODDARD_SECRET_KEY.
// For TLS, set GODDARD_TLS=true. With a private CA, also set GRPC_DEFAULT_SSL_ROOTS_FILE_PATH.
const { Producer, SimpleConsumer } = require("rocketmq-client-nodejs");

// With its default logger, the client prints an error at each shutdown, because it writes to the log file after closing it.
const logger = { info() {}, warn: console.warn, error: console.error };
const { GODDARD_ACCESS_KEY: accessKey, GODDARD_SECRET_KEY: accessSecret } = process.env;
const sessionCredentials = accessKey ? { accessKey, accessSecret } : undefined;
const config = {
  endpoints: process.argv[2] ?? "127.0.0.1:8081",
  sslEnabled: process.env.GODDARD_TLS === "true",
  namespace: "",
  requestTimeout: 10_000,
  sessionCredentials,
  logger,
};

/** @returns {Promise<void>} */
async function send() {
  const producer = new Producer({ ...config, topics: ["orders"] });
  await producer.startup();
  try {
    const receipt = await producer.send({ topic: "orders", tag: "node", body: Buffer.from("hello from Node") });
    console.log("sent", receipt.messageId);
  } finally {
    await producer.shutdown();
  }
}

/** @returns {Promise<void>} */
async function receive() {
  const subscriptions = new Map([["orders", "node"]]);
  const consumer = new SimpleConsumer({ ...config, consumerGroup: "hello-node", subscriptions, awaitDuration: 5000 });
  await consumer.startup();
  try {
    let messages = [];
    while (messages.length === 0) {
      // At most 16 messages. Those that are not acknowledged within 30 s are delivered again.
      messages = await consumer.receive(16, 30_000);
    }
    for (const message of messages) {
      console.log("received", message.messageId, message.body.toString());
      await consumer.ack(message);
    }
  } finally {
    await consumer.shutdown();
  }
}

send().then(receive);
