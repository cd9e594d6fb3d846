import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { rangeFromInterval } from "../time/time-range.ts";
import { useTimeRange } from "../time/use-time-range.ts";
import { IconButton } from "../ui/button.tsx";
import { copyText } from "../ui/clipboard.ts";
import { Dialog } from "../ui/dialog.tsx";
import { TextField } from "../ui/fields.tsx";
import { useToast } from "../ui/toast.tsx";
import { messages } from "./messages.ts";
import { hashOf } from "./route.ts";
import { useRoute } from "./router.ts";

/** Copies the URL of the view with an absolute time range, so that the link shows the same data later. */
export function CopyLink(): VNode {
  const t = useMessages(messages);
  const { path, params } = useRoute();
  const time = useTimeRange();
  const toast = useToast();
  const [uncopied, setUncopied] = useState<string | null>(null);
  const copy = async (): Promise<void> => {
    const { href } = new URL(hashOf(path, params, { ...rangeFromInterval(time.interval()) }), location.href);
    if (await copyText(href)) toast(t.linkCopied);
    else setUncopied(href);
  };
  return (
    <>
      <IconButton icon="link" label={t.copyLink} onClick={copy} />
      {uncopied !== null && (
        <Dialog title={t.copyLink} onClose={() => setUncopied(null)}>
          <TextField
            label={t.copyByHand}
            value={uncopied}
            readOnly
            onFocus={(event) => event.currentTarget.select()}
          />
        </Dialog>
      )}
    </>
  );
}
