import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Runs a slow consumer for each group, which is named LIBRARY-PROTOCOL-COMMITS, and prints what it processes. */
public class Seek {
    public static void main(String[] args) {
        for (String group : List.of(args).subList(1, args.length)) {
            new Thread(() -> consume(args[0], group)).start();
        }
    }

    static void consume(String servers, String group) {
        boolean isManual = group.endsWith("manual");
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", servers, "group.id", group, "group.protocol", group.split("-")[1],
            "enable.auto.commit", !isManual, "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            while (true) {
                var records = consumer.poll(Duration.ofSeconds(1));
                for (var record : records) {
                    System.out.println(group + " " + record.offset());
                    Thread.sleep(10);
                }
                try {
                    if (isManual && !records.isEmpty()) {
                        consumer.commitSync(records.nextOffsets());
                    }
                } catch (CommitFailedException | RebalanceInProgressException e) {
                    System.err.println(group + ": " + e);
                }
            }
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
