/** Tests the requests of the connector commands against a server that responds like the Java runtime. */
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { TemporaryDirectory } from "../../../tests/support/temporary_directory.ts";
import { run, runWith } from "../../testing/run.ts";
import { outcomeOf } from "./wait.ts";

function status(connector: string, ...tasks: string[]) {
  const state = (state: string) => ({ state, worker_id: "w:8083" });
  const numbered = tasks.map((each, id) => ({ id, ...state(each) }));
  return { name: "c", connector: state(connector), tasks: numbered, type: "sink" };
}

class FakeWorker implements AsyncDisposable {
  readonly requests: { body: string; authorization: string | null }[] = [];
  private readonly server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    async (request) => {
      const { method, url, headers } = request;
      const line = `${method} ${new URL(url).pathname}`;
      this.requests.push({
        body: await request.text(),
        authorization: headers.get("authorization"),
      });
      const body = this.responses[line] ?? { error_code: 404, message: "Not found" };
      if (typeof body === "number") return new Response(null, { status: body });
      if (typeof body === "string") return new Response(body);
      return Response.json(body, { status: line in this.responses ? 200 : 404 });
    },
  );
  readonly url = `http://127.0.0.1:${this.server.addr.port}`;

  /** A response is a status without a body, a text, or JSON. */
  constructor(private readonly responses: Record<string, number | string | object>) {}

  [Symbol.asyncDispose](): Promise<void> {
    return this.server.shutdown();
  }
}

Deno.test("connector --wait: only a state that the connector and all tasks share is final", () => {
  const cases = [
    [status("RUNNING", "RUNNING", "RUNNING"), undefined, "RUNNING"],
    [status("RUNNING"), undefined, null],
    [status("RUNNING", "RUNNING", "RESTARTING"), undefined, null],
    [status("RUNNING", "UNASSIGNED", "FAILED"), undefined, "FAILED"],
    [status("FAILED"), undefined, "FAILED"],
    [status("UNASSIGNED"), undefined, null],
    [status("PAUSED"), undefined, "PAUSED"],
    [status("PAUSED", "PAUSED"), "RUNNING", null],
    [status("STOPPED", "RUNNING"), "STOPPED", null],
  ] as const;
  for (const [given, target, expected] of cases) {
    assertEquals(outcomeOf(given, target).state, expected, JSON.stringify(given));
  }
});

Deno.test("connector commands: a Java worker's connectors are shown without progress", async () => {
  await using worker = new FakeWorker({
    "GET /": { commit: "abc" },
    "GET /connectors": { c: { status: status("RUNNING", "RUNNING", "UNASSIGNED") } },
    "GET /connectors/c/status": status("RUNNING", "RUNNING", "UNASSIGNED"),
    "GET /connectors/c/topics": 403,
    "PUT /connectors/c/resume": 202,
  });
  const connector = (...args: string[]) => run("connector", ...args, "--url", `${worker.url}/`);
  assertEquals(
    (await connector("list")).out,
    "NAME  TYPE  STATE    TASKS\nc     sink  RUNNING  1 RUNNING, 1 UNASSIGNED\n",
  );
  assertStringIncludes(
    (await connector("describe", "c")).out,
    "Topics: unknown\n\nTASK  STATE       WORKER\n",
  );
  const { code, err } = await connector("resume", "c", "--wait", "--timeout", "1");
  assertEquals([code, err], [
    1,
    "takhin: connector c: timed out after 1 s: task 1 is UNASSIGNED\n",
  ]);
});

Deno.test("connector list: a total is unknown if a task's broker did not report", async () => {
  const counters = { records_read: 5, records_written: 5, records_filtered: 0, records_skipped: 0 };
  const lag = { lag_records: 3, lag_bytes: null, lag_ms: null, retained_bytes: null };
  const report = {
    ...counters,
    ...lag,
    phase: null,
    dead_letters: 0,
    restarts: 1,
    last_error: null,
  };
  const both = status("RUNNING", "RUNNING", "RUNNING");
  await using worker = new FakeWorker({
    "GET /connectors": {
      a: { status: { ...both, name: "a" }, progress: [{ id: 0, ...report }, { id: 1, ...report }] },
      b: { status: { ...both, name: "b" }, progress: [{ id: 1, ...report }] },
    },
  });
  const { out } = await run("connector", "list", "--url", worker.url);
  assertEquals(out.replace(/ +/g, " ").split("\n").slice(1, 3), [
    "a sink RUNNING 2 RUNNING 10 6 records - 2",
    "b sink RUNNING 2 RUNNING unknown unknown - unknown",
  ]);
});

