/**
 * Formats a certificate's subject as Java does (RFC 2253), because ACLs and mapping rules rely on
 * that form.
 */
import { DerTag, type DerValue, derValues, objectId } from "../../lib/crypto/der.ts";

/** Attribute types that have a keyword. Other types are written as OIDs. */
const KEYWORDS: Readonly<Record<string, string>> = {
  "2.5.4.3": "CN",
  "2.5.4.6": "C",
  "2.5.4.7": "L",
  "2.5.4.8": "ST",
  "2.5.4.9": "STREET",
  "2.5.4.10": "O",
  "2.5.4.11": "OU",
  "0.9.2342.19200300.100.1.1": "UID",
  "0.9.2342.19200300.100.1.25": "DC",
};

const ENCODINGS: Readonly<Record<number, string>> = {
  [DerTag.UTF8]: "utf-8",
  [DerTag.PRINTABLE]: "utf-8",
  [DerTag.IA5]: "utf-8",
  [DerTag.TELETEX]: "latin1",
  [DerTag.BMP]: "utf-16be",
};

function valueText({ tag, content, encoded }: DerValue, hasKeyword: boolean): string {
  const encoding = ENCODINGS[tag];
  if (!hasKeyword || encoding === undefined) return `#${encoded.toHex()}`;
  return new TextDecoder(encoding).decode(content)
    .replace(/[,=+<>#;"\\]/g, "\\$&")
    .replaceAll("\0", "\\00")
    .replace(/^ +| +$/g, (spaces) => "\\ ".repeat(spaces.length));
}

/** Formats a DER-encoded name, most specific attribute first: `CN=alice,OU=Sales,O=Peers`. */
function nameText(name: Uint8Array): string {
  const parts = derValues(name).map(({ content: set }) =>
    derValues(set).map(({ content }) => {
      const [type, value] = derValues(content);
      const id = objectId(type.content);
      return `${KEYWORDS[id] ?? id}=${valueText(value, KEYWORDS[id] !== undefined)}`;
    }).join("+")
  );
  return parts.reverse().join(",");
}

/** Returns the subject of a DER certificate. Throws `SyntaxError`. */
export function subjectOf(certificate: Uint8Array): string {
  const [outer] = derValues(certificate);
  const [signed] = derValues(outer.content);
  const fields = derValues(signed.content);
  // An optional version precedes the serial number, algorithm, issuer, validity and subject.
  const first = fields[0].tag === DerTag.INTEGER ? 0 : 1;
  return nameText(fields[first + 4].content);
}
