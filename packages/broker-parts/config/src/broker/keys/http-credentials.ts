import { key } from "../../key.ts";
import type { Keys, Rule } from "../../schema.ts";
import { text } from "../../value-type.ts";
import type { BrokerConfig, HttpCredentials } from "../config.ts";

/** Returns the keys for basic and bearer authentication. `receiver` is its name in their descriptions. */
export function httpCredentialsKeys(receiver: string): Keys<HttpCredentials> {
  const options = { optional: "none", restart: false } as const;
  return {
    username: key(
      text({ what: "a user name without a colon,", lengthMax: 256, accepts: (name) => !name.includes(":") }),
      { ...options, description: `User name for basic authentication at ${receiver}.` },
    ),
    password: key(text({ what: "a password", lengthMax: 1_024 }), {
      ...options,
      secret: true,
      description: `Password for basic authentication at ${receiver}.`,
    }),
    bearerToken: key(
      text({
        what: "an ASCII token without spaces,",
        lengthMax: 8_192,
        accepts: (token) => /^[!-~]+$/.test(token),
      }),
      {
        ...options,
        secret: true,
        description: `Bearer token for ${receiver}, instead of a user name and password.`,
      },
    ),
  };
}

function oneSchemeRule(group: "alertmanagerAuth" | "webhook"): Rule<BrokerConfig> {
  const path = `alerts.${group}`;
  return {
    paths: [`${path}.username`, `${path}.password`, `${path}.bearerToken`],
    check({ alerts }) {
      const { username, password, bearerToken } = alerts[group] ?? {};
      if ((username === undefined) !== (password === undefined))
        return `${path}.username and ${path}.password together`;
      return username === undefined || bearerToken === undefined
        ? undefined
        : `either ${path}.username or ${path}.bearerToken`;
    },
  };
}

export const httpCredentialsRules: readonly Rule<BrokerConfig>[] = [
  oneSchemeRule("webhook"),
  oneSchemeRule("alertmanagerAuth"),
  {
    paths: ["servers", "username", "bearerToken"].map((name) => `alerts.alertmanagerAuth.${name}`),
    isMessage: true,
    check: ({ alerts: { alertmanagerAuth: auth } }) =>
      auth?.servers.length === 0 && (auth.username ?? auth.bearerToken) !== undefined
        ? "no Alertmanager would get these credentials: list their URLs in alerts.alertmanagerAuth.servers"
        : undefined,
  },
];
