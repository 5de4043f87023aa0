/** A request to the proxy, as its operations see it. */
import type { ClusterClient } from "../../../client/cluster.ts";
import type { ServiceHost, Visit } from "../../host.ts";
import { bodyBytes, decodeBody, parseBody } from "./body.ts";
import { notFound, payloadError } from "./errors.ts";
import { Links } from "./links.ts";

export interface CallOptions {
  readonly surface: ServiceHost;
  readonly visit: Visit;
  readonly request: Request;
  /** The parts of the path that have names, decoded. */
  readonly path: Readonly<Record<string, string>>;
  /** The forms that the body has and the answer gets. */
  readonly bodyType: string;
  readonly answerType: string;
}

export class Call implements Disposable {
  private opened: ClusterClient | null = null;

  constructor(private readonly options: CallOptions) {}

  get surface(): ServiceHost {
    return this.options.surface;
  }

  get visit(): Visit {
    return this.options.visit;
  }

  get request(): Request {
    return this.options.request;
  }

  get bodyType(): string {
    return this.options.bodyType;
  }

  get answerType(): string {
    return this.options.answerType;
  }

  /** Asks the cluster in the name of whoever asks the proxy; until there is an answer. */
  get client(): ClusterClient {
    return this.opened ??= this.surface.clientOf(this.visit.asker);
  }

  /** Addresses as the client has to write them. */
  get links(): Links {
    const { url, base } = this.visit;
    return new Links(`${url.origin}${base}`);
  }

  part(name: string): string {
    return this.options.path[name];
  }

  /** A part of the path that is a whole number; where it is none, the path leads to nothing. */
  number(name: string): number {
    const text = this.part(name);
    if (!/^[+-]?\d{1,10}$/.test(text)) throw notFound();
    return Number(text);
  }

  query(name: string): string | null {
    return this.visit.url.searchParams.get(name);
  }

  /** The body; undefined where there is none. Throws an `HttpError` for what is no JSON. */
  async json(): Promise<unknown> {
    const text = decodeBody(await bodyBytes(this.request));
    return text.trim() === "" ? undefined : parseBody(text) ?? undefined;
  }

  /** As `json`; throws where there is no body. */
  async requiredJson(why = "Null input provided. Data is required."): Promise<unknown> {
    const body = await this.json();
    if (body === undefined) throw payloadError(why);
    return body;
  }

  [Symbol.dispose](): void {
    this.opened?.close();
  }
}
