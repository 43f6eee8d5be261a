// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordingFile;

/** What the classic and the gRPC client share in the test of a listener: they reach one port only, and each round must be delivered. */
final class Rounds {
  interface Round {
    void send(String name) throws Exception;
  }

  /** Messages with this suffix are rolled back. */
  static final String ROLLED_BACK = "-rolled-back";

  private final Set<String> missing = ConcurrentHashMap.newKeySet();
  private final Set<String> faults = ConcurrentHashMap.newKeySet();
  private final Map<String, Integer> nextByKey = new HashMap<>();
  private final Recording writes = new Recording();
  private final String address;

  /** Begins to record the ports to which this process writes. Only that of the address is allowed. */
  Rounds(String address) {
    this.address = address;
    writes.enable("jdk.SocketWrite").withoutThreshold().withoutStackTrace().with("throttle", "off");
    writes.start();
  }

  private void checkPorts() throws IOException {
    Path file = Path.of(System.getProperty("user.home"), "writes.jfr");
    writes.dump(file);
    List<Integer> ports = RecordingFile.readAllEvents(file).stream().map(e -> e.getInt("port")).distinct().toList();
    Wait.check(ports.size() == 1 && address.endsWith(":" + ports.getFirst()), "the client has used the ports " + ports + ", not only " + address);
  }

  /** Sends a round for each line of the input, and prints "@passed LINE" when its messages have arrived. */
  void serve(PrintStream out, Round round) throws Exception {
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String name; (name = in.readLine()) != null; ) {
      round.send(name);
      Wait.until(missing::toString, 120, () -> missing.isEmpty() || !faults.isEmpty());
      Wait.check(faults.isEmpty(), faults.toString());
      checkPorts();
      out.println("@passed " + name);
    }
  }

  void expect(String consumer, String body) {
    missing.add(consumer + " " + body);
  }

  void received(String consumer, String body) {
    if (body.endsWith(ROLLED_BACK)) {
      faults.add("delivered: " + body);
    }
    missing.remove(consumer + " " + body);
  }

  /** Takes a body KEY#NUMBER. Numbers may repeat, but none may be skipped. */
  synchronized void receivedInOrder(String body) {
    String[] parts = body.split("#");
    int number = Integer.parseInt(parts[1]);
    if (number > nextByKey.getOrDefault(parts[0], 0)) {
      faults.add("out of order: " + body);
    }
    nextByKey.merge(parts[0], number + 1, Math::max);
    received("ordered", body);
  }

  /** Repeats a call until it succeeds, as an application does during a failover. */
  static <T> T retry(Callable<T> call) throws Exception {
    for (long end = System.nanoTime() + 120_000_000_000L; ; Thread.sleep(200)) {
      try {
        return call.call();
      } catch (Exception e) {
        if (System.nanoTime() > end) {
          throw e;
        }
        System.err.println("retrying: " + e);
      }
    }
  }
}
