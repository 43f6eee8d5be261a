// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.RPCHook;

/**
 * Namespaces NAMESERVER: runs one application in three namespaces, each as the user who is confined to it. The
 * application sends a plain and a transactional message, and its consumer fails once for each. In the namespace "pop",
 * the consumer pops. In "both", the clients also have the old kind of namespace. The exit code is 0 on success.
 */
public final class Namespaces {
  private static final String TOPIC = "orders";

  private final String nameServer;
  private final String namespace;
  private final RPCHook signature;
  private final Set<String> events = new ConcurrentSkipListSet<>();

  private Namespaces(String nameServer, String namespace) {
    this.nameServer = nameServer;
    this.namespace = namespace;
    signature = new AclClientRPCHook(new SessionCredentials(namespace, "secret-of-" + namespace));
  }

  public static void main(String[] args) {
    try {
      List<Namespaces> applications = new ArrayList<>();
      for (String namespace : List.of("pull", "pop", "both")) {
        Namespaces application = new Namespaces(args[0], namespace);
        application.consume();
        application.send();
        applications.add(application);
      }
      for (Namespaces application : applications) {
        application.await();
      }
    } catch (Exception | AssertionError e) {
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
    Runtime.getRuntime().halt(0);
  }

  @SuppressWarnings("deprecation")
  private void configure(ClientConfig client) {
    client.setNamesrvAddr(nameServer);
    client.setMqClientApiTimeout(20_000);
    client.setHeartbeatBrokerInterval(2000);
    client.setPollNameServerInterval(2000);
    client.setNamespaceV2(namespace);
    if (namespace.equals("both")) {
      client.setNamespace(namespace);
    }
  }

  private void consume() throws Exception {
    DefaultMQPushConsumer consumer = new DefaultMQPushConsumer("billing", signature);
    configure(consumer);
    consumer.setClientRebalance(!namespace.equals("pop"));
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.subscribe(TOPIC, "*");
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      MessageExt m = messages.get(0);
      boolean retried = m.getReconsumeTimes() > 0;
      events.add((retried ? "retried " : "received ") + describe(m));
      context.setDelayLevelWhenNextConsume(1);
      return retried ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER;
    });
    consumer.start();
  }

  private void send() throws Exception {
    TransactionMQProducer producer = new TransactionMQProducer("shop", signature, List.of(TOPIC));
    configure(producer);
    producer.setSendMsgTimeout(20_000);
    producer.setTransactionListener(new TransactionListener() {
      @Override
      public LocalTransactionState executeLocalTransaction(Message m, Object argument) {
        return LocalTransactionState.UNKNOW;
      }

      @Override
      public LocalTransactionState checkLocalTransaction(MessageExt m) {
        events.add("checked " + describe(m));
        return LocalTransactionState.COMMIT_MESSAGE;
      }
    });
    producer.start();
    producer.send(new Message(TOPIC, ("plain of " + namespace).getBytes(UTF_8)));
    producer.sendMessageInTransaction(new Message(TOPIC, ("transaction of " + namespace).getBytes(UTF_8)), null);
  }

  private static String describe(MessageExt m) {
    return new String(m.getBody(), UTF_8) + " in " + m.getTopic();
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
