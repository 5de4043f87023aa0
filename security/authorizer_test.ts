import { assertEquals } from "../lib/testing/assert.ts";
import { fc } from "../lib/testing/fast_check.ts";
import {
  type Acl,
  AclOperation,
  type OperationName,
  PatternType,
  PermissionType,
  ResourceType,
} from "./acl.ts";
import { Authorizer, type Rights } from "./authorizer.ts";
import { userNamed } from "./principal.ts";
import { type AclDraft, aclsOf, makeAcl } from "./testing/acls.ts";

const HOST = "10.0.0.1";
const { TOPIC, GROUP } = ResourceType;

function authorizerWith(acls: Map<string, Acl>, allowIfNoAcl = false): Authorizer {
  const authorizer = new Authorizer({ superUsers: new Set(["User:admin"]), allowIfNoAcl });
  authorizer.acls.update(acls);
  return authorizer;
}

const rights = (drafts: AclDraft[], user = "alice", allowIfNoAcl = false): Rights =>
  authorizerWith(aclsOf(...drafts), allowIfNoAcl).rightsOf(userNamed(user), HOST);

const may = (of: Rights, operation: OperationName, name = "t") =>
  of.permits(AclOperation[operation], TOPIC, name);

Deno.test("authorizer: a denial wins over whatever allows, and a super user over both", () => {
  const drafts: AclDraft[] = [
    { operation: "ALL", name: "*", user: "*" },
    { operation: "WRITE", name: "t", pattern: "PREFIXED", permission: "DENY", user: "*" },
  ];
  assertEquals(may(rights(drafts), "READ"), true);
  assertEquals(may(rights(drafts), "WRITE", "t1"), false);
  assertEquals(may(rights(drafts), "WRITE", "s"), true);
  assertEquals(may(rights(drafts, "admin"), "WRITE", "t1"), true);
});

Deno.test("authorizer: what is allowed implies to describe it, what is denied implies nothing", () => {
  assertEquals(may(rights([{ operation: "WRITE" }]), "DESCRIBE"), true);
  assertEquals(may(rights([{ operation: "CREATE" }]), "DESCRIBE"), false);
  assertEquals(may(rights([{ operation: "ALTER_CONFIGS" }]), "DESCRIBE_CONFIGS"), true);
  const drafts: AclDraft[] = [{ operation: "READ", permission: "DENY" }, { operation: "ALL" }];
  assertEquals(["READ", "DESCRIBE"].map((name) => may(rights(drafts), name as "READ")), [
    false,
    true,
  ]);
});

Deno.test("authorizer: everybody may use what no ACL covers, if that is asked for, and no more", () => {
  const drafts: AclDraft[] = [{ user: "bob", name: "t" }];
  assertEquals(may(rights(drafts, "alice", true), "READ", "other"), true);
  assertEquals(may(rights(drafts, "alice", true), "READ", "t"), false);
  assertEquals(may(rights(drafts), "READ", "other"), false);
});

Deno.test("authorizer: a literal * does not cover a name that begins with it", () => {
  const drafts: AclDraft[] = [{ name: "*" }];
  assertEquals(["t", "*", "*t"].map((name) => may(rights(drafts), "READ", name)), [
    true,
    true,
    false,
  ]);
});

Deno.test("authorizer: a change of the ACLs counts for rights that are in use", () => {
  const authorizer = authorizerWith(new Map());
  const alice = authorizer.rightsOf(userNamed("alice"), HOST);
  assertEquals(may(alice, "READ"), false);
  const acls = aclsOf({});
  authorizer.acls.update(acls, ["0"]);
  assertEquals(may(alice, "READ"), true);
  authorizer.acls.update(new Map(), ["0"]);
  assertEquals(may(alice, "READ"), false);
});

Deno.test("authorizer: a right on any resource of a type, if nothing denies all of them", () => {
  const any = (drafts: AclDraft[]) => rights(drafts).permitsAny(AclOperation.WRITE, TOPIC);
  assertEquals(any([]), false);
  assertEquals(any([{ operation: "WRITE" }]), true);
  assertEquals(any([{ operation: "WRITE", type: "GROUP" }]), false);
  const prefix: AclDraft = { pattern: "PREFIXED", permission: "DENY", operation: "WRITE" };
  assertEquals(any([{ operation: "ALL", name: "abc" }, { ...prefix, name: "ab" }]), false);
  assertEquals(any([{ operation: "ALL", name: "abc" }, { ...prefix, name: "abcd" }]), true);
  const all: AclDraft = { name: "*", operation: "WRITE", permission: "DENY" };
  assertEquals(any([{ operation: "ALL", name: "abc" }, all]), false);
});

