import { readFile } from "node:fs/promises";
import { parseRuleFile, TemplateError, WebhookTemplate } from "@mon/alerts";
import { systemClock } from "@mon/base/node";
import type { BrokerConfig } from "@mon/config";
import { type ConfigProblem, fileProblem, textOf } from "@mon/config-file/internal";
import { loadRoutingFile } from "./routing/routing-file.ts";
import { filesOfPattern } from "./rule-files.ts";

/** Parses the rule files and `alertmanager.yml`, and renders each body template with sample alerts. */
export async function problemsOfAlertFiles({
  ruleFiles,
  webhook,
  alertmanagerConfig,
}: BrokerConfig["alerts"]): Promise<ConfigProblem[]> {
  const problems: ConfigProblem[] = [];
  for (const pattern of ruleFiles)
    for (const file of await filesOfPattern(pattern)) problems.push(...(await problemsOfRuleFile(file)));
  if (webhook.bodyFile !== undefined)
    problems.push(...(await problemsOfTemplate("alerts.webhook.bodyFile", webhook.bodyFile)));
  if (alertmanagerConfig !== undefined) problems.push(...(await problemsOfRoutingFile(alertmanagerConfig)));
  return problems;
}

/** Parses an `alertmanager.yml` and its templates. */
export async function problemsOfRoutingFile(file: string): Promise<ConfigProblem[]> {
  const place = { path: "alerts.alertmanagerConfig", origin: "file", source: file } as const;
  try {
    await loadRoutingFile(file, { clock: systemClock, externalUrl: "" });
    return [];
  } catch (error) {
    if (!(error instanceof Error) || "syscall" in error) return [fileProblem(error, place)];
    return [
      { ...place, expected: "a valid Alertmanager file", value: error.message, message: error.message },
    ];
  }
}

async function problemsOfRuleFile(file: string): Promise<ConfigProblem[]> {
  const place = { path: "alerts.ruleFiles", origin: "file", source: file } as const;
  try {
    return parseRuleFile(textOf(await readFile(file))).problems.map(({ line, column, message }) => ({
      ...place,
      source: `${file}:${line}:${column}`,
      expected: "a valid rule file",
      value: message,
      message,
    }));
  } catch (error) {
    // A rule file may be deployed after the configuration; the broker loads it when it appears.
    return (error as NodeJS.ErrnoException).code === "ENOENT" ? [] : [fileProblem(error, place)];
  }
}

async function problemsOfTemplate(key: string, file: string): Promise<ConfigProblem[]> {
  const place = { path: key, origin: "file", source: file } as const;
  try {
    new WebhookTemplate(textOf(await readFile(file))).check();
    return [];
  } catch (error) {
    if (!(error instanceof TemplateError)) return [fileProblem(error, place)];
    const message = `the template cannot be rendered with a sample alert: ${error.message}`;
    return [{ ...place, expected: "a valid template", value: error.message, message }];
  }
}
