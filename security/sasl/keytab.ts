/** Checks keytabs and retains the last valid one, because the Kerberos library rereads the file on every use. */
import { keytabInMemory } from "../../lib/crypto/gssapi.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import { isSamePrincipal } from "../kerberos_names.ts";

/** Version 1 uses the byte order of the machine that wrote it, so its entries are not inspected. */
const VERSION_1 = "0501";
const VERSION_2 = "0502";
const VERSION_BYTES = 2;

/** Returns the principal of each entry, or null if an entry is incomplete. */
function principalsOf(keytab: Uint8Array): string[] | null {
  const view = new DataView(keytab.buffer, keytab.byteOffset, keytab.length);
  const principals: string[] = [];
  // A size of 0 ends the keytab, and a negative one marks a deleted entry.
  for (let at = VERSION_BYTES; at + 4 <= keytab.length && view.getInt32(at) !== 0;) {
    const size = view.getInt32(at);
    const end = at + 4 + Math.abs(size);
    if (end > keytab.length) return null;
    // The number of components precedes the realm and the components, each with a 16-bit length.
    const parts: string[] = [];
    for (
      let next = at + 6;
      size > 0 && next + 2 <= end && parts.length <= view.getUint16(at + 4);
    ) {
      const start = next + 2;
      next = start + view.getUint16(next);
      parts.push(new TextDecoder().decode(keytab.subarray(start, next)));
    }
    if (size > 0) principals.push(`${parts.slice(1).join("/")}@${parts[0]}`);
    at = end;
  }
  return principals;
}

/** Returns the content, or why it is unusable. A null principal accepts any entry. */
function readKeytab(
  name: string,
  principals: readonly (string | null)[],
  files: FileSystem,
): Uint8Array | string {
  let content: Uint8Array;
  try {
    content = files.readFile(name.replace(/^(?:WR)?FILE:/, ""));
  } catch (error) {
    return `cannot read keyTab "${name}": ${
      (error as Error).message
    }; check its path and permissions`;
  }
  const version = content.subarray(0, VERSION_BYTES).toHex();
  if (content.length <= VERSION_BYTES || (version !== VERSION_1 && version !== VERSION_2)) {
    return `keyTab "${name}" is empty or is not a keytab; create it with kadmin's ktadd`;
  }
  if (version === VERSION_1) return content;
  const present = principalsOf(content);
  if (!present?.length) return `keyTab "${name}" is incomplete; write it again`;
  const missing = principals.find((principal) =>
    principal &&
    !present.some((each) => isSamePrincipal(principal.toLowerCase(), each.toLowerCase()))
  );
  if (missing === undefined) return content;
  return `keyTab "${name}" has no key for ${missing}; list its principals with klist -k`;
}

/** Returns why the keytab is unusable, or null. */
export function keytabProblem(
  name: string,
  principal: string | null,
  files: FileSystem,
): string | null {
  const result = readKeytab(name, [principal], files);
  return typeof result === "string" ? result : null;
}

/** Each keytab's copy, and its principals by listener. Like the library's state, it is per process. */
const retained = new Map<string, { fd: number | null; principals: Map<string, string | null> }>();

/**
 * Returns the path of the last version that had the principals of all listeners. Call it for every
 * authentication, because the KDC issues tickets for a new key as soon as `ktadd` has written it.
 */
export function lastValidKeytab(
  name: string,
  listener: string,
  principal: string | null,
  files: FileSystem,
): string {
  const copy = retained.get(name) ?? { fd: null, principals: new Map() };
  retained.set(name, copy);
  const content = readKeytab(name, [...copy.principals.set(listener, principal).values()], files);
  if (typeof content !== "string") copy.fd = keytabInMemory(content, copy.fd) ?? copy.fd;
  return copy.fd === null ? name : `/proc/self/fd/${copy.fd}`;
}
