import { assertEquals, assertMatch } from "../lib/testing/assert.ts";
import {
  codeOf,
  ErrorCode,
  errorMessage,
  type ErrorName,
  errorName,
  isRetriable,
  KafkaError,
} from "./errors.ts";

Deno.test("errors: errorName() is the inverse of ErrorCode", () => {
  for (const [name, code] of Object.entries(ErrorCode)) assertEquals(errorName(code), name);
});

Deno.test("errors: an unknown code maps to UNKNOWN_SERVER_ERROR", () => {
  for (const code of [-2, 9999]) {
    assertEquals(errorName(code), "UNKNOWN_SERVER_ERROR");
    assertEquals(isRetriable(code), false);
    assertEquals(errorMessage(code), errorMessage(-1));
  }
});

Deno.test("errors: every code has a unique default message", () => {
  const messages = Object.values(ErrorCode).map(errorMessage);
  for (const message of messages) assertMatch(message, /^[A-Za-z].{5,}\.$/);
  assertEquals(new Set(messages).size, messages.length);
});

Deno.test("errors: KafkaError carries its code, and a detail replaces the default message", () => {
  const plain = new KafkaError("NOT_CONTROLLER");
  assertEquals([plain.code, plain.errorName, plain.detail], [41, "NOT_CONTROLLER", null]);
  assertEquals(plain.message, errorMessage(41));
  const detailed = new KafkaError("INVALID_CONFIG", "retention.ms is invalid");
  assertEquals([detailed.message, detailed.detail], [
    "retention.ms is invalid",
    "retention.ms is invalid",
  ]);
  assertEquals(detailed.name, "KafkaError");
});

Deno.test("errors: codeOf() returns UNKNOWN_SERVER_ERROR for anything but a KafkaError", () => {
  const name: ErrorName = "OFFSET_OUT_OF_RANGE";
  assertEquals(codeOf(new KafkaError(name)), 1);
  for (const error of [new Error("unexpected"), "text", null, undefined]) {
    assertEquals(codeOf(error), -1);
  }
});
