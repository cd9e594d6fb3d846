import type { Acknowledgement, AcknowledgementChange, AlertsChange, AlertsFsm } from "@mon/alerts/agreed";
import { InvalidInputError } from "@mon/base/internal-errors";
import {
  agreedAlerts,
  alertCollections,
  backupOf,
  type CollectionBackup,
  decodeItems,
  encodeItems,
  LocalLog,
} from "@mon/shared-state/internal";

/** The silences, acknowledgements and rule files that are replicated to all brokers. */
export interface AlertAgreement {
  /** This broker's copy of the state, which may lag behind the leader's. */
  readonly machine: Pick<AlertsFsm, "rules" | "silences"> &
    Partial<Pick<AlertsFsm, "acknowledgements" | "ruleChanges">>;
  /** Commits a change. @throws {RangeError} with the reason if it is rejected; other errors if it could not be committed */
  propose(change: AlertsChange): Promise<void>;
  /** Like {@link propose}. Without it, alerts cannot be acknowledged. */
  proposeAcknowledgement?(change: AcknowledgementChange): Promise<void>;
  /** Registers a listener that is called once the state is known, and after each change. */
  subscribe(listener: () => void): void;
}

/** @param file - undefined to keep the state only in memory */
export function agreementInFile(file: string | undefined, now: () => number): AlertAgreement {
  return agreedAlerts(new LocalLog(() => file), now);
}

/**
 * Returns the documents `silences`, `rules` and `acknowledgements`.
 *
 * @param adapt - changes the saved acknowledgements before they are restored; if it fails, they are restored as they are
 */
export function backupsOf(
  agreement: AlertAgreement,
  now: () => number,
  adapt?: (saved: readonly Acknowledgement[]) => Promise<Acknowledgement[]>,
): CollectionBackup[] {
  const part = {
    get state() {
      return agreement.machine;
    },
    catchUp: async () => {},
    async propose({ change }: { readonly change: AlertsChange | AcknowledgementChange }): Promise<void> {
      try {
        await ("alerts" in change ? agreement.proposeAcknowledgement?.(change) : agreement.propose(change));
      } catch (cause) {
        // Other implementations of the interface refuse a change with a plain RangeError.
        throw cause instanceof RangeError ? new InvalidInputError(cause.message, { cause }) : cause;
      }
    },
  };
  return alertCollections.map((collection) => {
    const backup = backupOf(collection, part, now);
    if (adapt === undefined || backup.name !== "acknowledgements") return backup;
    const adapted = async (saved: string): Promise<string> =>
      encodeItems(await adapt(decodeItems(saved))) ?? saved;
    return {
      ...backup,
      restore: async (saved, options) => backup.restore(await adapted(saved).catch(() => saved), options),
    };
  });
}
