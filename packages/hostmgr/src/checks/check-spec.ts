import { InvalidInputError } from "@mon/base/internal";
import { findsExpression } from "@mon/regex/internal";
import { RE2JS } from "re2js";

interface CheckBase {
  /** Unique among a host's checks; 1 to 128 characters of `A-Za-z0-9._-`. */
  readonly checkId: string;
  /** The interval between runs, at least 1,000 ms. Default 30,000 ms. */
  readonly intervalMs: number;
  /** The timeout of a run, which must be less than the interval. Default 5,000 ms, or 10,000 ms for a script. */
  readonly timeoutMs: number;
}

/** Passes when a connection is accepted. */
export interface TcpCheck extends CheckBase {
  readonly kind: "tcp";
  readonly host: string;
  readonly port: number;
}

/** Evaluates the response to a GET. Redirects are not followed, so a 3xx status is evaluated as it is. */
export interface HttpCheck extends CheckBase {
  readonly kind: "http";
  readonly url: string;
  /** Ranges of statuses that pass, both ends included. Default: 200 to 399. 429 is a warning, other statuses fail. */
  readonly statuses: readonly (readonly [from: number, to: number])[];
  /** An RE2 expression that has to match in the first 4,096 bytes of the body. RE2 takes linear time for any expression. */
  readonly bodyMatch?: RE2JS;
  /** A slower response results in a warning. */
  readonly latencyMsMax?: number;
}

/** Passes when `grpc.health.v1.Health/Check` answers SERVING. */
export interface GrpcCheck extends CheckBase {
  readonly kind: "grpc";
  readonly host: string;
  readonly port: number;
  /** Empty for the whole server. */
  readonly service: string;
  readonly isTls: boolean;
}

/**
 * Passes when a program exits with 0; 1 is a warning, others fail. Only a local file can set such a check, never a call over the
 * network.
 */
export interface ScriptCheck extends CheckBase {
  readonly kind: "script";
  /** Absolute, in one of the allowed folders. */
  readonly path: string;
  readonly args: readonly string[];
}

/** A check of a host. Heartbeats are not checks: hosts send them, and `verdictOn` evaluates them. */
export type CheckSpec = TcpCheck | HttpCheck | GrpcCheck | ScriptCheck;

/** A check as it is configured, without the fields that have defaults. */
export type CheckInput = {
  readonly checkId: string;
  readonly intervalMs?: number | undefined;
  readonly timeoutMs?: number | undefined;
} & (
  | { readonly kind: "tcp"; readonly host: string; readonly port: number }
  | {
      readonly kind: "http";
      readonly url: string;
      readonly statuses?: readonly (readonly [from: number, to: number])[] | undefined;
      readonly bodyMatch?: string | undefined;
      readonly latencyMsMax?: number | undefined;
    }
  | {
      readonly kind: "grpc";
      readonly host: string;
      readonly port: number;
      readonly service?: string | undefined;
      readonly isTls?: boolean | undefined;
    }
  | { readonly kind: "script"; readonly path: string; readonly args?: readonly string[] | undefined }
);

/** What a check may do, depending on where it was configured. */
export interface CheckOrigin {
  /** Folders whose programs may be run. Empty for checks that do not come from a local file: they cannot run scripts. */
  readonly scriptFolders: readonly string[];
}

/** For checks that come over the network, or from a file that allows no scripts. */
const withoutScripts: CheckOrigin = Object.freeze({ scriptFolders: Object.freeze([]) });

const checkIdPattern = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;
const dayMs = 86_400_000;

/**
 * Validates a check, and adds the defaults.
 *
 * @throws {RangeError} naming the field and its value
 */
