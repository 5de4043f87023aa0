/** Table-driven tests that compare the proxy's responses with those of Confluent REST Proxy. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { OpenApiValidator } from "./openapi_validator.ts";
import type { ProxyNode, RequestOptions } from "./proxy_node.ts";

/**
 * The request as `METHOD PATH [BODY]`, the expected status, and either the expected error code or a
 * subset of the response's fields. Arrays must be complete.
 */
export type TestCase = readonly [request: string, status: number, expected?: unknown];

/** Reduces a value to the fields that `expected` has. */
function pickExpected(value: unknown, expected: unknown): unknown {
  if (typeof expected !== "object" || expected === null) return value;
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(expected)) {
    return Array.isArray(value) && value.length === expected.length
      ? value.map((item, i) => pickExpected(item, expected[i]))
      : value;
  }
  const fields = value as Record<string, unknown>;
  return Object.fromEntries(
    Object.entries(expected).map(([name, inner]) => [name, pickExpected(fields[name], inner)]),
  );
}

/**
 * Runs the cases in order, because later ones depend on earlier ones. Each response must also match
 * the OpenAPI document.
 */
export async function runCases(
  proxy: ProxyNode,
  cases: readonly TestCase[],
  options: RequestOptions = {},
  base = "",
): Promise<void> {
  const validator = new OpenApiValidator((await proxy.request("GET", "/openapi.json")).body);
  for (const [request, status, expectation] of cases) {
    const [method, path] = request.split(" ", 2);
    const body = request.slice(method.length + path.length + 2);
    const response = await proxy.request(
      method,
      base + path,
      body === "" ? options : { ...options, body },
    );
    validator.check(method, new URL(`http://x${base}${path}`).pathname, response);
    const expected = typeof expectation === "number" ? { error_code: expectation } : expectation;
    const actual = [
      response.status,
      expected === undefined ? undefined : pickExpected(response.body, expected),
    ];
    assertEquals(actual, [status, expected], `${request}: ${JSON.stringify(response.body)}`);
  }
}
