# SPDX-License-Identifier: Apache-2.0
# Copyright The Goddard Authors
"""Works on the long jobs in the topic jobs, one at a time. Usage: worker.py [ENDPOINT]

GODDARD_NAMESPACE names the namespace. The variables for keys and TLS are those of hello.py.
"""

import os
import signal
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait

import rocketmq

type Handler = Callable[[rocketmq.Message], None]

# If the worker dies or a job fails, the job is delivered again after at most so many seconds.
INVISIBLE_SECONDS = 30


def connect(endpoint: str, namespace: str) -> rocketmq.SimpleConsumer:
    """Returns a started member of the group workers."""
    keys = rocketmq.Credentials(os.getenv("GODDARD_ACCESS_KEY", ""), os.getenv("GODDARD_SECRET_KEY", ""))
    config = rocketmq.ClientConfiguration(endpoint, keys, namespace, request_timeout=10)
    subscriptions = {"jobs": rocketmq.FilterExpression()}
    tls = os.getenv("GODDARD_TLS") == "true"
    consumer = rocketmq.SimpleConsumer(config, "workers", subscriptions, await_duration=5, tls_enable=tls)
    consumer.startup()
    return consumer


def run_job(consumer: rocketmq.SimpleConsumer, job: rocketmq.Message, handle: Handler, invisible: int) -> None:
    """Keeps a job invisible while its handler runs, and acknowledges it unless the handler raises an exception."""
    # Each renewal replaces the receipt handle. So one thread makes the renewals and the acknowledgement, in turn.
    with ThreadPoolExecutor(max_workers=1) as pool:
        running = pool.submit(handle, job)
        while wait([running], timeout=invisible / 3).not_done:
            try:
                consumer.change_invisible_duration(job, invisible)
            except Exception as error:  # noqa: BLE001 - The next renewal may reach another server.
                print("cannot renew", job.message_id, error, file=sys.stderr)
    running.result()
    consumer.ack(job)


def work(
    consumer: rocketmq.SimpleConsumer, handle: Handler, stop: threading.Event, invisible: int = INVISIBLE_SECONDS
) -> None:
    """Runs jobs until stop is set. It asks for a job only when it is free, so that other workers get the rest."""
    while not stop.is_set():
        try:
            for job in consumer.receive(1, invisible) or []:
                run_job(consumer, job, handle, invisible)
                print("finished", job.message_id, flush=True)
        except Exception as error:  # noqa: BLE001 - Neither a failed job nor a failed server ends the worker.
            print("failed:", error, file=sys.stderr)
            stop.wait(1)


def convert(job: rocketmq.Message) -> None:
    """Stands for the real work. The body of a job is its duration in seconds."""
    time.sleep(float(job.body))


def main() -> None:
    stop = threading.Event()
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: stop.set())
    consumer = connect(sys.argv[1] if len(sys.argv) > 1 else "127.0.0.1:8081", os.getenv("GODDARD_NAMESPACE", ""))
    try:
        work(consumer, convert, stop)
    finally:
        consumer.shutdown()


if __name__ == "__main__":
    main()
