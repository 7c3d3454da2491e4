import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.StringJoiner;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * A gauge for the Java client: Gaps ADDRESSES TOPIC PARTITIONS [KEY=VALUE ...]. See gauge_test.go.
 * It produces, or consumes if group.id is set.
 */
public class Gaps {
    static long[] last, gap, sent; // by partition: nanoseconds; sent in epoch milliseconds

    public static void main(String[] args) throws Exception {
        int partitions = Integer.parseInt(args[2]);
        last = new long[partitions];
        gap = new long[partitions];
        sent = new long[partitions];
        Properties p = new Properties();
        p.put("bootstrap.servers", args[0]);
        for (int i = 3; i < args.length; i++) {
            String[] setting = args[i].split("=", 2);
            p.put(setting[0], setting[1]);
        }
        Thread orders = new Thread(Gaps::listen);
        orders.setDaemon(true);
        orders.start();
        if (p.containsKey("group.id")) consume(p, args[1], orders);
        else produce(p, args[1], orders);
        System.exit(0);
    }

    static void produce(Properties p, String topic, Thread orders) throws InterruptedException {
        KafkaProducer<String, String> producer =
            new KafkaProducer<>(p, new StringSerializer(), new StringSerializer());
        while (orders.isAlive()) {
            for (int i = 0; i < last.length; i++) {
                int partition = i;
                long at = System.currentTimeMillis();
                producer.send(new ProducerRecord<>(topic, i, null, "x"), (m, e) -> acked(partition, at, e));
            }
            Thread.sleep(10);
        }
    }

    static void consume(Properties p, String topic, Thread orders) {
        KafkaConsumer<String, String> consumer =
            new KafkaConsumer<>(p, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        while (orders.isAlive()) {
            consumer.poll(Duration.ofMillis(100)).forEach(r -> acked(r.partition(), r.timestamp(), null));
        }
    }

    static synchronized void acked(int partition, long at, Exception e) {
        if (e != null) {
            System.err.println("partition " + partition + ": " + e);
            return;
        }
        long now = System.nanoTime();
        if (last[partition] != 0) gap[partition] = Math.max(gap[partition], now - last[partition]);
        last[partition] = now;
        sent[partition] = at;
        Gaps.class.notifyAll();
    }

    static void listen() {
        try (BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            for (String line = in.readLine(); line != null; line = in.readLine()) obey(line);
        } catch (Exception e) {
            System.err.println(e);
        }
    }

    /** Waits until each partition has taken a record that was sent after the order. */
    static synchronized void obey(String order) throws InterruptedException {
        long now = System.currentTimeMillis();
        for (int i = 0; i < sent.length; i++) {
            while (sent[i] <= now) Gaps.class.wait();
        }
        StringJoiner out = new StringJoiner(" ");
        for (int i = 0; i < gap.length; i++) {
            out.add(Long.toString(gap[i] / 1_000_000));
            gap[i] = 0;
        }
        System.out.println(out);
    }
}
