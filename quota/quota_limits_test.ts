import { assertEquals } from "../lib/testing/assert.ts";
import { type EntityQuota, QuotaLimits } from "./quota_limits.ts";

const quota = (
  user: string | null | undefined,
  clientId: string | null | undefined,
  limit: number,
): EntityQuota => ({ user, clientId, limit });

/** Every entity type, in order of precedence. */
const ALL: readonly EntityQuota[] = [
  quota("u", "c", 1),
  quota("u", null, 2),
  quota("u", undefined, 3),
  quota(null, "c", 4),
  quota(null, null, 5),
  quota(null, undefined, 6),
  quota(undefined, "c", 7),
  quota(undefined, null, 8),
];

/** The tags and the limit of a client. */
function limitOf(quotas: readonly EntityQuota[], user: string, clientId: string | null) {
  const limits = new QuotaLimits(quotas);
  const tags = limits.tagsOf(user, clientId);
  return [tags.user, tags.clientId, limits.limitOf(tags)];
}

Deno.test("QuotaLimits: the matching entity with the highest precedence applies", () => {
  const shared = [["u", "c"], ["u", "c"], ["u", ""], ["u", "c"], ["u", "c"], ["u", ""], ["", "c"]];
  shared.forEach((tags, i) => assertEquals(limitOf(ALL.slice(i), "u", "c"), [...tags, i + 1]));
  assertEquals(limitOf(ALL.slice(7), "u", "c"), ["", "c", 8]);
});

Deno.test("QuotaLimits: clients without a specific quota get the default", () => {
  assertEquals(limitOf(ALL, "u", "other"), ["u", "other", 2]);
  assertEquals(limitOf(ALL, "other", "c"), ["other", "c", 4]);
  assertEquals(limitOf(ALL, "other", "x"), ["other", "x", 5]);
});

Deno.test("QuotaLimits: with mixed entity types and no match, rates are per client ID", () => {
  const quotas = [quota("u", undefined, 3), quota(undefined, "c", 7)];
  assertEquals(limitOf(quotas, "other", "x"), ["", "x", Infinity]);
  assertEquals(limitOf(quotas, "u", "c"), ["u", "", 3]);
  assertEquals(limitOf(quotas, "other", "c"), ["", "c", 7]);
});

Deno.test("QuotaLimits: with a single entity type, all rates are measured by that type", () => {
  assertEquals(limitOf([], "u", "c"), ["", "c", Infinity]);
  assertEquals(limitOf([quota("u", undefined, 3)], "other", "c"), ["other", "", Infinity]);
  assertEquals(limitOf([quota(null, undefined, 6)], "other", "c"), ["other", "", 6]);
  assertEquals(limitOf([quota("u", "c", 1)], "u", "x"), ["u", "x", Infinity]);
  assertEquals(limitOf([quota(undefined, null, 8)], "u", "x"), ["", "x", 8]);
});

Deno.test("QuotaLimits: only user quotas apply to a request without a client ID", () => {
  assertEquals(limitOf([quota(undefined, null, 8)], "u", null), ["", null, Infinity]);
  assertEquals(limitOf([quota("u", null, 2)], "u", null), ["u", null, Infinity]);
  assertEquals(limitOf([quota("u", undefined, 3), quota(null, null, 5)], "u", null), ["u", "", 3]);
});

Deno.test("QuotaLimits: a literal name is never mistaken for the default entity", () => {
  assertEquals(limitOf([quota("null", "0", 1)], "other", "x"), ["other", "x", Infinity]);
  assertEquals(limitOf([quota(undefined, "<default>", 1)], "u", "x"), ["", "x", Infinity]);
});
