import { readValues } from "../../../../tests/support/wire_records.ts";
import { createTopic } from "../../../../tests/support/test_broker.ts";
import { assert, assertEquals, assertMatch } from "../../../../lib/testing/assert.ts";
import { DeleteTopics } from "../../../../protocol/messages/20_delete_topics.ts";
import { ImportFailure } from "../../api/transfers.ts";
import { RUNNING_MAX } from "../../records/imports.ts";
import { ConsoleNode } from "../testing/console_node.ts";
import { waitFor } from "../../../../lib/testing/wait.ts";

const encode = (text: string) => new TextEncoder().encode(text);
const rows = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, i) => `k${from + i},${from + i}\n`).join("");

async function start(configs: Record<string, string> = {}) {
  const api = await ConsoleNode.start(configs);
  const client = await api.node.connect();
  await createTopic(client, "t");
  const url = `${api.node.broker.httpUrl}/api/v1/topics/t/import`;
  return {
    api,
    url,
    values: () => readValues(client, "t"),
    async post(body: BodyInit, query = "", init: RequestInit = {}) {
      const response = await fetch(`${url}?${query}`, { method: "POST", body, ...init });
      return { status: response.status, body: await response.json() };
    },
    /** Polls the status of an import until it satisfies `isReached`. */
    async until(id: string, isReached: (status: Record<string, unknown>) => boolean) {
      return await waitFor(async () => {
        const { status, body } = await api.request("GET", `/imports/${id}`);
        if (status === 200 && isReached(body)) return body;
      }, `import ${id} to reach ${isReached}`);
    },
    [Symbol.asyncDispose]: () => api[Symbol.asyncDispose](),
  };
}

/** Starts a request whose body is longer than `text`, and leaves it unfinished. */
async function openUpload(url: string, text: string, length: number): Promise<Deno.TcpConn> {
  const { hostname, port, host, pathname, search } = new URL(url);
  const connection = await Deno.connect({ hostname, port: Number(port) });
  const head = `POST ${pathname}${search} HTTP/1.1\r\nhost: ${host}\r\ncontent-length: ${length}`;
  await connection.write(encode(`${head}\r\n\r\n${text}`));
  return connection;
}

Deno.test("import API: a key,value table is imported regardless of the content type that curl sends", async () => {
  await using fixture = await start();
  for (const type of ["text/csv", "application/x-www-form-urlencoded"]) {
    const { body } = await fixture.post("key,value\na,1\n", "", {
      headers: { "content-type": type },
    });
    assertEquals([body.written, body.tombstones, body.resume], [1, 0, null]);
  }
  assertEquals(await fixture.values(), ["1", "1"]);
});

Deno.test("import API: a form from another origin or an old browser is rejected", async () => {
  await using fixture = await start();
  const statusWith = async (headers: HeadersInit) => {
    const response = await fetch(fixture.url, {
      method: "POST",
      body: "key,value\na,1\n",
      headers,
    });
    await response.body?.cancel();
    return response.status;
  };
  assertEquals(await statusWith({ origin: "http://localhost:1" }), 403);
  assertEquals(await statusWith({ "user-agent": "Mozilla/5.0" }), 415);
  assertEquals(await statusWith({ "content-type": "multipart/form-data; boundary=x" }), 415);
  assertEquals(await fixture.values(), []);
});

Deno.test("import API: a late error reports what was written, and resuming adds the rest", async () => {
  await using fixture = await start();
  const file = (middle: string) => `key,value\n${rows(0, 500)}${middle}\n${rows(501, 600)}`;
  const { status, body } = await fixture.post(file('k500,"open'));
  ImportFailure.parse(body);
  assertEquals([status, body.written, body.unconfirmed, body.fileProblem.line], [409, 500, 0, 502]);
  assertMatch(body.error.message, /^Line 502: .* Records written: 500/);
  const rest = await fixture.post(file("k500,500"), `resume=${body.resume}`);
  assertEquals([rest.status, rest.body.written, rest.body.alreadyWritten], [200, 100, 500]);
  assertEquals(await fixture.values(), Array.from({ length: 600 }, (_, i) => `${i}`));
});

Deno.test("import API: a request without a valid record fails", async () => {
  await using fixture = await start();
  for (const text of ["", "\n\n", "key,value\n", '{"vlaue":1}\n', "x"]) {
    const { status, body } = await fixture.post(text);
    assertEquals([status, body.written], [409, 0], text);
  }
  const { status, body } = await fixture.post('{"value":"a","partition":1}', "keepPartitions=true");
  assertEquals([status, body.problems[0].options], [409, ["keepPartitions"]]);
});

