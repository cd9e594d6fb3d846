import { Code, type ConnectError } from "@connectrpc/connect";

/** Returns an error's code in snake case, for metrics and logs. */
export function codeName({ code }: ConnectError): string {
  return Code[code].replace(/(?<=[a-z])[A-Z]/g, "_$&").toLowerCase();
}
