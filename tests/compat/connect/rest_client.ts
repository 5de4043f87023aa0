/** Calls the REST API of Kafka Connect or of Takhin. */
import { eventually } from "../../../lib/testing/wait.ts";

const CALL_TIMEOUT_MS = 60_000;

export interface RestResponse {
  readonly status: number;
  readonly text: string;
  readonly headers: Headers;
}

export class RestClient {
  constructor(readonly url: string) {}

  /** Sends a string body as it is, and any other as JSON. */
  async call(
    method: string,
    path: string,
    body?: unknown,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<RestResponse> {
    const response = await fetch(this.url + path, {
      method,
      headers: { "content-type": "application/json", ...headers },
      body: body === undefined || typeof body === "string" ? body : JSON.stringify(body),
      signal: AbortSignal.timeout(CALL_TIMEOUT_MS),
    });
    return { status: response.status, text: await response.text(), headers: response.headers };
  }

  /** Polls a path until the response body matches. */
  waitFor(path: string, pattern: RegExp): Promise<RestResponse> {
    return eventually(`GET ${path} matches ${pattern}`, async (observe) => {
      const response = await this.call("GET", path);
      observe(`${response.status} ${response.text}`);
      return pattern.test(response.text) ? response : undefined;
    });
  }
}
