/**
 * Delegation tokens (KIP-48): ownership, authentication, and permission to describe, renew and
 * expire them.
 */
import type { Json } from "../../../../protocol/codec/json.ts";
import { ClientConnection } from "../../../../peers/connection.ts";
import { ErrorCode, errorName } from "../../../../protocol/errors.ts";
import { CreateDelegationToken } from "../../../../protocol/messages/38_create_delegation_token.ts";
import { RenewDelegationToken } from "../../../../protocol/messages/39_renew_delegation_token.ts";
import { ExpireDelegationToken } from "../../../../protocol/messages/40_expire_delegation_token.ts";
import {
  DescribeDelegationToken,
} from "../../../../protocol/messages/41_describe_delegation_token.ts";
import type { AclDraft } from "../../../../security/testing/acls.ts";
import { until } from "../dynamic_configs.ts";
import { type Target, TIMEOUT_MS } from "../target.ts";
import { AclRounds } from "./acl_rounds.ts";
import { authenticateWith, getPrincipal, getTopicCount } from "./sasl_steps.ts";
import { asUser, type User } from "./setup.ts";

const HOUR_MS = 3_600_000;

const principal = (name: string, principalType = "User") => ({
  principalType,
  principalName: name,
});

interface Token {
  readonly tokenId: string;
  readonly hmac: Uint8Array;
}

/** Excludes short-lived tokens, which expire at an unpredictable point in the test. */
const isLongLived = (
  { issueTimestamp, maxTimestamp }: { issueTimestamp: number; maxTimestamp: number },
) => maxTimestamp - issueTimestamp > HOUR_MS;

/** Runs a callback as `user` and saves its result. */
type RunAs = (user: User, title: string, runAs: (client: Target) => Promise<Json>) => Promise<void>;

const runnerFor = (target: Target): RunAs => (user, title, runAs) =>
  asUser(target, user, async (client) => {
    await client.save(`token: ${title}`, title, await runAs(client));
  });

const create = (renewers: readonly string[], owner: string | null, maxLifetimeMs = -1) => ({
  ownerPrincipalType: owner === null ? null : "User",
  ownerPrincipalName: owner,
  renewers: renewers.map((name) => principal(name)),
  maxLifetimeMs,
});

/** Waits until the broker lists the token, or no longer lists it. */
function untilListed(client: Target, id: string, isListed: boolean): Promise<void> {
  return until(async () => {
    const { tokens } = await client.get(DescribeDelegationToken, 3, { owners: null });
    return tokens.some(({ tokenId }) => tokenId === id) === isListed;
  });
}

async function createToken(user: User, target: Target, renewers: string[] = []): Promise<Token> {
  let token: Token = { tokenId: "", hmac: new Uint8Array() };
  await asUser(target, user, async (client) => {
    const response = await client.get(CreateDelegationToken, 3, create(renewers, null));
    token = { tokenId: response.tokenId, hmac: response.hmac.slice() };
    await untilListed(client, token.tokenId, true);
  });
  return token;
}

/** The ACLs for each round. */
const PERMISSIONS: Readonly<Record<string, readonly AclDraft[]>> = {
  "no permission": [],
  "CREATE_TOKENS for bob": [{ type: "USER", name: "User:bob", operation: "CREATE_TOKENS" }],
  "CREATE_TOKENS for all": [{ type: "USER", name: "*", operation: "CREATE_TOKENS" }],
  "DESCRIBE_TOKENS of bob": [{ type: "USER", name: "User:bob", operation: "DESCRIBE_TOKENS" }],
  "DESCRIBE of all": [{ type: "DELEGATION_TOKEN", name: "*", operation: "DESCRIBE" }],
  "ALL of all": [{ type: "DELEGATION_TOKEN", name: "*", operation: "ALL" }],
};

const OWNERS = {
  "all": null,
  "none": [],
  "bob": [principal("bob")],
  "dave and bob": [principal("dave"), principal("bob")],
  "nobody": [principal("nobody")],
  "another type": [principal("bob", "Group")],
};

async function testPermissions(target: Target, runAs: RunAs): Promise<void> {
  await createToken("bob", target);
  await createToken("bob", target, ["dave"]);
  await asUser(target, "admin", async (admin) => {
    const acls = new AclRounds(admin, "dave");
    for (const [permission, drafts] of Object.entries(PERMISSIONS)) {
      await acls.replace(drafts);
      for (const owner of [null, "dave", "bob", "nobody"]) {
        await runAs("dave", `${permission}, created for ${owner}`, async (client) => {
          const response = await client.get(CreateDelegationToken, 3, create([], owner, 1));
          const { errorCode, principalName, tokenRequesterPrincipalName } = response;
          return [errorName(errorCode), principalName, tokenRequesterPrincipalName];
        });
      }
      for (const [title, owners] of Object.entries(OWNERS)) {
        await runAs("dave", `${permission}, owned by ${title}`, async (client) => {
          const response = await client.get(DescribeDelegationToken, 3, { owners });
          const longLived = response.tokens.filter(isLongLived);
          return [
            errorName(response.errorCode),
            ...longLived.map((each) => `${each.principalName}, ${each.renewers.length}`).sort(),
          ];
        });
      }
    }
    await acls.replace([]);
  });
}

