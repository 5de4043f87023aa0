/** Migrations in the SQL that Prisma Migrate uses. */
import type { Application } from "./application.ts";
import { BUSY_COLUMNS } from "./writer.ts";

export const PRISMA: Application = {
  name: "Prisma",
  initial: {
    sql: `
      CREATE TYPE "Role" AS ENUM ('USER', 'GUEST');
      CREATE TABLE "User" ("id" SERIAL NOT NULL, ${BUSY_COLUMNS}, "nickName" TEXT, "bio" TEXT,
        "role" "Role" NOT NULL DEFAULT 'USER', CONSTRAINT "User_pkey" PRIMARY KEY ("id"));
      INSERT INTO "User" (token, "nickName", "bio") VALUES ('seed1', 'ada', 'Hi'), ('seed2', NULL, '')`,
  },
  routine: {
    "add required fields and an enum value": {
      sql: `
        BEGIN;
        ALTER TYPE "Role" ADD VALUE 'ADMIN';
        CREATE TYPE "Plan" AS ENUM ('FREE', 'PAID');
        ALTER TABLE "User" ADD COLUMN "createdAt" TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP,
          ADD COLUMN "balance" DECIMAL(65,30) NOT NULL DEFAULT 0, ADD COLUMN "number" SERIAL NOT NULL,
          ADD COLUMN "plans" "Plan"[] DEFAULT ARRAY['FREE']::"Plan"[], ADD COLUMN "avatar" BYTEA;
        COMMIT;
        UPDATE "User" SET "role" = 'ADMIN', "avatar" = 'png', "balance" = 1.5 WHERE "id" = 1`,
    },
    "add a model and an implicit relation, with Prisma 5's unique index": {
      sql: `
        BEGIN;
        CREATE TABLE "Team" ("id" SERIAL NOT NULL, ${BUSY_COLUMNS},
          CONSTRAINT "Team_pkey" PRIMARY KEY ("id"));
        CREATE TABLE "_TeamToUser" ("A" INTEGER NOT NULL, "B" INTEGER NOT NULL);
        CREATE UNIQUE INDEX "_TeamToUser_AB_unique" ON "_TeamToUser"("A", "B");
        ALTER TABLE "_TeamToUser" ADD CONSTRAINT "_TeamToUser_B_fkey" FOREIGN KEY ("B")
          REFERENCES "User"("id") ON DELETE CASCADE ON UPDATE CASCADE;
        COMMIT;
        INSERT INTO "Team" (token) VALUES ('seed1');
        INSERT INTO "_TeamToUser" VALUES (1, 1), (1, 2)`,
    },
    "add Prisma 6's primary key to the relation, and fill a required field": {
      sql: `
        DELETE FROM "_TeamToUser" WHERE "B" = 2;
        BEGIN;
        ALTER TABLE "_TeamToUser" ADD CONSTRAINT "_TeamToUser_AB_pkey" PRIMARY KEY ("A", "B");
        DROP INDEX "_TeamToUser_AB_unique";
        ALTER TABLE "Team" ADD COLUMN "displayName" TEXT;
        UPDATE "Team" SET "displayName" = token;
        ALTER TABLE "Team" ALTER COLUMN "displayName" SET NOT NULL;
        COMMIT`,
    },
  },
  others: {
    "replace two fields": {
      sql: `ALTER TABLE "User" DROP COLUMN "nickName", DROP COLUMN "bio",
        ADD COLUMN "handle" TEXT NOT NULL DEFAULT 'none'`,
    },
    "remove an enum value": {
      sql: `
        BEGIN;
        CREATE TYPE "Role_new" AS ENUM ('USER', 'ADMIN');
        ALTER TABLE "User" ALTER COLUMN "role" DROP DEFAULT;
        ALTER TABLE "User" ALTER COLUMN "role" TYPE "Role_new" USING ("role"::text::"Role_new");
        ALTER TYPE "Role" RENAME TO "Role_old";
        ALTER TYPE "Role_new" RENAME TO "Role";
        DROP TYPE "Role_old";
        ALTER TABLE "User" ALTER COLUMN "role" SET DEFAULT 'USER';
        COMMIT`,
    },
    "change a primary key": {
      sql: `ALTER TABLE "Team" DROP CONSTRAINT "Team_pkey",
        ADD CONSTRAINT "Team_pkey" PRIMARY KEY ("id", "token")`,
    },
    "rename a key column": { sql: `ALTER TABLE "User" RENAME COLUMN "id" TO "userId"` },
    "drop a model": { sql: `DROP TABLE "_TeamToUser"; DROP TABLE "Team"` },
  },
};
