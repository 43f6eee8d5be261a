// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop;

import java.util.HashMap;
import java.util.Map;
import org.apache.rocketmq.client.exception.MQBrokerException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.message.Message;

/**
 * A producer of timed messages. For each line "BODY KIND VALUE" of input it sends a message. KIND is level, seconds, ms (a delay) or at
 * (ms from now, sent as the time of delivery). It prints "due BODY MS", the earliest time of delivery, and "acked BODY". The line
 * "recall BODY" cancels a message. The answer is "recalled BODY" or "failed BODY CODE".
 *
 * <p>Arguments: TOPIC.
 */
final class Timed {
  private Timed() {}

  static void run(Harness harness, String nameServers, String[] words) throws Exception {
    Map<String, String> handles = new HashMap<>();
    try (Clients clients = new Clients(nameServers)) {
      DefaultMQProducer p = clients.producer();
      p.fetchPublishMessageQueues(words[0]); // a JVM's first request can time out, and only an unready peer is restarted
      harness.print("ready");
      for (String line = harness.next(); line != null; line = harness.next()) {
        String[] parts = line.split(" ");
        if (parts[0].equals("recall")) {
          try {
            Generation.recall(p, words[0], handles.get(parts[1]));
            harness.print("recalled " + parts[1]);
          } catch (MQBrokerException e) {
            harness.print("failed " + parts[1] + " " + e.getResponseCode());
          }
          continue;
        }
        Message m = new Message(words[0], "Tag", parts[0], Clients.bytes(parts[0]));
        long value = Long.parseLong(parts[2]);
        long now = System.currentTimeMillis();
        long due = now + value;
        switch (parts[1]) {
          case "level":
            m.setDelayTimeLevel((int) value);
            due = now + value * 1000; // the test sets level 1 to 1 s and level 2 to 2 s
            break;
          case "seconds":
            Generation.delaySeconds(m, value);
            due = now + value * 1000;
            break;
          case "ms":
            Generation.delayMillis(m, value);
            break;
          default:
            Generation.deliverAt(m, due);
        }
        harness.print("due " + parts[0] + " " + due);
        SendResult r = p.send(m);
        handles.put(parts[0], Generation.recallHandle(r));
        harness.print("acked " + parts[0]);
      }
    }
  }
}
