import type { BackupHeader } from "@mon/store/internal";
import type { Context } from "./context.ts";
import { printable } from "./text.ts";

/** The documents of a backup that are restored before its samples: the retention and the limits decide which samples are kept. */
export const stateBeforeSamples: readonly string[] = ["settings"];
/** The documents that are restored afterwards. Rules come last, so that they see the samples and the silences. */
export const stateAfterSamples: readonly string[] = ["hosts", "silences", "acknowledgements", "rules"];

const chunkBytes = 131_072;
/** The least time that a broker gets for one document. A cluster commits thousands of hosts or silences in many steps. */
const timeoutMsMin = 600_000;

/** Returns the options of a call that adds state to a broker. */
export function stateCall({ settings, stop }: Context): { signal: AbortSignal; timeoutMs: number } {
  return { signal: stop, timeoutMs: Math.max(settings.timeoutMs, timeoutMsMin) };
}

/** Returns those of the names for which a backup has a document. */
export function documentsIn({ documents }: BackupHeader, names: readonly string[]): string[] {
  return names.filter((name) => documents?.[name] !== undefined);
}

/** Restores one document of a backup, and prints the broker's warnings. @returns the number of added items */
export async function restoreDocument(
  context: Context,
  { documents }: BackupHeader,
  name: string,
  dryRun: boolean,
): Promise<number> {
  const bytes = Buffer.from(documents?.[name] ?? "");
  const requests = async function* () {
    for (let offset = 0; offset < bytes.length; offset += chunkBytes)
      yield { name, dryRun, chunk: bytes.subarray(offset, offset + chunkBytes) };
  };
  const { admin } = await context.broker();
  const { added, warnings } = await admin.restoreState(requests(), stateCall(context));
  for (const warning of warnings) context.output.note(printable(warning));
  return added;
}
