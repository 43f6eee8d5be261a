// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package shop;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.junit.jupiter.api.Test;
import org.testcontainers.junit.jupiter.Container;
import org.testcontainers.junit.jupiter.Testcontainers;

@Testcontainers
class OrdersTest {
    @Container
    static final GoddardContainer SERVER = new GoddardContainer("goddard:1.6.0");

    @Test
    void aFailedOrderIsDeliveredAgain() throws Exception {
        SERVER.run("topic", "create", "orders");
        CompletableFuture<String> billed = new CompletableFuture<>();
        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer("billing");
        consumer.setNamesrvAddr(SERVER.address());
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe("orders", "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            if (messages.get(0).getReconsumeTimes() == 0) {
                return ConsumeConcurrentlyStatus.RECONSUME_LATER;
            }
            billed.complete(new String(messages.get(0).getBody(), UTF_8));
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        DefaultMQProducer producer = new DefaultMQProducer("shop");
        producer.setNamesrvAddr(SERVER.address());
        consumer.setMqClientApiTimeout(30_000); // the first request loads many classes, which takes long on a busy machine
        try {
            consumer.start();
            producer.start();
            producer.send(new Message("orders", "order 1".getBytes(UTF_8)), 30_000);
            assertEquals("order 1", billed.get(90, TimeUnit.SECONDS));
        } finally {
            producer.shutdown();
            consumer.shutdown();
        }
    }
}
