/**
 * The load generator. It runs as a separate process, so that its CPU time and garbage collection
 * are not attributed to the broker. Takes a `Spec` as JSON and prints the result as one line of
 * JSON.
 */
import { consume } from "./consume.ts";
import { endToEnd } from "./end_to_end.ts";
import { openIdle } from "./idle.ts";
import { probe } from "./probe.ts";
import { produce } from "./produce.ts";
import type { Spec } from "./spec.ts";

async function work(spec: Spec): Promise<unknown> {
  switch (spec.mode) {
    case "endToEnd":
      return await endToEnd(spec);
    case "produce":
      return await produce(spec);
    case "probe":
      return await probe(spec);
    case "consume":
      return await consume(spec);
    case "idle":
      return { open: (await openIdle(spec)).length };
  }
}

const spec: Spec = JSON.parse(Deno.args[0]);
const result = await work(spec);
if (result !== undefined) console.log(JSON.stringify(result));
if (spec.mode === "idle") { for await (const _ of Deno.stdin.readable); }
Deno.exit(0);
