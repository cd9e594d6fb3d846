import type { Origin } from "./origin.ts";
import { shownName } from "./shown-value.ts";
import { EncodingError } from "./text.ts";

/** One thing that is wrong with a configuration. */
export interface ConfigProblem {
  /** The key, as `listen.grpcPort` or `intake.ranges[2].action`; for YAML that cannot be read, the file's path. */
  readonly path: string;
  /** The value that was found, as one bounded line. It is `<redacted>` for a secret, and never the value of an unknown key. */
  readonly value: string;
  /** A description of the valid values, including the allowed range. */
  readonly expected: string;
  /** Which layer it came from. */
  readonly origin: Origin;
  /** Where exactly: `--listen`, `MON_LISTEN_ADDRESS`, `mon.yaml:12`, `default`. */
  readonly source: string;
  /** A sentence that says what is wrong and what to do. It replaces `expected` and `value` if the problem is not one value. */
  readonly message?: string;
  /** What may help, such as `did you mean listen.grpcPort?` */
  readonly hint?: string;
}

/** The closed set of codes of {@link ConfigError}. */
export type ConfigErrorCode = "CONFIG_INVALID";

/**
 * The configuration cannot be used. Nothing of it was applied.
 *
 * `message` has one line for each problem: a single problem makes a single line, several are preceded by their
 * number. No line holds a secret or a stack trace.
 */
export class ConfigError extends Error {
  override readonly name = "ConfigError";
  readonly code: ConfigErrorCode = "CONFIG_INVALID";
  /** What is wrong, in order of discovery; never empty. */
  readonly problems: readonly ConfigProblem[];
  /** How many further problems were found and not kept. */
  readonly omitted: number;

  constructor(problems: readonly ConfigProblem[], omitted = 0) {
    const lines = problems.map(problemLine);
    if (omitted > 0) lines.push(`and ${omitted} more`);
    super(lines.length === 1 ? lines[0] : [`${problems.length + omitted} problems:`, ...lines].join("\n"));
    this.problems = problems;
    this.omitted = omitted;
  }

  /** Makes `instanceof` recognise errors from other copies of this package, which npm installs when versions differ. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === ConfigError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("CONFIG_")
      : super[Symbol.hasInstance](error);
  }
}

/** Formats a problem as one line: the path, what is wrong, and the source. */
function problemLine({ path, expected, value, message, hint, source }: ConfigProblem): string {
  const text = message ?? `expected ${expected}, got ${value}`;
  return `${path}: ${text}${hint === undefined ? "" : `; ${hint}`} (${source})`;
}

/** Converts the error from reading a configured file into a problem. */
export function fileProblem(
  error: unknown,
  place: Pick<ConfigProblem, "path" | "origin" | "source">,
): ConfigProblem {
  if (error instanceof EncodingError)
    return { ...place, expected: "UTF-8", value: error.found, hint: error.hint };
  const value = shownName(error instanceof Error ? error.message : String(error));
  return { ...place, expected: "a file that can be read", value };
}
