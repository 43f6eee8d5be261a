// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientConfigurationBuilder;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.Message;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;

/**
 * Sends a message to the topic orders and receives it. Usage: java -cp 'lib/*' Hello.java [ENDPOINT]
 *
 * <p>For a server with access control, set GODDARD_ACCESS_KEY and GODDARD_SECRET_KEY.
 */
public final class Hello {
    private static final ClientServiceProvider CLIENTS = ClientServiceProvider.loadService();

    private Hello() {}

    private static void send(ClientConfiguration config) throws ClientException, IOException {
        try (Producer producer = CLIENTS.newProducerBuilder().setClientConfiguration(config).setTopics("orders").build()) {
            Message message = CLIENTS.newMessageBuilder().setTopic("orders").setTag("java")
                .setBody("hello from Java".getBytes(StandardCharsets.UTF_8)).build();
            System.out.println("sent " + producer.send(message).getMessageId());
        }
    }

    private static void receive(ClientConfiguration config) throws ClientException, IOException {
        try (SimpleConsumer consumer = CLIENTS.newSimpleConsumerBuilder().setClientConfiguration(config).setConsumerGroup("hello-java")
                .setSubscriptionExpressions(Map.of("orders", new FilterExpression("java"))).setAwaitDuration(Duration.ofSeconds(5)).build()) {
            List<MessageView> messages = List.of();
            while (messages.isEmpty()) {
                // At most 16 messages. Those that are not acknowledged within 30 s are delivered again.
                messages = consumer.receive(16, Duration.ofSeconds(30));
            }
            for (MessageView message : messages) {
                System.out.println("received " + message.getMessageId() + " " + StandardCharsets.UTF_8.decode(message.getBody()));
                consumer.ack(message);
            }
        }
    }

    public static void main(String[] args) throws ClientException, IOException {
        ClientConfigurationBuilder config = ClientConfiguration.newBuilder()
            .setEndpoints(args.length > 0 ? args[0] : "127.0.0.1:8081").setRequestTimeout(Duration.ofSeconds(10));
        String accessKey = System.getenv("GODDARD_ACCESS_KEY");
        if (accessKey != null) {
            config.setCredentialProvider(new StaticSessionCredentialsProvider(accessKey, System.getenv("GODDARD_SECRET_KEY")));
        }
        send(config.build());
        receive(config.build());
    }
}
