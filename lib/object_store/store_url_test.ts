import { assert, assertEquals, assertStringIncludes } from "../testing/assert.ts";
import { endpointProblem, parseStoreUrl, storeUrlProblem } from "./store_url.ts";

Deno.test("store URL: the prefix of a bucket is empty or ends with a slash", () => {
  for (const [path, prefix] of [["", ""], ["/", ""], ["/a/b", "a/b/"], ["/a/", "a/"]]) {
    for (const kind of ["s3", "gs", "az"] as const) {
      assertEquals(parseStoreUrl(`${kind}://logs${path}`), { kind, bucket: "logs", prefix });
    }
  }
  assertEquals(storeUrlProblem("file:///var/lib/my%20data"), null);
});

Deno.test("store URL: a problem is explained without repeating a secret", () => {
  const cases = [
    ["s3://key:hunter2@logs/a", "credentials"],
    ["s3://key:hunter2/x@logs/a", "credentials"],
    ["s3://logs?key=hunter2", "query"],
    ["s3://", "bucket name"],
    ["s3://localhost:9000/logs", "endpoint"],
    ["s3://logs/a/../b", "prefix"],
    ["s3://logs//a", "prefix"],
    ["gs://key:hunter2@logs/a", "GOOGLE_APPLICATION_CREDENTIALS"],
    ["gs://Logs", "lowercase"],
    ["az://logs/a?sv=2021-12-02&sig=hunter2", "query"],
    ["az://account:hunter2@logs", "AZURE_STORAGE_KEY"],
    ["az://logs@account.blob.core.windows.net/a", "account's URL as the endpoint"],
    ["az://account.blob.core.windows.net/logs", "account's URL as the endpoint"],
    ["https://account.blob.core.windows.net/logs", "az://container/prefix"],
    ["file://relative/path", "absolute path"],
    ["file:///100%", "percent-encoding"],
    ["/var/lib/remote", "file:///directory"],
  ];
  for (const [url, expected] of cases) {
    const problem = storeUrlProblem(url) ?? "";
    assertStringIncludes(problem, expected, url);
    assert(!problem.includes("hunter2"));
  }
});

Deno.test("store URL: an endpoint is an HTTP URL without credentials", () => {
  assertEquals(endpointProblem("http://localhost:9000"), null);
  assertStringIncludes(endpointProblem("localhost:9000") ?? "", "http://");
  assertStringIncludes(endpointProblem("https://a:b@host") ?? "", "credentials");
});
