import "../intake/intake.css";
import "../configuration/configuration.css";
import type { VNode } from "preact";
import { Configuration } from "../configuration/configuration.tsx";
import { useMessages } from "../i18n/language.ts";
import { Intake } from "../intake/intake.tsx";
import { useBrokerStatus } from "../shell/broker-state.tsx";
import { messages } from "../shell/messages.ts";
import { useRoute } from "../shell/router.ts";
import { PageHeader } from "../ui/page-header.tsx";

/** The views at `#/settings`. */
export function SettingsView(): VNode {
  const { segments, navigate } = useRoute();
  const { status, history } = useBrokerStatus();
  const isOpen = segments[1] === "configuration";
  return (
    <>
      <PageHeader title={useMessages(messages).views.settings} />
      {status !== null && <Intake status={status} history={history} />}
      <Configuration
        isOpen={isOpen}
        onToggle={() => navigate(isOpen ? "/settings" : "/settings/configuration")}
      />
    </>
  );
}
