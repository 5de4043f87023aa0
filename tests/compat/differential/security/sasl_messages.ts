/** Valid and invalid SASL client messages. */
import { passwordOf } from "./setup.ts";

export const bytesOf = (text: string) => new TextEncoder().encode(text);

export const VALID_PLAIN_MESSAGE = `\0alice\0${passwordOf("alice")}`;

export const PLAIN: Readonly<Record<string, string>> = {
  "good": VALID_PLAIN_MESSAGE,
  "own authorization id": `alice${VALID_PLAIN_MESSAGE}`,
  "different authorization id": `bob${VALID_PLAIN_MESSAGE}`,
  "wrong password": "\0alice\0x",
  "unknown user": "\0zoe\0x",
  "no user": "\0\0x",
  "no password": "\0alice\0",
  "two parts": "alice\0x",
  "four parts": `${VALID_PLAIN_MESSAGE}\0z`,
  "nothing": "",
  "one part": "alice",
  "only separators": "\0\0",
  "three separators": "\0\0\0",
  "uppercase name": `\0ALICE\0${passwordOf("alice")}`,
  "a space after the name": `\0alice \0${passwordOf("alice")}`,
  "a space after the password": `${VALID_PLAIN_MESSAGE} `,
  "another user's password": `\0alice\0${passwordOf("bob")}`,
  "different authorization id, wrong password": "bob\0alice\0x",
  "different authorization id, no password": "bob\0alice\0",
  "only an authorization id": "alice\0\0",
  "non-ASCII": "\0zoë\0ü",
  "a long name": `\0${"a".repeat(10_000)}\0x`,
  "name is constructor": "\0constructor\0x",
  "name is __proto__": "\0__proto__\0x",
};

export const SCRAM: Readonly<Record<string, string>> = {
  "good": "n,,n=alice,r=abc",
  "unknown user": "n,,n=zoe,r=abc",
  "no channel binding": "y,,n=alice,r=abc",
  "channel binding": "p=tls-unique,,n=alice,r=abc",
  "own authorization id": "n,a=alice,n=alice,r=abc",
  "different authorization id": "n,a=bob,n=alice,r=abc",
  "an extension": "n,,n=alice,r=abc,x=y",
  "no nonce": "n,,n=alice",
  "escaped comma": "n,,n=a=2Cb,r=abc",
  "wrong escape": "n,,n=a=b,r=abc",
  "garbage": "hello",
  "nothing": "",
  "no name": "n,,n=,r=abc",
  "an empty nonce": "n,,n=alice,r=",
  "a space in the nonce": "n,,n=alice,r=a c",
  "a comma at the end": "n,,n=alice,r=abc,",
  "uppercase name": "n,,n=ALICE,r=abc",
  "a space after the name": "n,,n=alice ,r=abc",
  "attributes out of order": "n,,r=abc,n=alice",
  "a mandatory extension": "n,,m=x,n=alice,r=abc",
  "uppercase header": "N,,n=alice,r=abc",
  "no header": "n=alice,r=abc",
  "empty authorization id": "n,a=,n=alice,r=abc",
  "escaped equals sign": "n,,n=a=3Db,r=abc",
  "lowercase escape": "n,,n=a=2cb,r=abc",
  "non-ASCII": "n,,n=zoë,r=abc",
  "an extension without a value": "n,,n=alice,r=abc,x=",
  "an extension of two letters": "n,,n=alice,r=abc,xy=z",
  "two extensions": "n,,n=alice,r=abc,x=y,z=a=b",
  "trailing newline": "n,,n=alice,r=abc\n",
  "no token": "n,,n=alice,r=abc,tokenauth=true",
  "tokenauth=false": "n,,n=alice,r=abc,tokenauth=false",
  "user without SCRAM credentials": "n,,n=carol,r=abc",
};

const toBase64 = (value: object) =>
  bytesOf(JSON.stringify(value)).toBase64({ alphabet: "base64url", omitPadding: true });

const HOUR_S = 3_600;

/** Returns an unsigned JWT. */
export const bearerToken = (claims: object, algorithm = "none") =>
  `${toBase64({ alg: algorithm })}.${toBase64(claims)}.`;

