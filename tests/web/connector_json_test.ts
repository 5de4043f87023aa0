import { assertEquals } from "../../lib/testing/assert.ts";
import {
  changedKeys,
  formatConfig,
  parseConfig,
} from "../../services/console/web/pages/connectors/config_json.ts";

const configOf = (fields: Record<string, string>) => new Map(Object.entries(fields));
const parse = (text: string) => parseConfig(text, new Map());

Deno.test("parseConfig: a request, a response and a flat map give the same config", () => {
  const config = configOf({ name: "a", file: 'x "1" 2' });
  const file = JSON.stringify(config.get("file"));
  assertEquals(parse(`{"name": "a", "file": ${file}}`), { config });
  assertEquals(parse(`{"name": "a", "config": {"file": ${file}}}`), { config });
  const response =
    `{"config": {"name": "a", "file": ${file}}, "tasks": [{"task": 0}], "type": "sink"}`;
  assertEquals(parse(response), { config });
  assertEquals(parse(`{"name": "a", "config": {"file": ${file}}, "initial_state": "stopped"}`), {
    config,
    initialState: "STOPPED",
  });
});

Deno.test("parseConfig: numbers and booleans keep their exact text", () => {
  assertEquals(parse('{"a": 9007199254740993, "b": -1.50e+3, "c": true}'), {
    config: configOf({ a: "9007199254740993", b: "-1.50e+3", c: "true" }),
  });
});

Deno.test("parseConfig: input that would lose a value is rejected", () => {
  const cases = [
    ['{\n"a": "1"\n"b": "2"}', "syntax", "3"],
    ["[]", "notObject", ""],
    ['{"topics": ["a"]}', "notScalar", "topics"],
    ['{"a": null}', "notScalar", "a"],
    ['{"config": {}, "topics": "a"}', "unknownField", "topics"],
    ['{"name": "a", "config": {"name": "b"}}', "twoNames", "name"],
    ['{"config": {}, "initial_state": "off"}', "state", "off"],
    ['{"password": "[hidden]"}', "hidden", "password"],
  ] as const;
  for (const [text, code, subject] of cases) assertEquals(parse(text), { code, subject }, text);
});

Deno.test("formatConfig: passwords are hidden but variables are not, and parsing restores them", () => {
  const visible = {
    "database.password": "${env:PG}",
    "key.converter": "Json",
    url: "http://h:1/a",
  };
  const secret = {
    declared: "s3cret",
    "value.converter.basic.auth.user.info": "u:s3cret",
    "connection.url": "jdbc:postgresql://h/d?user=u&password=s3cret",
    "http.url": "https://u:s3cret@h/",
    "http.headers.additional": "Authorization: Bearer s3cret",
  };
  const config = configOf({ ...visible, ...secret });
  const text = formatConfig(config, new Set(["declared"]));
  const hidden = Object.fromEntries(Object.keys(secret).map((key) => [key, "[hidden]"]));
  assertEquals(JSON.parse(text), { ...visible, ...hidden });
  assertEquals(parseConfig(text, config), { config });
  assertEquals(JSON.parse(formatConfig(config, null)), { ...visible, ...secret });
});

Deno.test("changedKeys: returns added and changed values, and null for removed keys", () => {
  const changed = changedKeys(
    configOf({ a: "1", b: "1", c: "1" }),
    configOf({ a: "1", b: "", d: "2" }),
  );
  assertEquals(Object.fromEntries(changed), { b: "", c: null, d: "2" });
});
