import java.io.FileInputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Scanner;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The driver of the Java client. test/harness/gauge describes its arguments, input and output. */
public class Gaps {
    static final Map<String, Object> settings = new HashMap<>();
    static final Map<String, KafkaProducer<String, String>> producers = new ConcurrentHashMap<>();
    static final Map<String, Admin> admins = new ConcurrentHashMap<>();

    public static void main(String[] args) throws IOException {
        settings.put("bootstrap.servers", args[1]);
        for (int i = 2; i < args.length; i++) {
            String[] setting = args[i].split("=", 2);
            if (setting[0].equals("file")) load(setting[1]);
            else settings.put(setting[0], setting[1]);
        }
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            System.exit(1);
        });
        Map<String, Executor> queues = new HashMap<>();
        say("ready");
        for (Scanner in = new Scanner(System.in); in.hasNextLine(); ) {
            String[] words = in.nextLine().split(" ");
            var queue = queues.computeIfAbsent(words[1] + " " + words[2], k -> Executors.newSingleThreadExecutor());
            queue.execute(() -> run(words));
        }
        System.exit(0);
    }

    static void load(String path) throws IOException {
        var file = new Properties();
        try (var in = new FileInputStream(path)) {
            file.load(in);
        }
        file.forEach((key, value) -> settings.put((String) key, value));
    }

    static void say(String line) {
        System.out.println(line.replace('\n', ' '));
    }

    static void run(String[] words) {
        String verb = words[0], name = words[1];
        if (verb.equals("consume") || verb.equals("reread")) {
            consume(name, List.of(words[2].split(",")), verb.equals("reread"));
            return;
        }
        if (verb.equals("lookup")) {
            lookUp(name, words[2], words[3]);
            return;
        }
        var record = new ProducerRecord<>(words[2], Integer.valueOf(words[3]), words[4], words[5]);
        try {
            if (verb.equals("send")) {
                var producer = producers.computeIfAbsent(name, k -> createProducer(settings));
                producer.send(record, (m, e) -> report(name, record, e));
            } else {
                transact(name, record, verb.equals("commit"));
                report(name, record, null);
            }
        } catch (RuntimeException e) {
            report(name, record, e);
        }
    }

    static void report(String name, ProducerRecord<String, String> record, Exception e) {
        String id = record.partition() + " " + record.value();
        say(e == null ? name + " acked " + id : name + " failed " + id + " " + e);
    }

    static KafkaProducer<String, String> createProducer(Map<String, Object> config) {
        return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }

    static void transact(String name, ProducerRecord<String, String> record, boolean commits) {
        var producer = producers.remove(name); // it is kept only after a success
        if (producer == null) {
            var config = new HashMap<>(settings);
            config.put("transactional.id", name);
            producer = createProducer(config);
            producer.initTransactions();
        }
        producer.beginTransaction();
        producer.send(record);
        producer.flush();
        if (commits) producer.commitTransaction();
        else producer.abortTransaction();
        producers.put(name, producer);
    }

    static void lookUp(String name, String topic, String group) {
        try {
            var admin = admins.computeIfAbsent(name, k -> Admin.create(settings));
            var ends = new HashMap<TopicPartition, OffsetSpec>();
            for (var p : admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions()) {
                ends.put(new TopicPartition(topic, p.partition()), OffsetSpec.latest());
            }
            admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
            admin.listOffsets(ends).all().get();
            say(name + " found");
        } catch (ExecutionException | InterruptedException | RuntimeException e) {
            say(name + " error " + e);
        }
    }

    static void consume(String name, List<String> topics, boolean fromStart) {
        var config = new HashMap<>(settings);
        config.put("group.id", name);
        if (fromStart) config.put("auto.offset.reset", "earliest");
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(topics);
        while (true) {
            try {
                for (var r : consumer.poll(Duration.ofMillis(100))) {
                    say(name + " read " + r.partition() + " " + r.value() + " " + r.offset());
                }
            } catch (RuntimeException e) {
                say(name + " error " + e);
                LockSupport.parkNanos(Duration.ofMillis(100).toNanos());
            }
        }
    }
}
