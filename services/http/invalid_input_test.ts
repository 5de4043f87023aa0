import { z } from "zod";
import { assertEquals } from "../../lib/testing/assert.ts";
import { explainInvalid } from "./invalid_input.ts";

const Body = z.strictObject({
  name: z.string().regex(/^\w+$/, { error: "Expected only letters" }),
  code: z.string().regex(/^\d+$/),
  password: z.string().min(1).max(5),
  count: z.number().int().positive().max(10),
  order: z.enum(["asc", "desc"]),
  time: z.union([z.number(), z.iso.datetime()]),
  target: z.discriminatedUnion("to", [
    z.object({ to: z.literal("end") }),
    z.object({ to: z.literal("offset"), offset: z.string() }),
  ]),
  from: z.union([z.literal("oldest"), z.strictObject({ time: z.number() })]),
  offsets: z.record(z.string().regex(/^\d+$/, { error: "Expected a partition" }), z.string()),
}).partial();

Deno.test("explainInvalid() names the field, what it accepts and the value", () => {
  const time = "an ISO 8601 time with a time zone, such as 2026-01-31T09:00:00Z";
  const cases: [unknown, string][] = [
    [[], "Expected an object; got an array"],
    [{ name: "a b" }, 'name: Expected only letters; got "a b"'],
    [{ name: " ".repeat(99) }, `name: Expected only letters; got "${" ".repeat(60)}…"`],
    [{ code: "x" }, 'code: Expected the format that the API documentation shows; got "x"'],
    [{ password: "secret" }, "password: Expected at most 5 characters"],
    [{ password: "" }, "password: Expected at least 1 character"],
    [{ password: 1234 }, "password: Expected a string; got a number"],
    [{ count: 1.5 }, "count: Expected an integer; got 1.5"],
    [{ count: 0 }, "count: Expected a number that is above 0; got 0"],
    [{ count: 11 }, "count: Expected a number that is at most 10; got 11"],
    [{ order: "up" }, 'order: Expected one of asc, desc; got "up"'],
    [{ time: "1.798E+12" }, `time: Expected ${time}; got "1.798E+12"`],
    [{ time: true }, "time: Expected a number, or a string; got true"],
    [{ target: { to: "x" } }, "target.to: Expected one of end, offset"],
    [{ target: { to: "offset" } }, "target.offset: Required"],
    [{ from: { time: "x" } }, 'from.time: Expected a number; got "x"'],
    [{ from: "x" }, 'from: Expected oldest, or an object; got "x"'],
    [{ offsets: { x: "1" } }, 'offsets.x: Expected a partition; got "x"'],
  ];
  assertEquals(cases.map(([input]) => [input, explainInvalid(Body, input).message]), cases);
});