/** Returns OAUTHBEARER messages with unsigned tokens. */
export function bearerMessages(nowS: number): Readonly<Record<string, string>> {
  const token = (claims: object, algorithm = "none") =>
    `n,,\x01auth=Bearer ${bearerToken(claims, algorithm)}\x01\x01`;
  const good = { sub: "alice", iat: nowS, exp: nowS + HOUR_S };
  return {
    "good": token(good),
    "no exp claim": token({ sub: "alice" }),
    "expired": token({ ...good, exp: nowS - HOUR_S }),
    "issued in the future": token({ ...good, iat: nowS + HOUR_S, exp: nowS + 2 * HOUR_S }),
    "no sub claim": token({ exp: good.exp }),
    "RS256 without a signature": token(good, "RS256"),
    "garbage": "x",
    "nothing": "",
    "own authorization id": token(good).replace("n,,", "n,a=alice,"),
    "different authorization id": token(good).replace("n,,", "n,a=bob,"),
    "uppercase scheme": token(good).replace("Bearer", "BEARER"),
    "another scheme": token(good).replace("Bearer", "Basic"),
    "two spaces": token(good).replace("Bearer ", "Bearer  "),
    "no token": "n,,\x01auth=Bearer \x01\x01",
    "no auth": "n,,\x01host=a\x01\x01",
    "additional keys": token(good).replace("\x01auth", "\x01host=a\x01port=1\x01auth"),
    "an extension": `${token(good).slice(0, -1)}traceId=1\x01\x01`,
    "missing final separator": token(good).slice(0, -1),
    "one part": "n,,\x01auth=Bearer abc\x01\x01",
    "two parts": token(good).replace(".\x01", "\x01"),
    "four parts": token(good).replace(".\x01", "..\x01"),
    "a signature": token(good).replace(".\x01", ".abc\x01"),
    "invalid JSON": "n,,\x01auth=Bearer abc.abc.\x01\x01",
    "an empty name": token({ ...good, sub: "" }),
    "numeric sub claim": token({ ...good, sub: 7 }),
    "string exp claim": token({ ...good, exp: `${good.exp}` }),
    "fractional exp claim": token({ ...good, exp: good.exp + 0.5 }),
    "issued after expiration": token({ ...good, iat: good.exp + 1 }),
    "string iat claim": token({ ...good, iat: "x" }),
    "no iat claim": token({ sub: "alice", exp: good.exp }),
    "a scope": token({ ...good, scope: "a b" }),
    "a list of scopes": token({ ...good, scope: ["a", "b"] }),
    "numeric scope": token({ ...good, scope: 7 }),
    "nbf claim in the future": token({ ...good, nbf: nowS + 24 * HOUR_S }),
    "uppercase algorithm": token(good, "NONE"),
    "HS256 without a signature": token(good, "HS256"),
    "unknown user": token({ ...good, sub: "zoe" }),
  };
}

/** SCRAM client-final messages, each built from the server's nonce. */
export const PROOFS: Readonly<Record<string, (nonce: string) => string>> = {
  "wrong proof": (nonce) => `c=biws,r=${nonce},p=${btoa("x".repeat(32))}`,
  "another nonce": () => `c=biws,r=abcX,p=${btoa("x".repeat(32))}`,
  "no proof": (nonce) => `c=biws,r=${nonce}`,
  "garbage": () => "x",
  "nothing": () => "",
  "only a proof": () => `p=${btoa("x".repeat(32))}`,
  "a proof that is too short": (nonce) => `c=biws,r=${nonce},p=${btoa("x")}`,
  "an empty proof": (nonce) => `c=biws,r=${nonce},p=`,
  "invalid base64 proof": (nonce) => `c=biws,r=${nonce},p=a`,
  "no channel binding attribute": (nonce) => `r=${nonce},p=${btoa("x".repeat(32))}`,
  "an extension": (nonce) => `c=biws,r=${nonce},x=y,p=${btoa("x".repeat(32))}`,
  "attributes out of order": (nonce) => `r=${nonce},c=biws,p=${btoa("x".repeat(32))}`,
  "data after the proof": (nonce) => `c=biws,r=${nonce},p=${btoa("x".repeat(32))},x=y`,
  "the first message again": () => SCRAM.good,
};
