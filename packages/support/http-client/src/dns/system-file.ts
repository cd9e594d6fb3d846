import { readFileSync, statSync } from "node:fs";

/**
 * Returns a reader of a file in `/etc` that parses it again when it has changed. It does not use the thread pool, which a hung data
 * disk fills. A file that cannot be read counts as empty, as it does for the C library.
 */
export function systemFile<Content>(path: string, parse: (text: string) => Content): () => Content {
  let cached: { version: string; content: Content } | undefined;
  return () => {
    try {
      const { ino, size, ctimeMs } = statSync(path);
      const version = `${ino} ${size} ${ctimeMs}`;
      if (cached?.version !== version) cached = { version, content: parse(readFileSync(path, "utf8")) };
      return cached.content;
    } catch {
      return parse("");
    }
  };
}

/** Returns the words of each line, without comments. */
export function wordsByLine(text: string): string[][] {
  return text.split("\n").map((line) => line.replace(/[#;].*/, "").match(/\S+/g) ?? []);
}
