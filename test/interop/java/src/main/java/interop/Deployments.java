// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/** Runs one consumer for each version of a service in a canary release. The classic and the gRPC client share this class. */
final class Deployments {
  interface Starter {
    /** Starts a consumer in a group, which passes the body of each message to the handler. */
    AutoCloseable start(String group, Consumer<String> handler) throws Exception;
  }

  private Deployments() {}

  /**
   * Runs a command for each line of the input. "start GROUP" and "stop GROUP" print "@done". "report" prints "@handled", followed by
   * GROUP=BODY for each message that a group has handled.
   */
  static void serve(PrintStream out, Starter starter) throws Exception {
    Set<String> handled = ConcurrentHashMap.newKeySet();
    Map<String, AutoCloseable> consumers = new HashMap<>();
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = in.readLine()) != null; ) {
      String[] words = line.split(" ");
      if (words[0].equals("report")) {
        out.println("@handled " + String.join(" ", handled));
        continue;
      }
      String group = words[1];
      if (words[0].equals("start")) {
        consumers.put(group, Rounds.retry(() -> starter.start(group, body -> handled.add(group + "=" + body))));
      } else {
        consumers.remove(group).close();
      }
      out.println("@done");
    }
  }
}
