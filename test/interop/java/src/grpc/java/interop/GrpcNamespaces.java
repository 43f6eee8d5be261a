// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.message.Message;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.apis.producer.TransactionResolution;

/** GrpcNamespaces ADDRESS: like Namespaces, with the gRPC client, in the namespaces "left" and "right". */
public final class GrpcNamespaces {
  private static final ClientServiceProvider CLIENTS = ClientServiceProvider.loadService();
  private static final String TOPIC = "orders";

  private final String namespace;
  private final ClientConfiguration config;
  private final Set<String> events = new ConcurrentSkipListSet<>();

  private GrpcNamespaces(String address, String namespace) {
    this.namespace = namespace;
    config = ClientConfiguration.newBuilder().setEndpoints(address).setRequestTimeout(Duration.ofSeconds(20))
        .setCredentialProvider(new StaticSessionCredentialsProvider(namespace, "secret-of-" + namespace))
        .setNamespace(namespace).build();
  }

  public static void main(String[] args) {
    try {
      List<GrpcNamespaces> applications = List.of(new GrpcNamespaces(args[0], "left"), new GrpcNamespaces(args[0], "right"));
      for (GrpcNamespaces application : applications) {
        application.consume();
        application.send();
      }
      for (GrpcNamespaces application : applications) {
        application.await();
      }
    } catch (Exception | AssertionError e) {
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
    Runtime.getRuntime().halt(0);
  }

  private void consume() throws Exception {
    CLIENTS.newPushConsumerBuilder().setClientConfiguration(config).setConsumerGroup("billing")
        .setSubscriptionExpressions(Map.of(TOPIC, FilterExpression.SUB_ALL)).setMessageListener(m -> {
          boolean retried = m.getDeliveryAttempt() > 1;
          events.add((retried ? "retried " : "received ") + describe(m));
          return retried ? ConsumeResult.SUCCESS : ConsumeResult.FAILURE;
        }).build();
  }

  private void send() throws Exception {
    Producer producer = CLIENTS.newProducerBuilder().setClientConfiguration(config).setTopics(TOPIC)
        .setTransactionChecker(m -> {
          events.add("checked " + describe(m));
          return TransactionResolution.COMMIT;
        }).build();
    producer.send(message("plain"));
    producer.send(message("transaction"), producer.beginTransaction());
  }

  private Message message(String kind) {
    return CLIENTS.newMessageBuilder().setTopic(TOPIC).setBody((kind + " of " + namespace).getBytes(UTF_8)).build();
  }

  private static String describe(MessageView m) {
    return UTF_8.decode(m.getBody()) + " in " + m.getTopic();
  }

  private void await() throws InterruptedException {
    Set<String> want = new TreeSet<>();
    for (String event : List.of("checked transaction", "received plain", "received transaction", "retried plain",
        "retried transaction")) {
      want.add(event + " of " + namespace + " in " + TOPIC);
    }
    Wait.until(() -> want + ", got " + events, 120, () -> events.size() >= want.size());
    Wait.equal(want, events, "events in the namespace " + namespace);
  }
}
