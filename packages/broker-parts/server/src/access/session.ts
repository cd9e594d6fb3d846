/**
 * The console's sign-in. The browser keeps the token in an HttpOnly cookie, encrypted with a random key that only the page has, and
 * that the page sends in a header. The cookie alone authorises nothing, so it is useless in a cross-site request and to other servers
 * on the same host. Brokers store nothing: any of them accepts the session for as long as it accepts the token.
 */
import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import type { Routes } from "@mon/rpc";
import { tokenOf } from "./bearer-token.ts";

const algorithm = "aes-256-gcm";
const keyBytes = 32;
const authTagLength = 16;
/** Each key encrypts only one message, so the nonce can be constant. */
const nonce = new Uint8Array(12);
const cookiePattern = /(?:^|; *)mon_session_\d*=([\w-]{1,400})/g;
/** A browser also sends the cookies of consoles on other ports and paths of the host. At most this many are tried. */
const cookiesMax = 32;

/** The routes that sign in with the request's token, and sign out. */
export const sessionRoutes: Routes = {
  "POST /session": async ({ headers }, response) => {
    const key = randomBytes(keyBytes);
    const cipher = createCipheriv(algorithm, key, nonce);
    const token = tokenOf(headers.authorization ?? "");
    const sealed = Buffer.concat([cipher.update(token), cipher.final(), cipher.getAuthTag()]);
    response.writeHead(200, {
      "set-cookie": cookieOf(headers, sealed.toString("base64url")),
      "content-type": "application/json",
      "cache-control": "no-store",
    });
    response.end(JSON.stringify({ key: key.toString("base64url") }));
  },

  "DELETE /session": async ({ headers }, response) => {
    response.writeHead(204, { "set-cookie": `${cookieOf(headers, "")}; Max-Age=0` }).end();
  },
};

/** Returns the token of a request's session, or undefined unless the request has both a cookie and its key. */
export function sessionTokenOf({ cookie, "mon-session": key }: IncomingHttpHeaders): string | undefined {
  if (cookie === undefined || typeof key !== "string") return undefined;
  for (const [, value = ""] of [...cookie.matchAll(cookiePattern)].slice(0, cookiesMax)) {
    const sealed = Buffer.from(value, "base64url");
    try {
      const decipher = createDecipheriv(algorithm, Buffer.from(key, "base64url"), nonce, { authTagLength });
      decipher.setAuthTag(sealed.subarray(-authTagLength));
      return Buffer.concat([
        decipher.update(sealed.subarray(0, -authTagLength)),
        decipher.final(),
      ]).toString();
    } catch {
      // The cookie belongs to another console, or it or the key is malformed.
    }
  }
  return undefined;
}

/**
 * The cookie has no `Path`, so the browser limits it to the directory of the request, which includes a proxy's prefix. Its name has the
 * port, because all ports of a host share their cookies. `Origin` shows the port and the scheme even behind a proxy that ends TLS.
 */
function cookieOf({ origin = "" }: IncomingHttpHeaders, value: string): string {
  const page = URL.canParse(origin) ? new URL(origin) : undefined;
  const secure = page?.protocol === "https:" ? "; Secure" : "";
  return `mon_session_${page?.port ?? ""}=${value}; HttpOnly; SameSite=Strict${secure}`;
}