Deno.test("import API: a dry run previews a prefix and names the causes of errors", async () => {
  await using fixture = await start();
  const { body } = await fixture.post(
    encode("Key;Value\na;1\nb;é").slice(0, -1),
    "dryRun=true&prefix=true",
  );
  assertEquals(body.detected, {
    format: "csv",
    encoding: "utf-8",
    separator: ";",
    columns: ["Key", "Value"],
  });
  assertEquals([body.records, body.written, body.preview[0].value.data], [1, 0, "1"]);
  const table = await fixture.post("id,name\n1,Ana\n", "dryRun=true");
  assert(table.body.fileProblem.options.includes("table"));
  assertEquals(table.body.detected.columns, ["id", "name"]);
  const typed = await fixture.post("id,name\n1,Ana\n", "dryRun=true&table=true&types=id:number");
  assertEquals(typed.body.preview[0].value.data, '{"id":1,"name":"Ana"}');
  const legacy = Uint8Array.from("key,value\na,Zoë Müller\n", (char) => char.charCodeAt(0));
  const { fileProblem } = (await fixture.post(legacy, "dryRun=true")).body;
  assertEquals(fileProblem.encodings[0].encoding, "windows-1252");
  assertEquals(await fixture.values(), []);
  await fixture.post(legacy, "", { headers: { "content-type": "text/csv; charset=windows-1252" } });
  assertEquals(await fixture.values(), ["Zoë Müller"]);
  for (const query of ["prefix=true", "encoding=x", "keyColumn=id", "table=true&types=id"]) {
    assertEquals((await fixture.post("", query)).status, 409, query);
  }
});

Deno.test("import API: only an import may exceed socket.request.max.bytes", async () => {
  await using fixture = await start({ "socket.request.max.bytes": "1000000" });
  const text = `{"value":"${"x".repeat(10_000)}"}\n`.repeat(300);
  assertEquals((await fixture.post(text)).body.written, 300);
  const other = await fetch(fixture.url.replace("import", "records"), {
    method: "POST",
    body: text,
  });
  await other.body?.cancel();
  assertEquals(other.status, 413);
});

Deno.test("import API: the topic's max.message.bytes bounds the text of one record", async () => {
  await using fixture = await start();
  const text = `{"value":"a"${" ".repeat(17e6)}}\n{"value":"b"}\n`;
  const { body } = await fixture.post(text);
  assertEquals([body.written, body.refused], [1, 1]);
  assertMatch(body.problems[0].message, /more than 16777216 characters/);
  const configs = { "max.message.bytes": "3000000" };
  await createTopic(await fixture.api.node.connect(), "large", { configs });
  const url = fixture.url.replace("/t/", "/large/");
  assertEquals((await (await fetch(url, { method: "POST", body: text })).json()).written, 2);
});

Deno.test("import API: the outcome of an aborted upload can be read and resumed", async () => {
  await using fixture = await start();
  const upload = await openUpload(
    `${fixture.url}?id=mine`,
    `key,value\n${rows(0, 2_000)}k,20`,
    1e9,
  );
  await fixture.until("mine", ({ written }) => written as number > 0);
  assertEquals((await fixture.post("", "id=mine")).body.error.field, "id");
  upload.close();
  const { written, resume, error } = await fixture.until("mine", ({ state }) => state === "failed");
  assertMatch(error.message, /incomplete/);
  assertEquals([written, (await fixture.values()).length], [2_000, 2_000]);
  await fixture.post(`key,value\n${rows(0, 2_001)}`, `resume=${resume}`);
  assertEquals(await fixture.values(), Array.from({ length: 2_001 }, (_, i) => `${i}`));
  const { items } = (await fixture.api.request("GET", "/imports")).body;
  assertEquals(items.map(({ state }: { state: string }) => state), ["completed", "failed"]);
});

Deno.test("import API: an import into a re-created topic fails, and offers no resume token", async () => {
  await using fixture = await start();
  async function* upload(): AsyncGenerator<Uint8Array> {
    yield encode(`key,value\n${rows(0, 2_000)}`);
    await fixture.until("mine", ({ written }) => written === 2_000);
    const client = await fixture.api.node.connect();
    await client.request(DeleteTopics, 5, { topicNames: ["t"], timeoutMs: 10_000 });
    await createTopic(client, "t");
    yield encode(rows(2_000, 2_001));
  }
  const { status, body } = await fixture.post(ReadableStream.from(upload()), "id=mine");
  assertEquals([status, body.resume, await fixture.values()], [409, null, []]);
  assertMatch(body.error.message, /whole file again\. Records written: 2000, unconfirmed: 0\.$/);
});

Deno.test("import API: concurrent imports are limited, and previews still run", async () => {
  await using fixture = await start();
  using uploads = new DisposableStack();
  for (let i = 0; i < RUNNING_MAX; i++) {
    uploads.use(await openUpload(`${fixture.url}?id=i${i}`, "\n", 100));
    await fixture.until(`i${i}`, () => true);
  }
  assertEquals((await fixture.post("key,value\na,1\n")).status, 429);
  assertEquals((await fixture.post("key,value\na,1\n", "dryRun=true")).status, 200);
});

Deno.test("import API: a client that reads only after its upload still gets an early error", async () => {
  await using fixture = await start();
  const rest = new Uint8Array(16 * 1024 * 1024).fill(0x0a);
  const head = `id,name\n${"1,Ana\n".repeat(20_000)}`;
  using upload = await openUpload(fixture.url, "", head.length + rest.length);
  for (const bytes of [encode(head), rest]) {
    for (let sent = 0; sent < bytes.length;) sent += await upload.write(bytes.subarray(sent));
  }
  const response = new Uint8Array(12);
  await upload.read(response);
  assertEquals(new TextDecoder().decode(response), "HTTP/1.1 409");
});
