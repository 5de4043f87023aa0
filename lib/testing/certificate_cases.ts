/** Certificates that every TLS client and server must reject, and those that they must accept. */
import { generateKeyPairSync } from "node:crypto";
import { derEncode } from "../crypto/der.ts";
import {
  altNames,
  authority,
  basicConstraints,
  certificate,
  type CertificateOptions,
  extendedKeyUsage,
  extension,
  KeyUsage,
  keyUsage,
  nameConstraints,
  type TestCertificate,
} from "./certificates.ts";

export interface CertificateCase {
  readonly name: string;
  readonly isValid: boolean;
  /** The peer's key and chain, and the truststore of the side that verifies them, as PEM. */
  readonly key: string;
  readonly certificates: string;
  readonly truststore: string;
  /** The host that the client expects. Cases that set it apply to server certificates only. */
  readonly host?: string;
  /** The key does not belong to the certificate. */
  readonly hasWrongKey?: boolean;
  /** It is valid, but only OpenSSL can verify it. */
  readonly needsOpenssl?: boolean;
}

/** The name in the certificates. Tests connect to a loopback address and only expect this name. */
const HOST = "localhost";

const EXPIRED = { days: [-10, -1] } as const;
const FUTURE = { days: [1, 10] } as const;

const rsaKey = (modulusLength: number) => generateKeyPairSync("rsa", { modulusLength }).privateKey;

const root = authority({ name: "Root" });
const forgedRoot = authority({ name: "Root" });
const rsaRoot = authority({ name: "RSA root", privateKey: rsaKey(2048) });

const leaf = (options: Partial<CertificateOptions> = {}) =>
  certificate({ name: HOST, issuer: root, extensions: [altNames(HOST)], ...options });
const leafWith = (...extensions: Uint8Array[]) =>
  leaf({ extensions: [altNames(HOST), ...extensions] });
const leafFor = (...names: string[]) => leaf({ extensions: [altNames(...names)] });
const intermediate = (options: Partial<CertificateOptions> = {}) =>
  authority({ name: "Intermediate", issuer: root, ...options });
const caWith = (more: Uint8Array) => intermediate({ extensions: [basicConstraints(true), more] });

/** A chain whose first certificate is issued by `issuers[0]`. */
const chainFrom = (...issuers: TestCertificate[]) => [leaf({ issuer: issuers[0] }), ...issuers];

type CaseOptions = Partial<CertificateCase> & { readonly trusted?: readonly TestCertificate[] };

const caseOf = (isValid: boolean) =>
(
  name: string,
  presented: TestCertificate | TestCertificate[],
  more: CaseOptions = {},
): CertificateCase => {
  const chain = [presented].flat();
  const pemOf = (all: readonly TestCertificate[]) => all.map(({ pem }) => pem).join("");
  const truststore = pemOf(more.trusted ?? [root]);
  return { name, isValid, key: chain[0].key, certificates: pemOf(chain), truststore, ...more };
};
const good = caseOf(true);
const bad = caseOf(false);

