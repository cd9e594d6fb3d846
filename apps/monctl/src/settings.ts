import { MonctlError } from "./errors.ts";
import { parseDuration } from "./time.ts";

/** How data is written to standard output. */
export type Format = "table" | "json" | "jsonl" | "csv";

/** The options that every command takes, as they were typed. */
export interface GlobalFlags {
  broker?: string;
  ca?: string;
  cert?: string;
  key?: string;
  tokenFile?: string;
  timeout?: string;
  output?: string;
  json?: boolean;
  quiet?: boolean;
  trace?: boolean;
  /** False after `--no-headers`. */
  headers?: boolean;
  /** False after `--no-color`. */
  color?: boolean;
}

/** The resolved global settings. Flags override environment variables, which override the defaults. */
export interface Settings {
  /** Base address of a broker's gRPC port, without a trailing slash. */
  brokerUrl: string;
  /** PEM file of the CA that signed the brokers' certificates; undefined to use the system's CAs. */
  caFile: string | undefined;
  /** PEM files of the caller's own certificate and its key: both or neither. */
  certFile: string | undefined;
  keyFile: string | undefined;
  /** The access token, or a file that holds it. At most one of the two is set. */
  token: string | undefined;
  tokenFile: string | undefined;
  /** The timeout for connecting, for a unary call, and between two messages of a stream. */
  timeoutMs: number;
  /** Whether a flag or a variable has set the timeout. */
  timeoutChosen?: true;
  format: Format;
  /** Whether the user chose the format explicitly. */
  formatChosen: boolean;
  headers: boolean;
  /** Whether to print only ids. */
  quiet: boolean;
  /** Whether to use ANSI colours. */
  color: boolean;
  /** Whether to print requests and responses to standard error. */
  trace: boolean;
}

/** The values that apply when neither a flag nor a variable is set. */
export const defaults: { readonly broker: string; readonly timeout: string } = Object.freeze({
  broker: "http://127.0.0.1:7400",
  timeout: "10s",
});

/**
 * Resolves the settings from flags, then environment variables (`MON_*` and `NO_COLOR`), then {@link defaults}. If a CA is given,
 * an address without a scheme means `https://`, and one with `http://` is rejected.
 *
 * @param terminal - whether standard output is a terminal; colours need one
 * @throws {MonctlError} MONCTL_USAGE, naming the flag or variable and its value
 */
export function resolveSettings(
  flags: GlobalFlags,
  env: Readonly<Record<string, string | undefined>>,
  terminal: boolean,
): Settings {
  const caFile = flags.ca ?? (env.MON_CA || undefined);
  const certFile = flags.cert ?? (env.MON_CERT || undefined);
  const keyFile = flags.key ?? (env.MON_KEY || undefined);
  if ((certFile === undefined) !== (keyFile === undefined)) {
    const [given, missing] = keyFile === undefined ? ["--cert", "--key"] : ["--key", "--cert"];
    throw new MonctlError("MONCTL_USAGE", `${given} needs ${missing}`);
  }
  const local = defaults.broker.replace("http:", caFile === undefined ? "http:" : "https:");
  const broker = pick("--broker", flags.broker, "MON_BROKER", env.MON_BROKER, local);
  const timeout = pick("--timeout", flags.timeout, "MON_TIMEOUT", env.MON_TIMEOUT, defaults.timeout);
  return {
    brokerUrl: parseBrokerUrl(broker.text, broker.field, caFile !== undefined),
    caFile,
    certFile,
    keyFile,
    ...tokenFrom(flags, env),
    timeoutMs: parseTimeout(timeout.text, timeout.field),
    ...((flags.timeout || env.MON_TIMEOUT) && { timeoutChosen: true }),
    format: resolveFormat(flags),
    formatChosen: flags.json === true || flags.output !== undefined,
    headers: flags.headers ?? true,
    quiet: flags.quiet ?? false,
    color: terminal && flags.color !== false && !env.NO_COLOR && env.TERM !== "dumb",
    trace: flags.trace ?? false,
  };
}

/** `--token-file` overrides the environment. No flag takes the token itself, because all users can see a process's arguments. */
function tokenFrom(
  flags: GlobalFlags,
  env: Readonly<Record<string, string | undefined>>,
): Pick<Settings, "token" | "tokenFile"> {
  if (flags.tokenFile !== undefined) return { token: undefined, tokenFile: flags.tokenFile };
  if (env.MON_TOKEN) return { token: env.MON_TOKEN, tokenFile: undefined };
  return { token: undefined, tokenFile: env.MON_TOKEN_FILE || undefined };
}

function pick(
  flagName: string,
  flag: string | undefined,
  variableName: string,
  variable: string | undefined,
  fallback: string,
): { text: string; field: string } {
  if (flag !== undefined) return { text: flag, field: flagName };
  // An empty variable counts as unset, as shells make it easy to leave one behind.
  if (variable) return { text: variable, field: variableName };
  return { text: fallback, field: flagName };
}

function parseBrokerUrl(text: string, field: string, hasAuthority: boolean): string {
  const scheme = hasAuthority ? "https" : "http";
  const address = /^[a-z][a-z0-9+.-]*:\/\//i.test(text) ? text : `${scheme}://${text}`;
  const [zone] = /%[^\]]+(?=\])/.exec(address) ?? [];
  if (zone !== undefined)
    throw new MonctlError("MONCTL_USAGE", `expected ${field} without the zone id ${zone}, got "${text}"`);
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url === undefined || (url.protocol !== "http:" && url.protocol !== "https:") || url.username !== "") {
    throw new MonctlError("MONCTL_USAGE", `expected ${field} to be an address, got "${text}"`, {
      hint: `write host:port, http://host:port or https://host:port, for example ${defaults.broker}`,
    });
  }
  if (hasAuthority && url.protocol === "http:") {
    throw new MonctlError(
      "MONCTL_USAGE",
      `expected ${field} to be an https:// address with --ca, got "${text}"`,
    );
  }
  return url.origin + url.pathname.replace(/\/+$/, "");
}

/** The longest delay that Node's timers support. */
const timerMsMax = 2_147_483_647;

function parseTimeout(text: string, field: string): number {
  const timeoutMs = parseDuration(text, field);
  if (timeoutMs <= timerMsMax) return timeoutMs;
  throw new MonctlError("MONCTL_USAGE", `expected ${field} to be at most 24d, got "${text}"`);
}

function resolveFormat(flags: GlobalFlags): Format {
  if (flags.json && flags.output !== undefined && flags.output !== "json") {
    throw new MonctlError("MONCTL_USAGE", `--json contradicts --output ${flags.output}: use one of them`);
  }
  if (flags.json) return "json";
  const format = flags.output ?? "table";
  if (format === "table" || format === "json" || format === "jsonl" || format === "csv") return format;
  throw new MonctlError("MONCTL_USAGE", `expected --output table, json, jsonl or csv, got "${format}"`);
}
