import "./settings.css";
import { AccessRole } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Configuration } from "../configuration/configuration.tsx";
import { useMessages } from "../i18n/language.ts";
import { Intake } from "../intake/intake.tsx";
import { useCaller } from "../shell/broker-state.tsx";
import { messages as shellMessages } from "../shell/messages.ts";
import { NotFound } from "../shell/not-found.tsx";
import { usePermissions } from "../shell/permissions.ts";
import { useRoute } from "../shell/router.ts";
import { TokenForm } from "../shell/token-form.tsx";
import { Button } from "../ui/button.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { Loaded } from "../ui/states.tsx";
import { Tabs } from "../ui/tabs.tsx";
import { AddHost } from "./add-host/add-host.tsx";
import { Queries } from "./queries/queries.tsx";
import { Storage } from "./storage/storage.tsx";
import { CreateTokenDialog } from "./tokens/create-token-dialog.tsx";
import { messages as tokenMessages } from "./tokens/messages.ts";
import { Tokens } from "./tokens/tokens.tsx";

const PAGES = [
  { path: "storage", title: "storage", View: Storage, isForAdmins: false },
  { path: "add-host", title: "addHost", View: AddHost, isForAdmins: false },
  { path: "intake", title: "intake", View: Intake, isForAdmins: false },
  { path: "queries", title: "queries", View: Queries, isForAdmins: false },
  { path: "tokens", title: "tokens", View: Tokens, isForAdmins: true },
  { path: "configuration", title: "configuration", View: Configuration, isForAdmins: true },
] as const;

/** The views at `#/settings`. */
export function SettingsView(): VNode {
  const { views, pages } = useMessages(shellMessages);
  const t = useMessages(tokenMessages);
  const { segments, navigate } = useRoute();
  const caller = useCaller();
  const { mayAdminister } = usePermissions();
  const [isCreating, setCreating] = useState(false);
  const [createdId, setCreatedId] = useState("");
  const page = PAGES.find(({ path }) => path === (segments[1] ?? "storage"));
  if (page === undefined) return <NotFound />;

  const { displayName = "", role = AccessRole.UNSPECIFIED } = caller.data ?? {};
  const tabs = PAGES.filter(({ isForAdmins }) => mayAdminister || !isForAdmins).map(({ path, title }) => ({
    to: `/settings/${path}`,
    label: pages[title],
  }));
  const created = (id: string): void => {
    setCreatedId(id);
    navigate("/settings/tokens");
  };
  return (
    <>
      <PageHeader
        title={views.settings}
        description={role !== AccessRole.UNSPECIFIED && t.signedIn(displayName, t.roles[role] ?? `${role}`)}
        actions={
          mayAdminister && (
            <Button icon="add" onClick={() => setCreating(true)}>
              {t.create}
            </Button>
          )
        }
      />
      <Tabs label={views.settings} tabs={tabs} current={`/settings/${page.path}`} />
      {page.isForAdmins && !mayAdminister ? (
        <Loaded query={caller}>{() => <TokenForm needed="admin" />}</Loaded>
      ) : (
        // A new key makes the list of tokens load again.
        <page.View key={createdId} />
      )}
      {isCreating && (
        <CreateTokenDialog
          onCreated={({ info }) => created(info?.id ?? "")}
          onClose={() => setCreating(false)}
        />
      )}
    </>
  );
}
