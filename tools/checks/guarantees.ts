/** An id of `docs/guarantees.md`: a promise, a degraded mode or a rule. */
const idPattern = /\b[PDR]\d{1,2}\b/g;

/** One statement of the page, and the line below it that links its tests. */
const itemPattern =
  /^- \*\*(?<id>[PDR]\d{1,2})\*\* (?<statement>.+(?:\n {2}(?!Tests: ).+)*)(?:\n {2}Tests: .*)?$/gm;

/** The ids that titles of tests name, each with the files that have such a test, in the order of `titles`. */
export function testedIds(titles: ReadonlyMap<string, Iterable<string>>): Map<string, string[]> {
  const files = new Map<string, string[]>();
  for (const [file, titlesOfFile] of titles) {
    const ids = new Set([...titlesOfFile].flatMap((title) => title.match(idPattern) ?? []));
    for (const id of ids) files.set(id, [...(files.get(id) ?? []), file]);
  }
  return files;
}

/** The ids of the page, in its order. */
export function statedIds(page: string): string[] {
  return [...page.matchAll(itemPattern)].map(({ groups }) => groups!.id!);
}

/** The page with links to the tests of each promise and degraded mode. Rules are many, and `git grep` finds their tests. */
export function linkTests(page: string, files: ReadonlyMap<string, readonly string[]>): string {
  return page.replace(itemPattern, (_, id: string, statement: string) => {
    if (id.startsWith("R")) return `- **${id}** ${statement}`;
    const links = (files.get(id) ?? []).map((file) => `[${shortName(file)}](../${file})`);
    return `- **${id}** ${statement}\n  Tests: ${links.join(", ")}`;
  });
}

/** `packages/raft/test/core/reads.test.ts` as `raft/core/reads`. */
function shortName(file: string): string {
  return file
    .replace(/^(packages|apps)\/(broker-parts\/|support\/)?/, "")
    .replace(/\/(test|src)\//, "/")
    .replace(/(\.e2e)?(\.test)?\.ts$/, "");
}
