import type { Command } from "commander";
import { assertAbsent } from "../backup-file.ts";
import { backupView, restoreView } from "../backup-view.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { examples } from "../help.ts";
import { checkReports, restoreReports, saveReports } from "../report-backup.ts";

interface RestoreOptions {
  readonly dryRun?: boolean;
  readonly tokens?: boolean;
}

/** Adds `backup create`, `backup verify` and `backup restore`. */
export function addBackup(program: Command, choose: Choose): void {
  const backup = program
    .command("backup")
    .summary("back up a broker's store, check a backup, restore it")
    .description("Writes a broker's whole store to a file, checks such a file, and restores it.")
    .addHelpText(
      "after",
      examples(
        "monctl backup create mon.backup",
        "monctl backup verify mon.backup",
        "monctl backup restore mon.backup --dry-run",
      ),
    );
  addCreate(backup, choose);
  addVerify(backup, choose);
  addRestore(backup, choose);
}

function addCreate(backup: Command, choose: Choose): void {
  backup
    .command("create")
    .summary("write a broker's store to a file")
    .description(
      "Writes a broker's whole store to a file while the broker serves. It has all reports acknowledged before the start. The file " +
        "appears when it is complete, checked and synced. Exits 1 when the store could not be read in full; the file then " +
        "has the rest.",
    )
    .argument("<file>", "where to write it")
    .option("--force", "replace an existing file")
    .addHelpText(
      "after",
      examples(
        "monctl backup create mon.backup",
        "monctl backup create /backups/mon-$(date +%F).backup --broker https://mon-1:7400 --ca ca.pem",
        "monctl backup create mon.backup --force --json | jq .fragments",
      ),
    )
    .action((file: string, options: { force?: boolean }) =>
      choose(commonFormats, (context) => create(context, file, options.force ?? false)),
    );
}

function addVerify(backup: Command, choose: Choose): void {
  backup
    .command("verify")
    .summary("check a backup, without a broker")
    .description(
      "Reads a backup to its end and shows what is in it. Exits 1, and prints the byte offset, when the file is not a backup, or is " +
        "truncated or corrupt. Needs no broker.",
    )
    .argument("<file>", "the backup")
    .addHelpText(
      "after",
      examples("monctl backup verify mon.backup", "monctl backup verify mon.backup --json"),
    )
    .action((file: string) => choose(commonFormats, (context) => verify(context, file)));
}

function addRestore(backup: Command, choose: Choose): void {
  backup
    .command("restore")
    .summary("add the data of a backup to a broker's store")
    .description(
      "Checks a backup and adds its data to a broker's store, except for what is past the broker's retention. Stored data " +
        "is not changed or removed. If the restore is interrupted run it again.",
    )
    .argument("<file>", "the backup")
    .option("--dry-run", "say what would be restored, and write nothing")
    .option("--tokens", "also add its tokens, even those revoked since; callers then need a token")
    .addHelpText(
      "after",
      examples(
        "monctl backup restore mon.backup --dry-run",
        "monctl backup restore mon.backup",
        "monctl backup restore mon.backup --broker https://mon-2:7400 --ca ca.pem",
      ),
    )
    .action((file: string, options: RestoreOptions) =>
      choose(commonFormats, (context) => restore(context, file, options)),
    );
}

async function create(context: Context, file: string, force: boolean): Promise<number> {
  if (!force) await assertAbsent(file);
  const summary = await saveReports(context, await context.broker(), file);
  await showOnce(context, async () => backupView(file, summary));
  return summary.partitionsDamaged === 0 ? 0 : 1;
}

async function verify(context: Context, file: string): Promise<number> {
  const summary = await checkReports(context, file);
  return await showOnce(context, async () => backupView(file, summary));
}

async function restore(context: Context, file: string, options: RestoreOptions): Promise<number> {
  const { dryRun = false, tokens: withTokens = false } = options;
  const answer = await restoreReports(context, file, { dryRun, withTokens });
  if ("tokens" in answer.added && !withTokens)
    context.output.note("the backup also has tokens: --tokens adds them");
  return await showOnce(context, async () => restoreView(file, dryRun, answer));
}
