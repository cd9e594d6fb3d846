import { X509Certificate } from "node:crypto";
import { AccessRole, type AccessTokenInfo, type JoinTokenInfo, type ListTokensResponse } from "@mon/proto";
import { Argument, type Command } from "commander";
import { type Choose, commonFormats, showOnce } from "../context.ts";
import { confirmFirstToken } from "../first-token.ts";
import { examples } from "../help.ts";
import { enumWord, jsonInteger } from "../json.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatAge, parseDuration } from "../time.ts";
import type { View } from "../view.ts";

const roles: Readonly<Record<string, AccessRole>> = {
  agent: AccessRole.AGENT,
  reader: AccessRole.READER,
  operator: AccessRole.OPERATOR,
  admin: AccessRole.ADMIN,
  metrics: AccessRole.METRICS,
};

/** Adds `token create`, `token list`, `token revoke` and `token join`. */
export function addToken(program: Command, choose: Choose): void {
  const token = program
    .command("token")
    .summary("access: make, list and revoke tokens")
    .description(
      "Makes, lists and revokes tokens. The first one must be an admin's: from then on callers need a token.",
    )
    .addHelpText(
      "after",
      examples("monctl token create admin", "monctl token list", "monctl token revoke 0123456789abcdef"),
    );
  addCreate(token, choose);
  addList(token, choose);
  addRevoke(token, choose);
  addJoin(token, choose);
}

function addCreate(token: Command, choose: Choose): void {
  token
    .command("create")
    .summary("make a token")
    .description(
      "Makes a token and prints it. It is not shown again: the broker keeps a hash of it. Before the first token it names the hosts that will be refused from then on, and on a terminal it asks.",
    )
    .addArgument(new Argument("<role>", "the role that it grants").choices(Object.keys(roles)))
    .option("--hosts <pattern>", "the hosts that an agent may report for, with * for any characters", "*")
    .option("--ttl <duration>", "how long it is valid (default: forever)")
    .option("--note <text>", "who or what uses it; silences and other actions carry this name", "")
    .option(
      "--user-header <name>",
      "makes it the token of a sign-in proxy, which names the user in this header",
      "",
    )
    .option("--yes", "do not ask before the first token")
    .addHelpText(
      "after",
      examples(
        "monctl token create admin > admin.token",
        "monctl token create operator --note 'Ann Lee'",
        "monctl token create agent --hosts 'web-*' --ttl 90d --note 'rack 7'",
        "monctl token create operator --user-header X-Forwarded-User --note 'sign-in proxy'",
      ),
    )
    .action(
      (
        role: string,
        options: { hosts: string; ttl?: string; note: string; userHeader: string; yes?: boolean },
      ) =>
        choose(commonFormats, (context) =>
          showOnce(context, async () => {
            const ttlMs = ttlOf(options.ttl);
            const broker = await context.broker();
            const { admin, call } = broker;
            if (role === "admin" && !options.yes) await confirmFirstToken(context, broker);
            const { token: text, info } = await admin.createToken(
              {
                role: roles[role]!,
                hostPattern: options.hosts,
                ttlMs,
                note: options.note,
                userHeader: options.userHeader,
              },
              call,
            );
            return createdView(text, tokenDocument(info!));
          }),
        ),
    );
}

function addList(token: Command, choose: Choose): void {
  token
    .command("list", { isDefault: true })
    .summary("list tokens")
    .description("Lists the tokens of callers, and join tokens that are not used yet.")
    .addHelpText("after", examples("monctl token list"))
    .action(() =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const { admin, call } = await context.broker();
          return listView(await admin.listTokens({}, call), context.now());
        }),
      ),
    );
}

function addRevoke(token: Command, choose: Choose): void {
  token
    .command("revoke")
    .summary("revoke a token")
    .description("Revokes a token at once on all brokers. Its streams end with their next message.")
    .argument("<id>", "its id, as monctl token list shows it")
    .addHelpText("after", examples("monctl token revoke 0123456789abcdef"))
    .action((id: string) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const { admin, call } = await context.broker();
          await admin.revokeToken({ id }, call);
          const document = { id, revoked: true };
          return {
            document,
            rows: [document],
            ids: [printable(id)],
            notes: [],
            table: () => `${printable(id)}: revoked\n`,
          };
        }),
      ),
    );
}