async function testChanges(target: Target, runAs: RunAs): Promise<void> {
  const { tokenId, hmac } = await createToken("alice", target, ["bob"]);
  const other = hmac.map((byte) => byte ^ 1);
  for (const user of ["alice", "bob", "carol", "admin"] as const) {
    for (const renewPeriodMs of [-1, 0, HOUR_MS, 2 ** 50]) {
      await runAs(user, `renewed for ${renewPeriodMs}`, async (client) => {
        const response = await client.get(RenewDelegationToken, 2, { hmac, renewPeriodMs });
        return [errorName(response.errorCode), Number(response.expiryTimestampMs) > 0];
      });
    }
    for (const [title, bytes] of Object.entries({ unknown: other, empty: new Uint8Array() })) {
      await runAs(user, `renewed, ${title}`, async (client) => {
        const body = { hmac: bytes, renewPeriodMs: HOUR_MS };
        return errorName((await client.get(RenewDelegationToken, 2, body)).errorCode);
      });
      await runAs(user, `expired, ${title}`, async (client) => {
        const body = { hmac: bytes, expiryTimePeriodMs: -1 };
        return errorName((await client.get(ExpireDelegationToken, 2, body)).errorCode);
      });
    }
  }
  for (const user of ["carol", "admin", "bob", "alice"] as const) {
    for (const expiryTimePeriodMs of [HOUR_MS, -1]) {
      await runAs(user, `expires in ${expiryTimePeriodMs}`, async (client) => {
        const response = await client.get(ExpireDelegationToken, 2, { hmac, expiryTimePeriodMs });
        if (response.errorCode === ErrorCode.NONE && expiryTimePeriodMs < 0) {
          await untilListed(client, tokenId, false);
        }
        return [errorName(response.errorCode), Number(response.expiryTimestampMs) > 0];
      });
    }
  }
}

async function testAuthentication(target: Target, runAs: RunAs): Promise<void> {
  const { tokenId, hmac } = await createToken("alice", target);
  const password = hmac.toBase64();
  const cases = {
    "good": { user: tokenId, password, isToken: true },
    "wrong password": { user: tokenId, password: "x", isToken: true },
    "unknown": { user: "x", password, isToken: true },
    "as a user": { user: tokenId, password },
    "a user as token": { user: "alice", password: "alice-secret", isToken: true },
  };
  const { host, port } = target;
  for (const [title, credentials] of Object.entries(cases)) {
    await runAs("admin", `authentication, ${title}`, async () => {
      const connection = await ClientConnection.connect({
        host,
        port,
        requestTimeoutMs: TIMEOUT_MS,
      });
      try {
        const result = await authenticateWith({ mechanism: "SCRAM-SHA-256", ...credentials })(
          connection,
        );
        if (title !== "good") return result;
        const seen = await connection.request(DescribeDelegationToken, 3, { owners: null });
        const body = { hmac, renewPeriodMs: HOUR_MS };
        const renewed = await connection.request(RenewDelegationToken, 2, body);
        const codes = [seen.errorCode, renewed.errorCode].map(errorName);
        return [result, await getTopicCount(connection), await getPrincipal(connection), ...codes];
      } finally {
        connection.close();
      }
    });
  }
}

/** Expires all tokens so that a retry starts without any. */
async function clean(admin: Target): Promise<void> {
  const { tokens } = await admin.get(DescribeDelegationToken, 3, { owners: null });
  for (const { hmac, principalName } of tokens.filter(isLongLived)) {
    await asUser(admin, principalName as User, async (owner) => {
      const body = { hmac: hmac.slice(), expiryTimePeriodMs: -1 };
      const { errorCode } = await owner.get(ExpireDelegationToken, 2, body);
      if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.DELEGATION_TOKEN_NOT_FOUND) {
        throw new Error(`failed to expire a token: ${errorName(errorCode)}`);
      }
    });
  }
}

export async function testTokens(target: Target): Promise<void> {
  const runAs = runnerFor(target);
  await testPermissions(target, runAs);
  await testChanges(target, runAs);
  await testAuthentication(target, runAs);
  await asUser(target, "admin", clean);
}
