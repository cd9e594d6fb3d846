/** The parts of package-lock.json that the checks look at. */
export interface Lockfile {
  readonly lockfileVersion: number;
  readonly packages: Readonly<Record<string, LockedPackage>>;
}

interface LockedPackage {
  readonly version?: string;
  readonly resolved?: string;
  readonly link?: boolean;
  readonly integrity?: string;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

const exactVersion = /^\d+\.\d+\.\d+(-.+)?$/;

/**
 * Checks that the lockfile works with any registry and on every platform, and has an integrity hash for each package.
 *
 * @returns one line for each violation
 */
export function lockfileViolations({ lockfileVersion, packages }: Lockfile): string[] {
  return [
    lockfileVersion === 3 ? [] : [`expected lockfileVersion 3, got ${lockfileVersion}`],
    Object.entries(packages).flatMap(([place, { resolved, link, integrity }]) => {
      if (link === true || !place.includes("node_modules/")) return [];
      return [
        resolved === undefined ? [] : [`${place}: names a download address, ${resolved}`],
        integrity === undefined ? [`${place}: has no integrity`] : [],
      ].flat();
    }),
    missingOptionalPackages(packages),
  ].flat();
}

/** npm silently leaves out an optional package that it cannot fetch, and `npm ci` then refuses the lockfile. */
function missingOptionalPackages(packages: Lockfile["packages"]): string[] {
  return Object.entries(packages).flatMap(([place, { optionalDependencies = {} }]) =>
    Object.entries(optionalDependencies).flatMap(([name, range]) => {
      const found = resolve(packages, place, name);
      // A package for one platform has the exact version of its parent; another version belongs to another parent.
      if (found !== undefined && (!exactVersion.test(range) || found.version === range)) return [];
      return [`${place}: optional package ${name}@${range} is missing: run npm install --package-lock-only`];
    }),
  );
}

/** Finds a dependency as Node does: in the nearest `node_modules` at or above `place`. */
function resolve(packages: Lockfile["packages"], place: string, name: string): LockedPackage | undefined {
  const folders = place.split("/");
  for (let depth = folders.length; depth >= 0; depth--) {
    const found = packages[[...folders.slice(0, depth), "node_modules", name].join("/")];
    if (found !== undefined) return found;
  }
  return undefined;
}
