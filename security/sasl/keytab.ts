/** Checks keytabs and retains the last valid one, because the Kerberos library rereads the file on every use. */
import { keytabInMemory } from "../../lib/crypto/gssapi.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import { isSamePrincipal } from "../kerberos_names.ts";

/** Version 1 uses the byte order of the machine that wrote it, so its entries are not inspected. */
const VERSION_1 = "0501";
const VERSION_2 = "0502";
const VERSION_BYTES = 2;

/** The name type and the timestamp are between an entry's principal and its key version. */
const KEY_VERSION_OFFSET = 8;

type Entry = readonly [principal: string, keyVersion: number];

/** Returns null if an entry is incomplete. */
function entriesOf(keytab: Uint8Array): Entry[] | null {
  const view = new DataView(keytab.buffer, keytab.byteOffset, keytab.length);
  const entries: Entry[] = [];
  // A size of 0 ends the keytab, and a negative one marks a deleted entry.
  for (let at = VERSION_BYTES; at + 4 <= keytab.length && view.getInt32(at) !== 0;) {
    const size = view.getInt32(at);
    const end = at + 4 + Math.abs(size);
    if (end > keytab.length) return null;
    // The number of components precedes the realm and the components, each with a 16-bit length.
    const parts: string[] = [];
    let next = at + 6;
    while (size > 0 && next + 2 <= end && parts.length <= view.getUint16(at + 4)) {
      const start = next + 2;
      next = start + view.getUint16(next);
      parts.push(new TextDecoder().decode(keytab.subarray(start, next)));
    }
    const principal = `${parts.slice(1).join("/")}@${parts[0]}`;
    if (size > 0) entries.push([principal, keytab[next + KEY_VERSION_OFFSET]]);
    at = end;
  }
  return entries;
}

/**
 * Returns the newer key that a copy from before `ktadd` lacks. Only a prefix of the previous content
 * qualifies, because the versions of a recreated principal start again.
 */
function lostKey(content: Uint8Array, present: Entry[], previous?: Uint8Array): Entry | undefined {
  if (!previous || content.some((byte, i) => byte !== previous[i])) return undefined;
  return entriesOf(previous)!.slice(present.length).find(([principal, version]) => {
    const remaining = present.filter(([each]) => each === principal);
    return remaining.length > 0 && remaining.every(([, each]) => each < version);
  });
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
  const present = entriesOf(content);
  if (!present?.length) return `keyTab "${name}" is incomplete; write it again`;
  const lost = lostKey(content, present, retained.get(name)?.content);
  if (lost) {
    return `keyTab "${name}" has lost key version ${lost[1]} of ${lost[0]}; run ktadd again`;
  }
  const missing = principals.find((principal) =>
    principal &&
    !present.some(([each]) => isSamePrincipal(principal.toLowerCase(), each.toLowerCase()))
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

type Copy = { fd: number | null; content?: Uint8Array; principals: Map<string, string | null> };

/** Each keytab's copy, and its principals by listener. Like the library's state, it is per process. */
const retained = new Map<string, Copy>();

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
  const copy: Copy = retained.get(name) ?? { fd: null, principals: new Map() };
  retained.set(name, copy);
  const content = readKeytab(name, [...copy.principals.set(listener, principal).values()], files);
  if (typeof content !== "string") {
    copy.content = content;
    copy.fd = keytabInMemory(content, copy.fd) ?? copy.fd;
  }
  return copy.fd === null ? name : `/proc/self/fd/${copy.fd}`;
}
