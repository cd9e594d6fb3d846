import type { Http2Session } from "node:http2";
import type { Socket } from "node:net";

/** Returns the socket of a session, for its address and certificate, or undefined once the session is destroyed. */
export function socketOf(session: Http2Session | undefined): Socket | undefined {
  return session?.destroyed === false ? session.socket : undefined;
}
