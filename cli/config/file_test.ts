import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { ConfigError } from "../../config/parse.ts";
import { readConfigFile } from "./file.ts";

/**
 * Reads a temporary file with this name and content. Replaces its path with `PATH` in error
 * messages.
 */
function read(name: string, content: string | Uint8Array) {
  const directory = Deno.makeTempDirSync({ prefix: "takhin_" });
  const path = `${directory}/${name}`;
  const bytes = typeof content === "string" ? new TextEncoder().encode(content) : content;
  Deno.writeFileSync(path, bytes);
  try {
    return readConfigFile(path, "--config");
  } catch (error) {
    if (error instanceof Error) error.message = error.message.replaceAll(path, "PATH");
    throw error;
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
}

function pairs(name: string, content: string | Uint8Array): Record<string, string> {
  return Object.fromEntries(read(name, content).entries.map(({ key, value }) => [key, value]));
}

function rejectionOf(name: string, content: string | Uint8Array): string {
  return assertThrows(() => read(name, content), ConfigError).message;
}

function utf16(text: string): Uint8Array {
  return new Uint8Array(Uint16Array.from(text, (unit) => unit.charCodeAt(0)).buffer);
}

const latin1 = (text: string) => Uint8Array.from(text, (unit) => unit.charCodeAt(0));

Deno.test("config file: accepts CRLF, a byte-order mark and UTF-16", () => {
  const expected = { "broker.rack": "café", "num.partitions": "3" };
  const files: Record<string, string> = {
    "server.properties": "broker.rack=café\r\nnum.partitions=3\r\n",
    "server.yaml": "broker.rack: café\r\nnum.partitions: 3\r\n",
  };
  for (const [name, text] of Object.entries(files)) {
    assertEquals(pairs(name, text), expected);
    assertEquals(pairs(name, `\ufeff${text}`), expected);
    assertEquals(pairs(name, utf16(`\ufeff${text}`)), expected);
    assertEquals(pairs(name, utf16(text)), expected);
  }
});

Deno.test("config file: rejects an unknown encoding, except in comments", () => {
  for (const name of ["server.properties", "server.yaml"]) {
    const unknown = rejectionOf(name, latin1("# a\nbroker.rack: caf\xe9\n"));
    assert(unknown.startsWith("--config: cannot read PATH: line 2 is not valid UTF-8"), unknown);
    const binary = rejectionOf(name, "num.partitions: 3\0\n");
    assert(binary.includes("contains NUL characters"), binary);
    const comment = latin1("\t# r\xe9seau\nnum.partitions: 3\n");
    assertEquals(pairs(name, comment), { "num.partitions": "3" });
  }
  assertEquals(pairs("a.properties", "broker.rack=caf\\u00e9"), { "broker.rack": "café" });
});

Deno.test("config file: the extension determines the format, or else the first entry", () => {
  const properties = "# Kafka's\n\nnum.partitions=3\nbroker.rack = a: b\n";
  const yaml = "# ours\nnum.partitions: 3\nbroker.rack: a=b\n";
  for (const name of ["SERVER.PROPERTIES", "server.conf", "server", "server.properties.bak"]) {
    assertEquals(pairs(name, properties), { "num.partitions": "3", "broker.rack": "a: b" }, name);
  }
  for (const name of ["node.YML", "node.conf", "node"]) {
    assertEquals(pairs(name, yaml), { "num.partitions": "3", "broker.rack": "a=b" }, name);
  }
  const message = rejectionOf("node.yaml", properties);
  assert(message.includes("its name must end in .properties"), message);
});

Deno.test("config file: a syntax error includes the line number", () => {
  const tab = rejectionOf("node.yaml", "log:\n\tdirs: /a\n");
  assert(tab.includes("line 2 is indented with a tab"), tab);
  const twice = rejectionOf("node.yaml", "node.id: 1\nnode.id: 2\n");
  assert(twice.includes("duplicated key at line 2"), twice);
  const path = rejectionOf("server.properties", "node.id=1\nlog.dirs=C:\\users\n");
  assert(path.startsWith("--config: PATH, line 2: "), path);
});

Deno.test("config file: each entry has its line number", () => {
  const lines = (name: string, text: string) => read(name, text).entries.map(({ line }) => line);
  assertEquals(lines("a.properties", "a=1\n\n# b\nb=2\n"), [1, 4]);
  assertEquals(lines("a.yaml", "a: 1\nb:\n  c: 2\nd: { e: 3 }\n"), [1, 3, 4]);
});
