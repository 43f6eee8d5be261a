# SPDX-License-Identifier: Apache-2.0
# Copyright The Goddard Authors

"""Runs one action of librdkafka: rdkafka.py ACTION [ARGUMENT...] [SETTING=VALUE...].

A record is a line in the format of Kafka's console tools: headers, key and value, separated by tabs.
"""

import sys
from collections.abc import Callable
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer
from confluent_kafka.admin import AdminClient, NewTopic

Settings = dict[str, Any]

NULL = "null"
# An action that waits although it should fail is ended by the test, long before this time.
NO_TIMEOUT = 3600


def parse(field: str) -> bytes | None:
    return None if field == NULL else field.encode()


def show(field: bytes | None) -> str:
    return NULL if field is None else field.decode()


def stop_if_denied(error: KafkaError) -> None:
    """Ends the action after a refused login or certificate, which librdkafka would repeat for ever."""
    if error.code() in (KafkaError._AUTHENTICATION, KafkaError._SSL):
        raise KafkaException(error)


def create(settings: Settings, topic: str, partitions: str) -> None:
    admin = AdminClient(settings)
    admin.create_topics([NewTopic(topic, int(partitions))])[topic].result()


def produce(settings: Settings, topic: str) -> None:
    def delivered(error: KafkaError | None, _: Message) -> None:
        if error:
            raise KafkaException(error)

    producer = Producer({"enable.idempotence": True, "error_cb": stop_if_denied, **settings})
    for line in sys.stdin:
        headers, key, value = line.removesuffix("\n").split("\t")
        pairs = [header.split(":", 1) for header in headers.split(",")]
        producer.produce(topic, parse(value), parse(key), headers=[(k, parse(v)) for k, v in pairs], on_delivery=delivered)
    producer.flush()


def consume(settings: Settings, topic: str, count: str) -> None:
    """Prints count records as a member of a group, and commits them."""
    consumer = Consumer({"auto.offset.reset": "earliest", "enable.auto.commit": False, "error_cb": stop_if_denied, **settings})
    consumer.subscribe([topic])
    for _ in range(int(count)):
        while (record := consumer.poll(0.2)) is None:  # An exception of a callback appears only when poll returns.
            pass
        if record.error():
            raise KafkaException(record.error())
        headers = ",".join(f"{name}:{show(value)}" for name, value in record.headers() or [])
        print(headers, show(record.key()), show(record.value()), sep="\t")
    consumer.commit(asynchronous=False)
    consumer.close()


def transaction(settings: Settings) -> None:
    Producer({"transactional.id": "payments", **settings}).init_transactions(NO_TIMEOUT)


def main(action: str, *words: str) -> None:
    actions: dict[str, Callable[..., None]] = {"create": create, "produce": produce, "consume": consume, "transaction": transaction}
    settings = dict(word.split("=", 1) for word in words if "=" in word)
    actions[action](settings, *(word for word in words if "=" not in word))


if __name__ == "__main__":
    main(*sys.argv[1:])
