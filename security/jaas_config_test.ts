import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { parseJaasFile, parseJaasModule } from "./jaas_config.ts";

const PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule";

Deno.test("jaas config: options of one module, over several lines, with comments and escapes", () => {
  const { module, options } = parseJaasModule(`${PLAIN} REQUIRED // who
    username="a" password='b"c' /* and
    more */ user_x.y-z="q\\"\\\\\\101";`);
  assertEquals(module, PLAIN);
  assertEquals([...options], [["username", "a"], ["password", 'b"c'], ["user_x.y-z", 'q"\\A']]);
});

Deno.test("jaas config: what is wrong is told without the secret", () => {
  const of = (text: string) => assertThrows(() => parseJaasModule(text), SyntaxError).message;
  assertEquals(of(""), "exactly one login module is expected, not 0");
  assertEquals(of(`${PLAIN} password="x";`), `"required" is expected after ${PLAIN}`);
  assertEquals(of(`${PLAIN} required password="x"`), "it must end with a semicolon");
  assertEquals(
    of(`${PLAIN} required password=;`),
    'a value in quotes is expected after "password="',
  );
  assertEquals(of("a required; b required;"), "exactly one login module is expected, not 2");
});

Deno.test("jaas file: sections with their modules", () => {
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
  const of = (text: string) => assertThrows(() => parseJaasFile(text), SyntaxError).message;
  assertEquals(
    of("KafkaServer required;"),
    'a section such as "KafkaServer {" is expected at "KafkaServer"',
  );
  assertEquals(of(`A { ${PLAIN} required;`), 'section A must end with "};"');
});
