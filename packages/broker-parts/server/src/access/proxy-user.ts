import type { IncomingMessage } from "node:http";
import type { AccessRefusal, Principal } from "@mon/cluster";

type Request = Pick<IncomingMessage, "headers" | "method" | "rawHeaders">;

/** A comma is refused, because a proxy may join two headers with one. */
const userName = /^[^\p{C},\ufffd]{1,200}$/u;

/**
 * Adds the user that a sign-in proxy names in a request. Other callers are returned as they are.
 *
 * The proxy adds its token to every request of a browser that has signed in, including those that another site causes.
 */
export function withProxyUser(
  who: Principal,
  operation: string,
  request: Request,
): Principal | AccessRefusal {
  const { userHeader } = who;
  if (userHeader === undefined) return who;
  const { headers, method, rawHeaders } = request;
  const values = rawHeaders.filter((_, i) => i % 2 === 1 && rawHeaders[i - 1]!.toLowerCase() === userHeader);
  const user = Buffer.from(values[0] ?? "", "latin1")
    .toString()
    .trim();
  if (values.length !== 1 || !userName.test(user)) {
    const got =
      values.length === 1
        ? "one that is empty, too long, or has a comma or a control character"
        : values.length;
    return {
      code: "UNAUTHENTICATED",
      reason: `this token is for a sign-in proxy: expected one header ${userHeader} with the user, got ${got}`,
      who,
    };
  }
  const site = headers["sec-fetch-site"] ?? "none";
  const isLink = method === "GET" && headers["sec-fetch-mode"] === "navigate";
  if (site !== "same-origin" && site !== "none" && !isLink)
    return {
      code: "PERMISSION_DENIED",
      reason: "the token of a sign-in proxy does not serve requests from other sites",
      who,
    };
  // A session would let the browser use the token without the proxy, and with any name.
  if (operation === "POST /session")
    return {
      code: "PERMISSION_DENIED",
      reason: "the token of a sign-in proxy cannot sign in to the console",
      who,
    };
  return { ...who, user };
}
