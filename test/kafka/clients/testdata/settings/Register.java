import java.io.FileInputStream;
import java.util.*;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.avro.AvroSchema;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.CachedSchemaRegistryClient;

/** Registers a schema with Confluent's client, which gets all settings of a file, as it does from a serializer. */
public class Register {
  public static void main(String[] args) throws Exception {
    Properties file = new Properties();
    file.load(new FileInputStream(args[0]));
    Map<String, Object> settings = new HashMap<>();
    file.forEach((key, value) -> settings.put((String) key, value));
    List<String> urls = List.of(file.getProperty("schema.registry.url").split(","));
    new CachedSchemaRegistryClient(urls, 10, settings).register(args[1], new AvroSchema("\"string\""));
  }
}
