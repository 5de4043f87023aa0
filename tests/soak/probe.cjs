/**
 * Reports the memory of a node and its child processes, without any product code.
 * `NODE_OPTIONS=--require` loads it into `deno run`, and accepts only CommonJS.
 */
const process = require("node:process");
const v8 = require("node:v8");

const { NODE_OPTIONS, DENO_V8_FLAGS, SOAK_PROBES } = process.env;

/** Two collections in a row could block a broker on a busy machine for long enough to demote it. */
const COLLECTION_GAP_MS = 300;

/** Returns for how long it has blocked the process. */
function collectGarbage() {
  const startMs = performance.now();
  globalThis.gc();
  return Math.round(performance.now() - startMs);
}

/** The harness leaves a request in `PID.request`, sends the signal, and waits for `PID.json`. */
async function respond() {
  const path = `${SOAK_PROBES}/${Deno.pid}`;
  const { snapshot, leakBytes } = JSON.parse(Deno.readTextFileSync(`${path}.request`));
  if (leakBytes > 0) (globalThis.plantedLeak ??= []).push(new Array(leakBytes / 8).fill(0.5));
  const firstPauseMs = collectGarbage();
  await new Promise((resolve) => setTimeout(resolve, COLLECTION_GAP_MS));
  // The second collection waits until the buffers that the first one found are freed.
  const pauseMs = Math.max(firstPauseMs, collectGarbage());
  // V8 optimizes rarely called functions for hours. Their code and its metadata are in these spaces.
  const heapBytes = v8.getHeapSpaceStatistics()
    .filter((space) => !/code|trusted/.test(space.space_name))
    .reduce((total, space) => total + space.space_used_size, 0);
  const { external: externalBytes, rss: residentBytes } = Deno.memoryUsage();
  const usage = { heapBytes, externalBytes, residentBytes, pauseMs };
  Deno.writeTextFileSync(`${path}.partial`, JSON.stringify(usage));
  if (snapshot) v8.writeHeapSnapshot(`${SOAK_PROBES}/${snapshot}.heapsnapshot`);
  Deno.renameSync(`${path}.partial`, `${path}.json`);
}

// The npm package's launcher runs on Node.js, and loads this file too.
if (typeof Deno !== "undefined") {
  Deno.addSignalListener("SIGURG", respond);
  // The service process is started without the permission to write files, and also revokes it.
  const revoke = Deno.permissions.revokeSync.bind(Deno.permissions);
  Deno.permissions.revokeSync = (permission) =>
    permission.name === "write" ? Deno.permissions.querySync(permission) : revoke(permission);
  // A node clears the environment of its child processes.
  Deno.Command = class extends Deno.Command {
    constructor(program, { args = [], env, ...options } = {}) {
      const isReadOnly = args.includes("--service-process");
      super(program, {
        ...options,
        args: isReadOnly ? args.toSpliced(1, 0, `--allow-write=${SOAK_PROBES}`) : args,
        env: { ...env, NODE_OPTIONS, DENO_V8_FLAGS, SOAK_PROBES },
      });
    }
  };
}
