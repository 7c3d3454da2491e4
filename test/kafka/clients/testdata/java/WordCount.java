import java.io.FileReader;
import java.util.Arrays;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/** Counts words exactly once until its input ends: WordCount ADDR SOURCE TARGET DIRECTORY PROTOCOL [PROPERTIES-FILE]. */
public final class WordCount {
    public static void main(String[] args) throws Exception {
        Properties conf = new Properties();
        conf.put(StreamsConfig.APPLICATION_ID_CONFIG, "word-count");
        conf.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, args[0]);
        conf.put(StreamsConfig.STATE_DIR_CONFIG, args[3]);
        conf.put(StreamsConfig.GROUP_PROTOCOL_CONFIG, args[4]);
        conf.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
        conf.put(StreamsConfig.NUM_STREAM_THREADS_CONFIG, 2);
        conf.put(StreamsConfig.REPLICATION_FACTOR_CONFIG, 3);
        conf.put(StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, 0); // every count is a record
        conf.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        conf.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        conf.put(StreamsConfig.consumerPrefix("auto.offset.reset"), "earliest");
        if (args.length > 5) {
            try (FileReader file = new FileReader(args[5])) {
                conf.load(file);
            }
        }
        var store = conf.containsKey("word.count.on.disk")
            ? Stores.persistentKeyValueStore("counts")
            : Stores.inMemoryKeyValueStore("counts");
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream(args[1])
            .flatMapValues(line -> Arrays.asList(line.split(" ")))
            .groupBy((key, word) -> word)
            .count(Materialized.as(store))
            .toStream()
            .mapValues(count -> Long.toString(count))
            .to(args[2]);
        try (KafkaStreams streams = new KafkaStreams(builder.build(), conf)) {
            streams.setUncaughtExceptionHandler(e -> {
                e.printStackTrace();
                return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
            });
            streams.start();
            while (System.in.read() >= 0) { }
        }
    }

    private WordCount() {}
}
