import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A gauge for the Java client. test/harness/gauge describes its arguments, input and output. */
public class Gaps {
    public static void main(String[] args) throws InterruptedException {
        Properties p = new Properties();
        p.put("bootstrap.servers", args[2]);
        for (int i = 5; i < args.length; i++) {
            String[] setting = args[i].split("=", 2);
            p.put(setting[0], setting[1]);
        }
        if (args[1].equals("consumer")) consume(p, args[3], args[4]);
        else produce(p, args[3], args[4]);
    }

    static void produce(Properties p, String topic, String key) {
        var producer = new KafkaProducer<>(p, new StringSerializer(), new StringSerializer());
        System.out.println("ready");
        for (Scanner in = new Scanner(System.in); in.hasNextLine(); ) {
            String line = in.nextLine();
            String[] words = line.split(" ");
            producer.send(new ProducerRecord<>(topic, Integer.valueOf(words[0]), key, words[1]),
                (m, e) -> System.out.println(e == null ? "acked " + line : "failed " + line + " " + e));
        }
    }

    static void consume(Properties p, String topic, String group) throws InterruptedException {
        p.put("group.id", group);
        var consumer = new KafkaConsumer<>(p, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        System.out.println("ready");
        while (true) {
            try {
                for (var r : consumer.poll(Duration.ofMillis(100))) {
                    System.out.println("read " + r.partition() + " " + r.value() + " " + r.offset());
                }
            } catch (RuntimeException e) {
                System.out.println("error " + e);
                Thread.sleep(100);
            }
        }
    }
}