Deno.test("connector commands: a profile's key goes only to the profile's address", async () => {
  await using node = new FakeWorker({ "PUT /connect/connectors/c/pause": 202 });
  await using other = new FakeWorker({ "PUT /connectors/c/pause": 202 });
  await using directory = await TemporaryDirectory.create();
  const secret = directory.join("secret");
  await Deno.writeTextFile(secret, "s3cret\n");
  const takhin = (line: string) =>
    runWith({ environment: { XDG_CONFIG_HOME: directory.path } }, ...line.split(" "));
  await takhin(`profile create p -b 127.0.0.1:1 --http ${node.url} --api-key-file ${secret}`);
  await takhin("profile use p");
  assertEquals(
    (await takhin("connector pause c")).err,
    `Using ${node.url}/connect from profile p.\n`,
  );
  const basic = `--user alice --password-file ${secret}`;
  assertStringIncludes((await takhin(`connector pause c ${basic}`)).err, "--profile p");
  await takhin(`connector pause c --url ${other.url}`);
  await takhin(`connector pause c --url ${other.url} ${basic}`);
  assertEquals(
    [node, other].map(({ requests }) => requests.map(({ authorization }) => authorization)),
    [["Bearer s3cret"], [null, `Basic ${btoa("alice:s3cret")}`]],
  );
});

Deno.test("connector commands: offsets and config values keep all their digits", async () => {
  // A double cannot hold this number.
  const offsets = '{"offsets":[{"partition":{"server":"s"},"offset":{"lsn":9007199254740993}}]}';
  await using worker = new FakeWorker({
    "GET /connectors/c/offsets": offsets,
    "GET /connectors/c/status": status("STOPPED"),
    "PATCH /connectors/c/offsets": { message: "altered" },
    "PUT /connector-plugins/C/config/validate": { configs: [] },
  });
  await using directory = await TemporaryDirectory.create();
  const file = directory.join("input.json");
  const connector = (...args: string[]) => run("connector", ...args, "--url", worker.url);
  await Deno.writeTextFile(file, (await connector("offsets", "c", "--json")).out);
  assertEquals((await connector("set-offsets", "c", file, "--execute")).code, 0);
  assertEquals(worker.requests.at(-1)!.body, offsets);
  await Deno.writeTextFile(file, '{"connector.class":"C","n":9007199254740993}');
  assertEquals((await connector("validate", file, "--name", "c")).code, 0);
  assertStringIncludes(worker.requests.at(-1)!.body, '"n":"9007199254740993"');
});

Deno.test("connector commands: a response from another kind of server is reported", async () => {
  await using server = new FakeWorker({
    "GET /connectors": "<html>",
    "GET /connector-plugins": 401,
  });
  const list = await run("connector", "list", "--url", server.url);
  assertEquals(list.code, 1);
  assertStringIncludes(list.err, "not a Kafka Connect response");
  assertStringIncludes(
    (await run("connector", "plugins", "--url", server.url)).err,
    "--api-key-file",
  );
});

Deno.test("connector commands: invalid input sends no request, and shows no password", async () => {
  await using worker = new FakeWorker({});
  await using directory = await TemporaryDirectory.create();
  const file = directory.join("input.json");
  const cases: [command: string, content: string, message: string][] = [
    [`create ${file}`, '{"password": s3cret}', "is not valid JSON"],
    [`create ${file}`, "[]", "must contain a JSON object"],
    [`create ${file}`, '{"connector.class": "C"}', "has no name"],
    [`create ${file}`, '{"name": "c"}', "connector.class is missing"],
    [`create ${file}`, '{"name": "c", "topics": ["a"]}', '"topics" must be a string'],
    [`create ${file}`, '{"name": "c", "config": {}, "topics": "a"}', 'unknown field "topics"'],
    [`apply ${file}`, '{"name": "c", "config": {"name": "d"}}', "has two names"],
    ["create --name c --set connector.class=C --state off", "", "not a valid state"],
    ["create - --user alice", "", "use --password-file"],
    ["create", "", "missing argument"],
    [`set-offsets c ${file}`, '{"offsets": []}', "at least one entry"],
    ["alter c --set a=1 --unset a", "", "in both --set and --unset"],
    ["delete ..", "", "not a valid name"],
    ["pause c --timeout 5", "", "requires --wait"],
    [`list --http ${worker.url}`, "", "cannot be combined"],
    [`list --url ${worker.url.replace("//", "//alice:s3cret@")}`, "", "without a user or password"],
  ];
  for (const [command, content, message] of cases) {
    await Deno.writeTextFile(file, content);
    const url = command.includes("--url") ? [] : ["--url", worker.url];
    const { code, err } = await run("connector", ...command.split(" "), ...url);
    assertEquals(code, 2, `${command}: ${err}`);
    assert(err.includes(message) && !err.includes("s3cret"), `${command}: ${err}`);
  }
  assertEquals(worker.requests, []);
});
