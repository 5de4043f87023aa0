/** Migrations in the SQL that Active Record uses, and the upkeep of a partitioned table. */
import type { Application } from "./application.ts";
import { BUSY_COLUMNS } from "./writer.ts";

export const RAILS: Application = {
  name: "Rails",
  initial: {
    sql: `
      CREATE TABLE schema_migrations (version character varying NOT NULL PRIMARY KEY);
      CREATE TYPE mood AS ENUM ('calm');
      CREATE TABLE posts (id bigserial PRIMARY KEY, ${BUSY_COLUMNS}, title character varying(20),
        mood mood NOT NULL DEFAULT 'calm', score character varying, updated_at timestamp(6));
      CREATE UNIQUE INDEX index_posts_on_token ON posts (token);
      CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql
        AS 'BEGIN NEW.updated_at = clock_timestamp(); RETURN NEW; END';
      CREATE TRIGGER touch BEFORE UPDATE ON posts FOR EACH ROW EXECUTE FUNCTION touch();
      CREATE VIEW titles AS SELECT title FROM posts;
      INSERT INTO posts (token, title, score) VALUES ('seed1', 'First', '01'), ('seed2', NULL, '2');
      CREATE TABLE visits (id bigserial, day date, ${BUSY_COLUMNS}, PRIMARY KEY (id, day))
        PARTITION BY RANGE (day);
      CREATE TABLE visits_1 PARTITION OF visits FOR VALUES FROM ('2030-01-01') TO ('2030-02-01');
      INSERT INTO visits (day, token) VALUES ('2030-01-05', 'seed1')`,
  },
  routine: {
    "add_column, create_table and add_reference": {
      sql: `
        BEGIN;
        ALTER TABLE posts ADD state character varying DEFAULT 'draft' NOT NULL;
        ALTER TABLE posts ADD likes integer DEFAULT 0, ADD labels text[] DEFAULT '{}';
        ALTER TABLE posts ADD uuid uuid DEFAULT gen_random_uuid() NOT NULL;
        CREATE TABLE authors (id bigserial NOT NULL PRIMARY KEY, ${BUSY_COLUMNS});
        INSERT INTO authors (token) VALUES ('seed1');
        ALTER TABLE posts ADD author_id bigint;
        ALTER TABLE posts ADD CONSTRAINT fk_rails_1 FOREIGN KEY (author_id) REFERENCES authors (id);
        INSERT INTO schema_migrations VALUES ('1');
        COMMIT;
        UPDATE posts SET author_id = 1, likes = NULL WHERE id = 1`,
    },
    "change_column_null, a longer limit, a wider unique index and add_enum_value": {
      sql: `
        BEGIN;
        DROP VIEW titles;
        ALTER TABLE posts ALTER COLUMN title TYPE character varying(100);
        CREATE VIEW titles AS SELECT title FROM posts;
        UPDATE posts SET title = '' WHERE title IS NULL;
        ALTER TABLE posts ALTER COLUMN title SET NOT NULL, ALTER COLUMN state SET DEFAULT 'new';
        ALTER TABLE posts ADD CONSTRAINT chk_rails_1 CHECK (likes >= 0) NOT VALID;
        COMMIT;
        ALTER TABLE posts VALIDATE CONSTRAINT chk_rails_1;
        CREATE UNIQUE INDEX CONCURRENTLY index_posts_on_token_and_mood ON posts (token, mood);
        DROP INDEX CONCURRENTLY index_posts_on_token;
        ALTER TYPE mood ADD VALUE 'angry' BEFORE 'calm';
        INSERT INTO posts (token, title, mood) VALUES ('seed1', repeat('t', 100), 'angry')`,
    },
    "create and attach partitions": {
      sql: `
        CREATE TABLE visits_2 PARTITION OF visits FOR VALUES FROM ('2030-02-01') TO ('2030-03-01');
        INSERT INTO visits (day, token) VALUES ('2030-02-05', 'seed2');
        BEGIN;
        CREATE TABLE visits_3 (LIKE visits INCLUDING ALL);
        INSERT INTO visits_3 (day, token) VALUES ('2030-03-05', 'seed3');
        ALTER TABLE visits ATTACH PARTITION visits_3 FOR VALUES FROM ('2030-03-01') TO ('2030-04-01');
        COMMIT`,
    },
    "vacuum tables and partitions": { sql: "VACUUM FULL posts, visits" },
  },
  others: {
    "change_column with a cast": {
      sql: "ALTER TABLE posts ALTER COLUMN score TYPE integer USING score::integer",
    },
    "rename_enum_value": { sql: "ALTER TYPE mood RENAME VALUE 'calm' TO 'quiet'" },
    "drop a partition": { sql: "DROP TABLE visits_1" },
    "create_join_table, which has no key": {
      sql: `
        CREATE TABLE authors_posts (author_id bigint NOT NULL, post_id bigint NOT NULL);
        INSERT INTO authors_posts VALUES (1, 1), (1, 2)`,
    },
  },
};
