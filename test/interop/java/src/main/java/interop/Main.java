// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop;

import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * Main NAMESERVERS SCENARIO...: runs the scenarios and prints "@passed NAME" or "@failed NAME ERROR" for each.
 * Main NAMESERVERS member TOPIC GROUP, sender TOPIC, onePort PREFIX, canary TOPIC, admin: runs a command for each line of its input.
 * Main NAMESERVERS traced TOPIC GROUP: sends and consumes a message with message trace enabled.
 * Main NAMESERVERS worker|load|async|transactions|timed ARGUMENT...: consumes or sends messages until its input ends.
 */
public final class Main {
  private Main() {}

  public static void main(String[] args) throws Exception {
    // Threads of a client that could not start would keep the process alive, and the test would not start it again.
    Thread.currentThread().setUncaughtExceptionHandler((thread, e) -> {
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    });
    PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8.name());
    System.setOut(new PrintStream(OutputStream.nullOutputStream()));
    Harness harness = new Harness(out);
    if (args[1].equals("admin")) {
      Admin.serve(harness, out);
      Runtime.getRuntime().halt(0);
    }
    if (args[1].equals("member")) {
      Peer.member(harness, args[0], args[2], args[3]);
      Runtime.getRuntime().halt(0);
    }
    if (args[1].equals("sender")) {
      Peer.sender(harness, args[0], args[2]);
      Runtime.getRuntime().halt(0);
    }
    if (args[1].equals("traced")) {
      Peer.traced(harness, args[0], args[2], args[3]);
      Runtime.getRuntime().halt(0);
    }
    if (args[1].equals("onePort")) {
      new OnePort(args[0], args[2]).run(out);
      Runtime.getRuntime().halt(0);
    }
    if (args[1].equals("canary")) {
      Deployments.serve(out, new Canary(args[0], args[2]));
      Runtime.getRuntime().halt(0);
    }
    String[] words = Arrays.copyOfRange(args, 2, args.length);
    if (args[1].equals("worker")) {
      Worker.run(harness, args[0], words);
      Runtime.getRuntime().halt(0);
    }
    if (args[1].equals("load")) {
      Load.run(harness, args[0], words);
      Runtime.getRuntime().halt(0);
    }
    if (args[1].equals("async")) {
      AsyncLoad.run(harness, args[0], words);
      Runtime.getRuntime().halt(0);
    }
    if (args[1].equals("transactions")) {
      Transactions.run(harness, args[0], words);
      Runtime.getRuntime().halt(0);
    }
    if (args[1].equals("timed")) {
      Timed.run(harness, args[0], words);
      Runtime.getRuntime().halt(0);
    }
    Scenarios scenarios = new Scenarios(args[0], harness);
    boolean failed = false;
    for (int i = 1; i < args.length; i++) {
      try {
        Scenarios.class.getDeclaredMethod(args[i]).invoke(scenarios);
        harness.print("passed " + args[i]);
      } catch (java.lang.reflect.InvocationTargetException e) {
        failed = true;
        e.getCause().printStackTrace();
        harness.print("failed " + args[i] + " " + e.getCause());
      }
    }
    Runtime.getRuntime().halt(failed ? 1 : 0);
  }
}
