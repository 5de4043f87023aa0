/** Reads PEM keys and certificates, ignoring surrounding text and line breaks. */
import { createPrivateKey } from "node:crypto";
import { derValues, toPem } from "../../lib/crypto/der.ts";
import {
  decryptPrivateKey,
  PasswordError,
  UnsupportedAlgorithmError,
} from "../../lib/crypto/password_encryption.ts";

const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----((?:[^-]|-(?!----))+)-----END \1-----/g;
const UNFINISHED_BLOCK = /-----B|\n-{1,5}$/;

const CONVERT = "convert it with: openssl pkcs8 -topk8 -v2 aes-256-cbc -in OLD.key -out NEW.key";

const parsePemBlocks = (text: string) =>
  [...text.matchAll(BLOCK)].map(([, label, body]) => ({ label, body }));

function decode({ label, body }: { label: string; body: string }): Uint8Array {
  try {
    const der = Uint8Array.fromBase64(body);
    if (derValues(der).length > 0) return der;
  } catch {
    // Reported as corrupt below.
  }
  throw new SyntaxError(`its ${label} block is corrupt`);
}

/** Returns the certificates in a PEM string, as DER. Throws `SyntaxError`. */
export function pemCertificates(text: string): Uint8Array[] {
  if (UNFINISHED_BLOCK.test(text.replace(BLOCK, ""))) {
    throw new SyntaxError("it is truncated: a PEM block has no END line");
  }
  return parsePemBlocks(text).filter(({ label }) => label === "CERTIFICATE").map(decode);
}

/** The runtime has some algorithms that `decryptPrivateKey` lacks, such as scrypt. */
function parseWithRuntime(key: string, passphrase?: string): string | null {
  try {
    return createPrivateKey({ key, passphrase }).export({ type: "pkcs8", format: "pem" }) as string;
  } catch {
    return null;
  }
}

/**
 * Returns the first private key in a PEM string, decrypted, as PKCS #8 PEM. Throws `SyntaxError`.
 */
export async function pemPrivateKey(text: string, password: string | null): Promise<string> {
  const block = parsePemBlocks(text).find(({ label }) => label.endsWith("PRIVATE KEY"));
  if (block === undefined) throw new SyntaxError("it has no private key");
  if (block.body.includes("Proc-Type:")) {
    throw new SyntaxError(
      `the key is encrypted in OpenSSL's traditional format, which is not supported; ${CONVERT}`,
    );
  }
  const der = decode(block);
  if (block.label !== "ENCRYPTED PRIVATE KEY") return usableKey(block.label, der);
  if (password === null) {
    throw new SyntaxError("the key is encrypted, and ssl.key.password is not set");
  }
  try {
    return usableKey("PRIVATE KEY", await decryptPrivateKey(der, password));
  } catch (error) {
    if (error instanceof PasswordError) {
      throw new SyntaxError("incorrect key password (ssl.key.password)");
    }
    if (!(error instanceof UnsupportedAlgorithmError)) throw error;
    const key = parseWithRuntime(toPem(block.label, der), password);
    if (key !== null) return key;
    throw new SyntaxError(
      `the key's encryption algorithm is not supported, or ssl.key.password is incorrect; ${CONVERT}`,
    );
  }
}

/** An unencrypted key as PKCS #8 in PEM. Throws `SyntaxError`. */
export function usableKey(label: string, der: Uint8Array): string {
  const key = parseWithRuntime(toPem(label, der));
  if (key === null) {
    throw new SyntaxError(`its ${label} is corrupt, or not an RSA, EC or Ed25519 key`);
  }
  return key;
}