Deno.test("authorizer: the log names the ACL that decided", () => {
  const alice = rights([{ operation: "READ" }, { user: "*", permission: "DENY", name: "u" }]);
  const { allowed, rule } = alice.rulingOn(AclOperation.READ, TOPIC, "u");
  assertEquals(allowed, false);
  assertEquals(
    rule,
    "MatchingAcl(acl=StandardAcl(resourceType=TOPIC, resourceName=u, patternType=LITERAL, " +
      "principal=User:*, host=*, operation=READ, permissionType=DENY))",
  );
  const unknown = { allowed: false, rule: "DefaultDeny" };
  assertEquals(alice.rulingOn(AclOperation.READ, GROUP, "g"), unknown);
});

/** The rules as they are written down, one ACL after the other. */
function ruled(acls: Acl[], user: string, operation: number, type: number, name: string): boolean {
  const covers = ({ resourceType, resourceName, patternType }: Acl) =>
    resourceType === type && (resourceName === name ||
      (patternType === PatternType.PREFIXED
        ? name.startsWith(resourceName)
        : resourceName === "*" && !name.startsWith("*")));
  const { READ, WRITE, DELETE, ALTER, DESCRIBE, ALL } = AclOperation;
  const { ALTER_CONFIGS, DESCRIBE_CONFIGS } = AclOperation;
  const implies = new Map<number, number[]>([
    [DESCRIBE, [READ, WRITE, DELETE, ALTER]],
    [DESCRIBE_CONFIGS, [ALTER_CONFIGS]],
  ]);
  const matching = acls.filter((acl) =>
    covers(acl) && [`User:${user}`, "User:*"].includes(acl.principal) &&
    ["*", HOST].includes(acl.host)
  );
  const of = (permission: number) =>
    matching.filter(({ permissionType }) => permissionType === permission)
      .map((acl) => acl.operation);
  if (of(PermissionType.DENY).some((each) => each === operation || each === ALL)) return false;
  return of(PermissionType.ALLOW).some((each) =>
    each === operation || each === ALL || implies.get(operation)?.includes(each)
  );
}

Deno.test("authorizer: decides as the rules say, whatever ACLs come and go", () => {
  const name = fc.constantFrom("*", "*a", "a", "ab", "abc", "b");
  const operation = fc.constantFrom(
    ...(Object.keys(AclOperation) as OperationName[]).filter((each) => AclOperation[each] > 1),
  );
  const draft: fc.Arbitrary<AclDraft> = fc.record({
    type: fc.constantFrom("TOPIC", "GROUP"),
    name,
    pattern: fc.constantFrom("LITERAL", "PREFIXED"),
    user: fc.constantFrom("alice", "bob", "*"),
    host: fc.constantFrom("*", HOST, "10.0.0.2"),
    operation,
    permission: fc.constantFrom("ALLOW", "ALLOW", "DENY"),
  });
  const change = fc.tuple(fc.nat(9), fc.option(draft));
  const question = fc.tuple(operation.filter((each) => each !== "ALL"), name);
  fc.assert(fc.property(fc.array(change), fc.array(question), (changes, questions) => {
    const authorizer = authorizerWith(new Map());
    const alice = authorizer.rightsOf(userNamed("alice"), HOST);
    const acls = new Map<string, Acl>();
    for (const [id, draft] of changes) {
      if (draft === null) acls.delete(String(id));
      else acls.set(String(id), makeAcl(String(id), draft));
      authorizer.acls.update(acls, [String(id)]);
      for (const [asked, of] of questions) {
        const expected = ruled([...acls.values()], "alice", AclOperation[asked], TOPIC, of);
        assertEquals(may(alice, asked, of), expected);
        assertEquals(alice.rulingOn(AclOperation[asked], TOPIC, of).allowed, expected);
      }
    }
  }));
});