function validCases(purpose: "server" | "client"): CertificateCase[] {
  const selfSigned = leaf({ issuer: undefined });
  const selfSignedCa = authority({ name: HOST });
  const oldRoot = certificate({ name: "Old root", version: 1 });
  const edRoot = authority({ name: "Ed", privateKey: generateKeyPairSync("ed25519").privateKey });
  const p384 = generateKeyPairSync("ec", { namedCurve: "P-384" }).privateKey;
  const p384Root = authority({ name: "P-384", privateKey: p384 });
  const trustedIssuer = intermediate();
  const expiredIssuer = intermediate({ privateKey: trustedIssuer.privateKey, ...EXPIRED });
  const second = intermediate({ name: "Second", issuer: trustedIssuer });
  const otherRoot = authority({ name: "Other root" });
  const crossSigned = authority({ name: "Root", privateKey: root.privateKey, issuer: otherRoot });
  const expiredRoot = authority({ name: "Root", privateKey: root.privateKey, ...EXPIRED });
  return [
    good("version 3", leaf()),
    good("version 1", leaf({ version: 1 }), { needsOpenssl: true }),
    good("with an intermediate", chainFrom(intermediate())),
    good("with the root in the chain", chainFrom(intermediate(), root)),
    good("with matching usages", leafWith(keyUsage(KeyUsage.SIGN), extendedKeyUsage(purpose))),
    good("within name constraints", chainFrom(caWith(nameConstraints("permitted", HOST)))),
    good("signed with RSA", leaf({ issuer: rsaRoot }), { trusted: [rsaRoot] }),
    good("signed with RSA-PSS", leaf({ issuer: rsaRoot, hash: "pss" }), { trusted: [rsaRoot] }),
    good("signed with Ed25519", leaf({ issuer: edRoot }), { trusted: [edRoot] }),
    good("signed with P-384", leaf({ issuer: p384Root }), { trusted: [p384Root] }),
    good("valid beyond 2050", leaf({ days: [-1, 36500] })),
    good("version 1 root", chainFrom(oldRoot), { trusted: [oldRoot] }),
    good("trusted intermediate", leaf({ issuer: trustedIssuer }), { trusted: [trustedIssuer] }),
    good("two roots with one name", leaf(), { trusted: [forgedRoot, root] }),
    good("out of order", [leaf({ issuer: second }), trustedIssuer, second]),
    good("cross-signed", [leaf(), crossSigned], { trusted: [otherRoot] }),
    good("cross-signed, and the old root has expired", [leaf(), crossSigned], {
      trusted: [expiredRoot, otherRoot],
    }),
    good("renewed root", [leaf(), expiredRoot], { trusted: [expiredRoot, root] }),
    good("renewed intermediate", chainFrom(trustedIssuer), { trusted: [expiredIssuer, root] }),
    good("intermediate with a new key", chainFrom(intermediate()), {
      trusted: [trustedIssuer, root],
    }),
    good("trusted self-signed", selfSigned, { trusted: [selfSigned] }),
    good("trusted self-signed CA", selfSignedCa, { trusted: [selfSignedCa] }),
  ];
}

/** Chains that violate a path length or name constraint. `oldIssuer` is a version 1 intermediate. */
function violatedConstraintCases(oldIssuer: TestCertificate): CertificateCase[] {
  const limited = intermediate({ extensions: [basicConstraints(true, 0)] });
  const limitedRoot = authority({ name: "Limited", extensions: [basicConstraints(true, 0)] });
  const excluding = caWith(nameConstraints("excluded", HOST));
  const oldRoot = certificate({ name: "Old root", version: 1 });
  const excludingBelowOld = intermediate({
    issuer: oldRoot,
    extensions: [basicConstraints(true), nameConstraints("excluded", HOST)],
  });
  return [
    bad("path too long", chainFrom(intermediate({ name: "Second", issuer: limited }), limited)),
    bad("path too long for the root", chainFrom(intermediate({ issuer: limitedRoot })), {
      trusted: [limitedRoot],
    }),
    bad("name not permitted", chainFrom(caWith(nameConstraints("permitted", "example.test")))),
    bad("name excluded", chainFrom(excluding)),
    bad("name excluded, with an extra version 1 certificate", [...chainFrom(excluding), oldIssuer]),
    bad("name excluded, below a version 1 root", chainFrom(excludingBelowOld, oldRoot), {
      trusted: [oldRoot],
    }),
  ];
}

