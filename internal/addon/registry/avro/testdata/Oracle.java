import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** Reads a JSON array of [reader, writer] pairs, and writes Apache Avro's verdict and its text of both schemas for each. */
public class Oracle {
  public static void main(String[] args) throws Exception {
    ObjectMapper json = new ObjectMapper();
    List<Map<String, String>> results = new ArrayList<>();
    for (String[] pair : json.readValue(System.in, String[][].class)) {
      results.add(check(pair));
    }
    json.writeValue(System.out, results);
  }

  static Map<String, String> check(String[] pair) {
    Schema reader, writer;
    try {
      reader = new Schema.Parser().setValidateDefaults(false).parse(pair[0]);
      writer = new Schema.Parser().setValidateDefaults(false).parse(pair[1]);
    } catch (RuntimeException e) {
      return Map.of("verdict", "INVALID");
    }
    String verdict;
    try {
      verdict = SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType().name();
    } catch (AvroRuntimeException e) {
      if (!e.getMessage().contains("matches multiple fields")) {
        throw e;
      }
      verdict = "INCOMPATIBLE";
    }
    return Map.of("verdict", verdict, "reader", reader.toString(), "writer", writer.toString());
  }
}
