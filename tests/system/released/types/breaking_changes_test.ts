/** Plants changes in the recorded types of a release, to test the comparison itself. */
import { assert, assertEquals } from "../../../../lib/testing/assert.ts";
import { readTestText } from "../../../../lib/testing/testdata.ts";
import { breakingChanges } from "./breaking_changes.ts";
import { parseDeclarations } from "./declarations.ts";
import { LIBRARY_CREATED } from "./library_created.ts";
import type { PublishedTypes } from "./published_types.ts";

/** In the replacement, `$&` is the replaced text. An edit without a report is compatible. */
type Edit = readonly [text: string, replacement: string, report?: string];

const EDITS: Readonly<Record<string, readonly Edit[]>> = {
  "takhin": [
    ["export function startCluster", "$&2", "startCluster: removed"],
    ["export class ListenError", "export interface ListenError", "ListenError: removed"],
    ["ConfigError extends Error", "ConfigError", "class heading: changed"],
    ["options?: StartOptions", "options: StartOptions", "parameter 1: now required"],
    ["kill(nodeId: number", "kill(nodeId: 1 | 2", "no longer includes number"],
    ["kill(nodeId: number", "$&, force: boolean", "parameter 2: new and required"],
    ["kill(", "private $&", "kill: removed"],
    ["nodeIds: number[]", "nodeIds: readonly number[]", "nodeIds: changed"],
    ["interface Logger {", "$& trace(): void;", "trace: new and required"],
    ["Promise<Broker>", "Promise<Broker | null>", "result: widened by null"],
    ["kill(nodeId: number", "kill(id: number | string, force?: boolean"],
    ["class Broker {", "$& readonly rack: string;"],
    ["export class Broker", "export function version(): string; $&"],
    ["private constructor", "constructor"],
  ],
  "takhin/queue": [
    ["readonly backoffMs?: number;", "", "backoffMs: removed"],
    ["readonly ca?: string;", "", "TlsOptions > ca: removed"],
    [", TlsOptions }", " }", "TlsOptions: removed"],
    ['"PLAIN" | ', "", "SaslOptions: no longer includes"],
    [" extends ConnectionOptions", "", "bootstrapServers: removed"],
    ["interface AddOptions {", "$& delay: number;", "delay: new and required"],
    ["deliveryCount:", "deliveryCount?:", "deliveryCount: now optional"],
    ["value: Uint8Array | null", "$& | string", "decode > parameter 1: widened"],
    [", job?: JobInfo", "", "onError > parameter 2: removed"],
    ["=> unknown", "=> Promise<void>", "Handler > result: changed"],
    ["Queue<T = unknown>", "Queue<T>", "class heading: changed"],
    ["export class Queue", "export abstract class Queue", "class heading: changed"],
    ["(topic: string, options?", "(topic: string, options", "parameter 2: now required"],
    ["RejectError extends Error {", "$& constructor(code: number);", "constructor: changed"],
    ["interface AddOptions {", "$& delay?: number;"],
    ["interface JobInfo extends JobPosition {", "$& epoch: number;"],
    ['"PLAIN" | ', '$& "OTHER" | '],
    ["onCompleted?: (job: Job<T>", "$&, result: unknown"],
  ],
  "takhin/connect": [
    ["flush?()", "flush()", "flush: now required"],
    ["defineSink<const K", "defineSink<K", "type parameter 1: changed"],
    ["int: number;", "int: number | bigint;", "int: widened by bigint"],
    ["? null : never", "? undefined : never", "Config: changed"],
    ["readonly trim?: boolean;", "", "ConfigKey: no longer includes"],
    ["readonly taskId: number;", "", "taskId: removed"],
    ["readonly taskId: number;", "$& readonly nodeId: number;"],
    ["readonly trim?: boolean;", "$& readonly pattern?: string;"],
    ["interface SinkTask {", "$& pause?(): void;"],
  ],
  "takhin/streams": [
    ["filter(predicate: Callback<K, V, W, boolean>): Stream<K, V, W>;", "", "filter: removed"],
    ["final(): Stream<K, V", "$& | null", "final > result: widened by null"],
    ["row: T, key: K)", "row: T | null, key: K)", "parameter 2: widened by null"],
    ['| "recovering"', '$& | "paused"', "state: widened"],
    ['| "recovering"', "", "state: no longer includes"],
    [' | "d"}', "}", "Duration: no longer includes"],
    ["interface Materialized<V> {", "$& cache?: boolean;", "cache: new and required"],
    ["interface Codec<T", "$&, U", "type parameter 2: new and required"],
    ["Queries, AsyncDisposable", "Queries", "extends AsyncDisposable: removed"],
    ["cancel(): void", "readonly cancel: () => void", "cancel: now readonly"],
    ["interface Stream<K, V, W = void> {", "$& skip(count: number): Stream<K, V, W>;"],
    ["describe(): string;", '$& describe(format: "json"): object;'],
    ["interface Metrics {", "$& readonly skipped: number;"],
    ["interface Codec<T", "$&, U = T"],
    ['"earliest" | "latest"', "$& | Date"],
  ],
};

for (const [specifier, edits] of Object.entries(EDITS)) {
  Deno.test(`breakingChanges() reports breaks planted in ${specifier}, and accepts additions`, async () => {
    const types: PublishedTypes = JSON.parse(await readTestText("released/260a153/types.json.gz"));
    const files = types[specifier];
    const released = parseDeclarations(files);
    for (const [text, replacement, report] of edits) {
      assert(files.some((file) => file.includes(text)), `text not found: ${text}`);
      const edited = parseDeclarations(files.map((file) => file.replace(text, replacement)));
      const changes = breakingChanges(released, edited, LIBRARY_CREATED[specifier]);
      if (report === undefined) assertEquals(changes, [], replacement);
      else assert(changes.some((each) => each.includes(report)), `"${report}" not in [${changes}]`);
    }
  });
}
