// Prints what the Apache Kafka on the class path has, for the command in this folder. Each line is a name, a tab and a value.
// A line named "schema" holds one JSON message schema, and the last line is named "end". With tools as
// arguments, it prints their subcommands and flags instead, which it takes from their --help.
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.zip.ZipFile;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.server.common.Feature;
import org.apache.kafka.server.common.MetadataVersion;
import org.apache.kafka.server.config.QuotaConfig;

public class Describe {
    static final PrintStream OUT = System.out;
    static final Pattern SCHEMA = Pattern.compile("(common/)?(message|metadata)/\\w+\\.json");
    static final Pattern TOOL = Pattern.compile("(org/apache/kafka/tools|kafka/tools|kafka/admin)/[\\w/]+\\.class");
    static final Pattern FLAG_LINE = Pattern.compile("(?m)^ {0,2}(-\\S.*?)( {2}|$)");
    static final Pattern FLAG = Pattern.compile("(?:^|, )(--\\w[\\w.-]*)");
    static final Pattern SUBCOMMANDS = Pattern.compile("(?m)^ {2}(?:\\{| {2}(?=[\\w-]+(?: {2}|$)))([a-z][\\w,-]+)");

    static void print(String name, Object value) {
        OUT.println(name + "\t" + value);
    }

    // Returns a static field, or the result of a static method, that need not be public.
    static Object member(String className, String name) throws Exception {
        Class<?> c = Class.forName(className);
        try {
            var field = c.getDeclaredField(name);
            field.setAccessible(true);
            return field.get(null);
        } catch (NoSuchFieldException e) {
            return c.getMethod(name).invoke(null);
        }
    }

    static void printKeys(String scope, Object def, Set<?> dynamic) {
        for (var k : ((ConfigDef) def).configKeys().values()) {
            String fallback = k.hasDefault() ? String.valueOf(ConfigDef.convertToString(k.defaultValue, k.type)) : "(required)";
            print(scope + "-key " + k.name, k.type + " default=" + fallback + " valid=" + (k.validator == null ? "" : k.validator)
                + " dynamic=" + (dynamic == null || dynamic.contains(k.name)) + " internal=" + k.internalConfig);
        }
    }

    static void printAllKeys() throws Exception {
        printKeys("broker", member("kafka.server.KafkaConfig", "configDef"),
            (Set<?>) member("org.apache.kafka.server.config.DynamicBrokerConfig", "ALL_DYNAMIC_CONFIGS"));
        printKeys("broker", QuotaConfig.brokerQuotaConfigs(), null);
        printKeys("topic", member("org.apache.kafka.storage.internals.log.LogConfig", "CONFIG"), null);
        printKeys("group", member("org.apache.kafka.coordinator.group.GroupConfig", "CONFIG_DEF"), null);
        printKeys("client-metrics", member("org.apache.kafka.server.metrics.ClientMetricsConfigs", "configDef"), null);
        for (var def : List.of(QuotaConfig.userAndClientQuotaConfigs(), QuotaConfig.ipConfigs())) {
            def.names().forEach(name -> print("quota-key " + name, ""));
        }
    }

    static void printFeatures() {
        for (var m : MetadataVersion.values()) {
            if (!m.isProduction()) continue;
            String name = "metadata.version " + m.version();
            print(name, "level=" + m.featureLevel() + " Fetch=" + m.fetchRequestVersion() + " ListOffsets=" + m.listOffsetRequestVersion()
                + " RegisterBrokerRecord=" + m.registerBrokerRecordVersion() + " PartitionRecord=" + m.partitionRecordVersion()
                + " PartitionChangeRecord=" + m.partitionChangeRecordVersion());
            Feature.PRODUCTION_FEATURES.forEach(f -> print(name + " default " + f.featureName(), f.defaultLevel(m)));
        }
        for (var f : Feature.PRODUCTION_FEATURES) {
            for (var v : f.featureVersions()) {
                if (v.featureLevel() > f.latestProduction()) continue;
                print("feature " + f.featureName() + " " + v.featureLevel(), "needs=" + new TreeMap<>(v.dependencies()));
            }
        }
    }

    // Stands for the exit of a tool, which must not end this program.
    static class Exited extends Error {}

    static void trapExits() throws Exception {
        for (String name : List.of("org.apache.kafka.common.utils.internals.Exit", "org.apache.kafka.common.utils.Exit")) {
            if (ClassLoader.getSystemResource(name.replace('.', '/') + ".class") == null) continue;
            Class<?> procedure = Class.forName(name + "$Procedure");
            Object trap = java.lang.reflect.Proxy.newProxyInstance(procedure.getClassLoader(), new Class<?>[] {procedure}, (p, m, a) -> {
                throw new Exited();
            });
            Class.forName(name).getMethod("setExitProcedure", procedure).invoke(null, trap);
        }
    }

    static void printHelp(String tool, String help) {
        String name = "tool " + tool;
        print(name + " --help", "");
        FLAG_LINE.matcher(help).results().flatMap(line -> FLAG.matcher(line.group(1)).results())
            .forEach(flag -> print(name + " " + flag.group(1), ""));
        if (tool.contains(" ")) return;
        SUBCOMMANDS.matcher(help).results().flatMap(list -> Arrays.stream(list.group(1).split(",")))
            .forEach(word -> print(name + " " + word, ""));
    }

    // The tool is a class, perhaps followed by a subcommand.
    static void printTool(String tool) throws Exception {
        String[] words = (tool + " --help").split(" ");
        var help = new ByteArrayOutputStream();
        // Some tools call System.exit. The output then ends with their flags, and the caller asks again for the other tools.
        var hook = new Thread(() -> {
            printHelp(tool, help.toString());
            end();
        });
        Runtime.getRuntime().addShutdownHook(hook);
        PrintStream err = System.err;
        System.setOut(new PrintStream(help, true));
        System.setErr(System.out);
        try {
            Class.forName(words[0]).getMethod("main", String[].class).invoke(null, (Object) Arrays.copyOfRange(words, 1, words.length));
        } catch (InvocationTargetException e) {
            if (!(e.getCause() instanceof Exited)) throw e;
        } finally {
            System.setErr(err);
            Runtime.getRuntime().removeShutdownHook(hook);
        }
        printHelp(tool, help.toString());
    }

    static void end() {
        print("end", "");
        OUT.flush();
        Runtime.getRuntime().halt(0); // a tool may have left threads
    }

    static void printJar(String path) throws Exception {
        var json = new ObjectMapper().enable(JsonParser.Feature.ALLOW_COMMENTS);
        try (var jar = new ZipFile(path)) {
            for (var entry : Collections.list(jar.entries())) {
                String name = entry.getName();
                if (SCHEMA.matcher(name).matches()) print("schema", json.readTree(jar.getInputStream(entry)));
                if (!TOOL.matcher(name).matches()) continue;
                String className = name.replace(".class", "").replace('/', '.');
                for (Method m : Class.forName(className, false, ClassLoader.getSystemClassLoader()).getMethods()) {
                    if (m.getName().equals("main")) print("tool " + className, "");
                }
            }
        }
    }

    static void printRelease() throws Exception {
        for (var e : Errors.values()) {
            if (e != Errors.NONE) print("error " + e.code(), e.name());
        }
        printAllKeys();
        printFeatures();
        for (String path : System.getProperty("java.class.path").split(File.pathSeparator)) {
            if (new File(path).getName().startsWith("kafka")) printJar(path);
        }
    }

    public static void main(String[] args) throws Exception {
        if (args.length == 0) printRelease();
        trapExits();
        for (String tool : args) printTool(tool);
        end();
    }
}
