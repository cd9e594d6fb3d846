import type { ConfigKey, GetConfigResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { useRoute } from "../shell/router.ts";
import { Badge } from "../ui/badge.tsx";
import { Button } from "../ui/button.tsx";
import { Card } from "../ui/card.tsx";
import { Checkbox, TextField } from "../ui/fields.tsx";
import { LastChange } from "../ui/last-change.tsx";
import { EmptyState } from "../ui/states.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { messages } from "./messages.ts";

interface ConfigKeysProps {
  readonly config: GetConfigResponse;
  readonly edits: ReadonlyMap<string, string | null>;
  /** @param value - null to unset the key */
  readonly onEdit: (key: string, value: string | null) => void;
}

/** The keys with their values and sources: the cluster's, and on demand those of the responding broker. */
export function ConfigKeys({ config, edits, onEdit }: ConfigKeysProps): VNode {
  const t = useMessages(messages);
  const { params, setParams } = useRoute();
  const search = params.get("q") ?? "";
  const [hasOwnKeys, setOwnKeys] = useState(false);
  const columns: Column<ConfigKey>[] = [
    {
      id: "key",
      title: t.key,
      isRowHeader: true,
      cell: ({ key, description, needsRestart }) => (
        <>
          <span class="settings-name">{key}</span> {needsRestart && <Badge>{t.needsRestart}</Badge>}{" "}
          {edits.has(key) && <Badge tone="waiting">{t.edited}</Badge>}
          <small class="settings-note settings-name" lang="en">
            {description.replaceAll("`", "")}
          </small>
        </>
      ),
    },
    {
      id: "value",
      title: t.value,
      width: "24%",
      cell: ({ value, source, changedBy, changedAtMs }) => (
        <>
          {value === "" ? <span class="muted">{t.none}</span> : <code class="settings-name">{value}</code>}
          <small class="settings-note settings-name">{t.source(source)}</small>
          <LastChange of={{ changedBy, changedAtMs }} />
        </>
      ),
    },
    {
      id: "change",
      title: t.change,
      isTitleHidden: true,
      isNumeric: true,
      cell: ({ key, value, source, isClusterKey }) => (
        <>
          {source === "cluster" && (
            <Button isSmall variant="quiet" aria-label={t.unsetKey(key)} onClick={() => onEdit(key, null)}>
              {t.unset}
            </Button>
          )}{" "}
          {isClusterKey && (
            <Button isSmall aria-label={t.setKey(key)} onClick={() => onEdit(key, edits.get(key) ?? value)}>
              {t.set}
            </Button>
          )}
        </>
      ),
    },
  ];
  const tools = (
    <>
      <Checkbox label={t.ownKeys(config.brokerId)} checked={hasOwnKeys} onChecked={setOwnKeys} />
      <TextField
        type="search"
        label={t.search}
        isLabelHidden
        placeholder={t.searchHint}
        value={search}
        onValue={(q) => setParams({ q: q || null })}
      />
    </>
  );
  return (
    <Card title={t.keys} actions={tools} isFlush class="config-keys">
      <Table
        label={t.keys}
        columns={columns}
        rows={config.keys.filter((key) => (hasOwnKeys || key.isClusterKey) && matches(key, search))}
        rowKey={({ key }) => key}
        empty={<EmptyState title={t.noMatch} />}
      />
    </Card>
  );
}

function matches({ key, value, source, description }: ConfigKey, search: string): boolean {
  const text = `${key} ${value} ${source} ${description}`.toLowerCase();
  return search
    .toLowerCase()
    .split(/\s+/)
    .every((word) => text.includes(word));
}
