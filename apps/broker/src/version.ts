import manifest from "../package.json" with { type: "json" };

/** The broker's version, as semver. The build appends its commit, as in `0.3.0+1a2b3c4`. */
export const version: string = manifest.version;
