/** Finds each project's test suites and the programs that they need. Like setup.mjs, this file is plain JavaScript. */
import fs from "node:fs";
import path from "node:path";

/** @typedef {"unit" | "e2e" | "full"} Suite */

/** @param {string} folder of a project */
export function hasEndToEndTests(folder) {
  const tests = path.join(folder, "test");
  return (
    fs.existsSync(tests) &&
    fs.readdirSync(tests, { encoding: "utf8", recursive: true }).some((file) => file.endsWith(".e2e.test.ts"))
  );
}

/**
 * Lists the programs that projects declare for a suite, under `testPrograms` in their package.json.
 *
 * @param {readonly string[]} folders of the projects
 * @param {Suite} suite
 * @returns {string[]}
 */
export function declaredPrograms(folders, suite) {
  const programs = folders.flatMap((folder) => {
    const { testPrograms = {} } = JSON.parse(fs.readFileSync(path.join(folder, "package.json"), "utf8"));
    return suite === "full" ? Object.values(testPrograms).flat() : (testPrograms[suite] ?? []);
  });
  return [...new Set(programs)];
}
