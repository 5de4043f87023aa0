import { assertEquals, assertThrows } from "../testing/assert.ts";
import { ArgumentError, type Options, readArguments } from "./args.ts";

const OPTIONS: Options = {
  topic: { value: "NAME", letter: "t", summary: "" },
  offset: { value: "N", letter: "o", summary: "" },
  header: { value: "K=V", letter: "H", repeated: true, summary: "" },
  verbose: { letter: "v", summary: "" },
  "data-dirs": { value: "DIR,...", summary: "" },
};

const read = (...args: string[]) => readArguments(args, OPTIONS);

Deno.test("arguments: an option takes its name or letter, with = or a space", () => {
  for (const args of [["--topic", "a"], ["--topic=a"], ["-t", "a"], ["-t=a"]]) {
    assertEquals(read(...args).text("topic"), "a", args.join(" "));
  }
});

Deno.test("arguments: non-options are positional in any order and stay strings", () => {
  const args = read("one", "--topic", "a", "2", "-v", "007");
  assertEquals(args.positional, ["one", "2", "007"]);
});

Deno.test("arguments: after -- everything is positional", () => {
  const args = read("-v", "--", "--topic", "-x");
  assertEquals(args.positional, ["--topic", "-x"]);
  assertEquals(args.has("verbose"), true);
});

Deno.test("arguments: omitted options are undefined, empty or false", () => {
  const args = read();
  assertEquals(args.text("topic"), undefined);
  assertEquals(args.integer("offset"), undefined);
  assertEquals(args.texts("header"), []);
  assertEquals(args.has("verbose"), false);
});

Deno.test("arguments: a boolean flag does not consume the next argument", () => {
  const args = read("--verbose", "name");
  assertEquals(args.has("verbose"), true);
  assertEquals(args.positional, ["name"]);
});

Deno.test("arguments: a repeated option collects its values in order", () => {
  assertEquals(read("-H", "a=1", "--header", "b=2", "--header=c").texts("header"), [
    "a=1",
    "b=2",
    "c",
  ]);
});

Deno.test("arguments: a value may be a negative number", () => {
  for (const args of [["--offset", "-10"], ["-o", "-10"], ["--offset=-10"]]) {
    assertEquals(read(...args).integer("offset"), -10, args.join(" "));
  }
});

Deno.test("arguments: integer() checks the syntax and the minimum", () => {
  assertEquals(read("--offset", "9007199254740991").integer("offset"), 9007199254740991);
  for (const text of ["1.5", "1e3", "0x10", "x", "9007199254740993", " 1"]) {
    assertThrows(() => read(`--offset=${text}`).integer("offset"), ArgumentError, "--offset");
  }
  assertEquals(read("--offset=0").integer("offset", 0), 0);
  assertThrows(() => read("--offset=-1").integer("offset", 0), ArgumentError, "at least 0");
});

Deno.test("arguments: an unknown option is rejected", () => {
  assertThrows(() => read("--tpoic", "a"), ArgumentError, "unknown option --tpoic");
  assertThrows(() => read("-x"), ArgumentError, "unknown option -x");
  assertThrows(() => read("--topik", "a"), ArgumentError, "did you mean --topic?");
  assertThrows(() => read("--dirs=a"), ArgumentError, "did you mean --data-dirs?");
  const { message } = assertThrows(() => read("--strange"), ArgumentError);
  assertEquals(message, "unknown option --strange");
});

Deno.test("arguments: an option without a value is rejected", () => {
  for (const args of [["--topic"], ["-t"], ["--topic="], ["--topic", "--verbose"]]) {
    assertThrows(() => read(...args), ArgumentError, "--topic needs a value");
  }
  assertThrows(() => read("--header"), ArgumentError, "--header needs a value");
});

Deno.test("arguments: ~ expands to the home directory only in path options", () => {
  const home = Deno.env.get("HOME");
  assertEquals(read("--data-dirs=~/a,./~,~b").text("data-dirs"), `${home}/a,./~,~b`);
  for (const value of ["FILE", "DIR", "DIR,..."]) {
    const args = readArguments(["--path=~/a"], { path: { value, summary: "" } });
    assertEquals(args.text("path"), `${home}/a`, value);
  }
  assertEquals(read("--topic=~/a").text("topic"), "~/a");
});

Deno.test("arguments: integer() names a minimum only if the option has one", () => {
  const { message } = assertThrows(() => read("-o", "start").integer("offset"), ArgumentError);
  assertEquals(message, '--offset: "start" must be an integer');
});

Deno.test("arguments: a long name with one dash is not read as an attached value", () => {
  assertThrows(() => read("-topic", "a"), ArgumentError, "did you mean --topic?");
});

Deno.test("readArguments: no option name has a special meaning", () => {
  for (const name of ["no-run", "log.dir", "constructor", "_"]) {
    const flag = readArguments([`--${name}`], { [name]: { summary: "" } });
    const option = readArguments([`--${name}=a\nb`, "c"], { [name]: { value: "X", summary: "" } });
    assertEquals(
      [flag.has(name), option.text(name), option.positional],
      [true, "a\nb", ["c"]],
      name,
    );
  }
});

Deno.test("arguments: text with a typographic dash is kept, unless it names an option", () => {
  const texts = ["Il fait\u00a0-5 °C", '{"a":"oui\u202f—t\'es là"}', "pass\u00a0–word"];
  assertEquals(read(...texts).positional, texts);
  const long = ["\u00a0", "—", "\u00a0—", "\u00a0—a"].map((part) => part.repeat(100_000));
  for (const text of [...texts, "—s3cret", "−5", ...long]) {
    assertEquals(read("-H", text, `--header=${text}`).texts("header"), [text, text]);
  }
  for (const text of ["–v", "a\u00a0-o\u00a05", "a\u00a0—b\u00a0—verbose", "a\u00a0--help"]) {
    assertThrows(() => read("-H", text), ArgumentError, "retype it");
  }
});
