import { Code, ConnectError } from "@connectrpc/connect";
import type { Command } from "commander";
import { assertKnownHosts } from "../broker.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { type DeleteFlags, deleteSamples, deleteView } from "../deletion.ts";
import { MonctlError } from "../errors.ts";
import { examples, gather } from "../help.ts";
import { jsonInteger } from "../json.ts";
import { printable } from "../text.ts";
import { formatInstant, parseDuration } from "../time.ts";
import type { View } from "../view.ts";

interface AddOptions {
  address?: string;
  label?: string[];
  lease?: string;
}

interface RemoveOptions extends DeleteFlags {
  withData?: boolean;
}

interface MaintainOptions {
  for?: string;
  reason?: string;
  end?: boolean;
}

/** Adds `hosts add`: registers a host. */
export function addHostAdd(hosts: Command, choose: Choose): void {
  hosts
    .command("add")
    .summary("register a host, or renew its lease")
    .description(
      "Registers a host that does not report, or does not report yet. With an address it is checked there every 30 s; without an id the agent " +
        "there is asked for the id. Registering it again renews its lease.",
    )
    .argument("[host]", "its id")
    .option("--address <host:port>", "where its agent listens")
    .option("--label <name=value>", "a label of the host; may be repeated", gather)
    .option(
      "--lease <duration>",
      "how long it stays registered unless repeated, 10s to 7d (default: until hosts remove)",
    )
    .addHelpText(
      "after",
      examples(
        "monctl hosts add web-1 --label zone=a",
        "monctl hosts add --address 10.0.0.7:7410",
        "monctl hosts add db-1 --address 10.0.0.8:5432 --lease 1h",
      ),
    )
    .action((hostId: string | undefined, { address = "", label = [], lease }: AddOptions) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const labels = Object.fromEntries(label.map(labelOf));
          const leaseMs = lease === undefined ? 0n : BigInt(parseDuration(lease, "--lease"));
          const { hosts, call } = await context.broker();
          const request = { hostId: hostId ?? "", address, labels, leaseMs };
          const { key, expiresAtMs } = await hosts.registerHost(request, call);
          const until = expiresAtMs === 0n ? "" : ` until ${formatInstant(Number(expiresAtMs))}`;
          return outcomeView(key, `registered${until}`, {
            expiresAtMs: expiresAtMs === 0n ? null : jsonInteger(expiresAtMs),
          });
        }),
      ),
    );
}

/** Adds `hosts remove`: unregisters a host. */
export function addHostRemove(hosts: Command, choose: Choose): void {
  hosts
    .command("remove")
    .summary("unregister a host")
    .description(
      "Unregisters a host, so that it does not count as down when its reports end. A host that keeps reporting, or that a file lists, stays known. Its data is kept, unless --with-data is given.",
    )
    .argument("<host>", "its id, or its address in brackets")
    .option("--with-data", "also delete its samples and metadata; shows them and asks first")
    .option("--dry-run", "with --with-data: show what matches, and change nothing")
    .option("--yes", "with --with-data: do not ask")
    .addHelpText(
      "after",
      examples(
        "monctl hosts remove web-1",
        "monctl hosts remove '[10.0.0.7:7410]'",
        "monctl hosts remove web-1 --with-data",
      ),
    )
    .action((key: string, options: RemoveOptions) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          if (options.withData === true) return await removeWithData(context, key, options);
          if (options.dryRun === true) throw new MonctlError("MONCTL_USAGE", "--dry-run needs --with-data");
          const { hosts, call } = await context.broker();
          await hosts.unregisterHost({ key }, call);
          return outcomeView(key, "no longer registered", {});
        }),
      ),
    );
}

/** Unregisters a host and deletes its data. A host that has ended is no longer watched, but may still have data. */
async function removeWithData(context: Context, key: string, flags: DeleteFlags): Promise<View> {
  const broker = await context.broker();
  const outcome = await deleteSamples(context, { hosts: [key] }, flags, async ({ series, missing }) => {
    try {
      await broker.hosts.unregisterHost({ key, forget: true }, broker.call);
    } catch (error) {
      if (ConnectError.from(error).code !== Code.NotFound) throw error;
      if (series === 0n && missing.length === 0) await assertKnownHosts(broker, [key]);
    }
  });
  const view = deleteView(outcome);
  const document = { host: key, ...view.document };
  const removed = outcome.dryRun ? "" : `${printable(key)}: removed\n`;
  return {
    ...view,
    document,
    rows: [document],
    ids: [printable(key)],
    table: (options) => view.table(options) + removed,
  };
}

/** Adds `hosts maintain`: starts or ends a maintenance window, in which a host raises no alerts. */
export function addHostMaintain(hosts: Command, choose: Choose): void {
  hosts
    .command("maintain")
    .summary("start or end the maintenance of a host")
    .description("Starts or ends maintenance of a host: no alarms, while its checks continue.")
    .argument("<host>", "its id, or its address in brackets")
    .option("--for <duration>", "how long the maintenance lasts (default: until --end)")
    .option("--reason <text>", "the reason, at most 200 characters")
    .option("--end", "end the maintenance now")
    .addHelpText(
      "after",
      examples(
        "monctl hosts maintain web-1 --for 2h --reason 'new disks'",
        "monctl hosts maintain web-1 --end",
      ),
    )
    .action((key: string, options: MaintainOptions) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const { end = false, reason = "" } = options;
          if (end && (options.for !== undefined || reason !== ""))
            throw new MonctlError("MONCTL_USAGE", "--end cannot be combined with --for or --reason");
          const untilMs = options.for === undefined ? 0 : context.now() + parseDuration(options.for, "--for");
          const { hosts, call } = await context.broker();
          const change = end
            ? { endMaintenance: true }
            : { maintenance: { untilMs: BigInt(untilMs), reason } };
          await hosts.updateHost({ key, ...change }, call);
          if (end) return outcomeView(key, "no longer in maintenance", { maintenance: null });
          const until = untilMs === 0 ? "" : ` until ${formatInstant(untilMs)}`;
          return outcomeView(key, `in maintenance${until}`, {
            maintenance: { untilMs: untilMs || null, reason },
          });
        }),
      ),
    );
}

function labelOf(text: string): [name: string, value: string] {
  const at = text.indexOf("=");
  if (at > 0) return [text.slice(0, at), text.slice(at + 1)];
  throw new MonctlError("MONCTL_USAGE", `expected --label to be name=value, got "${text}"`);
}

function outcomeView(key: string, outcome: string, facts: object): View {
  const document = { host: key, ...facts };
  return {
    document,
    rows: [document],
    ids: [printable(key)],
    notes: [],
    table: () => `${printable(key)}: ${outcome}\n`,
  };
}
