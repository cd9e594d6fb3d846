import { readFileSync } from "node:fs";
import { ConfigError, type ConfigProblem, fileProblem, pemOf } from "@mon/config-file/internal";

/**
 * Reads a file whose path is the value of a configuration key or flag.
 *
 * @param key - for example `tls.certFile` or `--config`
 * @param contentOf - parses the bytes, and throws if they are invalid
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

/** Reads a PEM file of certificates or keys whose path is the value of a configuration key. @throws {ConfigError} */
export function readPem(key: string, file: string): Buffer {
  const pem = readNamed(key, file, pemOf);
  if (pem.includes("-----BEGIN ")) return pem;
  const value = pem.length === 0 ? "an empty file" : "one without -----BEGIN";
  const hint = "openssl makes PEM of other formats";
  throw new ConfigError([
    { path: key, expected: "a file in PEM", value, hint, origin: "file", source: file },
  ]);
}

/** Calls `use` to test a configured file's content. @throws {ConfigError} naming the key and the file if `use` throws */
export function assertUsable(key: string, file: string, expected: string, use: () => unknown): void {
  try {
    use();
  } catch (cause) {
    const value = cause instanceof Error ? cause.message : String(cause);
    throw new ConfigError([{ path: key, value, expected, origin: "file", source: file }]);
  }
}
