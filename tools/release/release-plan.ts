/** Decides which packages a release gives a new version, from the conventional commits since each package's last tag. */
import { execFileSync } from "node:child_process";
import { noVersion } from "../checks/manifests.ts";
import type { Manifest, Workspace } from "../checks/workspace.ts";

type Package = Pick<Workspace, "folder" | "manifest">;

/** The kinds of change, in ascending order. */
const changes = ["fix", "feature", "break"] as const;
type Change = (typeof changes)[number];

/** The app that is installed as `mon`, and contains the other apps. */
const product = "@mon/mon";

/**
 * Returns the version of each package that is to be released.
 *
 * A library is released for its own commits, or if the new version of a sibling is outside the range with which it was published. An app
 * is also released for each library that it bundles, and for the commits of the private packages that it bundles, which have no
 * version. A version that has no tag was prepared or failed to publish, and stays as it is.
 */
export function plannedVersions(repository: string, packages: readonly Package[]): Map<string, string> {
  const git = (...args: string[]): string =>
    execFileSync("git", args, { cwd: repository, encoding: "utf8", maxBuffer: 1 << 28 });
  const tags = new Set(git("tag", "--list").split("\n"));
  const byName = new Map(packages.map((one) => [one.manifest.name, one]));
  const decided = new Map<string, string | undefined>();

  const bundledIn = (manifest: Manifest): Set<string> => {
    const apps = packages.filter((other) => isApp(other) && other.manifest !== manifest);
    const names = new Set([
      ...siblingsOf(manifest),
      ...(manifest.name === product ? apps.map((app) => app.manifest.name) : []),
    ]);
    // The loop also visits the names that it adds.
    for (const name of names)
      for (const sibling of siblingsOf(byName.get(name)!.manifest)) names.add(sibling);
    return names;
  };
  const siblingsOf = ({ dependencies, peerDependencies }: Manifest): string[] =>
    Object.keys({ ...dependencies, ...peerDependencies }).filter((name) => byName.has(name));

  const changesBySiblings = (manifest: Manifest): Change[] => {
    if (manifest.private)
      return [...bundledIn(manifest)].some((name) => versionOf(name) !== undefined) ? ["fix"] : [];
    return siblingsOf(manifest)
      .filter((name) => !isPatchOf(byName.get(name)!.manifest.version, versionOf(name)))
      .map((name) => (manifest.peerDependencies?.[name] === undefined ? "fix" : "break"));
  };
  const decide = ({ folder, manifest }: Package): string | undefined => {
    if (manifest.version === noVersion) return undefined;
    const tag = `${manifest.name}@${manifest.version}`;
    if (!tags.has(tag)) return manifest.version;
    const parts = [...bundledIn(manifest)]
      .map((name) => byName.get(name)!)
      .filter((other) => other.manifest.version === noVersion);
    const paths = [folder, ...parts.map((part) => part.folder)].flatMap((one) => [
      one,
      `:!${one}/test`,
      `:!${one}/bench`,
    ]);
    const messages = git("log", "-z", "--format=%B", `refs/tags/${tag}..HEAD`, "--", ...paths).split("\0");
    const all = [...messages.map(changeOf), ...changesBySiblings(manifest)];
    const change = changes.findLast((kind) => all.includes(kind));
    return change && nextVersion(manifest.version, change);
  };
  const versionOf = (name: string): string | undefined => {
    if (!decided.has(name)) decided.set(name, decide(byName.get(name)!));
    return decided.get(name);
  };

  return new Map(
    [...byName.keys()].flatMap((name) => {
      const version = versionOf(name);
      return version === undefined ? [] : [[name, version]];
    }),
  );
}

/** Apps get versions and tags, although they are private. */
export function isApp({ folder }: Package): boolean {
  return folder.startsWith("apps/");
}

function changeOf(message: string): Change | undefined {
  const [, type = "", mark] = /^(\w+)(?:\([^)]*\))?(!)?:/.exec(message) ?? [];
  if (mark !== undefined || /^BREAKING[ -]CHANGE:/m.test(message)) return "break";
  if (type === "feat") return "feature";
  return ["fix", "perf", "refactor", "build", "revert"].includes(type) ? "fix" : undefined;
}

/** Before 1.0, npm treats a new minor version as incompatible, so every compatible change is a patch. */
function nextVersion(version: string, change: Change): string {
  const [major = 0, minor = 0, patch = 0] = version.split(".").map(Number);
  if (change === "break") return major === 0 ? `0.${minor + 1}.0` : `${major + 1}.0.0`;
  return change === "feature" && major > 0 ? `${major}.${minor + 1}.0` : `${major}.${minor}.${patch + 1}`;
}

/** Whether a range on a sibling that starts at `version` admits `next`. */
function isPatchOf(version: string, next = version): boolean {
  return version.split(".", 2).join() === next.split(".", 2).join();
}
