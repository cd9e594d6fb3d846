/** Labels that can name a series' host, in order of precedence. Telegraf sets only `host`. */
export const hostLabelNames: readonly string[] = ["host_name", "host_id", "instance", "host", "job"];
