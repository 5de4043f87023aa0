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
import { askTopics, askWho, logIn } from "./login_steps.ts";
import { asUser, type User } from "./setup.ts";

const HOUR_MS = 3_600_000;

const ofUser = (name: string, principalType = "User") => ({ principalType, principalName: name });

interface Token {
  readonly tokenId: string;
  readonly hmac: Uint8Array;
}

/** Excludes short-lived tokens, which expire at an unpredictable point in the test. */
const isLasting = (
  { issueTimestamp, maxTimestamp }: { issueTimestamp: number; maxTimestamp: number },
) => maxTimestamp - issueTimestamp > HOUR_MS;

/** Runs a callback as `user` and saves its result. */
type Ask = (user: User, title: string, ask: (asked: Target) => Promise<Json>) => Promise<void>;

const keeper = (target: Target): Ask => (user, title, ask) =>
  asUser(target, user, async (asked) => {
    await asked.keep(`token: ${title}`, title, await ask(asked));
  });

const create = (renewers: readonly string[], owner: string | null, maxLifetimeMs = -1) => ({
  ownerPrincipalType: owner === null ? null : "User",
  ownerPrincipalName: owner,
  renewers: renewers.map((name) => ofUser(name)),
  maxLifetimeMs,
});

/** Waits until the broker lists the token, or no longer lists it. */
function untilListed(asked: Target, id: string, isListed: boolean): Promise<void> {
  return until(async () => {
    const { tokens } = await asked.get(DescribeDelegationToken, 3, { owners: null });
    return tokens.some(({ tokenId }) => tokenId === id) === isListed;
  });
}

async function made(user: User, target: Target, renewers: string[] = []): Promise<Token> {
  let token: Token = { tokenId: "", hmac: new Uint8Array() };
  await asUser(target, user, async (asked) => {
    const answer = await asked.get(CreateDelegationToken, 3, create(renewers, null));
    token = { tokenId: answer.tokenId, hmac: answer.hmac.slice() };
    await untilListed(asked, token.tokenId, true);
  });
  return token;
}

/** The ACLs for each round. */
const RIGHTS: Readonly<Record<string, readonly AclDraft[]>> = {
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
  "bob": [ofUser("bob")],
  "dave and bob": [ofUser("dave"), ofUser("bob")],
  "nobody": [ofUser("nobody")],
  "another type": [ofUser("bob", "Group")],
};

async function askByRights(target: Target, ask: Ask): Promise<void> {
  await made("bob", target);
  await made("bob", target, ["dave"]);
  await asUser(target, "admin", async (admin) => {
    const acls = new AclRounds(admin, "dave");
    for (const [right, drafts] of Object.entries(RIGHTS)) {
      await acls.replace(drafts);
      for (const owner of [null, "dave", "bob", "nobody"]) {
        await ask("dave", `${right}, created for ${owner}`, async (asked) => {
          const answer = await asked.get(CreateDelegationToken, 3, create([], owner, 1));
          const { errorCode, principalName, tokenRequesterPrincipalName } = answer;
          return [errorName(errorCode), principalName, tokenRequesterPrincipalName];
        });
      }
      for (const [title, owners] of Object.entries(OWNERS)) {
        await ask("dave", `${right}, owned by ${title}`, async (asked) => {
          const answer = await asked.get(DescribeDelegationToken, 3, { owners });
          const lasting = answer.tokens.filter(isLasting);
          return [
            errorName(answer.errorCode),
            ...lasting.map((each) => `${each.principalName}, ${each.renewers.length}`).sort(),
          ];
        });
      }
    }
    await acls.replace([]);
  });
}

async function askChanges(target: Target, ask: Ask): Promise<void> {
  const { tokenId, hmac } = await made("alice", target, ["bob"]);
  const other = hmac.map((byte) => byte ^ 1);
  for (const user of ["alice", "bob", "carol", "admin"] as const) {
    for (const renewPeriodMs of [-1, 0, HOUR_MS, 2 ** 50]) {
      await ask(user, `renewed for ${renewPeriodMs}`, async (asked) => {
        const answer = await asked.get(RenewDelegationToken, 2, { hmac, renewPeriodMs });
        return [errorName(answer.errorCode), Number(answer.expiryTimestampMs) > 0];
      });
    }
    for (const [title, bytes] of Object.entries({ unknown: other, empty: new Uint8Array() })) {
      await ask(user, `renewed, ${title}`, async (asked) => {
        const body = { hmac: bytes, renewPeriodMs: HOUR_MS };
        return errorName((await asked.get(RenewDelegationToken, 2, body)).errorCode);
      });
      await ask(user, `expired, ${title}`, async (asked) => {
        const body = { hmac: bytes, expiryTimePeriodMs: -1 };
        return errorName((await asked.get(ExpireDelegationToken, 2, body)).errorCode);
      });
    }
  }
  for (const user of ["carol", "admin", "bob", "alice"] as const) {
    for (const expiryTimePeriodMs of [HOUR_MS, -1]) {
      await ask(user, `expires in ${expiryTimePeriodMs}`, async (asked) => {
        const answer = await asked.get(ExpireDelegationToken, 2, { hmac, expiryTimePeriodMs });
        if (answer.errorCode === ErrorCode.NONE && expiryTimePeriodMs < 0) {
          await untilListed(asked, tokenId, false);
        }
        return [errorName(answer.errorCode), Number(answer.expiryTimestampMs) > 0];
      });
    }
  }
}

async function askLogins(target: Target, ask: Ask): Promise<void> {
  const { tokenId, hmac } = await made("alice", target);
  const password = hmac.toBase64();
  const logins = {
    "good": { user: tokenId, password, isToken: true },
    "wrong password": { user: tokenId, password: "x", isToken: true },
    "unknown": { user: "x", password, isToken: true },
    "as a user": { user: tokenId, password },
    "a user as token": { user: "alice", password: "alice-secret", isToken: true },
  };
  const { host, port } = target;
  for (const [title, login] of Object.entries(logins)) {
    await ask("admin", `authentication, ${title}`, async () => {
      const connection = await ClientConnection.connect({
        host,
        port,
        requestTimeoutMs: TIMEOUT_MS,
      });
      try {
        const result = await logIn({ mechanism: "SCRAM-SHA-256", ...login })(connection);
        if (title !== "good") return result;
        const seen = await connection.request(DescribeDelegationToken, 3, { owners: null });
        const body = { hmac, renewPeriodMs: HOUR_MS };
        const renewed = await connection.request(RenewDelegationToken, 2, body);
        const codes = [seen.errorCode, renewed.errorCode].map(errorName);
        return [result, await askTopics(connection), await askWho(connection), ...codes];
      } finally {
        connection.close();
      }
    });
  }
}

/** Expires all tokens so that a retry starts without any. */
async function clean(admin: Target): Promise<void> {
  const { tokens } = await admin.get(DescribeDelegationToken, 3, { owners: null });
  for (const { hmac, principalName } of tokens.filter(isLasting)) {
    await asUser(admin, principalName as User, async (owner) => {
      const body = { hmac: hmac.slice(), expiryTimePeriodMs: -1 };
      const { errorCode } = await owner.get(ExpireDelegationToken, 2, body);
      if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.DELEGATION_TOKEN_NOT_FOUND) {
        throw new Error(`failed to expire a token: ${errorName(errorCode)}`);
      }
    });
  }
}

export async function askTokens(target: Target): Promise<void> {
  const ask = keeper(target);
  await askByRights(target, ask);
  await askChanges(target, ask);
  await askLogins(target, ask);
  await asUser(target, "admin", clean);
}
