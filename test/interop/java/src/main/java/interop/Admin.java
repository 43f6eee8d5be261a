// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.apache.rocketmq.tools.command.MQAdminStartup;

/**
 * Runs mqadmin commands in one JVM. Each line of input is a command with its arguments, separated by spaces. '~' is a space within an
 * argument. After the output of a command it prints "@end". Wrong arguments end the JVM in 4.x.
 */
final class Admin {
  private Admin() {}

  static void serve(Harness harness, PrintStream out) throws Exception {
    for (String line = harness.next(); line != null; line = harness.next()) {
      String[] words = line.trim().split(" +");
      for (int i = 0; i < words.length; i++) {
        words[i] = words[i].replace('~', ' ');
      }
      forgetCommands();
      ByteArrayOutputStream text = new ByteArrayOutputStream();
      PrintStream p = new PrintStream(text, true, StandardCharsets.UTF_8.name());
      System.setOut(p);
      System.setErr(p);
      Thread t = new Thread(() -> MQAdminStartup.main0(words, null));
      t.setDaemon(true);
      t.start();
      t.join(30_000);
      if (t.isAlive()) {
        p.println("not ended within 30 s");
        t.interrupt();
      }
      out.println(text.toString(StandardCharsets.UTF_8.name()));
      harness.print("end");
    }
  }

  /** Removes the command objects of mqadmin, so that it creates new ones. Some of them work only once. */
  private static void forgetCommands() throws Exception {
    for (Field f : MQAdminStartup.class.getDeclaredFields()) {
      if (List.class.isAssignableFrom(f.getType()) && Modifier.isStatic(f.getModifiers())) {
        f.setAccessible(true);
        ((List<?>) f.get(null)).clear();
      }
    }
  }
}
