import { assert, assertEquals, assertMatch } from "../testing/assert.ts";
import { createLogOutput, LOG_LINE_BYTES_MAX, type LogLevel, silentLog } from "./log_output.ts";

function outputTo(lines: string[], level: LogLevel, format: "text" | "json") {
  return createLogOutput({ level, format, write: (line) => void lines.push(line) });
}

Deno.test("log output: a JSON line has time, level, message and the fields", () => {
  const lines: string[] = [];
  outputTo(lines, "info", "json").warn("it happened", { topic: "a", count: 3, list: [1] });
  assertEquals(lines.length, 1);
  assertMatch(lines[0], /^[^\n]*\n$/);
  const { time, ...rest } = JSON.parse(lines[0]);
  assertMatch(time, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/);
  assertEquals(rest, { level: "warn", message: "it happened", topic: "a", count: 3, list: [1] });
});

Deno.test("log output: a text line has time, level, message and key=value pairs", () => {
  const lines: string[] = [];
  outputTo(lines, "info", "text").info("it happened", { topic: "a b", count: 3, list: ["x"] });
  assertMatch(lines[0], /^\S+Z INFO {2}it happened topic=a b count=3 list=\["x"\]\n$/);
});

Deno.test("log output: lines below the current level are dropped, and the level can be changed", () => {
  const lines: string[] = [];
  const log = outputTo(lines, "warn", "text");
  const all = () => {
    lines.length = 0;
    log.debug("d");
    log.info("i");
    log.warn("w");
    log.error("e");
    return lines.map((line) => line.split(" ")[1]);
  };
  assertEquals(all(), ["WARN", "ERROR"]);
  assertEquals(log.level, "warn");
  log.level = "debug";
  assertEquals(all(), ["DEBUG", "INFO", "WARN", "ERROR"]);
  log.level = "silent";
  assertEquals(all(), []);
});

Deno.test("log output: silentLog writes nothing", () => {
  const written: unknown[] = [];
  const write = (output: unknown) => written.push(output);
  const targets = [
    { object: Deno.stdout, name: "writeSync" },
    { object: Deno.stderr, name: "writeSync" },
    ...["debug", "log", "info", "warn", "error"].map((name) => ({ object: console, name })),
  ];
  const originals = targets.map(({ object, name }) => Reflect.get(object, name));
  for (const { object, name } of targets) Reflect.set(object, name, write);
  try {
    for (const level of ["debug", "info", "warn", "error"] as const) silentLog[level]("no");
  } finally {
    targets.forEach(({ object, name }, i) => Reflect.set(object, name, originals[i]));
  }
  assertEquals(written, []);
});

const HOSTILE = "a\nb\r\x1b[2J\x00\x7f\x85\x9b\u2028\u2029\u202e\u2066\u200f\ufeff\u{e0041}";

Deno.test("log output: control characters are escaped in messages, keys and nested values", () => {
  for (const format of ["text", "json"] as const) {
    const lines: string[] = [];
    const text = `${HOSTILE}\ud800`;
    const fields = { text, [text]: 1, nested: { list: [text] }, error: new Error(text) };
    outputTo(lines, "info", format).error(text, fields);
    assertMatch(lines[0], /^[ -~\ufffd]+\n$/);
    if (format === "json") assertEquals(JSON.parse(lines[0]).text, `${HOSTILE}\ufffd`);
  }
});

Deno.test("log output: a value cannot forge a field", () => {
  const lines: string[] = [];
  const fields = { user: "x principal=admin", quote: 'a" b', list: ["x y=z"], level: "fatal" };
  outputTo(lines, "info", "text").info("m", fields);
  assertEquals(
    lines[0].slice(lines[0].indexOf("INFO")),
    String.raw`INFO  m user="x principal=admin" quote="a\" b" list="[\"x y=z\"]" _level=fatal` +
      "\n",
  );
});

Deno.test("log output: a line is bounded, shows the truncation and keeps later fields", () => {
  const cycle: Record<string, unknown> = {};
  cycle.a = cycle.b = cycle;
  const texts = ["x", "\x01", '"=', "\u202e", "字", "😀", "\n    at ="].map((e) =>
    e.repeat(400_000)
  );
  const values = [
    cycle,
    Array(200_000).fill(1),
    Object.fromEntries(Array.from({ length: 5_000 }, (_, i) => [i, {}])),
    ...texts.flatMap((text) => [text, Array(1_000).fill(text), { [text]: [{ text }] }]),
  ];
  for (const format of ["text", "json"] as const) {
    for (const value of values) {
      const lines: string[] = [];
      const fields = { error: value, b: value, c: value, client: "10.0.0.1:5" };
      outputTo(lines, "info", format).error(texts[1], fields);
      assert(new TextEncoder().encode(lines[0]).length <= LOG_LINE_BYTES_MAX);
      assertMatch(lines[0], /truncated.*truncated/is);
      assert(lines[0].includes("10.0.0.1:5"));
    }
  }
});

Deno.test("log output: a stack trace keeps its frames on indented lines", () => {
  const lines: string[] = [];
  const { stack } = new Error(`bad\nname ${"x".repeat(100_000)}`);
  outputTo(lines, "info", "text").error("failed", { error: stack, api: "Fetch" });
  const [first, ...frames] = lines[0].trimEnd().split("\n");
  assertMatch(first, /error="Error: bad\\nname x+\[\d+ characters truncated\]x+" api=Fetch$/);
  assertMatch(frames[0], /^ {4}at .*log_output_test\.ts/);
});
