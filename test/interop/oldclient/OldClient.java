// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/** Sends each kind of message, and prints the body and the retries of those that it consumes. Arguments: name server, messages to wait for. */
public class OldClient implements TransactionListener {
  @Override
  public LocalTransactionState executeLocalTransaction(Message message, Object outcome) {
    return (LocalTransactionState) outcome;
  }

  @Override
  public LocalTransactionState checkLocalTransaction(MessageExt message) {
    return LocalTransactionState.UNKNOW;
  }

  static Message message(String tag, String body) {
    return new Message("orders", tag, body.getBytes(StandardCharsets.UTF_8));
  }

  public static void main(String[] args) throws Exception {
    TransactionMQProducer producer = new TransactionMQProducer("old-producer");
    producer.setNamesrvAddr(args[0]);
    producer.setSendMsgTimeout(30_000);
    producer.setTransactionListener(new OldClient());
    producer.start();
    producer.send(message("other", "filtered"));
    producer.sendMessageInTransaction(message("wanted", "rolled-back"), LocalTransactionState.ROLLBACK_MESSAGE);
    producer.sendMessageInTransaction(message("wanted", "committed"), LocalTransactionState.COMMIT_MESSAGE);
    producer.send(message("wanted", "retried"));
    producer.send(List.of(message("wanted", "batch-1"), message("wanted", "batch-2")));
    Message delayed = message("wanted", "delayed");
    delayed.setDelayTimeLevel(1);
    producer.send(delayed);

    BlockingQueue<String> consumed = new LinkedBlockingQueue<>();
    DefaultMQPushConsumer consumer = new DefaultMQPushConsumer("old-consumer");
    consumer.setNamesrvAddr(args[0]);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.subscribe("orders", "wanted");
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      String delivery = new String(messages.get(0).getBody(), StandardCharsets.UTF_8) + ":" + messages.get(0).getReconsumeTimes();
      if (delivery.equals("retried:0")) {
        context.setDelayLevelWhenNextConsume(1);
        return ConsumeConcurrentlyStatus.RECONSUME_LATER;
      }
      consumed.add(delivery);
      return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    consumer.start();
    for (int left = Integer.parseInt(args[1]); left > 0; left--) {
      System.out.println("consumed " + consumed.poll(1, TimeUnit.MINUTES));
    }
    consumer.shutdown();
    producer.shutdown();
  }
}
