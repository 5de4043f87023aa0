/** The part of `pg` that `connection.ts` uses. */
import type { Buffer } from "node:buffer";
import type { Duplex } from "node:stream";

export interface ClientOptions {
  readonly host: string;
  readonly password: () => string;
  readonly ssl: false;
  readonly sslnegotiation: "postgres";
  readonly stream: () => Duplex;
  readonly types: { getTypeParser(): (text: string) => string };
}

export interface Result {
  readonly rows: Record<string, string | null>[];
  readonly rowCount: number | null;
}

/** A query that handles the server's messages itself. */
export interface Submittable {
  submit(connection: { query(sql: string): void }): void;
  handleCommandComplete(): void;
  handleReadyForQuery(): void;
  handleError(error: Error): void;
}

export class Client {
  constructor(options: ClientOptions);
  readonly connection: {
    sendCopyFromChunk(chunk: Buffer): void;
    on(event: "readyForQuery", listener: (message: { status: "I" | "T" | "E" }) => void): void;
  };
  getStartupConf(): Record<string, string>;
  on(event: "error", listener: (error: Error) => void): void;
  connect(): Promise<unknown>;
  /** Several statements return several results. */
  query(sql: string, values?: readonly unknown[]): Promise<Result | Result[]>;
  query(query: Submittable): void;
  end(): Promise<void>;
}

export class DatabaseError extends Error {
  readonly code?: string;
  readonly column?: string;
  readonly constraint?: string;
}
