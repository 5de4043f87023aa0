/** The name in a certificate as Java writes it (RFC 2253): what ACLs and mapping rules are made for. */
import { DerTag, type DerValue, derValues, objectId } from "../../lib/crypto/der.ts";

/** Parts of names that have a short name; others are told by their object identifiers. */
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

function valueText({ tag, content, whole }: DerValue, hasKeyword: boolean): string {
  const encoding = ENCODINGS[tag];
  if (!hasKeyword || encoding === undefined) return `#${whole.toHex()}`;
  return new TextDecoder(encoding).decode(content)
    .replace(/[,=+<>#;"\\]/g, "\\$&")
    .replaceAll("\0", "\\00")
    .replace(/^ +| +$/g, (blanks) => "\\ ".repeat(blanks.length));
}

/** A name from its DER form, the most exact part first: `CN=alice,OU=Sales,O=Peers`. */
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

/** The subject of a certificate in DER. Throws `SyntaxError`. */
export function subjectOf(certificate: Uint8Array): string {
  const [outer] = derValues(certificate);
  const [signed] = derValues(outer.content);
  const fields = derValues(signed.content);
  // The version comes first, if it is told: then serial number, algorithm, issuer, validity, subject.
  const first = fields[0].tag === DerTag.INTEGER ? 0 : 1;
  return nameText(fields[first + 4].content);
}
