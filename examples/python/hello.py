# SPDX-License-Identifier: Apache-2.0
# Copyright The Goddard Authors
"""Sends a message to the topic orders and receives it. Usage: hello.py [ENDPOINT]

For a server with access control, set GODDARD_ACCESS_KEY and GODDARD_SECRET_KEY.
For TLS, set GODDARD_TLS=true. With a private CA, also set GRPC_DEFAULT_SSL_ROOTS_FILE_PATH.
"""

import os
import sys

import rocketmq

TLS: bool = os.getenv("GODDARD_TLS") == "true"


def send(config: rocketmq.ClientConfiguration) -> None:
    producer = rocketmq.Producer(config, ("orders",), tls_enable=TLS)
    producer.startup()
    try:
        message = rocketmq.Message()
        message.topic = "orders"
        message.tag = "python"
        message.body = b"hello from Python"
        print("sent", producer.send(message).message_id)
    finally:
        producer.shutdown()


def receive(config: rocketmq.ClientConfiguration) -> None:
    subscriptions = {"orders": rocketmq.FilterExpression("python")}
    consumer = rocketmq.SimpleConsumer(config, "hello-python", subscriptions, await_duration=5, tls_enable=TLS)
    consumer.startup()
    try:
        messages = None
        while not messages:
            # At most 16 messages. Those that are not acknowledged within 30 s are delivered again.
            messages = consumer.receive(16, 30)
        for message in messages:
            print("received", message.message_id, message.body.decode())
            consumer.ack(message)
    finally:
        consumer.shutdown()


def main() -> None:
    endpoint = sys.argv[1] if len(sys.argv) > 1 else "127.0.0.1:8081"
    keys = rocketmq.Credentials(os.getenv("GODDARD_ACCESS_KEY", ""), os.getenv("GODDARD_SECRET_KEY", ""))
    config = rocketmq.ClientConfiguration(endpoint, keys, request_timeout=10)
    send(config)
    receive(config)


if __name__ == "__main__":
    main()
