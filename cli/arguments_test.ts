/** Generated from the command table: every argument is applied or rejected. */
import { FakeCluster } from "../client/testing/fake_groups.ts";
import { assert, assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { ArgumentError, type Arguments, readArguments } from "../lib/text/args.ts";
import { COMMAND_TABLE } from "./command_table.ts";
import { run } from "./testing/run.ts";

const COMMANDS = await Promise.all(COMMAND_TABLE.map(({ load }) => load()));
const OPTIONS = COMMANDS.flatMap((command) =>
  Object.entries(command.options).map(([name, option]) => ({
    ...option,
    name,
    command,
    label: `${command.name} --${name}`,
    forms: option.letter === undefined ? [`--${name}`] : [`--${name}`, `-${option.letter}`],
    read: (...words: string[]): Arguments => readArguments(words, command.options),
    valuesIn: (args: Arguments): unknown[] =>
      option.repeated ? args.texts(name) : [args.text(name)],
  }))
);
const FLAGS = OPTIONS.filter(({ value }) => value === undefined);
const VALUED = OPTIONS.filter(({ value }) => value !== undefined);

Deno.test("every repeated option keeps all values, or the last one with a warning", () => {
  for (const { name, label, forms, repeated, read, valuesIn } of VALUED) {
    const args = read(`--${name}=a`, forms.at(-1)!, "b");
    assertEquals(valuesIn(args), repeated ? ["a", "b"] : ["b"], label);
    assertEquals([args.has(name), read().has(name)], [true, false], label);
    assertEquals(args.warnings.map((text) => text.split(" ")[0]), repeated ? [] : [forms[0]]);
  }
  for (const { name, label, read } of FLAGS) {
    const args = read(`--${name}`, `--${name}=no`);
    assertEquals([args.has(name), args.warnings.length], [false, 1], label);
    assertEquals(read(`--${name}`, `--${name}`).warnings, [], label);
  }
});

Deno.test("every flag parses its value or rejects it", () => {
  for (const { name, label, forms, read } of FLAGS) {
    for (const form of forms) {
      for (const text of ["false", "False", "FALSE", "f", "no", "No", "n", "off", "0"]) {
        assertEquals(read(`${form}=${text}`).has(name), false, `${label}=${text}`);
      }
      for (const text of ["true", "True", "t", "yes", "Y", "on", "1"]) {
        assertEquals(read(`${form}=${text}`).has(name), true, `${label}=${text}`);
      }
      for (const text of ["", "2", "None", "null", "false\r", "$RUN"]) {
        assertThrows(() => read(`${form}=${text}`), ArgumentError, `--${name}`);
      }
      for (const text of ["false", "False"]) {
        const args = read(form, text);
        assertEquals([args.has(name), args.positional], [false, []], label);
      }
      assertEquals(read(form, "0").positional, ["0"], label);
    }
  }
});

Deno.test("every option receives its value unchanged, separate or attached", () => {
  const texts = [":", "billing", "a=b", "007", "false", "-", "-1h", "->", "a.b", "a\nb", " ", "😀"];
  for (const { label, forms, letter, read, valuesIn } of VALUED) {
    for (const text of texts) {
      const lines = forms.flatMap((form) => [[form, text], [`${form}=${text}`]]);
      if (letter !== undefined) lines.push([`-${letter}${text}`]);
      for (const words of lines) {
        const args = read(...words, "rest");
        assertEquals([...valuesIn(args), ...args.positional], [text, "rest"], `${label}: ${words}`);
      }
    }
    assertEquals(valuesIn(read(`${forms[0]}=--x`)), ["--x"], label);
    for (const rest of [[], [""], ["--", "a"], ["--json"], [forms[0], "a"]]) {
      assertThrows(() => read(forms.at(-1)!, ...rest), ArgumentError, "needs a value");
    }
  }
});

Deno.test("every short flag can be bundled with the command's other short options", () => {
  for (const flag of FLAGS.filter(({ letter }) => letter !== undefined)) {
    for (const { command, letter, name, value, read, valuesIn } of OPTIONS) {
      if (command !== flag.command || letter === undefined) continue;
      const args = read(`-${flag.letter}${letter}${value === undefined ? "" : "5"}`);
      assert(args.has(flag.name), flag.label);
      assert(value === undefined ? args.has(name) : valuesIn(args)[0] === "5", name);
    }
    assertThrows(() => flag.read(`-${flag.letter}0`), ArgumentError, "unknown option");
  }
});

Deno.test("every command rejects names that only resemble an option, except after --", () => {
  for (const { options } of COMMANDS) {
    const names = Object.keys(options);
    const words = ["--_=a", "-_", "--__proto__=a", "--constructor", "--toString", "--=a", "---"];
    for (const word of [...words, ...names.map((name) => `--${name}.a=1`)]) {
      assertThrows(() => readArguments([word], options), ArgumentError, "unknown option");
    }
    const rest = [...words, "--", "", ...names.flatMap((name) => [`--${name}`, "-1"])];
    assertEquals(readArguments(["--", ...rest], options).positional, rest);
  }
});

Deno.test("no command uses a letter twice, or the letter of --help", () => {
  for (const { name, options } of COMMANDS) {
    const letters = ["h", ...Object.values(options).flatMap(({ letter }) => letter ?? [])];
    assertEquals(letters, [...new Set(letters)], name);
  }
});

Deno.test("every command with a fixed number of arguments rejects one more", async () => {
  await using fake = new FakeCluster({});
  for (const { name, usage, options } of COMMANDS) {
    const placeholders = usage.slice(name.length).split(/ [[(]?(?:-|OPTION|SCOPE|\|)/)[0];
    // `start` would install signal handlers in the test process.
    if (/[^,]\.\.\./.test(placeholders) || name === "start") continue;
    const words = placeholders.split(" ").map(() => "1");
    const target = ["bootstrap-server", "http"].filter((option) => option in options)
      .map((option) => `--${option}=${fake.address}`);
    const required = name === "snapshot create" ? ["--all-topics", "--to=unused"] : [];
    const { code, err } = await run(...name.split(" "), ...words, ...target, ...required);
    assertEquals(
      [code, /unexpected argument|: expected a /.test(err)],
      [2, true],
      `${name}: ${err}`,
    );
  }
});

Deno.test("the program prints the parser's warnings, and --help after -- is an argument", async () => {
  assert((await run("version", "--json", "--json=no")).err.startsWith("Warning: --json"));
  assertEquals((await run("version", "--", "--help")).code, 2);
  assertEquals(await run("help", "topic", "list"), await run("topic", "list", "--help"));
});

const DASHES = [..."‐‑‒–—―−⁻⁃⸺﹘﹣－ー─➖"];
const GAPS = [..."\u00a0\u00ad\u2009\u200b\u200e\u202f\u2060\u3000\ufe0f\ufeff"];
const PASTED_PREFIXES = [
  ...DASHES.flatMap((dash) => [dash, dash + dash, `-${dash}`, `${dash}-`]),
  ...GAPS.flatMap((gap) => [`${gap}--`, `${gap}—`, `-${gap}-`, `a${gap}--`, `a${gap}–`]),
];

Deno.test("every command rejects a pasted option as a name or a value, except after --", () => {
  for (const { options } of COMMANDS.filter(({ options }) => Object.keys(options).length > 0)) {
    const names = Object.keys(options);
    const valued = names.find((name) => options[name].value !== undefined);
    for (const [i, prefix] of PASTED_PREFIXES.entries()) {
      const name = names[i % names.length];
      const word = prefix + name;
      const lines = [["a", word]];
      if (valued) lines.push([`--${valued}`, word], [`--${valued}=a\u00a0${word}`]);
      for (const line of lines) {
        assertThrows(() => readArguments(line, options), ArgumentError, `retype it as --${name}`);
      }
      assertEquals(readArguments(["--", word], options).positional, [word]);
    }
  }
});

Deno.test("dashes and special spaces in ordinary names and values are kept", () => {
  const names = ["a–b", "Sales — 2026.csv", "a\u00a0–\u00a0b", "ユーザーid", "❤️-list", "a -b"];
  for (const { label, name, read, valuesIn } of VALUED) {
    assertEquals(read(...names).positional, names);
    for (const text of [...names, "—", " – ", "\u00a0", "——你好", " -x"]) {
      assertEquals(valuesIn(read(`--${name}`, text)), [text], label);
    }
    assertEquals(valuesIn(read(`--${name}=—json`)), ["—json"], label);
  }
});

Deno.test("every destructive command with a list of names rejects an option without dashes", async () => {
  await using fake = new FakeCluster({});
  const lists = COMMANDS.filter(({ name, usage }, i) =>
    COMMAND_TABLE[i].isDestructive && /^ [A-Z]+\.\.\./.test(usage.slice(name.length))
  );
  assert(lists.length > 0);
  for (const { name } of lists) {
    for (const word of ["dry-run", "dryrun", "DRY_RUN=1", "\u00addry‑run", "bootstrap-server"]) {
      for (const names of [["a", word], [word, "a"]]) {
        const { code, err } = await run(...name.split(" "), "-b", fake.address, ...names);
        assertEquals([code, err.includes("looks like the option --")], [2, true], err);
      }
    }
  }
});

Deno.test("every command appends its usage to an unknown option", async () => {
  for (const { name, usage } of COMMANDS) {
    for (const word of ["--nonsense", "-_"]) {
      const { code, err } = await run(...name.split(" "), word);
      assertEquals([code, err.includes(`Usage: takhin ${usage}`)], [2, true], err);
    }
  }
});
