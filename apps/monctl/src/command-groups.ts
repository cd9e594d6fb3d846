/** The names of commands under each heading, in the order in which the help shows them. */
export type CommandGroups = Readonly<Record<string, readonly string[]>>;

/** The subcommands by task, for each command that has more than six. The key is the command as a user types it. */
export const commandGroups: Readonly<Record<string, CommandGroups>> = {
  monctl: {
    "Check health": ["status", "hosts", "targets", "rejections", "queries", "usage", "timeline"],
    "Explore data": ["query", "metrics", "watch", "changes"],
    "Manage alerts and boards": ["alert", "board"],
    "Move data in and out": ["check", "import", "push", "export", "delete"],
    "Run a cluster": ["cluster", "ring", "raft", "scale", "adopt"],
    "Maintain the store": ["backup", "store", "migrate"],
    "Configure and secure": ["config", "token", "tls"],
  },
  "monctl alert": {
    "See alerts": ["ls", "show"],
    "Respond to alerts": ["ack", "unack", "silence", "unsilence", "silences"],
    "Manage rules": ["rules", "test", "apply", "remove"],
    "Check notifications": ["route", "deliveries", "send-test"],
  },
  "monctl cluster": {
    "See brokers": ["load", "members", "restart-needed"],
    "Remove and replace brokers": ["leave", "remove", "replace", "readmit"],
    "Back up and restore": ["backup", "restore"],
  },
  "monctl config": {
    "See settings": ["get", "status", "example"],
    "Change settings": ["set", "unset", "apply", "confirm"],
    "Review and undo changes": ["history", "show", "diff", "rollback"],
  },
  "monctl hosts": {
    "See hosts": ["list", "show", "watch"],
    "Find and register hosts": ["scan", "scans", "add", "remove"],
    "Change the state of hosts": ["maintain", "force"],
  },
};
