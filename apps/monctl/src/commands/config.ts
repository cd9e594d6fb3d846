import type { ConfigVersion } from "@mon/proto";
import type { Command } from "commander";
import {
  changesView,
  disagreementsView,
  historyView,
  keysView,
  statusView,
  versionView,
} from "../config-views.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples } from "../help.ts";
import type { View } from "../view.ts";
import { addConfigChanges, parseVersion } from "./config-change.ts";

/** Adds `config` and its commands. */
export function addConfig(program: Command, choose: Choose): void {
  const config = program
    .command("config")
    .summary("read and change the configuration of all brokers")
    .description(
      "Reads and changes the configuration of a cluster, or of a standalone broker, while it runs. Each change is a numbered version.",
    )
    .addHelpText(
      "after",
      examples(
        "monctl config",
        'monctl config set store.retentionMs=14d --comment "audit"',
        "monctl config history",
      ),
    );
  const show = (fetch: (context: Context) => Promise<View>): void =>
    choose(commonFormats, (context) => showOnce(context, () => fetch(context)));
  config
    .command("get", { isDefault: true })
    .summary("keys with their values and sources")
    .description(
      "Lists the keys of the queried broker. Without arguments it lists those that differ from their default.",
    )
    .argument("[keys...]", "keys, or groups such as limits")
    .option("--all", "also those that have their default")
    .addHelpText("after", examples("monctl config get store.retentionMs", "monctl config get limits query"))
    .action((names: string[], { all = false }: { all?: boolean }) =>
      show((context) => getKeys(context, names, all)),
    );
  addConfigChanges(config, choose);
  config
    .command("diff")
    .summary("what differs between versions, or between brokers")
    .description(
      "Shows what has changed from one version to another; by default what the newest has changed.",
    )
    .argument("[from]", "a version; 0 is the state before the first version")
    .argument("[to]", "a later version (default: the newest)")
    .option(
      "--nodes",
      "where the brokers' files, variables and flags differ from the cluster, or from each other",
    )
    .addHelpText("after", examples("monctl config diff 3", "monctl config diff --nodes"))
    .action((from: string | undefined, to: string | undefined, { nodes }: { nodes?: boolean }) =>
      show(async (context) => {
        if (!nodes) return await diff(await versionsOf(context), from, to);
        const { admin, call } = await context.broker();
        return disagreementsView(await admin.getConfigStatus({}, call));
      }),
    );
  config
    .command("history")
    .summary("the versions, with author, comment and changes")
    .description("Lists the last 100 versions, the newest first.")
    .addHelpText("after", examples("monctl config history", "monctl config history --json"))
    .action(() =>
      show(async (context) => {
        const { admin, call } = await context.broker();
        return historyView(await admin.listConfigVersions({ withFileEdits: true }, call), context.now());
      }),
    );
  config
    .command("show")
    .summary("one version in full")
    .description("Shows what a version has changed, and all keys that it sets.")
    .argument("<version>", "its number")
    .addHelpText("after", examples("monctl config show 3"))
    .action((number: string) =>
      show(async (context) => versionView(versionIn(await versionsOf(context), parseVersion(number)))),
    );
  config
    .command("status")
    .summary("which version each broker has, and which need a restart")
    .description(
      "Asks all brokers for their version, their problems with it, and keys that wait for a restart.",
    )
    .addHelpText("after", examples("monctl config status"))
    .action(() =>
      show(async (context) => {
        const { admin, call } = await context.broker();
        return statusView(await admin.getConfigStatus({}, call), context.now());
      }),
    );
  config
    .command("example")
    .summary("a configuration file with all keys, explained")
    .description("Prints a file for mon-broker --config with every key as a comment. Needs no broker.")
    .addHelpText("after", examples("monctl config example > mon.yaml"))
    .action(() =>
      choose(["table"], async ({ output }) => {
        const { brokerSchema, exampleConfig } = await import("@mon/config");
        await output.write(exampleConfig(brokerSchema));
        return 0;
      }),
    );
}

async function getKeys(context: Context, names: readonly string[], isAll: boolean): Promise<View> {
  const { admin, call } = await context.broker();
  const answer = await admin.getConfig({}, call);
  const isNamed = (key: string, name: string): boolean =>
    key === name || key.startsWith(`${name}.`) || key.startsWith(`${name}@`);
  const unknown = names.find((name) => !answer.keys.some(({ key }) => isNamed(key, name)));
  if (unknown !== undefined)
    throw new MonctlError("MONCTL_NOT_FOUND", `there is no key ${unknown}`, {
      hint: "list them with: monctl config get --all",
    });
  const keys = answer.keys.filter(({ key, source }) =>
    names.length === 0 ? isAll || source !== "default" : names.some((name) => isNamed(key, name)),
  );
  return keysView({ ...answer, keys }, context.now());
}

/** Fetches the versions of the configuration, newest first. */
async function versionsOf(context: Context): Promise<readonly ConfigVersion[]> {
  const { admin, call } = await context.broker();
  return (await admin.listConfigVersions({}, call)).versions;
}

async function diff(
  versions: readonly ConfigVersion[],
  fromText: string | undefined,
  toText: string | undefined,
): Promise<View> {
  const to = toText === undefined ? (versions[0]?.version ?? 0) : parseVersion(toText);
  const from = fromText === undefined ? Math.max(0, to - 1) : parseVersion(fromText);
  if (from > to) throw new MonctlError("MONCTL_USAGE", `version ${from} is not before version ${to}`);
  if (from < to) for (const number of [from + 1, to]) versionIn(versions, number);
  const between = versions.filter(({ version }) => version > from && version <= to);
  // The schema is loaded only by the commands that need it.
  const { differenceOf } = await import("@mon/config/versions");
  return changesView(from, to, differenceOf(between.toReversed()));
}

function versionIn(versions: readonly ConfigVersion[], number: number): ConfigVersion {
  const found = versions.find(({ version }) => version === number);
  if (found !== undefined) return found;
  throw new MonctlError("MONCTL_NOT_FOUND", `the history has no version ${number}`, {
    hint: "see: monctl config history",
  });
}
