/**
 * Releases what changed since each package's last tag: versions from conventional commits, npm, tags.
 *
 *     npm run release                         shows what would happen, changes nothing
 *     npm run release -- --publish            does it; after a failure, run it again
 *     npm run release -- --prepare 0.6.0      only writes this version of the apps, and the libraries' next ones, into the files
 *
 * A version that has no tag is released as it is, with or without `--first-release`. Contributors write the changelogs. A release
 * only replaces their heading "Unreleased" with the new version.
 *
 * Every range on a sibling is raised to that sibling's new version, and is published with the package's own next release. A package may
 * use what a sibling has not released yet: the commit that added it gives the sibling a new version in the same release.
 *
 * Apps get versions and tags as well; being private, they are not published.
 */
import { execFileSync } from "node:child_process";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import { releasePublish } from "nx/release/index.js";
import { publicLibraryFolders, workspaceFolders } from "../build/workspaces.mjs";
import { withSiblingRanges } from "../checks/manifests.ts";
import { readManifest, readWorkspaces } from "../checks/workspace.ts";
import { root } from "../setup.mjs";
import { publishAndTag } from "./publish-and-tag.ts";
import { isApp, plannedVersions } from "./release-plan.ts";

const { values } = parseArgs({
  options: {
    publish: { type: "boolean", default: false },
    "first-release": { type: "boolean", default: false },
    prepare: { type: "string" },
  },
});
process.chdir(root);

if (values.publish && values.prepare !== undefined)
  throw new Error("--prepare publishes nothing: commit what it writes, then use --publish");
const dryRun = !values.publish && values.prepare === undefined;
if (dryRun) console.log("dry run: nothing is written, tagged or published (--publish does)\n");

const packages = readWorkspaces(root);
const planned = plannedVersions(root, packages);
if (values.prepare !== undefined)
  for (const { manifest } of packages.filter(isApp)) planned.set(manifest.name, values.prepare);
const tags = [...planned].map(([name, version]) => `${name}@${version}`);
if (tags.length === 0) console.log("nothing to release");
else if (dryRun) for (const tag of tags) console.log(`would tag ${tag}`);
else {
  for (const { folder, manifest } of packages)
    writeJson(path.join(folder, "package.json"), {
      ...manifest,
      version: planned.get(manifest.name) ?? manifest.version,
    });
  const files = [...writeVersions(), ...writeChangelogHeadings()];
  // The retry of a failed release finds these changes committed.
  if (values.publish && execFileSync("git", ["status", "--porcelain", "--", ...files]).length > 0)
    execFileSync("git", ["commit", "--message", "chore(release): publish", "--", ...files]);
}
if (tags.length > 0 && values.prepare === undefined) await release();

/**
 * Copies the manifests' versions into the ranges on siblings, the examples, the Helm chart, the manual and the lockfile. npm would
 * also add packages of other platforms to the lockfile, without their checksums where a mirror lacks them.
 *
 * @returns the files
 */
function writeVersions(): string[] {
  const workspaces = readWorkspaces(root);
  const { version } = readManifest(path.join(root, "apps", "broker"));
  const chart = path.join("deploy", "helm", "mon", "Chart.yaml");
  const page = path.join("docs", "install.md");
  rewrite(chart, (text) => text.replace(/^(version|appVersion): .*$/gm, `$1: ${version}`));
  rewrite(page, (text) => text.replace(/\b(mon-(?:broker-)?)\d+\.\d+\.\d+/g, `$1${version}`));
  const versions = new Map(workspaces.map(({ manifest }) => [manifest.name, manifest.version]));
  const lock = JSON.parse(readFileSync("package-lock.json", "utf8"));
  const manifests = workspaceFolders(root).map((folder) => {
    const manifest = withSiblingRanges(readManifest(folder), versions);
    lock.packages[folder] = {
      ...withSiblingRanges(lock.packages[folder], versions),
      version: manifest.version,
    };
    const file = path.join(folder, "package.json");
    writeJson(file, manifest);
    return file;
  });
  writeJson("package-lock.json", lock);
  const examples = globSync("examples/*/package.json");
  for (const file of examples) writeJson(file, withSiblingRanges(readManifest(path.dirname(file)), versions));
  return [chart, page, "package-lock.json", ...manifests, ...examples];
}

/**
 * Replaces the heading "Unreleased" in the changelog of each package that has a new version. The product has the broker's version.
 *
 * @returns the files
 */
function writeChangelogHeadings(): string[] {
  return [".", ...publicLibraryFolders(root)].map((folder) => {
    const heading = `## ${readManifest(folder === "." ? "apps/broker" : folder).version}\n`;
    const file = path.join(folder, "CHANGELOG.md");
    rewrite(file, (text) => (text.includes(heading) ? text : text.replace("## Unreleased\n", heading)));
    return file;
  });
}

function writeJson(file: string, value: unknown): void {
  writeFileSync(file, `${JSON.stringify(value, null, 2)}\n`);
}

function rewrite(file: string, change: (text: string) => string): void {
  writeFileSync(file, change(readFileSync(file, "utf8")));
}

async function release(): Promise<void> {
  const nx = path.join(root, "node_modules", ".bin", "nx");
  const projects = packages.flatMap(({ manifest }) =>
    planned.has(manifest.name) && !manifest.private ? [manifest.name] : [],
  );
  const isPublished = await publishAndTag(root, dryRun ? [] : tags, async () => {
    if (projects.length === 0) return true;
    execFileSync(nx, ["run-many", "-t", "build", "--parallel=2", "-p", ...projects], { stdio: "inherit" });
    // nx asks the registry for each version, and skips those that an earlier attempt published.
    const results = await releasePublish({ dryRun, projects });
    return Object.values(results).every(({ code }) => code === 0);
  });
  if (isPublished) return;
  console.error("publishing failed, and nothing was tagged: fix the error above, then repeat the command");
  process.exitCode = 1;
}
