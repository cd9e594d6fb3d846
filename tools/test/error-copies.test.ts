import fs from "node:fs";
import path from "node:path";
import { expect, it } from "vitest";
import { sourceOf } from "../checks/manifests.ts";
import { readWorkspaces, type Workspace } from "../checks/workspace.ts";
import { root } from "../setup.mjs";

type ErrorClass = new (...args: unknown[]) => Error;

/** Constructor arguments for each error class that the published packages export. */
const samples: Readonly<Record<string, readonly unknown[]>> = {
  ApiError: ["timeout", "too slow"],
  BackupError: ["STORE_BACKUP_INVALID", 7, "cut short"],
  ClientError: ["CLIENT_STOPPED", "stopped"],
  ConfigError: [[]],
  EncodingError: ["UTF-16", "save it as UTF-8"],
  HostIoError: ["HOST_IO_NO_ANSWER", "no answer"],
  InvalidInputError: ["expected a port, got 0"],
  LevelDbError: ["/data/CURRENT", "missing"],
  MalformedInput: ["line 3: expected a value"],
  MessageError: ["MESSAGE_INVALID", "hosts[2]", "no text"],
  MigrationError: ["MIGRATION_UNDER_WAY", "under way"],
  PromqlError: ["PROMQL_FAILED", "failed"],
  ProviderError: ["PROVIDER_REFUSED", "refused"],
  OverloadError: [],
  QueryError: ["QUERY_CANCELLED", "cancelled"],
  RaftError: ["RAFT_BUSY", "busy"],
  RefusalError: ["HTTP 400"],
  RingError: ["RING_MALFORMED", "malformed"],
  ServerError: ["STORE_UNAVAILABLE", "busy", { fault: "busy", isRetryable: true, isInDoubt: false }],
  StoreError: ["STORE_NOT_OPEN", "closed"],
  TemplateError: ["unclosed action"],
  Violation: ["bounds", "too much"],
};

/** The classes of errors that a package exports, with their files. */
function errorClasses({ folder, manifest, sources }: Workspace): [name: string, file: string][] {
  const read = (file: string): string => fs.readFileSync(path.join(root, file), "utf8");
  const entries = Object.keys(manifest.exports ?? {}).map((subpath) =>
    read(path.posix.join(folder, sourceOf(subpath))),
  );
  return sources.flatMap(({ path: file }) =>
    [...read(file).matchAll(/^export class (\w+) extends \w*Error\b/gm)]
      .map(([, name]) => name!)
      .filter((name) => entries.some((entry) => new RegExp(`\\b${name}\\b`).test(entry)))
      .map((name): [string, string] => [name, file]),
  );
}

const classes = readWorkspaces(root)
  .filter(({ manifest }) => !manifest.private)
  .flatMap(errorClasses);

it.each(classes)(
  "an error of a second copy of its package is a %s, as npm installs two where versions differ",
  async (name, file) => {
    const args = samples[name] ?? expect.fail(`expected a sample of ${name}`);
    const url = path.join(root, file);
    const [first, second] = (await Promise.all([import(url), import(`${url}?copy`)])).map(
      (module) => module[name] as ErrorClass,
    );
    expect(second).not.toBe(first);
    expect(new second!(...args)).toBeInstanceOf(first);
    expect(new Error("other")).not.toBeInstanceOf(first);
    class Derived extends (first!) {}
    expect(new Derived(...args)).toBeInstanceOf(Derived);
    expect(new first!(...args)).not.toBeInstanceOf(Derived);
  },
);
