// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop;

import java.util.function.Consumer;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;

/** Starts the classic consumers of a canary release. The old and the new version differ only in the name of their group. */
final class Canary implements Deployments.Starter {
  private final String address;
  private final String topic;

  Canary(String address, String topic) {
    this.address = address;
    this.topic = topic;
  }

  @Override
  public AutoCloseable start(String group, Consumer<String> handler) throws Exception {
    AclClientRPCHook keys = new AclClientRPCHook(new SessionCredentials("shop", "secret-of-shop"));
    DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(group, keys, new AllocateMessageQueueAveragely());
    consumer.setNamesrvAddr(address);
    consumer.setInstanceName(group);
    consumer.setUseTLS(true);
    consumer.setMqClientApiTimeout(20_000);
    consumer.setHeartbeatBrokerInterval(2000);
    consumer.setPollNameServerInterval(2000);
    consumer.setAwaitTerminationMillisWhenShutdown(20_000); // so that a stop commits all handled messages
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET); // a lane must start at its cut-over nevertheless
    consumer.subscribe(topic, "*");
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      messages.forEach(m -> handler.accept(Clients.text(m)));
      return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    consumer.start();
    return consumer::shutdown;
  }
}
