/** Logging in and out: the browser keeps what shows who somebody is, where no page can read it. */
import { API_URL, request } from "./request.ts";
import { refresh } from "./resource.ts";

/** Beside the API, wherever that is. */
const SESSION = new URL("../../session", API_URL).href;

export type Login =
  | { readonly kind: "key"; readonly key: string }
  | { readonly kind: "user"; readonly name: string; readonly password: string };

/** HTTP headers have bytes; a password may have any character. */
function base64(text: string): string {
  return btoa(String.fromCharCode(...new TextEncoder().encode(text)));
}

function authorization(login: Login): string {
  return login.kind === "key"
    ? `Bearer ${login.key.trim()}`
    : `Basic ${base64(`${login.name}:${login.password}`)}`;
}

/** Throws `RequestError` where the node refuses it. */
export async function logIn(login: Login): Promise<void> {
  await request(SESSION, { method: "POST", headers: { authorization: authorization(login) } });
  await refresh("");
}

export async function logOut(): Promise<void> {
  await request(SESSION, { method: "DELETE" });
  // What was seen with other rights is forgotten.
  location.reload();
}
