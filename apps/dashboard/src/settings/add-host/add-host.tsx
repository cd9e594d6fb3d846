import { AccessService, type GetEndpointsResponse } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useRpc } from "../../api/use-rpc.ts";
import { useMessages } from "../../i18n/language.ts";
import { useCaller } from "../../shell/broker-state.tsx";
import { usePageTools } from "../../shell/page-context.ts";
import { usePermissions } from "../../shell/permissions.ts";
import { pathOf } from "../../shell/route.ts";
import { Button } from "../../ui/button.tsx";
import { Card } from "../../ui/card.tsx";
import { CodeBlock } from "../../ui/code-block.tsx";
import { TextField } from "../../ui/fields.tsx";
import { Link } from "../../ui/link.tsx";
import { Prose } from "../../ui/prose.tsx";
import { Loaded, Loading, Notice } from "../../ui/states.tsx";
import { Segmented } from "../../ui/tabs.tsx";
import { CreateTokenDialog } from "../tokens/create-token-dialog.tsx";
import { messages } from "./messages.ts";
import {
  authorityCommand,
  defaultHost,
  isHost,
  SENDERS,
  type Sender,
  setupOf,
  targetOf,
} from "./sender-setup.ts";
import { useNewHosts } from "./use-new-hosts.ts";

const TOKEN_PLACEHOLDER = "YOUR_AGENT_TOKEN";
const LINKED_HOSTS_MAX = 10;

/** Shows how to make a machine report to this broker, waits for its first data, and links to it. */
export function AddHost({ isFirst = false }: { isFirst?: boolean }): VNode {
  const t = useMessages(messages);
  const endpoints = useRpc(AccessService.method.getEndpoints, {}, { intervalMs: null });
  const caller = useCaller();
  return (
    <Card title={isFirst ? t.firstTitle : t.title} description={t.description} class="add-host">
      <div class="ui-stack">
        <Loaded query={endpoints}>
          {(found) => (
            <Loaded query={caller}>{({ isOpen }) => <Setup endpoints={found} needsToken={!isOpen} />}</Loaded>
          )}
        </Loaded>
        <Arrivals />
      </div>
    </Card>
  );
}

function Setup({ endpoints, needsToken }: { endpoints: GetEndpointsResponse; needsToken: boolean }): VNode {
  const t = useMessages(messages);
  const { baseUrl } = usePageTools().connection;
  const suggested = defaultHost(endpoints, baseUrl);
  const [sender, setSender] = useState<Sender>("agent");
  const [host, setHost] = useState(suggested);
  const [token, setToken] = useState<string | null>(null);
  const target = targetOf(sender, endpoints, baseUrl, isHost(host) ? host : suggested);
  return (
    <>
      <Segmented
        label={t.sender}
        value={sender}
        options={SENDERS.map((value) => ({ value, label: t.senders[value] }))}
        onValue={setSender}
      />
      {!target.isProxy &&
        (endpoints.isLoopback ? (
          <Notice tone="warning" title={t.loopback}>
            <Prose text={t.loopbackDetail} />
          </Notice>
        ) : (
          <div class="add-host-address">
            <TextField
              label={t.address}
              hint={t.addressHelp(endpoints.hosts.join(", "))}
              error={isHost(host) ? undefined : t.addressInvalid}
              value={host}
              onValue={(text) => setHost(text.trim())}
            />
          </div>
        ))}
      {needsToken && <TokenStep hasToken={token !== null} onToken={setToken} />}
      {target.authority !== "" && (
        <>
          <p>{t.saveAuthority[sender]}</p>
          <CodeBlock text={authorityCommand(target)} />
        </>
      )}
      <p>
        <Prose text={t.steps[sender]} />
      </p>
      <CodeBlock text={setupOf(sender, target, needsToken ? (token ?? TOKEN_PLACEHOLDER) : null)} />
      {endpoints.hasTls && !target.isProxy && target.authority === "" && (
        <p class="muted">{t.systemAuthority}</p>
      )}
    </>
  );
}

function TokenStep({ hasToken, onToken }: { hasToken: boolean; onToken: (token: string) => void }): VNode {
  const t = useMessages(messages);
  const { mayAdminister } = usePermissions();
  const [isCreating, setCreating] = useState(false);
  const created = ({ token }: { token: string }): void => {
    onToken(token);
    setCreating(false);
  };
  if (hasToken) return <Notice tone="good">{t.tokenInserted}</Notice>;
  const action = mayAdminister && (
    <Button isSmall variant="primary" onClick={() => setCreating(true)}>
      {t.createToken}
    </Button>
  );
  return (
    <>
      <Notice tone="waiting" action={action}>
        {mayAdminister ? t.tokenNeeded(TOKEN_PLACEHOLDER) : t.askAdmin(TOKEN_PLACEHOLDER)}
      </Notice>
      {isCreating && <CreateTokenDialog isForAgent onCreated={created} onClose={() => setCreating(false)} />}
    </>
  );
}

function Arrivals(): VNode {
  const t = useMessages(messages);
  return (
    <Loaded query={useNewHosts()}>
      {(keys) =>
        keys.length === 0 ? (
          <div>
            <Loading label={t.waiting} />
            <p class="muted">
              {t.nothingArrives} <Link to="/settings/intake">{t.rejections}</Link>
            </p>
          </div>
        ) : (
          <Notice tone="good" title={t.arrived(keys.length)}>
            <div class="ui-row">
              {keys.slice(0, LINKED_HOSTS_MAX).map((key) => (
                <Link key={key} to={pathOf("hosts", key)}>
                  {key}
                </Link>
              ))}
              {keys.length > LINKED_HOSTS_MAX && <Link to="/hosts">{t.allHosts}</Link>}
            </div>
          </Notice>
        )
      }
    </Loaded>
  );
}
