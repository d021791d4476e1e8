import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;

// Copies the jars that Maven's SBOM lists from the build's folder into the archive's.
// Writes their notices, and the SBOM with the Java runtime added.

final Pattern legal =
    Pattern.compile("(?i)(.*/)?[^/]*(LICEN[CS]E|NOTICE|COPYING)[^/]*(?<!\\.class)");

/** Each text once, with the files that hold it. */
final Map<String, List<String>> texts = new LinkedHashMap<>();

void main(String[] folders) throws IOException {
  Path from = Path.of(folders[0]);
  Path to = Path.of(folders[1]);
  ObjectMapper json = new ObjectMapper();
  JsonNode sbom = json.readTree(from.resolve("bom.json").toFile());
  ArrayNode components = sbom.withArray("components");
  // The SBOM is that of the release, which depends on the server. It is to be the server's.
  JsonNode release = sbom.at("/metadata/component/bom-ref");
  sbom.withArrayProperty("dependencies").removeIf(node -> node.get("ref").equals(release));
  JsonNode server =
      components
          .valueStream()
          .filter(each -> each.path("group").asText().equals("io.hydrion"))
          .findFirst()
          .orElseThrow();
  components.removeIf(server::equals);
  sbom.withObject("/metadata").set("component", ((ObjectNode) server).put("type", "application"));
  Files.createDirectories(to.resolve("lib"));
  for (JsonNode component : components) {
    String purl = component.get("purl").asText();
    String classifier =
        purl.contains("classifier=") ? purl.replaceAll(".*classifier=([^&]*).*", "-$1") : "";
    String name =
        component.get("name").asText()
            + "-"
            + component.get("version").asText()
            + classifier
            + ".jar";
    String jar = "lib/" + name;
    collect(Files.copy(from.resolve(jar), to.resolve(jar)), name);
  }
  add(
      components,
      "platform",
      "OpenJDK",
      Runtime.version().toString(),
      "GPL-2.0-only WITH Classpath-exception-2.0");
  json.writerWithDefaultPrettyPrinter().writeValue(to.resolve("sbom.cdx.json").toFile(), sbom);

  StringBuilder notices =
      new StringBuilder(
          """
          Hydrion comes with the following software, unchanged. This list is made from the libraries'
          POMs; the notices and licences that they carry follow it. Those of Java are in runtime/legal.

          """);
  components.forEach(component -> notices.append(describe(component)));
  texts.forEach(
      (text, files) ->
          notices.append(
              "\n%s\n%s\n\n%s\n".formatted("=".repeat(80), String.join("\n", files), text)));
  Files.writeString(to.resolve("THIRD-PARTY-NOTICES"), notices);
}

void add(ArrayNode components, String type, String name, String version, String licence) {
  ObjectNode component = components.addObject().put("type", type).put("name", name);
  if (!version.isEmpty()) {
    component.put("version", version);
  }
  component.putArray("licenses").addObject().put("expression", licence);
}

void collect(Path jar, String name) throws IOException {
  try (ZipFile zip = new ZipFile(jar.toFile())) {
    for (ZipEntry entry : Collections.list(zip.entries())) {
      if (legal.matcher(entry.getName()).matches()) {
        String text = new String(zip.getInputStream(entry).readAllBytes(), StandardCharsets.UTF_8);
        texts
            .computeIfAbsent(text.strip(), _ -> new ArrayList<>())
            .add(name + ": " + entry.getName());
      }
    }
  }
}

String describe(JsonNode component) {
  String name =
      component.has("purl") ? component.get("purl").asText() : component.get("name").asText();
  if (component.path("licenses").isEmpty()) {
    throw new IllegalStateException(name + " declares no licence");
  }
  StringBuilder lines = new StringBuilder(name + "\n");
  for (JsonNode each : component.get("licenses")) {
    JsonNode licence = each.path("license");
    String id =
        each.path("expression").asText(licence.path("id").asText(licence.path("name").asText()));
    lines.append("    ").append((id + " " + licence.path("url").asText()).strip()).append('\n');
  }
  return lines.toString();
}
