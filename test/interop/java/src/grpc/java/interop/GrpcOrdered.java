// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.Map;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.java.message.MessageViewImpl;

/**
 * Like Load with keys and like an orderly Worker, with the gRPC client. It ends with its input.
 *
 * <p>Arguments: ADDRESS TOPIC load KEYS PAUSE, or ADDRESS TOPIC worker. The group has the name of the topic.
 */
public final class GrpcOrdered {
  private static final ClientServiceProvider CLIENTS = ClientServiceProvider.loadService();

  private GrpcOrdered() {}

  public static void main(String[] args) throws Exception {
    ClientConfiguration config = ClientConfiguration.newBuilder().setEndpoints(args[0]).enableSsl(false)
        .setRequestTimeout(Duration.ofSeconds(20)).build();
    if (args[2].equals("load")) {
      Producer producer = CLIENTS.newProducerBuilder().setClientConfiguration(config).setTopics(args[1]).setMaxAttempts(1).build();
      new Thread(() -> load(producer, args[1], Integer.parseInt(args[3]), Long.parseLong(args[4]))).start();
    } else {
      work(config, args[1]);
    }
    System.out.println("@ready");
    System.in.readAllBytes();
    System.out.println("@stopped");
    Runtime.getRuntime().halt(0);
  }

  private static void load(Producer producer, String topic, int keys, long pause) {
    try {
      for (int i = 0; ; i++) {
        String key = "k" + i % keys;
        String body = key + ":" + i / keys;
        producer.send(CLIENTS.newMessageBuilder().setTopic(topic).setMessageGroup(key).setBody(body.getBytes(UTF_8)).build());
        System.out.println("@acked " + body);
        Thread.sleep(pause);
      }
    } catch (ClientException | InterruptedException e) {
      System.out.println("@failed " + e.toString().replaceAll("\\s+", " "));
    }
  }

  private static void work(ClientConfiguration config, String topic) throws ClientException {
    CLIENTS.newPushConsumerBuilder().setClientConfiguration(config).setConsumerGroup(topic)
        .setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL)).setMessageListener(m -> {
          MessageViewImpl stored = (MessageViewImpl) m;
          long now = System.nanoTime();
          System.out.println("@consumed " + stored.getMessageQueue().getQueueId() + " " + stored.getOffset() + " 0 " + now + " " + now + " "
              + topic + " " + m.getMessageId() + " - " + UTF_8.decode(m.getBody()));
          return ConsumeResult.SUCCESS;
        }).build();
  }
}
