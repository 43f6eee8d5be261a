// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop;

import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;

/** SendOne ADDRESS: sends one message to the topic orders with TLS, and prints "sent" or "failed". */
public final class SendOne {
  private SendOne() {}

  public static void main(String[] args) {
    try {
      DefaultMQProducer producer = new DefaultMQProducer("shop");
      producer.setNamesrvAddr(args[0]);
      producer.setUseTLS(true);
      producer.setMqClientApiTimeout(20_000);
      producer.setSendMsgTimeout(30_000);
      producer.start();
      producer.send(new Message("orders", new byte[] {1}));
      System.out.println("sent");
    } catch (Exception e) {
      e.printStackTrace();
      System.out.println("failed");
    }
    Runtime.getRuntime().halt(0);
  }
}
