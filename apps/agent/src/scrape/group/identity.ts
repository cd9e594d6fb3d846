import { hash } from "node:crypto";
import { type Job, labelsKey, type RelabelRule, sortedLabels, type Target } from "@mon/prometheus-config";

const loopback = /^(\w+:\/\/)?(localhost\.?|127(\.\d+){3}|\[::1\]|::1$)(:\d+)?(\/|$)/i;

export function digestOf(text: string): string {
  return hash("sha256", text).slice(0, 16);
}

/** Returns the id that all agents of a group give a target, or undefined if the target is a different one on each machine. */
export function sharedIdOf(target: Target, ownHostId: string): string | undefined {
  const { instance = "" } = target.labels;
  // `--scrape` and `--scrape-config` replace a loopback address with the agent's host.
  const { host, port, protocol } = target.url;
  const isRenamed =
    loopback.test(host) && instance === `${ownHostId}:${port || (protocol === "https:" ? 443 : 80)}`;
  return target.isRenamed || isRenamed || loopback.test(instance)
    ? undefined
    : `${target.hostId} ${digestOf(labelsKey(target))}`;
}

/** Hashes the settings that decide which samples the jobs yield. Paths and credentials may differ between machines, and are left out. */
export function configDigestOf(jobs: readonly Job[]): string {
  const plain = (rule: RelabelRule): unknown => ({ ...rule, regex: rule.regex.pattern() });
  const texts = jobs.map(({ settings: { http, rules, ...settings }, ...job }) =>
    JSON.stringify([
      settings,
      rules.map(plain),
      job.targetRules.map(plain),
      job.staticGroups.map(({ labels, targets }) => [sortedLabels(Object.entries(labels)), targets]),
      job.sources.map(({ kind }) => kind),
      sortedLabels(job.defaultLabels),
      job.targetsMax,
      job.usesAgentNames,
    ]),
  );
  return digestOf(texts.sort().join());
}
