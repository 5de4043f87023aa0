/** The connection options of Takhin's JavaScript libraries. */

export interface TlsOptions {
  /** The CAs that may sign the brokers' certificates, as PEM (default: the runtime's CAs). */
  readonly ca?: string;
  /** The client's certificate chain and private key for mutual TLS, as PEM. */
  readonly cert?: string;
  readonly key?: string;
  /** Decrypts `key`. */
  readonly passphrase?: string;
  /** The name that is sent with SNI, and that every broker's certificate must have (default: the broker's host). */
  readonly servername?: string;
}

export type SaslOptions =
  | {
    readonly mechanism: "PLAIN" | "SCRAM-SHA-256" | "SCRAM-SHA-512";
    readonly username: string;
    readonly password: string;
  }
  | {
    readonly mechanism: "OAUTHBEARER";
    /** Returns a valid access token. It is called for each new connection and each re-authentication. */
    readonly token: () => string | Promise<string>;
  };

export interface ConnectionOptions {
  /** Comma-separated `host:port` addresses (default: `localhost:9092`). */
  readonly bootstrapServers?: string;
  /** Identifies the application in the broker's logs, metrics and quotas. */
  readonly clientId?: string;
  /** Enables TLS. The broker's certificate and host name are always verified. */
  readonly tls?: boolean | TlsOptions;
  readonly sasl?: SaslOptions;
}

/** How record batches are compressed. A topic's `max.message.bytes` applies after compression. */
export type CompressionType = "none" | "gzip" | "snappy" | "lz4" | "zstd";
