/** Tables of questions to the proxy, one a line, with what Confluent's answers. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { Documented } from "./documented.ts";
import type { Ask, ProxyNode } from "./proxy_node.ts";

/**
 * `METHOD PATH` and a body, if there is one; the status; the error's code, or what the answer holds among others.
 * Lists have to be complete.
 */
export type Question = readonly [request: string, status: number, told?: unknown];

/** What of an answer is expected, in the form of the expectation. */
function among(value: unknown, expected: unknown): unknown {
  if (typeof expected !== "object" || expected === null) return value;
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(expected)) {
    return Array.isArray(value) && value.length === expected.length
      ? value.map((item, i) => among(item, expected[i]))
      : value;
  }
  const fields = value as Record<string, unknown>;
  return Object.fromEntries(
    Object.entries(expected).map(([name, inner]) => [name, among(fields[name], inner)]),
  );
}

/**
 * Asks one question after the other: a later one may be about what an earlier one did. Each answer has to be as the
 * OpenAPI document says.
 */
export async function askAll(
  proxy: ProxyNode,
  questions: readonly Question[],
  ask: Ask = {},
  base = "",
): Promise<void> {
  const documented = new Documented((await proxy.ask("GET", "/openapi.json")).body);
  for (const [request, status, told] of questions) {
    const [method, path] = request.split(" ", 2);
    const body = request.slice(method.length + path.length + 2);
    const answer = await proxy.ask(method, base + path, body === "" ? ask : { ...ask, body });
    documented.check(method, new URL(`http://x${base}${path}`).pathname, answer);
    const expected = typeof told === "number" ? { error_code: told } : told;
    const seen = [answer.status, expected === undefined ? undefined : among(answer.body, expected)];
    assertEquals(seen, [status, expected], `${request}: ${JSON.stringify(answer.body)}`);
  }
}
