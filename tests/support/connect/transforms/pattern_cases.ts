/** Random cases for the transformations that use regular expressions and date formats. */
import { dateFormatter } from "../../../../connect/config/java_date_format.ts";
import type { SchemaAndValue } from "../../../../connect/data/record.ts";
import { DATE, type Schema, STRING, TIME, TIMESTAMP } from "../../../../connect/data/schema.ts";
import { Struct, type Value } from "../../../../connect/data/value.ts";
import { type CaseGenerator, kafkaCase } from "./kafka_cases.ts";
import type { RandomData, TransformCase } from "./random_data.ts";

const ATOMS = String
  .raw`a a b A . . . . \. \- _ é \w \W \d \D \s \S \h \v [ab] [^.] [^a] [a-c] [\w-] [\w-.] []a]
  [a[b.]] [^a[b]] [\w&&[^b]] [^\w&&[^b]] [-a] [Z-a] \p{Lower} \p{Alpha} \P{Punct} \pL \p{Lu} \Qa.\E \x61 \0141
  \u0041 \n ] } ^ $ \A \z \Z \1`.split(/\s+/);
const QUANTIFIERS = [
  "*",
  "*",
  "+",
  "?",
  "*?",
  "+?",
  "??",
  "*+",
  "++",
  "?+",
  "{2}",
  "{1,}",
  "{0,2}",
  "{1,2}?",
];
const GROUPS = ["", "", "", "", "", "?:", "?:", "?i:", "?s:", "?m:", "?>", "?=", "?!"];
const REPLACEMENTS = ["x", "<$0>", "<$1>", "<$1>", "$2-$1", "$11", "\\$1\\\\", ""];

const DATE_FORMATS = [
  "yyyy-MM-dd",
  "yyyyMMddHHmmss",
  "yyyy-MM-dd HH:mm:ss.SSS",
  "yyyy-MM-dd'T'HH:mm:ss.SSSSSS'Z'",
  "yyyy-MM-dd'T'HH:mm:ssXXX",
  "yyyy-MM-dd'T'HH:mm:ss.SSSZ",
  "EEE, dd MMM yyyy HH:mm:ss z",
  "M/d/yyyy h:mm a",
  "HH 'o''clock'",
];
const DATE_FIELDS =
  "G y yyyy M MM MMM MMMM LLL D d dd E EEEE u a H HH k K h mm s S SSS z zzzz Z X XX XXX".split(" ");
const WEEK_FIELDS = ["YYYY", "YY", "yy", "w", "ww", "W", "F"];

function regex(random: RandomData, depth: number): string {
  const element = () => {
    if (random.chance(0.04)) {
      return random.pick(["(?i)", "(?s)", "(?m)", "(?-i)", "(?<=a)", "(?<!b)", "(", "[", "*"]);
    }
    const atom = depth > 0 && random.chance(0.5)
      ? `(${random.pick(GROUPS)}${regex(random, depth - 1)})`
      : random.pick(ATOMS);
    return random.chance(0.55) ? atom + random.pick(QUANTIFIERS) : atom;
  };
  return random.repeat(1, random.chance(0.3) ? 2 : 1, () => random.repeat(1, 2, element).join(""))
    .join("|");
}

function withTopics(random: RandomData, { className, config }: TransformCase): TransformCase {
  const topic = () => random.repeat(0, 4, () => random.pick([..."aaaabbA.-_1 éÉ\n\r"])).join("");
  const record = random.record({ schema: null, value: null });
  return {
    className,
    config,
    records: random.repeat(12, 12, () => ({ ...record, topic: topic() })),
  };
}

function regexRouter(random: RandomData): TransformCase {
  const config = {
    regex: random.chance(0.5) ? regex(random, 2) : `(${regex(random, 1)})(.*)`,
    replacement: random.pick(REPLACEMENTS),
  };
  return withTopics(random, kafkaCase(random, "RegexRouter", config));
}

function topicNameMatches(random: RandomData): TransformCase {
  return withTopics(
    random,
    kafkaCase(random, "predicates.TopicNameMatches", { pattern: regex(random, 2) }),
  );
}

function dateFormat(random: RandomData, fields: readonly string[]): string {
  if (random.chance(0.4)) return random.pick(DATE_FORMATS);
  const chosen = random.repeat(1, 5, () => random.pick(fields));
  const zone = chosen.findIndex((field) => /[zZX]/.test(field));
  return chosen.filter((field, index) => index === zone || !/[zZX]/.test(field)).join(
    random.pick(["-", " ", "/", "'T'", "''"]),
  );
}

function timestampRouter(random: RandomData): TransformCase {
  return kafkaCase(
    random,
    "TimestampRouter",
    random.config({
      "topic.format": ["${timestamp}$1${topic}${topic}", "fixed"],
      "timestamp.format": [dateFormat(random, [...DATE_FIELDS, ...WEEK_FIELDS, ...WEEK_FIELDS])],
    }, 0.8),
  );
}

/** Returns a time in the format, often with out-of-range fields, another zone or extra text. */
function timeText(random: RandomData, format: string): string {
  const text = dateFormatter(format)(random.time() - (random.chance(0.1) ? 2e13 : 0));
  return random.pick([
    () => text,
    () => text.replace(/\d/g, (digit) => random.chance(0.2) ? String(random.below(10)) : digit),
    () =>
      text.replace(
        /Z$|UTC|\+0000/,
        random.pick(["+05:30", "-0800", "+02", "GMT+1:00", "GMT", "+2400"]),
      ),
    () => random.pick([`${text}12 x`, ` ${text}`, text.slice(0, -2), text.toLowerCase()]),
  ])();
}

function timeValue(
  random: RandomData,
  format: string,
): SchemaAndValue & { readonly schema: Schema } {
  const schema = random.pick([STRING, STRING, STRING, DATE, TIME, TIMESTAMP, {
    type: "int64",
    optional: false,
  }]);
  if (schema === STRING) return { schema, value: timeText(random, format) };
  return { schema, value: schema.name ? random.present(schema) : BigInt(random.time()) };
}

function timestampConverter(random: RandomData): TransformCase {
  const format = dateFormat(random, DATE_FIELDS);
  const config: Record<string, string> = {
    "target.type": random.pick(["string", "unix", "Date", "Time", "Timestamp"]),
    ...random.config({ format: [format] }, 0.9),
    ...random.config(
      { field: ["a"], "unix.precision": ["seconds", "microseconds", "nanoseconds"] },
      0.5,
    ),
  };
  return kafkaCase(random, "TimestampConverter$", config, () => {
    const time = timeValue(random, format);
    const value = random.chance(0.15) ? null : time.value;
    if (random.chance(0.3)) {
      const item: Value = time.schema.name && value !== null ? new Date(random.time()) : value;
      return { schema: null, value: config.field ? new Map([["a", item]]) : item };
    }
    const schema = {
      ...time.schema,
      optional: value === null,
      ...(random.chance(0.3) && { defaultValue: time.value! }),
    };
    if (!config.field) return { schema, value };
    const fields = [{ name: "a", schema }, { name: "b", schema: random.schema(0) }];
    const row = { type: "struct", optional: random.chance(0.5), name: "Row", fields } as const;
    return {
      schema: row,
      value: random.chance(0.1) ? null : new Struct(row, [value, random.value(fields[1].schema)]),
    };
  });
}

export const PATTERN_CASES: readonly CaseGenerator[] = [
  regexRouter,
  regexRouter,
  topicNameMatches,
  timestampRouter,
  timestampConverter,
  timestampConverter,
];
