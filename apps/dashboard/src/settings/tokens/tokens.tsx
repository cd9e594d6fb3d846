import {
  AccessRole,
  type AccessTokenInfo,
  AdminService,
  type JoinTokenInfo,
  type ListTokensResponse,
} from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useClient, useRpc } from "../../api/use-rpc.ts";
import { useMessages } from "../../i18n/language.ts";
import { useFormat } from "../../i18n/use-format.ts";
import { useCaller } from "../../shell/broker-state.tsx";
import { usePageTools } from "../../shell/page-context.ts";
import { Age, Time } from "../../time/time.tsx";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { Card } from "../../ui/card.tsx";
import { ConfirmDialog } from "../../ui/dialog.tsx";
import { EmptyState, Loaded, Notice } from "../../ui/states.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { useToast } from "../../ui/toast.tsx";
import { messages } from "./messages.ts";

type AnyToken = AccessTokenInfo | JoinTokenInfo;

/** Each request writes a line to the audit log. */
const INTERVAL_MS = 30_000;

/** The tokens of callers and of joining brokers, for admins. */
export function Tokens(): VNode {
  const query = useRpc(AdminService.method.listTokens, {}, { intervalMs: INTERVAL_MS });
  return <Loaded query={query}>{(list) => <TokenTables list={list} onChange={query.reload} />}</Loaded>;
}

function TokenTables({ list, onChange }: { list: ListTokensResponse; onChange: () => void }): VNode {
  const t = useMessages(messages);
  const { clock } = usePageTools();
  const caller = useCaller().data;
  const [revoking, setRevoking] = useState<AnyToken | null>(null);

  const expires: Column<AnyToken> = {
    id: "expires",
    title: t.expires,
    cell: (token) => {
      if (isExpired(token, clock.now())) return <Badge tone="warning">{t.expired}</Badge>;
      return token.expiresAtMs === 0n ? t.never : <Time atMs={Number(token.expiresAtMs)} />;
    },
  };
  const revoke: Column<AnyToken> = {
    id: "revoke",
    title: t.actions,
    isTitleHidden: true,
    isNumeric: true,
    cell: (token) => (
      <Button isSmall aria-label={t.revokeNamed(nameOf(token))} onClick={() => setRevoking(token)}>
        {t.revoke}
      </Button>
    ),
  };
  const columns: Column<AccessTokenInfo>[] = [
    {
      id: "token",
      title: t.token,
      isRowHeader: true,
      cell: ({ id, note }) => (
        <>
          <span class="settings-name">{note || id}</span>{" "}
          {caller?.name === `token:${id}` && <Badge tone="waiting">{t.yours}</Badge>}
          {note !== "" && <small class="settings-note">{id}</small>}
        </>
      ),
    },
    { id: "role", title: t.role, cell: ({ role }) => t.roles[role] ?? role },
    {
      id: "hosts",
      title: t.hosts,
      shownFrom: "tablet",
      cell: ({ role, hostPattern }) => (role === AccessRole.AGENT ? <code>{hostPattern}</code> : "–"),
    },
    {
      id: "created",
      title: t.created,
      shownFrom: "desktop",
      cell: ({ createdAtMs }) => <Time atMs={Number(createdAtMs)} />,
    },
    { ...expires, shownFrom: "tablet" },
    {
      id: "used",
      title: t.lastUsed,
      shownFrom: "tablet",
      cell: ({ lastUsedAtMs }) => (lastUsedAtMs === 0n ? "–" : <Age atMs={Number(lastUsedAtMs)} />),
    },
    revoke,
  ];
  return (
    <>
      <Card title={t.tokens} description={list.tokens.length > 0 && t.listHelp} isFlush>
        <Table
          label={t.tokens}
          columns={columns}
          rows={[...list.tokens].sort((a, b) => Number(b.createdAtMs - a.createdAtMs))}
          rowKey={({ id }) => id}
          empty={
            <EmptyState title={caller?.isOpen ? t.open : t.none}>
              {caller?.isOpen ? t.openDetail : t.noneDetail}
            </EmptyState>
          }
        />
      </Card>
      {list.joinTokens.length > 0 && (
        <Card title={t.joinTokens} isFlush>
          <Table<JoinTokenInfo>
            label={t.joinTokens}
            columns={[{ id: "broker", title: t.broker, isRowHeader: true, cell: nameOf }, expires, revoke]}
            rows={list.joinTokens}
            rowKey={({ id }) => id}
          />
        </Card>
      )}
      {revoking !== null && (
        <RevokeDialog
          token={revoking}
          all={list.tokens}
          onRevoked={onChange}
          onClose={() => setRevoking(null)}
        />
      )}
    </>
  );
}

interface RevokeDialogProps {
  readonly token: AnyToken;
  readonly all: readonly AccessTokenInfo[];
  readonly onRevoked: () => void;
  readonly onClose: () => void;
}

function RevokeDialog({ token, all, onRevoked, onClose }: RevokeDialogProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const tools = usePageTools();
  const admin = useClient(AdminService);
  const toast = useToast();
  const isOwn = useCaller().data?.name === `token:${token.id}`;
  const admins = all.filter((each) => each.role === AccessRole.ADMIN && !isExpired(each, tools.clock.now()));
  const revoke = async (): Promise<void> => {
    await admin.revokeToken({ id: token.id });
    if (isOwn) {
      await tools.session.signOut();
      return;
    }
    toast(t.revoked);
    onRevoked();
  };
  return (
    <ConfirmDialog
      title={t.revokeNamed(nameOf(token))}
      confirmLabel={t.confirmRevoke}
      isDangerous
      onConfirm={revoke}
      onClose={onClose}
    >
      {"nodeId" in token ? (
        <p>{t.joinEffect(token.nodeId)}</p>
      ) : (
        <p>
          {t.revokeEffect}{" "}
          {token.lastUsedAtMs === 0n ? t.notUsed : t.inUse(format.dateTime(Number(token.lastUsedAtMs), true))}
        </p>
      )}
      {isOwn && <Notice tone="warning">{t.revokeOwn}</Notice>}
      {admins.length === 1 && admins[0]!.id === token.id && <Notice tone="bad">{t.revokeLast}</Notice>}
    </ConfirmDialog>
  );
}

function nameOf(token: AnyToken): string {
  return "nodeId" in token ? token.nodeId : token.note || token.id;
}

function isExpired({ expiresAtMs }: AnyToken, nowMs: number): boolean {
  return expiresAtMs !== 0n && Number(expiresAtMs) <= nowMs;
}