export function resolveCheck(input: CheckInput, origin: CheckOrigin = withoutScripts): CheckSpec {
  const { checkId, intervalMs = 30_000, timeoutMs = input.kind === "script" ? 10_000 : 5_000 } = input;
  expect(checkIdPattern.test(checkId), "checkId to be 1 to 128 of A-Za-z0-9._-", checkId);
  expectInteger("intervalMs", intervalMs, 1_000, dayMs);
  expectInteger("timeoutMs", timeoutMs, 1, dayMs);
  expect(timeoutMs < intervalMs, `timeoutMs to be less than intervalMs, ${intervalMs}`, timeoutMs);
  const every = { checkId, intervalMs, timeoutMs };
  switch (input.kind) {
    case "tcp":
      return { ...every, kind: "tcp", ...endpoint(input) };
    case "grpc": {
      const { service = "", isTls = false } = input;
      expect(service.length <= 256, "service to have at most 256 characters", service.length);
      return { ...every, kind: "grpc", ...endpoint(input), service, isTls };
    }
    case "http":
      return { ...every, ...httpPart(input) };
    case "script":
      return { ...every, ...scriptPart(input, origin) };
    default:
      return input satisfies never;
  }
}

function endpoint({ host, port }: { readonly host: string; readonly port: number }): {
  readonly host: string;
  readonly port: number;
} {
  expect(/^[A-Za-z0-9.:_-]{1,253}$/.test(host), "host to be a name or an address", host);
  expectInteger("port", port, 1, 65_535);
  return { host, port };
}

function httpPart(input: CheckInput & { kind: "http" }): Omit<HttpCheck, keyof CheckBase> {
  const { url, statuses = [[200, 399]], bodyMatch, latencyMsMax } = input;
  const parsed = URL.canParse(url) ? new URL(url) : undefined;
  const isFine =
    parsed !== undefined &&
    /^https?:$/.test(parsed.protocol) &&
    parsed.username === "" &&
    parsed.password === "";
  expect(isFine && url.length <= 2_048, "url to be http or https, without a user", url);
  expect(statuses.length > 0 && statuses.length <= 16, "statuses to be 1 to 16 ranges", statuses.length);
  for (const [from, to] of statuses) {
    expectInteger("statuses", from, 100, 599);
    expectInteger("statuses", to, from, 599);
  }
  if (latencyMsMax !== undefined) expectInteger("latencyMsMax", latencyMsMax, 1, dayMs);
  return {
    kind: "http",
    url,
    statuses,
    ...(bodyMatch === undefined ? {} : { bodyMatch: compile(bodyMatch) }),
    ...(latencyMsMax === undefined ? {} : { latencyMsMax }),
  };
}

function compile(pattern: string): RE2JS {
  expect(pattern.length <= 1_024, "bodyMatch to have at most 1,024 characters", pattern.length);
  try {
    // Rejects expressions that would take too long to compile.
    findsExpression(pattern, "");
    return RE2JS.compile(pattern);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new InvalidInputError(
      `expected bodyMatch to be an expression of RE2, got ${JSON.stringify(pattern)}: ${reason}`,
      { cause: error },
    );
  }
}

function scriptPart(
  { path, args = [] }: CheckInput & { kind: "script" },
  { scriptFolders }: CheckOrigin,
): Omit<ScriptCheck, keyof CheckBase> {
  expect(scriptFolders.length > 0, "no script, which only hosts.scriptFolders allows", path);
  const isPlain = path.startsWith("/") && !path.split("/").some((part) => part === "." || part === "..");
  expect(isPlain && !path.includes("\0"), "path to be absolute, without . and ..", path);
  const isInside = scriptFolders.some((folder) => path.startsWith(`${folder.replace(/\/+$/, "")}/`));
  expect(isInside, `path to be in one of ${scriptFolders.join(", ")}`, path);
  expect(args.length <= 64, "at most 64 args", args.length);
  expect(
    !args.some((each) => each.length > 4_096 || each.includes("\0")),
    "args of at most 4,096 characters",
    args.length,
  );
  return { kind: "script", path, args };
}

function expectInteger(name: string, value: number, min: number, max: number): void {
  expect(Number.isInteger(value) && value >= min && value <= max, `${name} from ${min} to ${max}`, value);
}

function expect(isSo: boolean, expected: string, got: string | number): void {
  if (!isSo) throw new InvalidInputError(`expected ${expected}, got ${JSON.stringify(got)}`);
}
