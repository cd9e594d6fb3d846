import { Code, ConnectError } from "@connectrpc/connect";

/** What ends the streams of a broker that stops. */
export function stopping(): ConnectError {
  return new ConnectError("this broker is stopping, use another", Code.Unavailable);
}
