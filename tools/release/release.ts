/**
 * Releases what changed since each package's last tag: versions from conventional commits, changelogs, tags, npm.
 *
 *     npm run release                         shows what would happen, changes nothing
 *     npm run release -- --publish            does it; meant for the release workflow, which can prove provenance
 *     npm run release -- --first-release      takes the versions and changelogs that are there already
 *     npm run release -- --prepare 0.2.0      only writes this version and the changelogs of all packages into the files
 *
 * Changelogs begin at a package's last tag, or at `--from <commit>`.
 *
 * Every range on a sibling is raised to that sibling's new version. A package may use what a sibling has not released yet: the
 * commit that added it gives the sibling a new version in the same release.
 *
 * Apps get versions, changelogs and tags as well; being private, they are not published.
 */
import { execFileSync } from "node:child_process";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import { releaseChangelog, releasePublish, releaseVersion } from "nx/release/index.js";
import { workspaceFolders } from "../build/workspaces.mjs";
import { withSiblingRanges } from "../checks/manifests.ts";
import { readManifest, readWorkspaces } from "../checks/workspace.ts";
import { root } from "../setup.mjs";

const { values } = parseArgs({
  options: {
    publish: { type: "boolean", default: false },
    "first-release": { type: "boolean", default: false },
    prepare: { type: "string" },
    from: { type: "string" },
  },
});
process.chdir(root);

if (values.publish && values.prepare !== undefined)
  throw new Error("--prepare publishes nothing: commit what it writes, then use --publish --first-release");
const dryRun = !values.publish && values.prepare === undefined;
const from = values.from === undefined ? {} : { from: values.from };
if (dryRun) console.log("dry run: nothing is written, tagged or published (--publish does)\n");

const nx = path.join(root, "node_modules", ".bin", "nx");
if (values.prepare === undefined)
  execFileSync(nx, ["run-many", "-t", "build", "--parallel=2"], { stdio: "inherit" });

if (values.prepare !== undefined) {
  const local = { gitCommit: false, gitTag: false, gitPush: false, stageChanges: false, firstRelease: true };
  const { projectsVersionData, releaseGraph } = await releaseVersion({ ...local, specifier: values.prepare });
  writeVersions();
  await releaseChangelog({ ...local, ...from, versionData: projectsVersionData, releaseGraph });
  tidyChangelogs();
} else if (values["first-release"]) {
  const tags = readWorkspaces(root).map(({ manifest }) => `${manifest.name}@${manifest.version}`);
  for (const tag of tags) {
    if (dryRun) console.log(`would tag ${tag}`);
    else execFileSync("git", ["tag", "--annotate", tag, "--message", tag]);
  }
  await publish();
} else {
  const { projectsVersionData, releaseGraph } = await releaseVersion({
    dryRun,
    gitCommit: false,
    stageChanges: true,
  });
  if (Object.values(projectsVersionData).every(({ newVersion }) => newVersion === null)) {
    console.log("nothing to release");
  } else {
    if (!dryRun) execFileSync("git", ["add", ...writeVersions()]);
    await releaseChangelog({ dryRun, ...from, versionData: projectsVersionData, releaseGraph });
    await publish({ versionData: projectsVersionData, releaseGraph });
  }
}

/**
 * Copies the manifests' versions into the ranges on siblings, the Helm chart, the manual and the lockfile. npm would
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
  return [chart, page, "package-lock.json", ...manifests];
}

/** Moves the title back to the top of each changelog, because nx inserts new entries above it. */
function tidyChangelogs(): void {
  for (const file of globSync("{packages,packages/broker-parts,packages/support,apps}/*/CHANGELOG.md"))
    rewrite(file, (text) => `# Changelog\n\n${text.replace(/^# Changelog\n+/m, "").trim()}\n`);
}

function writeJson(file: string, value: unknown): void {
  writeFileSync(file, `${JSON.stringify(value, null, 2)}\n`);
}

function rewrite(file: string, change: (text: string) => string): void {
  writeFileSync(file, change(readFileSync(file, "utf8")));
}

async function publish(released: Partial<Parameters<typeof releasePublish>[0]> = {}): Promise<void> {
  const results = await releasePublish({ dryRun, firstRelease: values["first-release"], ...released });
  if (Object.values(results).some(({ code }) => code !== 0)) process.exitCode = 1;
}
