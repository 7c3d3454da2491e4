import java.io.InputStream;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.avro.AvroSchema;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.*;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.entities.SchemaReference;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.exceptions.*;
import org.apache.flink.avro.shaded.org.apache.avro.Schema;
import org.apache.flink.avro.shaded.org.apache.avro.generic.*;
import org.apache.flink.avro.shaded.org.apache.avro.io.DecoderFactory;
import org.apache.flink.formats.avro.AvroSerializationSchema;
import org.apache.flink.formats.avro.registry.confluent.*;

/** Writes and reads Avro records with the registry at the given URL, and prints what happens. */
public class FlinkAvro {
  static final String ORDERS = "orders-value";
  static final Schema.Parser TYPES = new Schema.Parser();
  static String url;

  public static void main(String[] args) throws Exception {
    url = args[0];
    register("base.Money", record("base.Money", "{'name':'cents','type':'long','unit':'EUR','doc':'net','a':1}"));
    register("shop.Item", record("shop.Item", "{'name':'price','type':'base.Money'}"), "base.Money");
    register("law.Tax", record("law.Tax", "{'name':'sum','type':'base.Money'}"), "base.Money");
    String fields = "{'name':'item','type':'Item'},{'name':'tax','type':'law.Tax'}";
    Schema order = lookUp(register(ORDERS, record("shop.Order", fields), "shop.Item", "law.Tax"));
    lookUp(register("events-value", json("['law.Tax','shop.Item']"), "shop.Item", "law.Tax"));

    GenericRecord value = value(order, "{'item':{'price':{'cents':500}},'tax':{'sum':{'cents':95}}}");
    byte[] first = writeWithLookup(value);
    read("lookup only", first, order);
    read("auto-registration", write(value), order);

    GenericRecord next = note(",'default':'none'");
    attempt("lookup of a new schema", () -> writeWithLookup(next));
    attempt("invalid default", () -> client().register(ORDERS, new AvroSchema(note(",'default':null").getSchema())));
    attempt("no default", () -> write(note("")));
    read("new schema", write(next), next.getSchema());
    read("old record", first, next.getSchema());
  }

  /** Returns a new client, so that nothing comes from a cache. */
  static SchemaRegistryClient client() {
    return new CachedSchemaRegistryClient(url, 10);
  }

  static String json(String text) {
    return text.replace('\'', '"');
  }

  static String record(String name, String fields) {
    return json("{'type':'record','name':'" + name + "','fields':[" + fields + "]}");
  }

  static GenericRecord value(Schema schema, String text) throws Exception {
    var decoder = DecoderFactory.get().jsonDecoder(schema, json(text));
    return new GenericDatumReader<GenericRecord>(schema).read(null, decoder);
  }

  static GenericRecord note(String attributes) throws Exception {
    String text = record("shop.Order", "{'name':'note','type':'string'" + attributes + "}");
    return value(new Schema.Parser().setValidateDefaults(false).parse(text), "{'note':'fragile'}");
  }

  record Registered(String subject, int id, Schema inlined) {}

  static Registered register(String subject, String text, String... uses) throws Exception {
    List<SchemaReference> references = Arrays.stream(uses).map(name -> new SchemaReference(name, name, 1)).toList();
    int id = client().register(subject, client().parseSchema("AVRO", text, references).orElseThrow());
    return new Registered(subject, id, TYPES.parse(text));
  }

  static Schema lookUp(Registered r) throws Exception {
    AvroSchema sent = new AvroSchema(r.inlined);
    try (InputStream body = URI.create(url + "/schemas/ids/" + r.id + "/schema?format=resolved").toURL().openStream()) {
      String resolved = new String(body.readAllBytes(), StandardCharsets.UTF_8);
      System.out.printf("%s: registered %d, found %d, found normalized %d, resolved as in Java %b%n", r.subject, r.id,
          client().getId(r.subject, sent), client().getId(r.subject, sent, true),
          resolved.equals(r.inlined.toString()));
    }
    return r.inlined;
  }

  static byte[] write(GenericRecord value) {
    return ConfluentRegistryAvroSerializationSchema.forGeneric(ORDERS, value.getSchema(), url).serialize(value);
  }

  /** Flink's serializer always registers, so this makes the call of one with auto.register.schemas=false. */
  static byte[] writeWithLookup(GenericRecord value) throws Exception {
    int id = client().getId(ORDERS, new AvroSchema(value.getSchema()));
    byte[] data = AvroSerializationSchema.forGeneric(value.getSchema()).serialize(value);
    return ByteBuffer.allocate(5 + data.length).put((byte) 0).putInt(id).put(data).array();
  }

  static void read(String step, byte[] payload, Schema reader) throws Exception {
    GenericRecord value = ConfluentRegistryAvroDeserializationSchema.forGeneric(reader, url).deserialize(payload);
    System.out.printf("%s: id %d, versions %s, read %s%n",
        step, ByteBuffer.wrap(payload).getInt(1), client().getAllVersions(ORDERS), value);
  }

  static void attempt(String step, Callable<?> action) throws Exception {
    try {
      action.call();
      System.out.println(step + ": accepted");
    } catch (Exception e) {
      for (Throwable cause = e; cause != null; cause = cause.getCause()) {
        if (cause instanceof RestClientException refusal) {
          System.out.println(step + ": error " + refusal.getErrorCode());
          return;
        }
      }
      throw e;
    }
  }
}
