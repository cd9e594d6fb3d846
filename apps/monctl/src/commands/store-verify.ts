import type { VerifyStoreResponse } from "@mon/proto";
import type { Command } from "commander";
import { eachMessageWithin } from "../broker.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples } from "../help.ts";
import { printable } from "../text.ts";
import { formatBytes } from "../units.ts";

/** Adds `store verify`. */
export function addVerify(store: Command, choose: Choose): void {
  store
    .command("verify")
    .summary("check a broker's embedded store for damage now")
    .description(
      "Verifies all checksums of one broker's embedded store while it serves, and records what is lost. Exits 1 when the store " +
        "is damaged or lacks samples. Brokers also do this once a day, at a lower rate.",
    )
    .addHelpText("after", examples("monctl store verify", "monctl store verify --broker mon-2:7400 --json"))
    .action(() => choose(commonFormats, verify));
}

async function verify(context: Context): Promise<number> {
  const { bytes, damage } = await followVerification(context);
  const document = { bytes: Number(bytes), damage };
  const verdict = damage.length === 0 ? "the store is intact" : "the store is damaged or lacks samples";
  await showOnce(context, async () => ({
    document,
    rows: [document],
    ids: [],
    notes: damage.length === 0 ? [] : ["monctl store losses shows how to recover lost samples"],
    table: () =>
      `${[`verified ${formatBytes(document.bytes)}: ${verdict}`, ...damage.map(printable)].join("\n")}\n`,
  }));
  return damage.length === 0 ? 0 : 1;
}

async function followVerification(context: Context): Promise<VerifyStoreResponse> {
  const { settings, output, stop } = context;
  const { admin } = await context.broker();
  const messages = eachMessageWithin(settings.timeoutMs, (silence) =>
    admin.verifyStore({}, { signal: AbortSignal.any([silence, stop]) }),
  );
  let last: VerifyStoreResponse | undefined;
  try {
    for await (last of messages) {
      const [done, total] = [last.bytes, last.bytesTotal].map((bytes) => formatBytes(Number(bytes)));
      output.progress(`${done} of about ${total} verified`, context.now());
    }
  } finally {
    output.endProgress();
  }
  if (last?.isDone === true) return last;
  throw new MonctlError("MONCTL_FAILURE", "the response was cut off before the verification had ended");
}
