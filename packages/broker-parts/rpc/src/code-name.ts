import { Code, type ConnectError } from "@connectrpc/connect";

/** The name of an error's code, as metrics and logs have it. */
export function codeName({ code }: ConnectError): string {
  return Code[code].replace(/(?<=[a-z])[A-Z]/g, "_$&").toLowerCase();
}
