// Runs the login cases of clients_test.go with the Java clients ("clients") or the command-line tools ("tools").
// Input: a JSON array of {topic, goal, settings}. Output: a JSON line {topic, records, refused, detail} for each.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.errors.AuthenticationException;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.tools.ConsoleProducer;
import org.apache.kafka.tools.consumer.ConsoleConsumer;

public class Logins {
    static final ObjectMapper JSON = new ObjectMapper();
    static final PrintStream OUT = System.out;
    static final int BATCH = 100;

    interface Trial {
        long run(String topic, String goal, Properties settings) throws Exception;
    }

    public static void main(String[] args) throws Exception {
        boolean tools = args[0].equals("tools");
        // The tools use System.in and System.out, so they take turns.
        ExecutorService pool = tools ? Executors.newSingleThreadExecutor() : Executors.newCachedThreadPool();
        for (JsonNode c : JSON.readTree(System.in)) {
            pool.execute(() -> report(c, tools ? Logins::runTools : Logins::runClients));
        }
        pool.shutdown();
        pool.awaitTermination(1, TimeUnit.HOURS);
        Runtime.getRuntime().halt(0);
    }

    static void report(JsonNode c, Trial trial) {
        String topic = c.get("topic").asText();
        var result = JSON.createObjectNode().put("topic", topic);
        try {
            result.put("records", trial.run(topic, c.get("goal").asText(), JSON.convertValue(c.get("settings"), Properties.class)));
        } catch (Throwable e) {
            for (Throwable cause = e; cause != null; cause = cause.getCause()) {
                if (cause instanceof AuthenticationException) result.put("refused", true);
            }
            result.put("detail", e.toString());
        }
        OUT.println(result);
    }

    static long runClients(String topic, String goal, Properties settings) throws Exception {
        settings.put("enable.metrics.push", "false");
        settings.put("fetch.max.wait.ms", "100");
        settings.put("auto.offset.reset", "earliest");
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.partitionsFor(topic);
            try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
                consumer.assign(List.of(new TopicPartition(topic, 0)));
                long records = 0, deadline = System.currentTimeMillis() + 90_000;
                while (records == 0 || goal.equals("renews") && Math.min(renewals(producer.metrics()), renewals(consumer.metrics())) < 2) {
                    List<Future<RecordMetadata>> sent = new ArrayList<>();
                    for (int i = 0; i < BATCH; i++) sent.add(producer.send(new ProducerRecord<>(topic, Long.toString(records + i))));
                    for (var future : sent) future.get();
                    for (long end = records + BATCH; records < end; ) {
                        if (System.currentTimeMillis() > deadline) throw new TimeoutException("after " + records + " records");
                        for (var record : consumer.poll(Duration.ofMillis(100))) {
                            if (!record.value().equals(Long.toString(records++))) throw new IllegalStateException("unexpected " + record);
                        }
                    }
                    Thread.sleep(50);
                }
                return records;
            }
        }
    }

    static double renewals(Map<MetricName, ? extends Metric> metrics) {
        if (metric(metrics, "failed-reauthentication-total") > 0) throw new IllegalStateException("a re-authentication failed");
        return metric(metrics, "successful-reauthentication-total");
    }

    static double metric(Map<MetricName, ? extends Metric> metrics, String name) {
        return (Double) metrics.values().stream().filter(m -> m.metricName().name().equals(name)).findAny().orElseThrow().metricValue();
    }

    static long runTools(String topic, String goal, Properties settings) throws Exception {
        Path file = Files.createTempFile("client", ".properties");
        try {
            try (Writer writer = Files.newBufferedWriter(file)) {
                settings.store(writer, null);
            }
            List<String> common = List.of("--bootstrap-server", settings.getProperty("bootstrap.servers"), "--topic", topic,
                "--command-config", file.toString());
            String lines = "one\ntwo\nthree\n";
            runTool(ConsoleProducer::main, lines, common, "--sync");
            String consumed = runTool(ConsoleConsumer::main, "", common,
                "--partition", "0", "--offset", "earliest", "--max-messages", "3", "--timeout-ms", "60000");
            if (!consumed.equals(lines)) throw new IllegalStateException("consumed " + consumed);
            return 3;
        } finally {
            Files.delete(file);
        }
    }

    interface Tool {
        void main(String[] args) throws Exception;
    }

    static class Exited extends Error {
        final int code;

        Exited(int code) {
            this.code = code;
        }
    }

    static String runTool(Tool tool, String input, List<String> common, String... more) throws Exception {
        List<String> args = new ArrayList<>(common);
        args.addAll(List.of(more));
        ByteArrayOutputStream out = new ByteArrayOutputStream(), err = new ByteArrayOutputStream();
        System.setIn(new ByteArrayInputStream(input.getBytes()));
        System.setOut(new PrintStream(out, true));
        System.setErr(new PrintStream(err, true));
        Exit.setExitProcedure((code, message) -> {
            throw new Exited(code);
        });
        // A tool closes its client in a shutdown hook.
        List<Runnable> hooks = new ArrayList<>();
        Exit.setShutdownHookAdder((name, hook) -> hooks.add(hook));
        try {
            tool.main(args.toArray(String[]::new));
        } catch (Exited e) {
            String first = err.toString().lines().filter(line -> line.contains("AuthenticationException")).findFirst().orElse(null);
            if (e.code != 0) throw first != null ? new AuthenticationException(first) : new IllegalStateException(err.toString());
        } finally {
            hooks.forEach(Runnable::run);
        }
        return out.toString();
    }
}
