// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hello;

import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.apache.rocketmq.spring.core.RocketMQPushConsumerLifecycleListener;
import org.apache.rocketmq.spring.core.RocketMQTemplate;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.stereotype.Component;

/** Sends a message to the topic "orders", prints the first message that its listener receives, and ends. */
@SpringBootApplication
public class Application {
  @Component
  @RocketMQMessageListener(
      topic = "orders",
      selectorExpression = "spring",
      consumerGroup = "hello-spring",
      tlsEnable = "${tls.enable:false}")
  public static class OrderListener implements RocketMQListener<MessageExt>, RocketMQPushConsumerLifecycleListener {
    final CompletableFuture<MessageExt> first = new CompletableFuture<>();

    @Override
    public void prepareStart(DefaultMQPushConsumer consumer) {
      consumer.setMqClientApiTimeout(30_000); // the first request loads many classes, which takes long on a busy machine
    }

    @Override
    public void onMessage(MessageExt message) {
      first.complete(message); // after an exception here, the message would be delivered again
    }
  }

  public static void main(String[] args) throws Exception {
    try (ConfigurableApplicationContext context = SpringApplication.run(Application.class, args)) {
      // The destination is TOPIC:TAG.
      SendResult sent = context.getBean(RocketMQTemplate.class).syncSend("orders:spring", "hello from Spring");
      System.out.println("sent " + sent.getMsgId());

      MessageExt received = context.getBean(OrderListener.class).first.get(1, TimeUnit.MINUTES);
      System.out.println("received " + received.getMsgId() + " " + new String(received.getBody(), StandardCharsets.UTF_8));
    }
  }
}
