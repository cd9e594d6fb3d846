/** Matches an id from `docs/guarantees.md`: a promise, a degraded mode or a rule. */
const idPattern = /\b[PDR]\d{1,2}\b/g;

/** Matches one statement on the page, and the following line that links to its tests. */
const itemPattern =
  /^- \*\*(?<id>[PDR]\d{1,2})\*\* (?<statement>.+(?:\n {2}(?!Tests: ).+)*)(?:\n {2}Tests: .*)?$/gm;

/** Maps each id that occurs in a test title to the files with such a test, in the order of `titles`. */
export function testedIds(titles: ReadonlyMap<string, Iterable<string>>): Map<string, string[]> {
  const files = new Map<string, string[]>();
  for (const [file, titlesOfFile] of titles) {
    const ids = new Set([...titlesOfFile].flatMap((title) => title.match(idPattern) ?? []));
    for (const id of ids) files.set(id, [...(files.get(id) ?? []), file]);
  }
  return files;
}

/** Returns the ids on the page, in order. */
export function statedIds(page: string): string[] {
  return [...page.matchAll(itemPattern)].map(({ groups }) => groups!.id!);
}

/**
 * Adds links to the tests of each promise and degraded mode. Rules get none: there are many, and `git grep` finds their tests.
 */
export function linkTests(page: string, files: ReadonlyMap<string, readonly string[]>): string {
  return page.replace(itemPattern, (_, id: string, statement: string) => {
    if (id.startsWith("R")) return `- **${id}** ${statement}`;
    const links = (files.get(id) ?? []).map((file) => `[${shortName(file)}](../${file})`);
    return `- **${id}** ${statement}\n  Tests: ${links.join(", ")}`;
  });
}

/** Shortens `packages/raft/test/core/reads.test.ts` to `raft/core/reads`. */
function shortName(file: string): string {
  return file
    .replace(/^(packages|apps)\/(broker-parts\/|support\/)?/, "")
    .replace(/\/(test|src)\//, "/")
    .replace(/(\.e2e)?(\.test)?\.ts$/, "");
}
