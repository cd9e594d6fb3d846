import type { Context } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { readPemFile, readTextFile } from "../named-file.ts";
import type { SourceAccess } from "./source-client.ts";

/** The options that say how to reach a server. */
export interface AccessOptions {
  from: string;
  fromUser?: string;
  fromPasswordFile?: string;
  fromTokenFile?: string;
  fromHeader?: string[];
  fromCa?: string;
}

/** Shorter secrets are not redacted from messages, because they would match ordinary words. */
const secretLengthMin = 4;

/** Parses the URL and reads the credentials of a server. Errors never quote either. @throws {MonctlError} MONCTL_USAGE */
export async function sourceAccess(options: AccessOptions, env: Context["env"]): Promise<SourceAccess> {
  const url = URL.parse(/^\w+:\/\//.test(options.from) ? options.from : `http://${options.from}`);
  if (url === null || !["http:", "https:"].includes(url.protocol))
    throw new MonctlError("MONCTL_USAGE", "expected --from to be a URL such as http://prometheus:9090");
  const secretOf = async (field: string, file: string | undefined): Promise<string | undefined> =>
    file === undefined ? undefined : (await readTextFile(field, file)).replace(/\r?\n$/, "");
  const user = options.fromUser ?? decoded(url.username);
  const password =
    (await secretOf("--from-password-file", options.fromPasswordFile)) ??
    (decoded(url.password) || env.MON_FROM_PASSWORD || "");
  const token = (
    (await secretOf("--from-token-file", options.fromTokenFile)) ??
    env.MON_FROM_TOKEN ??
    ""
  ).trim();
  if (!/^[!-~]*$/.test(token))
    throw new MonctlError(
      "MONCTL_USAGE",
      "the token of the source has spaces or characters other than ASCII",
    );
  if (options.fromPasswordFile !== undefined && user === "")
    throw new MonctlError("MONCTL_USAGE", "--from-password-file needs --from-user");
  url.username = url.password = "";

  const basic = user === "" ? "" : Buffer.from(`${user}:${password}`).toString("base64");
  const authorization = basic !== "" ? `Basic ${basic}` : token && `Bearer ${token}`;
  const given = (options.fromHeader ?? []).map(headerOf);
  const secrets = [password, basic, token, ...given.map(([, value]) => value), ...url.searchParams.values()];
  return {
    url,
    headers: { ...(authorization !== "" && { authorization }), ...Object.fromEntries(given) },
    ca: options.fromCa === undefined ? undefined : await readPemFile("--from-ca", options.fromCa),
    secrets: secrets
      .filter(({ length }) => length >= secretLengthMin)
      .flatMap((secret) => [secret, encodeURIComponent(secret)]),
  };
}

function headerOf(text: string): [name: string, value: string] {
  const [, name, value] = /^([\w-]+):\s*([ -~]*)$/.exec(text) ?? [];
  if (name !== undefined) return [name.toLowerCase(), value!];
  throw new MonctlError("MONCTL_USAGE", 'expected --from-header to be like "X-Scope-OrgID: team-1"');
}

/** Percent-decodes a part of a URL. If it has an invalid escape, it is returned unchanged. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
