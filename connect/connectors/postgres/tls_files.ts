/** Reads the certificates and key that a config has as PEM text, or names as files. */
import { constants } from "node:fs";
import { toPem } from "../../../lib/crypto/der.ts";
import { pemCertificates, pemPrivateKey } from "../../../security/tls/pem.ts";
import type { FileAccess } from "../../config/file_access.ts";
import { ConfigError } from "../../data/errors.ts";
import { openAllowedFile } from "../file/allowed_file.ts";
import type { ServerAddress, SslMode } from "./transport.ts";
import { decodeTextLeniently } from "../../../lib/text/text_encoding.ts";

const FILE_BYTES_MAX = 1024 * 1024;
const PEM_START = "-----BEGIN ";

export interface TlsValues {
  readonly sslrootcert: string | null;
  readonly sslcert: string | null;
  readonly sslkey: string | null;
  readonly sslpassword: string | null;
}

/** Throws `SyntaxError`, whose message omits the value because it may be a malformed key. */
async function readFile(path: string, access: FileAccess): Promise<Uint8Array> {
  const file = await openAllowedFile(path, access, constants.O_RDONLY).catch((error) => {
    if (error instanceof ConfigError) return null;
    throw error;
  });
  if (file === null) {
    throw new SyntaxError("it is neither PEM text nor a readable file in takhin.connect.file.dirs");
  }
  try {
    if ((await file.stat()).size <= FILE_BYTES_MAX) return await file.readFile();
    throw new SyntaxError(`the file is larger than ${FILE_BYTES_MAX} bytes`);
  } finally {
    await file.close();
  }
}

/** A file that is not PEM is taken as DER with the label `derLabel`. */
async function readPem(value: string, derLabel: string, access: FileAccess) {
  if (value.includes(PEM_START)) return value;
  const bytes = await readFile(value, access);
  const text = decodeTextLeniently(bytes);
  return text.includes(PEM_START) ? text : toPem(derLabel, bytes);
}

/** `prefix` precedes the names of `values` in the config. Throws `ConfigError`. */
export async function readTlsFiles(
  values: TlsValues,
  prefix: string,
  access: FileAccess,
): Promise<Pick<ServerAddress, "authorities" | "identity">> {
  const read = async (name: keyof TlsValues, load: (value: string) => Promise<string>) => {
    try {
      return values[name] ? await load(values[name]) : null;
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      const reason = error.message.replaceAll("ssl.key.password", `${prefix}sslpassword`);
      throw new ConfigError(prefix + name, `Invalid configuration ${prefix}${name}: ${reason}`);
    }
  };
  const loadCertificates = async (value: string) => {
    const text = await readPem(value, "CERTIFICATE", access);
    if (pemCertificates(text).length === 0) throw new SyntaxError("it has no certificate");
    return text;
  };
  const loadKey = async (value: string) => {
    const label = values.sslpassword ? "ENCRYPTED PRIVATE KEY" : "PRIVATE KEY";
    return pemPrivateKey(await readPem(value, label, access), values.sslpassword || null);
  };
  const authorities = await read("sslrootcert", loadCertificates);
  const certificates = await read("sslcert", loadCertificates);
  const key = await read("sslkey", loadKey);
  if (key !== null && certificates !== null) {
    return { authorities, identity: { key, certificates } };
  }
  if (key === null && certificates === null) return { authorities, identity: null };
  throw new ConfigError(`${prefix}sslcert`, `Set both ${prefix}sslcert and ${prefix}sslkey`);
}

/** Returns the TLS settings of a connection, in which configured CAs always apply. Throws `ConfigError`. */
export async function readTls(
  sslMode: SslMode,
  values: TlsValues,
  prefix: string,
  access: FileAccess,
): Promise<Pick<ServerAddress, "sslMode" | "authorities" | "identity">> {
  const files = await readTlsFiles(values, prefix, access);
  if (sslMode === "verify-ca" && !files.authorities) {
    const message = `sslmode verify-ca requires ${prefix}sslrootcert, because the system's CAs ` +
      "sign certificates for anyone. Set it, or use verify-full.";
    throw new ConfigError(`${prefix}sslrootcert`, message);
  }
  const isOptional = sslMode === "allow" || sslMode === "prefer";
  return { ...files, sslMode: isOptional && files.authorities ? "verify-ca" : sslMode };
}
