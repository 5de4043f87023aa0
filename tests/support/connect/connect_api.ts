/** A client of the Kafka Connect REST API that waits for the states that tests expect. */
import { waitFor } from "../../../lib/testing/wait.ts";
import type { ConnectorStatus, TaskStateInfo } from "../../../services/connect/core/statuses.ts";
import type { AuthHeaders } from "../credentials.ts";

export type ConnectorConfig = Readonly<Record<string, string>>;

export interface ApiResponse<T> {
  readonly status: number;
  /** Null if the response is empty. */
  readonly body: T;
}

export const POLL = { intervalMs: 25 };

export class ConnectApi {
  /** @param url Such as `http://127.0.0.1:8080/connect`. */
  constructor(readonly url: string, private readonly headers: AuthHeaders = {}) {}

  async send<T = unknown>(method: string, path: string, body?: unknown): Promise<ApiResponse<T>> {
    const response = await fetch(this.url + path, {
      method,
      headers: { ...this.headers, "content-type": "application/json" },
      body: body === undefined ? undefined : JSON.stringify(body),
    });
    return { status: response.status, body: JSON.parse(await response.text() || "null") };
  }

  /** Returns the body. Throws unless the request succeeds. */
  async call<T = unknown>(method: string, path: string, body?: unknown): Promise<T> {
    const response = await this.send<T>(method, path, body);
    if (response.status < 300) return response.body;
    throw new Error(`${method} ${path}: ${response.status} ${JSON.stringify(response.body)}`);
  }

  /** Creates the connector, or replaces its config. */
  async put(name: string, config: ConnectorConfig): Promise<void> {
    await this.call("PUT", `/connectors/${encodeURIComponent(name)}/config`, config);
  }

  async delete(name: string): Promise<void> {
    await this.call("DELETE", `/connectors/${encodeURIComponent(name)}`);
  }

  status(name: string): Promise<ConnectorStatus> {
    return this.call("GET", `/connectors/${encodeURIComponent(name)}/status`);
  }

  /** Waits until a task has the state. Throws its trace if it fails instead. */
  waitForTask(name: string, state: TaskStateInfo["state"], task = 0): Promise<TaskStateInfo> {
    const poll = async () => {
      const found = (await this.status(name)).tasks[task];
      if (found?.state === state) return found;
      if (found?.state === "FAILED") throw new Error(`task ${task} of ${name}: ${found.trace}`);
    };
    return waitFor(poll, `task ${task} of ${name} to be ${state}`, POLL);
  }
}
