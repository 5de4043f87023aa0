/** The contents of the credential files of the drill. */
import {
  altNames,
  authority,
  certificate,
  type CertificateOptions,
  extendedKeyUsage,
  type TestCertificate,
} from "../../../lib/testing/certificates.ts";
import { plainJaas } from "../../support/credentials.ts";

export const HOST_NAME = "localhost";

/** A root CA that issues certificates through an intermediate CA. */
export class Authority {
  readonly root: TestCertificate;
  readonly intermediate: TestCertificate;

  constructor(name: string) {
    this.root = authority({ name });
    this.intermediate = authority({ name: `${name} intermediate`, issuer: this.root });
  }

  /** Returns a new key and its chain for a node, as PEM. */
  keystore(id: number, options: Partial<CertificateOptions> = {}): string {
    const { key, pem } = certificate({
      name: `kafka-${id}`,
      issuer: this.intermediate,
      extensions: [altNames(HOST_NAME), extendedKeyUsage("server", "client")],
      ...options,
    });
    return key + pem + this.intermediate.pem;
  }
}

export const encryptionKey = (id: string): string =>
  `${id}=${crypto.getRandomValues(new Uint8Array(32)).toBase64()}\n`;

/** The nodes authenticate as `nodeUser`, and accept all of `users`. */
export function jaasFile(nodeUser: string, users: readonly string[]): string {
  const passwords = Object.fromEntries(users.map((user) => [user, `${user}-password`]));
  return `internal.KafkaServer { ${plainJaas(passwords, nodeUser)} };\n`;
}

export const firstHalf = (text: string): string => text.slice(0, text.length >> 1);
