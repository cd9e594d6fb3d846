import type { Command } from "commander";
import { type Choose, commonFormats, showOnce } from "../context.ts";
import { examples, instantHelp } from "../help.ts";
import { addAcknowledge } from "./alert-acknowledge.ts";
import { addDeliveries } from "./alert-deliveries.ts";
import { addAlertLists } from "./alert-lists.ts";
import { addRoute } from "./alert-route.ts";
import { addRules } from "./alert-rules.ts";
import { addSilence } from "./alert-silence.ts";

interface TestOptions {
  readonly since?: string;
  readonly until?: string;
  readonly run?: string[];
}

/** Adds `alert` and its subcommands. */
export function addAlert(program: Command, choose: Choose): void {
  const alert = program
    .command("alert")
    .summary("alerts, silences and rules")
    .description(
      "Lists, silences and acknowledges alerts, and manages their rules, which use Prometheus's format.",
    )
    .addHelpText(
      "after",
      examples(
        "monctl alert ls",
        "monctl alert silence instance=db-7 --for 12h",
        "monctl alert route severity=critical team=db",
        "monctl alert deliveries --failed",
        "monctl alert test rules.yaml --since -7d",
      ),
    );
  addAlertLists(alert, choose);
  addSilence(alert, choose);
  addAcknowledge(alert, choose);
  addRoute(alert, choose);
  addRules(alert, choose);
  addDeliveries(alert, choose);
  addTest(alert, choose);
}

function addTest(alert: Command, choose: Choose): void {
  alert
    .command("test <file...>")
    .summary("test rules against series in a file, or against stored data")
    .description(
      "Runs test files as `promtool test rules` does, without a broker. With --since the files are rule files, and the output " +
        "says which alerts they would have raised since then on the data of a broker. Exits 1 when a test fails.",
    )
    .option(
      "--run <regexp>",
      "run only the tests whose name matches; can be repeated",
      (pattern: string, others: string[] = []) => [...others, pattern],
    )
    .option("--since <time>", `evaluate rules on a broker's data from this time on: ${instantHelp}`)
    .option("--until <time>", "with --since: the end of the range (default: now)")
    .addHelpText(
      "after",
      examples(
        "monctl alert test rules-test.yaml",
        "monctl alert test rules.yaml --since -7d",
        "monctl alert test rules.yaml --since yesterday --json",
      ),
    )
    .action((files: string[], { since, until = "now", run = [] }: TestOptions) =>
      choose(commonFormats, async (context) => {
        // The rule engine is imported on demand, because it takes longer to load than all other commands.
        if (since !== undefined) {
          const { replayView } = await import("../alert-engine.ts");
          return await showOnce(context, () => replayView(context, files, since, until));
        }
        const { runTestFiles, testView } = await import("../alert-engine.ts");
        const results = await runTestFiles(files, run);
        await showOnce(context, async () => testView(results));
        return results.some(({ failures }) => failures.length > 0) ? 1 : 0;
      }),
    );
}
