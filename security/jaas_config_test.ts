import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { parseJaasFile, parseJaasModule } from "./jaas_config.ts";

const PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule";

Deno.test("jaas config: parses a multiline module with comments and escapes", () => {
  const { module, options } = parseJaasModule(`${PLAIN} REQUIRED // who
    username="a" password='b"c' /* and
    more */ user_x.y-z="q\\"\\\\\\101";`);
  assertEquals(module, PLAIN);
  assertEquals([...options], [["username", "a"], ["password", 'b"c'], ["user_x.y-z", 'q"\\A']]);
});

Deno.test("jaas config: syntax errors do not include secrets", () => {
  const errorOf = (text: string) => assertThrows(() => parseJaasModule(text), SyntaxError).message;
  assertEquals(errorOf(""), "expected exactly one login module, got 0");
  assertEquals(errorOf(`${PLAIN} password="x";`), `expected "required" after ${PLAIN}`);
  assertEquals(errorOf(`${PLAIN} required password="x"`), "it must end with a semicolon");
  assertEquals(
    errorOf(`${PLAIN} required password=;`),
    'expected a quoted value after "password="',
  );
  for (const password of ["my hunter2", '"my"hunter2"', "my;hunter2"]) {
    assertEquals(/hunter2/.exec(errorOf(`${PLAIN} required password=${password};`)), null);
  }
  assertEquals(errorOf("a required; b required;"), "expected exactly one login module, got 2");
});

Deno.test("jaas file: parses sections and their modules", () => {
  const sections = parseJaasFile(`
    // For clients
    sasl_ssl.KafkaServer {
      ${PLAIN} required user_a="b";
      org.example.ScramLoginModule required;
    };
    KafkaClient { };`);
  assertEquals([...sections].map(([name, modules]) => [name, modules.length]), [
    ["sasl_ssl.KafkaServer", 2],
    ["KafkaClient", 0],
  ]);
  const errorOf = (text: string) => assertThrows(() => parseJaasFile(text), SyntaxError).message;
  assertEquals(
    errorOf("KafkaServer required;"),
    'expected a section such as "KafkaServer {" at "KafkaServer"',
  );
  assertEquals(errorOf(`A { ${PLAIN} required;`), 'section A must end with "};"');
});