function invalidCases(purpose: "server" | "client"): CertificateCase[] {
  const expiredRoot = authority({ name: "Expired root", ...EXPIRED });
  const expiredPinned = authority({ name: HOST, ...EXPIRED });
  const pinned = leaf({ name: "Pinned", issuer: undefined });
  const pinnedVersion1 = leaf({ version: 1, issuer: undefined });
  const oldIssuer = intermediate({ version: 1 });
  const wrongKey = { key: leaf().key, hasWrongKey: true };
  const rsa = { trusted: [rsaRoot] };
  return [
    ...([1, 3] as const).flatMap((version) => [
      bad(`forged version ${version}`, leaf({ version, issuer: forgedRoot })),
      bad(`forged version ${version} with its root`, [
        leaf({ version, issuer: forgedRoot }),
        forgedRoot,
      ]),
      bad(`expired version ${version}`, leaf({ version, ...EXPIRED })),
      bad(`not yet valid version ${version}`, leaf({ version, ...FUTURE })),
      bad(`self-signed version ${version}`, leaf({ version, issuer: undefined })),
      bad(`version ${version} without its key`, leaf({ version }), wrongKey),
    ]),
    bad("trusted version 1 without its key", pinnedVersion1, {
      ...wrongKey,
      trusted: [pinnedVersion1],
    }),
    bad("unknown CA", chainFrom(authority({ name: "Other" }))),
    bad("missing intermediate", leaf({ issuer: intermediate() })),
    bad("expired intermediate", chainFrom(intermediate(EXPIRED))),
    bad("not yet valid intermediate", chainFrom(intermediate(FUTURE))),
    bad("forged intermediate", chainFrom(intermediate({ issuer: forgedRoot }))),
    bad(
      "forged version 1 intermediate",
      chainFrom(intermediate({ version: 1, issuer: forgedRoot })),
    ),
    bad("version 1 intermediate", chainFrom(oldIssuer)),
    bad("forged, with an extra version 1 certificate", [leaf({ issuer: forgedRoot }), oldIssuer]),
    bad("issuer is not a CA", chainFrom(intermediate({ extensions: [basicConstraints(false)] }))),
    bad(
      "issuer has no basic constraints",
      chainFrom(intermediate({ extensions: [altNames("a.test")] })),
    ),
    bad("issuer is trusted but not a CA", leaf({ issuer: pinned }), { trusted: [pinned] }),
    bad("issuer may not sign certificates", chainFrom(caWith(keyUsage(KeyUsage.SIGN)))),
    bad("issuer is for another purpose", chainFrom(caWith(extendedKeyUsage("code")))),
    ...violatedConstraintCases(oldIssuer),
    bad("expired root", leaf({ issuer: expiredRoot }), { trusted: [expiredRoot] }),
    bad("trusted but expired", expiredPinned, { trusted: [expiredPinned] }),
    bad(
      "wrong extended key usage",
      leafWith(extendedKeyUsage(purpose === "server" ? "client" : "server")),
    ),
    bad("wrong key usage", leafWith(keyUsage(KeyUsage.SIGN_CERTIFICATES))),
    bad(
      "unknown critical extension",
      leafWith(extension("1.3.6.1.4.1.32473.1", derEncode(5), true)),
    ),
    bad("signed with SHA-1", leaf({ issuer: rsaRoot, hash: "sha1" }), rsa),
    bad("signed with MD5", leaf({ issuer: rsaRoot, hash: "md5" }), rsa),
    bad(
      "intermediate signed with SHA-1",
      chainFrom(intermediate({ issuer: rsaRoot, hash: "sha1" })),
      rsa,
    ),
  ];
}

function serverCases(): CertificateCase[] {
  const onlyName = (name: string, issuer = root) =>
    leaf({ name, issuer, extensions: [basicConstraints(false)] });
  const constrained = caWith(nameConstraints("permitted", "other.test"));
  const host = "a.example.test";
  return [
    good("common name only", onlyName(host), { host }),
    good("wildcard", leafFor("*.example.test"), { host }),
    good("host in upper case, with a final dot", leafFor(host), { host: "A.Example.Test." }),
    good("IP address", leafFor("127.0.0.1"), { host: "127.0.0.1" }),
    bad("wrong host", leafFor("b.example.test"), { host }),
    bad("wrong common name", onlyName("b.example.test"), { host }),
    bad("wrong common name in version 1", leaf({ version: 1 }), { host }),
    bad("common name overridden by alternative names", leafFor("other.test"), { host: HOST }),
    bad("common name outside name constraints", [onlyName(host, constrained), constrained], {
      host,
    }),
    bad("host as a prefix", leafFor(`${host}.other.test`), { host }),
    bad("host before a null byte", leafFor(`${host}\0.other.test`), { host }),
    bad("host after a comma", leafFor(`other.test, DNS:${host}`), { host }),
    bad("wildcard for two labels", leafFor("*.example.test"), { host: `b.${host}` }),
    bad("wildcard for no label", leafFor("*.example.test"), { host: "example.test" }),
    bad("wildcard in the middle", leafFor("a.*.test"), { host }),
    bad("wildcard for a top-level domain", leafFor("*.test"), { host: "example.test" }),
    bad("wildcard alone", leafFor("*"), { host: HOST }),
    bad("wrong IP address", leafFor("127.0.0.2"), { host: "127.0.0.1" }),
    bad("IP address as the common name", onlyName("127.0.0.1"), { host: "127.0.0.1" }),
    bad("wildcard for an IP address", leafFor("*.0.0.1"), { host: "127.0.0.1" }),
    bad("empty host", leaf(), { host: "" }),
    bad("RSA key of 1024 bits", leaf({ privateKey: rsaKey(1024) })),
  ];
}

/** The cases for the certificate of a server, or of a client. */
export const certificateCases = (purpose: "server" | "client"): CertificateCase[] => [
  ...validCases(purpose),
  ...invalidCases(purpose),
  ...purpose === "server" ? serverCases() : [],
];
