/** The bucket settings that sinks have in common. Each sink reads them from its own config keys. */

/** A sink's config key for each setting, for use in errors. */
export interface BucketConfigKeys {
  readonly bucket: string;
  readonly prefix: string;
  readonly region: string;
  readonly endpoint: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken: string;
}

export interface CredentialsConfig {
  readonly configKeys: BucketConfigKeys;
  /** Null if it is not set, which differs from an empty value. */
  readonly accessKeyId: string | null;
  readonly secretAccessKey: string | null;
  readonly sessionToken: string;
}

export interface BucketConfig extends CredentialsConfig {
  readonly bucket: string;
  readonly region: string;
  /** Empty for the default. */
  readonly endpoint: string;
  readonly putHeaders: Readonly<Record<string, string>>;
  /** The IAM actions that the sink needs, for use in errors. */
  readonly permissions: string;
}
