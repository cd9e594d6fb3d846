import { Code, ConnectError } from "@connectrpc/connect";
import { isInvalidDocument } from "@mon/base/internal";
import { answered } from "./answered.ts";
import type { Collection, OpenPart } from "./part.ts";

/** A collection as a document of backups. */
export interface CollectionBackup {
  readonly name: string;
  /** Returns the items, or undefined if there are none. */
  save(): string | undefined;
  /**
   * Adds the saved items that are missing. Existing ones stay as they are, so a failed restore can be repeated.
   *
   * @returns the number of items that were added, or would be in a dry run
   */
  restore(
    saved: string,
    options: { readonly dryRun: boolean; readonly withTokens?: boolean },
  ): Promise<number>;
}

export function backupOf<State, Command>(
  collection: Collection<State, Command>,
  part: Pick<OpenPart<State, Command>, "state" | "catchUp" | "propose">,
  now: () => number,
): CollectionBackup {
  const { name, restoredWith } = collection;
  return {
    name,
    save: () => collection.save(part.state, now()),
    async restore(saved, { dryRun, withTokens }) {
      if (restoredWith === "tokens" && !withTokens) return 0;
      try {
        await answered(() => part.catchUp());
        let added = 0;
        for (const { command, items } of collection.additions(saved, part.state, { nowMs: now() })) {
          if (!dryRun) await answered(() => part.propose(command));
          added += items.length;
        }
        return added;
      } catch (error) {
        if (error instanceof RangeError && !isInvalidDocument(error)) throw error;
        // The items are not validated before they are read, so a malformed one can cause other errors, such as a TypeError.
        const { rawMessage, code } = ConnectError.from(error, Code.InvalidArgument);
        const outcome = dryRun ? `the ${name} cannot be restored` : `not all ${name} were restored`;
        throw new ConnectError(`${outcome}: ${rawMessage}`, code);
      }
    },
  };
}
