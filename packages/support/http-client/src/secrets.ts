import { isIP } from "node:net";
import { unescape as decodePercent } from "node:querystring";
import type { ConnectionOptions } from "node:tls";
import type { Secret, TlsConfig } from "@mon/config-file/internal";
import { pemOf, textOf } from "@mon/config-file/internal";
import { readSmallFile } from "./blocked-pool.ts";
import { checkName } from "./tls/server-name.ts";

/** Returns the value of a secret, or an empty string for none. A file is read on each call, and trimmed. */
export async function secretText(secret: Secret | undefined): Promise<string> {
  if (secret === undefined) return "";
  return "text" in secret ? secret.text : textOf(await readSmallFile(secret.file)).trim();
}

/** Encodes the credentials of basic authentication. */
export function basicCredentials(username: string, password: string): string {
  return Buffer.from(`${username}:${password}`).toString("base64");
}

/** Returns the decoded user name and password of a URL, if it has any. */
export function userOf({ username, password }: URL): [username: string, password: string] | undefined {
  return username === "" && password === "" ? undefined : [decodePercent(username), decodePercent(password)];
}

/** The options of `tls.connect` that a `tls_config` sets. */
export type TlsOptions = Pick<
  ConnectionOptions,
  | "ca"
  | "cert"
  | "key"
  | "servername"
  | "checkServerIdentity"
  | "rejectUnauthorized"
  | "minVersion"
  | "maxVersion"
>;

/** Converts a `tls_config` to options for `tls.connect`. Its files are read on each call. */
export async function tlsOptionsOf(tls: TlsConfig = {}): Promise<TlsOptions> {
  const options: TlsOptions = { minVersion: tls.minVersion, maxVersion: tls.maxVersion };
  if (tls.skipsVerification) options.rejectUnauthorized = false;
  for (const name of ["ca", "cert", "key"] as const) {
    const secret = tls[name];
    if (secret !== undefined)
      options[name] = "text" in secret ? secret.text : pemOf(await readSmallFile(secret.file));
  }
  const { serverName } = tls;
  if (serverName === undefined) return options;
  // An IP address can be verified, but TLS does not allow it as the server name of the handshake.
  if (isIP(serverName) === 0) options.servername = serverName;
  else options.checkServerIdentity = (_, certificate) => checkName(serverName, certificate);
  return options;
}
