# SPDX-License-Identifier: Apache-2.0
# Copyright The Goddard Authors
"""Tests worker.py with a server of its own. The program goddard is on the PATH, or in the variable GODDARD."""

import os
import re
import subprocess
import threading
import unittest

import rocketmq
import worker

PROGRAM = os.getenv("GODDARD", "goddard")
NAMESPACE = "media"
INVISIBLE_SECONDS = 3


class WorkerTest(unittest.TestCase):
    def setUp(self) -> None:
        self.address = self.start_server()
        self.goddard("topic", "create", "jobs")
        self.goddard("produce", "jobs", "clip")
        self.stop = threading.Event()

    def start_server(self) -> str:
        """Starts an empty server on free ports, and returns its address for commands and gRPC clients."""
        ports = ["--nameserver-listen=:0", "--broker-listen=:0", "--grpc-listen=:0", "--http-listen="]
        command = [PROGRAM, "server", "--dev", "--log-format=json", *ports]
        server = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(server.communicate)
        self.addCleanup(server.terminate)
        log = ""
        for line in server.stdout or []:
            log += line
            if started := re.search(r'"name_server":"([^"]+)"', line):
                return started[1]
        self.fail("the server has not started: " + log)

    def goddard(self, *arguments: str) -> str:
        command = [PROGRAM, *arguments, "--namespace", NAMESPACE, "-n", self.address]
        return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout

    def connect(self) -> rocketmq.SimpleConsumer:
        consumer = worker.connect(self.address, NAMESPACE)
        self.addCleanup(consumer.shutdown)
        return consumer

    def work(self, handle: worker.Handler) -> None:
        """Runs a worker until the handler sets self.stop, and checks that no job is left."""
        deadline = threading.Timer(60, self.stop.set)
        deadline.start()
        self.addCleanup(deadline.cancel)
        worker.work(self.connect(), handle, self.stop, INVISIBLE_SECONDS)
        self.assertIn(" 0 messages behind", self.goddard("group", "describe", "workers"))

    def test_long_job_stays_with_its_worker(self) -> None:
        rival = self.connect()
        stolen: list[rocketmq.Message] = []

        def handle(_: rocketmq.Message) -> None:
            # The rival waits for 5 s, which is longer than the invisible time.
            stolen.extend(rival.receive(1, INVISIBLE_SECONDS) or [])
            self.stop.set()

        self.work(handle)
        self.assertEqual(stolen, [])

    def test_failed_job_comes_again(self) -> None:
        attempts: list[int] = []

        def handle(job: rocketmq.Message) -> None:
            attempts.append(job.delivery_attempt)
            if len(attempts) == 1:
                raise OSError("the first attempt fails")
            self.stop.set()

        self.work(handle)
        self.assertEqual(attempts, [1, 2])


if __name__ == "__main__":
    unittest.main()
