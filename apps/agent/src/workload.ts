/**
 * Whether the agent was started to scrape exporters. V8's flags depend on this, and must be set before the code that parses the
 * settings is loaded.
 */
export function isScraping(args: readonly string[], env: NodeJS.ProcessEnv): boolean {
  return (
    args.some((arg) => /^--(scrape|scrape-config|prometheus-config)(=|$)/.test(arg)) ||
    [env.MON_AGENT_SCRAPE, env.MON_AGENT_SCRAPE_CONFIG, env.MON_AGENT_PROMETHEUS_CONFIG].some((value) =>
      value?.trim(),
    )
  );
}
