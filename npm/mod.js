/**
 * `startBroker` and `startCluster` for Node and Bun. They run the broker in a Deno child process
 * that exits with this process. On Deno, the package exports the in-process broker instead (see
 * `exports` in `package.json`).
 */
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { denoCommand, startFailure } from "./runtime.js";

/** The configuration is invalid. The message names the key and explains how to fix it. */
export class ConfigError extends Error {
  name = "ConfigError";
}

/** The broker failed to listen on an address. */
export class ListenError extends Error {
  name = "ListenError";
}

const ERRORS = { ConfigError, ListenError };

function errorFrom({ name, message }) {
  const error = new (ERRORS[name] ?? Error)(message);
  error.name = name;
  return error;
}

const SILENT = { level: "silent", debug() {}, info() {}, warn() {}, error() {} };

const asyncDispose = Symbol.asyncDispose ?? Symbol.for("Symbol.asyncDispose");

export class Broker {
  #embedded;

  constructor(started, embedded) {
    Object.assign(this, started);
    this.#embedded = embedded;
    this.ended = embedded.ended;
  }

  /** Shuts the broker down gracefully. */
  close() {
    return this.#embedded.close();
  }

  [asyncDispose]() {
    return this.close();
  }
}

export class Cluster {
  #embedded;

  constructor(started, embedded) {
    Object.assign(this, started);
    this.running = started.nodeIds;
    this.#embedded = embedded;
  }

  async #request(action, nodeId) {
    const { running, error } = await this.#embedded.request({ action, nodeId });
    this.running = running;
    if (error !== null) throw errorFrom(error);
  }

  /** Stops a node immediately, to simulate a crash. */
  kill(nodeId) {
    return this.#request("kill", nodeId);
  }

  /** Performs a controlled shutdown of a node. */
  stop(nodeId) {
    return this.#request("stop", nodeId);
  }

  /** Restarts a stopped node. */
  start(nodeId) {
    return this.#request("start", nodeId);
  }

  /** Stops all nodes. */
  close() {
    return this.#embedded.close();
  }

  [asyncDispose]() {
    return this.close();
  }
}

/** The child process that runs a broker or a cluster. */
class Embedded {
  #input;
  #pending = new Map();
  #lastId = 0;

  constructor(input, ended, closed) {
    this.#input = input;
    this.ended = ended;
    this.closed = closed;
    ended.then((error) => {
      for (const { reject } of this.#pending.values()) reject(error);
    });
  }

  send(line) {
    this.#input.write(`${JSON.stringify(line)}\n`);
  }

  /** Sends a request and resolves with its response. */
  request(request) {
    const id = ++this.#lastId;
    const response = withResolvers();
    this.#pending.set(id, response);
    this.send({ id, ...request });
    return response.promise;
  }

  onResponse(response) {
    this.#pending.get(response.id).resolve(response);
    this.#pending.delete(response.id);
  }

  close() {
    this.#input.end();
    return this.closed;
  }
}

/**
 * Spawns the child with a `StartRequest` (see `messages.ts`). Resolves with the `Broker` or
 * `Cluster` when it is ready for clients.
 */
async function embed(request, logger, signal) {
  const { command, args, env } = denoCommand("embedded.js");
  const child = spawn(command, args, { env, stdio: ["pipe", "pipe", "pipe"] });
  const { promise: started, resolve: start, reject: rejectStart } = withResolvers();
  const { promise: closed, resolve: close, reject: fail } = withResolvers();
  const { promise: ended, resolve: end } = withResolvers();
  // Avoid unhandled rejections if the caller does not await these promises.
  for (const each of [started, closed]) each.catch(() => {});

  let stderrTail = "";
  child.stderr.setEncoding("utf8").on("data", (text) => {
    stderrTail = (stderrTail + text).slice(-4096);
  });
  child.stdin.on("error", () => {}); // The child has exited. The "close" event reports why.
  const embedded = new Embedded(child.stdin, ended, closed);
  embedded.send({ ...request, logLevel: logger.level ?? "info" });
  signal?.addEventListener("abort", () => child.stdin.end());

  let isClosed = false;
  const failed = (error) => {
    rejectStart(error);
    if (!isClosed) fail(error);
    end(error);
  };
  createInterface({ input: child.stdout }).on("line", (line) => {
    const message = JSON.parse(line);
    switch (message.kind) {
      case "log":
        return logger[message.level](message.message, message.fields);
      case "started":
        return start(new Broker(message.broker, embedded));
      case "cluster started":
        return start(new Cluster(message.cluster, embedded));
      case "done":
        return embedded.onResponse(message);
      case "failed":
        return failed(errorFrom(message.error));
      case "closed":
        isClosed = true;
        return close();
    }
  });
  child.on("error", (error) => failed(startFailure(error)));
  child.on("close", (code, exitSignal) => {
    if (!isClosed) {
      failed(
        new Error(
          `the broker process exited unexpectedly (${exitSignal ?? code}): ${stderrTail.trim()}`,
        ),
      );
    }
  });
  return await started;
}

export function startBroker({ config = {}, temporary = false, logger = SILENT, signal } = {}) {
  return embed({ config, temporary }, logger, signal);
}

export function startCluster({ nodes = 3, config = {}, logger = SILENT } = {}) {
  return embed({ nodes, config }, logger);
}

/** A polyfill for `Promise.withResolvers`, which requires Node 22. */
function withResolvers() {
  const parts = {};
  parts.promise = new Promise((resolve, reject) => Object.assign(parts, { resolve, reject }));
  return parts;
}