function addJoin(token: Command, choose: Choose): void {
  token
    .command("join")
    .summary("let another broker join")
    .description(
      "Makes a token for one broker certificate, and prints the two commands to run on the new machine.",
    )
    .argument("<broker>", "its id")
    .option("--ttl <duration>", "how long the token is valid", "1h")
    .option("--server <address>", "the broker that signs the certificate, host:port (default: any that can)")
    .addHelpText("after", examples("monctl token join mon-2"))
    .action((nodeId: string, options: { ttl: string; server?: string }) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const { admin, call } = await context.broker();
          const made = await admin.createJoinToken({ nodeId, ttlMs: ttlOf(options.ttl) }, call);
          // The response has no address if the queried broker signs the certificate itself.
          const signer = made.agentAddress || new URL(context.settings.brokerUrl).host;
          const server = options.server ?? signer;
          const fingerprint = new X509Certificate(made.authority).fingerprint256
            .replaceAll(":", "")
            .toLowerCase();
          return joinView(nodeId, { token: made.token, server, fingerprint, info: made.info! });
        }),
      ),
    );
}

function ttlOf(text: string | undefined): bigint {
  return text === undefined ? 0n : BigInt(parseDuration(text, "--ttl"));
}

function tokenDocument({
  id,
  role,
  hostPattern,
  expiresAtMs,
  createdAtMs,
  note,
  userHeader,
}: AccessTokenInfo) {
  return {
    id,
    role: enumWord(AccessRole, role),
    hosts: hostPattern,
    createdAtMs: jsonInteger(createdAtMs),
    /** Null for a token that never expires. */
    expiresAtMs: expiresAtMs === 0n ? null : jsonInteger(expiresAtMs),
    note,
    ...(userHeader !== "" && { userHeader }),
  };
}

function joinDocument({ id, nodeId, expiresAtMs }: JoinTokenInfo) {
  return { id, broker: nodeId, expiresAtMs: jsonInteger(expiresAtMs) };
}

function createdView(token: string, info: ReturnType<typeof tokenDocument>): View {
  const document = { token, ...info };
  return {
    document,
    rows: [document],
    ids: [info.id],
    notes: [`${info.id}, role ${info.role}: keep the token secret, it is not shown again`],
    table: () => `${token}\n`,
  };
}

function listView({ tokens, joinTokens }: ListTokensResponse, nowMs: number): View {
  const callers = tokens.map(tokenDocument);
  const brokers = joinTokens.map(joinDocument);
  const end = (ms: number | string | null): string =>
    ms === null ? "never" : new Date(Number(ms)).toISOString();
  return {
    document: { tokens: callers, joinTokens: brokers },
    rows: [...callers, ...brokers],
    ids: [...callers, ...brokers].map(({ id }) => printable(id)),
    notes: callers.length === 0 ? ["there are no tokens"] : [],
    table: ({ headers, style }) =>
      formatTable(
        ["ID", "ROLE", "FOR", "MADE", "ENDS", "NOTE"].map((title) => ({ title })),
        [
          ...callers.map(({ id, role, hosts, createdAtMs, expiresAtMs, note, userHeader }) => [
            printable(id),
            role,
            printable(userHeader === undefined ? hosts : `the user in ${userHeader}`),
            formatAge(Number(createdAtMs), nowMs),
            end(expiresAtMs),
            printable(note),
          ]),
          ...brokers.map(({ id, broker, expiresAtMs }) => [
            printable(id),
            "join",
            printable(broker),
            "-",
            end(expiresAtMs),
            "",
          ]),
        ],
        { headers, styleHeader: (line) => style("dim", line) },
      ),
  };
}

function joinView(
  nodeId: string,
  made: { token: string; server: string; fingerprint: string; info: JoinTokenInfo },
): View {
  const { token, server, fingerprint, info } = made;
  const commands = [
    `monctl tls join --broker https://${server} --ca-hash ${fingerprint} --node-id ${nodeId} --token ${token}`,
    `mon-broker --config ${nodeId}/broker.yaml`,
  ];
  const document = { token, ...joinDocument(info), server, caHash: fingerprint, commands };
  const end = new Date(Number(info.expiresAtMs)).toISOString();
  return {
    document,
    rows: [document],
    ids: [info.id],
    notes: [
      `run both on the machine of ${printable(nodeId)}, the first before ${end}; the token can be used only once`,
      "add a --host to the first for each name of that machine and of the console",
      "if the broker is a service there, also add --out /etc/mon, and replace the second by: systemctl enable --now mon-broker",
    ],
    table: () => commands.map((line) => `${printable(line)}\n`).join(""),
  };
}
