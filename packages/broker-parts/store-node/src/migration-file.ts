import { existsSync, readFileSync, rmSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import type { MigrationJournal, MigrationRecord } from "@mon/migration";
import { makeDirectory, syncDirectoryOf, writeDurably } from "@mon/runtime";
import { StoreError } from "@mon/store";
import * as z from "zod";

/** What the file says: how far a migration is, and where to. */
export interface NotedMigration {
  /** As the operator named the store that data goes to; without passwords. */
  readonly spec: string;
  /** The same of the store that it comes from; undefined when the configuration names that. */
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

/** The file that a migration is noted in, in the broker's data directory: it survives whatever becomes of the broker. */
export class MigrationFile {
  readonly path: string;

  constructor(dataDir: string) {
    this.path = join(resolve(dataDir), "migration.json");
  }

  /** @returns undefined when there is none @throws {StoreError} STORE_UNUSABLE when it cannot be read */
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

  /** The journal of a migration between stores that an operator named so. */
  journal({ spec, source }: Pick<NotedMigration, "spec" | "source">): MigrationJournal {
    return {
      save: async (record) => this.#save({ spec, source, record }),
      clear: async () => this.giveUp(),
    };
  }

  /** Forgets the migration that is under way; the store that an earlier one has switched to stays the broker's. */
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
    // A broker whose store is elsewhere may have kept nothing yet.
    makeDirectory(dirname(this.path));
    writeDurably(this.path, `${JSON.stringify({ version: 1, spec, source, ...record }, undefined, 2)}\n`);
  }
}
