// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop;

import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;

/**
 * Sends messages until its input ends. Prints "acked BODY" for each acknowledged message, "stored STATUS" for one with another status than
 * SEND_OK, "failed REASON" for one without an answer, and "stopped" at the end.
 *
 * <p>Arguments: TOPIC PREFIX KEYS PAUSE [DELAY [ROUTES]]. If KEYS is above 0, the messages have that many different sharding keys, and the
 * next message of a key is sent after the previous one is acknowledged. PAUSE is the time between two sends in ms. With DELAY above 0, each
 * message is due at a random time within so many ms, and "due BODY MS" is printed before it is sent. ROUTES is the time between two
 * queries of the route in ms (RocketMQ's default: 30000).
 */
final class Load {
  private Load() {}

  static void run(Harness harness, String nameServers, String[] words) throws Exception {
    AtomicBoolean stop = new AtomicBoolean();
    int keys = Integer.parseInt(words[2]);
    long pause = Long.parseLong(words[3]);
    long delay = words.length > 4 ? Long.parseLong(words[4]) : 0;
    int routes = words.length > 5 ? Integer.parseInt(words[5]) : 30_000;
    try (Clients clients = new Clients(nameServers)) {
      DefaultMQProducer p = clients.producer(routes);
      if (keys > 0) {
        // If the first query of the route fails, a producer uses that of the default topic, with 4 queues. Keys would change their queues later.
        p.setCreateTopicKey("NoDefaultTopic");
      }
      Thread sender = new Thread(() -> {
        for (int i = 0; !stop.get(); i++) {
          String key = words[1] + (keys == 0 ? "" : Integer.toString(i % keys));
          String body = key + ":" + (keys == 0 ? i : i / keys);
          Message m = new Message(words[0], "Tag", key, Clients.bytes(body));
          if (delay > 0) {
            long due = System.currentTimeMillis() + ThreadLocalRandom.current().nextLong(delay);
            Generation.deliverAt(m, due);
            harness.print("due " + body + " " + due);
          }
          String result = send(p, m, keys > 0);
          while (!result.equals("acked") && keys > 0 && !stop.get()) {
            result = send(p, m, true);
          }
          harness.print(result.equals("acked") ? "acked " + body : result);
          rest(pause);
        }
      });
      sender.start();
      harness.print("ready");
      while (harness.next() != null) {
        // wait until the input ends
      }
      stop.set(true);
      sender.join();
      harness.print("stopped");
    }
  }

  private static String send(DefaultMQProducer p, Message m, boolean keyed) {
    try {
      SendStatus status = (keyed
          ? p.send(m, (List<org.apache.rocketmq.common.message.MessageQueue> queues, Message x, Object key) ->
              queues.get(Math.floorMod(key.hashCode(), queues.size())), m.getKeys(), 3000)
          : p.send(m, 3000)).getSendStatus();
      return status == SendStatus.SEND_OK ? "acked" : "stored " + status;
    } catch (Exception e) {
      rest(20); // not acknowledged: the message may or may not be stored
      Throwable cause = e; // names the broker
      while (cause.getCause() != null) {
        cause = cause.getCause();
      }
      return "failed " + cause.toString().replaceAll("\\s+", " ");
    }
  }

  private static void rest(long ms) {
    try {
      Thread.sleep(ms);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
