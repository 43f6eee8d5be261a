// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.exception.MQBrokerException;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.remoting.RPCHook;
import org.apache.rocketmq.remoting.exception.RemotingException;

/**
 * The load of the table "client": threads send through one producer, and a push consumer follows them.
 * The arguments are the name server and the topics.
 * Each input line "TOPIC THREADS MILLISECONDS" starts a round, which ends with a line of figures when all its messages have arrived.
 */
public final class JavaLoad {
    private static final int TIMEOUT_MILLIS = 30_000; // A cold JVM needs seconds for its first TLS handshake.
    private static final long PATIENCE = TimeUnit.MINUTES.toNanos(2);

    private final byte[] body = new byte[1024];
    private final AtomicLong numbers = new AtomicLong();
    private final AtomicLong failures = new AtomicLong();
    private final Set<String> awaited = ConcurrentHashMap.newKeySet();
    private final ExecutorService senders = Executors.newCachedThreadPool();
    private final DefaultMQProducer producer;

    public static void main(String[] args) {
        try {
            JavaLoad load = new JavaLoad(args[0], List.of(args).subList(1, args.length));
            BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
            for (String line; (line = input.readLine()) != null;) {
                String[] words = line.split(" ");
                System.out.println(load.round(words[0], Integer.parseInt(words[1]), Integer.parseInt(words[2])));
            }
            System.exit(0);
        } catch (Exception e) {
            System.err.println(e);
            System.exit(1); // The client's threads would keep the process alive.
        }
    }

    private JavaLoad(String nameServer, List<String> topics) throws Exception {
        new Random(1).nextBytes(body);
        RPCHook user = new AclClientRPCHook(new SessionCredentials(System.getenv("GODDARD_ACCESS_KEY"), System.getenv("GODDARD_SECRET_KEY")));

        producer = new DefaultMQProducer("flow-producers", user);
        producer.setNamesrvAddr(nameServer);
        producer.setMqClientApiTimeout(TIMEOUT_MILLIS);
        producer.setSendMsgTimeout(TIMEOUT_MILLIS);
        producer.start();
        // The Java broker creates the topic with the first send, and confirms it only when its slaves have connected.
        for (String topic : topics) {
            await("no send is confirmed", () -> send(topic));
        }

        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer("flow", user, new AllocateMessageQueueAveragely());
        consumer.setNamesrvAddr(nameServer);
        consumer.setMqClientApiTimeout(TIMEOUT_MILLIS);
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        for (String topic : topics) {
            consumer.subscribe(topic, "*");
        }
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            messages.forEach(message -> awaited.remove(message.getKeys()));
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();
        await("the first message does not arrive", awaited::isEmpty);
    }

    private String round(String topic, int threads, int millis) throws Exception {
        failures.set(0);
        long start = System.nanoTime();
        Callable<List<Long>> sender = () -> sendUntil(topic, start + TimeUnit.MILLISECONDS.toNanos(millis));
        List<Long> latencies = new ArrayList<>();
        for (Future<List<Long>> sent : senders.invokeAll(Collections.nCopies(threads, sender))) {
            latencies.addAll(sent.get());
        }
        await("acknowledged messages do not arrive", awaited::isEmpty);

        double count = latencies.size();
        double rate = count * 1e9 / (System.nanoTime() - start);
        Collections.sort(latencies);
        return String.format(Locale.ROOT, "total=%.0f msgs_per_s=%.0f p99_ms=%.1f bad=%d",
            count, rate, latencies.get((int) (count * 0.99)) / 1e6, failures.get());
    }

    /** Returns the latencies of the confirmed sends, in nanoseconds. */
    private List<Long> sendUntil(String topic, long end) throws InterruptedException {
        List<Long> latencies = new ArrayList<>();
        for (long start; (start = System.nanoTime()) < end;) {
            if (send(topic)) {
                latencies.add(System.nanoTime() - start);
            }
        }
        return latencies;
    }

    /** Sends a message with a key of its own, and reports whether all replicas have confirmed it. */
    private boolean send(String topic) throws InterruptedException {
        String key = "order-" + numbers.incrementAndGet();
        awaited.add(key);
        try {
            if (producer.send(new Message(topic, "created", key, body)).getSendStatus() == SendStatus.SEND_OK) {
                return true;
            }
        } catch (MQClientException | MQBrokerException | RemotingException | IllegalStateException e) {
            System.err.println(e);
        }
        awaited.remove(key);
        failures.incrementAndGet();
        return false;
    }

    private static void await(String failure, Callable<Boolean> condition) throws Exception {
        for (long end = System.nanoTime() + PATIENCE; !condition.call(); Thread.sleep(5)) {
            if (System.nanoTime() > end) {
                throw new IllegalStateException(failure);
            }
        }
    }
}
