// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.Map;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;

/** GrpcCanary ADDRESS TOPIC: like Canary, with the push consumer of the gRPC client. */
public final class GrpcCanary {
  private GrpcCanary() {}

  public static void main(String[] args) throws Exception {
    ClientServiceProvider clients = ClientServiceProvider.loadService();
    ClientConfiguration config = ClientConfiguration.newBuilder().setEndpoints(args[0]).setRequestTimeout(Duration.ofSeconds(20))
        .setCredentialProvider(new StaticSessionCredentialsProvider("shop", "secret-of-shop")).build();
    Deployments.serve(System.out, (group, handler) -> clients.newPushConsumerBuilder().setClientConfiguration(config)
        .setConsumerGroup(group).setSubscriptionExpressions(Map.of(args[1], FilterExpression.SUB_ALL)).setMessageListener(m -> {
          handler.accept(UTF_8.decode(m.getBody()).toString());
          return ConsumeResult.SUCCESS;
        }).build());
    Runtime.getRuntime().halt(0);
  }
}
