import { readFileSync } from "node:fs";
import { ConfigError, type ConfigProblem, fileProblem } from "@mon/config-file";
import { pemOf } from "@mon/config-file/text";

/**
 * Reads a file that a key or a flag names.
 *
 * @param key - `tls.certFile`, `--config`
 * @param contentOf - makes something of its bytes, and throws when it cannot
 * @throws {ConfigError} that names the key and the file
 */
export function readNamed<Content>(
  key: string,
  file: string,
  contentOf: (bytes: Buffer) => Content,
  origin: ConfigProblem["origin"] = "file",
): Content {
  try {
    return contentOf(readFileSync(file));
  } catch (error) {
    throw new ConfigError([fileProblem(error, { path: key, origin, source: file })]);
  }
}

/** Reads certificates or a key that a key of the configuration names. @throws {ConfigError} */
export function readPem(key: string, file: string): Buffer {
  const pem = readNamed(key, file, pemOf);
  if (pem.includes("-----BEGIN ")) return pem;
  const value = pem.length === 0 ? "an empty file" : "one without -----BEGIN";
  const hint = "openssl makes PEM of other formats";
  throw new ConfigError([
    { path: key, expected: "a file in PEM", value, hint, origin: "file", source: file },
  ]);
}

/** Has a use of what a file holds succeed. @throws {ConfigError} */
export function assertUsable(key: string, file: string, expected: string, use: () => unknown): void {
  try {
    use();
  } catch (cause) {
    const value = cause instanceof Error ? cause.message : String(cause);
    throw new ConfigError([{ path: key, value, expected, origin: "file", source: file }]);
  }
}
