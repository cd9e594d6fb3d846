import { Code, ConnectError } from "@connectrpc/connect";

/** Returns the error that ends open streams when the broker shuts down. */
export function stopping(): ConnectError {
  return new ConnectError("this broker is stopping, use another", Code.Unavailable);
}
