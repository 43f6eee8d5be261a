// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop;

import java.time.Duration;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.producer.Producer;

/** GrpcSendOne ADDRESS: sends one message to the topic orders with the gRPC client, and prints "sent" or "failed". */
public final class GrpcSendOne {
  private GrpcSendOne() {}

  public static void main(String[] args) {
    try {
      ClientServiceProvider clients = ClientServiceProvider.loadService();
      ClientConfiguration config = ClientConfiguration.newBuilder().setEndpoints(args[0]).setRequestTimeout(Duration.ofSeconds(20)).build();
      Producer producer = clients.newProducerBuilder().setClientConfiguration(config).setTopics("orders").build();
      producer.send(clients.newMessageBuilder().setTopic("orders").setBody(new byte[] {1}).build());
      System.out.println("sent");
    } catch (Exception e) {
      e.printStackTrace();
      System.out.println("failed");
    }
    Runtime.getRuntime().halt(0);
  }
}
