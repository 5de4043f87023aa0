/** The history of an application's schema. */

export interface Migration {
  /** The release of store/models.py to which Django migrates first. */
  readonly release?: number;
  /** A script for `psql`, with the migration or the first writes that use it. */
  readonly sql?: string;
}

export interface Application {
  readonly name: string;
  /** Runs before the connectors exist. */
  readonly initial: Migration;
  /** Migrations that must cause no stop and no alarm. */
  readonly routine: Readonly<Record<string, Migration>>;
  /** Later migrations, each of which may need one remedy. */
  readonly others: Readonly<Record<string, Migration>>;
}
