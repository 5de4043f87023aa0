/** What MinIO and the emulators of Google Cloud Storage and Azure Blob Storage have in common. */

export interface StoreServerOptions {
  /** Where the server's directory is created (default: the system's temporary directory). */
  readonly parent?: string;
  /** Serves HTTPS with this key and certificate for 127.0.0.1, which `authority` signed. All PEM. */
  readonly tls?: { readonly key: string; readonly certificate: string; readonly authority: string };
}

export interface StoreServer extends AsyncDisposable {
  /** An empty bucket or container. */
  readonly bucket: string;
  /** The bucket's URL, without a trailing slash. */
  readonly url: string;
  readonly endpoint: string;
  /** The environment of a client. */
  readonly env: Readonly<Record<string, string>>;
  /** Stops the server and deletes its data. */
  close(): Promise<void>;
}
