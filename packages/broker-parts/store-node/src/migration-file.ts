import { existsSync, readFileSync, rmSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { makeDirectory } from "@mon/base/node";
import type { MigrationJournal, MigrationRecord } from "@mon/migration";
import { syncDirectoryOf, writeDurably } from "@mon/runtime";
import { StoreError } from "@mon/store";
import * as z from "zod";

/** The content of the migration file: the progress, the target and the source. */
export interface NotedMigration {
  /** The target as the operator specified it, without passwords. */
  readonly spec: string;
  /** The source in the same form, or undefined if it is the configured store. */
  readonly source: string | undefined;
  readonly record: MigrationRecord;
}

const count = z.number().nonnegative();
const schema = z.object({
  version: z.literal(1),
  spec: z.string().min(1),
  source: z.string().min(1).optional(),
  phase: z.enum(["copying", "verifying", "switched"]),
  from: z.string(),
  to: z.string(),
  order: z.enum(["newest", "oldest"]),
  bytesPerSecondMax: count.optional(),
  startedAtMs: z.number(),
  copiedWindowMs: z.number().optional(),
  fragments: count,
  bytes: count,
  repaired: count,
  switchedAtMs: z.number().optional(),
});

/** `migration.json` in the broker's data directory, which preserves the state of a migration across crashes and restarts. */
export class MigrationFile {
  readonly path: string;

  constructor(dataDir: string) {
    this.path = join(resolve(dataDir), "migration.json");
  }

  /** Reads the file. @returns undefined if it does not exist @throws {StoreError} STORE_UNUSABLE if it cannot be read */
  read(): NotedMigration | undefined {
    if (!existsSync(this.path)) return undefined;
    try {
      const {
        version: _,
        spec,
        source,
        ...known
      } = schema.parse(JSON.parse(readFileSync(this.path, "utf8")));
      const { bytesPerSecondMax, copiedWindowMs, switchedAtMs } = known;
      return { spec, source, record: { ...known, bytesPerSecondMax, copiedWindowMs, switchedAtMs } };
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new StoreError(
        "STORE_UNUSABLE",
        `could not read the state of a migration from ${this.path}: ${reason}`,
        {
          cause,
        },
      );
    }
  }

  /** Returns the journal for a migration between the given stores. */
  journal({ spec, source }: Pick<NotedMigration, "spec" | "source">): MigrationJournal {
    return {
      save: async (record) => this.#save({ spec, source, record }),
      clear: async () => this.giveUp(),
    };
  }

  /** Forgets the current migration. If an earlier migration switched the broker to its present store, that record is restored. */
  giveUp(): void {
    const noted = this.read();
    if (noted?.source === undefined) {
      this.clear();
      return;
    }
    const { from, to, startedAtMs, ...rest } = noted.record;
    const before = { from: to, to: from, phase: "switched", startedAtMs, switchedAtMs: startedAtMs } as const;
    this.#save({ spec: noted.source, source: undefined, record: { ...rest, ...before } });
  }

  clear(): void {
    rmSync(this.path, { force: true });
    syncDirectoryOf(this.path);
  }

  #save({ spec, source, record }: NotedMigration): void {
    // A broker with a remote store may not have a data directory yet.
    makeDirectory(dirname(this.path));
    writeDurably(this.path, `${JSON.stringify({ version: 1, spec, source, ...record }, undefined, 2)}\n`);
  }
}
