/** The context of one proxy request, passed to its operation. */
import type { ClusterClient } from "../../../client/cluster.ts";
import type { HttpContext, ServiceHost } from "../../host.ts";
import { bodyBytes, decodeBody, parseBody } from "./body.ts";
import { notFound, payloadError } from "./errors.ts";
import { Links } from "./links.ts";

export interface CallOptions {
  readonly serviceHost: ServiceHost;
  readonly httpContext: HttpContext;
  readonly request: Request;
  /** The decoded path parameters. */
  readonly path: Readonly<Record<string, string>>;
  /** The negotiated media types of the request and the response. */
  readonly bodyType: string;
  readonly responseType: string;
}

export class Call implements Disposable {
  private openedClient: ClusterClient | null = null;

  constructor(private readonly options: CallOptions) {}

  get serviceHost(): ServiceHost {
    return this.options.serviceHost;
  }

  get httpContext(): HttpContext {
    return this.options.httpContext;
  }

  get request(): Request {
    return this.options.request;
  }

  get bodyType(): string {
    return this.options.bodyType;
  }

  get responseType(): string {
    return this.options.responseType;
  }

  /** A client that acts as the caller. It is closed when the operation returns. */
  get client(): ClusterClient {
    return this.openedClient ??= this.serviceHost.clientOf(this.httpContext.caller);
  }

  /** Builds URLs from the origin that the client used. */
  get links(): Links {
    const { url, base } = this.httpContext;
    return new Links(`${url.origin}${base}`);
  }

  param(name: string): string {
    return this.options.path[name];
  }

  /** Returns an integer path parameter. Throws a 404 error if it is not an integer. */
  intParam(name: string): number {
    const text = this.param(name);
    if (!/^[+-]?\d{1,10}$/.test(text)) throw notFound();
    return Number(text);
  }

  query(name: string): string | null {
    return this.httpContext.url.searchParams.get(name);
  }

  /**
   * Returns the parsed body, or undefined if it is empty. Throws an `HttpError` for invalid JSON.
   */
  async json(): Promise<unknown> {
    const text = decodeBody(await bodyBytes(this.request));
    return text.trim() === "" ? undefined : parseBody(text) ?? undefined;
  }

  /** Like `json`, but throws if the body is empty. */
  async requiredJson(reason = "Null input provided. Data is required."): Promise<unknown> {
    const body = await this.json();
    if (body === undefined) throw payloadError(reason);
    return body;
  }

  [Symbol.dispose](): void {
    this.openedClient?.close();
  }
}
