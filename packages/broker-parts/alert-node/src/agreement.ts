import type { Acknowledgement, AcknowledgementChange, AlertsChange, AlertsFsm } from "@mon/alerts/internal";
import { agreedCommandVersion, safeDefaultsSince } from "@mon/cluster";
import {
  alertCollections,
  alertsPart,
  backupOf,
  type CollectionBackup,
  decodeItems,
  encodeItems,
  type SharedLog,
} from "@mon/shared-state";
import type { AlertCluster } from "./alert-cluster.ts";

const proposeTimeoutMs = 10_000;

/** The silences, acknowledgements and rule files that are replicated to all brokers. */
export interface AlertAgreement {
  /** This broker's copy of the state, which may lag behind the leader's. */
  readonly machine: Pick<AlertsFsm, "rules" | "silences" | "acknowledgements" | "ruleChanges">;
  /** Commits a change. @throws {InvalidInputError} with the reason if it is rejected; other errors if it could not be committed */
  propose(change: AlertsChange | AcknowledgementChange): Promise<void>;
  /** Registers a listener that is called once the state is known, and after each change. */
  subscribe(listener: () => void): void;
}

/** Opens the alerts' part of a log. Each change gets its time and a timeout. */
export function openAgreement(
  log: SharedLog,
  now: () => number,
  cluster?: Pick<AlertCluster, "state">,
): AlertAgreement {
  const part = log.open(alertsPart);
  // A member of 0.5 would not store the authors of single rules, and its state would then differ from that of the others.
  const compatible = (change: AlertsChange | AcknowledgementChange): typeof change =>
    change.type === "putRules" &&
    cluster !== undefined &&
    agreedCommandVersion(cluster.state) < safeDefaultsSince
      ? { ...change, rules: undefined }
      : change;
  return {
    get machine() {
      return part.state;
    },
    propose: (change) =>
      part.propose(
        { atMs: now(), change: compatible(change) },
        { signal: AbortSignal.timeout(proposeTimeoutMs) },
      ),
    subscribe: (listener) => part.subscribe(listener),
  };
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
    propose: ({ change }: { readonly change: AlertsChange | AcknowledgementChange }) =>
      agreement.propose(change),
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
