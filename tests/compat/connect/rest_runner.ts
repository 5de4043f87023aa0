/** Sends a case to one server, and reduces the response to the parts that both servers must agree on. */
import { eventually } from "../../../lib/testing/wait.ts";
import type { RestCase } from "./rest_cases.ts";
import type { RestClient, RestResponse } from "./rest_client.ts";

/** Kafka Connect rejects changes with this message until its group is stable. */
const REBALANCING = /rebalance|stale configuration|conflicting operation/i;

export function sendCase(
  client: RestClient,
  directory: string,
  { request, body, headers, until }: RestCase,
): Promise<RestResponse> {
  const [method, path] = request.split(" ");
  if (until !== undefined) return client.waitFor(path, until);
  const text = (typeof body === "string" ? body : JSON.stringify(body))?.replaceAll(
    "DIR",
    directory,
  );
  return eventually(`${request} is accepted`, async (observe) => {
    const response = await client.call(method, path, text, headers);
    observe(response.text);
    return response.status >= 409 && REBALANCING.test(response.text) ? undefined : response;
  });
}

// deno-lint-ignore no-explicit-any -- each view knows the shape of its responses.
type Body = any;

/** Their defaults depend on the Java worker's config. */
const WORKER_KEYS = /converter$|\.version$|deadletterqueue\.topic\.replication/;

const comparedConfigs = (body: Body) =>
  body.configs.filter(({ value }: Body) => !WORKER_KEYS.test(value.name));

const VIEWS: Readonly<Record<NonNullable<RestCase["view"]>, (body: Body) => unknown>> = {
  "none": () => null,
  "states": ({ connector, tasks }) => [connector, ...tasks].map(({ state }) => state).join(),
  "without problems": (body) => ({
    ...body,
    tasks: body.tasks.map((task: Body) => ({ ...task, problems: undefined })),
  }),
  "first line": ({ message }) => message.split(/, available|\n/)[0],
  "plugins": (body) =>
    body.filter((plugin: Body) => /^org\.apache\.kafka\.connect\.(?!mirror)/.test(plugin.class))
      .map((plugin: Body) => `${plugin.type} ${plugin.class} ${Object.keys(plugin)}`),
  "definitions": (body) =>
    body.map((key: Body) => {
      const defaultValue = WORKER_KEYS.test(key.name) ? "" : key.default_value;
      // Takhin's file connectors cannot use standard input and output.
      const isRequired = key.required || key.name === "file";
      return `${key.name} ${key.type} ${isRequired} ${defaultValue} ${Object.keys(key)}`;
    }),
  "validation": (body) => ({
    ...body,
    configs: comparedConfigs(body)
      .map(({ value }: Body) => `${value.name}=${value.value} ${Object.keys(value)}`),
  }),
  "invalid keys": (body) =>
    body.configs.flatMap(({ value }: Body) => value.errors.length > 0 ? value.name : []),
  "errors": (body) =>
    body.configs === undefined ? body : {
      name: body.name,
      error_count: body.error_count,
      errors: body.configs.flatMap(({ value }: Body) =>
        value.errors.map((error: string) => `${value.name}: ${error}`)
      ),
    },
};

/** The fields that identify a server or its code. */
const VARYING = ["worker_id", "kafka_cluster_id", "commit", "version", "trace"];

/** Sorts what Java keeps in hash order, and hides what identifies a server. */
function normalize(name: string, value: unknown): unknown {
  if (VARYING.includes(name)) return typeof value;
  if (Array.isArray(value)) {
    return value.every((each) => typeof each === "string") ? value.toSorted() : value;
  }
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1));
}

export function describeResponse(
  { status, text, headers }: RestResponse,
  directory: string,
  { request, view }: RestCase,
): string {
  const body = text === "" || view === "none"
    ? null
    : JSON.parse(text.replaceAll(directory, "DIR"));
  // The response to a write lists the tasks of some moment during the reconfiguration.
  if (!request.startsWith("GET") && body?.config !== undefined) body.tasks = typeof body.tasks;
  const location = headers.get("location");
  const path = location && decodeURIComponent(new URL(location).pathname);
  const compared = view === undefined ? body : VIEWS[view](body);
  return JSON.stringify({ status, location: path, body: compared }, normalize, 1);
}
